/*
 * sync.c
 *	  The sync worker: lets commits wait until other members have them.
 *
 * If synchronous_standby_names contains "replp2p", the launcher starts one such worker for the
 * server. It connects to the server as a physical standby of that name (standby.c). From then on
 * the server lets commits wait as synchronous_commit says, invisible to all other sessions, until a
 * WAL position after their commit records is reported (release.c).
 *
 *	  commit wakes capture -> batch -> members -> ACKS (node/progress/acks.h) -> gossip reports it
 *
 * So a commit usually does not wait for this worker, which does the rest:
 *
 *	  - It wakes capture if a commit waits and capture has not read all flushed WAL. A client wakes
 *		capture before it writes its commit record (wal/local_deletes.c), so capture may look too
 *		early, and sleep again. The client's commit callback would wake capture again, but runs
 *		only after the wait.
 *	  - It has gossip ask the members to "hurry": to acknowledge without their usual delays.
 *	  - It breaks deadlocks between nodes; see below.
 *	  - It reports a position that no other process has reported, for example when a change of the
 *		members or the settings makes fewer acknowledgements sufficient.
 *
 * Suppose that berlin and lisbon both update row 1, with synchronous_commit = remote_apply. Each
 * commit keeps its row lock until the other node has applied it, and each apply worker waits for
 * that lock. So the node with the later commit, say lisbon, "yields": berlin's commit counts as
 * acknowledged once lisbon stores it. That commit returns, and berlin can apply lisbon's. Nothing
 * is lost, but lisbon applies berlin's commit only after it has returned. waits.c has the details.
 *
 * If this worker exits or loses its connection, commits wait until it has reconnected. Only
 * replp2p.synchronous_timeout lets them return without acknowledgements.
 *
 * A leader's commits wait until they are chosen. No timeout ends that.
 *
 * Workers of replp2p, backends that serve peers, and functions that change the membership do not
 * wait: a group must be able to admit a node, or evict one, while commits wait for a dead member.
 */
#include "postgres.h"

#include "access/xact.h"
#include "access/xlog.h"
#include "catalog/pg_authid.h"
#include "miscadmin.h"
#include "pgstat.h"
#include "storage/ipc.h"
#include "storage/pmsignal.h"
#include "storage/proc.h"
#include "tcop/tcopprot.h"
#include "utils/backend_status.h"
#include "utils/guc.h"
#include "utils/memutils.h"

#include "node/lifecycle/launcher.h"
#include "node/progress/acks.h"
#include "node/progress/pollers.h"
#include "node/progress/progress.h"
#include "node/progress/sync_state.h"
#include "node/workers/reload.h"
#include "node/workers/worker.h"
#include "server/callbacks.h"
#include "server/commit_queue.h"
#include "support/backoff.h"
#include "support/monotonic.h"
#include "support/settings.h"
#include "sync/acked.h"
#include "sync/release.h"
#include "sync/standby.h"
#include "sync/waits.h"

#define RECONNECT_MS 200
/*
 * If WAL has arrived for which no commit waits, check again after this time: the commit may not be
 * in the server's queue yet. Until then, further WAL does not wake this worker, so that commits
 * that wait for nobody cost little. On a busy machine, entering the queue can take much longer. So
 * this time doubles until all that is flushed is acknowledged.
 */
#define LOOK_AGAIN_MS 1
#define LOOK_LAST_MS 1024
/* Interval of the check whether waiting commits block apply. It doubles while nothing changes. */
#define YIELD_FIRST_MS 4
#define YIELD_LAST_MS 100
/* After a timeout, commits wait again when the members reach a target within this time. */
#define RESUME_US 2000000

/*
 * The commits that wait for one level of synchronous_commit: until other members store them, or
 * until they have applied them.
 *
 * Single commits are not timed. Instead, level_watch() takes the flush position as a target, and
 * measures how long the acknowledgements need to reach it. Each arrow sets a new target:
 *
 *	  idle		-> waiting		a commit waits
 *	  waiting	-> idle			no commit waits
 *	  waiting	-> waiting		the target is reached, and later commits wait
 *	  waiting	-> timed out	the target is not reached within replp2p.synchronous_timeout
 *	  timed out	-> timed out	the target is not reached within RESUME_US
 *	  timed out	-> idle			the target is reached, or the timeout is switched off; the new state
 *								is "waiting" if a commit waits
 */
