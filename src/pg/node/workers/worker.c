/*
 * worker.c
 *	  What all background workers of replp2p have in common: how they start, wait and exit.
 *
 * A worker registers in its entry (RpNode.workers) under RpNode.lock before it connects to the
 * database, and only if the entry's stop flag is not set. It clears the entry after it has left the
 * server's list of backends of that database. So a process that sets the stop flag under the same
 * lock, and then sees pid = 0, knows that no worker is in the database or can enter it. The
 * commands that drop, rename or copy a database rely on that (drops.c).
 *
 * A worker exits with code 0 when its stop flag is set or its node is gone. SIGTERM is for workers
 * that do not check this in time. A worker also exits when the postmaster dies, whether it waits or
 * not.
 *
 * If an error terminates a worker, last_error in its entry has the message. A log hook saves it
 * there, because no PG_CATCH sees this error. The launcher starts the worker again.
 */
#include "postgres.h"

#include <signal.h>

#include "access/xact.h"
#include "miscadmin.h"
#include "pgstat.h"
#include "postmaster/bgworker.h"
#include "storage/ipc.h"
#include "storage/pmsignal.h"
#include "storage/proc.h"
#include "tcop/tcopprot.h"
#include "utils/guc.h"
#include "utils/memutils.h"

#include "node/progress/leadership.h"
#include "node/progress/pollers.h"
#include "node/workers/reload.h"
#include "node/workers/worker.h"
#include "query/old_blockers.h"
#include "server/callbacks.h"
#include "server/compat_settings.h"
#include "server/setting_records.h"
#include "support/attempt.h"
#include "support/error_text.h"
#include "support/monotonic.h"
#include "support/pinned_settings.h"
#include "support/wait.h"

#define STOP_POLL_MS 100 /* interval of checks whether the workers have ended */
#define RUN_LOOK_MS 1000
#define SLOT_WARNING_US USECS_PER_MINUTE
#define STOP_GRACE_MS 1000 /* after this time they get a SIGTERM */

RpNode *rp_node_of_worker = NULL;
bool rp_in_worker = false;
bool rp_worker_fetches = false;

/* The node and kind of the worker entry of this process; NULL if the process has none. */
static RpNode *my_node = NULL;
static RpWorkerKind my_kind;

static char fatal_text[RP_ERROR_TEXT_SIZE];
static bool fatal_quotes_rows;

/*
 * Settings that a worker depends on. They override postgresql.conf and the settings of database and
 * role.
 */
static const struct
{
	const char *name;
	const char *value;
} pinned_settings[] = {
	{"statement_timeout", "0"},
	{"lock_timeout", "0"},
	{"idle_in_transaction_session_timeout", "0"},
	RP_PINNED_BY_VERSION{"default_transaction_isolation", "read committed"},
	{"default_transaction_read_only", "off"},
	{"default_transaction_deferrable", "off"},
	{"synchronous_commit", "off"},
	{"session_replication_role", "replica"},
	{"jit", "off"},
	{"quote_all_identifiers", "off"}, /* names of types are compared between nodes */
	{"role", "none"},
	{"row_security", "on"},
	/* parallel workers would run code of users without the rules of rights/owner.h */
	{"max_parallel_workers_per_gather", "0"},
	{"max_parallel_maintenance_workers", "0"},
	{"exit_on_error", "off"},
	{"track_io_timing", "on"}, /* for apply/group/read_ahead.c */
};

bool
rp_worker_is(RpWorkerKind kind)
{
	return my_node != NULL && my_kind == kind;
}

const char *
rp_worker_name(RpWorkerKind kind)
{
	switch (kind)
	{
		case RP_WORKER_CAPTURE:
			return "capture";
		case RP_WORKER_GOSSIP:
			return "gossip";
		case RP_WORKER_APPLY:
			return "apply";
		case RP_WORKER_JOIN:
			return "join";
		case RP_WORKER_SWEEP:
			return "sweep";
		case RP_WORKER_HEALTH:
			return "health";
		case RP_WORKER_LEADER:
			return "leader";
		case RP_WORKER_FEED:
			return "feed";
		case RP_WORKER_KINDS:
			break;
	}
	return "unknown";
}

