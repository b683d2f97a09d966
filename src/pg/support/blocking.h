/*
 * blocking.h
 *	  Which processes have the lock for which another one waits.
 */
#ifndef RP_BLOCKING_H
#define RP_BLOCKING_H

#include "postgres.h"

/* Enough for the first processes that have a lock. */
#define RP_BLOCKING_MAX 64

/*
 * Find the processes that have the lock for which this one waits, or wait for it in front. Return
 * their number, at most RP_BLOCKING_MAX; 0 if it does not wait for a lock. Process 0 stands for a
 * prepared transaction. Keeps no memory.
 */
int rp_blocking_pids(pid_t waiting, pid_t *pids);
/*
 * Return whether a process has a lock on a relation for which another one waits in mode SHARE or a
 * stronger one, as most schema changes do. Keeps no memory.
 */
bool rp_blocking_schema_change(pid_t holder);

#endif /* RP_BLOCKING_H */
