/*
 * displaced_follow.c
 *	  Bring displaced rows back. After apply or a local client has changed a table, its displaced
 *	  rows are judged again, between apply's transactions.
 *
 *	follow the own log, and delete the displaced rows that local writes supersede
 *	for each changed table with displaced rows, walk them, the greatest first:
 *		a conflicting row in the table is greater	pin it (displaced.c); the row stays displaced
 *		none is greater								the row comes back, in a transaction of its own
 *
 * This is the rule of p2p_unique.h. When the walk reaches a row, the verdicts on all greater rows
 * are final, so one walk is enough for a table. A row that comes back displaces only lesser rows,
 * and the walk meets these later.
 *
 * A row comes back with exactly the version that it had. Its transaction commits under the
 * replication origin of the node that wrote this version, with the version's seq as origin_lsn and
 * its stamp as origin_timestamp. Capture copies them from the commit record into the version index.
 * The seq was applied long ago, so no vector changes. There is such an origin for this node's own
 * rows, too (members[RP_SELF].roident). A row that is older than everything comes back under
 * RP_COPY_ORIGIN, and gets no version.
 *
 * For other transactions, apply puts the entry into the version index itself. It must not do so for
 * a returning row. After a crash, capture removes the entries that the captured vector does not
 * cover, because their commits may be lost and their xids used again. An entry with an old seq is
 * always covered. It would stay, and give its version to the next transaction with this xid.
 *
 * If a local transaction is changing a conflicting row, the walk leaves the displaced row as it is,
 * and judges it again a little later.
 *
 * A walk needs the versions of the rows that it pins. So while there are displaced rows, a version
 * is dropped as stable (rp_droppable_seq) only after a complete walk that began later than the
 * change, or if no walk was due. If tracked_follow.c still has keys to examine by then, the
 * versions are kept until it succeeds. A client may have inserted the key of a displaced row with a
 * counter, and adding up the two counters needs the versions of both rows.
 *
 * When apply starts, it walks all tables with displaced rows, since it cannot know which are due.
 */
#include "postgres.h"

#include "access/xact.h"
#include "executor/executor.h"
#include "miscadmin.h"
#include "replication/origin.h"
#include "storage/lmgr.h"
#include "utils/memutils.h"
#include "utils/rel.h"
#include "utils/snapmgr.h"

#include "conflict/displaced.h"
#include "conflict/displaced_follow.h"
#include "conflict/displaced_notes.h"
#include "conflict/key_set.h"
#include "conflict/unique.h"
#include "conflict/unverified.h"
#include "conflict/writing.h"
#include "membership/origins.h"
#include "node/progress/progress.h"
#include "node/workers/worker.h"
#include "rights/owner.h"
#include "rows/key_hash.h"
#include "rows/keys.h"
#include "rows/row.h"
#include "rows/triggers.h"
#include "server/compat_origins.h"
#include "support/backoff.h"
#include "support/crashpoint.h"
#include "support/hash_table.h"
#include "support/monotonic.h"
#include "support/scratch.h"
#include "tables/dropped.h"
#include "versions/key_index.h"
#include "versions/own_log.h"
#include "versions/row_version.h"
#include "wal/barrier.h"

/* Displaced rows that are read at a time. */
#define WALK_ROWS 64
/* Retry interval after an error, or if a local transaction was in the way. It doubles each time. */
#define RETRY_MS 200
#define RETRY_LAST_MS 30000
/*
 * After a walk, the next one waits for REST_FACTOR times its duration, up to REST_LAST_MS. It waits
 * at least for that duration, so that changes get half of the time.
 */
#define REST_FACTOR 4
#define REST_LAST_MS 1000

/* A pin that is needed, and stored. */
typedef struct Pin
{
	RpKeyHash hash;
	RpSlotVersion version;
} Pin;

