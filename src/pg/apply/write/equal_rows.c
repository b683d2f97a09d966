/*
 * equal_rows.c
 *	  Finds the rows of a table without a key that have certain values.
 *
 * A lookup uses the B-tree index that can compare the most columns, or else scans the table. Once
 * the lookups of a transaction have cost about as much as reading the whole table, the method
 * changes. The log tells which values the transaction deletes, and one scan lists the TIDs of all
 * rows that have them. So a transaction costs a few scans at most, even if the index is of little
 * use. The list needs memory for each row that is changed, and not for each row of the table.
 *
 * Called by apply/write/keyless.c.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/relscan.h"
#include "access/stratnum.h"
#include "access/tableam.h"
#include "access/xact.h"
#include "catalog/pg_am.h"
#include "miscadmin.h"
#include "storage/bufmgr.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"

#include "apply/write/equal_rows.h"
#include "rights/owner.h"
#include "rows/key_scan.h"
#include "rows/row_hash.h"
#include "server/compat_indexes.h"
#include "server/compat_tables.h"
#include "support/hash_table.h"
#include "versions/log_pass.h"

/* Fetching this many rows through an index costs about as much as scanning one block. */
#define FETCHES_PER_BLOCK 20

/* The TIDs of the rows that have certain values. */
typedef struct Places
{
	RpKeyHash hash;
	uint32 n;
	uint32 room;
	ItemPointerData *tids;
} Places;

struct RpEqualRows
{
	MemoryContext memory;
	RpApplyTransaction *txn;
	Snapshot snapshot;
	const List *wanted;
	Oid relid;
	uint64 wasted; /* rows that were fetched and not removed */
	bool scanned;  /* a lookup has read the table */
	HTAB *listed;  /* Places by hash; NULL: not built yet */
};

/* One lookup. */
typedef struct Search
{
	RpOpenRelation *open;
	RpKeyHash hash;
	uint64 missing; /* equal rows that have yet to be found */
	ItemPointer tid;
} Search;

static bool lookups_are_costly(const RpEqualRows *rows, RpOpenRelation *open);
static Relation index_choose(RpOpenRelation *open, int *nkeys);
static int index_usable_columns(const RpRelationMap *map, Relation index);
static void index_search(RpEqualRows *rows, Search *search, Relation index, int nkeys);
static void table_search(RpEqualRows *rows, Search *search);
static bool search_is_done(Search *search);
static void places_list(RpEqualRows *rows, RpOpenRelation *open);
static bool deleted_visit(const RpPassItem *item, void *arg);
static void place_add(RpEqualRows *rows, RpRelationMap *map, TupleTableSlot *row);

RpEqualRows *
rp_equal_rows_begin(RpApplyTransaction *txn, Snapshot snapshot, const List *wanted)
{
	RpEqualRows *rows = palloc0_object(RpEqualRows);

	rows->memory = CurrentMemoryContext;
	rows->txn = txn;
	rows->snapshot = snapshot;
	rows->wanted = wanted;
	return rows;
}

bool
rp_equal_rows_find(RpEqualRows *rows, RpOpenRelation *open, RpKeyHash hash, uint32 spared,
				   ItemPointer tid)
{
	Search search = {open, hash, (uint64) spared + 1, tid};
	const Places *places;
	Relation index;
	int nkeys;

	rows->snapshot->curcid = GetCurrentCommandId(false);
	if (rows->listed == NULL && lookups_are_costly(rows, open))
		places_list(rows, open);
	if (rows->listed != NULL &&
		(places = hash_search(rows->listed, &hash, HASH_FIND, NULL)) != NULL)
	{
		if (places->n > spared)
			*tid = places->tids[places->n - 1];
		return places->n > spared;
	}
	/* the list lacks the values of a change that was sent for another partition */
	index = index_choose(open, &nkeys);
	if (index != NULL)
		index_search(rows, &search, index, nkeys);
	else
		table_search(rows, &search);
	ExecClearTuple(open->found);
	return search.missing == 0;
}

void
rp_equal_rows_removed(RpEqualRows *rows, RpKeyHash hash)
{
	Places *places = rows->listed ? hash_search(rows->listed, &hash, HASH_FIND, NULL) : NULL;

	if (places != NULL)
		places->n--;
	else if (rows->wasted > 0)
		rows->wasted--;
}

void
rp_equal_rows_added(RpEqualRows *rows, RpOpenRelation *open)
{
	if (rows->listed != NULL)
		place_add(rows, open->map, open->store);
}

/* Return whether the lookups so far have cost about as much as a scan. */
static bool
lookups_are_costly(const RpEqualRows *rows, RpOpenRelation *open)
{
	return rows->scanned ||
		   (rows->wasted > FETCHES_PER_BLOCK &&
			rows->wasted > (uint64) RelationGetNumberOfBlocks(open->rel) * FETCHES_PER_BLOCK);
}

