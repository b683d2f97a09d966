/*
 * privileges.c
 *	  When and in whose name a join executes GRANT and REVOKE.
 *
 * pg_dump sets all privileges at the end of the pre-data section. But the server calls functions of
 * users before that, when it simplifies a generated column or a partition key. These functions must
 * neither have a privilege that the sponsor has revoked from PUBLIC, nor lack the right to use a
 * schema or to call another function. So the statements run earlier:
 *
 * - for objects that exist when the schemas have been created, at that time. These include the
 *   system catalogs.
 * - for the objects of an extension, right after CREATE EXTENSION.
 * - for any other object, right after ALTER ... OWNER. Relations are left for the end, because only
 *   the owner can use a new relation.
 *
 * The statements about one object keep their order. None runs twice, since that would change the
 * order of the privileges, and differences.c compares the output of pg_dump.
 *
 * Called by schema.c and roles.c.
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/namespace.h"
#include "catalog/objectaddress.h"
#include "miscadmin.h"
#include "nodes/makefuncs.h"
#include "utils/acl.h"

#include "join/privileges.h"
#include "join/schema.h"
#include "support/compat.h"
#include "support/owner.h"

static Node *
tree_at(const RpPrivileges *privileges, int position)
{
	return ((RpJoinStatement *) list_nth(privileges->statements, position))->tree;
}

void
rp_join_privileges_begin(RpPrivileges *privileges, const List *statements)
{
	*privileges = (RpPrivileges) {statements};
	for (int i = 0; i < list_length(statements); i++)
	{
		Node *tree = tree_at(privileges, i);

		if (IsA(tree, GrantStmt))
			privileges->pending = lappend_int(privileges->pending, i);
		if (IsA(tree, AlterOwnerStmt) && ((AlterOwnerStmt *) tree)->objectType == OBJECT_SCHEMA)
			privileges->after_schemas = i + 1;
	}
}

/* Return the name of an object in a parse tree, without arguments. */
static const Node *
object_name(const Node *object)
{
	return IsA(object, ObjectWithArgs) ? (Node *) ((ObjectWithArgs *) object)->objname : object;
}

/* Return whether the object of a GRANT or REVOKE exists. pg_dump names only one. */
static bool
object_exists(const GrantStmt *grant)
{
	Node *object = linitial(grant->objects);
	Relation rel;

	if (IsA(object, RangeVar))
		return OidIsValid(RangeVarGetRelid((RangeVar *) object, NoLock, true));
	if (IsA(object, List))
		object = (Node *) makeTypeNameFromNameList((List *) object);
	return OidIsValid(
		get_object_address(grant->objtype, object, &rel, AccessShareLock, true).objectId);
}

/* Return whether a GRANT or REVOKE has become possible just before this position. */
static bool
is_due(const RpPrivileges *privileges, const GrantStmt *grant, int position)
{
	const Node *owned;
	const Node *last = position > 0 ? tree_at(privileges, position - 1) : NULL;

	if (position == privileges->after_schemas || IsA(last, CreateExtensionStmt))
		return object_exists(grant);
	owned = ((AlterOwnerStmt *) last)->object;
	return nodeTag(owned) == nodeTag(linitial(grant->objects)) &&
		   equal(object_name(owned), object_name(linitial(grant->objects))) && object_exists(grant);
}

/* Return whether a GRANT or REVOKE can have become possible just before this position. */
static bool
follows_creation(const RpPrivileges *privileges, int position)
{
	if (position <= privileges->after_schemas)
		return position == privileges->after_schemas;
	return IsA(tree_at(privileges, position - 1), CreateExtensionStmt) ||
		   IsA(tree_at(privileges, position - 1), AlterOwnerStmt);
}

List *
rp_join_privileges_next(RpPrivileges *privileges, int position)
{
	bool some_may_be_due = follows_creation(privileges, position);
	List *next = NIL;
	ListCell *cell;

	foreach(cell, privileges->pending)
	{
		int i = lfirst_int(cell);

		if (i == position ||
			(some_may_be_due && is_due(privileges, (GrantStmt *) tree_at(privileges, i), position)))
		{
			next = lappend(next, list_nth(privileges->statements, i));
			privileges->pending = foreach_delete_current(privileges->pending, cell);
		}
		else if (!some_may_be_due)
			break;
	}
	if (!IsA(tree_at(privileges, position), GrantStmt))
		next = lappend(next, list_nth(privileges->statements, position));
	return next;
}

/* Add the schema of a qualified name to a list, unless the role may use it. */
static List *
schema_note(List *closed, const List *name, Oid role)
{
	if (list_length(name) < 2 ||
		rp_schema_is_usable(get_namespace_oid(strVal(linitial(name)), false), role))
		return closed;
	return list_append_unique(closed, linitial(name));
}

/* Return the schemas (String) that a GRANT or REVOKE names, and that a role may not use. */
static List *
schemas_closed(const GrantStmt *grant, Oid role)
{
	Node *object = linitial(grant->objects);
	const RangeVar *relation = (RangeVar *) object;
	List *closed = NIL;
	ListCell *cell;

	if (IsA(object, RangeVar) && relation->schemaname != NULL)
		return schema_note(
			NIL, list_make2(makeString(relation->schemaname), makeString(relation->relname)), role);
	if (IsA(object, ObjectWithArgs))
	{
		foreach(cell, ((ObjectWithArgs *) object)->objargs)
			closed = schema_note(closed, lfirst_node(TypeName, cell)->names, role);
	}
	if (IsA(object_name(object), List))
		closed = schema_note(closed, (List *) object_name(object), role);
	return closed;
}

/* Grant or revoke the use of schemas. */
static void
usage_set(List *schemas, Oid role, bool is_grant)
{
	GrantStmt *grant = makeNode(GrantStmt);
	AccessPriv *usage = makeNode(AccessPriv);
	RoleSpec *grantee = makeNode(RoleSpec);

	if (schemas == NIL)
		return;
	usage->priv_name = "usage";
	grantee->roletype = ROLESPEC_CSTRING;
	grantee->rolename = GetUserNameFromId(role, false);
	grant->is_grant = is_grant;
	grant->targtype = ACL_TARGET_OBJECT;
	grant->objtype = OBJECT_SCHEMA;
	grant->objects = schemas;
	grant->privileges = list_make1(usage);
	grant->grantees = list_make1(grantee);
	ExecuteGrantStmt(grant);
	CommandCounterIncrement();
}

/*
 * The server looks up the objects and records the grantor as the same role. But a member of the
 * grantor may have issued the command, with its own right to use the schema. So the grantor gets
 * that right for this statement, which runs no code of users.
 */
void
rp_join_grant_as(const GrantStmt *grant, Oid grantor)
{
	List *closed = schemas_closed(grant, grantor);
	RpOwner before;

	usage_set(closed, grantor, true);
	rp_role_begin(grantor, true, &before);
	ExecuteGrantStmt(copyObjectImpl(grant));
	rp_owner_end(&before);
	CommandCounterIncrement();
	usage_set(closed, grantor, false);
}
