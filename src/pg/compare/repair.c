/*
 * repair.c
 *	  The repair worker: gives the rows of a table here the state that they have on another member,
 *	  the donor, while all nodes accept writes.
 *
 * Replicated changes never lead to different rows. So if two nodes have applied the same changes to
 * a key and have different rows, something else has changed one of them. The worker replaces the
 * row here by that of the donor, and sends no row to other nodes. If the table has feeds, they
 * compare it (tables/silent_changes.c).
 *
 * The worker replaces a row only if every transaction that has changed its key is stable, so that
 * all members have applied it. A large table is repaired piece by piece (differences.c). Let S be
 * the stable vector, read before the piece.
 *
 *	  1  Both nodes list their rows, in snapshots that cover S (differences.c). The donor sends
 *		 those that differ.
 *	  2  The worker waits until this node has applied what the donor's snapshot shows. Then it locks
 *		 the table, so that neither clients nor apply can write to it, and waits until capture has
 *		 read all earlier commits.
 *	  3  It looks for the key in the transactions after S, in the change logs here. If one of them
 *		 has changed the key, the key is left for the next pass, with a later S. Otherwise both rows
 *		 come from the same transactions, and the donor's row is stored here.
 *
 * A key is also left if this node has changed the table's columns or types, and the donor has not.
 *
 * So no write is lost: a change that is not in the donor's row is after S, or arrives later and is
 * greater. The new row gets no version, which means that it is older than everything. That is
 * correct, since all transactions that wrote the key are stable. For the same reason, no key set,
 * tombstone or counter of the key is still in use.
 *
 * The lock is held for some thousand rows at a time. It also excludes SELECT FOR UPDATE and checks
 * of foreign keys, which would miss a row that is deleted and inserted again. If a client keeps the
 * worker from getting the lock, or capture is late, the worker rolls back after a second and
 * retries.
 *
 * Generated columns are not copied, but computed again. So a repair corrects them only on the node
 * whose values are outdated.
 *
 * In a table without a key, all values of a row are its key, and the worker makes the number of
 * such rows equal.
 *
 * Displaced rows are live, too (conflict/displaced.h). Each row gets the place that it has on the
 * donor: in the table, or displaced (displaced_copy.c).
 *
 * contrib/sim/repair tries these rules in every order of events, but without displaced rows.
 */
#include "postgres.h"

#include "access/table.h"
#include "access/xact.h"
#include "executor/executor.h"
#include "miscadmin.h"
#include "postmaster/bgworker.h"
#include "replication/origin.h"
#include "storage/ipc.h"
#include "storage/lmgr.h"
#include "storage/lock.h"
#include "utils/inval.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/rel.h"
#include "utils/snapmgr.h"

#include "compare/differences.h"
#include "compare/displaced_copy.h"
#include "compare/rows.h"
#include "conflict/displaced.h"
#include "conflict/writing.h"
#include "node/lifecycle/at_commit.h"
#include "node/progress/applied.h"
#include "node/progress/progress.h"
#include "node/progress/released.h"
#include "node/subjects/repair_state.h"
#include "node/workers/worker.h"
#include "query/catalog.h"
#include "query/old_blockers.h"
#include "rights/actor.h"
#include "rights/owner.h"
#include "rows/deferred.h"
#include "rows/row.h"
#include "rows/triggers.h"
#include "schema/exemptions.h"
#include "schema/late_rows/translate.h"
#include "server/compat_origins.h"
#include "server/compat_version.h"
#include "support/crashpoint.h"
#include "support/hash_table.h"
#include "support/monotonic.h"
#include "support/wait.h"
#include "tables/excluded.h"
#include "tables/replica_identity.h"
#include "tables/silent_changes.h"
#include "transfer/altered.h"
#include "transfer/changed_keys.h"
#include "wal/barrier.h"

/* Rows that are replaced in one transaction. */
#define BATCH_KEYS 2000
#define BARRIER_MS 60000
/* How long this node may take to apply what the donor has sent. */
#define CATCH_UP_US (60 * INT64CONST(1000000))
/* How long a batch waits for a lock or, with the lock, for capture. */
#define BATCH_WAIT_MS 1000
#define LOCK_TRIES 60
#define STABLE_TRIES 60
#define PAUSE_US (1 * INT64CONST(1000000))
/* The worker exits after this many consecutive passes that do not reduce the differences. */
#define VAIN_PASSES 5

