/*
 * unique.c
 *	  Store a row in a table that has further unique or exclusion constraints. If two rows conflict
 *	  in one, the row with the greater version stays in the table, and the other is displaced.
 *
 * The rule is in core (p2p_unique.h): walk the live rows in descending order of version, and keep a
 * row unless it conflicts in any constraint with one already kept. This file applies the rule to
 * one row that is being stored and to the rows in the table that conflict with it:
 *
 *	no row conflicts	nothing more is done
 *	one is greater		the new row goes to replp2p.displaced_rows instead of the table
 *	all are less		they go there and the new row to the table, in one transaction
 *
 * For example, table users has the key id and a unique column email. A local client has inserted
 * (1, 'ann@example.com') at 10:00:03. Then (2, 'ann@example.com') arrives from node A, with the
 * stamp 10:00:05. Row 2 is greater, so row 1 moves to replp2p.displaced_rows. Node A gets row 1,
 * finds its greater row 2, and displaces row 1, too. If row 2 is deleted later, row 1 returns.
 *
 * A row that is displaced here may have kept other rows out of the table. displaced_follow.c brings
 * these back later, each in a transaction of its own. Until then, a row may be missing that the
 * rule would keep. But two conflicting rows are never committed: the indexes report each
 * conflict, and it is resolved in the same transaction.
 *
 * There is no lookup before the write, so that a write without a conflict costs nothing extra. The
 * row is written with the index of every constraint as an arbiter, and the indexes report whether
 * another row is in the way. Only then are all conflicting rows looked up and locked
 * (neighbours.c), which waits for local transactions that are changing such a row.
 *
 * An insert that meets a row leaves nothing behind. An update would stop a subscriber of this node
 * with a duplicate key. So its transaction fails, and the retry looks first.
 *
 * A local client that inserts a conflicting row at the same time is not missed either. If its index
 * entry is written before ours, we see it. If ours is written first, the client waits for us.
 *
 * Deferrable constraints are not arbiters, because a transaction may violate them until its end. At
 * the end, rp_unique_resolve() judges the rows that may violate them.
 *
 * A displaced row is stored under its key. So in a table without a key, the lesser row is deleted,
 * and only the conflict history has it. It never returns. The result can then depend on the order
 * in which a node meets three transactions, so the table is marked as possibly different
 * (unverified.c).
 *
 * Called by apply/write/key.c, apply/write/keyless.c, tracked.c and displaced_follow.c, always as
 * the table's owner.
 */
#include "postgres.h"

#include "access/tableam.h"
#include "access/xact.h"
#include "executor/executor.h"
#include "miscadmin.h"
#include "utils/rel.h"
#include "utils/snapmgr.h"

#include "conflict/displaced_due.h"
#include "conflict/displaced_notes.h"
#include "conflict/unverified.h"
#include "conflict/history.h"
#include "conflict/key_set_build.h"
#include "conflict/merge_columns.h"
#include "conflict/neighbours.h"
#include "conflict/stand_ins.h"
#include "conflict/unique.h"
#include "node/subjects/ended.h"
#include "p2p_unique.h"
#include "rights/owner.h"
#include "rows/deferred.h"
#include "rows/key_hash.h"
#include "rows/row.h"
#include "rows/row_body.h"
#include "support/scratch.h"
#include "versions/key_index.h"
#include "versions/own_log.h"

/*
 * p2p_unique_judge() takes this many rows at a time. The row stands if it wins in every such call.
 */
#define MAX_JUDGED (P2P_UNIQUE_MAX_ROWS - 1)
/* A change fails after so many attempts to store its row. */
#define MAX_ROUNDS 1000

/*
 * A row and the rows in the table that conflict with it. For the callbacks of p2p_unique_judge,
 * handle 1 is the row, and 2 and up are the others.
 */
typedef struct Clash
{
	RpOpenRelation *open;
	TupleTableSlot *row;
	const RpSlotVersion *version;
	List *neighbours; /* RpNeighbour * */
	int first;        /* index of the first one that is judged now */
	bool *displaced;  /* by index in neighbours */
	bool stands;
} Clash;

static bool is_tracked(RpOpenRelation *open);
static RpStored store_clashing(RpApplyTransaction *txn, RpOpenRelation *open, RpHere here,
							   const RpSlotVersion *version);
static bool has_neighbours(RpApplyTransaction *txn, RpOpenRelation *open, ItemPointer self);
static bool update_meets_rows(RpApplyTransaction *txn, RpOpenRelation *open);
static bool key_hold(RpOpenRelation *open);
static void store_displaced(RpApplyTransaction *txn, RpOpenRelation *open,
							const RpSlotVersion *version, bool existed, List *neighbours,
							RpNeighbour *greatest);