/* A walk over one table's displaced rows. */
typedef struct Walk
{
	Oid relid;
	bool busy;         /* a local transaction was in the way */
	bool changed;      /* a row came back */
	bool keyless;      /* the table has no key now, and nothing was judged */
	bool has_last;     /* a row was judged */
	bool has_advanced; /* it was judged in the current step */
	bool returns;      /* that row comes back next */
	RpDisplacedRow last;
	HTAB *pins;            /* Pin */
	MemoryContext context; /* outlives the transactions */
} Walk;

static int64 due_us = 0; /* monotonic: no walk begins before this */
static RpBackoff retry;
static MemoryContext follow_context = NULL; /* reset after each call */
static RpOwner before; /* of the current transaction; an abort restores it, too */
static uint64 walked_seqs[RP_MAX_MEMBERS]; /* by seqs_read, when the last walk began */
static bool walk_waits = false; /* walked_seqs is published after touched keys are followed */

static bool own_log_is_new(void);
static void own_log_note(void);
static bool tables_walk(bool *is_complete);
static bool table_walk(Oid relid, bool *is_complete);
static bool walk_continue(Walk *walk);
static void row_judge(Walk *walk, RpApplyTransaction *txn, RpOpenRelation *open,
					  RpDisplacedRow *row);
static void row_return(Walk *walk);
static bool row_is_superseded(RpApplyTransaction *txn, RpOpenRelation *open);
static void row_confirm(RpApplyTransaction *txn, RpOpenRelation *open, const RpDisplacedRow *row);
static void table_end(Walk *walk);
static void seqs_read(uint64 *seqs);
static void seqs_publish(RpDisplaced displaced, const uint64 *seqs);
static void others_publish(void);
static void transaction_begin(RpApplyTransaction *txn);
static void owner_become(RpOpenRelation *open);
static void transaction_end(RpApplyTransaction *txn);
static void follow_failed(MemoryContext context);

bool
rp_displaced_follow_up(RpNode *node)
{
	MemoryContext old;
	volatile bool done = false;
	volatile bool is_complete = true;
	int64 start = rp_monotonic_us();

	Assert(!IsTransactionOrTransactionBlock());
	if (rp_displaced_is_empty())
	{
		walk_waits = false;
		if (node->progress->displaced != RP_DISPLACED_NONE && !rp_keysets_any_touched())
			seqs_publish(RP_DISPLACED_NONE, NULL);
		due_us = 0;
		return false;
	}
	if (start < due_us)
		return false;
	if (!rp_displaced_any_dirty() && !own_log_is_new())
	{
		others_publish();
		return false;
	}
	due_us = 0;
	if (follow_context == NULL)
		follow_context = AllocSetContextCreate(TopMemoryContext, "replp2p displaced rows",
											   ALLOCSET_DEFAULT_SIZES);
	old = MemoryContextSwitchTo(follow_context);
	PG_TRY();
	{
		bool all = true;

		walk_waits = false;
		seqs_read(walked_seqs);
		own_log_note();
		done = tables_walk(&all);
		is_complete = all;
		if (all)
		{
			if (rp_keysets_any_touched())
				walk_waits = true;
			else
				seqs_publish(RP_DISPLACED_SOME, walked_seqs);
			rp_backoff_reset(&retry);
		}
	}
	PG_CATCH();
	{
		follow_failed(follow_context);
		is_complete = false;
	}
	PG_END_TRY();
	MemoryContextSwitchTo(old);
	MemoryContextReset(follow_context);
	if (!is_complete)
	{
		/* keep a longer delay that was set after a timeout in the owner's code */
		rp_backoff_fail(&retry, RETRY_MS, Max(retry.delay_ms, RETRY_LAST_MS));
		due_us = retry.due_us;
	}
	else
	{
		int64 end = rp_monotonic_us();

		due_us = end + Max(end - start,
						   Min((end - start) * REST_FACTOR, REST_LAST_MS * INT64CONST(1000)));
	}
	return done;
}

void
rp_displaced_keys_followed(void)
{
	if (walk_waits)
		seqs_publish(RP_DISPLACED_SOME, walked_seqs);
	walk_waits = false;
}

