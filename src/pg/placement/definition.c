/*
 * definition.c
 *	  Detects uncommitted changes to the definition of a table, which the holders cannot know yet.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "access/xact.h"
#include "catalog/pg_class.h"
#include "catalog/pg_enum.h"
#include "catalog/pg_namespace.h"
#include "miscadmin.h"
#include "utils/catcache.h"
#include "utils/fmgroids.h"
#include "utils/rel.h"
#include "utils/lsyscache.h"
#include "utils/snapmgr.h"
#include "utils/syscache.h"

#include "placement/definition.h"
#include "placement/shell.h"

/* A catalog, with the fields on which a request and its answer depend. */
typedef struct Catalog
{
	Oid relation;
	Oid index;
	int cache;
	int nfields;
	AttrNumber fields[5];
} Catalog;

static const Catalog schemas = {
	NamespaceRelationId, NamespaceOidIndexId, NAMESPACEOID, 1, {Anum_pg_namespace_nspname}};
static const Catalog tables = {RelationRelationId,
							   ClassOidIndexId,
							   RELOID,
							   4,
							   {Anum_pg_class_relname, Anum_pg_class_relnamespace,
								Anum_pg_class_relowner, Anum_pg_class_relfilenode}};
static const Catalog columns = {AttributeRelationId,
								AttributeRelidNumIndexId,
								ATTNUM,
								5,
								{Anum_pg_attribute_attname, Anum_pg_attribute_atttypid,
								 Anum_pg_attribute_atttypmod, Anum_pg_attribute_attcollation,
								 Anum_pg_attribute_attgenerated}};
static const Catalog enums = {EnumRelationId, EnumOidIndexId, ENUMOID, 1, {Anum_pg_enum_enumlabel}};

static bool column_is_new(Oid relation);

/* Return whether the row `now` had other fields before this transaction. */
static bool
row_has_changed(const Catalog *of, HeapTuple now, Oid object, AttrNumber column)
{
	SnapshotData before = *GetLatestSnapshot();
	Relation catalog = table_open(of->relation, AccessShareLock);
	ScanKeyData keys[2];
	SysScanDesc scan;
	bool is_same;

	before.curcid = 0; /* it sees nothing of this transaction */
	ScanKeyInit(&keys[0], 1, BTEqualStrategyNumber, F_OIDEQ, ObjectIdGetDatum(object));
	ScanKeyInit(&keys[1], Anum_pg_attribute_attnum, BTEqualStrategyNumber, F_INT2EQ,
				Int16GetDatum(column));
	scan = systable_beginscan(catalog, of->index, true, &before, column == 0 ? 1 : 2, keys);
	is_same = rp_rows_are_same(RelationGetDescr(catalog), systable_getnext(scan), now, of->fields,
							   of->nfields);
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
	return !is_same;
}

/* Set *is_new if this transaction has changed a row. Return false if there is no such row. */
static bool
row_check(const Catalog *of, Oid object, AttrNumber column, bool *is_new)
{
	HeapTuple now =
		SearchSysCache(of->cache, ObjectIdGetDatum(object), Int16GetDatum(column), 0, 0);

	if (!HeapTupleIsValid(now))
		return false;
	*is_new |= TransactionIdIsCurrentTransactionId(HeapTupleHeaderGetXmin(now->t_data)) &&
			   row_has_changed(of, now, object, column);
	ReleaseSysCache(now);
	return true;
}

static bool
label_is_new(Oid type)
{
	CatCList *labels = SearchSysCacheList1(ENUMTYPOIDNAME, ObjectIdGetDatum(type));
	bool is_new = false;

	for (int i = 0; i < labels->n_members; i++)
	{
		HeapTuple label = &labels->members[i]->tuple;

		/* a label that was only added is in no row of a holder */
		if ((label->t_data->t_infomask & HEAP_UPDATED) != 0)
			(void) row_check(&enums, ((Form_pg_enum) GETSTRUCT(label))->oid, 0, &is_new);
	}
	ReleaseSysCacheList(labels);
	return is_new;
}

/* Return whether this transaction has changed the text of a type's values. */
static bool
type_is_new(Oid type)
{
	if (type < FirstNormalObjectId)
		return false;
	check_stack_depth();
	CHECK_FOR_INTERRUPTS();
	type = getBaseType(type);
	if (type_is_enum(type))
		return label_is_new(type);
	if (OidIsValid(get_typ_typrelid(type)))
		return column_is_new(get_typ_typrelid(type));
	return type_is_new(get_element_type(type)) || type_is_new(get_range_subtype(type)) ||
		   type_is_new(get_multirange_range(type));
}

static bool
column_is_new(Oid relation)
{
	bool is_new = false;

	for (AttrNumber column = 1; !is_new && row_check(&columns, relation, column, &is_new); column++)
		is_new |= type_is_new(get_atttype(relation, column));
	return is_new;
}

bool
rp_definition_is_new(Oid relation)
{
	bool is_new = false;

	if (!TransactionIdIsValid(GetTopTransactionIdIfAny()))
		return false; /* it has changed nothing */
	(void) row_check(&schemas, get_rel_namespace(relation), 0, &is_new);
	(void) row_check(&tables, relation, 0, &is_new);
	return is_new || column_is_new(relation);
}
