/*
 * time_limit.c
 *	  A limit for the time that code of a table's owner may take in a worker.
 *
 * A limit is set for each change that is applied, and nearly all of them take microseconds. So
 * setting a limit must be very cheap. It only increments `piece`, the number of the piece of code
 * that is running. While changes are applied, a timer ticks. If a tick finds the same piece as the
 * previous tick, that gives a lower bound for how long the piece has been running. So a limit is
 * exceeded by up to two ticks before it takes effect. When a tick finds no code of an owner, the
 * timer stops.
 *
 * A command that changes the schema may have to read a whole table, so its total time is not
 * limited. But its expressions can call built-in functions that never return, and no hook sees
 * those calls. So the timer checks whether the command makes progress: whether it has read or
 * written a block since the last tick, waits for the disk or for a lock, or sorts.
 */
#include "postgres.h"

#include <signal.h>

#include "access/nbtree.h"
#include "commands/progress.h"
#include "executor/instrument.h"
#include "miscadmin.h"
#include "storage/ipc.h"
#include "storage/latch.h"
#include "storage/lock.h"
#include "storage/proc.h"
#include "utils/backend_progress.h"
#include "utils/backend_status.h"
#include "utils/timeout.h"
#include "utils/wait_event.h"

#include "support/compat.h"
#include "support/monotonic.h"
#include "support/settings.h"
#include "support/time_limit.h"

#define TICK_MS 100
/* A short limit has at least this many ticks. */
#define TICKS 5
/*
 * A large row gets the limit once more for each BYTES_PER_LIMIT. Otherwise a client could stop
 * replication with one row.
 */
#define BYTES_PER_LIMIT (2 * 1024 * 1024)
/* Code that has been running for this time is reported. */
#define SLOW_MS 1000
/* Longest delay before the next attempt. */
#define RETRY_MAX_MS 600000
/* The delay if there is no limit, but the process was terminated. */
#define RETRY_UNLIMITED_MS 10000
/* Code that catches this many cancellations terminates the process. */
#define MAX_CATCHES 10
/* The time of the first rounds of a retry loop does not count: they may wait for clients. */
#define FREE_ROUNDS 5

static TimeoutId timer = MAX_TIMEOUTS; /* not registered yet */
static volatile int tick_ms = 0;       /* 0: the timer is not running */
static volatile int limit_ms = RP_NO_TIME_LIMIT;
static volatile uint32 piece = 0;
static volatile uint32 size = 0;                       /* rp_time_limit_size() */
static const volatile uint64 *volatile counter = NULL; /* counts pieces, too */
static ErrorContextCallback *volatile context; /* error_context_stack when the limit was set */
static volatile int lock_timeout_ms;           /* LockTimeout before the outermost limit */
static volatile sig_atomic_t slow = false;     /* the watcher was told that the code is slow */
static volatile sig_atomic_t exceeded = false;
static volatile int catches = 0; /* cancellations since then that had no effect */
static void (*volatile watcher)(RpSlowCode what) = NULL;
static int holds = 0;          /* rp_time_limit_hold() */
static volatile int calls = 0; /* rp_time_limit_call() */
static volatile RpCommandRule command_rule = RP_COMMAND_IS_FREE;
static volatile int64 command_limit_us = 0;
static volatile int64 command_since_us = 0; /* its beginning, or its last progress */

static void timer_ticked(void);
static void timer_start(void);
static bool command_is_overdue(int64 now_us);
static bool command_is_busy(void);
static bool waits_for_others(void);
static void cancel(void);
static void exceeded_report(void);

int
rp_time_limit_begin(int new_limit_ms)
{
	int outer = limit_ms;

	if (holds > 0)
		return outer;
	piece++;
	context = error_context_stack;
	if (outer == RP_NO_TIME_LIMIT)
		lock_timeout_ms = LockTimeout;
	limit_ms = new_limit_ms;
	if (new_limit_ms >= 0 &&
		(tick_ms == 0 || (new_limit_ms > 0 && new_limit_ms < tick_ms * TICKS && tick_ms > 1)))
		timer_start();
	return outer;
}

bool
rp_time_limit_is_set(void)
{
	return limit_ms != RP_NO_TIME_LIMIT || command_rule == RP_COMMAND_MUST_END;
}

