/*
 * sync.c
 *	  The sync worker: lets commits wait until other members have them.
 *
 * If synchronous_standby_names contains "replp2p", the launcher starts one such worker for the
 * server. It connects to the server as a physical standby of that name (standby.c). From then on
 * the server lets commits wait as synchronous_commit says, invisible to all other sessions, until
 * the worker reports a WAL position after their commit records.
 *
 *	  commit is flushed -> server sends WAL -> this worker wakes capture -> batch -> members
 *	  -> ACKS (node/acks.h) -> this worker reports -> commit returns
 *
 * A server has one position for all databases. So the worker reports the position before which
 * every commit of every node is acknowledged (acked.c), or the flush position if none is
 * outstanding. The callback that publishes a commit to capture runs only after the wait
 * (wal/local_deletes.c), which is why this worker has to wake capture.
 *
 * If this worker exits or loses its connection, commits wait until it has reconnected. Only
 * replp2p.synchronous_timeout lets them return without acknowledgements.
 *
 * A leader's commits wait until they are chosen, in place of being stored. No timeout ends that.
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

#include "node/acks.h"
#include "node/launcher.h"
#include "node/pollers.h"
#include "node/progress.h"
#include "node/reload.h"
#include "node/sync_state.h"
#include "node/worker.h"
#include "support/backoff.h"
#include "support/monotonic.h"
#include "support/settings.h"
#include "sync/acked.h"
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
/* After a timeout, commits wait again when the members have everything that is older than this. */
#define RESUME_US 2000000
/* A valid position before every commit. */
#define FIRST_LSN ((XLogRecPtr) 1)

/* The commits that wait for one kind of acknowledgement. */
typedef struct Level
{
	RpAckKind kind;
	bool waits;         /* there are such commits */
	XLogRecPtr awaited; /* by the first of them */
	XLogRecPtr acked;   /* commits before it need not wait; Invalid = not known */
	/*
	 * The flush position at since_us. The oldest commit has been waiting since that time. since_us
	 * 0 = none waits.
	 */
	XLogRecPtr flushed;
	int64 since_us;
	bool alone; /* commits do not wait, because of a timeout */
} Level;

static Level levels[] = {{RP_ACK_STORED}, {RP_ACK_APPLIED}};

static XLogRecPtr flushed;   /* by this server, as of the current step */
static XLogRecPtr chosen;    /* all commits of leaders before it are chosen */
static XLogRecPtr woken_lsn; /* capture was woken for what was flushed up to here */
static XLogRecPtr reported[lengthof(levels)];
static RpBackoff yielding = {YIELD_FIRST_MS};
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
	on_shmem_exit(sync_leave, (Datum) 0);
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
connection_note(bool connected, const char *error)
{
	RpSync *sync = rp_shared->sync;
	SockAddr address = rp_standby_address();
	bool news;

	LWLockAcquire(&rp_shared->sync->lock, LW_EXCLUSIVE);
	news = !connected && strcmp(sync->last_error.message, error) != 0;
	sync->connected = connected;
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

/* Return whether commits of a node may be waiting until they are chosen. */
static bool
needs_majority(RpNode *node)
{
	RpGate gate = rp_election_runs(node) ? rp_gate(node) : (RpGate) {0};

	return p2p_duty_leads(gate.duty) || (gate.duty == P2P_DUTY_ENDING && gate.tenure != 0);
}

/* Return whether replp2p.synchronous_nodes decides about this kind of acknowledgement. */
static bool
needs_acks(RpNode *node, RpAckKind kind)
{
	return node != NULL && (kind != RP_ACK_STORED || !needs_majority(node));
}

static XLogRecPtr
chosen_everywhere(void)
{
	XLogRecPtr least = flushed;

	for (int i = 0; i < rp_shared->max_nodes; i++)
	{
		RpNode *node = rp_node_at(i);
		XLogRecPtr lsn = node != NULL && needs_majority(node) ? rp_chosen_lsn(node) : flushed;

		least = Min(least, lsn);
	}
	return least;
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
		rp_life_sign(node, &node->leadership->sync_us);
		if (waits && woken_lsn < flushed && rp_captured_lsn(node) < flushed)
			rp_worker_wake(node, RP_WORKER_CAPTURE);
		for (size_t k = 0; k < lengthof(levels); k++)
			if ((levels[k].waits || levels[k].alone) && needs_acks(node, levels[k].kind))
				rp_acks_await(node, levels[k].kind);
	}
	if (waits)
		woken_lsn = flushed;
}

