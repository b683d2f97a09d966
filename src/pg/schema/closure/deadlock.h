/*
 * deadlock.h
 *	  Finds the deadlocks that involve closed tables, and so more than one node.
 */
#ifndef RP_SCHEMA_CLOSURE_DEADLOCK_H
#define RP_SCHEMA_CLOSURE_DEADLOCK_H

#include "postgres.h"

#include "node/shmem.h"

/*
 * In gossip, outside of a transaction: report what waits here, and fail the victims of deadlocks.
 * Returns the monotonic time of the next call, or RP_NO_DEADLINE.
 */
int64 rp_closure_deadlocks_watch(RpNode *node);

#endif /* RP_SCHEMA_CLOSURE_DEADLOCK_H */
