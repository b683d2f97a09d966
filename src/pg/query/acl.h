/*
 * acl.h
 *	  Reads and stores the access control lists and owners of objects.
 */
#ifndef RP_QUERY_ACL_H
#define RP_QUERY_ACL_H

#include "postgres.h"

#include "catalog/objectaddress.h"
#include "utils/acl.h"

/* Return the ACL of a result of replp2p._acl_text(), or NULL. It omits roles that are not here. */
Acl *rp_acl_read(const char *text, const ObjectAddress *object);
/*
 * Return the items of an ACL as texts, without MAINTAIN. GRANT ALL includes that privilege from
 * PostgreSQL 17 on, but pg_upgrade does not add it. So it differs even within one major version.
 */
List *rp_acl_items(const Acl *acl);
/* Lock and return the ACL of an object or column. NULL stands for the default privileges. */
Acl *rp_acl_lock(const ObjectAddress *object);
/* Replace the ACL of an object or column. NULL stands for the default privileges. */
void rp_acl_store(const ObjectAddress *object, const Acl *acl);
/* Replace what the script of an extension has granted, in pg_init_privs. acl may be NULL. */
void rp_initial_acl_store(const ObjectAddress *object, const Acl *acl);
/* Give an object to a role. Checks no right. Call this for a table or type before its parts. */
void rp_object_owner_set(const ObjectAddress *object, Oid role);

#endif /* RP_QUERY_ACL_H */
