/*
 * old_blockers.h
 *	  Keeps a worker from queueing for a lock behind an old transaction.
 */
#ifndef RP_QUERY_OLD_BLOCKERS_H
#define RP_QUERY_OLD_BLOCKERS_H

#include "postgres.h"

/* Work that takes strong locks, and is retried. A kind and a number identify one task. */
typedef enum RpLockTask
{
	RP_TASK_APPLY,      /* by the slot of the origin */
	RP_TASK_COMMAND,    /* by the position of a command that is set aside */
	RP_TASK_CONSTRAINT, /* this and the following: by the OID of the table */
	RP_TASK_PLACEMENT,
	RP_TASK_REPAIR
} RpLockTask;

/* Begin to watch the lock timeouts of this process. Call this once, when a worker starts. */
void rp_old_blockers_watch(void);

/*
 * Return the lock timeout for a schema change in this transaction: longest_ms, or less if this
 * attempt is a probe for old blockers.
 */
int rp_old_blockers_timeout_ms(int longest_ms);
/* Return whether the attempt that was noted last was a probe, and may be repeated at once. */
bool rp_old_blockers_were_none(void);

/*
 * Call this when an attempt has failed. If the error is a lock timeout that may have kept clients
 * waiting, remember the transactions that hold the lock (the blockers), name the oldest in the
 * error's message, and return true. In PG_CATCH(), `error` can be NULL for the current error, which
 * is not changed.
 */
bool rp_old_blockers_note(RpLockTask task, uint32 id, ErrorData *error);
/* Return whether any of these transactions still has the lock. */
bool rp_old_blockers_remain(RpLockTask task, uint32 id);
/* Return whether the blockers are known, and the process with this pid is none of them. */
bool rp_old_blockers_exclude(RpLockTask task, uint32 id, pid_t pid);
/*
 * Wait until none has the lock. That keeps nobody waiting, so call it before the next attempt takes
 * any lock. Needs a transaction. ERROR after lock_timeout.
 */
void rp_old_blockers_await(RpLockTask task, uint32 id);
/* Let the next attempt begin at once, because it may need other locks. */
void rp_old_blockers_forget(RpLockTask task, uint32 id);

#endif /* RP_QUERY_OLD_BLOCKERS_H */