void
rp_worker_log_note(const ErrorData *error)
{
	if (my_node != NULL && error->elevel >= ERROR && error->message != NULL &&
		error->sqlerrcode != ERRCODE_ADMIN_SHUTDOWN)
	{
		strlcpy(fatal_text, error->message, sizeof(fatal_text));
		fatal_quotes_rows = rp_error_quotes_rows(error->sqlerrcode);
	}
}

/*
 * Clear the entry. Runs after this process has left the list of backends, before it gives up its
 * PGPROC.
 */
static void
worker_leave(int code, Datum unused)
{
	RpWorkerEntry *entry = &my_node->workers[my_kind];

	(void) unused;
	if (code != 0 && fatal_text[0] != '\0')
		rp_worker_error_record(my_node, my_kind, fatal_text, fatal_quotes_rows);
	LWLockAcquire(&my_node->lock, LW_EXCLUSIVE);
	entry->pid = 0;
	entry->latch = NULL;
	LWLockRelease(&my_node->lock);
	ConditionVariableBroadcast(&my_node->status_cv);
	rp_launcher_wake();
}

/* Return whether a worker must exit. Reads without a lock, as callers check repeatedly. */
static bool
worker_must_leave(RpNode *node, RpWorkerKind kind)
{
	volatile RpNode *shared = node;

	return shared->workers[kind].stop ||
		   (shared->status == RP_NODE_GONE && kind != RP_WORKER_SWEEP);
}

/*
 * Register in the entry. Exit with code 0 if the worker must not run, or another process has the
 * entry.
 */
static void
worker_enter(RpNode *node, RpWorkerKind kind)
{
	RpWorkerEntry *entry = &node->workers[kind];
	bool enter;

	Assert(my_node == NULL);
	LWLockAcquire(&node->lock, LW_EXCLUSIVE);
	enter = entry->pid == 0 && !worker_must_leave(node, kind);
	if (enter)
	{
		entry->pid = MyProcPid;
		entry->latch = MyLatch;
		if (!entry->is_renewed)
			entry->started_us = rp_monotonic_us();
	}
	LWLockRelease(&node->lock);
	if (!enter)
		proc_exit(0);
	my_node = node;
	my_kind = kind;
	on_shmem_exit(worker_leave, (Datum) 0);
}

/*
 * Let changes of two settings have no effect. Functions of users run in workers, and refusing a
 * change would stop the replication of a function with such a SET clause.
 */
static void
settings_detach(const char *first, const char *second)
{
	rp_setting_detach(first);
	rp_setting_detach(second);
}

/*
 * Exit callback. The server releases a session's locks on tables only by the abort of a
 * transaction. If a worker exits between two transactions, its locks would stay until the next
 * restart.
 */
static void
session_locks_release(int code, Datum arg)
{
	LockReleaseAll(DEFAULT_LOCKMETHOD, true);
}

/* Connect to a database, override the settings, and set application_name for pg_stat_activity. */
static void
worker_connect(Oid dboid, uint32 flags, const char *role)
{
	char name[NAMEDATALEN];

	/* the owner of the database can store these, too; only the folder rights changes the user */
	settings_detach("role", "session_authorization");
	BackgroundWorkerInitializeConnectionByOid(dboid, InvalidOid, flags);
	rp_on_exit(session_locks_release, 0);
	rp_settings_pin();
	for (size_t i = 0; i < lengthof(pinned_settings); i++)
		SetConfigOption(pinned_settings[i].name, pinned_settings[i].value, PGC_SUSET,
						PGC_S_OVERRIDE);
	settings_detach("exit_on_error", "transaction_timeout");
	snprintf(name, sizeof(name), "replp2p %s", role);
	SetConfigOption("application_name", name, PGC_USERSET, PGC_S_OVERRIDE);
}

