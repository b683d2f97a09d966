/*
 * privileges.c
 *	  When a join executes GRANT and REVOKE.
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
 * order of the privileges, which pg_dump shows.
 *
 * Called by schema.c.
 */
#include "postgres.h"

#include "join/schema/acl.h"
#include "join/schema/privileges.h"
#include "join/schema/schema.h"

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
	return OidIsValid(rp_granted_object(grant, true).objectId);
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
