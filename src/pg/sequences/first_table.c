/*
 * first_table.c
 *	  Stores what all nodes know about each sequence: its first ids (first_ids.c), or its record
 *	  (unusual.c).
 *
 * The facts are rows of replp2p.sequence_marks, with negative numbers. So a join copies them in the
 * same snapshot as the definitions. This file uses no SQL, for the same reason as led_table.c.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "access/xact.h"
#include "catalog/indexing.h"
#include "utils/fmgroids.h"
#include "utils/memutils.h"
#include "utils/rel.h"
#include "utils/snapmgr.h"

#include "query/catalog.h"
#include "sequences/first_table.h"

#define TABLE "sequence_marks"

enum
{
	COLUMN_RELATION,
	COLUMN_NUMBER,
	COLUMN_VALUE,
	COLUMNS
};

/* In place of a sequence number, for the fields of P2pFirstIds. ONLY APPEND. */
enum
{
	FACT_LAST = -1,
	FACT_START = -2,
	FACT_END = -3,
	FACT_SWAP = -4,
	FACT_USER_INCREMENT = -5,
	FACT_USER_START = -6,
	FACT_USER_MIN = -7,
	FACT_USER_MAX = -8,
	FACT_BLOCK_FIRST = -9,
	FACT_BLOCK_PART = -10
};

typedef struct Kept
{
	Oid relation;
	P2pFirstIds first;
} Kept;

static List *kept = NIL; /* Kept *, in TopTransactionContext */

static SysScanDesc
facts_scan(Relation table, Oid relation)
{
	ScanKeyData keys[2];

	ScanKeyInit(&keys[0], COLUMN_RELATION + 1, BTEqualStrategyNumber, F_OIDEQ,
				ObjectIdGetDatum(relation));
	ScanKeyInit(&keys[1], COLUMN_NUMBER + 1, BTLessStrategyNumber, F_INT4LT, Int32GetDatum(0));
	return systable_beginscan(table, rp_catalog_table(TABLE "_pkey"), true, SnapshotSelf,
							  lengthof(keys), keys);
}

static P2pFirstIds
kept_find(Oid relation)
{
	const ListCell *cell;

	foreach(cell, kept)
	{
		if (((const Kept *) lfirst(cell))->relation == relation)
			return ((const Kept *) lfirst(cell))->first;
	}
	return (P2pFirstIds) {0};
}

/* Return the field for a fact, or NULL. A fact that is zero is not stored. */
static int64 *
record_field(P2pRecord *record, int32 fact)
{
	int64 *fields[] = {&record->increment, &record->start,       &record->min,
					   &record->max,       &record->block.first, &record->block.part};

	return fact <= FACT_USER_INCREMENT && fact >= FACT_BLOCK_PART
			   ? fields[FACT_USER_INCREMENT - fact]
			   : NULL;
}

P2pFirstIds
rp_first_table_read(Oid relation)
{
	Oid oid = rp_catalog_table(TABLE);
	P2pFirstIds first = {0};
	Relation table;
	SysScanDesc scan;
	HeapTuple row;

	if (!OidIsValid(oid))
		return kept_find(relation);
	table = table_open(oid, AccessShareLock);
	scan = facts_scan(table, relation);
	while ((row = systable_getnext(scan)) != NULL)
	{
		Datum values[COLUMNS];
		bool nulls[COLUMNS];
		int32 fact;
		int64 value;

		heap_deform_tuple(row, RelationGetDescr(table), values, nulls);
		fact = DatumGetInt32(values[COLUMN_NUMBER]);
		value = DatumGetInt64(values[COLUMN_VALUE]);
		first.exist |= fact == FACT_LAST;
		if (fact == FACT_LAST)
			first.last = value;
		else if (fact == FACT_START)
			first.start = value;
		else if (fact == FACT_END)
			first.end = value;
		else if (fact == FACT_SWAP)
			first.swap = (uint32) value;
		else if (record_field(&first.record, fact) != NULL)
			*record_field(&first.record, fact) = value;
	}
	systable_endscan(scan);
	table_close(table, AccessShareLock);
	return first;
}

static void
fact_insert(Relation table, Oid relation, int32 fact, int64 value)
{
	Datum values[COLUMNS] = {ObjectIdGetDatum(relation), Int32GetDatum(fact), Int64GetDatum(value)};
	bool nulls[COLUMNS] = {0};

	CatalogTupleInsert(table, heap_form_tuple(RelationGetDescr(table), values, nulls));
}

static bool
facts_equal(const P2pFirstIds *a, const P2pFirstIds *b)
{
	return a->swap == b->swap && a->exist == b->exist &&
		   memcmp(&a->record, &b->record, sizeof(P2pRecord)) == 0 &&
		   (!a->exist || (a->last == b->last && a->start == b->start && a->end == b->end));
}

void
rp_first_table_store(Oid relation, const P2pFirstIds *first)
{
	P2pFirstIds old = rp_first_table_read(relation);
	P2pRecord record = first->record;
	Relation table;
	SysScanDesc scan;
	HeapTuple row;

	if (facts_equal(&old, first) || !OidIsValid(rp_catalog_table(TABLE)))
		return;
	table = table_open(rp_catalog_table(TABLE), RowExclusiveLock);
	scan = facts_scan(table, relation);
	while ((row = systable_getnext(scan)) != NULL)
		CatalogTupleDelete(table, &row->t_self);
	systable_endscan(scan);
	if (first->exist)
	{
		fact_insert(table, relation, FACT_LAST, first->last);
		fact_insert(table, relation, FACT_START, first->start);
		fact_insert(table, relation, FACT_END, first->end);
	}
	if (first->swap != 0)
		fact_insert(table, relation, FACT_SWAP, first->swap);
	for (int32 fact = FACT_USER_INCREMENT; fact >= FACT_BLOCK_PART; fact--)
	{
		if (*record_field(&record, fact) != 0)
			fact_insert(table, relation, fact, *record_field(&record, fact));
	}
	table_close(table, NoLock);
	CommandCounterIncrement();
}

void
rp_first_table_clear(Oid relation)
{
	P2pFirstIds old = rp_first_table_read(relation);

	rp_first_table_store(relation,
						 &(P2pFirstIds) {.swap = old.swap, .record.block = old.record.block});
}

void
rp_first_table_keep(Oid relation)
{
	Kept entry = {relation, rp_first_table_read(relation)};
	MemoryContext old = MemoryContextSwitchTo(TopTransactionContext);

	if (entry.first.exist || entry.first.record.increment != 0)
		kept = lappend(kept, memcpy(palloc_object(Kept), &entry, sizeof(entry)));
	MemoryContextSwitchTo(old);
}

void
rp_first_table_reset(void)
{
	kept = NIL;
}