/*
 * Ask the postmaster to start a process for a database. The handle is allocated in
 * TopMemoryContext.
 */
bool
rp_worker_start(Oid dboid, const char *role, const char *main_name, uint32 extra,
				BackgroundWorkerHandle **handle)
{
	BackgroundWorker worker = {0};
	MemoryContext old;
	bool started;

	worker.bgw_flags = BGWORKER_SHMEM_ACCESS | BGWORKER_BACKEND_DATABASE_CONNECTION;
	worker.bgw_start_time = BgWorkerStart_RecoveryFinished;
	worker.bgw_restart_time = BGW_NEVER_RESTART;
	worker.bgw_notify_pid = MyProcPid;
	worker.bgw_main_arg = ObjectIdGetDatum(dboid);
	memcpy(worker.bgw_extra, &extra, sizeof(extra));
	rp_reload_prepare(&worker);
	snprintf(worker.bgw_type, BGW_MAXLEN, "replp2p %s", role);
	snprintf(worker.bgw_name, BGW_MAXLEN, "replp2p %s %u", role, dboid);
	strlcpy(worker.bgw_library_name, "replp2p", BGW_MAXLEN);
	strlcpy(worker.bgw_function_name, main_name, BGW_MAXLEN);

	old = MemoryContextSwitchTo(TopMemoryContext);
	started = RegisterDynamicBackgroundWorker(&worker, handle);
	MemoryContextSwitchTo(old);
	return started;
}

void
rp_worker_slot_warn(const char *role)
{
	static int64 due_us = 0;

	if (rp_monotonic_us() < due_us)
		return;
	due_us = rp_monotonic_us() + SLOT_WARNING_US;
	ereport(WARNING, errcode(ERRCODE_CONFIGURATION_LIMIT_EXCEEDED),
			errmsg("no free slot for the %s worker", role),
			errdetail("It starts when a slot becomes free."),
			errhint("Raise max_worker_processes and restart, or lower max_parallel_workers."));
}

/* Cleanup of rp_worker_run() after an ERROR or at exit. */
static void
run_end(int code, Datum handle)
{
	(void) code;
	TerminateBackgroundWorker((BackgroundWorkerHandle *) DatumGetPointer(handle));
	(void) WaitForBackgroundWorkerShutdown((BackgroundWorkerHandle *) DatumGetPointer(handle));
}

void
rp_worker_run(const char *role, const char *main_name)
{
	BackgroundWorkerHandle *handle;
	pid_t pid;

	if (!rp_worker_start(MyDatabaseId, role, main_name, 0, &handle))
		ereport(ERROR, errcode(ERRCODE_CONFIGURATION_LIMIT_EXCEEDED),
				errmsg("could not start a background worker"),
				errhint("Increase max_worker_processes, or try again later."));
	PG_ENSURE_ERROR_CLEANUP(run_end, PointerGetDatum(handle));
	{
		/* the postmaster wakes this process when the other one has ended */
		while (GetBackgroundWorkerPid(handle, &pid) != BGWH_STOPPED)
			rp_pause(RUN_LOOK_MS, RP_WAIT_WORKER);
	}
	PG_END_ENSURE_ERROR_CLEANUP(run_end, PointerGetDatum(handle));
	pfree(handle);
}

/* Set up the handling of signals and errors. */
static void
process_begin(void)
{
	rp_reload_begin();
	pqsignal(SIGTERM, die);
	rp_old_blockers_watch();
	BackgroundWorkerUnblockSignals();
	rp_in_worker = true;
	rp_catalog_races_reclassify();
}

/* Call process_begin(), and return the node. Exit with code 0 if there is none. */
static RpNode *
process_begin_for(Oid dboid)
{
	RpNode *node;

	process_begin();
	node = rp_node_find(dboid);
	if (node == NULL)
		proc_exit(0);
	return rp_node_of_worker = node;
}

