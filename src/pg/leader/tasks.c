/*
 * tasks.c
 *	  What the leader worker does in each election state of its node. core/p2p_election_state.c
 *	  lists the tasks.
 *
 * The worker must keep the lease meanwhile. So nothing here waits, and a helper does the work on
 * tables (takeover.c).
 */
#include "postgres.h"

#include <signal.h>

#include "access/twophase.h"
#include "access/xact.h"
#include "miscadmin.h"
#include "utils/memutils.h"

#include "leader/sessions.h"
#include "leader/tasks.h"
#include "leader/vote.h"
#include "node/progress/acks.h"
#include "node/progress/progress.h"
#include "node/workers/worker.h"
#include "query/blocking.h"
#include "query/catalog.h"
#include "support/backoff.h"
#include "wal/barrier.h"

/* A node that could not take over leaves the lead to the others for so many leases. */
#define UNFIT_LEASES 3
/* After this time, a change of election state no longer waits for the locks of clients. */
#define STUCK_US USECS_PER_SEC
#define REJOIN_FIRST_MS 500
#define REJOIN_LAST_MS 5000

typedef struct Task
{
	uint32 state_changes; /* P2pElector.state_changes when it began */
	P2pElectionState state;
	int64 began_us;
	XLogRecPtr barrier; /* after the last commit; 0 = commits may still run */
	BackgroundWorkerHandle *helper;
	RpBackoff retry;
	uint64 applied;    /* of an elected node, */
	int64 advanced_us; /* and since when; 0 = it is not elected */
	int64 needed_us;   /* since when this node cannot lead, and knows no leader; or 0 */
} Task;

static Task task = {PG_UINT32_MAX};

static bool
has_prepared_transactions(void)
{
	MemoryContext memory = CurrentMemoryContext;
	bool found;

	StartTransactionCommand();
	found = rp_catalog_execute("SELECT FROM pg_prepared_xact() WHERE dbid = $1", SPI_OK_SELECT,
							   (RpArg[]) {rp_arg_oid(MyDatabaseId)}, 1) > 0;
	CommitTransactionCommand();
	MemoryContextSwitchTo(memory);
	return found;
}

/*
 * Return whether all commits that began in an earlier election state are captured, and capture has
 * stopped sending early.
 */
static bool
commits_are_captured(RpNode *node)
{
	RpCaptureProgress capture;

	if (XLogRecPtrIsInvalid(task.barrier))
	{
		if (rp_sessions_committing(task.state == P2P_ELECTION_PAUSING) != NIL ||
			(task.state == P2P_ELECTION_CLOSING && max_prepared_xacts > 0 &&
			 has_prepared_transactions()))
			return false;
		task.barrier = rp_barrier_insert();
		rp_commit_publish(node, task.barrier);
	}
	capture = rp_capture_progress(node);
	return capture.captured_lsn >= task.barrier && !capture.sends_early;
}

static void
helper_start(RpNode *node, const char *role, const char *main_name)
{
	MemoryContext old = MemoryContextSwitchTo(TopMemoryContext);

	if (!rp_worker_start(node->dboid, role, main_name, task.state_changes, &task.helper))
	{
		rp_worker_error_record(node, RP_WORKER_LEADER, RP_NO_SLOT_TEXT, false);
		rp_worker_slot_warn(role);
	}
	MemoryContextSwitchTo(old);
}

/* Return whether the helper still works. *pid is 0 until it has started. */
static bool
helper_runs(pid_t *pid)
{
	*pid = 0;
	if (task.helper != NULL && GetBackgroundWorkerPid(task.helper, pid) == BGWH_STOPPED)
	{
		pfree(task.helper);
		task.helper = NULL;
	}
	return task.helper != NULL;
}

/* Start the helper of ids_work.c if it is wanted. */
static void
ids_helper_start(RpNode *node)
{
	pid_t pid;

	if (!helper_runs(&pid) && pg_atomic_exchange_u32(&node->leadership->ids_want_helper, 0) != 0)
		helper_start(node, "sequences", "rp_ids_main");
}

