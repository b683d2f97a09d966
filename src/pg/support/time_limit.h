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
 * Waiting for a lock does not count, unless a function of the owner waits for it, or its code has
 * changed lock_timeout.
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
/*
 * Return whether a limit from rp_time_limit_begin() is in effect, or a limit for a whole command
 * (RP_COMMAND_MUST_END).
 */
bool rp_time_limit_is_set(void);
/*
 * End the current time limit, and restore the limit `outer` that rp_time_limit_begin() has
 * returned. Raises an ERROR if the limit was exceeded, even if the code has caught its
 * cancellation.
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
 * Lock (hold = true) or unlock the current time limit. While the limit is locked, its clock keeps
 * running, and the limit can be neither replaced nor restarted. So a user's code cannot get more
 * time by calling our code. Calls nest. An ERROR does not unlock the limit.
 */
void rp_time_limit_hold(bool hold);
/*
 * Declare that the call of a function begins or ends, also after an ERROR. Meanwhile, a wait in an
 * extension does not count as progress of a command. Calls nest.
 */
void rp_time_limit_call(bool begins);
/*
 * Report the size of a row or value that is about to be processed. The server itself needs time for
 * it, so the largest size extends the limits of rp_time_limit_begin(). That lasts until
 * rp_time_limit_size_forget(), or until the transaction ends.
 */
void rp_time_limit_size(size_t bytes);
void rp_time_limit_size_forget(void);
/*
 * Restart the clock of the time limit whenever *new_counter changes. The counter is watched until a
 * call with NULL, or until rp_time_limit_stop().
 */
void rp_time_limit_follow(const uint64 *new_counter);

/* How the time of a schema change is limited. See rp_time_limit_command(). */
typedef enum RpCommandRule
{
	RP_COMMAND_IS_FREE = 0, /* the command itself has no limit */
	/*
	 * The limit restarts whenever the command makes progress, for example by reading a block. So
	 * the command may not just compute or sleep for longer than the limit.
	 */
	RP_COMMAND_MUST_PROGRESS,
	/* the limit applies to the whole command; the code that it calls has no other limit */
	RP_COMMAND_MUST_END
} RpCommandRule;

/*
 * Limit the time of a schema change to new_limit_ms under `rule`, until the next call. To end the
 * limit, pass RP_COMMAND_IS_FREE, or new_limit_ms = 0. That call raises an ERROR if the limit was
 * exceeded.
 */
void rp_time_limit_command(RpCommandRule rule, int64 new_limit_ms);
/*
 * Return whether a command runs under RP_COMMAND_MUST_PROGRESS, and no limit from
 * rp_time_limit_begin() is in effect.
 */
bool rp_time_limit_counts_progress(void);
/*
 * Switch the running command to RP_COMMAND_MUST_END, so that progress no longer restarts its time
 * limit.
 */
void rp_time_limit_ignore_progress(void);
/*
 * Return whether a time limit was exceeded. An error handler can use this to tell whether the limit
 * caused the ERROR.
 */
bool rp_time_limit_is_exceeded(void);

/*
 * Remove all time limits after an ERROR was caught. Returns whether a limit was exceeded, and so
 * has caused the ERROR. In that case the pending cancel request is cleared. While
 * rp_time_limit_hold() is in effect, nothing is removed or cleared.
 */
bool rp_time_limit_stop(void);

/*
 * Turn a caught error into a WARNING which says that the code of a table's owner took too long.
 * `table` is the quoted and qualified name of the table, or NULL if it is unknown. Allocates in
 * CurrentMemoryContext.
 */
void rp_time_limit_explain(ErrorData *error, const char *table);
/* Turn a caught error into a WARNING which says that a schema change took too long. */
void rp_time_limit_explain_command(ErrorData *error);
/*
 * Return how many milliseconds to wait before retrying code that took too long. The delay is a
 * multiple of replp2p.change_timeout, up to a maximum, so that other work gets most of the time.
 */
int rp_time_limit_retry_ms(void);

/* The events that the callback of rp_time_limit_watch() receives about code under a time limit. */
typedef enum RpSlowCode
{
	RP_CODE_IS_SLOW,     /* the code has been running for a second */
	RP_CODE_HAS_ENDED,   /* code that was reported as slow has finished */
	RP_CODE_ENDS_PROCESS /* the code ignores cancellations, so the process exits */
} RpSlowCode;

/*
 * Register a callback that is told when code under a time limit is slow. The callback runs in a
 * signal handler, except for the event RP_CODE_HAS_ENDED.
 */
void rp_time_limit_watch(void (*watcher)(RpSlowCode what));

/* The rounds of a loop that retries one change. Initialize it with zeros. */
typedef struct RpRounds
{
	int count;
	int64 since_us;
} RpRounds;

/*
 * Begin another round. An index function can make each round fail, and each round restarts the time
 * limit. So this cancels the loop when it has taken replp2p.change_timeout.
 */
void rp_time_limit_round(RpRounds *rounds);

#endif /* RP_SUPPORT_TIME_LIMIT_H */
