/*
 * displaced_follow.c
 *	  Bring displaced rows back. After apply or a local client has changed a table, the displaced
 *	  rows that this can concern (displaced_due.c) are judged again, between apply's transactions.
 *
 *	follow the own log, and delete the displaced rows that local writes supersede
 *	for each changed table with displaced rows, walk those that are due, the greatest first:
 *		a conflicting row in the table is greater	pin it (displaced.c); the row stays displaced
 *		a parent is missing, or a claim is greater	the row stays displaced (claims.c)
 *		otherwise									it comes back (displaced_return.c)
 *	bring back the claims that lack only each other
 *
 * This is the rule of p2p_unique.h. When the walk reaches a row, the verdicts on all greater rows
 * are final. A row that comes back makes others due: the lesser rows that it displaces, and its
 * orphans. Those of its own table join the walk (displaced_queue.c). Other tables are walked again,
 * so their order does not matter.
 *
 * The greater rivals of an orphan are pinned like any others. Otherwise it could displace one of
 * them when it returns, but only on the nodes that have dropped that version.
 *
 * If a local transaction is changing a conflicting row or a parent, the walk leaves the displaced
 * row as it is, and judges it again a little later.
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

#include "conflict/displaced_due.h"
#include "conflict/displaced_follow.h"
#include "conflict/displaced_notes.h"
#include "conflict/displaced_queue.h"
#include "conflict/displaced_return.h"
#include "conflict/key_set.h"
#include "conflict/stand_ins.h"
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

/* What a walk does about the row that it has judged last. */
typedef enum Action
{
	ACTION_NONE,
	ACTION_RETURN,
	ACTION_ENFORCE /* it is a claim, and lesser rows are in its way */
} Action;

/* A walk over one table's displaced rows. */
typedef struct Walk
{
	Oid relid;
	RpDisplacedQueue *queue; /* NULL until it has begun */
	bool is_whole;           /* it judges all rows */
	int judged;              /* rows */
	List *busy_rows;         /* RpKeyHash *: a local transaction was in their way */
	bool has_failed;
	bool changed;      /* a row came back, or was displaced */
	bool keyless;      /* the table has no key now, and nothing was judged */
	bool has_advanced; /* the last row was judged in the current step */
	Action action;     /* for that row */
	RpDisplacedRow last;
	HTAB *pins;            /* Pin */
	MemoryContext context; /* outlives the transactions */
} Walk;

static int64 due_us = 0; /* monotonic: no walk begins before this */
static RpBackoff retry;
static MemoryContext follow_context = NULL; /* reset after each call */
static List *judged_claims; /* RpTableRow *, of the current call; in follow_context */
static uint64 walked_seqs[RP_MAX_MEMBERS]; /* by seqs_read, when the last walk began */
static bool walk_waits = false; /* walked_seqs is published after touched keys are followed */

static bool own_log_is_new(void);
static void own_log_note(void);
static bool tables_walk(bool *is_complete);
static bool table_walk(Oid relid, bool *is_complete);
static bool walk_continue(Walk *walk);
static void row_judge(Walk *walk, RpApplyTransaction *txn, RpOpenRelation *open,
					  RpDisplacedRow *row);
static void table_end(Walk *walk);
static void seqs_read(uint64 *seqs);
static void seqs_publish(RpDisplaced displaced, const uint64 *seqs);
static void others_publish(void);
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
		due_us = 0;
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
			rp_backoff_reset(&retry);
		/* otherwise the rows that came back have made others due */
		if (all && !(done && rp_displaced_any_dirty()))
		{
			if (rp_keysets_any_touched())
				walk_waits = true;
			else
				seqs_publish(RP_DISPLACED_SOME, walked_seqs);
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

/* Bring back the claims of this call that lack only other claims. Return whether there are any. */
static bool
claims_return(void)
{
	bool has_returned = false;

	for (int next = 0; next < list_length(judged_claims);)
	{
		RpScratch scratch = rp_scratch_begin();
		RpApplyTransaction txn;
		List *closed;

		rp_returning_begin(&txn);
		MemoryContextSwitchTo(scratch.memory);
		closed = rp_claims_find_closed(judged_claims, &next);
		rp_returning_commit(&txn);
		MemoryContextSwitchTo(scratch.memory);
		has_returned |= closed != NIL && rp_displaced_return(closed);
		rp_scratch_end(scratch);
	}
	return has_returned;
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

	judged_claims = NIL;
	foreach(cell, relids)
	{
		if (rp_displaced_is_dirty(lfirst_oid(cell)))
			changed |= table_walk(lfirst_oid(cell), is_complete);
	}
	return claims_return() || changed;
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
		RpTableRow last;

		goes_on = walk_continue(walk);
		last = (RpTableRow) {walk->relid, walk->last};
		if (goes_on)
			rp_displaced_queue_outdate(walk->queue);
		if (walk->action == ACTION_RETURN)
			walk->changed |= rp_displaced_return(list_make1(&last));
		if (walk->action == ACTION_ENFORCE)
			walk->changed |= rp_claim_enforce(&last);
	}
	PG_CATCH();
	{
		if (!walk->has_advanced || !is_about_values(geterrcode()))
			PG_RE_THROW();
		follow_failed(walk->context);
		rp_displaced_queue_exclude(walk->queue, walk->last.hash);
		StartTransactionCommand();
		rp_unverified_add(walk->relid); /* other nodes may lack that index */
		CommitTransactionCommand();
		MemoryContextSwitchTo(walk->context);
	}
	PG_END_TRY();
	return goes_on;
}

