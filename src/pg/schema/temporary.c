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

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "catalog/dependency.h"
#include "catalog/namespace.h"
#include "catalog/pg_attrdef.h"
#include "catalog/pg_depend.h"
#include "catalog/pg_namespace.h"
#include "miscadmin.h"
#include "utils/fmgroids.h"

#include "schema/temporary.h"

static RpTemporary search(Relation depend, Oid class_id, Oid object_id, ObjectAddresses *visited);

RpTemporary
rp_temporary(const ObjectAddress *object)
{
	ObjectAddresses *visited;
	Relation	depend;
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
	depend = table_open(DependRelationId, AccessShareLock);
	found = search(depend, object->classId, id, visited);
	table_close(depend, AccessShareLock);
	free_object_addresses(visited);
	return found;
}

/* Return whether the row says that an object is in a schema, or is a part of another object. */
static bool
is_belonging(const FormData_pg_depend *row)
{
	return row->deptype != DEPENDENCY_NORMAL || row->refclassid == NamespaceRelationId;
}

/* Return what an object depends on, Form_pg_depend. What it belongs to comes first. */
static List *
dependencies_read(Relation depend, Oid class_id, Oid object_id)
{
	ScanKeyData keys[2];
	SysScanDesc scan;
	HeapTuple	tuple;
	List	   *rows = NIL;

	ScanKeyInit(&keys[0], Anum_pg_depend_classid, BTEqualStrategyNumber, F_OIDEQ,
				ObjectIdGetDatum(class_id));
	ScanKeyInit(&keys[1], Anum_pg_depend_objid, BTEqualStrategyNumber, F_OIDEQ,
				ObjectIdGetDatum(object_id));
	scan = systable_beginscan(depend, DependDependerIndexId, true, NULL, lengthof(keys), keys);
	while (HeapTupleIsValid(tuple = systable_getnext(scan)))
	{
		Form_pg_depend row = (Form_pg_depend) GETSTRUCT(heap_copytuple(tuple));

		rows = is_belonging(row) ? lcons(row, rows) : lappend(rows, row);
	}
	systable_endscan(scan);
	return rows;
}

/* Search depth first. An object that is in visited has been counted. */
static RpTemporary
search(Relation depend, Oid class_id, Oid object_id, ObjectAddresses *visited)
{
	ObjectAddress object = {class_id, object_id, 0};
	RpTemporary found = RP_NOT_TEMPORARY;
	ListCell   *cell;

	if (class_id == NamespaceRelationId)
		return isAnyTempNamespace(object_id) ? RP_IS_TEMPORARY : RP_NOT_TEMPORARY;
	if (object_address_present(&object, visited))
		return RP_NOT_TEMPORARY;
	check_stack_depth();
	add_exact_object_address(&object, visited);
	foreach(cell, dependencies_read(depend, class_id, object_id))
	{
		Form_pg_depend row = lfirst(cell);
		RpTemporary other = search(depend, row->refclassid, row->refobjid, visited);

		found = Max(found, is_belonging(row) ? other : Min(other, RP_USES_TEMPORARY));
	}
	return found;
}
