/*
 * worker.h
 *	  Start, wait and exit of background workers, and control of the workers of a node.
 */
#ifndef RP_WORKER_H
#define RP_WORKER_H

#include "postmaster/bgworker.h"

#include "node/shmem.h"
#include "server/compat_version.h"

/*
 * Start a background worker for the database dboid, without waiting for it. pg_stat_activity shows
 * it as "replp2p <role>". main_name is the name of its main function, such as "rp_apply_main".
 * `extra` goes into bgw_extra. `handle` may be NULL. Return false if all max_worker_processes are
 * in use.
 */
bool rp_worker_start(Oid dboid, const char *role, const char *main_name, uint32 extra,
					 BackgroundWorkerHandle **handle);

/* If no background worker slot is free, a process that needs one retries at this interval. */
#define RP_NO_SLOT_RETRY_MS 1000
/* The error that health() then shows for a worker. */
#define RP_NO_SLOT_TEXT "no free slot for a background worker"
/* Log that a worker could not be started. Repeated calls log at most one warning a minute. */
void rp_worker_slot_warn(const char *role);

/*
 * Start a background worker for this database, and wait until it has exited. role and main_name are
 * as for rp_worker_start(). If this backend is interrupted or exits, it terminates the worker
 * first. Raise an ERROR if all max_worker_processes are in use.
 */
void rp_worker_run(const char *role, const char *main_name);
/*
 * Initialize this process as a worker of a node, and return the node. A worker's main function
 * calls this first. It installs signal handlers, registers in RpNode.workers, and connects to the
 * database as the bootstrap superuser. The process exits with code 0 if the node is gone or the
 * worker must not run.
 *
 * The settings that workers depend on get fixed values. Among them are search_path pg_catalog,
 * DateStyle ISO, IntervalStyle postgres, TimeZone UTC, extra_float_digits 3, bytea_output hex,
 * synchronous_commit off and session_replication_role replica. Timeouts are disabled.
 */
RpNode *rp_worker_open(Datum dboid, RpWorkerKind kind);
/*
 * Initialize this process like rp_worker_open(), but as a helper that has no entry in
 * RpNode.workers. Return the node. `role` becomes part of application_name.
 */
RpNode *rp_worker_open_helper(Oid dboid, const char *role);
/*
 * Initialize this process like rp_worker_open_helper(), but do not exit if the database is not a
 * node.
 */
void rp_worker_open_alone(Oid dboid, const char *role);
/*
 * Initialize this process like rp_worker_open(), but connect to the database connect_to. The sweep
 * worker needs this, because the node's database dboid may have been dropped.
 */
RpNode *rp_worker_open_in(Oid dboid, RpWorkerKind kind, Oid connect_to);

extern RpNode *rp_node_of_worker; /* for rp_this_node() */

/*
 * Return the node for which this process works. A worker keeps its node until it exits, also if the
 * node is gone. In any other process, this is rp_node_required(), which can raise an ERROR.
 */
static inline RpNode *
rp_this_node(void)
{
	return rp_node_of_worker != NULL ? rp_node_of_worker : rp_node_required();
}

/*
 * Wait for the latch, at most timeout_ms. Calls rp_worker_check() before and after, and exits if
 * the postmaster dies.
 */
void rp_worker_wait(RpNode *node, RpWorkerKind kind, long timeout_ms);
/*
 * Process interrupts and reload the settings if requested. Exit if the postmaster is dead or the
 * worker must stop. Return true if the settings were reloaded. Call this in loops that do not call
 * rp_worker_wait().
 */
bool rp_worker_check(RpNode *node, RpWorkerKind kind);

