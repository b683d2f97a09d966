/*
 * compat_rights.h
 *	  Differences between server versions: owners and privileges.
 */
#ifndef RP_SERVER_COMPAT_RIGHTS_H
#define RP_SERVER_COMPAT_RIGHTS_H

#include "postgres.h"

#include "catalog/dependency.h"
#include "catalog/pg_authid.h"
#include "catalog/pg_database.h"
#include "catalog/pg_extension.h"
#include "catalog/pg_namespace.h"
#include "catalog/pg_proc.h"
#include "parser/parse_relation.h"
#include "utils/acl.h"

/* Since PostgreSQL 17, pg_shdepend records the roles in pg_init_privs. Each ACL may be NULL. */
static inline void
rp_initial_acl_dependencies_update(const ObjectAddress *object, const Acl *old, const Acl *new)
{
#if PG_VERSION_NUM >= 170000
	Oid *old_roles;
	Oid *new_roles;
	int nold = aclmembers(old, &old_roles);
	int nnew = aclmembers(new, &new_roles);

	updateInitAclDependencies(object->classId, object->objectId, object->objectSubId, nold,
							  old_roles, nnew, new_roles);
#endif
}

/*
 * The next four functions return whether a role owns a database, owns an extension, may execute a
 * function, or may use a schema. From PostgreSQL 16 on, the server has generic functions for all
 * kinds of objects.
 */
#if PG_VERSION_NUM >= 160000
static inline bool
rp_database_is_owned(Oid database, Oid role)
{
	return object_ownercheck(DatabaseRelationId, database, role);
}

static inline bool
rp_extension_is_owned(Oid extension, Oid role)
{
	return object_ownercheck(ExtensionRelationId, extension, role);
}

static inline bool
rp_function_is_executable(Oid function, Oid role)
{
	return object_aclcheck(ProcedureRelationId, function, role, ACL_EXECUTE) == ACLCHECK_OK;
}

static inline bool
rp_schema_is_usable(Oid schema, Oid role)
{
	return object_aclcheck(NamespaceRelationId, schema, role, ACL_USAGE) == ACLCHECK_OK;
}
#else
static inline bool
rp_database_is_owned(Oid database, Oid role)
{
	return pg_database_ownercheck(database, role);
}

static inline bool
rp_extension_is_owned(Oid extension, Oid role)
{
	return pg_extension_ownercheck(extension, role);
}

static inline bool
rp_function_is_executable(Oid function, Oid role)
{
	return pg_proc_aclcheck(function, role, ACL_EXECUTE) == ACLCHECK_OK;
}

static inline bool
rp_schema_is_usable(Oid schema, Oid role)
{
	return pg_namespace_aclcheck(schema, role, ACL_USAGE) == ACLCHECK_OK;
}
#endif

/*
 * Return the columns that a query reads from the table of a range table entry. The attribute
 * numbers in the set are offset by FirstLowInvalidHeapAttributeNumber.
 */
static inline Bitmapset *
rp_selected_columns(const Query *query, RangeTblEntry *entry)
{
#if PG_VERSION_NUM >= 160000
	return entry->perminfoindex == 0
			   ? NULL
			   : getRTEPermissionInfo(query->rteperminfos, entry)->selectedCols;
#else
	return entry->selectedCols;
#endif
}

/* Make the executor skip the privilege checks for the only table of a query. */
static inline void
rp_query_privilege_checks_skip(Query *query)
{
#if PG_VERSION_NUM >= 160000
	linitial_node(RTEPermissionInfo, query->rteperminfos)->checkAsUser = BOOTSTRAP_SUPERUSERID;
#else
	linitial_node(RangeTblEntry, query->rtable)->checkAsUser = BOOTSTRAP_SUPERUSERID;
#endif
}

#endif /* RP_SERVER_COMPAT_RIGHTS_H */
