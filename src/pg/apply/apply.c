/*
 * apply.c
 *	  The apply worker: decides which transaction is applied next, and what happens if it fails.
 *
 * One worker for each database serves all origins, each for one time slice. It takes the next
 * transaction of an origin once everything that the transaction depends on is applied. commit.c
 * then applies it, perhaps together with others, in one local transaction. While many transactions
 * are waiting, backlog.c applies the simple ones, with parallel workers. large.c gives a large
 * transaction to a parallel worker, and its origin has no time slices until that has ended.
 *
 * Each origin has a state, which the view stat_lag shows:
 *
 *	  idle -> applying -> idle
 *	  idle -> waiting   its next transaction depends on a transaction that is not applied yet, or
 *						has met a local one that capture has not read. Apply holds locks, so it
 *						waits for capture only briefly at a time (commit.c)
 *	  idle -> held      the stamp of its next transaction is too far ahead of group time
 *	  idle -> paused    by pause_apply()
 *	  applying -> blocked  a client holds a lock that the transaction needs. Apply waits only
 *						   briefly at a time (commit.c), and serves other origins in between. For
 *						   a table it queues only once behind a client (query/old_blockers.c)
 *	  applying -> error its transaction failed. It is retried with a growing delay, and
 *	                    listed in failed_changes (failed_changes.c). A timeout in code of a table's
 *	                    owner is a failure, too (overdue.c)
 *
 * An origin that cannot continue delays only the transactions of other origins that depend on its
 * own transactions.
 *
 * The launcher starts this worker (node/lifecycle/launcher.c).
 */
#include "postgres.h"

#include "access/xact.h"
#include "p2p_pace.h"

#include "apply/group/backlog.h"
#include "miscadmin.h"
#include "pgstat.h"
#include "storage/ipc.h"
#include "utils/builtins.h"
#include "utils/memutils.h"

#include "apply/group/activity.h"
#include "apply/write/column_values.h"
#include "apply/group/commit.h"
#include "apply/fail/failed_changes.h"
#include "apply/free_slots.h"
#include "apply/group/large.h"
#include "apply/write/notifications.h"
#include "apply/fail/overdue.h"
#include "apply/orphan_search.h"
#include "apply/start.h"
#include "apply/upkeep.h"
#include "conflict/displaced_follow.h"
#include "conflict/handlers.h"
#include "conflict/key_set.h"
#include "conflict/tracked_follow.h"
#include "membership/evict.h"
#include "membership/members.h"
#include "node/progress/acks.h"
#include "node/progress/apply_status.h"
#include "node/progress/progress.h"
#include "node/progress/sync_state.h"
#include "node/subjects/schema_state.h"
#include "node/workers/worker.h"
#include "query/old_blockers.h"
#include "rights/actor.h"
#include "rows/key_notes.h"
#include "rows/row.h"
#include "rows/row_decode.h"
#include "rows/triggers.h"
#include "schema/late_rows/relax.h"
#include "schema/late_rows/translate.h"
#include "schema/run/pending.h"
#include "schema/run/receive.h"
#include "support/attempt.h"
#include "support/error_text.h"
#include "support/monotonic.h"
#include "support/settings.h"
#include "support/time_limit.h"
#include "support/wait.h"
#include "tables/replicated.h"
#include "versions/key_index.h"
#include "versions/xid_versions.h"
#include "versions/key_versions.h"
#include "wal/barrier.h"

#define SLICE_TRANSACTIONS 100 /* of one origin, in one time slice */
#define RETRY_FIRST_MS 100
#define RETRY_LAST_MS 30000
/* The longest delay while a temporary object or unlogged rows prevent a schema change. */
#define RETRY_KNOWN_CAUSE_MS 2000
#define GATHER_MS 4 /* see transactions_gather() */
#define IDLE_WAIT_MS 10000
/* Delay before apply retries a transaction that a client's lock has blocked. */
#define BLOCKED_RETRY_MS 20
/* The longest pause between two waits for an old transaction that has such a lock. */
#define OLD_BLOCKER_RETRY_MS 500
/*
 * If no blocker is found for this long, assume that code of an owner has raised the lock error.
 */