/* Main functions of the workers. The launcher starts them by these names in library "replp2p". */
PGDLLEXPORT void rp_launcher_main(Datum unused);
PGDLLEXPORT void rp_capture_main(Datum dboid);
PGDLLEXPORT void rp_gossip_main(Datum dboid);
PGDLLEXPORT void rp_apply_main(Datum dboid);
PGDLLEXPORT void rp_join_main(Datum dboid);
PGDLLEXPORT void rp_sweep_main(Datum dboid);
PGDLLEXPORT void rp_finder_main(Datum connect_to);
PGDLLEXPORT void rp_address_main(Datum dboid);
PGDLLEXPORT void rp_health_main(Datum dboid);
PGDLLEXPORT void rp_leader_main(Datum dboid);
PGDLLEXPORT void rp_feed_main(Datum dboid);
PGDLLEXPORT void rp_sync_main(Datum unused);
/* Main functions of the parallel workers. The apply worker starts them. */
PGDLLEXPORT void rp_parallel_main(Datum dboid);
PGDLLEXPORT void rp_reader_main(Datum dboid);
PGDLLEXPORT void rp_large_main(Datum dboid);
/* Main function of a copier process. The join worker starts it. */
PGDLLEXPORT void rp_copier_main(Datum dboid);
PGDLLEXPORT void rp_keeper_main(Datum dboid);
/*
 * Main functions of the repair and rejoin workers. A backend that executes repair(), sync_table()
 * or rejoin() starts them.
 */
PGDLLEXPORT void rp_repair_main(Datum dboid);
PGDLLEXPORT void rp_rejoin_main(Datum dboid);
/* Main function of the placement worker. The health worker starts it. */
PGDLLEXPORT void rp_placement_main(Datum dboid);
/*
 * Main function of a rejoin worker for which no backend waits. The health worker or the launcher
 * starts it.
 */
PGDLLEXPORT void rp_rejoin_alone_main(Datum dboid);

/*
 * True in all background workers of replp2p. Unlike clients, they do not register their deletes in
 * shared memory (wal/local_deletes.h).
 */
extern bool rp_in_worker;
/*
 * True if this worker fetches the rows of a placed table from another node when this node has no
 * replica, as client backends do (placement/shell.h).
 */
extern bool rp_worker_fetches;
/* Return whether this process is the worker of this kind. */
bool rp_worker_is(RpWorkerKind kind);
/*
 * Return the name of a kind of worker: "capture", "gossip", "apply", "join", "sweep" or "health".
 */
const char *rp_worker_name(RpWorkerKind kind);

/*
 * Wake the workers that must exit because they are told to stop or their node is gone. If `force`
 * is true, also send them SIGTERM. Return whether any of them still runs.
 */
bool rp_workers_signal_exit(RpNode *node, bool force);
/* Terminate a worker. The launcher starts it again. */
void rp_worker_restart(RpNode *node, RpWorkerKind kind);
/* Exit this worker. The launcher starts the next one at once, and counts no failure. */
pg_noreturn void rp_worker_exit_for_restart(RpNode *node, RpWorkerKind kind);
/*
 * Stop all workers of a database's node, and wait until they have left the database. The caller
 * must call rp_workers_allow() afterwards, even after an error.
 */
void rp_workers_stop_and_wait(Oid dboid);

/* Allow the workers of a database's node to start again after rp_workers_stop_and_wait(). */
void rp_workers_allow(Oid dboid);
/*
 * Return whether the node's workers are stopped by rp_workers_stop_and_wait(). Backends that serve
 * peers must then leave the database, too.
 */
bool rp_workers_are_stopped(RpNode *node);
/*
 * Mark the node of a database as gone, so that the sweep worker removes its replication slot,
 * replication origins and files. Call this after the drop of the database or the extension has
 * committed.
 */
void rp_node_sweep_after_commit(Oid dboid);

/*
 * Save the message of an ERROR or FATAL that is being written to the server log. If the worker then
 * exits, the message becomes its last_error. The log hook calls this.
 */
void rp_worker_log_note(const ErrorData *error);

/* Terminate one worker, and wait until it has ended. The launcher does not start it again. */
void rp_worker_stop(RpNode *node, RpWorkerKind kind);
/* Let the launcher start that worker again. */
void rp_worker_allow(RpNode *node, RpWorkerKind kind);

/* Let the launcher run the feed worker, until that finds that the group has no partners. */
void rp_feed_worker_want(RpNode *node);

/* Let the launcher start a worker that has failed, without the usual delay. */
void rp_worker_retry_now(RpNode *node, RpWorkerKind kind);

#endif /* RP_WORKER_H */
