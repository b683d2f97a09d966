/*
 * acl.c
 *	  Stores privileges of the sponsor directly in the catalogs.
 *
 * GRANT cannot restore all that another role than the owner has granted. The grantor may get its
 * grant option only later in the script, or may have lost it: REVOKE on a table does not cascade to
 * columns. Nor need it have the right to use the schema. Any role with a grant option can cause
 * such a state.
 *
 * Called by schema.c and roles.c.
 */
#include "postgres.h"

#include "catalog/namespace.h"
#include "catalog/pg_class.h"
#include "catalog/pg_proc.h"
#include "nodes/makefuncs.h"
#include "utils/acl.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"

#include "join/schema/acl.h"
#include "query/acl.h"
#include "support/depend.h"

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
	const Acl *old = rp_acl_lock(object);

	rp_acl_store(object, acl_changed(old != NULL ? old : usual, grant, grantor,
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
	ObjectAddress object = rp_granted_object(grant, false);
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

ObjectAddress
rp_granted_object(const GrantStmt *grant, bool missing_ok)
{
	Node *name = linitial(grant->objects);
	Relation none = NULL;

	if (IsA(name, RangeVar))
		return (ObjectAddress) {RelationRelationId,
								RangeVarGetRelid((RangeVar *) name, NoLock, missing_ok)};
	if (IsA(name, List))
		name = (Node *) makeTypeNameFromNameList((List *) name);
	return get_object_address(grant->objtype, name, &none, AccessShareLock, missing_ok);
}