void
rp_time_limit_command(RpCommandRule rule, int64 new_limit_ms)
{
	command_rule = RP_COMMAND_IS_FREE;
	if (rule == RP_COMMAND_IS_FREE || new_limit_ms == 0)
	{
		exceeded_report();
		return;
	}
	command_limit_us = new_limit_ms * INT64CONST(1000);
	command_since_us = rp_monotonic_us();
	pgstat_progress_update_param(PROGRESS_CREATEIDX_SUBPHASE, 0);
	command_rule = rule;
	if (tick_ms == 0)
		timer_start();
}

bool
rp_time_limit_counts_progress(void)
{
	return command_rule == RP_COMMAND_MUST_PROGRESS && limit_ms == RP_NO_TIME_LIMIT;
}

void
rp_time_limit_ignore_progress(void)
{
	command_rule = RP_COMMAND_MUST_END;
}

bool
rp_time_limit_is_exceeded(void)
{
	return exceeded;
}

/* ERROR if a limit was exceeded, and the code has caught its cancellation. */
static void
exceeded_report(void)
{
	if (exceeded)
		ereport(ERROR, errcode(ERRCODE_QUERY_CANCELED),
				errmsg("code of a table's owner has continued after it was canceled"));
}

void
rp_time_limit_leave(int outer)
{
	if (holds > 0)
		return;
	limit_ms = outer;
	piece++;
	if (slow && watcher != NULL)
		watcher(RP_CODE_HAS_ENDED);
	slow = false;
}

void
rp_time_limit_end(int outer)
{
	rp_time_limit_leave(outer);
	exceeded_report();
}

void
rp_time_limit_restart(void)
{
	if (holds == 0)
		piece++;
}

void
rp_time_limit_round(RpRounds *rounds)
{
	if (rounds->count < FREE_ROUNDS)
		rounds->count++;
	else if (rounds->since_us == 0)
		rounds->since_us = rp_monotonic_us();
	else if (rp_change_timeout_ms > 0 &&
			 rp_monotonic_us() - rounds->since_us > rp_change_timeout_ms * INT64CONST(1000))
		cancel();
	CHECK_FOR_INTERRUPTS();
}

void
rp_time_limit_hold(bool hold)
{
	holds += hold ? 1 : -1;
	Assert(holds >= 0);
}

void
rp_time_limit_call(bool begins)
{
	calls += begins ? 1 : -1;
	Assert(calls >= 0);
}

void
rp_time_limit_size(size_t bytes)
{
	if (holds == 0 && bytes > size)
		size = (uint32) Min(bytes, PG_UINT32_MAX);
}

void
rp_time_limit_size_forget(void)
{
	size = 0;
}

void
rp_time_limit_follow(const uint64 *new_counter)
{
	counter = new_counter;
}

