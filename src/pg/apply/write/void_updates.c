/*
 * void_updates.c
 *	  Takes back the updates of tables without a key that have lost their old row to another change.
 *
 * These are the two steps of core/p2p_bag.h. For example, this node has updated the only row from
 * (rate, 0) to (rate, 2), and then to (rate, 3). Now an earlier update from (rate, 0) to (rate, 1)
 * arrives. keyless.c finds no old row, notes that miss, and inserts (rate, 1). Then:
 *
 *	  1  The latest rival for (rate, 0) is our first update. Its delete becomes void.
 *	  2  Its insert becomes void. But (rate, 2) is gone, which is the next miss.
 *	  1  The latest rival for (rate, 2) is our second update. Its delete becomes void.
 *	  2  Its insert becomes void, and (rate, 3) is removed. The conflict history gets that row.
 *
 * The rule takes a transaction as a whole. So this runs at its end, and step 1 is taken for all its
 * misses before any step 2.
 *
 * Called by apply/group/commit.c.
 */
#include "postgres.h"

#include "access/table.h"
#include "access/xact.h"
#include "executor/executor.h"
#include "miscadmin.h"
#include "utils/memutils.h"

#include "apply/write/keyless.h"
#include "apply/write/void_updates.h"
#include "conflict/history.h"
#include "conflict/unverified.h"
#include "rights/owner.h"
#include "rows/row_body.h"
#include "rows/row_decode.h"
#include "rows/triggers.h"
#include "tables/replica_identity.h"
#include "versions/key_index.h"
#include "versions/log_lookup.h"
#include "versions/step.h"

/* The work on one table. */
typedef struct Work
{
	RpApplyTransaction *txn;
	RpOpenRelation *open;
	RpConcurrentQuery *query;
	MemoryContext memory;    /* of the next list */
	List *updates;           /* RpVoidChange *: their delete is void, and their insert not yet */
	RpSlotVersion truncated; /* the table's last TRUNCATE; all zero if there was none lately */
} Work;

static RpOpenRelation *keyless_open(Oid relid);
static void table_resolve(Work *work, const List *misses);

void
rp_void_updates_take_back(RpApplyTransaction *txn)
{
	List *misses = rp_keyless_misses_take();
	List *tables = NIL;
	const ListCell *cell;

	if (misses == NIL)
		return;
	CommandCounterIncrement();
	foreach(cell, misses)
		tables = list_append_unique_oid(tables, ((const RpKeylessMiss *) lfirst(cell))->relid);
	foreach(cell, tables)
	{
		Work work = {txn, keyless_open(lfirst_oid(cell)), .memory = CurrentMemoryContext};

		/* the hash of a miss can be that of other columns, and the table can have got a key */
		if (txn->is_migration)
			rp_unverified_add(lfirst_oid(cell));
		if (work.open == NULL)
			continue;
		work.open->never_wait = !rp_apply_may(txn)->waits_for_rows;
		table_resolve(&work, misses);
		rp_keyless_end();
		rp_relation_close(work.open);
	}
	list_free_deep(misses);
}

/* Open a table with all its columns. Return NULL if it was dropped, or has got a key. */
static RpOpenRelation *
keyless_open(Oid relid)
{
	Relation rel = try_table_open(relid, RowExclusiveLock);
	P2pRelation described = {0};
	RpRelationMap *map;

	if (rel == NULL)
		return NULL;
	rp_rowbody_describe(rel, rp_relation_key(rel), &described);
	table_close(rel, NoLock);
	map = rp_relation_map_for_reading(&described, NULL, TopTransactionContext);
	return OidIsValid(map->relid) && !map->has_key ? rp_relation_open(map) : NULL;
}

/* Callback of rp_log_lookup(): store the row in open->old. */
static void
row_store(RpPassTable *table, const P2pValue *values, void *arg)
{
	const Work *work = arg;
	RpRelationMap *map = rp_pass_map(table);
	MemoryContext old = MemoryContextSwitchTo(work->txn->change_context);

	if (map->relid == work->open->map->relid)
		rp_values_to_slot(map, values, work->open->old, NULL, NULL);
	MemoryContextSwitchTo(old);
}

/* Read the new row of an update into open->old. Return false if the log does not have it. */
static bool
new_row_read(Work *work, const RpSlotVersion *version, uint32 number)
{
	ExecClearTuple(work->open->old);
	rp_log_lookup(work->txn->node, version, rp_step_storing(number), row_store, work);
	return !TupIsNull(work->open->old);
}

/* Free what the work on one row has needed. */
static void
row_end(const Work *work)
{
	CHECK_FOR_INTERRUPTS();
	ExecClearTuple(work->open->old);
	ExecClearTuple(work->open->local);
	ResetPerTupleExprContext(work->open->estate);
	MemoryContextReset(work->txn->change_context);
}