static void neighbours_displace(RpApplyTransaction *txn, RpOpenRelation *open,
								const RpSlotVersion *version, bool existed, List *neighbours);
static P2pConflict conflict_name(bool existed, List *neighbours);

RpStored
rp_unique_store(RpApplyTransaction *txn, RpOpenRelation *open, RpHere here,
				const RpSlotVersion *version)
{
	RpStored stored = RP_STORED;
	bool in_table = here == RP_HERE_LOCKED;

	if (in_table ? update_meets_rows(txn, open) : !rp_row_insert(open))
		stored = store_clashing(txn, open, here, version);
	if (in_table && stored == RP_STORED && rp_row_update(open, true) == RP_UPDATED_CLASHING)
	{
		CommandCounterIncrement();
		if (txn->writes_first || has_neighbours(txn, open, &open->store->tts_tid))
			rp_apply_undo_write(txn);
	}
	if (stored != RP_STORED)
		return stored;
	rp_displaced_row_stored(open, open->store);
	if (rp_displaced_may_be_in_table(open->map->relid))
	{
		rp_displaced_pin_renew(open, open->store, version); /* it can be a lesser version */
		rp_displaced_drop(txn, open, open->store);          /* the key's older displaced row */
	}
	return RP_STORED;
}

bool
rp_unique_clear_way(RpApplyTransaction *txn, RpOpenRelation *open, const RpSlotVersion *version)
{
	List *neighbours;
	RpNeighbour *greatest;
	bool stands = rp_unique_judge_row(txn, open, open->store, version, NULL, true, &neighbours,
									  &greatest) == RP_STANDS;

	if (stands)
		neighbours_displace(txn, open, version, false, neighbours);
	rp_neighbours_release(neighbours);
	return stands && neighbours != NIL;
}

/* Return whether other rows may conflict with the row in store. In a commit group, apply cannot
 * wait. */
static bool
has_neighbours(RpApplyTransaction *txn, RpOpenRelation *open, ItemPointer self)
{
	List *neighbours;
	bool has =
		!rp_neighbours_find(txn, open, open->store, self, RP_NEIGHBOURS_NO_WAIT, &neighbours) ||
		neighbours != NIL;

	rp_neighbours_release(neighbours);
	return has;
}

/* Look for rows that are in the way of an update, unless the transaction writes first. */
static bool
update_meets_rows(RpApplyTransaction *txn, RpOpenRelation *open)
{
	if (txn->writes_first || list_length(open->arbiters) <= 1)
		return false;
	rp_row_complete(open, CMD_UPDATE);
	return has_neighbours(txn, open, &open->local->tts_tid);
}

void
rp_unique_resolve(RpApplyTransaction *txn)
{
	List *rows = rp_deferred_take();
	RpOpenRelation *open = NULL;
	RpOwner before;
	ListCell *cell;

	if (rows == NIL)
		return;
	CommandCounterIncrement();
	txn->complete = true;
	foreach(cell, rows)
	{
		const RpUnchecked *row = lfirst(cell);
		ItemPointerData tid;

		rp_applying->change = row->change;
		if (open != NULL && open->map->relid != row->table)
		{
			rp_relation_close(open);
			open = NULL;
		}
		if (open == NULL)
			open = rp_displaced_open_any(row->table);
		if (open == NULL) /* it was dropped, or is not replicated any more */
		{
			rp_deferred_check(row);
			continue;
		}
		if (!rp_deferred_find(open->rel, row, &tid))
			continue;
		rp_owner_begin(open->map->role, &before);
		rp_unique_resolve_row(txn, open, tid);
		ResetPerTupleExprContext(open->estate);
		rp_owner_end(&before);
	}
	if (open != NULL)
		rp_relation_close(open);
	list_free_deep(rows);
	txn->complete = false;
}

void
rp_unique_resolve_row(RpApplyTransaction *txn, RpOpenRelation *open, ItemPointerData tid)
{
	Snapshot snapshot = RegisterSnapshot(GetLatestSnapshot());
	bool exists = table_tuple_fetch_row_version(open->rel, &tid, snapshot, open->local);
	/* the transaction that wrote the row, for the conflict history */
	RpApplyTransaction writer = *txn;
	RpSlotVersion version;
	RpScratch scratch;

	UnregisterSnapshot(snapshot);
	if (!exists)
		return;
	scratch = rp_scratch_begin();
	ExecCopySlot(open->store, open->local);
	open->local->tts_tid = tid;
	if (has_neighbours(txn, open, &tid))
	{
		if (!rp_stand_in_original(txn, open, open->local, &version, open->store))
			version = rp_neighbour_version(txn, open, open->local);
		/* the row has the version of another transaction, which the history must name */
		if (rp_slot_version_compare(&version, &txn->slot_version) != 0)
		{
			writer.slot_version = version;
			writer.version = rp_version_of(txn->node, &version);
			writer.deps = NULL;
		}
		(void) store_clashing(&writer, open, RP_HERE_LOCKED, &version);
		txn->conflicts = writer.conflicts;
	}
	ExecClearTuple(open->local);
	ExecClearTuple(open->store);
	rp_scratch_end(scratch);
}