int64
rp_displaced_due_us(void)
{
	return due_us;
}

/* Return whether capture has read local transactions since the last complete walk. */
static bool
own_log_is_new(void)
{
	RpNode *node = rp_this_node();
	uint64 captured = rp_origin_progress(node, RP_SELF).captured_seq;

	return captured > node->progress->origins[RP_SELF].rechecked_seq;
}

/* Follow the own log, and delete the displaced rows that local writes supersede. */
static void
own_log_note(void)
{
	bool any;

	StartTransactionCommand();
	PushActiveSnapshot(GetTransactionSnapshot());
	RP_CRASH_POINT("displaced_before_follow");
	rp_own_log_follow_captured();
	any = rp_displaced_notes_apply();
	PopActiveSnapshot();
	CommitTransactionCommand();
	MemoryContextSwitchTo(follow_context);
	if (any)
		rp_displaced_notes_done();
}

/*
 * Walk all tables that have changed; true if a row came back. *is_complete becomes false if a walk
 * is not complete.
 */
static bool
tables_walk(bool *is_complete)
{
	List *relids = rp_displaced_tables();
	ListCell *cell;
	bool changed = false;

	foreach(cell, relids)
	{
		if (rp_displaced_is_dirty(lfirst_oid(cell)))
			changed |= table_walk(lfirst_oid(cell), is_complete);
	}
	return changed;
}

static bool
is_about_values(int sqlerrcode)
{
	int category = ERRCODE_TO_CATEGORY(sqlerrcode);

	return category == ERRCODE_DATA_EXCEPTION || category == ERRCODE_PROGRAM_LIMIT_EXCEEDED ||
		   sqlerrcode == ERRCODE_CHECK_VIOLATION;
}

/*
 * Walk up to the next row that comes back, and put it back. Returns false at the end. A row stays
 * displaced if its values do not fit a later index. That must hold up no other row.
 */
static bool
walk_step(Walk *walk)
{
	volatile bool goes_on = true;

	PG_TRY();
	{
		goes_on = walk_continue(walk);
		if (goes_on)
			row_return(walk);
	}
	PG_CATCH();
	{
		if (!walk->has_advanced || !is_about_values(geterrcode()))
			PG_RE_THROW();
		follow_failed(walk->context);
		StartTransactionCommand();
		rp_unverified_add(walk->relid); /* other nodes may lack that index */
		CommitTransactionCommand();
		MemoryContextSwitchTo(walk->context);
	}
	PG_END_TRY();
	return goes_on;
}

/* Walk the displaced rows of one table. If that fails, the other tables are still walked. */
static bool
table_walk(Oid relid, bool *is_complete)
{
	Walk walk = {.relid = relid, .context = CurrentMemoryContext};

	walk.pins = rp_hash_make("replp2p pins", walk.context, 64, sizeof(RpKeyHash), sizeof(Pin));
	rp_displaced_set_dirty(relid, false);
	PG_TRY();
	{
		while (walk_step(&walk))
			CHECK_FOR_INTERRUPTS();
		if (!walk.busy)
			table_end(&walk);
	}
	PG_CATCH();
	{
		follow_failed(walk.context);
		MemoryContextSwitchTo(walk.context);
		walk.busy = true;
	}
	PG_END_TRY();
	if (walk.busy)
	{
		rp_displaced_set_dirty(relid, true);
		*is_complete = false;
	}
	return walk.changed;
}