#define BLOCKED_BY_NOBODY_US 10000000
/* Minimum time between two wake-ups of the launcher, which identifies the blocker. */
#define BLOCKED_NEWS_US 1000000
#define FINALIZE_INTERVAL_MS 1000
/*
 * Time between two requests to make our commits durable. Each one costs a flush to the disk, and
 * acknowledgements are not that urgent.
 */
#define PUBLISH_INTERVAL_US 100000

static RpNode *node;                /* the node that this worker serves */
static MemoryContext step_context;  /* reset after each call of apply_next() */
static uint64 known_generation = 0; /* generation of the catalog when members were last read */
static XLogRecPtr last_commit = InvalidXLogRecPtr; /* not published to capture yet */
static P2pPace pace;                               /* of the applied transactions */
static RpCommit commit;                            /* the current local transaction */

/*
 * By slot: for how long backlog.c has served other origins since the last time slice of this one.
 */
static int64 owed_us[RP_MAX_MEMBERS];

static void commits_publish(void);
static void notifications_deliver(void);
static void listening_set(void);
static void settings_refresh(void);
static void members_refresh(void);
static bool origin_apply_ready(int slot);
static bool old_blockers_are_gone(int slot);
static int apply_next(int slot);
static void backlog_serve(RpApplyOrigin *origin);
static void commit_follow(void);
static void attempt_failed(void);
static bool transaction_blocked(int slot);
static void transaction_postponed(int slot);
static bool transaction_failed(int slot, bool overdue);
static void state_set(int slot, RpApplyState state, uint64 next_seq, P2pStamp next_stamp);
static void deps_note(int slot, uint64 seq, const P2pVector *deps);
static void evictions_finalize(void);
static bool follow_up(void);

/*
 * Sleep although more transactions arrive, if they are frequent and their commits wait until they
 * are stored here. Their origin then collects none for a batch. Applying each one alone would take
 * processor and disk from the next acknowledgement.
 */
static void
transactions_gather(void)
{
	if (rp_acks_any_wanted(node) && !rp_acks_wanted(node, RP_ACK_APPLIED) &&
		p2p_pace_rate(&pace, rp_monotonic_us()) > P2P_PACE_QUIET)
		(void) WaitLatch(NULL, WL_TIMEOUT | WL_EXIT_ON_PM_DEATH, Min(GATHER_MS, rp_batch_delay_ms),
						 rp_wait_event(RP_WAIT_APPLY_MAIN));
}

/* Run the apply worker. Does not return. */
void
rp_apply_main(Datum dboid)
{
	node = rp_worker_open(dboid, RP_WORKER_APPLY);
	step_context = AllocSetContextCreate(TopMemoryContext, "replp2p apply", ALLOCSET_DEFAULT_SIZES);
	rp_apply_report_active(false);
	rp_overdue_watch(&commit);
	rp_owners_keep_session_user();
	rp_notes_are_wanted = true;
	rp_apply_wait_until_ready(node);
	rp_apply_free_slots(node);
	members_refresh();
	rp_apply_rewinds = rp_node_status(node) == RP_NODE_REWINDING;
	rp_apply_load(node);

	for (;;)
	{
		bool progress = false;
		long timeout = IDLE_WAIT_MS;

		rp_worker_check(node, RP_WORKER_APPLY);
		settings_refresh();
		members_refresh();
		if (rp_node_status(node) == RP_NODE_EVICTED)
			proc_exit(0); /* an evicted node applies nothing any more */
		if (rp_apply_rewinds && rp_node_status(node) == RP_NODE_ACTIVE)
			rp_worker_exit_for_restart(node, RP_WORKER_APPLY);
		rp_apply_wake_reset();
		for (int slot = 1; slot < node->nmembers; slot++)
			progress |= origin_apply_ready(slot);
		progress |= rp_large_follow(&last_commit);
		listening_set();
		progress |= !rp_apply_rewinds && follow_up();
		evictions_finalize();
		rp_apply_upkeep(node);
		notifications_deliver();
		if (progress)
			continue;
		rp_apply_report_active(false);
		commits_publish();
		transactions_gather();
		if (rp_apply_wake_us() != 0)
			timeout = Min(timeout, rp_timeout_ms(rp_apply_wake_us() - rp_monotonic_us()));
		rp_worker_wait(node, RP_WORKER_APPLY, Max(timeout, 1));
	}
}