/* Run a walk. If that fails, the other tables are still walked. */
static void
walk_run(Walk *walk)
{
	walk->pins = rp_hash_make("replp2p pins", walk->context, 64, sizeof(RpKeyHash), sizeof(Pin));
	PG_TRY();
	{
		while (walk_step(walk))
			CHECK_FOR_INTERRUPTS();
		if (walk->keyless || (walk->is_whole && walk->busy_rows == NIL))
			table_end(walk);
	}
	PG_CATCH();
	{
		follow_failed(walk->context);
		MemoryContextSwitchTo(walk->context);
		walk->has_failed = true;
	}
	PG_END_TRY();
}

/* Walk the displaced rows of one table that are due, until no further ones have become due. */
static bool
table_walk(Oid relid, bool *is_complete)
{
	Walk walk = {.relid = relid, .context = CurrentMemoryContext};
	const ListCell *cell;

	walk_run(&walk);
	if (walk.has_failed)
		rp_displaced_touch_table(relid);
	foreach(cell, walk.busy_rows)
		rp_displaced_touch_hash(relid, *(const RpKeyHash *) lfirst(cell));
	*is_complete &= !walk.has_failed && walk.busy_rows == NIL;
	return walk.changed;
}

/* Judge rows, in one transaction, until one needs an action (true) or none is left. */
static bool
walk_continue(Walk *walk)
{
	RpApplyTransaction txn;
	RpOpenRelation *open;
	RpOwner before;

	walk->action = ACTION_NONE;
	walk->has_advanced = false;
	rp_returning_begin(&txn);
	open = rp_displaced_open(walk->relid);
	if (open == NULL)
	{
		walk->keyless = true;
		(void) rp_displaced_news_take(walk->relid);
		rp_displaced_watches_reset(walk->relid, NIL);
		rp_dropped_forget();
		rp_returning_commit(&txn);
		return false;
	}
	rp_keyindex_rewrites_load();
	rp_owner_begin(open->map->role, &before);
	MemoryContextSwitchTo(walk->context);
	if (walk->queue == NULL)
		walk->queue = rp_displaced_queue_make(open, &walk->is_whole);
	MemoryContextSwitchTo(txn.change_context);
	while (walk->action == ACTION_NONE && rp_displaced_queue_take(walk->queue, &walk->last))
	{
		CHECK_FOR_INTERRUPTS();
		rp_owner_next();
		walk->has_advanced = true;
		walk->judged++;
		row_judge(walk, &txn, open, &walk->last);
		ResetPerTupleExprContext(open->estate);
		MemoryContextReset(txn.change_context);
	}
	MemoryContextSwitchTo(TopTransactionContext);
	rp_relation_close(open);
	rp_owner_end(&before);
	rp_returning_commit(&txn);
	MemoryContextSwitchTo(walk->context);
	return walk->action != ACTION_NONE;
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

/* Judge a row again a little later. */
static void
row_postpone(Walk *walk, const RpDisplacedRow *row)
{
	MemoryContext old = MemoryContextSwitchTo(walk->context);

	walk->busy_rows =
		lappend(walk->busy_rows, memcpy(palloc_object(RpKeyHash), &row->hash, sizeof(RpKeyHash)));
	MemoryContextSwitchTo(old);
}

/* Show the first of some missing parents (RpMissingParent *) as the reason for a displaced row. */
static void
parent_show(RpOpenRelation *open, const RpDisplacedRow *row, const List *parents)
{
	const RpMissingParent *parent = linitial(parents);
	RpDisplacer by = rp_missing_parent_describe(parent->key, &parent->value, row->has_stand_in);

	rp_displaced_set_by(open, row, &by);
}

/* The original of a stand-in comes back if it lacks other parents now. It may get a new one then.
 */
static void
stand_in_judge(Walk *walk, RpOpenRelation *open, const RpDisplacedRow *row,
			   const RpMissingParents *missing)
{
	RpLookup lookup = rp_row_find_optimistic(open, open->image, open->local);

	if (lookup == RP_LOOKUP_BUSY)
		row_postpone(walk, row);
	else if (lookup == RP_LOOKUP_ROW &&
			 rp_stand_in_is_current(open, open->local, open->image, missing))
		parent_show(open, row, missing->replaceable);
	else
		walk->action = ACTION_RETURN;
	ExecClearTuple(open->local);
}

/* Judge a row that has no greater rival in its table, and all parents outside a cycle. */
static void
winner_judge(Walk *walk, RpOpenRelation *open, const RpDisplacedRow *row,
			 const RpMissingParents *missing, bool has_rivals)
{
	RpDisplacer by;
	bool is_claimed = rp_claim_find_greater(open, row, &by);
	MemoryContext old;

	rp_claim_set(open, row, !is_claimed && missing->cyclic != NIL);
	if (is_claimed)
		rp_displaced_set_by(open, row, &by);
	else if (missing->cyclic == NIL)
		walk->action = ACTION_RETURN;
	else
	{
		parent_show(open, row, missing->cyclic);
		walk->action = has_rivals ? ACTION_ENFORCE : ACTION_NONE;
		old = MemoryContextSwitchTo(follow_context);
		judged_claims =
			lappend(judged_claims, memcpy(palloc_object(RpTableRow),
										  &(RpTableRow) {walk->relid, *row}, sizeof(RpTableRow)));
		MemoryContextSwitchTo(old);
	}
}

/* Judge the row in open->image by its rivals in the table, and pin the greater ones. */
static void
rivals_judge(Walk *walk, RpApplyTransaction *txn, RpOpenRelation *open, const RpDisplacedRow *row,
			 const RpMissingParents *missing)
{
	List *neighbours;
	RpNeighbour *greatest;
	RpVerdict verdict = rp_unique_judge_row(txn, open, open->image, &row->version, NULL, false,
											&neighbours, &greatest);
	const ListCell *cell;
	RpDisplacer by;

	rp_displaced_row_watch(open, row->hash, open->image, neighbours);
	foreach(cell, neighbours)
	{
		RpNeighbour *other = lfirst(cell);

		if (rp_slot_version_compare(&other->version, &row->version) >= 0)
			neighbour_pin(walk, open, other);
	}
	if (verdict == RP_BUSY)
		row_postpone(walk, row);
	else if (verdict == RP_STANDS && missing->outer == NIL)
		winner_judge(walk, open, row, missing, neighbours != NIL);
	else
		rp_claim_set(open, row, false);
	if (missing->outer != NIL)
		parent_show(open, row, missing->outer);
	else if (verdict == RP_DISPLACED)
	{
		by = rp_displacer_of(open, greatest->row, &greatest->version);
		rp_displaced_set_by(open, row, &by);
	}
	rp_neighbours_release(neighbours);
}

/* Judge one displaced row, and set walk->action. */
static void
row_judge(Walk *walk, RpApplyTransaction *txn, RpOpenRelation *open, RpDisplacedRow *row)
{
	RpMissingParents missing;

	rp_displaced_watch(walk->relid, row->hash, row->hash); /* even if its values fit no index */
	rp_displaced_read(open, row, open->image);
	missing = rp_missing_parents(open, open->image);
	rp_missing_parents_watch(walk->relid, row->hash, &missing);
	/* the log may have that parent already, although its commit is not visible yet */
	if (missing.is_coming)
		row_postpone(walk, row);
	if (row->has_stand_in)
		stand_in_judge(walk, open, row, &missing);
	else
		rivals_judge(walk, txn, open, row, &missing);
}

/*
 * End a walk over all rows: delete the pins that are no longer needed, and forget the table if it
 * has no displaced row left.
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
	rp_displaced_watches_complete(walk->relid, walk->judged);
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
			 !rp_error_is_pause(error->sqlerrcode) &&
			 strncmp(last, error->message, sizeof(last) - 1) != 0)
	{
		strlcpy(last, error->message, sizeof(last));
		EmitErrorReport();
	}
	FlushErrorState();
	rp_writing_abort();
}