/* Judge rows, in one transaction, until one is to come back (true) or none is left. */
static bool
walk_continue(Walk *walk)
{
	RpApplyTransaction txn = {.node = rp_this_node(), .mode = RP_APPLY_RETURNING, .complete = true};
	RpOpenRelation *open;
	bool has_more;

	walk->returns = walk->has_advanced = false;
	transaction_begin(&txn);
	open = rp_displaced_open(walk->relid);
	if (open == NULL)
	{
		walk->keyless = true;
		rp_dropped_forget();
		transaction_end(&txn);
		return false;
	}
	rp_keyindex_rewrites_load();
	owner_become(open);
	do
	{
		RpScratch scratch = rp_scratch_begin();
		List *rows = rp_displaced_list(walk->relid, walk->has_last ? &walk->last : NULL, WALK_ROWS);
		ListCell *cell;

		has_more = rows != NIL;
		MemoryContextSwitchTo(txn.change_context);
		foreach(cell, rows)
		{
			CHECK_FOR_INTERRUPTS();
			rp_owner_next();
			walk->has_last = walk->has_advanced = true;
			walk->last = *(RpDisplacedRow *) lfirst(cell);
			row_judge(walk, &txn, open, &walk->last);
			ResetPerTupleExprContext(open->estate);
			MemoryContextReset(txn.change_context);
			if (walk->returns)
				break;
		}
		rp_scratch_end(scratch);
	} while (has_more && !walk->returns);
	rp_relation_close(open);
	transaction_end(&txn);
	MemoryContextSwitchTo(walk->context);
	return walk->returns;
}

/* Decode a displaced row. A join copies its image, so that can be damaged. */
static void
image_decode(RpOpenRelation *open, const RpDisplacedRow *row, TupleTableSlot *slot)
{
	rp_displaced_read(open, row, slot);
	if (!rp_key_is_complete(open->map, slot))
		ereport(ERROR, errcode(ERRCODE_DATA_CORRUPTED),
				errmsg("malformed image of a displaced row"), errdetail("Its key is incomplete."),
				errhint("Check whether a table in schema replp2p was modified manually."));
}

/* Return whether the view names this neighbour. The rows of one transaction share a version. */
static bool
is_shown_as_displacing(RpOpenRelation *open, const RpDisplacedRow *row, const RpNeighbour *other)
{
	RpKeyHash hash = rp_key_hash(open->map, other->row);

	return memcmp(&hash, &row->by_hash, sizeof(hash)) == 0 &&
		   rp_slot_version_compare(&other->version, &row->by_version) == 0;
}

/* Pin a row. It can displace many, so the walk remembers that. */
static void
neighbour_pin(Walk *walk, RpOpenRelation *open, const RpNeighbour *other)
{
	RpKeyHash hash = rp_key_hash(open->map, other->row);
	bool is_pinned;
	Pin *pin = hash_search(walk->pins, &hash, HASH_ENTER, &is_pinned);

	is_pinned = is_pinned || rp_displaced_pin_find(open, other->row, &pin->version);
	if (!is_pinned || rp_slot_version_compare(&other->version, &pin->version) != 0)
		rp_displaced_pin(open, other->row, &other->version);
	pin->version = other->version;
}

/*
 * Judge one displaced row, and pin the greater rows that conflict with it. If there are none, it is
 * to come back.
 */
static void
row_judge(Walk *walk, RpApplyTransaction *txn, RpOpenRelation *open, RpDisplacedRow *row)
{
	List *neighbours;
	RpNeighbour *greatest;
	RpVerdict verdict;
	ListCell *cell;

	image_decode(open, row, open->image);
	verdict = rp_unique_judge_row(txn, open, open->image, &row->version, NULL, false, &neighbours,
								  &greatest);
	if (verdict == RP_BUSY)
		walk->busy = true;
	walk->returns = verdict == RP_STANDS;
	foreach(cell, neighbours)
	{
		RpNeighbour *other = lfirst(cell);

		if (rp_slot_version_compare(&other->version, &row->version) >= 0)
			neighbour_pin(walk, open, other);
	}
	if (verdict == RP_DISPLACED && !is_shown_as_displacing(open, row, greatest))
		rp_displaced_set_by(open, row, greatest->row, &greatest->version);
	rp_neighbours_release(neighbours);
}

