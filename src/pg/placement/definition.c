/*
 * definition.c
 *	  Finds out whether the other nodes know a table as it is here.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "access/xact.h"
#include "catalog/pg_class.h"
#include "utils/fmgroids.h"
#include "utils/snapmgr.h"
#include "utils/syscache.h"

#include "placement/definition.h"

/*
 * Return whether this transaction has given a table another name, schema or owner. For that, this reads the row of pg_class as it
 * was before the transaction: a snapshot of command 0 sees nothing of it.
 */
static bool
name_is_new(Oid relation)
{
	HeapTuple	now = SearchSysCache1(RELOID, ObjectIdGetDatum(relation));
	bool		is_new = HeapTupleIsValid(now) && TransactionIdIsCurrentTransactionId(HeapTupleHeaderGetXmin(now->t_data));

	if (is_new)
	{
		Form_pg_class class = (Form_pg_class) GETSTRUCT(now);
		Relation	classes = table_open(RelationRelationId, AccessShareLock);
		SnapshotData before = *GetLatestSnapshot();
		ScanKeyData key;
		SysScanDesc scan;
		HeapTuple	old;

		before.curcid = 0;
		ScanKeyInit(&key, Anum_pg_class_oid, BTEqualStrategyNumber, F_OIDEQ, ObjectIdGetDatum(relation));
		scan = systable_beginscan(classes, ClassOidIndexId, true, &before, 1, &key);
		old = systable_getnext(scan);
		is_new = !HeapTupleIsValid(old) || strcmp(NameStr(((Form_pg_class) GETSTRUCT(old))->relname), NameStr(class->relname)) != 0 ||
			((Form_pg_class) GETSTRUCT(old))->relnamespace != class->relnamespace ||
			((Form_pg_class) GETSTRUCT(old))->relowner != class->relowner;
		systable_endscan(scan);
		table_close(classes, AccessShareLock);
	}
	if (HeapTupleIsValid(now))
		ReleaseSysCache(now);
	return is_new;
}

bool
rp_definition_is_new(Oid relation)
{
	bool		is_new;
	HeapTuple	tuple;

	if (!TransactionIdIsValid(GetTopTransactionIdIfAny()))
		return false;			/* it has changed nothing */
	is_new = name_is_new(relation);
	for (AttrNumber column = 1; !is_new; column++)
	{
		tuple = SearchSysCache2(ATTNUM, ObjectIdGetDatum(relation), Int16GetDatum(column));
		if (!HeapTupleIsValid(tuple))
			break;
		is_new = TransactionIdIsCurrentTransactionId(HeapTupleHeaderGetXmin(tuple->t_data));
		ReleaseSysCache(tuple);
	}
	return is_new;
}
