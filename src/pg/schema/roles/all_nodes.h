/*
 * all_nodes.h
 *	  Refuses a command that would change a role of a group on only some of its nodes.
 */
#ifndef RP_SCHEMA_ROLES_ALL_NODES_H
#define RP_SCHEMA_ROLES_ALL_NODES_H

#include "postgres.h"

#include "nodes/nodes.h"

#include "node/shmem.h"
#include "server/compat_version.h"

/*
 * Check a client's statement in any database, before it runs. `sender` is the node that sends the
 * statement if it is for its group, or NULL.
 */
void rp_all_nodes_require(Node *statement, RpNode *sender);

/* Return whether a second group on this server has the role, and has a server that ours lacks. */
bool rp_role_is_shared(RpNode *node, Oid role);
/* Raise the ERROR for a role of which a member has said that. */
pg_noreturn void rp_shared_role_refuse(const char *role, const char *member);

#endif /* RP_SCHEMA_ROLES_ALL_NODES_H */