typedef struct Repair
{
	RpNode *node;
	RpIdentity me;
	RpOther donor;
	Oid relid;
	const char *name;     /* for errors, which can occur outside of a transaction */
	MemoryContext memory; /* for the whole repair */
	MemoryContext pass;   /* for one pass; holds the data of the fields below */
	RpComparison *comparison;
	List *pieces;     /* P2pPiece: those that still differ; NIL: begin with the whole table */
	P2pVector begun;  /* S when the whole table was begun */
	P2pVector stable; /* S */
	P2pVector read;   /* `changed` has the changes up to there */
	/* covers all changes that this node has skipped while the table was set aside */
	P2pVector passed;
	HTAB *changed; /* hashes of the keys that were changed after S */
	HTAB *refused; /* hashes of the keys whose rows would violate a unique constraint */
	RpDifference together[BATCH_KEYS]; /* the refused keys, to retry them in one transaction */
	uint32 ntogether;
	int64 rows;         /* repaired in this pass */
	bool has_written;   /* this transaction has replaced rows */
	bool has_displaced; /* this transaction has stored displaced rows */
} Repair;

static void
transaction_begin(Repair *repair)
{
	rp_writing_begin();
	MemoryContextSwitchTo(repair->pass);
}

static void
transaction_end(Repair *repair)
{
	PopActiveSnapshot();
	CommitTransactionCommand();
	replorigin_session_origin = InvalidRepOriginId;
	MemoryContextSwitchTo(repair->pass);
}

static void
transaction_abort(Repair *repair)
{
	rp_writing_abort();
	MemoryContextSwitchTo(repair->pass);
}

/* Raise the ERROR that the donor has failed. */
pg_noreturn static void
donor_error(const Repair *repair)
{
	ereport(ERROR, errcode(ERRCODE_CONNECTION_EXCEPTION),
			errmsg("could not read table \"%s\" from node \"%s\"", repair->name,
				   repair->donor.name),
			errdetail_internal("%s", repair->donor.call.error != NULL
										 ? repair->donor.call.error
										 : "It has sent an invalid answer."),
			errhint("Call the function again when that node can be reached. "
					"What was repaired stays."));
}

/* Rethrow the current ERROR. If it is a lock timeout, name the table. */
pg_noreturn static void
wait_error(const Repair *repair)
{
	if (geterrcode() != ERRCODE_LOCK_NOT_AVAILABLE)
		PG_RE_THROW();
	MemoryContextSwitchTo(repair->memory);
	FlushErrorState();
	ereport(ERROR, errcode(ERRCODE_LOCK_NOT_AVAILABLE),
			errmsg("could not lock table \"%s\"", repair->name),
			errhint(
				"Look in pg_locks for the session that uses it. Then call the function again."));
}

typedef struct Changes
{
	RpRowHasher *hasher;
	HTAB *keys;
} Changes;

/* Callback of rp_changed_keys_visit(). */
static void
change_note(TupleTableSlot *key, void *arg)
{
	Changes *changes = arg;
	uint8 hash[P2P_COMPARE_KEY_SIZE];

	rp_row_hash_key(changes->hasher, key, hash);
	(void) hash_search(changes->keys, hash, HASH_ENTER, NULL);
}

/*
 * Note the keys that were changed up to now, as far as capture has read. Returns false if that is
 * not known.
 */
static bool
changes_read(Repair *repair, Relation rel)
{
	Changes changes = {rp_row_hasher(rel, repair->comparison->seed), repair->changed};
	P2pVector *captured = palloc(sizeof(P2pVector));

	rp_vector_captured(repair->node, captured);
	if (bms_is_empty(rp_relation_key(rel)) != repair->comparison->counts)
		return false;
	if (repair->comparison->counts
			? !rp_changed_rows_visit(repair->node, repair->relid, &repair->read, captured,
									 change_note, &changes)
			: !rp_changed_keys_visit(repair->node, repair->relid, &repair->read, captured, NULL,
									 change_note, &changes))
		return false;
	repair->read = *captured;
	return true;
}

