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
#include "utils/fmgroids.h"
#include "utils/rel.h"
#include "utils/snapmgr.h"
#include "utils/syscache.h"

#include "placement/definition.h"
#include "placement/shell.h"

/* The columns of pg_class and of pg_attribute on which a request and its answer depend. */
static const AttrNumber of_tables[] = {Anum_pg_class_relname, Anum_pg_class_relnamespace,
									   Anum_pg_class_relowner, Anum_pg_class_relfilenode};
static const AttrNumber of_columns[] = {Anum_pg_attribute_attname, Anum_pg_attribute_atttypid,
										Anum_pg_attribute_atttypmod, Anum_pg_attribute_attcollation,
										Anum_pg_attribute_attgenerated};

/*
 * Return whether this transaction has changed one of the fields listed above. `now` is the table's
 * pg_class row if column is 0, and otherwise the column's pg_attribute row.
 */
static bool
row_is_new(HeapTuple now, Oid relation, AttrNumber column)
{
	SnapshotData before;
	ScanKeyData keys[2];
	Relation catalog;
	SysScanDesc scan;
	bool is_new;

	if (!TransactionIdIsCurrentTransactionId(HeapTupleHeaderGetXmin(now->t_data)))
		return false;
	before = *GetLatestSnapshot();
	before.curcid = 0; /* it sees nothing of this transaction */
	ScanKeyInit(&keys[0], 1, BTEqualStrategyNumber, F_OIDEQ, ObjectIdGetDatum(relation));
	ScanKeyInit(&keys[1], Anum_pg_attribute_attnum, BTEqualStrategyNumber, F_INT2EQ,
				Int16GetDatum(column));
	catalog = table_open(column == 0 ? RelationRelationId : AttributeRelationId, AccessShareLock);
	scan = systable_beginscan(catalog, column == 0 ? ClassOidIndexId : AttributeRelidNumIndexId,
							  true, &before, column == 0 ? 1 : 2, keys);
	is_new = !rp_rows_are_same(RelationGetDescr(catalog), systable_getnext(scan), now,
							   column == 0 ? of_tables : of_columns,
							   column == 0 ? lengthof(of_tables) : lengthof(of_columns));
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
	return is_new;
}

bool
rp_definition_is_new(Oid relation)
{
	bool is_new = false;

	if (!TransactionIdIsValid(GetTopTransactionIdIfAny()))
		return false; /* it has changed nothing */
	for (AttrNumber column = 0; !is_new; column++)
	{
		HeapTuple now = column == 0 ? SearchSysCache1(RELOID, ObjectIdGetDatum(relation))
									: SearchSysCache2(ATTNUM, ObjectIdGetDatum(relation),
													  Int16GetDatum(column));

		if (!HeapTupleIsValid(now))
			break;
		is_new = row_is_new(now, relation, column);
		ReleaseSysCache(now);
	}
	return is_new;
}
