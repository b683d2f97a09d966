/*
 * launcher.c
 *	  The launcher: one process per cluster that keeps the workers of every node running.
 *
 * When it starts, it reads the folder replp2p/ of the data directory. A subfolder belongs to a node
 * if its database exists and it contains a key file. If the database does not exist, the subfolder
 * is a leftover and is swept. If there is no key file, create_group may be about to write it, and
 * the launcher ignores the subfolder. It also reads the replication slots: pg_upgrade may have
 * carried over the slot of a node and nothing else of it. The gossip worker finds that out, and the
 * slot is swept, since it would retain WAL forever. Later, create_group and join_group reserve
 * entries themselves and wake the launcher.
 *
 * The status of a node determines which workers it needs (wanted_workers):
 *
 *	  NONE       gossip. It reads the catalog and finds either the status, or that there is
 *				 no node, which makes the status GONE. It waits for an uncommitted
 *				 create_group, by RP_LOCK_NODE.
 *	  CREATING   capture, gossip, apply
 *	  ACTIVE, LEAVING    capture, gossip, apply, health
 *	  JOINING    capture, gossip, join
 *	  CATCHUP    capture, gossip, apply, join
 *	  REWINDING  capture, gossip, apply, health, join
 *	  EVICTED    capture, gossip
 *	  GONE       sweep, once all other workers have ended; then the entry is freed
 *
 * The launcher restarts workers, after a delay that doubles from 100 ms to 30 s. The postmaster
 * does not restart them (BGW_NEVER_RESTART), because after a crash of the cluster both would start
 * each worker. A worker that has run for a minute resets the delay. A restarted launcher has no
 * handles of workers that still run. It finds those workers by their entries in shared memory, and
 * a worker that was started twice exits.
 *
 * There is one sync worker for all nodes, if synchronous_standby_names asks for it (sync/sync.c).
 *
 * When the server shuts down, the launcher decides how long replication continues (shutdown.c).
 *
 * The launcher is connected to no database, so it never blocks DROP DATABASE and similar commands.
 * Of the catalogs it reads only pg_database. It holds RpNode.lock only briefly.
 */
#include "postgres.h"

#include <limits.h>
#include <sys/stat.h>

#include "access/heapam.h"
#include "access/htup_details.h"
#include "access/tableam.h"
#include "access/table.h"
#include "access/xact.h"
#include "catalog/pg_control.h"
#include "catalog/pg_database.h"
#include "miscadmin.h"
#include "pgstat.h"
#include "postmaster/bgworker.h"
#include "postmaster/interrupt.h"
#include "replication/slot.h"
#include "replication/syncrep.h"
#include "storage/fd.h"
#include "storage/proc.h"
#include "tcop/tcopprot.h"
#include "utils/backend_status.h"
#include "utils/guc.h"
#include "utils/memutils.h"
#include "utils/snapmgr.h"

#include "node/lifecycle/blockers.h"
#include "node/lifecycle/launcher.h"
#include "node/lifecycle/shutdown.h"
#include "node/lifecycle/sweep.h"
#include "node/names.h"
#include "node/progress/leadership.h"
#include "node/progress/sync_state.h"
#include "node/status/faults.h"
#include "node/workers/client_defaults.h"
#include "node/workers/reload.h"
#include "node/workers/worker.h"
#include "server/callbacks.h"
#include "support/backoff.h"
#include "support/directory.h"
#include "support/monotonic.h"
#include "support/small_file.h"
#include "support/wait.h"

#define LAUNCHER_RESTART_S 5
#define BACKOFF_MIN_MS 100
#define BACKOFF_MAX_MS 30000
#define HEALTHY_MS 60000   /* a worker that ran this long restarts after BACKOFF_MIN_MS */
#define GONE_GRACE_MS 1000 /* after this, workers of a node that is gone get a SIGTERM */
#define GONE_POLL_MS 200
/* Time from the end of the sync worker to its restart. */
#define SYNC_RESTART_MS 1000