/* Create an empty set of keys for this pass. */
static HTAB *
keys_make(const Repair *repair)
{
	return rp_hash_make("replp2p keys", repair->pass, 64, P2P_COMPARE_KEY_SIZE,
						P2P_COMPARE_KEY_SIZE);
}

static bool
is_in(HTAB *keys, const uint8 *key)
{
	return hash_search(keys, key, HASH_FIND, NULL) != NULL;
}

/* Wait until this node has applied what the donor's snapshot shows. */
static void
catch_up(const Repair *repair, const P2pVector *shown)
{
	if (!rp_captured_vector_await(repair->node, shown, rp_monotonic_us() + CATCH_UP_US))
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("this node does not apply in time what node \"%s\" has", repair->donor.name),
				errhint("See replp2p.stat_lag. Call the function again when this node has caught "
						"up."));
}

/* Decide which keys can be repaired now. */
static bool
is_repairable(const Repair *repair, const RpDifference *difference)
{
	return (difference->fetched == P2P_FETCHED_ROW || difference->fetched == P2P_FETCHED_NOTHING ||
			difference->fetched == P2P_FETCHED_DISPLACED) &&
		   !is_in(repair->changed, difference->key) && !is_in(repair->refused, difference->key);
}

/*
 * Delete the row of a key here. Returns false if it is not in its place any more. displaced: the
 * displaced rows here.
 */
static bool
row_delete(RpOpenRelation *open, RpLook *look, HTAB *displaced, const RpDifference *difference)
{
	const RpDisplacedKey *row =
		displaced == NULL ? NULL : hash_search(displaced, difference->key, HASH_FIND, NULL);
	bool in_table = difference->here != 0 && !rp_place_is_displaced(difference->here);

	if (row == NULL ? rp_place_is_displaced(difference->here)
					: difference->here == 0 || !row->is_current)
		return false;
	if (in_table && !rp_look_at(look, difference->key, difference->here, open->local))
		return false;
	if (in_table)
		rp_row_delete(open, open->local);
	if (row != NULL)
		rp_displaced_forget(open->map->relid, row->stored);
	return true;
}

/* Store the next displaced row that the donor has sent, unless the key is not to be repaired. */
static void
displaced_store(Repair *repair, RpSentRows *sent, bool store)
{
	if (sent->displaced == NIL)
		donor_error(repair);
	if (store)
		rp_displaced_copy(repair->relid, linitial(sent->displaced),
						  p2p_vector_get(&repair->read, &repair->me.self));
	sent->displaced = list_delete_first(sent->displaced);
	repair->has_displaced |= store;
}

/*
 * Write the rows. Returns false, with the refused keys noted, if the transaction must be aborted.
 */
static bool
rows_write(Repair *repair, RpSentRows *sent, RpOpenRelation *open, RpLook *look,
		   const RpDifference *differences, uint32 n)
{
	HTAB *displaced = rp_look_displaced(look);
	bool *repairable = palloc0_array(bool, n);
	bool refused = false;
	int64 rows = 0;

	Assert(CheckRelationLockedByMe(open->rel, ExclusiveLock, true));
	Assert(replorigin_session_origin == RP_COPY_ORIGIN); /* a repair sends nothing to other nodes */
	for (uint32 i = 0; i < n; i++)
	{
		repairable[i] = is_repairable(repair, &differences[i]) &&
						row_delete(open, look, displaced, &differences[i]);
		rows += repairable[i];
	}
	CommandCounterIncrement();
	for (uint32 i = 0; i < n; i++)
	{
		RpSentRow stored;

		if (differences[i].fetched == P2P_FETCHED_DISPLACED)
			displaced_store(repair, sent, repairable[i]);
		if (differences[i].fetched != P2P_FETCHED_ROW)
			continue;
		stored = rp_rows_next(sent, &differences[i], open, look->hasher, repairable[i]);
		/* no row is deleted after this, so a deferrable constraint must hold at once */
		if (stored == RP_SENT_STORED && !rp_deferred_are_valid())
			stored = RP_SENT_REFUSED;
		switch (stored)
		{
			case RP_SENT_STORED:
				break;
			case RP_SENT_REFUSED:
				(void) hash_search(repair->refused, differences[i].key, HASH_ENTER, NULL);
				if (repair->ntogether < BATCH_KEYS)
					repair->together[repair->ntogether++] = differences[i];
				refused = true;
				break;
			case RP_SENT_INVALID:
				donor_error(repair);
		}
		rp_owner_next();
		ResetPerTupleExprContext(open->estate);
	}
	if (refused)
		return false;
	if (repair->has_displaced)
		rp_displacing_copy(repair->relid, sent->displacing);
	repair->rows += rows;
	repair->has_written = rows > 0;
	LWLockAcquire(&repair->node->repair->job.lock, LW_EXCLUSIVE);
	repair->node->repair->rows += rows;
	LWLockRelease(&repair->node->repair->job.lock);
	return true;
}

