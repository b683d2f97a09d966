/*
 * pool_worker.h
 *	  The process of a parallel worker.
 */
#ifndef RP_APPLY_POOL_WORKER_H
#define RP_APPLY_POOL_WORKER_H

#include "postgres.h"

#include "apply/group/pool.h"
#include "server/compat_version.h"

/*
 * The main loop of a worker: call `run` for each task, until the worker is dismissed. An ERROR
 * aborts the transaction, and ends only the task.
 */
pg_noreturn void rp_pool_serve(Datum dboid, void (*run)(RpMailbox *mailbox));

#endif /* RP_APPLY_POOL_WORKER_H */
