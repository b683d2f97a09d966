/*
 * blocking.h
 *	  Finds the processes that block a process which waits for a lock.
 */
#ifndef RP_BLOCKING_H
#define RP_BLOCKING_H

#include "postgres.h"

#include "nodes/pg_list.h"

/* Maximum number of processes that rp_blocking_pids() reports. */
#define RP_BLOCKING_MAX 64

/*
 * Store in pids the processes that block the process `waiting`: those that hold the lock, and the
 * waiters ahead of it in the queue. Return their number, at most RP_BLOCKING_MAX; 0 if the process
 * does not wait for a lock. PID 0 stands for a prepared transaction. Frees all memory that it
 * allocates.
 */
int rp_blocking_pids(pid_t waiting, pid_t *pids);
/*
 * Return whether the process `blocker` blocks a request for a relation lock in SHARE mode or
 * stronger. Most schema changes need such a lock. Frees all memory that it allocates.
 */
bool rp_blocking_schema_change(pid_t blocker);
/*
 * Return some processes, and all that block them, directly or not. Both lists contain PIDs. The
 * chains end before the process `ignored`.
 */
List *rp_blocking_chain(const List *pids, pid_t ignored);
/*
 * Return whether one of our background workers waits for a lock, and this process blocks it, or
 * blocks a process that does.
 */
bool rp_blocking_our_worker(void);
/*
 * Store in pids our workers of a database that wait for a lock, and return their number, at most
 * RP_BLOCKING_MAX. role is as for rp_worker_start().
 */
int rp_blocked_workers(Oid dboid, const char *role, pid_t *pids);

#endif /* RP_BLOCKING_H */