/* Step 1, for the values of the query. Return the change that has lost, or NULL. */
static const RpVoidChange *
delete_void(Work *work)
{
	MemoryContext old = MemoryContextSwitchTo(work->memory);
	RpVoidChange *loser = rp_concurrent_void_delete(work->query);

	if (loser != NULL && loser->has_new_row)
		work->updates = lappend(work->updates, loser);
	MemoryContextSwitchTo(old);
	return loser;
}

static void
miss_resolve(Work *work, const RpKeylessMiss *miss)
{
	const RpVoidChange *loser;

	work->query->hash = miss->hash;
	loser = delete_void(work);
	/* the update stays, although another change has deleted its row */
	if (miss->update != 0 && (loser == NULL || !loser->has_new_row) &&
		new_row_read(work, &work->txn->slot_version, miss->update))
		rp_conflict_record(work->txn, &(RpConflictRecord) {.conflict = P2P_UPDATE_MISSING,
														   .incoming_wins = true,
														   .none_lost = true,
														   .open = work->open,
														   .remote_row = work->open->old,
														   .applied_row = work->open->old,
														   .local = loser ? loser->version
																		  : (RpSlotVersion) {0}});
}

/* No row is older than a TRUNCATE, so each change that needs one is void. */
static void
truncate_resolve(Work *work)
{
	const ListCell *cell;

	if (rp_slot_version_compare(&work->truncated, &work->txn->slot_version) < 0)
		work->truncated = work->txn->slot_version;
	foreach(cell, rp_concurrent_deleted_values(work->query))
	{
		work->query->hash = *(const RpKeyHash *) lfirst(cell);
		while (delete_void(work) != NULL)
			CHECK_FOR_INTERRUPTS();
	}
}

/* Put the removed row of an update, which is in open->local, into the history. */
static void
loss_record(const Work *work, const RpVoidChange *update)
{
	RpConflictRecord record = {.conflict = P2P_UPDATE_DELETED, .open = work->open};
	const RpSlotVersion *truncated = &work->truncated;

	record.is_truncated =
		truncated->slot != update->version.slot && update->deps[truncated->slot] < truncated->seq;
	record.incoming_wins = update->version.slot != work->txn->slot_version.slot;
	if (record.incoming_wins)
	{
		record.local = update->version;
		record.local_row = work->open->local;
	}
	else
		record.remote_row = work->open->local;
	rp_conflict_record(work->txn, &record);
}

/* Step 2. */
static void
insert_void(Work *work, const RpVoidChange *update)
{
	bool is_removed;

	Assert(rp_slot_version_compare(&update->version, &work->txn->slot_version) >= 0);
	if (!new_row_read(work, &update->version, update->number))
	{
		rp_unverified_add(work->open->map->relid);
		return;
	}
	work->query->as_of = update;
	is_removed = rp_keyless_remove(work->txn, work->open);
	if (is_removed)
		loss_record(work, update);
	work->query->hash = update->new_row;
	rp_concurrent_void_insert(work->query);
	if (!is_removed && delete_void(work) == NULL)
		rp_unverified_add(work->open->map->relid);
}

/* Take step 2 for all updates that wait for it. Their rows cost one scan of the table at most. */
static void
round_run(Work *work)
{
	List *updates = work->updates;
	List *wanted = NIL;
	const ListCell *cell;

	work->updates = NIL;
	foreach(cell, updates)
		wanted = lappend(wanted, &((RpVoidChange *) lfirst(cell))->new_row);
	work->query = rp_keyless_query(work->txn, work->open, wanted);
	foreach(cell, updates)
	{
		MemoryContext old = MemoryContextSwitchTo(work->txn->change_context);
		RpOwner before;

		rp_owner_begin(work->open->map->role, &before);
		insert_void(work, lfirst(cell));
		rp_owner_end(&before);
		if (work->open->has_triggers || work->open->is_repacked)
			rp_triggers_continue();
		MemoryContextSwitchTo(old);
		row_end(work);
	}
}

static void
table_resolve(Work *work, const List *misses)
{
	const ListCell *cell;

	work->query = rp_keyless_query(work->txn, work->open, NIL);
	(void) rp_keyindex_tombstone(work->open->map->relid, (RpKeyHash) {0}, &work->truncated);
	foreach(cell, misses)
	{
		const RpKeylessMiss *miss = lfirst(cell);
		MemoryContext old;
		RpOwner before;

		if (miss->relid != work->open->map->relid)
			continue;
		old = MemoryContextSwitchTo(work->txn->change_context);
		rp_owner_begin(work->open->map->role, &before);
		if (miss->is_truncate)
			truncate_resolve(work);
		else
			miss_resolve(work, miss);
		rp_owner_end(&before);
		MemoryContextSwitchTo(old);
		row_end(work);
	}
	while (work->updates != NIL)
		round_run(work);
}