/*
 * Ask capture to flush and read our asynchronous commits, so that the applied transactions are
 * acknowledged soon. Acts at most once in PUBLISH_INTERVAL_US. If called earlier, it schedules a
 * wake-up for the end of that interval.
 */
static void
commits_publish(void)
{
	static int64 due_us = 0;

	if (last_commit == InvalidXLogRecPtr)
		return;
	if (rp_monotonic_us() < due_us && !rp_acks_wanted(node, RP_ACK_APPLIED))
	{
		rp_apply_wake_by(due_us);
		return;
	}
	rp_commit_publish(node, last_commit);
	if (rp_acks_wanted(node, RP_ACK_APPLIED))
		rp_worker_wake(node, RP_WORKER_CAPTURE); /* it may be sleeping to collect commits */
	last_commit = InvalidXLogRecPtr;
	due_us = rp_monotonic_us() + PUBLISH_INTERVAL_US;
}

/* The delivery can wait for a client, which can wait for our acknowledgement. So that is first. */
static void
notifications_deliver(void)
{
	while (rp_notifications_are_due())
	{
		commits_publish();
		rp_notifications_deliver();
	}
}

/*
 * Publish whether local transactions can leave work for us. If so, capture wakes us after them.
 * Call this before follow_up(), which then finds everything that capture published earlier.
 */
static void
listening_set(void)
{
	uint32 listens = node->progress->displaced != RP_DISPLACED_NONE || rp_handlers_in_use() ||
					 rp_handlers_unsettled(node);

	if (pg_atomic_read_u32(&node->progress->apply_listens) == listens)
		return;
	pg_atomic_write_u32(&node->progress->apply_listens, listens);
	pg_memory_barrier();
}

/* Functions of users can read the settings of the database. Only a new process gets new ones. */
static void
settings_refresh(void)
{
	if (!node->schema->has_new_settings)
		return;
	node->schema->has_new_settings = false;
	rp_worker_exit_for_restart(node, RP_WORKER_APPLY);
}

/*
 * Follow changes of the members: new ones, pauses and accepted stamps. A committed change applies
 * to the next transaction, even if gossip has not loaded it yet.
 */
static void
members_refresh(void)
{
	uint64 generation;
	int nmembers;

	if (pg_atomic_read_u64(&node->wanted_generation) > node->loaded_generation)
	{
		StartTransactionCommand();
		(void) rp_members_load(node);
		CommitTransactionCommand();
	}
	if (node->loaded_generation == known_generation)
		return;
	LWLockAcquire(&node->lock, LW_SHARED);
	generation = node->loaded_generation;
	nmembers = node->nmembers;
	LWLockRelease(&node->lock);
	if (node->is_releasing)
		rp_worker_exit_for_restart(node, RP_WORKER_APPLY); /* see free_slots.c */
	known_generation = generation;
	pg_atomic_write_u32(&node->apply_generation, (uint32) generation);
	ConditionVariableBroadcast(&node->progress->applied_cv);
	for (int slot = 1; slot < nmembers; slot++)
	{
		rp_old_blockers_forget(RP_TASK_APPLY, slot);
		if (rp_apply_origins[slot].retry.due_us != 0)
			/* at once: this may be retry_failed() or skip_failed() */
			rp_apply_origins[slot].retry.due_us = 1;
		if (rp_apply_origins[slot].stream || node->members[slot].status == RP_MEMBER_FREE)
			continue;
		rp_apply_origins[slot].slot = slot;
		rp_apply_origins[slot].stream = rp_stream_create(node, slot);
		rp_apply_origins[slot].applied_seq = rp_origin_progress(node, slot).applied_seq;
	}
}

/*
 * Apply what one origin has ready, up to SLICE_TRANSACTIONS, or for the time that it is owed.
 * Return whether anything was done.
 */