/* Put a row back into its table, with its own version. */
static void
row_return(Walk *walk)
{
	RpNode *node = rp_this_node();
	RpDisplacedRow *row = &walk->last;
	RpApplyTransaction txn = {.node = node, .mode = RP_APPLY_RETURNING, .complete = true};
	RepOriginId origin;
	RpOpenRelation *open;

	/* the versions of a member with which this node is done may be forgotten at any time */
	if (!node->members[row->version.slot].is_done)
		rp_origin_require(node, row->version.slot);
	origin = node->members[row->version.slot].roident;
	transaction_begin(&txn);
	txn.slot_version = row->version;
	txn.version = rp_version_of(node, &row->version);
	if (row->version.seq == 0 || origin == InvalidRepOriginId)
	{
		replorigin_session_origin = RP_COPY_ORIGIN;
		replorigin_session_origin_lsn = InvalidXLogRecPtr;
		replorigin_session_origin_timestamp = 0;
	}
	else
		rp_apply_origin_set(node, row->version.slot, row->version.seq, row->version.stamp);
	open = rp_displaced_open(walk->relid);
	if (open == NULL)
		ereport(ERROR, errcode(ERRCODE_UNDEFINED_TABLE),
				errmsg("table with displaced rows was dropped concurrently"));
	rp_keyindex_rewrites_load();
	owner_become(open);
	image_decode(open, row, open->store);
	if (row_is_superseded(&txn, open))
	{
		if (!rp_displaced_is_followed(walk->relid, row->hash))
			rp_displaced_forget(walk->relid, row->hash);
	}
	else
	{
		RpStored stored;

		rp_displaced_forget(walk->relid, row->hash);
		stored = rp_unique_store(&txn, open, RP_HERE_NOTHING, &row->version);
		if (stored == RP_STORE_AGAIN)
			ereport(ERROR, errcode(ERRCODE_LOCK_NOT_AVAILABLE),
					errmsg("could not lock row in table \"%s\"",
						   RelationGetRelationName(open->rel)),
					errdetail("A local transaction holds a conflicting lock."));
		if (stored == RP_STORED) /* otherwise a greater row has taken its value meanwhile */
		{
			/*
			 * Pin the row now. Its version may have been stable for long, and could be dropped
			 * before the walk reaches the rows that this one displaces.
			 */
			rp_displaced_pin(open, open->store, &row->version);
			row_confirm(&txn, open, row);
		}
		walk->changed |= stored == RP_STORED;
	}
	rp_relation_close(open);
	RP_CRASH_POINT("displaced_before_return");
	transaction_end(&txn);
	RP_CRASH_POINT("displaced_after_return");
	MemoryContextSwitchTo(walk->context);
}

/*
 * Return whether a local client has inserted the key again. If so, its version is greater, and is
 * known from now on.
 */
static bool
row_is_superseded(RpApplyTransaction *txn, RpOpenRelation *open)
{
	if (!rp_row_find(open, open->store, open->local))
		return false;
	(void) rp_row_version(txn, open, open->local);
	rp_own_log_follow_captured();
	ExecClearTuple(open->local);
	return true;
}

/*
 * The row is back in the table. Remove it if a client has deleted its key or truncated the table,
 * and apply did not know that yet.
 *
 * The notes (displaced_notes.c) answer this: they contain the local writes that were not known when
 * the row was displaced. Tombstones would not do. The row may have beaten a tombstone because of a
 * change of the table's handler, and once that change is settled, there is no record of this.
 */
static void
row_confirm(RpApplyTransaction *txn, RpOpenRelation *open, const RpDisplacedRow *row)
{
	rp_apply_deletes_catch_up(txn, open->map->relid);
	if (!rp_displaced_is_superseded(open->map->relid, row))
		return;
	CommandCounterIncrement();
	rp_row_delete(open, open->store);
}

/*
 * End a complete walk: delete the pins that are no longer needed, and forget the table if it has no
 * displaced row left.
 */