/* No check is due until another process wakes the launcher. */
#define NEVER PG_INT64_MAX

#define WANT(kind) (1U << (kind))
#define WANT_ALL (WANT(RP_WORKER_CAPTURE) | WANT(RP_WORKER_GOSSIP) | WANT(RP_WORKER_APPLY))

static const uint32 wanted_workers[] = {
	[RP_NODE_NONE] = WANT(RP_WORKER_GOSSIP),
	[RP_NODE_CREATING] = WANT_ALL,
	[RP_NODE_JOINING] = WANT(RP_WORKER_CAPTURE) | WANT(RP_WORKER_GOSSIP) | WANT(RP_WORKER_JOIN),
	[RP_NODE_CATCHUP] = WANT_ALL | WANT(RP_WORKER_JOIN),
	[RP_NODE_ACTIVE] = WANT_ALL | WANT(RP_WORKER_HEALTH),
	[RP_NODE_REWINDING] = WANT_ALL | WANT(RP_WORKER_HEALTH) | WANT(RP_WORKER_JOIN),
	[RP_NODE_LEAVING] = WANT_ALL | WANT(RP_WORKER_HEALTH),
	[RP_NODE_GONE] = WANT(RP_WORKER_SWEEP),
	[RP_NODE_EVICTED] = WANT(RP_WORKER_CAPTURE) | WANT(RP_WORKER_GOSSIP),
};

/* Return whether a node of this status needs such a worker. */
bool
rp_worker_is_wanted(RpNodeStatus status, RpWorkerKind kind)
{
	return (wanted_workers[status] & WANT(kind)) != 0;
}

static const char *const worker_mains[RP_WORKER_KINDS] = {
	[RP_WORKER_CAPTURE] = "rp_capture_main", [RP_WORKER_GOSSIP] = "rp_gossip_main",
	[RP_WORKER_APPLY] = "rp_apply_main",     [RP_WORKER_JOIN] = "rp_join_main",
	[RP_WORKER_SWEEP] = "rp_sweep_main",     [RP_WORKER_HEALTH] = "rp_health_main",
	[RP_WORKER_LEADER] = "rp_leader_main",   [RP_WORKER_FEED] = "rp_feed_main",
};

/* The launcher's state of one worker. */
typedef struct SupervisedWorker
{
	BackgroundWorkerHandle *handle; /* NULL = not started by this launcher, or has ended */
	int64 started_us;               /* monotonic */
	RpBackoff backoff;
} SupervisedWorker;

/* The launcher's state of one entry of RpShared.nodes. */
typedef struct SupervisedNode
{
	int64 gone_since_us; /* monotonic; 0 = status is not GONE */
	SupervisedWorker workers[RP_WORKER_KINDS];
} SupervisedNode;

/* One for each entry of RpShared.nodes, by its index; in TopMemoryContext. */
static SupervisedNode *supervised_nodes;
/* The databases whose interrupted rejoin() has no worker yet. In TopMemoryContext. */
static List *due_rejoins = NIL;

void
rp_launcher_register(void)
{
	BackgroundWorker worker;

	memset(&worker, 0, sizeof(worker));
	worker.bgw_flags = BGWORKER_SHMEM_ACCESS | BGWORKER_BACKEND_DATABASE_CONNECTION;
	worker.bgw_start_time = BgWorkerStart_RecoveryFinished;
	worker.bgw_restart_time = LAUNCHER_RESTART_S;
	strlcpy(worker.bgw_name, "replp2p launcher", BGW_MAXLEN);
	strlcpy(worker.bgw_type, "replp2p launcher", BGW_MAXLEN);
	strlcpy(worker.bgw_library_name, "replp2p", BGW_MAXLEN);
	strlcpy(worker.bgw_function_name, "rp_launcher_main", BGW_MAXLEN);
	RegisterBackgroundWorker(&worker);
}

