/*
 * appended_rows.c
 *	  Sends the rows that were inserted into a table without a key between two version vectors.
 *
 * The change logs have these rows. But apply may have stored something else, because of a trigger
 * or a concurrent schema change. So each row must also be found in the table. New rows are usually
 * at its end, and the search begins there.
 *
 * join/differences/appended.c requests them.
 */
#include "postgres.h"

#include "access/tableam.h"
#include "miscadmin.h"
#include "utils/memutils.h"
#include "utils/snapmgr.h"
#include "utils/tuplestore.h"

#include "node/identity.h"
#include "query/catalog.h"
#include "rights/owner.h"
#include "rows/row_hash.h"
#include "support/hash_table.h"
#include "support/random.h"
#include "transfer/appended_rows.h"
#include "transfer/changed_keys.h"
#include "transfer/format.h"
#include "transfer/scan.h"

/* With more new rows than this, the table is copied as a whole. */
#define MAX_ROWS 5000000
/* Number of rows between checks whether the peer needs a keepalive. */
#define ROWS_PER_PACE 10000

/* Equal rows that are still to be found. */
typedef struct Wanted
{
	uint8 hash[P2P_COMPARE_KEY_SIZE];
	int64 count;
} Wanted;

typedef struct Search
{
	Oid role; /* for the code of the table */
	RpRowHasher *hasher;
	MemoryContext row_memory;
	HTAB *wanted;
	int64 missing;
} Search;

static Wanted *
wanted_of(Search *search, TupleTableSlot *row, HASHACTION action)
{
	MemoryContext old = MemoryContextSwitchTo(search->row_memory);
	uint8 hash[P2P_COMPARE_KEY_SIZE];
	RpOwner before;
	Wanted *wanted;
	bool found;

	rp_owner_begin(search->role, &before);
	(void) rp_row_hash(search->hasher, row, hash);
	rp_owner_end(&before);
	MemoryContextSwitchTo(old);
	MemoryContextReset(search->row_memory);
	wanted = hash_search(search->wanted, hash, action, &found);
	if (wanted != NULL && !found)
		wanted->count = 0;
	return wanted;
}

/* Callback of rp_appended_rows_visit(). */
static void
row_want(TupleTableSlot *row, void *arg)
{
	Search *search = arg;

	if (search->missing++ < MAX_ROWS)
		wanted_of(search, row, HASH_ENTER)->count++;
}

/* Read the table backward until all rows are found, and add them to `found`. */
static void
rows_find(Search *search, RpCopyAnswer *answer, Relation rel, Tuplestorestate *found)
{
	TableScanDesc scan = table_beginscan_strat(rel, rp_scan_snapshot(rel, GetActiveSnapshot()), 0,
											   NULL, true, false);
	TupleTableSlot *row = table_slot_create(rel, NULL);
	uint64 nread = 0;

	while (search->missing > 0 && table_scan_getnextslot(scan, BackwardScanDirection, row))
	{
		Wanted *wanted = rp_scan_sees(row, scan->rs_snapshot, GetActiveSnapshot())
							 ? wanted_of(search, row, HASH_FIND)
							 : NULL;

		if (wanted != NULL && wanted->count-- > 0)
		{
			tuplestore_puttupleslot(found, row);
			search->missing--;
		}
		if (++nread % ROWS_PER_PACE == 0)
			rp_answer_continue(answer);
	}
	ExecDropSingleTupleTableSlot(row);
	table_endscan(scan);
}

/* Return whether a TRUNCATE has overruled an insert. An equal row could then be mistaken for it. */
static bool
has_overruled(Oid relid)
{
	RpArg table = rp_arg_oid(relid);

	return rp_catalog_execute("SELECT FROM replp2p.truncated_tables WHERE relation = $1",
							  SPI_OK_SELECT, &table, 1) > 0;
}

void
rp_appended_rows_send(RpCopyAnswer *answer, Relation rel, const P2pVector *after,
					  const P2pVector *upto)
{
	Oid relid = RelationGetRelid(rel);
	RpRowFormat *format = rp_format_begin(answer, RelationGetDescr(rel), rp_format_columns(rel));
	Tuplestorestate *found = tuplestore_begin_heap(false, false, work_mem);
	TupleTableSlot *row = MakeSingleTupleTableSlot(RelationGetDescr(rel), &TTSOpsMinimalTuple);
	uint8 seed[P2P_COMPARE_SEED_SIZE];
	Search search = {rp_table_owner(relid)};

	rp_random(seed, sizeof(seed));
	search.hasher = rp_row_hasher(rel, seed);
	search.row_memory =
		AllocSetContextCreate(CurrentMemoryContext, "replp2p appended row", ALLOCSET_DEFAULT_SIZES);
	search.wanted = rp_hash_make("replp2p appended rows", CurrentMemoryContext, 1024,
								 P2P_COMPARE_KEY_SIZE, sizeof(Wanted));
	if (!has_overruled(relid) &&
		rp_appended_rows_visit(answer->node, relid, after, upto, answer, row_want, &search) &&
		search.missing <= MAX_ROWS)
		rows_find(&search, answer, rel, found);
	while (search.missing == 0 && tuplestore_gettupleslot(found, true, false, row))
		rp_format_row(format, row);
	rp_format_end(format);
	hash_destroy(search.wanted);
	MemoryContextDelete(search.row_memory);
	ExecDropSingleTupleTableSlot(row);
	tuplestore_end(found);
}
