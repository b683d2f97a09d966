/*
 * acl.h
 *	  Stores privileges of the sponsor directly in the catalogs.
 */
#ifndef RP_JOIN_SCHEMA_ACL_H
#define RP_JOIN_SCHEMA_ACL_H

#include "postgres.h"

#include "catalog/objectaddress.h"
#include "nodes/parsenodes.h"

/*
 * Execute GRANT or REVOKE in the name of a role, and check no right. As in the output of pg_dump,
 * it must name one object, one grantee, and at most one column for each privilege.
 */
void rp_join_grant_as(const GrantStmt *grant, Oid grantor);

/*
 * Return the first object that a GRANT names. If there is none, raise an ERROR, or with missing_ok
 * return an invalid OID.
 */
ObjectAddress rp_granted_object(const GrantStmt *grant, bool missing_ok);

#endif /* RP_JOIN_SCHEMA_ACL_H */
