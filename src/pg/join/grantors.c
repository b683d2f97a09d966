/*
 * grantors.c
 *	  Stores a privilege that another role than the owner has granted at the sponsor.
 *
 * GRANT cannot restore all of these. The grantor may get its grant option only later in the script,
 * or may have lost it: REVOKE on a table does not cascade to columns. Nor need it have the right to
 * use the schema. Any holder of a grant option can cause that. So this file changes the ACL itself.
 *
 * Called by schema.c and roles.c.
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

#include "join/grantors.h"
#include "support/catalog.h"
#include "support/compat.h"
#include "support/depend.h"

/* Where the ACL of an object is, as parts of SQL. $1 and $2 are its OID and its column's number. */
typedef struct Place
{
	const char *catalog;
	const char *column;
	const char *condition;
} Place;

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

/* Return the ACL that a null value stands for. */
static Acl *
initial_acl(const ObjectAddress *object, ObjectType type, Oid owner)
{
	if (object->objectSubId != 0)
		type = OBJECT_COLUMN;
	return acldefault(object->classId == ProcedureRelationId ? OBJECT_FUNCTION : type, owner);
}

/* Return the bits of a privilege. name is NULL for ALL. */
static AclMode
privilege_bits(const char *name, const ObjectAddress *object, const Acl *initial)
{
	if (name != NULL)
		return ACLITEM_GET_PRIVS(
			*DatumGetAclItemP(DirectFunctionCall4(makeaclitem, (Datum) 0, (Datum) 0,
												  CStringGetTextDatum(name), BoolGetDatum(false))));
	/* the last item is that of the owner */
	return object->objectSubId != 0 ? ACL_ALL_RIGHTS_COLUMN
									: ACLITEM_GET_PRIVS(ACL_DAT(initial)[ACL_NUM(initial) - 1]);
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

static void
dependencies_update(const ObjectAddress *object, Oid owner, const Acl *old, const Acl *new)
{
	Oid *old_roles;
	Oid *new_roles;
	int nold = aclmembers(old, &old_roles);
	int nnew = aclmembers(new, &new_roles);

	updateAclDependencies(object->classId, object->objectId, object->objectSubId, owner, nold,
						  old_roles, nnew, new_roles);
}

/* Grant or revoke one privilege on an object or column. name is NULL for ALL. */
static void
privilege_store(const GrantStmt *grant, Oid grantor, const ObjectAddress *object, const char *name)
{
	Place place = place_of(object);
	Oid owner = rp_object_owner(object->classId, object->objectId);
	const Acl *initial = initial_acl(object, grant->objtype, owner);
	RpArg args[] = {rp_arg_oid(object->objectId),
					rp_arg_int4(object->objectSubId),
					{ACLITEMARRAYOID, PointerGetDatum(initial)}};
	RpCatalog catalog;
	const Acl *old;
	const Acl *new;

	rp_catalog_open(&catalog);
	if (rp_catalog_run(psprintf("SELECT coalesce(%s, $3) FROM %s WHERE %s FOR UPDATE", place.column,
								place.catalog, place.condition),
					   SPI_OK_SELECT, args, lengthof(args)) != 1)
		elog(ERROR, "could not find object %u in %s", object->objectId, place.catalog);
	old = DatumGetAclPCopy(rp_column(0, 1));
	new = acl_changed(old, grant, grantor, privilege_bits(name, object, initial), owner);
	args[2].value = PointerGetDatum(new);
	args[2].isnull = object->objectSubId != 0 && ACL_NUM(new) == 0;
	(void) rp_catalog_run(psprintf("UPDATE %s SET %s = $3 WHERE %s", place.catalog, place.column,
								   place.condition),
						  SPI_OK_UPDATE, args, lengthof(args));
	dependencies_update(object, owner, old, new);
	rp_catalog_close(&catalog);
	CommandCounterIncrement();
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