/* Start a worker of the node of dboid, connected to the database connect_to. */
RpNode *
rp_worker_open_in(Oid dboid, RpWorkerKind kind, Oid connect_to)
{
	RpNode *node = process_begin_for(dboid);

	worker_enter(node, kind);

	worker_connect(connect_to, connect_to == dboid ? 0 : BGWORKER_BYPASS_ALLOWCONN,
				   rp_worker_name(kind));
	return node;
}

/* Start a worker. Its main function calls this first. */
RpNode *
rp_worker_open(Datum dboid, RpWorkerKind kind)
{
	return rp_worker_open_in(DatumGetObjectId(dboid), kind, DatumGetObjectId(dboid));
}

/* Start a helper process, which has no entry. The worker that started it must also terminate it. */
RpNode *
rp_worker_open_helper(Oid dboid, const char *role)
{
	RpNode *node = process_begin_for(dboid);

	worker_connect(dboid, 0, role);
	return node;
}

void
rp_worker_open_alone(Oid dboid, const char *role)
{
	process_begin();
	worker_connect(dboid, 0, role);
}

/*
 * Exit if the worker must stop; handle interrupts and reload. Return true if settings were
 * reloaded.
 */
bool
rp_worker_check(RpNode *node, RpWorkerKind kind)
{
	if (!PostmasterIsAlive())
		proc_exit(1);
	CHECK_FOR_INTERRUPTS();
	if (worker_must_leave(node, kind))
		proc_exit(0);
	SetCurrentStatementStartTimestamp(); /* now() in the next transaction */
	if (kind == RP_WORKER_CAPTURE)
		rp_liveness_report(node, &node->leadership->capture_us);
	return rp_reload_process();
}

/* Wait until the latch is set, at most timeout_ms (negative: no limit). Resets the latch. */
void
rp_worker_wait(RpNode *node, RpWorkerKind kind, long timeout_ms)
{
	static const RpWait waits[RP_WORKER_KINDS] = {
		[RP_WORKER_CAPTURE] = RP_WAIT_CAPTURE_MAIN, [RP_WORKER_GOSSIP] = RP_WAIT_GOSSIP_MAIN,
		[RP_WORKER_APPLY] = RP_WAIT_APPLY_MAIN,     [RP_WORKER_JOIN] = RP_WAIT_JOIN_MAIN,
		[RP_WORKER_HEALTH] = RP_WAIT_HEALTH_MAIN,   [RP_WORKER_SWEEP] = RP_WAIT_RETRY,
		[RP_WORKER_LEADER] = RP_WAIT_ELECTION,      [RP_WORKER_FEED] = RP_WAIT_FEED_MAIN,
	};
	int events = WL_LATCH_SET | WL_EXIT_ON_PM_DEATH;

	(void) rp_worker_check(node, kind);
	if (timeout_ms >= 0)
		events |= WL_TIMEOUT;
	(void) WaitLatch(MyLatch, events, timeout_ms, rp_wait_event(waits[kind]));
	ResetLatch(MyLatch);
	(void) rp_worker_check(node, kind);
}

/* Wake all workers that must exit; with force, also send SIGTERM. Return whether one still runs. */
bool
rp_workers_signal_exit(RpNode *node, bool force)
{
	bool running = false;

	/*
	 * A process whose pid is in the entry is alive: it clears the entry under the same lock before
	 * it ends.
	 */
	LWLockAcquire(&node->lock, LW_EXCLUSIVE);
	for (int kind = 0; kind < RP_WORKER_KINDS; kind++)
	{
		RpWorkerEntry *entry = &node->workers[kind];

		if (entry->pid == 0 || entry->pid == MyProcPid || !worker_must_leave(node, kind))
			continue;
		running = true;
		SetLatch(entry->latch);
		if (force)
			(void) kill(entry->pid, SIGTERM);
	}
	LWLockRelease(&node->lock);
	return running;
}

void
rp_worker_restart(RpNode *node, RpWorkerKind kind)
{
	LWLockAcquire(&node->lock, LW_EXCLUSIVE); /* as above */
	if (node->workers[kind].pid != 0)
		(void) kill(node->workers[kind].pid, SIGTERM);
	LWLockRelease(&node->lock);
}