/*
 * Return the database to which a worker of dboid connects: dboid if it exists, else any other one,
 * preferably not a template.
 */
static Oid
launcher_find_database(Oid dboid)
{
	MemoryContext oldcontext = CurrentMemoryContext;
	Relation relation;
	TableScanDesc scan;
	HeapTuple tuple;
	Oid other = InvalidOid;
	bool found = false;

	StartTransactionCommand();
	(void) GetTransactionSnapshot();
	relation = table_open(DatabaseRelationId, AccessShareLock);
	scan = table_beginscan_catalog(relation, 0, NULL);
	while (!found && HeapTupleIsValid(tuple = heap_getnext(scan, ForwardScanDirection)))
	{
		Form_pg_database database = (Form_pg_database) GETSTRUCT(tuple);

		if (database->oid == dboid)
			found = true;
		else if (database->datallowconn && (!OidIsValid(other) || !database->datistemplate))
			other = database->oid;
	}
	table_endscan(scan);
	table_close(relation, AccessShareLock);
	CommitTransactionCommand();
	MemoryContextSwitchTo(oldcontext);
	return found ? dboid : other;
}

/*
 * Reserve an entry for the database of a folder or slot, and sweep it if the database is dropped.
 */
static void
launcher_reserve_node(Oid dboid)
{
	bool is_dropped;
	RpNode *node;

	/* Already reserved before this launcher started, or by a concurrent create_group. */
	if (rp_node_find(dboid) != NULL)
		return;
	is_dropped = launcher_find_database(dboid) != dboid;
	node = rp_node_reserve(dboid);
	if (node == NULL)
		ereport(WARNING, errcode(ERRCODE_CONFIGURATION_LIMIT_EXCEEDED),
				errmsg("could not start the node of database %u: limit of "
					   "replp2p.max_databases nodes reached",
					   dboid),
				errhint("Raise replp2p.max_databases and restart."));
	else if (is_dropped)
		rp_node_sweep_after_commit(dboid);
	else
	{
		LWLockAcquire(&node->lock, LW_EXCLUSIVE);
		node->resumed = true;
		LWLockRelease(&node->lock);
	}
}

/*
 * Handle one name in the folder replp2p/: the folder of a database, or one that a sweep has
 * renamed.
 */
static void
launcher_reserve_folder(const char *name)
{
	char *end;
	unsigned long number;

	errno = 0;
	number = strtoul(name, &end, 10);
	if (errno != 0 || end == name || number == 0 || number > PG_UINT32_MAX)
		return;
	if (*end == '\0')
		launcher_reserve_node((Oid) number);
	else if (strcmp(end, RP_REMOVED_SUFFIX) == 0)
	{
		char *path = psprintf("%s/%s", RP_DIRECTORY, name);

		rp_directory_remove(path);
		pfree(path);
	}
}

/* Reserve entries for all nodes that have a replication slot. */
static void
launcher_scan_slots(void)
{
	ListCell *cell;

	foreach(cell, rp_slot_databases())
		launcher_reserve_node(lfirst_oid(cell));
}

/* Return the names in a folder; NIL if it does not exist. */
static List *
folder_names(const char *path)
{
	DIR *directory;
	struct dirent *entry;
	struct stat status;
	List *names = NIL;

	if (stat(path, &status) != 0)
		return NIL;
	/* Read all names first: the end of a transaction closes the directory. */
	directory = AllocateDir(path);
	while ((entry = ReadDir(directory, path)) != NULL)
		names = lappend(names, pstrdup(entry->d_name));
	FreeDir(directory);
	return names;
}

/* Reserve entries for all nodes in the folder replp2p/, and remove leftovers. */
static void
launcher_scan_folders(void)
{
	List *names = folder_names(RP_DIRECTORY);
	ListCell *cell;

	foreach(cell, names)
		launcher_reserve_folder(lfirst(cell));
	list_free_deep(names);
}