/* Terminate the clients whose locks keep a process, and so the whole group, waiting. */
static void
blockers_terminate(pid_t pid)
{
	pid_t blockers[RP_BLOCKING_MAX];

	for (int n = pid != 0 ? rp_blocking_pids(pid, blockers) : 0; n > 0; n--)
	{
		if (blockers[n - 1] > 0)
			(void) kill(blockers[n - 1], SIGTERM);
	}
}

/*
 * A commit can wait for a lock before its commit record, for example to empty a temporary table.
 * End its session. On the leader it puts that off, so end the sessions that hold the lock there.
 */
static void
stuck_commits_end(void)
{
	pid_t blockers[RP_BLOCKING_MAX];
	ListCell *cell;

	foreach(cell, rp_sessions_committing(false))
	{
		pid_t pid = lfirst_int(cell);

		if (task.state == P2P_ELECTION_PREPARING ||
			(task.state != P2P_ELECTION_PAUSING && rp_blocking_pids(pid, blockers) > 0))
			(void) kill(pid, SIGTERM);
		else if (task.state == P2P_ELECTION_PAUSING)
			blockers_terminate(pid);
	}
}

/*
 * Step down, and leave the lead to the others for a while, unless the election state has changed.
 */
static void
lead_give_up(RpNode *node)
{
	P2pElector *e = rp_vote_begin(node);

	if (e == NULL)
		return;
	if (e->state_changes == task.state_changes)
		node->leadership->unfit_until_us = e->facts.now_us + UNFIT_LEASES * p2p_elector_lease_us(e);
	rp_vote_end(node);
}

/* Watch the helper, which reports its success itself. */
static void
takeover_watch(RpNode *node)
{
	pid_t pid;

	if (helper_runs(&pid))
		blockers_terminate(pid);
	else
		lead_give_up(node);
}

/* Help an elected node to apply its cuts. `applied` grows when it makes progress. */
static void
catch_up_watch(RpNode *node, uint64 applied)
{
	int64 now_us = rp_monotonic_us();
	int64 lease_us = rp_leader_lease_ms * INT64CONST(1000);

	if (task.advanced_us == 0 || applied != task.applied)
		task.advanced_us = now_us;
	task.applied = applied;
	if (now_us - task.advanced_us > STUCK_US && rp_blocker_timeout_ms != 0)
	{
		pg_atomic_write_u32(&node->leadership->urges_apply, 1);
		rp_worker_wake(node, RP_WORKER_APPLY);
		blockers_terminate(node->workers[RP_WORKER_APPLY].pid);
	}
	if (now_us - task.advanced_us > RP_STALLED_LEASES * lease_us)
		lead_give_up(node);
}

/*
 * A node cannot lead while it builds a unique index, and the build waits for all older snapshots.
 * If no other node takes the lead, end the sessions for which it waits.
 */
static void
builds_watch(RpNode *node)
{
	pid_t builders[RP_BLOCKING_MAX];

	if (!node->leadership->lacks_rows || rp_blocker_timeout_ms == 0 ||
		rp_leader_slot(node, rp_outcome(node)) >= 0)
		task.needed_us = 0;
	else if (task.needed_us == 0)
		task.needed_us = rp_monotonic_us();
	else if (rp_monotonic_us() - task.needed_us >= rp_blocker_timeout_ms * INT64CONST(1000))
	{
		for (int n = rp_blocked_workers(node->dboid, "schema", builders); n > 0; n--)
			blockers_terminate(builders[n - 1]);
	}
}

/* Return the number of transactions within the cuts that are applied. */
static uint64
cuts_applied(const P2pElector *e)
{
	const P2pVector *cuts = &e->record.config.cuts;
	uint64 sum = 0;

	for (uint32 i = 0; i < cuts->count; i++)
		sum +=
			Min(cuts->entries[i].seq, p2p_vector_get(&e->facts.applied, &cuts->entries[i].origin));
	return sum;
}

