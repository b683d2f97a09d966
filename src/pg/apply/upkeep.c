/*
 * upkeep.c
 *	  The periodic work of the apply worker, done between transactions.
 *
 *	  settle	 check whether a change of conflict handlers is settled
 *	  schema	 start the builds of indexes and views, confirm closed tables, restore relaxed
 *				 constraints, and forget old commands
 *	  dropped	 delete the rows of our catalog tables that name dropped objects
 *	  forget	 drop what is stable from the indexes in memory, and prune the conflict history
 *	  workers	 end the parallel workers that are idle
 *	  report	 report the written rows to the server's statistics
 *
 * The worker wakes up when settling or reporting is due. Forgetting is done when the worker is
 * awake for another reason, in an idle worker every IDLE_WAIT_MS (apply.c). But indexes that
 * have spilled into files are checked every second, so that the files go soon after a member has
 * returned.
 *
 * Called by apply.c, outside of a transaction.
 */
#include "postgres.h"

#include "access/xact.h"
#include "apply/group/pool.h"
#include "apply/group/read_ahead.h"
#include "pgstat.h"
#include "utils/timestamp.h"

#include "apply/admissions.h"
#include "apply/write/column_values.h"
#include "apply/choose/ready.h"
#include "apply/upkeep.h"
#include "conflict/concurrent_rows.h"
#include "conflict/handlers_follow.h"
#include "conflict/history.h"
#include "conflict/key_set.h"
#include "conflict/siblings.h"
#include "conflict/unverified.h"
#include "conflict/void_steps.h"
#include "membership/origins.h"
#include "membership/release.h"
#include "node/progress/leadership.h"
#include "node/progress/progress.h"
#include "node/subjects/stats.h"
#include "schema/closure/confirm.h"
#include "schema/late_rows/relaxed.h"
#include "schema/late_rows/translate.h"
#include "schema/run/pending.h"
#include "schema/run/seen.h"
#include "support/monotonic.h"
#include "support/spill.h"
#include "tables/dropped.h"
#include "versions/key_index.h"
#include "versions/key_versions.h"
#include "versions/log_lookup.h"

#define CHECK_INTERVAL_MS 1000
#define FORGET_INTERVAL_MS 60000
/* A sweep reads all that is kept. The pause after it is at least so many times as long. */
#define SWEEP_PAUSE_FACTOR 20

static void dropped_forget(RpNode *node);
static void handlers_settle(RpNode *node);
static void schema_upkeep(RpNode *node);
static void sets_sweep(RpNode *node, const uint64 *stable, int n);
static void forget(RpNode *node);
static void indexes_drop_stable(RpNode *node);
static void former_members_upkeep(RpNode *node);
static void stats_report(void);

void
rp_apply_upkeep(RpNode *node)
{
	Assert(!IsTransactionOrTransactionBlock());
	rp_admissions_upkeep(node);
	if (rp_apply_rewinds)
		return; /* the join worker has the tables */
	handlers_settle(node);
	schema_upkeep(node);
	rp_unverified_add_unread();
	dropped_forget(node);
	forget(node);
	former_members_upkeep(node);
	rp_pool_upkeep();
	rp_read_ahead_upkeep();
	rp_log_lookup_upkeep();
	rp_key_versions_upkeep();
	stats_report();
}

/* Free what former members no longer need, after each change of the membership. */
static void
former_members_upkeep(RpNode *node)
{
	static uint64 finished = 0; /* the generation in which nothing was left to do */
	static int64 next_us = 0;
	uint64 generation = node->loaded_generation;

	if (generation == finished)
		return;
	if (rp_monotonic_us() >= next_us)
	{
		bool again = rp_origins_drop_unused(node);

		again |= rp_column_values_are_owed() || rp_release_follow(node);
		if (!again)
			finished = generation;
		next_us = rp_monotonic_us() + CHECK_INTERVAL_MS * INT64CONST(1000);
	}
	rp_apply_wake_by(next_us);
}

/* Continue schema changes that are not complete. */
static void
schema_upkeep(RpNode *node)
{
	int64 translate_us =
		rp_translate_upkeep(!rp_column_values_are_owed() && !rp_handlers_unsettled(node));
	int64 due_us = rp_pending_upkeep(node);
	int64 closures_us = rp_closures_upkeep(node);

	rp_relaxed_upkeep(translate_us != 0);
	if (!rp_may_have_voids(node)) /* void commands must not push others out */
		rp_commands_upkeep(node);
	if (closures_us != 0)
		rp_apply_wake_by(closures_us);
	if (translate_us != 0)
		rp_apply_wake_by(translate_us);
	if (due_us != 0)
		rp_apply_wake_by(due_us);
}

