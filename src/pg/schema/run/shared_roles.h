/*
 * shared_roles.h
 *	  Lets one node run a command about roles for all nodes of its server.
 */
#ifndef RP_SCHEMA_RUN_SHARED_ROLES_H
#define RP_SCHEMA_RUN_SHARED_ROLES_H

#include "postgres.h"

#include "rows/transaction.h"
#include "schema/entry.h"

/*
 * Return whether this node runs a command that concerns the roles of the whole server. Raises an
 * ERROR if that must wait for another node of this server.
 */
bool rp_shared_roles_take(const RpApplyTransaction *txn, const RpSchemaEntry *entry);

#endif /* RP_SCHEMA_RUN_SHARED_ROLES_H */
