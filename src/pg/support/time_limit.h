/*
 * time_limit.h
 *	  Cancels code of a table's owner that takes too long in a worker.
 *
 *	  outer = rp_time_limit_begin(ms);
 *	  ... the owner's code runs ...
 *	  rp_time_limit_end(outer);			ERROR if the limit was exceeded
 *
 * When the limit is exceeded, the code is cancelled as a statement is by pg_cancel_backend(): it
 * ends with an ERROR at the next check for interrupts. Our code that catches such an ERROR calls
 * rp_time_limit_stop() first, and then reports what took too long. If the owner's code catches the
 * cancellation and continues, it is cancelled repeatedly, and after a second the worker exits.
 *
 * Waiting for a lock does not count, unless a function of the owner waits for it.
 *
 * A cancel request from another process has its usual effect. If it arrives together with our own
 * request, the transaction fails once for both.
 */
#ifndef RP_SUPPORT_TIME_LIMIT_H
#define RP_SUPPORT_TIME_LIMIT_H

#include "postgres.h"

#define RP_NO_TIME_LIMIT (-1)

/*
 * Set a limit in milliseconds. With 0 the code is never cancelled, but slow code is still reported
 * (rp_time_limit_watch). Returns the previous limit, for rp_time_limit_end().
 */
int rp_time_limit_begin(int new_limit_ms);
bool rp_time_limit_is_set(void);
/*
 * Restore the previous limit. ERROR if the limit was exceeded, even if the code has caught its
 * cancellation.
 */
void rp_time_limit_end(int outer);
/*
 * Restore the previous limit while an ERROR propagates. Raises no error itself: the handler of that
 * ERROR checks whether the limit caused it.
 */
void rp_time_limit_leave(int outer);
/* Count the time from now on, because the next piece of work begins. */
void rp_time_limit_restart(void);
/*
 * Freeze (true) or unfreeze (false) the current limit. While it is frozen, it can be neither
 * replaced nor restarted. So a user's code cannot get more time by calling our code. Calls nest. An
 * ERROR does not unfreeze the limit.
 */
void rp_time_limit_hold(bool hold);
/*
 * Set the size in bytes of the data that the next pieces of work process. Very large data extends
 * the limit, because the server itself needs time to store it.
 */
void rp_time_limit_size(uint32 new_size);
/*
 * Also restart the limit whenever this counter changes. Passing NULL stops that, and so does
 * rp_time_limit_stop() after an ERROR.
 */
void rp_time_limit_follow(const uint64 *new_counter);

typedef enum RpCommandRule
{
	RP_COMMAND_IS_FREE = 0,
	/* the command may not compute or sleep for longer than the limit at a time */
	RP_COMMAND_MUST_PROGRESS,
	/* the limit applies to the whole command; the code that it calls has no other limit */
	RP_COMMAND_MUST_END
} RpCommandRule;

/*
 * Limit a command that changes the schema, until the next call. The next call usually passes
 * RP_COMMAND_IS_FREE, and then raises an ERROR if the limit was exceeded. new_limit_ms = 0 means no
 * limit.
 */
void rp_time_limit_command(RpCommandRule rule, int64 new_limit_ms);
/* Return whether the only limit is that the command makes progress. */
bool rp_time_limit_counts_progress(void);
/* Switch to RP_COMMAND_MUST_END: progress no longer restarts the command's limit. */
void rp_time_limit_ignore_progress(void);
/* Return whether a limit was exceeded, which then explains the current ERROR. */
bool rp_time_limit_is_exceeded(void);

/*
 * After an ERROR: remove all limits. Returns whether a limit was exceeded, which then explains the
 * ERROR. In that case the pending cancel request is cleared.
 */
bool rp_time_limit_stop(void);

/*
 * Rewrite an error to say that code of the owner of a table took too long. table is quoted and
 * qualified, or NULL if unknown. Allocates in CurrentMemoryContext.
 */
void rp_time_limit_explain(ErrorData *error, const char *table);
/* Rewrite an error to say that a schema change took too long. */
void rp_time_limit_explain_command(ErrorData *error);
/*
 * Return the delay before code that took too long is retried. It is a multiple of the limit, so
 * that other work gets most of the time.
 */
int rp_time_limit_retry_ms(void);

typedef enum RpSlowCode
{
	RP_CODE_IS_SLOW,     /* the code has been running for a second */
	RP_CODE_HAS_ENDED,   /* code that was reported as slow has finished */
	RP_CODE_ENDS_PROCESS /* the code ignores cancellations, so the process exits */
} RpSlowCode;

/* Register a callback for slow code. It runs in a signal handler, except for RP_CODE_HAS_ENDED. */
void rp_time_limit_watch(void (*watcher)(RpSlowCode what));

#endif /* RP_SUPPORT_TIME_LIMIT_H */
