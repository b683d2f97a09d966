/*
 * time_limit.h
 *	  Cancels functions of users that take too long in a worker.
 *
 *	  outer = rp_time_limit_begin(ms);
 *	  ... the owner's code runs ...
 *	  rp_time_limit_end(outer);			ERROR if the limit was exceeded
 *
 * Only the time in functions that are written in SQL or a procedural language counts. The server's
 * own work does not, however long it takes to parse, compress and index a huge row. Nor does a wait
 * for a lock. A query that the caller itself runs by SPI counts like a function.
 *
 * When the limit is exceeded, the code is cancelled as a statement is by pg_cancel_backend(): it
 * ends with an ERROR at the next check for interrupts. Our code that catches such an ERROR calls
 * rp_time_limit_stop() first, and then reports what took too long.
 *
 * A cancel request from another process has its usual effect. If it arrives together with our own
 * request, the transaction fails once for both.
 */
#ifndef RP_SUPPORT_TIME_LIMIT_H
#define RP_SUPPORT_TIME_LIMIT_H

#include "postgres.h"

/* In place of a limit in milliseconds: the running code is neither timed nor reported as slow. */
#define RP_NO_TIME_LIMIT (-1)

/*
 * Limit the time of the code that runs from now on to new_limit_ms. Code that takes longer is
 * cancelled. With 0 the code is never cancelled, but slow code is still reported
 * (rp_time_limit_watch). Returns the previous limit, for rp_time_limit_end().
 */
int rp_time_limit_begin(int new_limit_ms);
/* Return whether a limit from rp_time_limit_begin() is in effect. */
bool rp_time_limit_is_set(void);
/*
 * End the current time limit, and restore the limit `outer` that rp_time_limit_begin() has
 * returned. Raises an ERROR if the limit was exceeded, since the code may have finished before it
 * noticed the cancellation.
 */
void rp_time_limit_end(int outer);
/*
 * Restore the time limit `outer` like rp_time_limit_end(), but raise no error. Use this while an
 * ERROR propagates. The handler of that ERROR checks whether the limit caused it.
 */
void rp_time_limit_leave(int outer);
/* Restart the clock of the current time limit. Call this when the next piece of work begins. */
void rp_time_limit_restart(void);

/*
 * Return whether a time limit was exceeded. An error handler can use this to tell whether the limit
 * caused the ERROR.
 */
bool rp_time_limit_is_exceeded(void);
/*
 * Remove the time limit after an ERROR was caught. Returns whether the limit was exceeded, and so
 * has caused the ERROR. In that case the pending cancel request is cleared.
 */
bool rp_time_limit_stop(void);
/*
 * Turn a caught error into a WARNING which says that the code of a table's owner took too long.
 * `table` is the quoted and qualified name of the table, or NULL if it is unknown. Allocates in
 * CurrentMemoryContext.
 */
void rp_time_limit_explain(ErrorData *error, const char *table);
/*
 * Return how many milliseconds to wait before retrying code that took too long. The delay is a
 * multiple of replp2p.change_timeout, up to a maximum, so that other work gets most of the time.
 */
int rp_time_limit_retry_ms(void);

/*
 * Register a callback that is told when a piece of work under a time limit has been running for a
 * second, whatever it does. That call has is_slow = true, and is made in a signal handler. The
 * callback is called with false when the limit ends.
 */
void rp_time_limit_watch(void (*watcher)(bool is_slow));
/* Let each tick of the timer write to *flag whether work under a time limit waits for a lock. */
void rp_time_limit_report_lock_waits(volatile bool *flag);

#endif /* RP_SUPPORT_TIME_LIMIT_H */
