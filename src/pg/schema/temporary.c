/*
 * temporary.c
 *	  Which objects end with the session.
 *
 * When a session ends, the server drops its temporary schema's contents, and all that depends on
 * them. That is more than temporary tables: statistics on such a table, or a function with an
 * argument of its type, are in an ordinary schema. So this file follows pg_depend, as the server
 * does then. It needs to know no kind of object and no command.
 *
 * Called by touched.c.
 */
#include "postgres.h"

#include "catalog/namespace.h"
#include "catalog/pg_attrdef.h"
#include "catalog/pg_namespace.h"

#include "schema/temporary.h"
#include "support/depend.h"

static RpTemporary search(Oid class_id, Oid object_id, ObjectAddresses *visited);

RpTemporary
rp_temporary(const ObjectAddress *object)
{
	ObjectAddresses *visited;
	RpTemporary found;
	Oid			id = object->objectId;
	Oid			schema;
	Oid			toast;

	GetTempNamespaceState(&schema, &toast);
	if (!OidIsValid(schema))
		return RP_NOT_TEMPORARY;
	/* the object access hook names a new default by its table and column */
	if (object->classId == AttrDefaultRelationId && object->objectSubId > 0)
		id = GetAttrDefaultOid(object->objectId, (AttrNumber) object->objectSubId);
	visited = new_object_addresses();
	found = search(object->classId, id, visited);
	free_object_addresses(visited);
	return found;
}

/* Return whether the row says that an object is in a schema, or is a part of another object. */
static bool
is_belonging(const FormData_pg_depend *row)
{
	return row->deptype != DEPENDENCY_NORMAL || row->refclassid == NamespaceRelationId;
}

/* Search depth first. An object that is in visited has been counted. */
static RpTemporary
search(Oid class_id, Oid object_id, ObjectAddresses *visited)
{
	RpTemporary found = RP_NOT_TEMPORARY;
	List	   *rows = NIL;
	ListCell   *cell;

	if (class_id == NamespaceRelationId)
		return isAnyTempNamespace(object_id) ? RP_IS_TEMPORARY : RP_NOT_TEMPORARY;
	if (!rp_object_visit(visited, class_id, object_id))
		return RP_NOT_TEMPORARY;
	/* what it belongs to comes first */
	foreach(cell, rp_dependencies(class_id, object_id))
		rows = is_belonging(lfirst(cell)) ? lcons(lfirst(cell), rows) : lappend(rows, lfirst(cell));
	foreach(cell, rows)
	{
		Form_pg_depend row = lfirst(cell);
		RpTemporary other = search(row->refclassid, row->refobjid, visited);

		found = Max(found, is_belonging(row) ? other : Min(other, RP_USES_TEMPORARY));
	}
	return found;
}