static bool
origin_apply_ready(int slot)
{
	int64 until_us = owed_us[slot] > 0 ? rp_monotonic_us() + owed_us[slot] : 0;
	int done = 0;
	int n;

	owed_us[slot] = 0;
	if (rp_apply_origins[slot].stream == NULL || rp_apply_origins[slot].is_with_worker)
		return false;
	if (rp_apply_origins[slot].retry.due_us != 0)
	{
		if (rp_monotonic_us() < rp_apply_origins[slot].retry.due_us &&
			pg_atomic_exchange_u32(&node->leadership->urges_apply, 0) == 0)
		{
			rp_apply_wake_by(rp_apply_origins[slot].retry.due_us);
			return false;
		}
		if (!old_blockers_are_gone(slot))
			return false;
		rp_apply_origins[slot].retry.due_us = 0;
	}
	while ((done < SLICE_TRANSACTIONS || rp_monotonic_us() < until_us) &&
		   (n = apply_next(slot)) > 0)
	{
		done += n;
		notifications_deliver();
		rp_worker_check(node, RP_WORKER_APPLY);
		settings_refresh();
		members_refresh();
	}
	if (done > 0)
		p2p_pace_note(&pace, rp_monotonic_us(), done);
	return done > 0;
}

/* Callback of rp_attempt_any(). */
static void
old_blockers_await(void *slot)
{
	rp_old_blockers_await(RP_TASK_APPLY, *(int *) slot);
}

/*
 * Wait briefly for the transactions that had a strong lock when the last attempt gave up on it.
 * Return whether they have ended. If not, schedule the next wait.
 */
static bool
old_blockers_are_gone(int slot)
{
	RpBackoff *retry = &rp_apply_origins[slot].retry;
	RpOriginStatus status = node->applying->origins[slot];
	MemoryContext caller = CurrentMemoryContext;
	bool are_gone;

	if (!rp_old_blockers_remain(RP_TASK_APPLY, slot))
		return true;
	/* the launcher identifies the blocker only in this state */
	state_set(slot, RP_APPLY_APPLYING, status.next_seq, status.next_stamp);
	StartTransactionCommand();
	rp_waits_limit(RP_LOCK_TIMEOUT_MS, 0);
	are_gone = rp_attempt_any(old_blockers_await, &slot) == NULL;
	rp_waits_limit(0, 0);
	CommitTransactionCommand();
	MemoryContextSwitchTo(caller);
	state_set(slot, RP_APPLY_BLOCKED, status.next_seq, status.next_stamp);
	if (!are_gone)
	{
		int pause_ms = Min(Max(retry->delay_ms, BLOCKED_RETRY_MS), OLD_BLOCKER_RETRY_MS);

		retry->due_us = rp_monotonic_us() + pause_ms * INT64CONST(1000);
		rp_apply_wake_by(retry->due_us);
	}
	return are_gone;
}

/*
 * Apply the next transaction of an origin, if it is here and may be applied, and perhaps some that
 * follow. Return how many were applied, or are to be retried at once in another way; 0 if there is
 * nothing to do for this origin now.
 */
static int
apply_next(int slot)
{
	MemoryContext old = MemoryContextSwitchTo(step_context);
	RpApplyOrigin *origin = &rp_apply_origins[slot];
	ErrorContextCallback callback = {error_context_stack, rp_commit_error_context, NULL};
	volatile int done = 0;

	error_context_stack = &callback;
	rp_commit_begin(&commit, origin);
	PG_TRY();
	{
		P2pBegin begin = {0};
		const P2pVector *deps;
		RpApplyState state;

		if (!rp_apply_next_is_ready(origin, origin->applied_seq, &begin, &deps, &state))
		{
			state_set(slot, state, begin.seq, begin.stamp);
			if (state == RP_APPLY_WAITING)
				deps_note(slot, begin.seq, deps);
		}
		else if (rp_large_offer(origin, &begin, deps))
			state_set(slot, RP_APPLY_APPLYING, begin.seq, begin.stamp);
		else if (rp_backlog_exists(origin))
		{
			state_set(slot, RP_APPLY_APPLYING, begin.seq, begin.stamp);
			backlog_serve(origin);
			done = SLICE_TRANSACTIONS;
		}
		else
		{
			state_set(slot, RP_APPLY_APPLYING, begin.seq, begin.stamp);
			rp_commit_apply(&commit, &begin, deps);
			commit_follow();
			done = commit.n;
			origin->retry.delay_ms = 0;
			origin->capture_lsn = InvalidXLogRecPtr;
			rp_failure_forget(slot);
		}
	}
	PG_CATCH();
	{
		bool overdue = rp_overdue_caught();

		MemoryContextSwitchTo(step_context);
		if (rp_commit_is_attempt(&commit))
		{
			if (overdue && !commit.txn.storing_run)
				rp_overdue_note();
			done = Max(commit.n, 1);
			attempt_failed();
		}
		else if (transaction_failed(slot, overdue))
			done = 1;
	}
	PG_END_TRY();
	Assert(!IsTransactionOrTransactionBlock());
	error_context_stack = callback.previous;
	MemoryContextSwitchTo(old);
	MemoryContextReset(step_context);
	return done;
}