/*
 * Return whether the donor had seen all changes of the locked table's columns and types. forgotten:
 * rp_forgotten_state() before the request.
 */
static bool
has_same_columns(const RpSentRows *sent, const char *forgotten)
{
	return !rp_table_is_altered_after(sent->comparison->relid, &sent->shown) &&
		   strcmp(rp_forgotten_state(), forgotten) == 0;
}

/*
 * Steps 2 and 3 for the keys of a batch. Returns false if the transaction must be aborted, and the
 * batch tried again.
 */
static bool
batch_write(Repair *repair, RpDifference *differences, uint32 n)
{
	Relation rel = table_open(repair->relid, AccessShareLock);
	bool known = changes_read(repair, rel);
	const char *forgotten = rp_forgotten_state();
	RpLook look = {.node = repair->node};
	RpOpenRelation *open;
	RpSentRows *sent;
	RpRelationMap *map;
	RpOwner before;
	bool written;

	Assert(n > 0 && n <= BATCH_KEYS);
	table_close(rel, AccessShareLock);
	for (uint32 i = 0; i < n; i++)
		differences[i].fetched = 0;
	if (!known)
		return true;
	for (uint32 i = 0; i < n; i++)
	{
		if (is_in(repair->changed, differences[i].key) ||
			is_in(repair->refused, differences[i].key))
			differences[i].there = 0; /* do not send it */
	}
	sent = rp_rows_request(repair->comparison, &repair->donor, &repair->stable, differences, n);
	if (sent == NULL)
		donor_error(repair);
	LWLockAcquire(&repair->node->repair->job.lock, LW_EXCLUSIVE);
	repair->node->repair->bytes += sent->bytes;
	LWLockRelease(&repair->node->repair->job.lock);
	catch_up(repair, &sent->shown);
	rp_barrier(repair->node, BARRIER_MS); /* so that the barrier under the lock is short */
	map = rp_rows_map(sent, ExclusiveLock);
	rp_barrier(repair->node, 0);
	open = rp_relation_open(map);
	if (!changes_read(repair, open->rel) || !has_same_columns(sent, forgotten))
	{
		rp_relation_close(open);
		return true;
	}
	look.vector = repair->read;
	look.followed_seq = rp_followed_seq(repair->node);
	look.rel = open->rel;
	look.hasher = rp_row_hasher(open->rel, repair->comparison->seed);
	look.snapshot = RegisterSnapshot(GetLatestSnapshot());
	rp_owner_begin(map->role, &before);
	written = rows_write(repair, sent, open, &look, differences, n);
	rp_owner_end(&before);
	UnregisterSnapshot(look.snapshot);
	if (written)
	{
		rp_relation_close(open);
		rp_triggers_end();
		if (repair->has_written)
			rp_silent_change_note(repair->relid);
		RP_CRASH_POINT("repair_before_commit");
	}
	return written;
}

/*
 * Try to repair the keys of a batch. Returns false if a wait timed out or deadlocked (*late), or a
 * row was refused.
 */