/* Find each rejoin() that was interrupted after the node had left its group. */
static void
launcher_scan_rejoins(void)
{
	List *names = folder_names(rp_directory_path(InvalidOid));
	ListCell *cell;

	foreach(cell, names)
	{
		char *suffix;
		Oid dboid = (Oid) strtoul(lfirst(cell), &suffix, 10);

		if (strcmp(suffix, RP_INVITE_SUFFIX) != 0 || !OidIsValid(dboid))
			continue;
		if (launcher_find_database(dboid) != dboid)
			rp_file_remove(InvalidOid, lfirst(cell));
		else
			due_rejoins = lappend_oid(due_rejoins, dboid);
	}
	list_free_deep(names);
}

/* Return the monotonic time in microseconds at which delay_ms will have passed. */
static int64
after_ms(int delay_ms)
{
	return rp_monotonic_us() + delay_ms * INT64CONST(1000);
}

/* Do not start a worker again before it is due. */
static void
worker_retry_after(RpNode *node, RpWorkerKind kind, const RpBackoff *backoff)
{
	LWLockAcquire(&node->lock, LW_EXCLUSIVE);
	node->workers[kind].retry_us = backoff->due_us;
	LWLockRelease(&node->lock);
}

/* Free the handle of a worker that has ended, and set the delay before its restart. */
static void
worker_ended(RpNode *node, RpWorkerKind kind, SupervisedWorker *state)
{
	pfree(state->handle);
	state->handle = NULL;
	if (node->workers[kind].renews)
		return;
	if (rp_monotonic_us() - state->started_us >= HEALTHY_MS * INT64CONST(1000))
		rp_backoff_reset(&state->backoff);
	rp_backoff_fail(&state->backoff, BACKOFF_MIN_MS, BACKOFF_MAX_MS);
	worker_retry_after(node, kind, &state->backoff);
}

/* Start a worker, or sweep the node if its database is dropped. */
static void
worker_launch(RpNode *node, RpWorkerKind kind, SupervisedWorker *state)
{
	Oid connect_to = launcher_find_database(node->dboid);
	bool renews = node->workers[kind].renews;
	bool started;

	if (connect_to != node->dboid && kind != RP_WORKER_SWEEP)
	{
		rp_node_sweep_after_commit(node->dboid);
		return;
	}
	node->workers[kind].is_renewed = renews;
	node->workers[kind].renews = false; /* no worker runs that could write it */
	started = rp_worker_start(node->dboid, rp_worker_name(kind), worker_mains[kind], connect_to,
							  &state->handle);
	state->started_us = rp_monotonic_us();
	if (!started)
	{
		state->handle = NULL;
		rp_backoff_set(&state->backoff, RP_NO_SLOT_RETRY_MS);
		worker_retry_after(node, kind, &state->backoff);
		rp_worker_error_record(node, kind, RP_NO_SLOT_TEXT, false);
		rp_worker_slot_warn(rp_worker_name(kind));
		return;
	}
	/* It has run before if started_us is set, even if another launcher started it. */
	LWLockAcquire(&node->lock, LW_EXCLUSIVE);
	if (node->workers[kind].started_us != 0 && !renews)
		node->workers[kind].restarts++;
	LWLockRelease(&node->lock);
}

/*
 * Start one worker if it is wanted and due. Return the monotonic time of the next check, or NEVER.
 */
static int64
worker_supervise(RpNode *node, RpWorkerKind kind, SupervisedWorker *state, bool wanted)
{
	RpWorkerEntry entry;
	pid_t pid;

	if (state->handle != NULL)
	{
		if (GetBackgroundWorkerPid(state->handle, &pid) != BGWH_STOPPED)
			return NEVER;
		worker_ended(node, kind, state);
	}
	LWLockAcquire(&node->lock, LW_SHARED);
	entry = node->workers[kind];
	LWLockRelease(&node->lock);
	if (entry.stop)
		rp_backoff_reset(&state->backoff);
	if (!wanted || entry.stop || entry.pid != 0)
		return NEVER;
	if (entry.retry_us > rp_monotonic_us())
		return entry.retry_us;
	worker_launch(node, kind, state);
	return state->handle != NULL ? NEVER : rp_monotonic_us();
}