static void
table_end(Walk *walk)
{
	List *left;

	StartTransactionCommand();
	PushActiveSnapshot(GetTransactionSnapshot());
	if (!walk->keyless)
		rp_displaced_unpin(walk->relid, walk->pins);
	left = rp_displaced_list(walk->relid, NULL, 1);
	PopActiveSnapshot();
	CommitTransactionCommand();
	MemoryContextSwitchTo(walk->context);
	if (left == NIL)
		rp_displaced_table_done(walk->relid);
}

/* Read the applied seq of each other origin, and the captured seq of this node. */
static void
seqs_read(uint64 *seqs)
{
	RpNode *node = rp_this_node();

	LWLockAcquire(&node->progress->lock, LW_SHARED);
	for (int slot = 0; slot < RP_MAX_MEMBERS; slot++)
		seqs[slot] = slot == RP_SELF ? node->progress->origins[slot].captured_seq
									 : node->progress->origins[slot].applied_seq;
	LWLockRelease(&node->progress->lock);
}

/* Publish that displaced rows were judged after all of these transactions (NULL: after none). */
static void
seqs_publish(RpDisplaced displaced, const uint64 *seqs)
{
	RpNode *node = rp_this_node();

	rp_progress_write_begin(node);
	node->progress->displaced = displaced;
	for (int slot = 0; slot < RP_MAX_MEMBERS; slot++)
		node->progress->origins[slot].rechecked_seq = seqs ? seqs[slot] : 0;
	rp_progress_write_end(node);
}

/*
 * Publish that the transactions applied from other origins need no walk. Call if no table with
 * displaced rows has changed.
 */
static void
others_publish(void)
{
	RpNode *node = rp_this_node();

	if (rp_keysets_any_touched())
		return;
	rp_progress_write_begin(node);
	for (int slot = RP_SELF + 1; slot < node->nmembers; slot++)
		node->progress->origins[slot].rechecked_seq = node->progress->origins[slot].applied_seq;
	rp_progress_write_end(node);
}

/* Start a transaction, with a snapshot and a memory context for the work on one row. */
static void
transaction_begin(RpApplyTransaction *txn)
{
	rp_writing_begin();
	before.changed = false;
	txn->change_context = AllocSetContextCreate(TopTransactionContext, "replp2p displaced row",
												ALLOCSET_DEFAULT_SIZES);
	MemoryContextSwitchTo(TopTransactionContext);
}

/* Run the code of the table's owner as that owner, until the transaction ends. */
static void
owner_become(RpOpenRelation *open)
{
	rp_owner_begin(open->map->role, &before);
}

/* Commit the transaction, under the replication origin that was set, if any. */
static void
transaction_end(RpApplyTransaction *txn)
{
	rp_owner_end(&before);
	rp_unique_resolve(txn);
	rp_triggers_end();
	PopActiveSnapshot();
	rp_apply_origin_commit();
}

/*
 * Abort the transaction. Log the error, unless it repeats the last one, or only a local transaction
 * was in the way or not captured yet. The caller retries.
 */
static void
follow_failed(MemoryContext context)
{
	ErrorData *error;
	bool overdue = rp_time_limit_stop();
	static char last[RP_ERROR_TEXT_SIZE];

	MemoryContextSwitchTo(context);
	error = CopyErrorData();
	if (error->elevel >= FATAL || ProcDiePending)
		PG_RE_THROW();
	if (overdue)
	{
		rp_time_limit_explain(error, NULL);
		FlushErrorState();
		ThrowErrorData(error); /* a warning */
		rp_backoff_extend(&retry, rp_time_limit_retry_ms());
	}
	else if (error->sqlerrcode != ERRCODE_LOCK_NOT_AVAILABLE &&
			 error->sqlerrcode != ERRCODE_T_R_DEADLOCK_DETECTED &&
			 error->sqlerrcode != RP_CAPTURE_IS_LATE &&
			 strncmp(last, error->message, sizeof(last) - 1) != 0)
	{
		strlcpy(last, error->message, sizeof(last));
		EmitErrorReport();
	}
	FlushErrorState();
	rp_writing_abort();
}
