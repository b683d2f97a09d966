/*
 * led_table.c
 *	  The list of the sequences from which only the leader draws (led.c).
 *
 * The commits of clients read and write it. So this file uses no SQL, and no MVCC snapshot, whose
 * predicate locks would let unrelated SERIALIZABLE transactions fail.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "access/xact.h"
#include "catalog/indexing.h"
#include "utils/fmgroids.h"
#include "utils/inval.h"
#include "utils/rel.h"
#include "utils/snapmgr.h"

#include "query/catalog.h"
#include "sequences/led_table.h"
#include "server/callbacks.h"

#define TABLE "led_sequences"

enum
{
	COLUMN_RELATION,
	COLUMN_CLAIM,
	COLUMN_TENURE,
	COLUMN_IS_WHOLE,
	COLUMN_BOUND,
	COLUMN_IS_CALLED,
	COLUMNS
};

static bool is_known = false; /* whether the table has rows */

/* Relation cache callback. Each insert and delete causes a call. */
static void
relation_changed(Oid relid)
{
	is_known = false;
}

bool
rp_led_exist(void)
{
	static bool exist;

	rp_relations_watch(relation_changed);
	while (!is_known)
	{
		Oid oid;

		is_known = exist = true; /* this stays after an ERROR */
		if (OidIsValid(oid = rp_catalog_table(TABLE)))
		{
			Relation table = table_open(oid, AccessShareLock);
			SysScanDesc scan = systable_beginscan(table, InvalidOid, false, SnapshotSelf, 0, NULL);

			exist = systable_getnext(scan) != NULL;
			systable_endscan(scan);
			table_close(table, AccessShareLock);
		}
		else
			exist = false;
	}
	return exist;
}

/* Return a copy of the row with this relation or claim, or NULL. */
static HeapTuple
row_find(Relation table, int column, Datum value)
{
	Oid index = rp_catalog_table(column == COLUMN_CLAIM ? TABLE "_claim_idx" : TABLE "_pkey");
	HeapTuple row = NULL;

	/* without an MVCC snapshot, a scan can miss a row whose update commits meanwhile */
	for (int i = 0; i < 2 && row == NULL; i++)
	{
		ScanKeyData key;
		SysScanDesc scan;

		ScanKeyInit(&key, column + 1, BTEqualStrategyNumber,
					column == COLUMN_CLAIM ? F_INT8EQ : F_OIDEQ, value);
		scan = systable_beginscan(table, index, true, SnapshotSelf, 1, &key);
		row = heap_copytuple(systable_getnext(scan));
		systable_endscan(scan);
	}
	return row;
}

static bool
row_read(int column, Datum value, RpLed *led)
{
	Datum values[COLUMNS];
	bool nulls[COLUMNS];
	Relation table;
	HeapTuple row;

	if (!rp_led_exist() || !OidIsValid(rp_catalog_table(TABLE)))
		return false;
	table = table_open(rp_catalog_table(TABLE), AccessShareLock);
	if ((row = row_find(table, column, value)) != NULL)
	{
		heap_deform_tuple(row, RelationGetDescr(table), values, nulls);
		*led = (RpLed) {
			.relation = DatumGetObjectId(values[COLUMN_RELATION]),
			.claim = DatumGetInt64(values[COLUMN_CLAIM]),
			.tenure = DatumGetUInt64(values[COLUMN_TENURE]),
			.is_whole = DatumGetBool(values[COLUMN_IS_WHOLE]),
			.bound = DatumGetInt64(values[COLUMN_BOUND]),
			.is_called = DatumGetBool(values[COLUMN_IS_CALLED]),
		};
	}
	table_close(table, AccessShareLock);
	return row != NULL;
}

bool
rp_led_read(Oid relation, RpLed *led)
{
	return row_read(COLUMN_RELATION, ObjectIdGetDatum(relation), led);
}

bool
rp_led_read_claim(int64 claim, RpLed *led)
{
	return row_read(COLUMN_CLAIM, Int64GetDatum(claim), led);
}

bool
rp_led_is_whole(Oid relation)
{
	RpLed led;

	return rp_led_read(relation, &led) && led.is_whole;
}

List *
rp_led_all(void)
{
	return rp_catalog_oids("SELECT relation FROM replp2p." TABLE " ORDER BY 1");
}

void
rp_led_store(const RpLed *led)
{
	Datum values[COLUMNS] = {ObjectIdGetDatum(led->relation), Int64GetDatum(led->claim),
							 UInt64GetDatum(led->tenure),     BoolGetDatum(led->is_whole),
							 Int64GetDatum(led->bound),       BoolGetDatum(led->is_called)};
	bool nulls[COLUMNS] = {0};
	Relation table = table_open(rp_catalog_table(TABLE), RowExclusiveLock);
	HeapTuple old = row_find(table, COLUMN_RELATION, values[COLUMN_RELATION]);
	HeapTuple row = heap_form_tuple(RelationGetDescr(table), values, nulls);

	if (old != NULL)
		CatalogTupleUpdate(table, &old->t_self, row);
	else
	{
		CatalogTupleInsert(table, row);
		CacheInvalidateRelcache(table);
	}
	table_close(table, NoLock);
	CommandCounterIncrement();
}

void
rp_led_delete(Oid relation)
{
	Relation table = table_open(rp_catalog_table(TABLE), RowExclusiveLock);
	HeapTuple old = row_find(table, COLUMN_RELATION, ObjectIdGetDatum(relation));

	if (old != NULL)
		CatalogTupleDelete(table, &old->t_self);
	CacheInvalidateRelcache(table);
	table_close(table, NoLock);
	CommandCounterIncrement();
}

void
rp_led_copied(void)
{
	CacheInvalidateRelcacheByRelid(rp_catalog_table(TABLE));
	(void) GetCurrentCommandId(true);
	CommandCounterIncrement();
}