void
rp_worker_exit_for_restart(RpNode *node, RpWorkerKind kind)
{
	LWLockAcquire(&node->lock, LW_EXCLUSIVE);
	node->workers[kind].renews = true;
	LWLockRelease(&node->lock);
	proc_exit(0);
}

/* Set or clear the stop flag of all workers of the node. */
static void
workers_set_stop(RpNode *node, bool stop)
{
	LWLockAcquire(&node->lock, LW_EXCLUSIVE);
	for (int kind = 0; kind < RP_WORKER_KINDS; kind++)
		node->workers[kind].stop = stop;
	LWLockRelease(&node->lock);
}

/*
 * Return whether a command has stopped the workers. Reads without a lock, as callers check
 * repeatedly.
 */
bool
rp_workers_are_stopped(RpNode *node)
{
	volatile RpNode *shared = node;

	return shared->workers[RP_WORKER_GOSSIP].stop;
}

/*
 * Stop all workers of a database and wait until they have left it. The caller must call
 * rp_workers_allow() afterwards, even after an error.
 */
void
rp_workers_stop_and_wait(Oid dboid)
{
	RpNode *node = rp_node_find(dboid);
	int64 start = rp_monotonic_us();

	if (node == NULL)
		return;
	workers_set_stop(node, true);
	/* backends that hold a long poll must also leave the database */
	rp_pollers_wake(node, NULL);
	ConditionVariablePrepareToSleep(&node->status_cv);
	while (
		rp_workers_signal_exit(node, rp_monotonic_us() - start >= STOP_GRACE_MS * INT64CONST(1000)))
		(void) rp_sleep_on(&node->status_cv, RP_NO_DEADLINE, STOP_POLL_MS, RP_WAIT_WORKER);
	ConditionVariableCancelSleep();
}

void
rp_workers_allow(Oid dboid)
{
	RpNode *node = rp_node_find(dboid);

	if (node == NULL)
		return;
	workers_set_stop(node, false);
	rp_launcher_wake();
}

/*
 * Mark a node as gone, so that everything of it outside its database is removed: slot, replication
 * origins, files. Commit callbacks call this, so it raises no error.
 */
void
rp_node_sweep_after_commit(Oid dboid)
{
	RpNode *node = rp_node_find(dboid);

	if (node == NULL)
		return;
	LWLockAcquire(&node->lock, LW_EXCLUSIVE);
	node->status = RP_NODE_GONE;
	LWLockRelease(&node->lock);
	workers_set_stop(node, false);
	(void) rp_workers_signal_exit(node, false);
	ConditionVariableBroadcast(&node->status_cv);
	rp_launcher_wake();
}

void
rp_worker_stop(RpNode *node, RpWorkerKind kind)
{
	LWLockAcquire(&node->lock, LW_EXCLUSIVE);
	node->workers[kind].stop = true;
	LWLockRelease(&node->lock);
	rp_worker_restart(node, kind);
	while (((volatile RpNode *) node)->workers[kind].pid != 0)
		(void) rp_sleep_on(&node->status_cv, RP_NO_DEADLINE, 100, RP_WAIT_WORKER);
	ConditionVariableCancelSleep();
}

void
rp_worker_allow(RpNode *node, RpWorkerKind kind)
{
	LWLockAcquire(&node->lock, LW_EXCLUSIVE);
	node->workers[kind].stop = false;
	node->workers[kind].renews = true;
	LWLockRelease(&node->lock);
	rp_worker_retry_now(node, kind);
}

void
rp_feed_worker_want(RpNode *node)
{
	if (pg_atomic_exchange_u32(&node->has_partners, 1) == 0)
		rp_launcher_wake();
}

void
rp_worker_retry_now(RpNode *node, RpWorkerKind kind)
{
	LWLockAcquire(&node->lock, LW_EXCLUSIVE);
	node->workers[kind].retry_us = 0;
	LWLockRelease(&node->lock);
	rp_launcher_wake();
}