/*
 * Make the workers of a node that is gone exit. Return true if all but the sweep worker have ended.
 */
static bool
node_workers_ended(RpNode *node, SupervisedNode *supervised)
{
	int64 now = rp_monotonic_us();

	if (supervised->gone_since_us == 0)
		supervised->gone_since_us = now;
	if (rp_workers_signal_exit(node,
							   now - supervised->gone_since_us >= GONE_GRACE_MS * INT64CONST(1000)))
		return false;
	for (int kind = 0; kind < RP_WORKER_KINDS; kind++)
	{
		if (kind != RP_WORKER_SWEEP && supervised->workers[kind].handle != NULL)
			return false;
	}
	return true;
}

/* Free the entry of a node if it is swept and its sweep worker has ended. Return whether it did. */
static bool
node_release_if_swept(RpNode *node, SupervisedNode *supervised)
{
	bool done;

	LWLockAcquire(&node->lock, LW_SHARED);
	done = node->swept && node->workers[RP_WORKER_SWEEP].pid == 0;
	LWLockRelease(&node->lock);
	if (!done || supervised->workers[RP_WORKER_SWEEP].handle != NULL)
		return false;
	rp_node_release(node);
	memset(supervised, 0, sizeof(*supervised));
	return true;
}

/* Start the workers of one node that are due. Return the time of the next check, as above. */
static int64
node_supervise(RpNode *node, SupervisedNode *supervised)
{
	RpNodeStatus status = rp_node_status(node);
	uint32 wanted = wanted_workers[status];
	int64 next = NEVER;
	int64 blockers_at;

	if ((wanted & WANT(RP_WORKER_CAPTURE)) != 0 && rp_election_runs(node))
		wanted |= WANT(RP_WORKER_LEADER);
	if (status == RP_NODE_ACTIVE && pg_atomic_read_u32(&node->has_partners) != 0)
		wanted |= WANT(RP_WORKER_FEED);
	if (status == RP_NODE_GONE)
	{
		if (!node_workers_ended(node, supervised))
		{
			wanted = 0;
			next = after_ms(GONE_POLL_MS);
		}
		else if (node->swept)
			wanted = 0;
	}
	for (int kind = 0; kind < RP_WORKER_KINDS; kind++)
	{
		int64 at =
			worker_supervise(node, kind, &supervised->workers[kind], (wanted & WANT(kind)) != 0);

		next = Min(next, at);
	}
	if (status == RP_NODE_GONE && node_release_if_swept(node, supervised))
		return NEVER;
	blockers_at = rp_blockers_watch(node);
	return Min(next, blockers_at);
}

bool
rp_sync_is_wanted(void)
{
	const char *name = SyncRepConfig != NULL ? SyncRepConfig->member_names : NULL;

	for (int i = 0; name != NULL && i < SyncRepConfig->nmembers; i++)
	{
		if (pg_strcasecmp(name, "replp2p") == 0)
			return true;
		name += strlen(name) + 1;
	}
	return false;
}

/* Start the sync worker if it is wanted and due. Return the time of the next check, as above. */
static int64
sync_supervise(void)
{
	static BackgroundWorkerHandle *handle = NULL;
	static int64 retry_us = 0;
	pid_t pid;

	if (handle != NULL)
	{
		if (GetBackgroundWorkerPid(handle, &pid) != BGWH_STOPPED)
			return NEVER;
		pfree(handle);
		handle = NULL;
		retry_us = after_ms(SYNC_RESTART_MS);
	}
	if (!rp_sync_is_wanted() || ((volatile RpSync *) rp_shared->sync)->pid != 0)
		return NEVER;
	if (retry_us > rp_monotonic_us())
		return retry_us;
	if (!rp_worker_start(InvalidOid, "sync", "rp_sync_main", 0, &handle))
	{
		handle = NULL;
		retry_us = after_ms(RP_NO_SLOT_RETRY_MS);
		rp_worker_slot_warn("sync");
		return retry_us;
	}
	return NEVER;
}