void
rp_unique_delete(RpApplyTransaction *txn, RpOpenRelation *open)
{
	if (rp_displaced_may_be_in_table(open->map->relid))
		rp_displaced_drop(txn, open, open->local); /* the row may be a stand-in */
	rp_displaced_key_deleted(open, open->local);
	rp_row_delete(open, open->local);
}

/* Return whether the table's rows are made from key sets. */
static bool
is_tracked(RpOpenRelation *open)
{
	const RpTableHandlers *handlers = rp_handlers_of(open->map->relid);

	return handlers != NULL && handlers->tracked;
}

void
rp_unique_round_count(const RpOpenRelation *open, int *rounds)
{
	CHECK_FOR_INTERRUPTS();
	if (++*rounds > MAX_ROUNDS)
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("could not store a row in table \"%s\" in %d attempts",
					   RelationGetRelationName(open->rel), MAX_ROUNDS),
				errdetail("An index reports a conflicting row that no lookup finds."),
				errhint("Check that the functions in the indexes of the table are immutable, and "
						"run REINDEX TABLE on this node. This is retried automatically."));
}

/*
 * Call this before a locked row leaves its table to be displaced. No earlier write of a client may
 * supersede it then (displaced_notes.c). Such a write can have the greater version: an update is
 * void if it had not seen the insert that wins.
 */
static void
local_writes_learn(void)
{
	rp_own_log_follow_captured();
}

/*
 * Resolve the conflicts of the row in store. If it replaces the row in open->local and stands, the
 * caller writes it, unless it has done so before.
 */
static RpStored
store_clashing(RpApplyTransaction *txn, RpOpenRelation *open, RpHere here,
			   const RpSlotVersion *version)
{
	bool in_table = here == RP_HERE_LOCKED;
	bool existed = in_table;
	int rounds = 0;

	rp_apply_require_alone(txn);
	for (;;)
	{
		List *neighbours;
		RpNeighbour *greatest;
		RpVerdict verdict;

		rp_unique_round_count(open, &rounds);
		CommandCounterIncrement(); /* make our own tuples visible to us */
		verdict = rp_unique_judge_row(txn, open, open->store, version,
									  in_table ? &open->local->tts_tid : NULL, true, &neighbours,
									  &greatest);
		if (verdict == RP_BUSY)
			ereport(ERROR, errcode(ERRCODE_LOCK_NOT_AVAILABLE),
					errmsg("could not lock row in table \"%s\"",
						   RelationGetRelationName(open->rel)),
					errdetail("A local transaction holds a conflicting lock."));
		if (verdict == RP_DISPLACED)
		{
			/*
			 * a displaced row is in no index, so nothing else keeps clients from inserting its key
			 */
			if (here == RP_HERE_NOTHING_HOLD && !key_hold(open))
			{
				rp_neighbours_release(neighbours);
				return RP_STORE_AGAIN;
			}
			if (in_table)
			{
				local_writes_learn();
				rp_row_delete(open, open->local);
			}
			store_displaced(txn, open, version, existed, neighbours, greatest);
			rp_neighbours_release(neighbours);
			return RP_STORED_DISPLACED;
		}
		if (neighbours == NIL && !in_table)
			return RP_STORE_AGAIN; /* the key itself has a row, or the conflicting row is gone */
		neighbours_displace(txn, open, version, existed, neighbours);
		rp_neighbours_release(neighbours);
		CommandCounterIncrement();
		if (in_table)
			return RP_STORED;
		/* this fails if a client has written another conflicting row meanwhile */
		if (rp_row_insert(open))
			return RP_STORED;
	}
}

/*
 * Prevent other transactions from inserting the key of store before our commit; false: it has a row
 * by now.
 */
