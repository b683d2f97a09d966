/*
 * time_limit.h
 *	  Cancels code of a table's owner that takes too long in a worker.
 *
 *	  outer = rp_time_limit_begin(ms);
 *	  ... his code runs ...
 *	  rp_time_limit_end(outer);			ERROR if the limit was exceeded
 *
 * When the limit is exceeded, the code is cancelled as a statement is by pg_cancel_backend(): it
 * ends with an ERROR at the next check for interrupts. Code that catches an ERROR that can come
 * from there calls rp_time_limit_stop() first, and says what took too long. Code that catches the
 * cancellation itself and goes on is cancelled again and again, and after a second the worker ends.
 *
 * Waiting for a lock does not count, unless a function of the owner waits for it.
 *
 * A request to cancel that comes from somebody else has its usual effect. If it arrives together
 * with ours, the transaction fails once for both.
 */
#ifndef RP_SUPPORT_TIME_LIMIT_H
#define RP_SUPPORT_TIME_LIMIT_H

#include "postgres.h"

#define RP_NO_TIME_LIMIT (-1)

/* Set a limit; 0: none, but watch the code. Returns what rp_time_limit_end() restores. */
int rp_time_limit_begin(int new_limit_ms);
bool rp_time_limit_is_set(void);
/* ERROR if the limit was exceeded, even if the code has caught its cancellation. */
void rp_time_limit_end(int outer);
/* The same after an ERROR that goes on: its handler finds out why it was raised. */
void rp_time_limit_leave(int outer);
/* Count the time from now on, because the next piece of work begins. */
void rp_time_limit_restart(void);
/*
 * From a call with true until one with false, the present limit stays, and its time runs on. For
 * code of users: it must not get more time by calling code of ours. Calls nest. An ERROR does not
 * end this.
 */
void rp_time_limit_hold(bool hold);
/*
 * The next pieces work on so many bytes. Beyond a few megabytes, the server itself needs time to
 * store them.
 */
void rp_time_limit_size(uint32 new_size);
/*
 * The next piece also begins whenever this counter changes. NULL: there is none any more. An ERROR
 * ends that when rp_time_limit_stop() is called.
 */
void rp_time_limit_follow(const uint64 *new_counter);

typedef enum RpCommandRule
{
	RP_COMMAND_IS_FREE = 0,
	RP_COMMAND_MUST_PROGRESS, /* it may not compute or sleep for longer than the limit at a time */
	/* it may take so long as a whole; the code that it calls has no other limit */
	RP_COMMAND_MUST_END
} RpCommandRule;

/*
 * Limit a command that changes the schema, until the next call. That is usually with
 * RP_COMMAND_IS_FREE, and raises an ERROR if the limit was exceeded. new_limit_ms: 0 = none.
 */
void rp_time_limit_command(RpCommandRule rule, int64 new_limit_ms);
/* Return whether the only limit is that the command makes progress. */
bool rp_time_limit_counts_progress(void);
/* Let the rest of such a command take no longer than its limit. */
void rp_time_limit_ignore_progress(void);
/* Return whether a limit was exceeded, which then explains the present ERROR. */
bool rp_time_limit_is_exceeded(void);

/*
 * After an ERROR: end all limits. Return whether one was exceeded, which then explains the ERROR,
 * and forget the request to cancel, which has had its effect.
 */
bool rp_time_limit_stop(void);

/*
 * Make an error say that code of the owner of a table took too long. table is quoted and qualified,
 * or NULL if unknown. Allocates in CurrentMemoryContext.
 */
void rp_time_limit_explain(ErrorData *error, const char *table);
/* The same for a schema change. */
void rp_time_limit_explain_command(ErrorData *error);
/* Delay before code that took too long is tried again: others get most of the time. */
int rp_time_limit_retry_ms(void);

typedef enum RpSlowCode
{
	RP_CODE_IS_SLOW,     /* it has been running for a second */
	RP_CODE_HAS_ENDED,   /* after it was slow */
	RP_CODE_ENDS_PROCESS /* it does not stop, so the process ends */
} RpSlowCode;

/*
 * Have a function called when code takes long. It is called in a signal handler, or, for
 * RP_CODE_HAS_ENDED, outside of one.
 */
void rp_time_limit_watch(void (*watcher)(RpSlowCode what));

#endif /* RP_SUPPORT_TIME_LIMIT_H */