/*
 * Start the workers that run once after the launcher has started: the finder, which finds nodes
 * without a slot and without a folder, and the interrupted rejoins. Return the time of the next
 * attempt, or NEVER.
 */
static int64
startup_supervise(void)
{
	static bool finder_is_due = true;

	if (finder_is_due)
		finder_is_due = !rp_worker_start(launcher_find_database(InvalidOid), "finder",
										 "rp_finder_main", 0, NULL);
	while (due_rejoins != NIL &&
		   rp_worker_start(linitial_oid(due_rejoins), "rejoin", "rp_rejoin_alone_main", 0, NULL))
		due_rejoins = list_delete_first(due_rejoins);
	if (!finder_is_due && due_rejoins == NIL)
		return NEVER;
	rp_worker_slot_warn(finder_is_due ? "finder" : "rejoin");
	return after_ms(RP_NO_SLOT_RETRY_MS);
}

/* Start all workers that are due. Return the time of the next check, as above. */
static int64
launcher_supervise(void)
{
	int64 startup_at = startup_supervise();
	int64 sync_at = sync_supervise();
	int64 rejoin_at = rp_blockers_watch_rejoin();
	int64 next = Min(startup_at, Min(sync_at, rejoin_at));

	for (int i = 0; i < rp_shared->max_nodes; i++)
	{
		RpNode *node = rp_node_at(i);
		int64 at = node != NULL ? node_supervise(node, &supervised_nodes[i]) : NEVER;

		next = Min(next, at);
	}
	return next;
}

/* Remove this process from shared memory when it exits. */
static void
launcher_leave(int code, Datum unused)
{
	(void) code;
	(void) unused;
	LWLockAcquire(&rp_shared->lock, LW_EXCLUSIVE);
	rp_shared->launcher_latch = NULL;
	rp_shared->launcher_pid = 0;
	LWLockRelease(&rp_shared->lock);
	rp_shutdown_release();
}

/* Announce this process in shared memory, so that others can wake it. */
static void
launcher_enter(void)
{
	LWLockAcquire(&rp_shared->lock, LW_EXCLUSIVE);
	rp_shared->launcher_latch = MyLatch;
	rp_shared->launcher_pid = MyProcPid;
	LWLockRelease(&rp_shared->lock);
	rp_on_exit(launcher_leave, (Datum) 0);
}

/* Main function of the launcher. Never returns. */
void
rp_launcher_main(Datum unused)
{
	(void) unused;
	pqsignal(SIGHUP, SignalHandlerForConfigReload);
	pqsignal(SIGTERM, die);
	BackgroundWorkerUnblockSignals();
	launcher_enter();
	BackgroundWorkerInitializeConnection(NULL, NULL, 0);
	pgstat_report_appname("replp2p launcher");
	MemoryContextSwitchTo(TopMemoryContext);
	supervised_nodes =
		MemoryContextAllocZero(TopMemoryContext, rp_shared->max_nodes * sizeof(SupervisedNode));
	rp_client_defaults_publish();
	launcher_scan_folders();
	launcher_scan_slots();
	rp_shared->nodes_known = true;
	launcher_scan_rejoins();
	rp_shutdown_watch_begin();

	for (;;)
	{
		int64 shutdown_at = rp_shutdown_watch();
		int64 workers_at = launcher_supervise();

		rp_pause(Max((Min(shutdown_at, workers_at) - rp_monotonic_us()) / 1000, 1),
				 RP_WAIT_LAUNCHER_MAIN);
		if (rp_reload_process())
			rp_reload_announce();
	}
}