static bool
batch_try(Repair *repair, RpDifference *differences, uint32 n, bool may_fail, bool *late)
{
	volatile bool written = false;

	repair->has_displaced = false;
	transaction_begin(repair);
	rp_waits_limit(BATCH_WAIT_MS, BATCH_WAIT_MS);
	replorigin_session_origin = RP_COPY_ORIGIN;
	replorigin_session_origin_lsn = InvalidXLogRecPtr;
	replorigin_session_origin_timestamp = 0;
	PG_TRY();
	{
		MemoryContextSwitchTo(TopTransactionContext);
		rp_old_blockers_await(RP_TASK_REPAIR, repair->relid);
		written = batch_write(repair, differences, n);
		if (written)
		{
			transaction_end(repair);
			if (repair->has_displaced)
				rp_worker_restart(repair->node, RP_WORKER_APPLY);
		}
		else
			transaction_abort(repair);
	}
	PG_CATCH();
	{
		if (!may_fail ||
			(geterrcode() != ERRCODE_LOCK_NOT_AVAILABLE &&
			 geterrcode() != ERRCODE_T_R_DEADLOCK_DETECTED && geterrcode() != RP_CAPTURE_IS_LATE))
			wait_error(repair);
		*late = true;
		MemoryContextSwitchTo(repair->pass);
		(void) rp_time_limit_stop();
		(void) rp_old_blockers_note(RP_TASK_REPAIR, repair->relid, NULL);
		FlushErrorState();
		transaction_abort(repair);
		rp_pause_until(rp_monotonic_us() + PAUSE_US, RP_WAIT_THROTTLE);
	}
	PG_END_TRY();
	rp_waits_limit(0, 0);
	return written;
}

/* Repair these keys, as far as possible now. */
static void
differences_repair(Repair *repair, RpDifference *differences, uint32 n)
{
	while (n > 0)
	{
		uint32 batch = Min(n, BATCH_KEYS);
		uint32 later = 0;
		int tries = 0;
		bool late = false;

		while (!batch_try(repair, differences, batch, tries < LOCK_TRIES, &late))
		{
			tries += late;
			late = false;
		}
		/* continue with the keys for which the answer had no room */
		for (uint32 i = 0; i < batch; i++)
		{
			if (differences[i].fetched == P2P_FETCHED_LATER)
				later++;
		}
		if (later == batch)
			donor_error(repair);
		for (uint32 i = batch, to = batch; later > 0 && i > 0; i--)
		{
			if (differences[i - 1].fetched == P2P_FETCHED_LATER)
				differences[--to] = differences[i - 1];
		}
		differences += batch - later;
		n -= batch - later;
	}
}

/*
 * Rows can have swapped their unique values. Each of them is then refused while the other row still
 * has its old value. So try all refused rows again in one transaction, which first deletes all of
 * them.
 */
static void
refused_repair(Repair *repair)
{
	RpDifference *differences = palloc_array(RpDifference, BATCH_KEYS);
	uint32 n = repair->ntogether;

	if (n == 0)
		return;
	memcpy(differences, repair->together, sizeof(RpDifference) * n);
	repair->refused = keys_make(repair);
	transaction_end(repair);
	differences_repair(repair, differences, n);
	transaction_begin(repair);
}

/* Callback of rp_comparison_ranges(): step 1 for some ranges, then steps 2 and 3. */
static bool
ranges_repair(RpComparison *comparison, RpOther *donor, const uint8 *ranges, void *arg)
{
	Repair *repair = arg;
	MemoryContext memory = CurrentMemoryContext;
	uint32 n;
	RpDifference *differences = rp_differences_find(comparison, donor, ranges, &repair->stable, &n);

	if (differences == NULL)
		return false;
	transaction_end(repair);
	differences_repair(repair, differences, n);
	transaction_begin(repair);
	MemoryContextSwitchTo(memory);
	return true;
}

/* Read a new S. From now on, the change logs can be trimmed up to there. */
static void
stable_renew(Repair *repair)
{
	rp_vector_stable(repair->node, &repair->stable);
	LWLockAcquire(&repair->node->repair->job.lock, LW_EXCLUSIVE);
	repair->node->repair->stable = repair->stable;
	LWLockRelease(&repair->node->repair->job.lock);
	repair->read = repair->stable;
	if (repair->changed != NULL)
		hash_destroy(repair->changed);
	repair->changed = keys_make(repair);
}

/* Begin to compare. */
static void
comparison_begin(Repair *repair)
{
	repair->comparison = palloc0_object(RpComparison);
	repair->comparison->node = repair->node;
	repair->comparison->me = &repair->me;
	repair->comparison->sessions = repair->memory;
	repair->comparison->relid = repair->relid;
	repair->comparison->renews = true;
	repair->comparison->may_count = true;
	repair->changed = NULL;
	repair->refused = keys_make(repair);
	repair->ntogether = 0;
	stable_renew(repair);
	if (repair->pieces == NIL)
		repair->begun = repair->stable;
	rp_comparison_begin(repair->comparison);
}