typedef struct Level
{
	RpAckKind kind;
	bool waits;            /* there are such commits */
	XLogRecPtr acked;      /* commits before it need not wait; Invalid = not known */
	XLogRecPtr target_lsn; /* the flush position at since_us */
	int64 since_us;        /* when the target was set; 0 = idle */
	bool timed_out;        /* commits return without acknowledgements; published as RpSync.alone */
} Level;

static Level levels[] = {{RP_ACK_STORED}, {RP_ACK_APPLIED}};

static XLogRecPtr flushed;   /* by this server, as of the current step */
static XLogRecPtr chosen;    /* all commits of leaders before it are chosen */
static XLogRecPtr woken_lsn; /* capture was woken for what was flushed up to here */
static RpBackoff yield_check = {YIELD_FIRST_MS}; /* the interval of nodes_yield() */
static char role[NAMEDATALEN];

/* Clear the entry in shared memory when this process exits. */
static void
sync_leave(int code, Datum unused)
{
	(void) code;
	(void) unused;
	LWLockAcquire(&rp_shared->sync->lock, LW_EXCLUSIVE);
	memset(&rp_shared->sync->pid, 0, offsetof(RpSync, last_error) - offsetof(RpSync, pid));
	LWLockRelease(&rp_shared->sync->lock);
	rp_launcher_wake();
}

/* Announce this process in shared memory. Exit if there is another one. */
static void
sync_enter(void)
{
	RpSync *sync = rp_shared->sync;
	bool enter;

	LWLockAcquire(&rp_shared->sync->lock, LW_EXCLUSIVE);
	enter = sync->pid == 0;
	if (enter)
	{
		sync->pid = MyProcPid;
		sync->latch = MyLatch;
	}
	LWLockRelease(&rp_shared->sync->lock);
	if (!enter)
		proc_exit(0);
	rp_on_exit(sync_leave, (Datum) 0);
}

/* Read the name of the role that has created the cluster. */
static void
role_read(void)
{
	StartTransactionCommand();
	strlcpy(role, GetUserNameFromId(BOOTSTRAP_SUPERUSERID, false), sizeof(role));
	CommitTransactionCommand();
	MemoryContextSwitchTo(TopMemoryContext);
}

/* Publish whether the server takes the reports, and if not, why. Log the reason once. */
static void
connection_note(const char *error)
{
	RpSync *sync = rp_shared->sync;
	SockAddr address = rp_standby_address();
	pid_t walsender = rp_standby_walsender();
	bool news;

	LWLockAcquire(&rp_shared->sync->lock, LW_EXCLUSIVE);
	news = walsender == 0 && strcmp(sync->last_error.message, error) != 0;
	sync->walsender = walsender;
	sync->address = address;
	rp_error_set(&sync->last_error, error, NULL, false);
	LWLockRelease(&rp_shared->sync->lock);
	if (news)
		ereport(WARNING,
				errmsg("commits wait, because replp2p could not connect to its own server as a "
					   "standby: %s",
					   error),
				errhint("pg_hba.conf must let role \"%s\" connect for replication over the "
						"server's own socket, and max_wal_senders must leave room.",
						role));
}

/* Let capture read what was flushed, and the members hurry, if a commit waits. */
static void
commits_hurry(void)
{
	bool waits = levels[RP_ACK_STORED].waits || levels[RP_ACK_APPLIED].waits;

	for (int i = 0; i < rp_shared->max_nodes; i++)
	{
		RpNode *node = rp_node_at(i);

		if (node == NULL)
			continue;
		rp_liveness_report(node, &node->leadership->sync_us);
		if (waits && woken_lsn < flushed && rp_captured_lsn(node) < flushed)
			rp_worker_wake(node, RP_WORKER_CAPTURE);
		for (size_t k = 0; k < lengthof(levels); k++)
		{
			if (!(levels[k].waits || levels[k].timed_out) || !rp_needs_acks(node, levels[k].kind))
				continue;
			rp_acks_await(node, levels[k].kind);
			if (rp_acked_needs_relays(node, levels[k].kind))
				rp_acks_await(node, RP_ACK_STATE);
		}
	}
	if (waits)
		woken_lsn = flushed;
}