/* Apply one round of a backlog. The origins that cannot take part get as much time afterwards. */
static void
backlog_serve(RpApplyOrigin *origin)
{
	int64 began_us = rp_monotonic_us();

	rp_backlog_apply(origin, &last_commit);
	for (int slot = 1; slot < node->nmembers; slot++)
	{
		if (slot != origin->slot && !rp_backlog_exists(&rp_apply_origins[slot]))
			owed_us[slot] = Max(owed_us[slot], rp_monotonic_us() - began_us);
	}
}

/*
 * Publish the state of an origin, if it has changed, and the next transaction to apply. The next
 * transaction is not updated while the state stays "applying": readers can derive it from the last
 * applied one. The worker is "active" from the first "applying" until it sleeps.
 */
static void
state_set(int slot, RpApplyState state, uint64 next_seq, P2pStamp next_stamp)
{
	RpOriginStatus *status = &node->applying->origins[slot];

	if (state == RP_APPLY_APPLYING)
		rp_apply_report_active(true);
	if (status->state == state && (state == RP_APPLY_APPLYING || status->next_seq == next_seq))
		return;
	LWLockAcquire(&node->applying->lock, LW_EXCLUSIVE);
	status->state = state;
	status->next_seq = next_seq;
	status->next_stamp = next_stamp;
	LWLockRelease(&node->applying->lock);
}

/* Do what the last commit has left to the main loop. */
static void
commit_follow(void)
{
	last_commit = XactLastCommitEnd;

	if (commit.txn.membership_changed)
	{
		StartTransactionCommand();
		(void) rp_members_load(node);
		CommitTransactionCommand();
		rp_worker_wake(node, RP_WORKER_GOSSIP);
	}
}

/*
 * Do the work that remote and local changes have left for the time between transactions. Return
 * whether anything was done. The work waits for a client's lock, or for capture, only briefly.
 * After a timeout it is retried later, and changes of other nodes are applied meanwhile.
 */
static bool
follow_up(void)
{
	bool done;
	int64 due_us[2];

	rp_waits_limit(RP_LOCK_TIMEOUT_MS, RP_CAPTURE_TIMEOUT_MS);
	done = rp_displaced_follow_up(node);
	due_us[0] = rp_displaced_due_us();
	done |= rp_tracked_follow_up(node);
	due_us[1] = rp_tracked_due_us();
	done |= !rp_may_have_voids(node) && rp_column_values_follow_up(node);
	done |= rp_orphan_search_follow_up(node);
	rp_waits_limit(0, 0);
	if (done)
		last_commit = XactLastCommitEnd;
	for (size_t i = 0; i < lengthof(due_us); i++)
	{
		if (due_us[i] != 0)
			rp_apply_wake_by(due_us[i]);
	}
	return done;
}

/*
 * Roll back an attempt, to be retried in another way. A real error will appear again in the retry.
 */
static void
attempt_failed(void)
{
	ErrorData *error = CopyErrorData();

	if (error->elevel >= FATAL || ProcDiePending)
		PG_RE_THROW();
	ereport(DEBUG1, errmsg_internal("will retry %d transactions %s: %s", commit.n,
									commit.early ? "when they are complete" : "in smaller commits",
									error->message));
	FlushErrorState();
	rp_commit_give_up(&commit);
	FreeErrorData(error);
}

/*
 * Handle a transaction that could not get a lock: roll it back, schedule its retry, and return
 * true. Return false if the blocked change is a schema change, or if no blocker is found. The
 * caller then treats the error as a failure, so that failed_changes shows it.
 */
