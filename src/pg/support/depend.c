/*
 * depend.c
 *	  Reads pg_depend and pg_shdepend, without a query.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "access/transam.h"
#include "access/xact.h"
#include "catalog/pg_attrdef.h"
#include "catalog/pg_authid.h"
#include "catalog/pg_class.h"
#include "catalog/pg_type.h"
#include "miscadmin.h"
#include "utils/acl.h"
#include "utils/datum.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"
#include "utils/snapmgr.h"
#include "utils/syscache.h"

#include "server/compat_values.h"
#include "support/depend.h"
#include "support/hash_table.h"

/* Return the rows that have an object in this column and the next one. */
static List *
rows_read(Oid catalog, Oid index, AttrNumber class_column, ObjectAddress object, CommandId since)
{
	Relation depend = table_open(catalog, AccessShareLock);
	ScanKeyData keys[2];
	SysScanDesc scan;
	HeapTuple tuple;
	List *rows = NIL;

	ScanKeyInit(&keys[0], class_column, BTEqualStrategyNumber, F_OIDEQ,
				ObjectIdGetDatum(object.classId));
	ScanKeyInit(&keys[1], class_column + 1, BTEqualStrategyNumber, F_OIDEQ,
				ObjectIdGetDatum(object.objectId));
	scan = systable_beginscan(depend, index, true, NULL, lengthof(keys), keys);
	while (HeapTupleIsValid(tuple = systable_getnext(scan)))
	{
		if (since == InvalidCommandId ||
			(TransactionIdIsCurrentTransactionId(HeapTupleHeaderGetXmin(tuple->t_data)) &&
			 HeapTupleHeaderGetCmin(tuple->t_data) >= since))
			rows = lappend(rows, GETSTRUCT(heap_copytuple(tuple)));
	}
	systable_endscan(scan);
	table_close(depend, AccessShareLock);
	return rows;
}

List *
rp_dependencies(Oid class_id, Oid object_id)
{
	return rp_dependencies_since(class_id, object_id, InvalidCommandId);
}

List *
rp_dependencies_since(Oid class_id, Oid object_id, CommandId since)
{
	return rows_read(DependRelationId, DependDependerIndexId, Anum_pg_depend_classid,
					 (ObjectAddress) {class_id, object_id}, since);
}

List *
rp_dependents(Oid class_id, Oid object_id)
{
	return rows_read(DependRelationId, DependReferenceIndexId, Anum_pg_depend_refclassid,
					 (ObjectAddress) {class_id, object_id}, InvalidCommandId);
}

List *
rp_role_dependents(Oid role)
{
	return rows_read(SharedDependRelationId, SharedDependReferenceIndexId,
					 Anum_pg_shdepend_refclassid, (ObjectAddress) {AuthIdRelationId, role},
					 InvalidCommandId);
}

bool
rp_walk_add(RpWalk *walk, Oid class_id, Oid object_id)
{
	ObjectAddress *entry;
	bool found;

	if (!OidIsValid(object_id))
		return false;
	if (walk->seen == NULL)
		walk->seen = rp_hash_make("replp2p visited objects", CurrentMemoryContext, 16,
								  sizeof(ObjectAddress), sizeof(ObjectAddress));
	entry = hash_search(walk->seen, &(ObjectAddress) {class_id, object_id, 0}, HASH_ENTER, &found);
	if (!found)
		walk->waiting = lappend(walk->waiting, entry);
	return !found;
}

bool
rp_walk_has(const RpWalk *walk, Oid class_id, Oid object_id)
{
	return walk->seen != NULL && hash_search(walk->seen, &(ObjectAddress) {class_id, object_id, 0},
											 HASH_FIND, NULL) != NULL;
}

const ObjectAddress *
rp_walk_next(RpWalk *walk)
{
	const ObjectAddress *next = walk->waiting != NIL ? llast(walk->waiting) : NULL;

	CHECK_FOR_INTERRUPTS();
	walk->waiting = list_delete_last(walk->waiting);
	return next;
}

void
rp_walk_end(RpWalk *walk)
{
	hash_destroy(walk->seen);
	list_free(walk->waiting);
}

/* Return a copy of a column of an object's catalog row, or 0. */
static Datum
object_column(Oid class_id, Oid object_id, AttrNumber (*column_of)(Oid class_id))
{
	Relation catalog;
	HeapTuple tuple;
	bool is_null;
	Datum value = (Datum) 0;

	if (!is_objectclass_supported(class_id) || column_of(class_id) == InvalidAttrNumber)
		return value;
	catalog = table_open(class_id, AccessShareLock);
	tuple = get_catalog_object_by_oid(catalog, get_object_attnum_oid(class_id), object_id);
	if (HeapTupleIsValid(tuple))
	{
		Form_pg_attribute column = TupleDescAttr(catalog->rd_att, column_of(class_id) - 1);

		value = datumCopy(rp_tuple_column(tuple, column->attnum, catalog->rd_att, &is_null),
						  column->attbyval, column->attlen);
		heap_freetuple(tuple);
	}
	table_close(catalog, AccessShareLock);
	return value;
}

const char *
rp_object_name(Oid class_id, Oid object_id)
{
	return DatumGetCString(object_column(class_id, object_id, get_object_attnum_name));
}

Oid
rp_accessed_oid(const ObjectAddress *object)
{
	return object->classId == AttrDefaultRelationId && object->objectSubId > 0
			   ? GetAttrDefaultOid(object->objectId, (AttrNumber) object->objectSubId)
			   : object->objectId;
}

HeapTuple
rp_accessed_row(Oid class_id, Oid object_id)
{
	Relation catalog = table_open(class_id, AccessShareLock);
	ScanKeyData key;
	SysScanDesc scan;
	HeapTuple row;

	ScanKeyInit(&key, get_object_attnum_oid(class_id), BTEqualStrategyNumber, F_OIDEQ,
				ObjectIdGetDatum(object_id));
	scan = systable_beginscan(catalog, get_object_oid_index(class_id), true, SnapshotSelf, 1, &key);
	row = heap_copytuple(systable_getnext(scan));
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
	return row;
}

Oid
rp_object_schema(Oid class_id, Oid object_id)
{
	return DatumGetObjectId(object_column(class_id, object_id, get_object_attnum_namespace));
}

Oid
rp_object_owner(Oid class_id, Oid object_id)
{
	return DatumGetObjectId(object_column(class_id, object_id, get_object_attnum_owner));
}

bool
rp_depends_on_role(const ObjectAddress *object, Oid role)
{
	RpWalk walk = {0};
	bool depends = false;
	ListCell *cell;

	(void) rp_walk_add(&walk, object->classId, object->objectId);
	while (!depends && (object = rp_walk_next(&walk)) != NULL)
	{
		depends = has_privs_of_role(role, rp_object_owner(object->classId, object->objectId));
		foreach(cell, rp_dependencies(object->classId, object->objectId))
		{
			const FormData_pg_depend *row = lfirst(cell);

			(void) rp_walk_add(&walk, row->refclassid, row->refobjid);
		}
		/* a view depends on its tables only through its rule */
		foreach(cell, rp_dependents(object->classId, object->objectId))
		{
			const FormData_pg_depend *row = lfirst(cell);

			if (row->deptype == DEPENDENCY_INTERNAL)
				(void) rp_walk_add(&walk, row->classid, row->objid);
		}
	}
	rp_walk_end(&walk);
	return depends;
}