/* After a relation has changed, check for dropped objects, at most once in CHECK_INTERVAL_MS. */
static void
dropped_forget(RpNode *node)
{
	static int64 next_us = 0;
	static bool due = false;

	due |= rp_dropped_may_exist();
	if (due && rp_monotonic_us() >= next_us)
	{
		StartTransactionCommand();
		rp_dropped_forget();
		due = rp_merges_retire(node);
		CommitTransactionCommand();
		next_us = rp_monotonic_us() + CHECK_INTERVAL_MS * INT64CONST(1000);
		due |= rp_dropped_may_exist();
	}
	if (due)
		rp_apply_wake_by(next_us);
}

/*
 * Check changes of conflict handlers every CHECK_INTERVAL_MS while one is not settled, or concerns
 * a table that may yet be created here.
 */
static void
handlers_settle(RpNode *node)
{
	static int64 next_us = 0;
	static bool some_lack_table = true; /* not known yet */

	/* a relay has no tables, and gets none */
	if (!rp_handlers_unsettled(node) && (!some_lack_table || rp_node_is_relay(node)))
		return;
	if (rp_monotonic_us() >= next_us)
	{
		StartTransactionCommand();
		some_lack_table = rp_handlers_settle(node);
		CommitTransactionCommand();
		next_us = rp_monotonic_us() + CHECK_INTERVAL_MS * INT64CONST(1000);
	}
	rp_apply_wake_by(next_us);
}

/* Drop what is stable from the key sets. */
static void
sets_sweep(RpNode *node, const uint64 *stable, int n)
{
	P2pVector vector;

	p2p_vector_clear(&vector);
	for (int slot = 0; slot < n; slot++)
		p2p_vector_set(&vector, &node->members[slot].origin, stable[slot]);
	StartTransactionCommand();
	rp_keysets_sweep(&vector);
	CommitTransactionCommand();
}

/* Drop what is no longer needed, if that is due. */
static void
forget(RpNode *node)
{
	static int64 forget_us = 0;
	static int64 sweep_us = 0;
	int64 now = rp_monotonic_us();
	bool is_due = now >= forget_us;

	if ((is_due || rp_spill_file_bytes() > 0) && now >= sweep_us)
	{
		indexes_drop_stable(node);
		sweep_us = now + Max((rp_monotonic_us() - now) * SWEEP_PAUSE_FACTOR,
							 CHECK_INTERVAL_MS * INT64CONST(1000));
	}
	if (is_due)
	{
		forget_us = now + FORGET_INTERVAL_MS * INT64CONST(1000);
		rp_concurrent_rows_sweep();
		StartTransactionCommand();
		rp_conflict_prune();
		rp_void_steps_prune(node);
		CommitTransactionCommand();
	}
	if (pg_atomic_read_u64(&node->stats->spilled_bytes) != rp_spill_file_bytes())
		pg_atomic_write_u64(&node->stats->spilled_bytes, rp_spill_file_bytes());
	if (rp_spill_file_bytes() > 0)
		rp_apply_wake_by(sweep_us);
}

/* Drop what is stable from all indexes, if more is stable than the last time. */
static void
indexes_drop_stable(RpNode *node)
{
	static uint64 swept[RP_MAX_MEMBERS];
	uint64 stable[RP_MAX_MEMBERS];
	int n = node->nmembers;

	LWLockAcquire(&node->progress->lock, LW_SHARED);
	for (int slot = 0; slot < n; slot++)
		stable[slot] = rp_droppable_seq(node, slot);
	LWLockRelease(&node->progress->lock);
	if (memcmp(stable, swept, sizeof(uint64) * n) != 0 && !rp_handlers_unsettled(node) &&
		!rp_column_values_are_owed())
	{
		rp_concurrent_rows_drop_stable(stable, n);
		rp_keyindex_sweep(stable, n);
		sets_sweep(node, stable, n);
		rp_siblings_sweep();
		memcpy(swept, stable, sizeof(uint64) * n);
	}
}

/*
 * Report the written rows to the server's statistics, which autovacuum uses. The server limits this
 * to once a second; the worker wakes up to report the rest.
 */
static void
stats_report(void)
{
	static int64 due_us = 0;
	bool due = due_us != 0 && rp_monotonic_us() >= due_us;
	long again_ms = pgstat_report_stat(due);

	if (again_ms <= 0)
		due_us = 0;
	else if (due_us == 0 || due)
		due_us = rp_monotonic_us() + again_ms * INT64CONST(1000);
	if (due_us != 0)
		rp_apply_wake_by(due_us);
}