static bool
transaction_blocked(int slot)
{
	static int64 told_us = 0;
	RpApplyOrigin *origin = &rp_apply_origins[slot];
	RpOriginStatus *applying = &node->applying->origins[slot];
	RpStreamChange change;
	bool known = rp_stream_change(origin->stream, &change);
	const char *table =
		!known || rp_overdue_is_command(&change)
			? ""
			: quote_qualified_identifier(change.relation->schema, change.relation->name);
	int64 now_us = rp_monotonic_us();
	bool fails;

	LWLockAcquire(&node->applying->lock, LW_EXCLUSIVE);
	if (applying->blocked_us == 0)
	{
		applying->blocked_us = now_us;
		memset(&applying->blocker, 0, sizeof(RpBlocker));
	}
	strlcpy(applying->blocked_table, table, sizeof(applying->blocked_table));
	fails = (known && rp_overdue_is_command(&change)) ||
			now_us - Max(applying->blocked_us, applying->blocker.seen_us) > BLOCKED_BY_NOBODY_US;
	fails &= !rp_large_is_open(); /* its worker may have the lock, and needs no operator */
	if (!fails)
		applying->state = RP_APPLY_BLOCKED;
	LWLockRelease(&node->applying->lock);
	if (now_us - told_us >= BLOCKED_NEWS_US)
	{
		rp_launcher_wake();
		told_us = now_us;
	}
	if (fails)
		return false;
	FlushErrorState();
	rp_commit_undo(&commit);
	origin->retry.due_us = now_us + BLOCKED_RETRY_MS * INT64CONST(1000);
	rp_apply_wake_by(origin->retry.due_us);
	return true;
}

/*
 * Roll back a transaction that has timed out while waiting for capture. Retry it when capture has
 * caught up.
 */
static void
transaction_postponed(int slot)
{
	RpApplyOrigin *origin = &rp_apply_origins[slot];

	FlushErrorState();
	rp_commit_undo(&commit);
	origin->capture_lsn = rp_barrier_insert();
	rp_apply_wake_by(rp_monotonic_us());
	/* the next attempt has a longer timeout, and begins when capture has read the barrier */
	rp_backoff_extend(&origin->retry, RETRY_FIRST_MS);
	rp_backoff_fail(&origin->retry, RETRY_FIRST_MS, RETRY_LAST_MS);
	origin->retry.due_us = 0;
}

/* Roll back a transaction that an earlier change has made fail. Its retry fails at that change. */
static void
transaction_locate(RpApplyOrigin *origin, bool overdue)
{
	if (rp_overdue_is_late())
		rp_overdue_note_late(overdue);
	else
		origin->suspect_seq = commit.seq;
	FlushErrorState();
	rp_commit_undo(&commit);
}

/*
 * Roll back a transaction that failed, and schedule its retry. The error is logged once, until its
 * text changes; deadlocks and serialization failures are not logged. Return whether to retry it at
 * once.
 */