static bool
key_hold(RpOpenRelation *open)
{
	TupleTableSlot *row = MakeSingleTupleTableSlot(RelationGetDescr(open->rel), &TTSOpsHeapTuple);
	bool held;

	ExecCopySlot(row, open->store);
	slot_getallattrs(row);
	held = rp_row_reserve_key(open, row);
	ExecCopySlot(open->store, row);
	ExecDropSingleTupleTableSlot(row);
	return held;
}

/* Displace a row, if it has a key. Return the resolution for the conflict history. */
static const char *
loser_keep(RpApplyTransaction *txn, RpOpenRelation *open, TupleTableSlot *loser,
		   const RpSlotVersion *version, TupleTableSlot *winner, const RpSlotVersion *greater)
{
	RpDisplacer by;

	if (!open->map->has_key)
	{
		rp_unverified_add(open->map->relid);
		return NULL;
	}
	by = rp_displacer_of(open, winner, greater);
	rp_displaced_put(txn, open, loser, version, &by);
	return "displaced";
}

/*
 * Store the row in displaced_rows, pin the greater rows that displace it, and record the conflict.
 */
static void
store_displaced(RpApplyTransaction *txn, RpOpenRelation *open, const RpSlotVersion *version,
				bool existed, List *neighbours, RpNeighbour *greatest)
{
	RpConflictRecord record = {0};
	ListCell *cell;

	foreach(cell, neighbours)
	{
		RpNeighbour *other = lfirst(cell);

		if (open->map->has_key && rp_slot_version_compare(&other->version, version) >= 0)
			rp_displaced_pin(open, other->row, &other->version);
	}
	record.resolution =
		loser_keep(txn, open, open->store, version, greatest->row, &greatest->version);
	record.conflict = conflict_name(existed, neighbours);
	record.open = open;
	record.key = open->store;
	record.local_row = greatest->row;
	record.remote_row = open->store;
	record.applied_row = greatest->row;
	record.local = greatest->version;
	rp_conflict_record(txn, &record);
}

/*
 * Move all neighbours from the table to displaced_rows. Pin the row in store, which displaces them,
 * and record the conflicts.
 */
static void
neighbours_displace(RpApplyTransaction *txn, RpOpenRelation *open, const RpSlotVersion *version,
					bool existed, List *neighbours)
{
	ListCell *cell;

	if (neighbours != NIL && open->map->has_key)
		rp_displaced_pin(open, open->store, version);
	foreach(cell, neighbours)
	{
		RpNeighbour *other = lfirst(cell);
		RpConflictRecord record = {0};
		RpScratch scratch = rp_scratch_begin();
		TupleTableSlot *whole = rp_row_to_displace(txn, open, other->row);

		record.resolution = loser_keep(txn, open, whole ? whole : other->row, &other->version,
									   open->store, version);
		if (whole)
			ExecDropSingleTupleTableSlot(whole);
		rp_row_delete(open, other->row);
		record.conflict = conflict_name(existed, neighbours);
		record.incoming_wins = true;
		record.open = open;
		record.key = other->row;
		record.local_row = other->row;
		record.remote_row = open->store;
		record.applied_row = open->store;
		record.local = other->version;
		rp_conflict_record(txn, &record);
		rp_scratch_end(scratch);
	}
}

/*
 * A tracked table can have a row and a displaced row with the same key, if a local client has
 * inserted that key, and tracked_follow.c has not added up their counters yet.
 */
TupleTableSlot *
rp_row_to_displace(RpApplyTransaction *txn, RpOpenRelation *open, TupleTableSlot *row)
{
	RpTrackedKey t = {.node = txn->node, .open = open, .newcomer = -1};
	TupleTableSlot *displaced = NULL;
	TupleTableSlot *summed = NULL;
	RpSlotVersion version;

	local_writes_learn();
	if (!rp_displaced_may_be_in_table(open->map->relid))
		return NULL;
	displaced = MakeSingleTupleTableSlot(RelationGetDescr(open->rel), &TTSOpsVirtual);
	if (rp_stand_in_original(txn, open, row, &version, displaced))
		return displaced;
	t.hash = rp_key_hash(open->map, row);
	rp_displaced_notes_apply_to(open->map->relid, t.hash);
	if (is_tracked(open) && rp_displaced_find(open, row, &version, displaced))
	{
		P2pVersion older = rp_version_of(txn->node, &version);

		t.handlers = rp_handlers_of(open->map->relid);
		t.set = rp_keyset_of(open->map->relid, t.hash);
		t.here = rp_image_of_slot(row);
		rp_merge_displaced(&t, rp_image_of_slot(displaced), &older);
		summed = MakeSingleTupleTableSlot(RelationGetDescr(open->rel), &TTSOpsVirtual);
		memcpy(summed->tts_values, t.here->values, sizeof(Datum) * open->map->natts);
		memcpy(summed->tts_isnull, t.here->isnull, sizeof(bool) * open->map->natts);
		ExecStoreVirtualTuple(summed);
	}
	ExecDropSingleTupleTableSlot(displaced);
	return summed;
}

