/*
 * job.c
 *	  Reserves a job, starts its worker, and reports how it has ended.
 */
#include "postgres.h"

#include "miscadmin.h"
#include "postmaster/bgworker.h"
#include "storage/ipc.h"

#include "node/workers/job.h"
#include "node/workers/worker.h"
#include "server/callbacks.h"
#include "support/monotonic.h"
#include "support/time_limit.h"
#include "support/wait.h"

/* How long a job waits for the worker that rp_job_detach() has requested. */
#define START_TIMEOUT_MS 10000

/* The job that this process must release, or NULL. */
static RpJob *held = NULL;

/* Cleanup after an ERROR, and at exit. */
static void
held_release(int code, Datum arg)
{
	if (held != NULL)
		rp_job_release(held);
}

/* Make this process responsible for a job. The caller holds the lock of the job. */
static void
job_take(RpJob *job)
{
	Assert(LWLockHeldByMeInMode(&job->lock, LW_EXCLUSIVE));
	Assert(held == NULL);
	rp_on_exit(held_release, (Datum) 0);
	job->pid = MyProcPid;
	held = job;
}

static bool
reserve_try(RpJob *job)
{
	bool is_free;

	rp_job_expire(job);
	LWLockAcquire(&job->lock, LW_EXCLUSIVE);
	is_free = !OidIsValid(job->dboid);
	if (is_free)
	{
		memset(&job->dboid, 0, sizeof(*job) - offsetof(RpJob, dboid));
		job_take(job);
		job->dboid = MyDatabaseId;
		job->started_at = GetCurrentTimestamp();
	}
	LWLockRelease(&job->lock);
	return is_free;
}

bool
rp_job_reserve(RpJob *job, int64 timeout_ms)
{
	int64 deadline_us = rp_monotonic_us() + timeout_ms * 1000;
	bool reserved;

	if (held != NULL && held != job)
		ereport(ERROR, errcode(ERRCODE_ACTIVE_SQL_TRANSACTION),
				errmsg("this transaction has already requested other work from a background "
					   "worker"),
				errhint("Call the function in a transaction of its own."));
	reserved = reserve_try(job);
	while (!reserved && rp_sleep_on(&job->ended_cv, deadline_us, timeout_ms, RP_WAIT_WORKER))
		reserved = reserve_try(job);
	ConditionVariableCancelSleep();
	return reserved;
}

void
rp_job_release(RpJob *job)
{
	Assert(held == job);
	held = NULL;
	LWLockAcquire(&job->lock, LW_EXCLUSIVE);
	/* the state is reset if its node is gone */
	if (job->pid == MyProcPid)
	{
		job->dboid = InvalidOid;
		job->ended_at = GetCurrentTimestamp();
	}
	LWLockRelease(&job->lock);
	ConditionVariableBroadcast(&job->ended_cv);
}

void
rp_job_await(RpJob *job, const char *role, const char *main_name)
{
	Assert(held == job);
	PG_TRY();
	{
		rp_worker_run(role, main_name);
	}
	PG_CATCH();
	{
		rp_job_release(job);
		PG_RE_THROW();
	}
	PG_END_TRY();
}

bool
rp_job_finish(RpJob *job, const char *default_hint)
{
	RpJob ended;
	const char *hint;

	LWLockAcquire(&job->lock, LW_SHARED);
	ended = *job;
	LWLockRelease(&job->lock);
	rp_job_release(job);
	hint = ended.error.hint[0] != '\0' ? ended.error.hint : default_hint;
	if (ended.sqlerrcode != 0)
		ereport(ERROR, errcode(ended.sqlerrcode), errmsg_internal("%s", ended.error.message),
				ended.detail[0] != '\0' ? errdetail_internal("%s", ended.detail) : 0,
				hint != NULL ? errhint("%s", hint) : 0);
	return ended.complete;
}

bool
rp_job_detach(RpJob *job, const char *role, const char *main_name)
{
	bool started;

	Assert(held == job);
	/* the worker must not read the job before it is handed over */
	LWLockAcquire(&job->lock, LW_EXCLUSIVE);
	started = rp_worker_start(job->dboid, role, main_name, true, NULL);
	if (started)
	{
		job->pid = 0;
		job->start_due_us = rp_monotonic_us() + START_TIMEOUT_MS * INT64CONST(1000);
		held = NULL;
	}
	LWLockRelease(&job->lock);
	if (!started)
		rp_job_release(job);
	return started;
}

void
rp_job_expire(RpJob *job)
{
	bool is_late;

	if (!OidIsValid(rp_job_database(job)))
		return;
	LWLockAcquire(&job->lock, LW_EXCLUSIVE);
	is_late = OidIsValid(job->dboid) && job->pid == 0 && rp_monotonic_us() >= job->start_due_us;
	if (is_late)
	{
		job->dboid = InvalidOid;
		job->ended_at = GetCurrentTimestamp();
		job->sqlerrcode = ERRCODE_INSUFFICIENT_RESOURCES;
		rp_error_set(&job->error, "the background worker did not start",
					 "See the server log, and try again.", false);
	}
	LWLockRelease(&job->lock);
	if (is_late)
		ConditionVariableBroadcast(&job->ended_cv);
}

/* Record the current ERROR. */
static void
error_record(RpJob *job)
{
	ErrorData *error = CopyErrorData();

	if (rp_time_limit_stop())
		rp_time_limit_explain(error, NULL);
	LWLockReleaseAll();
	LWLockAcquire(&job->lock, LW_EXCLUSIVE);
	job->sqlerrcode = error->sqlerrcode;
	rp_error_set(&job->error, error->message, error->hint, rp_error_quotes_rows(error->sqlerrcode));
	rp_text_store(job->detail, sizeof(job->detail), error->detail);
	LWLockRelease(&job->lock);
}

void
rp_job_adopt(RpJob *job)
{
	uint32 is_detached;

	memcpy(&is_detached, MyBgworkerEntry->bgw_extra, sizeof(is_detached));
	if (!is_detached)
		return;
	LWLockAcquire(&job->lock, LW_EXCLUSIVE);
	if (OidIsValid(job->dboid) && job->pid == 0)
		job_take(job);
	LWLockRelease(&job->lock);
	if (held == NULL)
		proc_exit(0);
}

void
rp_job_work(RpJob *job, void (*function)(void *arg), void *arg)
{
	MemoryContext memory = CurrentMemoryContext;

	PG_TRY();
	{
		function(arg);
	}
	PG_CATCH();
	{
		MemoryContextSwitchTo(memory);
		error_record(job);
		PG_RE_THROW();
	}
	PG_END_TRY();
	LWLockAcquire(&job->lock, LW_EXCLUSIVE);
	job->complete = true;
	LWLockRelease(&job->lock);
}
