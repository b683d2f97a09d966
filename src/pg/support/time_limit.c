/*
 * time_limit.c
 *	  A limit for the time that functions of users may take in a worker.
 *
 * A limit is set for each change that is applied, and nearly all of them take microseconds. So
 * setting a limit must be very cheap. It only increments `piece`, the number of the piece of code
 * that is running. While changes are applied, a timer ticks. If a tick finds the same piece as the
 * previous tick, that gives a lower bound for how long the piece has been running. So a limit is
 * exceeded by up to two ticks before it takes effect. When a tick finds no code of an owner, the
 * timer stops.
 *
 * A tick recognizes a function of a user by error_context_stack: SQL functions and procedural
 * languages add an entry to it while they run. That costs nothing, and needs no hook. Functions in
 * C, and SQL functions that the planner has inlined, add no entry. They are only reported as slow.
 */
#include "postgres.h"

#include <signal.h>

#include "miscadmin.h"
#include "server/interrupts.h"
#include "server/processes.h"
#include "storage/ipc.h"
#include "utils/timeout.h"

#include "support/monotonic.h"
#include "support/settings.h"
#include "support/time_limit.h"

#define TICK_MS 100
/* A short limit has at least this many ticks. */
#define TICKS 5
/* Code that has been running for this time is reported. */
#define SLOW_MS 1000
/* Longest delay before the next attempt. */
#define RETRY_MAX_MS 600000
/* The delay if there is no limit, but the process was terminated. */
#define RETRY_UNLIMITED_MS 10000

static TimeoutId timer = MAX_TIMEOUTS; /* not registered yet */
static volatile int tick_ms = 0;       /* 0: the timer is not running */
static volatile int limit_ms = RP_NO_TIME_LIMIT;
static volatile uint32 piece = 0;
static ErrorContextCallback *volatile context; /* error_context_stack when the limit was set */
static volatile sig_atomic_t slow = false;     /* the watcher was told that the code is slow */
static volatile sig_atomic_t exceeded = false;
static void (*volatile watcher)(bool is_slow) = NULL;
static volatile bool *volatile lock_wait_flag = NULL;

static void timer_start(void);
static void timer_ticked(void);
static bool function_is_working(void);

int
rp_time_limit_begin(int new_limit_ms)
{
	int outer = limit_ms;

	piece++;
	context = error_context_stack;
	limit_ms = new_limit_ms;
	if (new_limit_ms >= 0 &&
		(tick_ms == 0 || (new_limit_ms > 0 && new_limit_ms < tick_ms * TICKS && tick_ms > 1)))
		timer_start();
	return outer;
}

bool
rp_time_limit_is_set(void)
{
	return limit_ms != RP_NO_TIME_LIMIT;
}

void
rp_time_limit_end(int outer)
{
	rp_time_limit_leave(outer);
	if (exceeded)
		ereport(ERROR, errcode(ERRCODE_QUERY_CANCELED),
				errmsg("code of a table's owner took too long"));
}

void
rp_time_limit_leave(int outer)
{
	limit_ms = outer;
	piece++;
	if (outer >= 0 && tick_ms == 0)
		timer_start();
	if (slow && watcher != NULL)
		watcher(false);
	slow = false;
}

void
rp_time_limit_restart(void)
{
	piece++;
}

bool
rp_time_limit_is_exceeded(void)
{
	return exceeded;
}

bool
rp_time_limit_stop(void)
{
	bool was_exceeded;

	rp_time_limit_leave(RP_NO_TIME_LIMIT);
	was_exceeded = exceeded;
	if (was_exceeded)
		rp_cancel_withdraw();
	exceeded = false;
	return was_exceeded;
}

void
rp_time_limit_explain(ErrorData *error, const char *table)
{
	error->elevel = WARNING;
	error->sqlerrcode = ERRCODE_CONFIGURATION_LIMIT_EXCEEDED;
	error->message =
		table == NULL
			? pstrdup("code of the owner of a table took too long and was canceled")
			: psprintf("code of the owner of table %s took too long and was canceled", table);
	error->detail = psprintf("It may take at most %d ms for one row (replp2p.change_timeout).",
							 rp_change_timeout_ms);
	error->hint = pstrdup(
		"Look at the functions that defaults, generated columns, indexes, domains and triggers of "
		"the table call on this node. Make them faster, or raise replp2p.change_timeout. "
		"This is retried automatically.");
}

int
rp_time_limit_retry_ms(void)
{
	if (rp_change_timeout_ms == 0)
		return RETRY_UNLIMITED_MS;
	return (int) Min(rp_change_timeout_ms * INT64CONST(10), RETRY_MAX_MS);
}

void
rp_time_limit_watch(void (*new_watcher)(bool is_slow))
{
	watcher = new_watcher;
}

void
rp_time_limit_report_lock_waits(volatile bool *flag)
{
	lock_wait_flag = flag;
}

/* Start the timer, or make it tick faster. */
static void
timer_start(void)
{
	if (timer == MAX_TIMEOUTS)
		timer = RegisterTimeout(USER_TIMEOUT, timer_ticked);
	tick_ms = limit_ms > 0 ? Min(TICK_MS, Max(limit_ms / TICKS, 1)) : TICK_MS;
	enable_timeout_after(timer, tick_ms);
}

/* Timeout handler, called in a signal handler. */
static void
timer_ticked(void)
{
	static uint32 seen = 0;   /* the piece that was running at the last tick */
	static int64 piece_us;    /* when that piece was first seen */
	static int64 function_us; /* since when each tick has found a function at work in it, or 0 */
	int64 now_us = rp_monotonic_us();

	/* a process that exits loses MyProc, which tells of its lock waits */
	if (!proc_exit_inprogress && lock_wait_flag != NULL)
		*lock_wait_flag = limit_ms >= 0 && rp_process_waits_for_lock();
	if (proc_exit_inprogress || limit_ms < 0)
	{
		tick_ms = 0;
		return;
	}
	timer_start();
	if (piece != seen)
	{
		seen = piece;
		piece_us = now_us;
		function_us = 0;
	}
	if (!slow && now_us - piece_us >= SLOW_MS * INT64CONST(1000))
	{
		slow = true;
		if (watcher != NULL)
			watcher(true);
	}
	if (!function_is_working())
		function_us = 0;
	else if (function_us == 0)
		function_us = now_us;
	else if (limit_ms > 0 && now_us - function_us >= limit_ms * INT64CONST(1000))
	{
		exceeded = true;
		rp_cancel_request();
	}
}

/* Return whether a function of a user is running, and does not wait for a lock. */
static bool
function_is_working(void)
{
	return error_context_stack != context && !rp_process_waits_for_lock();
}