/* Log that commits of this level no longer wait, or wait again. */
static void
timeout_log(const Level *level)
{
	StringInfoData lacking;

	if (!level->timed_out)
	{
		ereport(LOG, errmsg("commits wait for the acknowledgements of other nodes again"));
		return;
	}
	initStringInfo(&lacking);
	for (int i = 0; i < rp_shared->max_nodes; i++)
	{
		RpNode *node = rp_node_at(i);

		if (node != NULL)
			rp_acked_explain(node, level->kind, InvalidXLogRecPtr, &lacking);
	}
	ereport(WARNING,
			errmsg("commits no longer wait for other nodes: %d ms have passed without their "
				   "acknowledgement",
				   rp_synchronous_timeout_ms),
			errdetail("What is committed from now on may exist on this server only. "
					  "Acknowledged so far: %s.",
					  lacking.len > 0 ? lacking.data : "not known"),
			errhint("Commits wait again when the nodes have caught up. "
					"replp2p.synchronous_timeout sets this time."));
	pfree(lacking.data);
}

/* Move a level to its next state (see Level). An early return keeps the state and the target. */
static void
level_watch(Level *level, int64 now_us)
{
	bool before = level->timed_out;

	if (level->timed_out)
	{
		level->timed_out = level->acked < level->target_lsn && rp_synchronous_timeout_ms != 0;
		if (level->timed_out && now_us - level->since_us < RESUME_US)
			return;
	}
	else if (level->waits && level->since_us != 0 && level->acked < level->target_lsn)
	{
		level->timed_out = rp_synchronous_timeout_ms != 0 &&
						   now_us - level->since_us >= rp_synchronous_timeout_ms * INT64CONST(1000);
		if (!level->timed_out)
			return;
	}
	level->target_lsn = flushed;
	level->since_us = level->waits || level->timed_out ? now_us : 0;
	if (before != level->timed_out)
		timeout_log(level);
}

/* Publish for health() whether commits wait, and for what. */
static void
waits_publish(void)
{
	RpSync *sync = rp_shared->sync;
	const Level *shown = &levels[RP_ACK_STORED];
	int64 waits_us;

	/* only one level is shown: one that has timed out, or else the one that has waited longest */
	for (size_t k = 1; k < lengthof(levels); k++)
	{
		const Level *level = &levels[k];

		if (level->timed_out > shown->timed_out ||
			(level->timed_out == shown->timed_out && level->since_us != 0 &&
			 (shown->since_us == 0 || level->since_us < shown->since_us)))
			shown = level;
	}
	waits_us = shown->timed_out ? 0 : shown->since_us;
	if (waits_us == sync->waits_us && shown->kind == sync->waits_for &&
		shown->timed_out == sync->alone)
		return;
	LWLockAcquire(&rp_shared->sync->lock, LW_EXCLUSIVE);
	sync->waits_us = waits_us;
	sync->waits_lsn = shown->timed_out ? InvalidXLogRecPtr : shown->target_lsn;
	sync->waits_for = shown->kind;
	sync->alone = shown->timed_out;
	LWLockRelease(&rp_shared->sync->lock);
}

/*
 * Find out what waits, and report what is acknowledged. Return whether a commit waits, or would
 * without a timeout.
 */
static bool
levels_update(int64 now_us)
{
	RpReach reach = rp_reach_find(); /* the WAL positions up to which commits may return */
	bool waits = false;

	flushed = reach.flushed;
	chosen = reach.chosen;
	for (size_t k = 0; k < lengthof(levels); k++)
	{
		Level *level = &levels[k];
		/* after a timeout no commit waits, so only the members can show that they have caught up */
		XLogRecPtr acked = (level->timed_out ? reach.acked : reach.released)[level->kind];

		/* commits return, so another one may be the next to block apply */
		if (level->acked != acked)
			yield_check.delay_ms = YIELD_FIRST_MS;
		level->acked = acked;
		level->waits = rp_any_commit_is_queued(level->kind == RP_ACK_APPLIED);
		level_watch(level, now_us);
		/* report all as acknowledged; level->acked keeps the true position */
		if (level->timed_out)
			reach.released[level->kind] = flushed;
		waits |= level->waits || level->timed_out;
	}
	rp_reach_report(&reach);
	return waits;
}

