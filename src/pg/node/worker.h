/*
 * worker.h
 *	  Start, wait and exit of background workers, and control of the workers of a node.
 */
#ifndef RP_WORKER_H
#define RP_WORKER_H

#include "postmaster/bgworker.h"

#include "node/shmem.h"

/*
 * Start a background process for a database. It shows in pg_stat_activity as "replp2p role".
 * main_name is one of the functions below; extra goes into bgw_extra. handle may be NULL.
 * Returns false if max_worker_processes are in use.
 */
bool rp_worker_start(Oid dboid, const char *role, const char *main_name, uint32 extra,
					 BackgroundWorkerHandle **handle);
/*
 * Start a background process for this database, and wait until it has exited. If this backend is
 * interrupted or exits, it terminates the process first. ERROR if max_worker_processes are in use.
 */
void rp_worker_run(const char *role, const char *main_name);
/*
 * Start a worker: install signal handlers, register in its slot in shared memory, and connect to
 * the database as the bootstrap superuser. Returns the node. Exits with code 0 if the node is gone
 * or the worker must not run.
 *
 * Settings are pinned, among them: search_path pg_catalog, DateStyle ISO, IntervalStyle postgres,
 * TimeZone UTC, extra_float_digits 3, bytea_output hex, no timeouts, synchronous_commit off,
 * session_replication_role replica.
 */
RpNode *rp_worker_open(Datum dboid, RpWorkerKind kind);
/*
 * Like rp_worker_open(), for a helper process of a worker, which has no slot. role shows in
 * application_name.
 */
RpNode *rp_worker_open_helper(Oid dboid, const char *role);
/* Like rp_worker_open_helper(), for a process that also runs if the database is not a node. */
void rp_worker_open_alone(Oid dboid, const char *role);
/*
 * Like rp_worker_open(), for the sweep worker. It connects to another database if dboid is dropped.
 */
RpNode *rp_worker_open_in(Oid dboid, RpWorkerKind kind, Oid connect_to);
/*
 * Wait for the latch, at most timeout_ms. Calls rp_worker_check() before and after, and exits if
 * the postmaster dies.
 */
void rp_worker_wait(RpNode *node, RpWorkerKind kind, long timeout_ms);
/*
 * For loops that do not wait: exit if the postmaster is dead or the worker must stop, handle
 * interrupts, and reload settings. Returns true if settings were reloaded.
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
PGDLLEXPORT void rp_sync_main(Datum unused);
/* Started by the join worker. */
PGDLLEXPORT void rp_copier_main(Datum dboid);
/* Started by a backend that executes repair(), sync_table() or rejoin(). */
PGDLLEXPORT void rp_repair_main(Datum dboid);
PGDLLEXPORT void rp_rejoin_main(Datum dboid);
/* Started by the health worker. */
PGDLLEXPORT void rp_placement_main(Datum dboid);
/* Started by the health worker, or by the launcher. */
PGDLLEXPORT void rp_rejoin_alone_main(Datum dboid);

/*
 * True in all workers of replp2p. Their own transactions announce no deletes (wal/local_deletes.h).
 */
extern bool rp_in_worker;
/*
 * True in a worker that, like a client, reads a placed table from another node if this node has no
 * replica (placement/shell.h).
 */
extern bool rp_worker_fetches;
/* Return whether this process is the worker of this kind. */
bool rp_worker_is(RpWorkerKind kind);
/* Return "capture", "gossip", "apply", "join", "sweep" or "health". */
const char *rp_worker_name(RpWorkerKind kind);

/*
 * Wake all workers of the node that must exit; with force, also send SIGTERM. Returns whether one
 * still runs.
 */
bool rp_workers_push_out(RpNode *node, bool force);
/* Terminate a worker. The launcher starts it again. */
void rp_worker_restart(RpNode *node, RpWorkerKind kind);
/* Stop all workers of a database and wait until they have left it; allow them to start again. */
void rp_workers_stop_and_wait(Oid dboid);
void rp_workers_allow(Oid dboid);
/*
 * Return whether a command has stopped them. Backends that serve peers must then leave the
 * database, too.
 */
bool rp_workers_are_stopped(RpNode *node);
/*
 * Request the removal of the slot, replication origins and files of a node. Called after its drop
 * has committed.
 */
void rp_node_sweep_after_commit(Oid dboid);

/* Remember the last ERROR in the server log, so that a worker can record why it has exited. */
void rp_worker_log_note(const ErrorData *error);

#endif /* RP_WORKER_H */