static bool
transaction_failed(int slot, bool overdue)
{
	RpOriginStatus *applying = &node->applying->origins[slot];
	RpApplyOrigin *origin = &rp_apply_origins[slot];
	ErrorData *error = CopyErrorData();
	RpFailure *failure;
	P2pVector deps = commit.txn.deps ? *commit.txn.deps : (P2pVector) {0};
	bool deadlock = error->sqlerrcode == ERRCODE_T_R_DEADLOCK_DETECTED ||
					error->sqlerrcode == ERRCODE_T_R_SERIALIZATION_FAILURE;
	Oid relation;
	AttrNumber column;
	bool relaxable = rp_row_null_refused(error->sqlerrcode, &relation, &column);
	bool news;
	bool has_known_cause;
	char *message;
	char *hint;

	if (error->elevel >= FATAL || ProcDiePending)
		PG_RE_THROW();
	(void) rp_old_blockers_note(RP_TASK_APPLY, slot, error);
	if (rp_old_blockers_were_none())
	{
		FlushErrorState();
		rp_commit_undo(&commit);
		MemoryContextSwitchTo(step_context);
		FreeErrorData(error);
		return true;
	}
	if (error->sqlerrcode == ERRCODE_LOCK_NOT_AVAILABLE && transaction_blocked(slot))
	{
		if (rp_old_blockers_remain(RP_TASK_APPLY, slot))
			rp_pending_yield(slot); /* TRUNCATE does not wait for the build of an index */
		FreeErrorData(error);
		return false;
	}
	if (error->sqlerrcode == RP_CAPTURE_IS_LATE)
	{
		transaction_postponed(slot);
		FreeErrorData(error);
		return false;
	}
	if (error->sqlerrcode == RP_LOG_IS_LONG)
	{
		FlushErrorState();
		rp_commit_undo(&commit);
		rp_apply_wake_by(rp_monotonic_us()); /* after the other origins have had their turn */
		FreeErrorData(error);
		return false;
	}
	/* an operator may mend a table. But deadlocks are frequent, and reading the logs again is slow
	 */
	if (!deadlock && error->sqlerrcode != ERRCODE_LOCK_NOT_AVAILABLE)
		rp_key_versions_invalidate();
	if (rp_overdue_is_misplaced() || rp_overdue_is_late())
	{
		transaction_locate(origin, overdue);
		FreeErrorData(error);
		return true;
	}
	if (overdue)
		rp_overdue_explain(error, origin->stream);
	news = strncmp(applying->error.message, error->message, RP_ERROR_TEXT_SIZE - 1) != 0;
	if (news && !deadlock && !overdue && !relaxable)
		EmitErrorReport();
	FlushErrorState();
	if (news && overdue)
		ThrowErrorData(error); /* a warning */
	failure = rp_failure_note(origin->stream, origin->applied_seq + 1, error);
	rp_commit_undo(&commit);
	MemoryContextSwitchTo(step_context);
	if (relaxable && rp_relax_for_row(relation, column, &commit.txn.slot_version, &deps))
	{
		FreeErrorData(error);
		return true;
	}
	if (news && relaxable)
	{
		error->elevel = WARNING;
		ThrowErrorData(error);
	}
	has_known_cause = rp_schema_failure_handle(error);
	rp_failure_store(slot, failure);
	rp_overdue_forget();

	rp_backoff_fail(&origin->retry, RETRY_FIRST_MS,
					has_known_cause ? RETRY_KNOWN_CAUSE_MS : RETRY_LAST_MS);
	if (deadlock)
		rp_backoff_set(&origin->retry, 1);
	if (overdue)
		rp_backoff_extend(&origin->retry, rp_time_limit_retry_ms());
	rp_apply_wake_by(origin->retry.due_us);
	message = rp_text_valid(error->message);
	hint = has_known_cause ? rp_text_valid(error->hint) : NULL;
	LWLockAcquire(&node->applying->lock, LW_EXCLUSIVE);
	applying->state = RP_APPLY_ERROR;
	rp_error_set(&applying->error, message, hint, rp_error_quotes_rows(error->sqlerrcode));
	applying->errors++;
	if (!deadlock && error->sqlerrcode != ERRCODE_LOCK_NOT_AVAILABLE)
		applying->blocked_us = 0; /* an earlier attempt may have waited for a lock */
	LWLockRelease(&node->applying->lock);
	FreeErrorData(error);
	return false;
}

/*
 * Remember the deps of the next transaction of an evicted member. They may never be applied here,
 * and evictions_finalize() has to know that.
 */
static void
deps_note(int slot, uint64 seq, const P2pVector *deps)
{
	RpApplyOrigin *origin = &rp_apply_origins[slot];

	if (node->members[slot].status != RP_MEMBER_EVICTED)
		return;
	if (origin->deps == NULL)
		origin->deps = MemoryContextAlloc(TopMemoryContext, sizeof(P2pVector));
	*origin->deps = *deps;
	origin->deps_seq = seq;
}

/*
 * If members are evicted, check whether all their transactions that can ever be applied are
 * applied.
 */
static void
evictions_finalize(void)
{
	uint64 applied[RP_MAX_MEMBERS];
	const P2pVector *deps[RP_MAX_MEMBERS];

	if (!node->any_evicted || node->final_generation == known_generation)
		return;
	for (int slot = 0; slot < RP_MAX_MEMBERS; slot++)
	{
		const RpApplyOrigin *origin = &rp_apply_origins[slot];

		applied[slot] = origin->applied_seq;
		deps[slot] = origin->deps_seq == origin->applied_seq + 1 ? origin->deps : NULL;
	}
	if (!rp_evictions_finalize(node, applied, deps))
	{
		commits_publish(); /* they count as applied once capture has read them */
		rp_apply_wake_by(rp_monotonic_us() + FINALIZE_INTERVAL_MS * INT64CONST(1000));
	}
}