/*
 * For each node of this server, find out whether a waiting commit blocks its apply worker. If the
 * answer has changed, tell the other members. yields_to is the stamp of that commit, or 0; so it
 * must be updated once more when no commit waits any longer.
 */
static void
nodes_yield(bool waits, int64 now_us)
{
	static int64 due_us = 0;

	if (now_us < due_us)
		return;
	if (!waits)
		rp_backoff_reset(&yield_check);
	/* nothing has failed: this doubles the interval, or sets the first one after a reset */
	rp_backoff_fail(&yield_check, YIELD_FIRST_MS, YIELD_LAST_MS);
	for (int i = 0; i < rp_shared->max_nodes; i++)
	{
		RpNode *node = rp_node_at(i);

		if (node == NULL || (!waits && node->progress->yields_to == 0) ||
			!rp_yields_to_update(node))
			continue;
		rp_worker_wake(node, RP_WORKER_GOSSIP);
		rp_pollers_acknowledge(node);
		yield_check.delay_ms = YIELD_FIRST_MS;
	}
	due_us = now_us + yield_check.delay_ms * 1000;
}

/* Connect if necessary. Return whether there is a connection. */
static bool
connection_continue(int64 now_us)
{
	static int64 retry_us = 0; /* other processes may wake this one before that */
	char error[RP_ERROR_TEXT_SIZE] = "";
	bool is_open = rp_standby_walsender() != 0;

	if (!is_open)
	{
		if (now_us < retry_us)
			return false;
		retry_us = now_us + RECONNECT_MS * INT64CONST(1000);
		is_open = rp_standby_open(role, error, sizeof(error));
	}
	is_open = is_open && rp_standby_keep(error, sizeof(error));
	if (!is_open || rp_sync_walsender() == 0)
		connection_note(error);
	return is_open;
}

/* Return whether a commit could still begin to wait for what was flushed. */
static bool
any_wal_is_unacknowledged(void)
{
	return chosen < flushed || levels[RP_ACK_STORED].acked < flushed ||
		   levels[RP_ACK_APPLIED].acked < flushed;
}

/* Take one step, and wait until there is something to do. */
static void
sync_step(void)
{
	static RpBackoff recheck = {LOOK_AGAIN_MS};
	int64 now_us = rp_monotonic_us();
	XLogRecPtr before = flushed;
	bool waits;

	if (!connection_continue(now_us))
	{
		rp_standby_wait(InvalidXLogRecPtr, RECONNECT_MS);
		return;
	}
	waits = levels_update(now_us);
	commits_hurry();
	waits_publish();
	nodes_yield(waits, now_us);
	/* the delay begins at LOOK_AGAIN_MS, and doubles with each step in which nothing happens */
	if (waits || flushed != before)
		rp_backoff_reset(&recheck);
	rp_backoff_fail(&recheck, LOOK_AGAIN_MS, LOOK_LAST_MS);
	/*
	 * With `flushed` as its first argument, the wait also ends when more WAL is flushed. With
	 * InvalidXLogRecPtr, it ignores new WAL.
	 *
	 *	  a commit waits			follow new WAL, and wake up for the next nodes_yield()
	 *	  new WAL, nobody waits		ignore WAL briefly, so that not each commit wakes this worker
	 *	  no new WAL				follow new WAL; poll while a commit may still enter the queue
	 */
	if (waits)
		rp_standby_wait(flushed, yield_check.delay_ms);
	else if (flushed != before)
		rp_standby_wait(InvalidXLogRecPtr, recheck.delay_ms);
	else
		rp_standby_wait(flushed, any_wal_is_unacknowledged() ? recheck.delay_ms : -1);
}

/* Main function of the worker. */
void
rp_sync_main(Datum unused)
{
	(void) unused;
	rp_reload_begin();
	pqsignal(SIGTERM, die);
	BackgroundWorkerUnblockSignals();
	rp_in_worker = true;
	sync_enter();
	BackgroundWorkerInitializeConnection(NULL, NULL, 0);
	pgstat_report_appname("replp2p sync");
	MemoryContextSwitchTo(TopMemoryContext);
	role_read();
	for (;;)
	{
		sync_step();
		if (!PostmasterIsAlive())
			proc_exit(1);
		CHECK_FOR_INTERRUPTS();
		(void) rp_reload_process();
		if (!rp_sync_is_wanted())
			proc_exit(0);
	}
}
