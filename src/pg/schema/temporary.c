/*
 * temporary.c
 *	  Which objects end with the session.
 *
 * When a session ends, the server drops its temporary schema's contents, and all that depends on
 * them. That is more than temporary tables: statistics on such a table, or a function with an
 * argument of its type, are in an ordinary schema. So this file follows pg_depend, as the server
 * does at the end of a session. This works for all kinds of objects and commands.
 *
 * Called by touched.c and failure_cause.c.
 */
#include "postgres.h"

#include "catalog/namespace.h"
#include "catalog/pg_extension.h"
#include "catalog/pg_namespace.h"
#include "miscadmin.h"

#include "schema/temporary.h"
#include "support/depend.h"

/* What a search has found. Unless the kind is RP_NOT_TEMPORARY, root is an object in schema. */
typedef struct Found
{
	RpTemporary kind;
	ObjectAddress root;
	Oid schema;
} Found;

static Found find(Oid class_id, Oid object_id);
static Found search(Oid class_id, Oid object_id, RpWalk *visited);

/* Return whether an object is in a schema that it depends on. A constant can name any schema. */
static bool
is_in_schema(const FormData_pg_depend *row)
{
	return row->classid == ExtensionRelationId ||
		   rp_object_schema(row->classid, row->objid) == row->refobjid;
}

void
rp_temporary_check_rebuilt(const ObjectAddress *column)
{
	ListCell *cell;

	foreach(cell, rp_dependents(column->classId, column->objectId))
	{
		const FormData_pg_depend *row = lfirst(cell);
		ObjectAddress user = {row->classid, row->objid, 0};

		if (row->refobjsubid == column->objectSubId && rp_is_of_a_session(&user))
			ereport(ERROR, errcode(ERRCODE_DEPENDENT_OBJECTS_STILL_EXIST),
					errmsg("cannot alter %s because a temporary object depends on it",
						   getObjectDescription(column, false)),
					errdetail("The object is %s.", getObjectIdentity(&user, false)),
					errhint("The command runs automatically when the object is gone."));
	}
}

bool
rp_is_of_a_session(const ObjectAddress *object)
{
	return find(object->classId, rp_accessed_oid(object)).kind == RP_IS_TEMPORARY;
}

RpTemporary
rp_temporary(const ObjectAddress *object)
{
	Oid schema;
	Oid toast;

	GetTempNamespaceState(&schema, &toast);
	if (!OidIsValid(schema))
		return RP_NOT_TEMPORARY;
	if (object->classId == NamespaceRelationId)
		return isAnyTempNamespace(object->objectId) ? RP_IS_TEMPORARY : RP_NOT_TEMPORARY;
	return find(object->classId, rp_accessed_oid(object)).kind;
}

RpTemporary
rp_temporary_root(const ObjectAddress *object, ObjectAddress *root, Oid *schema)
{
	Found found = find(object->classId, rp_accessed_oid(object));

	*root = found.root;
	*schema = found.schema;
	return found.kind;
}

static Found
find(Oid class_id, Oid object_id)
{
	RpWalk visited = {0};
	Found found = search(class_id, object_id, &visited);

	rp_walk_end(&visited);
	return found;
}

/* Search depth first. An object that is in visited has been counted. */
static Found
search(Oid class_id, Oid object_id, RpWalk *visited)
{
	Found found = {RP_NOT_TEMPORARY};
	List *rows = NIL;
	ListCell *cell;

	check_stack_depth();
	if (!rp_walk_add(visited, class_id, object_id))
		return found;
	/* the objects that contain this object come first */
	foreach(cell, rp_dependencies(class_id, object_id))
	{
		Form_pg_depend row = lfirst(cell);

		if (row->refclassid != NamespaceRelationId)
			rows = row->deptype != DEPENDENCY_NORMAL ? lcons(row, rows) : lappend(rows, row);
		else if (isAnyTempNamespace(row->refobjid) && is_in_schema(row))
			found = (Found) {RP_IS_TEMPORARY, {class_id, object_id, 0}, row->refobjid};
	}
	foreach(cell, rows)
	{
		Form_pg_depend row = lfirst(cell);
		Found other;

		/* stop early, because a chain of temporary objects can be deeper than the stack */
		if (found.kind == RP_IS_TEMPORARY
				? row->deptype != DEPENDENCY_INTERNAL
				: found.kind == RP_USES_TEMPORARY && row->deptype == DEPENDENCY_NORMAL)
			continue;
		other = search(row->refclassid, row->refobjid, visited);
		if (row->deptype != DEPENDENCY_NORMAL && other.kind == RP_IS_TEMPORARY)
			return other;
		if (found.kind == RP_NOT_TEMPORARY && other.kind != RP_NOT_TEMPORARY)
			found = (Found) {RP_USES_TEMPORARY, other.root, other.schema};
	}
	return found;
}
