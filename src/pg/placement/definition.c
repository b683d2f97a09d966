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
#include "catalog/pg_namespace.h"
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

bool
rp_definition_is_new(Oid relation)
{
	AttrNumber column = 1;
	bool is_new = false;

	if (!TransactionIdIsValid(GetTopTransactionIdIfAny()))
		return false; /* it has changed nothing */
	(void) row_check(&schemas, get_rel_namespace(relation), 0, &is_new);
	(void) row_check(&tables, relation, 0, &is_new);
	while (!is_new && row_check(&columns, relation, column, &is_new))
		column++;
	return is_new;
}