/* Name the conflict as the server's own logical replication does. */
static P2pConflict
conflict_name(bool existed, List *neighbours)
{
	if (list_length(neighbours) > 1)
		return P2P_MULTIPLE_UNIQUE_CONFLICTS;
	return existed ? P2P_UPDATE_EXISTS : P2P_INSERT_EXISTS;
}

/* Return the version of a row by its handle. */
static const RpSlotVersion *
clash_version(const Clash *clash, P2pUniqueRow row)
{
	return row == 1 ? clash->version
					: &((RpNeighbour *) list_nth(clash->neighbours, (int) row - 2))->version;
}

/* Return the slot of a row by its handle. */
static TupleTableSlot *
clash_slot(const Clash *clash, P2pUniqueRow row)
{
	return row == 1 ? clash->row
					: ((RpNeighbour *) list_nth(clash->neighbours, (int) row - 2))->row;
}

/*
 * Compare two rows by version.
 *
 * Rows of the same transaction are compared by key. They conflict only if a custom function or a
 * column merge has made one of them from older versions, too. If both rows are older than
 * everything, the one in the table has no pin, so it is less than the row being judged
 * (displaced.c).
 */
static int
clash_compare(void *arg, P2pUniqueRow a, P2pUniqueRow b)
{
	const Clash *clash = arg;
	int order = rp_slot_version_compare(clash_version(clash, a), clash_version(clash, b));

	if (order == 0 && a != b && clash_version(clash, a)->seq != 0)
		order = rp_rowbody_key_compare(clash->open, clash_slot(clash, a), clash_slot(clash, b));
	if (order == 0 && a != b)
		order = a < b ? 1 : -1;
	return order;
}

/* Return whether a row is kept, by the verdicts so far. */
static bool
clash_is_kept(void *arg, P2pUniqueRow row)
{
	Clash *clash = arg;

	return row == 1 ? clash->stands : !clash->displaced[row - 2];
}

/*
 * Return the rows that conflict with a row. Those in the table conflict only with the row being
 * judged.
 */
static uint32_t
clash_neighbours(void *arg, P2pUniqueRow row, P2pUniqueRow *out, uint32_t max)
{
	Clash *clash = arg;
	uint32 n = row == 1 ? Min(list_length(clash->neighbours) - clash->first, MAX_JUDGED) : 1;

	for (uint32 i = 0; i < Min(n, max); i++)
		out[i] = row == 1 ? clash->first + i + 2 : 1;
	return n;
}

/* Note a verdict; the caller carries it out. */
static void
clash_set_kept(void *arg, P2pUniqueRow row, bool kept)
{
	Clash *clash = arg;

	if (row == 1)
		clash->stands = kept;
	else
		clash->displaced[row - 2] = !kept;
}

RpVerdict
rp_unique_judge_row(RpApplyTransaction *txn, RpOpenRelation *open, TupleTableSlot *row,
					const RpSlotVersion *version, ItemPointer self, bool lock, List **neighbours,
					RpNeighbour **greatest)
{
	Clash clash = {.open = open, .row = row, .version = version};
	P2pUniqueTable table = {&clash, clash_compare, clash_is_kept, clash_neighbours, clash_set_kept};
	P2pUniqueRow in_hand = 1;
	int how = (lock ? RP_NEIGHBOURS_LOCK : 0) |
			  (rp_apply_may(txn)->skips_busy_rows ? RP_NEIGHBOURS_NO_WAIT : 0);
	int best = 0;

	*greatest = NULL;
	if (!rp_neighbours_find(txn, open, row, self, how, neighbours))
		return RP_BUSY;
	clash.neighbours = *neighbours;
	clash.displaced = palloc0_array(bool, Max(list_length(*neighbours), 1));
	do
	{
		clash.stands = false;
		if (p2p_unique_judge(&table, &in_hand, 1) != P2P_OK)
			elog(ERROR, "more rows were judged at once than MAX_JUDGED allows");
		clash.first += MAX_JUDGED;
	} while (clash.stands && clash.first < list_length(*neighbours));
	if (clash.stands)
		return RP_STANDS;
	for (int i = 1; i < list_length(*neighbours); i++)
	{
		if (clash_compare(&clash, i + 2, best + 2) > 0)
			best = i;
	}
	*greatest = list_nth(*neighbours, best);
	return RP_DISPLACED;
}
