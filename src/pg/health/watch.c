/*
 * watch.c
 *	  The health worker: runs the checks every few seconds, to inform the other members and to track
 *	  how long problems last.
 *
 * It puts what it finds into shared memory. Gossip sends that to the other members with the state
 * of this node, so that health() on any node answers for all (membership/member_states.c). health()
 * on this node runs the checks itself, but a single run cannot tell everything:
 *
 * - since when something is wrong: the first run that has found it knows that;
 * - how long a commit has been waiting for capture: a commit does not record its time, because that
 *   would slow it down. So the worker records the latest commit at each run;
 * - how many conflicts there were within the last hour;
 * - since when transactions are missing that other members have. Their time is known only when they
 *   arrive.
 *
 * Between two runs, the worker publishes the marks of sequences (sequences/mark_timer.c), and
 * passes sequences to the leader and back (leader/ids_work.c).
 *
 * The worker holds no lock while it waits, and waits at most a second for a table lock. It uses at
 * most one hundredth of a processor: if there are so many tables that a run takes long, it runs
 * less often.
 */
#include "postgres.h"

#include "access/xact.h"
#include "miscadmin.h"
#include "pgstat.h"
#include "utils/guc.h"
#include "utils/memutils.h"
#include "utils/snapmgr.h"

#include "feeds/worker.h"
#include "guard/cron.h"
#include "health/check_password.h"
#include "health/check_profile.h"
#include "health/check_schemas.h"
#include "health/check_subscriptions.h"
#include "health/checks.h"
#include "health/filler.h"
#include "health/lasting.h"
#include "leader/ids_work.h"
#include "membership/log_limit.h"
#include "membership/sent_position.h"
#include "node/progress/leadership.h"
#include "node/progress/progress.h"
#include "node/status/faults.h"
#include "node/subjects/conflict_counts.h"
#include "node/subjects/health_state.h"
#include "node/workers/worker.h"
#include "placement/restored.h"
#include "placement/worker.h"
#include "rejoin/automatic.h"
#include "rejoin/restore.h"
#include "sequences/mark_timer.h"
#include "support/monotonic.h"

/* Time between two runs: if all is well, and while something is wrong. */
#define CALM_MS 5000
#define ALERT_MS 1000
/* The worker sleeps for at least this many times the processor time of a run. */
#define REST 100

#define MAX_COMMITS 64

/* Conflicts are counted in periods, so that the last hour can be told from the time before. */
#define PERIODS 12
#define PERIOD_US (USECS_PER_HOUR / PERIODS)

/* A commit that capture had not read when the worker saw it. */
typedef struct WaitingCommit
{
	XLogRecPtr lsn;
	int64 seen_us; /* monotonic */
} WaitingCommit;

typedef struct Watch
{
	RpNode *node;
	MemoryContext run;                  /* for one run */
	WaitingCommit commits[MAX_COMMITS]; /* in the order of the WAL */
	int ncommits;
	int64 totals[PERIODS + 1]; /* conflicts until the start of each period, the last one first */
	int ntotals;
	int64 period_us; /* monotonic start of the current period */
	RpMarkTimer marks;
} Watch;

/*
 * Note the last commit if capture has not read it yet, and forget those that it has read. If there
 * is no more room, later ones are noted when earlier ones are read.
 */
static void
commits_note(Watch *watch)
{
	XLogRecPtr last = pg_atomic_read_u64(&watch->node->progress->commit_lsn);
	XLogRecPtr captured = rp_captured_lsn(watch->node);
	int kept = 0;

	for (int i = 0; i < watch->ncommits; i++)
	{
		if (watch->commits[i].lsn > captured)
			watch->commits[kept++] = watch->commits[i];
	}
	watch->ncommits = kept;
	if (last > captured && kept < MAX_COMMITS && (kept == 0 || last > watch->commits[kept - 1].lsn))
		watch->commits[watch->ncommits++] = (WaitingCommit) {last, rp_monotonic_us()};
}

/* Return the number of writes that have lost a conflict within about the last hour. */
static int64
conflicts_count(Watch *watch)
{
	int64 total = rp_conflict_losses(watch->node);
	int64 now_us = rp_monotonic_us();

	/* stat_reset() was called */
	if (watch->ntotals > 0 && total < watch->totals[0])
		watch->ntotals = 0;
	if (watch->ntotals == 0 || now_us - watch->period_us >= PERIOD_US)
	{
		watch->ntotals = Min(watch->ntotals + 1, PERIODS + 1);
		memmove(&watch->totals[1], &watch->totals[0], (watch->ntotals - 1) * sizeof(int64));
		watch->totals[0] = total;
		watch->period_us = now_us;
	}
	return total - watch->totals[watch->ntotals - 1];
}

/* Note since when other members have transactions that this node has not received. */
static void
lacking_note(RpNode *node, const RpNodeView *view)
{
	LWLockAcquire(&node->health->lock, LW_EXCLUSIVE);
	for (int slot = RP_SELF + 1; slot < view->nmembers; slot++)
	{
		if (!rp_view_lacks(view, slot))
			node->health->lacking_us[slot] = 0;
		else if (node->health->lacking_us[slot] == 0)
			node->health->lacking_us[slot] = view->now_us;
	}
	LWLockRelease(&node->health->lock);
}

/*
 * Write the findings to a report, the worst first. If there are too many, the last one tells how
 * many.
 */
