/*
 * drops.h
 *	  Hooks for commands that drop, rename, move or copy a node.
 */
#ifndef RP_NODE_LIFECYCLE_DROPS_H
#define RP_NODE_LIFECYCLE_DROPS_H

#include "postgres.h"

#include "access/xact.h"
#include "catalog/objectaccess.h"

#include "support/utility_call.h"

/*
 * Step for commands that drop, rename, move or copy a database: if it is a node, stop its workers
 * first. Raise an ERROR if the command would drop a node that is still a member, unless the user
 * forces it.
 */
void rp_drops_database_utility(RpUtilityCall *call);
/* Step for DROP and DROP OWNED: the same if the command drops our extension. */
void rp_drops_extension_utility(RpUtilityCall *call);
/* Return whether such a command would drop our extension, and the user has the right to do so. */
bool rp_command_drops_extension(Node *statement);
/* Step for ALTER EXTENSION UPDATE: after an update of ours, let the workers reload the members. */
void rp_extension_update_utility(RpUtilityCall *call);

/* Object access hook: record that the current transaction drops the extension. */
void rp_drops_access(ObjectAccessType access, Oid class_id, Oid object_id, int sub_id, void *arg);

/*
 * Transaction callback: if a drop of a node's database or of the extension has committed, have the
 * node's slot, origins and files removed. Otherwise let the stopped workers start again.
 */
void rp_drops_xact_event(XactEvent event);

/*
 * Subtransaction callback: if the subtransaction has dropped the extension, forget the drop on
 * abort, or pass it to the parent on commit.
 */
void rp_drops_subxact_event(SubXactEvent event, SubTransactionId self, SubTransactionId parent);

#endif /* RP_NODE_LIFECYCLE_DROPS_H */
