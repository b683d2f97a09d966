/*
 * acl.h
 *	  Reads and stores the access control lists and owners of objects.
 */
#ifndef RP_QUERY_ACL_H
#define RP_QUERY_ACL_H

#include "postgres.h"

#include "catalog/objectaddress.h"
#include "catalog/pg_authid.h"
#include "utils/acl.h"

/* clang-format off */

/* No user can have these names. The first superuser can have another one on each server. */
#define RP_ACL_ROLE(role) \
	"CASE " role " WHEN 0 THEN 'public' WHEN owner THEN 'pg_owner'" \
	" WHEN " CppAsString2(BOOTSTRAP_SUPERUSERID) " THEN 'pg_first'" \
	" ELSE pg_get_userbyid(" role ") END"

/*
 * SQL for an ACL as JSON, in a query that has a column "owner". The text for a new table is the
 * same in all major versions.
 */
#define RP_ACL_TEXT(acl) \
	"CASE WHEN " acl " IS NULL THEN '' ELSE (SELECT coalesce(jsonb_agg(i ORDER BY i), '[]')::text" \
	" FROM aclexplode(nullif(" acl ", '{}'))," \
	" jsonb_build_array(" RP_ACL_ROLE("grantee") ", " RP_ACL_ROLE("grantor") "," \
	" privilege_type, is_grantable) i WHERE grantee <> grantor OR privilege_type <> 'MAINTAIN') END"

#define RP_OWNED_IN(catalog, owner, acl) \
	" UNION ALL SELECT tableoid, oid, 0, " owner ", " acl ", xmax FROM " catalog

/* SQL for the objects and columns in the schema of this database that have an owner. */
#define RP_WITH_OWNED_OBJECTS \
	"WITH objects (classid, objid, objsubid, owner, acl, replaced_by) AS (" \
	"  SELECT c.tableoid, c.oid, attnum::int, relowner, attacl, a.xmax" \
	"  FROM pg_class c JOIN pg_attribute a" \
	"   ON attrelid = c.oid AND attnum > 0 AND NOT attisdropped AND relkind NOT IN ('S', 'c')" \
	RP_OWNED_IN("pg_class", "relowner", "relacl") \
	RP_OWNED_IN("pg_collation", "collowner", "NULL") \
	RP_OWNED_IN("pg_conversion", "conowner", "NULL") \
	RP_OWNED_IN("pg_extension", "extowner", "NULL") \
	RP_OWNED_IN("pg_foreign_data_wrapper", "fdwowner", "fdwacl") \
	RP_OWNED_IN("pg_foreign_server", "srvowner", "srvacl") \
	RP_OWNED_IN("pg_language", "lanowner", "lanacl") \
	RP_OWNED_IN("pg_namespace", "nspowner", "nspacl") \
	RP_OWNED_IN("pg_opclass", "opcowner", "NULL") \
	RP_OWNED_IN("pg_operator", "oprowner", "NULL") \
	RP_OWNED_IN("pg_opfamily", "opfowner", "NULL") \
	RP_OWNED_IN("pg_proc", "proowner", "proacl") \
	RP_OWNED_IN("pg_ts_config", "cfgowner", "NULL") \
	RP_OWNED_IN("pg_ts_dict", "dictowner", "NULL") \
	RP_OWNED_IN("pg_type WHERE typarray <> 0", "typowner", "typacl") ")"

/* clang-format on */

/* Return the ACL of a result of RP_ACL_TEXT(), or NULL. It omits roles that this server lacks. */
Acl *rp_acl_read(const char *text, const ObjectAddress *object);
/* Lock and return the ACL of an object or column. NULL stands for the default privileges. */
Acl *rp_acl_lock(const ObjectAddress *object);
/* Replace the ACL of an object or column. NULL stands for the default privileges. */
void rp_acl_store(const ObjectAddress *object, const Acl *acl);
/* Replace what the script of an extension has granted, in pg_init_privs. acl may be NULL. */
void rp_initial_acl_store(const ObjectAddress *object, const Acl *acl);
/* Give an object to a role. Checks no right. Call this for a table or type before its parts. */
void rp_object_owner_set(const ObjectAddress *object, Oid role);

#endif /* RP_QUERY_ACL_H */
