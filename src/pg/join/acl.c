/*
 * acl.c
 *	  Stores privileges of the sponsor directly in the catalogs.
 *
 * GRANT cannot restore all that another role than the owner has granted. The grantor may get its
 * grant option only later in the script, or may have lost it: REVOKE on a table does not cascade to
 * columns. Nor need it have the right to use the schema. Any holder of a grant option can cause
 * such a state.
 *
 * Called by schema.c, roles.c and rights.c.
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/dependency.h"
#include "catalog/namespace.h"
#include "catalog/pg_class.h"
#include "catalog/pg_proc.h"
#include "catalog/pg_type.h"
#include "nodes/makefuncs.h"
#include "utils/acl.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"

#include "join/acl.h"
#include "support/catalog.h"
#include "support/compat.h"
#include "support/depend.h"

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

ObjectAddress
rp_join_granted_object(const GrantStmt *grant, bool missing_ok)
{
	Node *name = linitial(grant->objects);
	Relation none;

	if (IsA(name, RangeVar))
		return (ObjectAddress) {RelationRelationId,
								RangeVarGetRelid((RangeVar *) name, NoLock, missing_ok)};
	if (IsA(name, List))
		name = (Node *) makeTypeNameFromNameList((List *) name);
	return get_object_address(grant->objtype, name, &none, AccessShareLock, missing_ok);
}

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

void
rp_join_acl_store(const ObjectAddress *object, const Acl *acl)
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
rp_join_initial_acl_store(const ObjectAddress *object, const Acl *acl)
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

/* Return the ACL that a null value stands for. */
static Acl *
default_acl(const ObjectAddress *object, ObjectType type, Oid owner)
{
	if (object->objectSubId != 0)
		type = OBJECT_COLUMN;
	return acldefault(object->classId == ProcedureRelationId ? OBJECT_FUNCTION : type, owner);
}

/* Return the bits of a privilege. name is NULL for ALL. */
static AclMode
privilege_bits(const char *name, const ObjectAddress *object, const Acl *usual)
{
	if (name != NULL)
		return ACLITEM_GET_PRIVS(
			*DatumGetAclItemP(DirectFunctionCall4(makeaclitem, (Datum) 0, (Datum) 0,
												  CStringGetTextDatum(name), BoolGetDatum(false))));
	/* the last item is that of the owner */
	return object->objectSubId != 0 ? ACL_ALL_RIGHTS_COLUMN
									: ACLITEM_GET_PRIVS(ACL_DAT(usual)[ACL_NUM(usual) - 1]);
}

static Acl *
acl_changed(const Acl *acl, const GrantStmt *grant, Oid grantor, AclMode bits, Oid owner)
{
	const RoleSpec *grantee = linitial(grant->grantees);
	AclItem item = {grantee->roletype == ROLESPEC_PUBLIC ? ACL_ID_PUBLIC
														 : get_rolespec_oid(grantee, false),
					grantor};

	ACLITEM_SET_PRIVS_GOPTIONS(item, bits, grant->grant_option || !grant->is_grant ? bits : 0);
	/* the server checks the grant options of each grantor but the owner */
	return grant->is_grant ? aclupdate(acl, &item, ACL_MODECHG_ADD, grantor, DROP_RESTRICT)
						   : aclupdate(acl, &item, ACL_MODECHG_DEL, owner, grant->behavior);
}

/* Grant or revoke one privilege on an object or column. name is NULL for ALL. */
static void
privilege_store(const GrantStmt *grant, Oid grantor, const ObjectAddress *object, const char *name)
{
	Oid owner = rp_object_owner(object->classId, object->objectId);
	const Acl *usual = default_acl(object, grant->objtype, owner);
	const Acl *old = acl_lock(place_of(object), object);

	rp_join_acl_store(object, acl_changed(old != NULL ? old : usual, grant, grantor,
										  privilege_bits(name, object, usual), owner));
}

static int
column_number(Oid relation, const char *name)
{
	AttrNumber number = get_attnum(relation, name);

	if (number == InvalidAttrNumber)
		ereport(ERROR, errcode(ERRCODE_UNDEFINED_COLUMN),
				errmsg("column \"%s\" of relation \"%s\" does not exist", name,
					   get_rel_name(relation)));
	return number;
}

void
rp_join_grant_as(const GrantStmt *grant, Oid grantor)
{
	ObjectAddress object = rp_join_granted_object(grant, false);
	const ListCell *cell;

	if (grant->privileges == NIL)
		privilege_store(grant, grantor, &object, NULL);
	foreach(cell, grant->privileges)
	{
		const AccessPriv *privilege = lfirst(cell);

		object.objectSubId = privilege->cols != NIL
								 ? column_number(object.objectId, strVal(linitial(privilege->cols)))
								 : 0;
		privilege_store(grant, grantor, &object, privilege->priv_name);
	}
}
