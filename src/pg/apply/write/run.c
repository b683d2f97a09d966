/*
 * run.c
 *	  Stores many inserts of one transaction into one table together, as a run: first all rows into
 *	  the table's pages by one call, then their index entries.
 *
 * Inserting a row on its own costs a page lookup, a lock and a WAL record. Inserting a page full of
 * rows costs hardly more. So from the RUN_FROM-th consecutive insert into a table on, rows are
 * gathered. They are stored before any other change is applied, when the origin's transaction ends,
 * or when RUN_ROWS or RUN_BYTES are reached. Rows are gathered only if a conflict is unlikely:
 *
 *	  - the table has nothing that the executor would have to compute, no conflict handler and no
 *		displaced rows;
 *	  - its only unique index is that of its key; or a parallel worker writes it, which gives up at
 *		any conflict;
 *	  - the key has no tombstone;
 *	  - no insert into the table has met a row lately (RpRelationMap.insert_lookups).
 *
 * Each row is inserted without a lookup, for the reason that key.c gives: the unique index
 * reports an existing row. A row that meets one is removed again and applied the usual way. Local
 * deletes that are not decoded yet are considered once all rows are in the index.
 *
 * An error while a run is stored cannot be blamed on the change that was read last. So it is not
 * recorded: the transaction is applied again without runs (commit.c).
 *
 * Called by change.c and commit.c.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/tableam.h"
#include "access/xact.h"
#include "executor/executor.h"
#include "miscadmin.h"
#include "utils/memutils.h"
#include "utils/rel.h"

#include "apply/write/key.h"
#include "apply/write/run.h"
#include "conflict/displaced.h"
#include "conflict/handlers.h"
#include "rights/owner.h"
#include "rows/key_hash.h"
#include "rows/row.h"
#include "server/compat_indexes.h"
#include "versions/key_index.h"
#include "versions/new_keys.h"
#include "versions/own_log.h"

#define RUN_FROM 8
#define RUN_ROWS 500
#define RUN_BYTES (256 * 1024)

static struct
{
	RpOpenRelation *open; /* the table of the rows; NULL: no rows are gathered */
	MemoryContext memory; /* for what storing them allocates; reset after each run */
	int n;
	Size bytes;
} run;

static bool row_fits_run(RpApplyTransaction *txn, RpOpenRelation *open);
static void run_store(RpApplyTransaction *txn, RpOpenRelation *open, Bitmapset **met);
static void run_reconsider(RpApplyTransaction *txn, RpOpenRelation *open, Bitmapset *met);
static void row_restore(RpOpenRelation *open, TupleTableSlot *row);

bool
rp_run_take(RpApplyTransaction *txn, RpOpenRelation *open)
{
	TupleTableSlot *slot;
	MemoryContext old;
	HeapTuple tuple;

	txn->streak = open == txn->streak_of ? txn->streak + 1 : 1;
	txn->streak_of = open;
	if (txn->streak < RUN_FROM || !row_fits_run(txn, open))
		return false;
	Assert(run.n < RUN_ROWS);
	Assert(run.open == NULL || run.open == open);
	if (run.memory == NULL)
		run.memory = AllocSetContextCreate(TopMemoryContext, "replp2p run", ALLOCSET_DEFAULT_SIZES);
	rp_row_build(open, NULL);
	rp_row_validate(open);
	old = MemoryContextSwitchTo(open->memory); /* keeps the slots */
	if (open->run == NULL)
		open->run = palloc0_array(TupleTableSlot *, RUN_ROWS);
	if (open->run[run.n] == NULL)
		open->run[run.n] = ExecInitExtraTupleSlot(open->estate, open->store->tts_tupleDescriptor,
												  &TTSOpsHeapTuple);
	slot = open->run[run.n];
	MemoryContextSwitchTo(slot->tts_mcxt); /* the tuple must outlive this change */
	tuple = heap_form_tuple(open->store->tts_tupleDescriptor, open->store->tts_values,
							open->store->tts_isnull);
	MemoryContextSwitchTo(old);
	ExecStoreHeapTuple(tuple, slot, true);
	slot->tts_tableOid = RelationGetRelid(open->rel);
	run.open = open;
	run.n++;
	run.bytes += tuple->t_len;
	if (run.n == RUN_ROWS || run.bytes >= RUN_BYTES)
		(void) rp_run_flush(txn);
	return true;
}

/* Return whether the incoming row may be stored in a run. */
static bool
row_fits_run(RpApplyTransaction *txn, RpOpenRelation *open)
{
	const RpApplyRules *may = rp_apply_may(txn);
	RpSlotVersion tombstone;
	Oid relid = open->map->relid;

	return may->takes_shortcuts &&
		   (may->has_worker_state ? open->plain && open->key_alone : open->only_stores) &&
		   open->map->insert_lookups == 0 && !rp_displaced_may_be_in_table(relid) &&
		   rp_handlers_of(relid) == NULL &&
		   (!may->has_worker_state || /* the apply worker looks for its tombstones */
			!rp_keyindex_tombstone(relid, rp_key_hash(open->map, open->incoming), &tombstone));
}