bool
rp_time_limit_stop(void)
{
	bool was_exceeded = exceeded;

	if (holds > 0)
		return was_exceeded;
	command_rule = RP_COMMAND_IS_FREE;
	rp_time_limit_leave(RP_NO_TIME_LIMIT);
	counter = NULL;
	if (was_exceeded)
		QueryCancelPending = false;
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

void
rp_time_limit_explain_command(ErrorData *error)
{
	error->elevel = WARNING;
	error->sqlerrcode = ERRCODE_CONFIGURATION_LIMIT_EXCEEDED;
	error->message = pstrdup("a schema change took too long and was canceled");
	error->detail =
		psprintf("Code that it calls may take at most %d ms at a time (replp2p.change_timeout).",
				 rp_change_timeout_ms);
	error->hint = pstrdup(
		"Look at the functions that the command calls on this node. "
		"Make them faster, or raise replp2p.change_timeout. The command is retried automatically. "
		"To skip it, call replp2p.skip_failed().");
}

int
rp_time_limit_retry_ms(void)
{
	if (rp_change_timeout_ms == 0)
		return RETRY_UNLIMITED_MS;
	return (int) Min(rp_change_timeout_ms * INT64CONST(10), RETRY_MAX_MS);
}

void
rp_time_limit_watch(void (*new_watcher)(RpSlowCode what))
{
	watcher = new_watcher;
}

/* Start the timer, or make it tick faster. */
static void
timer_start(void)
{
	if (timer == MAX_TIMEOUTS)
		timer = RegisterTimeout(USER_TIMEOUT, timer_ticked);
	tick_ms = limit_ms > 0 && !exceeded ? Min(TICK_MS, Max(limit_ms / TICKS, 1)) : TICK_MS;
	enable_timeout_after(timer, tick_ms);
}

/* Timeout handler, called in a signal handler. */
static void
timer_ticked(void)
{
	static uint32 seen = 0;   /* the piece that was running at the last tick */
	static uint64 seen_count; /* value of the counter at the last tick */
	static int64 seen_us;     /* when that piece was first seen, plus its waits for others */
	static int64 tick_us;     /* time of the last tick */
	int64 now_us = rp_monotonic_us();
	int64 passed_us = now_us - tick_us;
	uint64 count = 0;
	int64 extra_ms = (int64) (size / BYTES_PER_LIMIT) * limit_ms;

	tick_us = now_us;
	/* a process that exits loses MyProc, which the checks below read */
	if (proc_exit_inprogress || (limit_ms < 0 && command_rule == RP_COMMAND_IS_FREE))
	{
		tick_ms = 0;
		return;
	}
	timer_start();
	if (exceeded || command_is_overdue(now_us))
	{
		cancel();
		return;
	}
	if (limit_ms < 0 || command_rule == RP_COMMAND_MUST_END)
		return;
	if (counter != NULL)
		count = *counter;
	if (piece != seen || count != seen_count)
	{
		seen = piece;
		seen_count = count;
		seen_us = now_us;
		return;
	}
	if (waits_for_others())
	{
		seen_us = Min(seen_us + passed_us, now_us);
		return;
	}
	if (!slow && now_us - seen_us >= SLOW_MS * INT64CONST(1000))
	{
		slow = true;
		if (watcher != NULL)
			watcher(RP_CODE_IS_SLOW);
	}
	if (limit_ms > 0 && now_us - seen_us >= (limit_ms + extra_ms) * 1000)
		cancel();
}

/* Return whether the limit of the whole command is exceeded. */
static bool
command_is_overdue(int64 now_us)
{
	if (command_rule == RP_COMMAND_IS_FREE)
		return false;
	if (command_rule == RP_COMMAND_MUST_PROGRESS && command_is_busy())
		command_since_us = now_us;
	return now_us - command_since_us >= command_limit_us;
}

/* Return whether the command has done more since the last tick than to compute or to sleep. */
static bool
command_is_busy(void)
{
	static int64 seen = 0; /* blocks at the last tick */
	const BufferUsage *blocks = &pgBufferUsage;
	int64 count = blocks->shared_blks_hit + blocks->shared_blks_read + blocks->local_blks_hit +
				  blocks->local_blks_read + blocks->temp_blks_read + blocks->temp_blks_written;
	uint32 event = MyProc->wait_event_info;
	int64 phase = MyBEEntry != NULL ? MyBEEntry->st_progress_param[PROGRESS_CREATEIDX_SUBPHASE] : 0;

	if (count != seen || phase == PROGRESS_BTREE_PHASE_PERFORMSORT_1 ||
		phase == PROGRESS_BTREE_PHASE_PERFORMSORT_2)
	{
		seen = count;
		return true;
	}
	switch (event & 0xFF000000)
	{
		case PG_WAIT_LOCK:
			return (event & 0xFFFF) != LOCKTAG_ADVISORY;
		case PG_WAIT_EXTENSION:
			return calls == 0; /* our code waits for capture; a function can wait for anything */
		case PG_WAIT_LWLOCK:
		case PG_WAIT_IO:
			return true;
		default:
			return false;
	}
}

/*
 * Request the cancellation. If an earlier request is not pending any more, the code has caught it.
 */
static void
cancel(void)
{
	if (!exceeded)
		catches = 0;
	else if (!QueryCancelPending)
		catches++;
	exceeded = true;
	if (catches == MAX_CATCHES && watcher != NULL)
		watcher(RP_CODE_ENDS_PROCESS);
	if (catches >= MAX_CATCHES)
		ProcDiePending = true;
	QueryCancelPending = true;
	InterruptPending = true;
	SetLatch(MyLatch);
}

/*
 * Return whether the process waits for a lock on a table or row that it needs itself. A function
 * that waits has added its context to that of errors. A built-in function has not, so our
 * lock_timeout must still be there to end its wait. Only code of an owner asks for advisory locks.
 */
static bool
waits_for_others(void)
{
	uint32 event = MyProc->wait_event_info;

	return (event & 0xFF000000) == PG_WAIT_LOCK && (event & 0xFFFF) != LOCKTAG_ADVISORY &&
		   error_context_stack == context && LockTimeout == lock_timeout_ms;
}