static const uint8 *
border_copy(const uint8 *border, uint32 length)
{
	return border == NULL ? NULL : memcpy(palloc(length), border, length);
}

/* Add a copy of the present piece to a list. It lives as long as the repair. */
static List *
piece_keep(const Repair *repair, List *pieces)
{
	MemoryContext old = MemoryContextSwitchTo(repair->memory);
	const P2pPiece *piece = &repair->comparison->piece;
	P2pPiece *kept = palloc_object(P2pPiece);

	*kept = *piece;
	kept->after = border_copy(piece->after, piece->after_length);
	kept->upto = border_copy(piece->upto, piece->upto_length);
	pieces = lappend(pieces, kept);
	MemoryContextSwitchTo(old);
	return pieces;
}

/* Compare a piece, and repair what can be repaired. Add it to the list if it was different. */
static void
piece_repair(Repair *repair, List **different)
{
	int ranges = rp_comparison_ranges(repair->comparison, &repair->donor, ranges_repair, repair);

	if (ranges < 0)
		donor_error(repair);
	if (ranges > 0)
		*different = piece_keep(repair, *different);
}

/*
 * Compare these pieces again, and keep those that still differ for the next pass. Returns how many
 * keys differ.
 */
static int64
pieces_check(Repair *repair, const List *different)
{
	ListCell *cell;
	int64 left = 0;

	repair->pieces = NIL;
	foreach(cell, different)
	{
		int64 found;

		rp_comparison_revisit(repair->comparison, lfirst(cell));
		rp_comparison_sums_ask(repair->comparison, list_make1(&repair->donor));
		if (!rp_comparison_run(repair->comparison, &repair->donor))
			donor_error(repair);
		found = hash_get_num_entries(repair->comparison->found);
		/* the next write of a key makes its rows equal, but no write corrects a number of rows */
		if (repair->comparison->counts)
			found += (int64) repair->comparison->restless;
		if (found > 0)
			repair->pieces = piece_keep(repair, repair->pieces);
		left += found;
	}
	return left;
}

/*
 * Compare the table once, or what was different in the last pass, and repair what can be repaired.
 * Returns how many keys certainly differ afterwards.
 */
static int64
pass_run(Repair *repair)
{
	List *different = NIL;
	ListCell *cell;
	int64 left;

	repair->pass =
		AllocSetContextCreate(repair->memory, "replp2p repair pass", ALLOCSET_DEFAULT_SIZES);
	repair->rows = 0;
	transaction_begin(repair);
	comparison_begin(repair);
	foreach(cell, repair->pieces)
	{
		rp_comparison_revisit(repair->comparison, lfirst(cell));
		piece_repair(repair, &different);
	}
	while (repair->pieces == NIL)
	{
		piece_repair(repair, &different);
		if (repair->ntogether == 0) /* refused rows are tried again with the present S */
			stable_renew(repair);
		if (!rp_comparison_next(repair->comparison))
			break;
	}
	refused_repair(repair);
	left = pieces_check(repair, different);
	transaction_end(repair);
	MemoryContextSwitchTo(repair->memory);
	MemoryContextDelete(repair->pass);
	return left;
}

/* Read what was requested. */
static Repair *
repair_begin(RpNode *node)
{
	Repair *repair = rp_secret_alloc(sizeof(Repair));

	repair->node = node;
	repair->memory = CurrentMemoryContext;
	repair->pass = repair->memory; /* until the first one begins */
	rp_identity_read(node->dboid, &repair->me);
	/* the request does not change while the job is reserved */
	repair->relid = node->repair->relation;
	LWLockAcquire(&node->lock, LW_SHARED);
	rp_other_set(node, node->repair->slot, &repair->donor);
	LWLockRelease(&node->lock);
	transaction_begin(repair);
	repair->name = get_rel_name(repair->relid);
	if (repair->name == NULL)
		ereport(ERROR, errcode(ERRCODE_UNDEFINED_TABLE),
				errmsg("the table was dropped before its repair began"));
	transaction_end(repair);
	rp_launcher_wake(); /* it ends idle sessions that block this worker: node/lifecycle/blockers.c
						 */
	return repair;
}