/* Return the LSN before which no commit must wait for this kind of acknowledgement. */
static XLogRecPtr
acked_everywhere(RpAckKind kind)
{
	XLogRecPtr least = flushed;

	if (!rp_shared->nodes_known)
		return InvalidXLogRecPtr;
	for (int i = 0; i < rp_shared->max_nodes; i++)
	{
		RpNode *node = rp_node_at(i);
		XLogRecPtr acked = needs_acks(node, kind) ? rp_acked_lsn(node, kind, flushed) : flushed;

		least = Min(least, acked);
	}
	return least;
}

/* Log that commits of this level no longer wait, or wait again. */
static void
alone_log(const Level *level)
{
	StringInfoData lacking;

	if (!level->alone)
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

/* Find out for how long commits have been waiting, and whether that is too long. */
static void
level_watch(Level *level, int64 now_us)
{
	bool before = level->alone;

	if (level->alone)
	{
		level->alone = level->acked < level->flushed && rp_synchronous_timeout_ms != 0;
		if (level->alone && now_us - level->since_us < RESUME_US)
			return;
	}
	else if (level->waits && level->since_us != 0 && level->acked < level->flushed)
	{
		level->alone = rp_synchronous_timeout_ms != 0 &&
					   now_us - level->since_us >= rp_synchronous_timeout_ms * INT64CONST(1000);
		if (!level->alone)
			return;
	}
	level->flushed = flushed;
	level->since_us = level->waits || level->alone ? now_us : 0;
	if (before != level->alone)
		alone_log(level);
}

/* Publish for health() whether commits wait, and for what. */
static void
waits_publish(void)
{
	RpSync *sync = rp_shared->sync;
	const Level *shown = &levels[RP_ACK_STORED];
	int64 waits_us;

	for (size_t k = 1; k < lengthof(levels); k++)
	{
		const Level *level = &levels[k];

		if (level->alone > shown->alone ||
			(level->alone == shown->alone && level->since_us != 0 &&
			 (shown->since_us == 0 || level->since_us < shown->since_us)))
			shown = level;
	}
	waits_us = shown->alone ? 0 : shown->since_us;
	if (waits_us == sync->waits_us && shown->kind == sync->waits_for && shown->alone == sync->alone)
		return;
	LWLockAcquire(&rp_shared->sync->lock, LW_EXCLUSIVE);
	sync->waits_us = waits_us;
	sync->waits_lsn = shown->alone ? InvalidXLogRecPtr : shown->flushed;
	sync->waits_for = shown->kind;
	sync->alone = shown->alone;
	LWLockRelease(&rp_shared->sync->lock);
}

/* Return whether commits wait, and a report would wake the server without releasing one. */
static bool
report_is_early(const XLogRecPtr *positions)
{
	bool waits = false;

	for (size_t k = 0; k < lengthof(levels); k++)
	{
		if (XLogRecPtrIsInvalid(reported[k]) ||
			(levels[k].waits && levels[k].awaited <= positions[k]))
			return false;
		waits |= levels[k].waits;
	}
	return waits;
}

/*
 * Report what is acknowledged, if that has changed or the server asks. The server ignores a standby
 * without a valid position, and would let commits return when the next one in
 * synchronous_standby_names has them.
 */
static bool
positions_report(bool asked, char *error, size_t size)
{
	XLogRecPtr now[lengthof(levels)];

	for (size_t k = 0; k < lengthof(levels); k++)
		now[levels[k].kind] = Max(Max(reported[levels[k].kind], FIRST_LSN),
								  Min(chosen, levels[k].alone ? flushed : levels[k].acked));
	if (!asked && (memcmp(now, reported, sizeof(now)) == 0 || report_is_early(now)))
		return true;
	memcpy(reported, now, sizeof(now));
	return rp_standby_report(now[RP_ACK_STORED], now[RP_ACK_APPLIED], error, size);
}

/*
 * Find out what waits, and what is acknowledged. Return whether a commit waits, or would without a
 * timeout.
 */
static bool
levels_update(int64 now_us)
{
	bool waits = false;

	flushed = GetFlushRecPtr(NULL);
	chosen = chosen_everywhere();
	for (size_t k = 0; k < lengthof(levels); k++)
	{
		Level *level = &levels[k];
		XLogRecPtr before = level->acked;

		level->awaited = rp_commits_awaited_lsn(level->kind);
		level->waits = !XLogRecPtrIsInvalid(level->awaited);
		level->acked = acked_everywhere(level->kind);
		if (level->acked != before)
			yielding.delay_ms = YIELD_FIRST_MS;
		level_watch(level, now_us);
		waits |= level->waits || level->alone;
	}
	return waits;
}

/* Let other nodes have their acknowledgements if waiting commits here block apply. */
static void
nodes_yield(bool waits, int64 now_us)
{
	static int64 due_us = 0;

	if (now_us < due_us)
		return;
	if (!waits)
		rp_backoff_reset(&yielding);
	rp_backoff_fail(&yielding, YIELD_FIRST_MS, YIELD_LAST_MS);
	for (int i = 0; i < rp_shared->max_nodes; i++)
	{
		RpNode *node = rp_node_at(i);

		if (node == NULL || (!waits && node->progress->yields_to == 0) || !rp_yield_look(node))
			continue;
		rp_worker_wake(node, RP_WORKER_GOSSIP);
		rp_pollers_acknowledge(node);
		yielding.delay_ms = YIELD_FIRST_MS;
	}
	due_us = now_us + yielding.delay_ms * 1000;
}

/* Connect if necessary, and read what has come. Return false after an error. */
static bool
connection_continue(bool *asked, int64 now_us)
{
	static int64 retry_us = 0; /* other processes may wake this one before that */
	char error[RP_ERROR_TEXT_SIZE];

	if (!rp_standby_is_open())
	{
		if (now_us < retry_us)
			return false;
		retry_us = now_us + RECONNECT_MS * INT64CONST(1000);
		memset(reported, 0, sizeof(reported));
		if (!rp_standby_open(role, error, sizeof(error)))
		{
			connection_note(false, error);
			return false;
		}
		connection_note(true, "");
	}
	if (rp_standby_read(asked, error, sizeof(error)))
		return true;
	connection_note(false, error);
	return false;
}

/* Return whether a commit could still begin to wait for what was flushed. */
static bool
any_outstanding(void)
{
	return chosen < flushed || levels[RP_ACK_STORED].acked < flushed ||
		   levels[RP_ACK_APPLIED].acked < flushed;
}

/* Take one step, and wait until there is something to do. */
static void
sync_step(void)
{
	static RpBackoff looking = {LOOK_AGAIN_MS};
	char error[RP_ERROR_TEXT_SIZE];
	int64 now_us = rp_monotonic_us();
	XLogRecPtr before = flushed;
	bool asked;
	bool waits;

	if (!connection_continue(&asked, now_us))
	{
		rp_standby_wait(false, RECONNECT_MS);
		return;
	}
	waits = levels_update(now_us);
	commits_hurry();
	if (!positions_report(asked, error, sizeof(error)))
	{
		connection_note(false, error);
		return;
	}
	waits_publish();
	nodes_yield(waits, now_us);
	if (waits || flushed != before)
		rp_backoff_reset(&looking);
	rp_backoff_fail(&looking, LOOK_AGAIN_MS, LOOK_LAST_MS);
	if (waits)
		rp_standby_wait(true, yielding.delay_ms);
	else if (flushed != before)
		rp_standby_wait(false, looking.delay_ms);
	else
		rp_standby_wait(true, any_outstanding() ? looking.delay_ms : -1);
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
