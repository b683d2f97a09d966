/*
 * wait.h
 *	  Waits, and the wait events under which pg_stat_activity shows them.
 */
#ifndef RP_SUPPORT_WAIT_H
#define RP_SUPPORT_WAIT_H

#include "postgres.h"

#include "storage/condition_variable.h"

/* The wait events. contrib/docs/reference.md describes each of them. */
typedef enum RpWait
{
	RP_WAIT_LAUNCHER_MAIN,
	RP_WAIT_CAPTURE_MAIN,
	RP_WAIT_GOSSIP_MAIN,
	RP_WAIT_APPLY_MAIN,
	RP_WAIT_JOIN_MAIN,
	RP_WAIT_HEALTH_MAIN,
	RP_WAIT_SYNC_MAIN,
	RP_WAIT_ELECTION,
	RP_WAIT_APPLIED,
	RP_WAIT_CAPTURED,
	RP_WAIT_BATCHES,
	RP_WAIT_LOG_READ,
	RP_WAIT_LOG_WRITE,
	RP_WAIT_LOG_SYNC,
	RP_WAIT_LOG_TRUNCATE,
	RP_WAIT_PEER,
	RP_WAIT_NODE_STATUS,
	RP_WAIT_SCHEMA_LOCK,
	RP_WAIT_TABLE_LOCK,
	RP_WAIT_REPLICA,
	RP_WAIT_WORKER,
	RP_WAIT_PARALLEL_MAIN,
	RP_WAIT_COMMIT_ORDER,
	RP_WAIT_DUMP,
	RP_WAIT_RETRY,
	RP_WAIT_THROTTLE,
	RP_WAIT_FLOW_CONTROL,
	RP_WAIT_FEED_MAIN,
	RP_WAITS
} RpWait;

/* A deadline that never passes. */
#define RP_NO_DEADLINE PG_INT64_MAX

/* Register the names of the wait events. Called when shared memory is initialized. */
void rp_waits_register(void);
/*
 * Return the wait_event_info value of one of our wait events, for WaitLatch() and similar
 * functions. Before PostgreSQL 17, they are shown as "Extension", or as the server's own events for
 * I/O on a data file.
 */
uint32 rp_wait_event(RpWait wait);

/*
 * Sleep for `ms` milliseconds, or until the latch of this process is set. Then reset the latch and
 * check for interrupts, which may raise an ERROR. pg_stat_activity shows the event `wait`.
 */
void rp_pause(long ms, RpWait wait);
/*
 * Sleep until the monotonic time until_us, even if the latch is set meanwhile. Checks for
 * interrupts.
 */
void rp_pause_until(int64 until_us, RpWait wait);

/*
 * Sleep until a condition variable is broadcast, but not beyond the monotonic deadline, and for at
 * most longest_ms. Return false, without sleeping, if the deadline has passed.
 *
 * Call it in a loop that tests the condition, and ConditionVariableCancelSleep() after the loop.
 * The first call only prepares the sleep, unless the caller has done that.
 */
bool rp_sleep_on(ConditionVariable *cv, int64 deadline_us, int64 longest_ms, RpWait wait);

#endif /* RP_SUPPORT_WAIT_H */