/* Let the node begin to rewind. The join worker of the last rewind ends the state VOID. */
static void
rejoin_start(RpNode *node)
{
	pid_t pid;

	if (rp_rejoin_mode == RP_REJOIN_MANUAL || node->leadership->is_damaged || helper_runs(&pid) ||
		!rp_backoff_is_due(&task.retry) || rp_node_status(node) != RP_NODE_ACTIVE ||
		node->workers[RP_WORKER_JOIN].pid != 0)
		return;
	rp_backoff_fail(&task.retry, REJOIN_FIRST_MS, REJOIN_LAST_MS);
	helper_start(node, "rejoin", "rp_rejoin_alone_main");
}

static void
task_begin(RpNode *node, uint32 state_changes, P2pElectionState state)
{
	static const char *const messages[] = {
		[P2P_ELECTION_FREE] = "the group has no leader, and each node accepts writes",
		[P2P_ELECTION_FOLLOWING] = "this node follows the leader of its group",
		[P2P_ELECTION_LEADING] = "this node leads its group",
		[P2P_ELECTION_ENDING] = "this node has stopped leading its group",
		[P2P_ELECTION_VOID] =
			"this node has commits that its group has not chosen, and must take them back",
	};

	if (task.helper != NULL && state != P2P_ELECTION_LEADING)
	{
		TerminateBackgroundWorker(task.helper);
		pfree(task.helper);
		task.helper = NULL;
	}
	if (messages[state] != NULL && state != task.state)
		ereport(LOG, errmsg_internal("%s", messages[state]));
	task = (Task) {state_changes, state, rp_monotonic_us(), .helper = task.helper};
	if (state == P2P_ELECTION_PREPARING)
		helper_start(node, "takeover", "rp_takeover_main");
}

bool
rp_task_continue(RpNode *node)
{
	P2pElector *e = &node->leadership->elector;
	uint32 state_changes;
	P2pElectionState state;
	bool is_elected;
	bool catches_up;
	uint64 applied;

	LWLockAcquire(&node->leadership->vote_lock, LW_SHARED);
	state_changes = e->state_changes;
	state = e->state;
	is_elected = e->leads;
	catches_up = e->leads && e->record.config.mode == P2P_MODE_ON &&
				 (state == P2P_ELECTION_FOLLOWING || state == P2P_ELECTION_CLOSING);
	applied = catches_up ? cuts_applied(e) : 0;
	LWLockRelease(&node->leadership->vote_lock);
	if (state != rp_election(node).state)
		return true; /* it is not published yet */
	if (state_changes != task.state_changes)
		task_begin(node, state_changes, state);
	if (state != P2P_ELECTION_FREE && state != P2P_ELECTION_FOLLOWING &&
		state != P2P_ELECTION_LEADING && rp_monotonic_us() - task.began_us > STUCK_US)
		stuck_commits_end();
	if (catches_up)
		catch_up_watch(node, applied);
	else
		task.advanced_us = 0;
	switch (state)
	{
		case P2P_ELECTION_ENDING:
		case P2P_ELECTION_CLOSING:
		case P2P_ELECTION_PAUSING:
			if ((state != P2P_ELECTION_ENDING || rp_sessions_end(rp_election(node).tenure)) &&
				commits_are_captured(node) && (e = rp_vote_begin(node)) != NULL)
			{
				p2p_election_state_done(e, state_changes);
				rp_vote_end(node);
			}
			return rp_monotonic_us() - task.began_us < USECS_PER_SEC;
		case P2P_ELECTION_PREPARING:
			takeover_watch(node);
			break;
		case P2P_ELECTION_FOLLOWING:
			if (is_elected)
				rp_acks_want(node, RP_ACK_APPLIED, RP_ACKS_REPEAT_US / 1000);
			builds_watch(node);
			break;
		case P2P_ELECTION_VOID:
			rejoin_start(node);
			break;
		case P2P_ELECTION_LEADING:
			ids_helper_start(node);
			break;
		case P2P_ELECTION_FREE:
		case P2P_ELECTION_PAUSED:
		case P2P_ELECTION_DOUBTING:
			break;
	}
	return false;
}