/* Return the index that can compare the most columns, a unique one if possible; NULL: none. */
static Relation
index_choose(RpOpenRelation *open, int *nkeys)
{
	Relation best = NULL;
	int best_rank = 0;

	*nkeys = 0;
	for (int i = 0; i < open->result->ri_NumIndices; i++)
	{
		Relation index = open->result->ri_IndexRelationDescs[i];
		int columns = index_usable_columns(open->map, index);
		int rank = columns;

		if (index->rd_index->indisunique && columns == index->rd_index->indnkeyatts)
			rank += INDEX_MAX_KEYS;
		if (rank > best_rank && open->result->ri_IndexRelationInfo[i]->ii_Predicate == NIL)
		{
			best = index;
			best_rank = rank;
			*nkeys = columns;
		}
	}
	return best;
}

/* Return for how many of the first columns of an index a change has values. */
static int
index_usable_columns(const RpRelationMap *map, Relation index)
{
	int n = 0;

	if (index->rd_rel->relam != BTREE_AM_OID || !index->rd_index->indisvalid)
		return 0;
	while (n < index->rd_index->indnkeyatts && index->rd_index->indkey.values[n] > 0 &&
		   rp_map_has_column(map, index->rd_index->indkey.values[n] - 1))
		n++;
	return n;
}

static void
index_search(RpEqualRows *rows, Search *search, Relation index, int nkeys)
{
	RpOpenRelation *open = search->open;
	IndexScanDesc scan = rp_index_scan_begin(open->rel, index, rows->snapshot, nkeys);
	ScanKeyData keys[INDEX_MAX_KEYS];

	for (int k = 0; k < nkeys; k++)
	{
		int attno = index->rd_index->indkey.values[k] - 1;

		rp_scan_key_equal(&keys[k], index, k, open->old->tts_values[attno]);
		if (open->old->tts_isnull[attno])
			keys[k].sk_flags = SK_ISNULL | SK_SEARCHNULL;
	}
	index_rescan(scan, keys, nkeys, NULL, 0);
	/* entry by entry, because the entries of rows that we have deleted cost time, too */
	while (index_getnext_tid(scan, ForwardScanDirection) != NULL)
	{
		CHECK_FOR_INTERRUPTS();
		rp_owner_next();
		rows->wasted++;
		if (index_fetch_heap(scan, open->found) && search_is_done(search))
			break;
	}
	index_endscan(scan);
}

static void
table_search(RpEqualRows *rows, Search *search)
{
	TableScanDesc scan = rp_table_scan_begin(search->open->rel, rows->snapshot);

	rows->scanned = true;
	while (table_scan_getnextslot(scan, ForwardScanDirection, search->open->found) &&
		   !search_is_done(search))
	{
		CHECK_FOR_INTERRUPTS();
		rp_owner_next();
	}
	table_endscan(scan);
}

/* Count the row in open->found if it is equal. Return whether that was the last one needed. */
static bool
search_is_done(Search *search)
{
	RpKeyHash hash = rp_row_values_hash(search->open->map, search->open->found);

	if (hash.h1 != search->hash.h1 || hash.h2 != search->hash.h2)
		return false;
	*search->tid = search->open->found->tts_tid;
	return --search->missing == 0;
}

static void
values_want(RpEqualRows *rows, const RpKeyHash *hash)
{
	*(Places *) hash_search(rows->listed, hash, HASH_ENTER, NULL) = (Places) {.hash = *hash};
}

/* List the TIDs of all rows with values that will be looked up. */
static void
places_list(RpEqualRows *rows, RpOpenRelation *open)
{
	RpApplyTransaction *txn = rows->txn;
	TableScanDesc scan;

	rows->relid = open->map->relid;
	rows->listed =
		rp_hash_make("replp2p equal rows", rows->memory, 256, sizeof(RpKeyHash), sizeof(Places));
	if (rows->wanted == NIL)
		(void) rp_log_pass_one(txn->node, txn->slot_version.slot, txn->slot_version.seq,
							   deleted_visit, rows);
	for (int i = 0; i < list_length(rows->wanted); i++)
		values_want(rows, list_nth(rows->wanted, i));
	scan = rp_table_scan_begin(open->rel, rows->snapshot);
	while (table_scan_getnextslot(scan, ForwardScanDirection, open->found))
	{
		CHECK_FOR_INTERRUPTS();
		rp_owner_next();
		place_add(rows, open->map, open->found);
	}
	table_endscan(scan);
}

/* Give the list an entry for the values that this item of the log deletes. */
static bool
deleted_visit(const RpPassItem *item, void *arg)
{
	RpEqualRows *rows = arg;
	RpKeyHash hash;

	if (item->old_values == NULL || item->number < rows->txn->item ||
		rp_pass_relid(item->table) != rows->relid ||
		!rp_pass_values_hash(item, item->old_values, &hash))
		return true;
	values_want(rows, &hash);
	return true;
}

/* Add the TID of a row to the list, if the list has an entry for its values. */
static void
place_add(RpEqualRows *rows, RpRelationMap *map, TupleTableSlot *row)
{
	RpKeyHash hash = rp_row_values_hash(map, row);
	Places *places = hash_search(rows->listed, &hash, HASH_FIND, NULL);

	if (places == NULL)
		return;
	if (places->n == places->room)
	{
		Size size;

		places->room = Max(1, places->room * 2);
		size = places->room * sizeof(ItemPointerData);
		places->tids = places->tids == NULL ? MemoryContextAlloc(rows->memory, size)
											: repalloc_huge(places->tids, size);
	}
	places->tids[places->n++] = row->tts_tid;
}