bool
rp_run_flush(RpApplyTransaction *txn)
{
	RpOpenRelation *open = run.open;
	Bitmapset *met = NULL;
	MemoryContext old;
	RpOwner before;

	if (open == NULL)
		return false;
	Assert(run.n > 0 && !txn->storing_run);
	txn->storing_run = true;
	old = MemoryContextSwitchTo(run.memory);
	rp_owner_begin(open->map->role, &before);
	run_store(txn, open, &met);
	run_reconsider(txn, open, met);
	rp_owner_end(&before);
	for (int i = 0; i < run.n; i++)
		ExecClearTuple(open->run[i]);
	MemoryContextSwitchTo(old);
	rp_run_abort();
	txn->storing_run = false;
	return true;
}

void
rp_run_abort(void)
{
	run.open = NULL;
	run.n = 0;
	run.bytes = 0;
	if (run.memory != NULL)
		MemoryContextReset(run.memory);
}

/*
 * Insert the rows into one index, and add those that meet another row to *met. In this order, the
 * pages stay in the processor's cache, and parallel workers seldom need the same index.
 */
static void
index_fill(RpOpenRelation *open, int index, Bitmapset **met)
{
	ResultRelInfo one = *open->result;

	one.ri_NumIndices = 1;
	one.ri_IndexRelationDescs += index;
	one.ri_IndexRelationInfo += index;
	for (int i = 0; i < run.n; i++)
	{
		bool clash = false;

		rp_owner_next();
		(void) rp_index_tuples_insert(&one, open->run[i], open->estate, false, true, &clash,
									  open->arbiters, 0);
		if (clash)
			*met = bms_add_member(*met, i);
		ResetPerTupleExprContext(open->estate);
	}
}

/*
 * Insert the rows into the table and its indexes. Rows whose key exists already are removed again
 * and returned in *met, by their number in the run.
 */
static void
run_store(RpApplyTransaction *txn, RpOpenRelation *open, Bitmapset **met)
{
	CommandId cid = GetCurrentCommandId(true);
	int row = -1;

	Assert(open->only_stores);
	open->estate->es_output_cid = cid;
	table_multi_insert(open->rel, open->run, run.n, cid, 0, NULL);
	for (int index = 0; index < open->result->ri_NumIndices; index++)
		index_fill(open, index, met);
	if (*met != NULL && !rp_apply_may(txn)->has_worker_state)
		rp_apply_require_alone(txn);
	CommandCounterIncrement();
	while ((row = bms_next_member(*met, row)) >= 0)
		rp_row_delete(open, open->run[row]);
	if (*met == NULL)
		return;
	rp_row_note_clash(open);
	CommandCounterIncrement();
}

/*
 * Apply the rows whose key already existed the usual way. Compare the other rows with local deletes
 * that have become known meanwhile.
 */
static void
run_reconsider(RpApplyTransaction *txn, RpOpenRelation *open, Bitmapset *met)
{
	Oid relid = open->map->relid;
	bool deletes = rp_apply_deletes_are_new(txn, relid);

	if (!deletes && met == NULL)
		return;
	for (int i = 0; i < run.n; i++)
	{
		if (!deletes && !bms_is_member(i, met))
			continue;
		rp_owner_next();
		row_restore(open, open->run[i]);
		if (bms_is_member(i, met))
			rp_insert_again(txn, open);
		else if (txn->notes_new_keys)
			rp_new_key_note(txn, relid, rp_key_hash(open->map, open->incoming));
		else
			rp_insert_reconsider(txn, open, P2P_OP_INSERT, open->incoming);
		CHECK_FOR_INTERRUPTS();
	}
	ExecClearTuple(open->local);
	ExecClearTuple(open->incoming);
	ExecClearTuple(open->store);
}

/*
 * Fill the slots of the relation as they were when this row came in, with its present place in the
 * table.
 */
static void
row_restore(RpOpenRelation *open, TupleTableSlot *row)
{
	TupleTableSlot *slots[] = {open->incoming, open->store};

	slot_getallattrs(row);
	for (size_t i = 0; i < lengthof(slots); i++)
	{
		ExecClearTuple(slots[i]);
		memcpy(slots[i]->tts_values, row->tts_values, sizeof(Datum) * open->map->natts);
		memcpy(slots[i]->tts_isnull, row->tts_isnull, sizeof(bool) * open->map->natts);
		ExecStoreVirtualTuple(slots[i]);
	}
	open->store->tts_tid = row->tts_tid;
	memset(open->unavailable, false, sizeof(bool) * open->map->natts);
	for (int a = 0; a < open->map->natts; a++)
		open->given[a] = false;
	for (uint32 i = 0; i < open->map->remote.ncolumns; i++)
	{
		if (open->map->columns[i].attno >= 0)
			open->given[open->map->columns[i].attno] = true;
	}
}
