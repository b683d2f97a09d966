/*
 * drops.h
 *	  Hooks for commands that drop, rename, move or copy a node.
 */
#ifndef RP_NODE_DROPS_H
#define RP_NODE_DROPS_H

#include "postgres.h"

#include "access/xact.h"
#include "catalog/objectaccess.h"

#include "support/utility_call.h"

/* Stop the workers during a command that needs them out of the database. */
void rp_drops_utility(RpUtilityCall *call);

/* Object access hook: note that the extension is dropped. */
void rp_drops_access(ObjectAccessType access, Oid class_id, Oid object_id, int sub_id, void *arg);

/* Sweep the node if its drop has committed. Otherwise let its workers start again. */
void rp_drops_xact_event(XactEvent event);

/* Forget a subtransaction's drop if it aborts, or pass it to the parent if it commits. */
void rp_drops_subxact_event(SubXactEvent event, SubTransactionId self, SubTransactionId parent);

#endif /* RP_NODE_DROPS_H */