/* This is a function of its own, since the tag must not be a variable beside PG_TRY(). */
static pg_noinline void
lockers_await(Oid relid)
{
	LOCKTAG table;

	SET_LOCKTAG_RELATION(table, MyDatabaseId, relid);
	WaitForLockers(table, ExclusiveLock, false);
}

/* Wait for the transactions that can write to the table now. This keeps no other one waiting. */
static void
writers_await(Repair *repair)
{
	transaction_begin(repair);
	rp_waits_limit(LOCK_TRIES * BATCH_WAIT_MS, 0);
	PG_TRY();
	{
		lockers_await(repair->relid);
	}
	PG_CATCH();
	{
		wait_error(repair);
	}
	PG_END_TRY();
	rp_waits_limit(0, 0);
	transaction_end(repair);
}

/*
 * If the table was set aside, let apply resume writing to it. An apply transaction that has skipped
 * a change holds a lock on the table, so wait for that lock. Returns whether it was set aside.
 */
static bool
aside_end(Repair *repair)
{
	transaction_begin(repair);
	if (rp_table_aside(repair->relid) == RP_NOT_ASIDE)
	{
		transaction_end(repair);
		return false;
	}
	(void) rp_aside_set_copying(repair->relid, true);
	transaction_end(repair);
	writers_await(repair);
	rp_barrier(repair->node, BARRIER_MS);
	rp_vector_captured(repair->node, &repair->passed);
	rp_vector_stable(repair->node, &repair->stable);
	for (int tries = 0;
		 tries < STABLE_TRIES && !rp_vector_covers(repair->node, &repair->stable, &repair->passed);
		 tries++)
	{
		rp_pause_until(rp_monotonic_us() + PAUSE_US, RP_WAIT_THROTTLE);
		rp_vector_stable(repair->node, &repair->stable);
	}
	return true;
}

/*
 * Forget that the table was set aside: it now equals the donor's. But while the skipped changes are
 * not stable, the other node may lack them, too. And an older change can still arrive, which would
 * win here, because this node does not know their versions.
 */
static void
aside_forget(Repair *repair)
{
	if (!rp_vector_covers(repair->node, &repair->begun, &repair->passed))
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("table \"%s\" is copied, but still set aside", repair->name),
				errdetail("Another node has not applied all changes that this node has passed "
						  "over."),
				errhint("See held_by in replp2p.stat_log. Call the function again when that node "
						"has caught up."));
	transaction_begin(repair);
	rp_aside_remove(repair->relid);
	rp_shells_changed(repair->relid);
	rp_members_changed(repair->node);
	transaction_end(repair);
}

/* Repair until nothing is different, or nothing more can be done. */
static void
table_repair(void *arg)
{
	RpNode *node = arg;
	Repair *repair = repair_begin(node);
	bool was_aside = aside_end(repair);
	int64 least = PG_INT64_MAX;
	int64 left = 0;

	for (int vain = 0; vain < VAIN_PASSES;)
	{
		left = pass_run(repair);
		LWLockAcquire(&node->repair->job.lock, LW_EXCLUSIVE);
		node->repair->left = left;
		LWLockRelease(&node->repair->job.lock);
		if (left == 0)
			break;
		vain = left < least ? 0 : vain + 1;
		least = Min(left, least);
		rp_pause_until(rp_monotonic_us() + PAUSE_US, RP_WAIT_THROTTLE);
	}
	if (was_aside && left == 0)
		aside_forget(repair);
	/* a repair writes rows without a check of their foreign keys */
	transaction_begin(repair);
	rp_exemptions_recheck(repair->relid);
	transaction_end(repair);
}

/* Run the worker that repairs a table. */
void
rp_repair_main(Datum dboid)
{
	RpNode *node = rp_node_find(DatumGetObjectId(dboid));
	MemoryContext memory =
		AllocSetContextCreate(TopMemoryContext, "replp2p repair", ALLOCSET_DEFAULT_SIZES);

	RP_CRASH_POINT("repair_before_adopt");
	if (node != NULL)
		rp_job_adopt(&node->repair->job);
	node = rp_worker_open_helper(DatumGetObjectId(dboid), "repair");
	rp_owners_limit();
	MemoryContextSwitchTo(memory);
	rp_job_work(&node->repair->job, table_repair, node);
}
