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
 *		displaced rows, and no orphan waits for it;
 *	  - its only unique index is that of its key; or a parallel worker writes it, which gives up at
 *		any conflict;
 *	  - the key has no tombstone;
 *	  - no earlier attempt of the transaction has met a conflict.
 *
 * Each row is inserted without a lookup, for the reason that key.c gives: the unique index
 * reports an existing row. The transaction then fails, and its retry looks first. Local deletes
 * that are not decoded yet are considered before the commit (versions/new_keys.h).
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

#include "apply/write/run.h"
#include "conflict/displaced.h"
#include "conflict/handlers.h"
#include "rights/owner.h"
#include "rows/key_hash.h"
#include "rows/key_notes.h"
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
static void run_store(RpApplyTransaction *txn, RpOpenRelation *open);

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
	open->sent_by = txn;
	rp_key_notes_add(open, NULL, open->store);
	open->sent_by = NULL;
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

	return txn->stores_runs &&
		   (may->has_worker_state ? open->plain && open->key_alone : open->only_stores) &&
		   !rp_displaced_may_be_in_table(relid) && rp_displaced_awaiting(relid) == NIL &&
		   rp_handlers_of(relid) == NULL &&
		   (!may->has_worker_state || /* the apply worker looks for its tombstones */
			!rp_keyindex_tombstone(relid, rp_key_hash(open->map, open->incoming), &tombstone));
}

bool
rp_run_flush(RpApplyTransaction *txn)
{
	RpOpenRelation *open = run.open;
	MemoryContext old;
	RpOwner before;

	if (open == NULL)
		return false;
	Assert(run.n > 0 && !txn->storing_run);
	txn->storing_run = true;
	old = MemoryContextSwitchTo(run.memory);
	rp_owner_begin(open->map->role, &before);
	run_store(txn, open);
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
 * Insert the rows into one index. In this order, the pages stay in the processor's cache, and
 * parallel workers seldom need the same index.
 */
static void
index_fill(RpApplyTransaction *txn, RpOpenRelation *open, int index)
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
			rp_apply_undo_write(txn);
		ResetPerTupleExprContext(open->estate);
	}
}

/* Insert the rows into the table and its indexes. */
static void
run_store(RpApplyTransaction *txn, RpOpenRelation *open)
{
	CommandId cid = GetCurrentCommandId(true);
	Oid relid = open->map->relid;
	bool has_new_deletes;

	Assert(open->only_stores);
	open->estate->es_output_cid = cid;
	table_multi_insert(open->rel, open->run, run.n, cid, 0, NULL);
	for (int index = 0; index < open->result->ri_NumIndices; index++)
		index_fill(txn, open, index);
	CommandCounterIncrement();
	has_new_deletes = rp_apply_deletes_are_new(txn, relid);
	for (int i = 0; has_new_deletes && i < run.n; i++)
	{
		rp_owner_next();
		slot_getallattrs(open->run[i]);
		rp_new_key_note(txn, relid, rp_key_hash(open->map, open->run[i]));
		CHECK_FOR_INTERRUPTS();
	}
}