static void
report_fill(P2pReport *report, const List *found)
{
	ListCell *cell;

	report->n = 0;
	for (int severity = P2P_SEVERITY_CRITICAL; severity >= P2P_SEVERITY_UNKNOWN; severity--)
		foreach(cell, found)
		{
			const P2pFinding *finding = &((RpFound *) lfirst(cell))->finding;

			if (finding->severity == severity && report->n < P2P_MAX_FINDINGS)
				report->findings[report->n++] = *finding;
		}
	if (list_length(found) > P2P_MAX_FINDINGS)
		report->findings[P2P_MAX_FINDINGS - 1] =
			(P2pFinding) {.code = P2P_FOUND_MORE,
						  .severity = P2P_SEVERITY_WARNING,
						  .numbers = {list_length(found) - P2P_MAX_FINDINGS + 1}};
}

/* Run all checks, and publish what they find. Return whether something is wrong. */
static bool
watch_run(Watch *watch)
{
	RpNode *node = watch->node;
	RpHealthRun run;
	P2pReport *report = MemoryContextAllocZero(watch->run, sizeof(P2pReport));
	int64 conflicts = conflicts_count(watch);
	bool places_due;

	(void) rp_ids_step(node); /* clients can wait for it, and the checks can take long */
	rp_auto_rejoin_start(node);
	rp_restored_upkeep(node);
	rp_cron_upkeep();
	rp_restore_follow_leader(node, true);
	commits_note(watch);
	LWLockAcquire(&node->health->lock, LW_EXCLUSIVE);
	node->health->waiting_lsn = watch->ncommits == 0 ? InvalidXLogRecPtr : watch->commits[0].lsn;
	node->health->waiting_us = watch->ncommits == 0 ? 0 : watch->commits[0].seen_us;
	node->health->conflicts = conflicts;
	LWLockRelease(&node->health->lock);

	StartTransactionCommand();
	PushActiveSnapshot(GetTransactionSnapshot());
	MemoryContextSwitchTo(watch->run);
	rp_health_run_begin(&run, node, rp_node_view(), watch->run);
	/* before the checks, which can take long */
	rp_feed_worker_start(node);
	places_due = run.view != NULL && rp_placement_start(node, run.view);
	for (const RpCheck *check = rp_checks; run.view != NULL && check->name != NULL; check++)
	{
		/* that this worker runs is what the last check is about */
		if (check->run != rp_check_report)
			rp_check_run(&run, check);
	}
	if (run.view != NULL)
	{
		lacking_note(node, run.view);
		rp_log_limit_enforce(node, run.view);
		rp_subscriptions_watch(node, run.view);
	}
	PopActiveSnapshot();
	CommitTransactionCommand();
	(void) pgstat_report_stat(false);

	report_fill(report, run.found);
	MemoryContextSwitchTo(watch->run);
	rp_lasting_report(node, report);
	LWLockAcquire(&node->health->lock, LW_EXCLUSIVE);
	node->health->report = *report;
	node->health->checked_us = rp_monotonic_us();
	LWLockRelease(&node->health->lock);
	return report->n > 0 || places_due;
}

/*
 * Compare the schema and the profile, and try the password, if that is due. Return whether a step
 * should follow soon.
 */
static bool
schemas_compare(Watch *watch)
{
	const RpNodeView *view;
	bool soon;

	StartTransactionCommand();
	MemoryContextSwitchTo(watch->run);
	PushActiveSnapshot(GetTransactionSnapshot());
	view = rp_node_view();
	soon = view != NULL && rp_schemas_watch(watch->node, view);
	soon |= view != NULL && rp_profile_watch(watch->node, view);
	soon |= view != NULL && rp_password_watch(watch->node, view);
	PopActiveSnapshot();
	CommitTransactionCommand();
	return soon;
}

/* Main function of the worker. */
void
rp_health_main(Datum dboid)
{
	RpNode *node = rp_worker_open(dboid, RP_WORKER_HEALTH);
	Watch *watch = MemoryContextAllocZero(TopMemoryContext, sizeof(Watch));

	watch->node = node;
	watch->run = AllocSetContextCreate(TopMemoryContext, "replp2p health", ALLOCSET_DEFAULT_SIZES);
	SetConfigOption("lock_timeout", "1s", PGC_SUSET, PGC_S_OVERRIDE);
	pg_atomic_write_u32(&node->progress->marks_current, 0);
	(void) watch_run(watch); /* takes longer than the others, because it fills caches */
	for (;;)
	{
		bool comparing = schemas_compare(watch); /* it keeps its own pace */
		bool was_void = rp_election(node).state == P2P_ELECTION_VOID;
		int64 before_us = rp_processor_us();
		bool alert = watch_run(watch) || comparing;
		int64 rest_us = Max((alert ? ALERT_MS : CALM_MS) * INT64CONST(1000),
							REST * (rp_processor_us() - before_us));
		int64 due_us = rp_monotonic_us() + rest_us;

		/* the others must not go on reporting a rewind that has ended */
		while (rp_monotonic_us() < due_us &&
			   (!was_void || rp_election(node).state == P2P_ELECTION_VOID))
		{
			int64 ids_us = rp_ids_step(node);
			int64 marks_us = rp_mark_timer_run(&watch->marks, node, REST);
			int64 left_us = Min(due_us, Min(ids_us, marks_us)) - rp_monotonic_us();

			rp_sent_position_advance(node);
			rp_filler_send_if_due(node);
			rp_restore_follow_leader(node, false);
			rp_worker_wait(node, RP_WORKER_HEALTH, Min(Max(left_us, 0) / 1000 + 1, ALERT_MS));
		}
		MemoryContextReset(watch->run);
	}
}
