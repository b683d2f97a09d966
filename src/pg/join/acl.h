/*
 * acl.h
 *	  Stores privileges of the sponsor directly in the catalogs.
 */
#ifndef RP_JOIN_ACL_H
#define RP_JOIN_ACL_H

#include "postgres.h"

#include "nodes/parsenodes.h"

/*
 * Execute GRANT or REVOKE in the name of a role, and check no right. As in the output of pg_dump,
 * it must name one object, one grantee, and at most one column for each privilege.
 */
void rp_join_grant_as(const GrantStmt *grant, Oid grantor);

#endif /* RP_JOIN_ACL_H */
