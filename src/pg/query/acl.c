/*
 * acl.c
 *	  Reads and stores the access control lists and owners of objects.
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/dependency.h"
#include "catalog/pg_authid.h"
#include "catalog/pg_extension.h"
#include "catalog/pg_foreign_data_wrapper.h"
#include "catalog/pg_type.h"
#include "miscadmin.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"

#include "query/acl.h"
#include "query/catalog.h"
#include "server/compat_rights.h"
#include "support/depend.h"

/* The privileges that all supported major versions have. */
#define COMMON_PRIVILEGES ((ACL_ALTER_SYSTEM << 1) - 1)

/* Where the ACL of an object is, as parts of SQL. For the parameters, see ACL_ARGS. */
typedef struct Place
{
	const char *catalog;
	const char *column;
	const char *condition;
} Place;

#define ACL_ARGS(object, acl) \
	rp_arg_oid((object)->objectId), rp_arg_int4((object)->objectSubId), \
		rp_arg_oid((object)->classId), \
	{ \
		ACLITEMARRAYOID, PointerGetDatum(acl), (acl) == NULL \
	}

#define IS_INITIAL "(objoid, objsubid, classoid, privtype) = ($1, $2, $3, 'e')"

static Place
place_of(const ObjectAddress *object)
{
	if (object->objectSubId != 0)
		return (Place) {"pg_attribute", "attacl", "attrelid = $1 AND attnum = $2"};
	return (Place) {get_rel_name(object->classId),
					get_attname(object->classId, get_object_attnum_acl(object->classId), false),
					"oid = $1"};
}

/* Lock and return an ACL, or NULL. */
static Acl *
acl_lock(Place place, const ObjectAddress *object)
{
	MemoryContext caller = CurrentMemoryContext;
	Acl *acl = NULL;
	RpArg args[] = {ACL_ARGS(object, acl)};
	RpCatalog catalog;

	rp_catalog_open(&catalog);
	if (rp_catalog_run(psprintf("SELECT %1$s FROM %2$s WHERE %3$s AND %1$s IS NOT NULL FOR UPDATE",
								place.column, place.catalog, place.condition),
					   SPI_OK_SELECT, args, lengthof(args)) > 0)
	{
		MemoryContextSwitchTo(caller);
		acl = DatumGetAclPCopy(rp_column(0, 1));
	}
	rp_catalog_close(&catalog);
	return acl;
}

Acl *
rp_acl_lock(const ObjectAddress *object)
{
	return acl_lock(place_of(object), object);
}

void
rp_acl_store(const ObjectAddress *object, const Acl *acl)
{
	Place place = place_of(object);
	RpArg args[] = {ACL_ARGS(object, acl)};
	Oid *old_roles;
	Oid *new_roles;
	int nold = aclmembers(acl_lock(place, object), &old_roles);
	int nnew = aclmembers(acl, &new_roles);

	(void) rp_catalog_execute(psprintf("UPDATE %s SET %s = $4 WHERE %s", place.catalog,
									   place.column, place.condition),
							  SPI_OK_UPDATE, args, lengthof(args));
	updateAclDependencies(object->classId, object->objectId, object->objectSubId,
						  rp_object_owner(object->classId, object->objectId), nold, old_roles, nnew,
						  new_roles);
	CommandCounterIncrement();
}

void
rp_initial_acl_store(const ObjectAddress *object, const Acl *acl)
{
	const Acl *old = acl_lock((Place) {"pg_init_privs", "initprivs", IS_INITIAL}, object);
	RpArg args[] = {ACL_ARGS(object, acl)};

	(void) rp_catalog_execute("DELETE FROM pg_init_privs WHERE " IS_INITIAL, SPI_OK_DELETE, args,
							  lengthof(args));
	if (acl != NULL)
		(void) rp_catalog_execute("INSERT INTO pg_init_privs VALUES ($1, $3, $2, 'e', $4)",
								  SPI_OK_INSERT, args, lengthof(args));
	rp_initial_acl_dependencies_update(object, old, acl);
	CommandCounterIncrement();
}

Acl *
rp_acl_read(const char *text, const ObjectAddress *object)
{
	MemoryContext caller = CurrentMemoryContext;
	RpArg args[] = {rp_arg_text(text), rp_arg_oid(BOOTSTRAP_SUPERUSERID),
					rp_arg_oid(rp_object_owner(object->classId, object->objectId))};
	Acl *acl = make_empty_acl();
	RpCatalog catalog;
	uint64 n;

	if (text[0] == '\0')
		return NULL;
	rp_catalog_open(&catalog);
	n = rp_catalog_run("WITH roles AS (SELECT rolname, oid FROM pg_authid"
					   "  UNION ALL VALUES ('public', 0), ('pg_first', $2), ('pg_owner', $3))"
					   " SELECT makeaclitem(a.oid, b.oid, i ->> 2, (i -> 3)::bool)"
					   " FROM jsonb_array_elements($1::jsonb) i"
					   " JOIN roles a ON a.rolname = i ->> 0 JOIN roles b ON b.rolname = i ->> 1"
					   " ORDER BY b.oid <> $3, a.oid <> $3",
					   SPI_OK_SELECT, args, lengthof(args));
	MemoryContextSwitchTo(caller);
	for (uint64 i = 0; i < n; i++)
	{
		AclItem item = *DatumGetAclItemP(rp_column(i, 1));

		/* the text omits the owner's MAINTAIN */
		if (item.ai_grantee == item.ai_grantor && (item.ai_privs & ACL_TRUNCATE) != 0)
			item.ai_privs |= ACL_ALL_RIGHTS_RELATION & ~COMMON_PRIVILEGES;
		acl = aclupdate(acl, &item, ACL_MODECHG_ADD, item.ai_grantor, DROP_RESTRICT);
	}
	rp_catalog_close(&catalog);
	return acl;
}

List *
rp_acl_items(const Acl *acl)
{
	List *texts = NIL;

	for (int i = 0; i < ACL_NUM(acl); i++)
	{
		AclItem item = ACL_DAT(acl)[i];

		item.ai_privs &= COMMON_PRIVILEGES | ACL_GRANT_OPTION_FOR(COMMON_PRIVILEGES);
		if (item.ai_privs != 0)
			texts =
				lappend(texts,
						DatumGetCString(DirectFunctionCall1(aclitemout, PointerGetDatum(&item))));
	}
	return texts;
}

void
rp_object_owner_set(const ObjectAddress *object, Oid role)
{
	RpArg args[] = {rp_arg_oid(object->objectId), rp_arg_oid(role)};

	/* a part follows its object, and no command gives a wrapper to an ordinary role */
	if (rp_object_owner(object->classId, object->objectId) == role ||
		(object->classId == ForeignDataWrapperRelationId && !superuser_arg(role)))
		return;
	if (object->classId == ExtensionRelationId)
	{
		/* the server has no command for this */
		(void) rp_catalog_execute("UPDATE pg_extension SET extowner = $2 WHERE oid = $1",
								  SPI_OK_UPDATE, args, lengthof(args));
		changeDependencyOnOwner(ExtensionRelationId, object->objectId, role);
	}
	else
		(void) rp_catalog_execute(psprintf("ALTER %s %s OWNER TO %s",
										   object->classId == ForeignDataWrapperRelationId
											   ? "FOREIGN DATA WRAPPER"
											   : getObjectTypeDescription(object, false),
										   getObjectIdentity(object, false),
										   quote_identifier(GetUserNameFromId(role, false))),
								  SPI_OK_UTILITY, NULL, 0);
	CommandCounterIncrement();
}
