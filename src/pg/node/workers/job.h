/*
 * job.h
 *	  A job is work that one background worker does at a time: a repair, a rejoin, or placement.
 *
 * A process reserves the job first. Then it waits for the worker, or lets the worker continue
 * alone. A worker that no user has asked for reserves its job itself, and exits if that fails.
 */
#ifndef RP_NODE_WORKERS_JOB_H
#define RP_NODE_WORKERS_JOB_H

#include "postgres.h"

#include "storage/condition_variable.h"
#include "storage/lwlock.h"

#include "support/error_text.h"

/*
 * The shared state of a job: a repair, a rejoin or placement work, which one background worker does
 * at a time. An RpJob is part of a larger struct with the request and the results. `lock` also
 * protects that struct.
 */
typedef struct RpJob
{
	LWLock lock;
	ConditionVariable ended_cv;

	Oid dboid; /* the database that has reserved the job; InvalidOid = free */
	pid_t pid; /* the process that must release the job; 0 = a worker that is about to start */
	int64 start_due_us; /* while pid is 0: when the job expires, monotonic */
	TimestampTz started_at;
	TimestampTz ended_at;
	bool complete;  /* the worker has ended without an error */
	int sqlerrcode; /* of the worker's error; 0 = none */
	RpError error;
	char detail[8 * RP_ERROR_TEXT_SIZE]; /* may have a line for each member */
} RpJob;

/* Return the database that has reserved the job, or InvalidOid. Takes no lock. */
static inline Oid
rp_job_database(const RpJob *job)
{
	return ((const volatile RpJob *) job)->dboid;
}

/*
 * Reserve the job for this database, and clear the outcome of its last run. Return false if another
 * process still has the job after timeout_ms. The job is released at the latest when this process
 * exits.
 */
bool rp_job_reserve(RpJob *job, int64 timeout_ms);

/* Release a job that this process has reserved, and wake the processes that wait to reserve it. */
void rp_job_release(RpJob *job);

/*
 * Start the worker of a reserved job, and wait until the worker has exited. role and main_name are
 * as for rp_worker_start(). After a normal return, the caller reads the results and then calls
 * rp_job_finish().
 *
 * An interrupt terminates the worker and releases the job. If no worker slot is free, the job is
 * released and an ERROR is raised.
 */
void rp_job_await(RpJob *job, const char *role, const char *main_name);
/*
 * Release the job after rp_job_await(). If the worker has failed, raise its ERROR in this process.
 * Return true if the worker has completed the job, and false if it was terminated. default_hint is
 * used for an error without a hint, and may be NULL.
 */
bool rp_job_finish(RpJob *job, const char *default_hint);
/*
 * Start the worker of a reserved job, and do not wait for it. The worker releases the job. If no
 * worker slot is free, release the job and return false. Raises no error.
 */
bool rp_job_detach(RpJob *job, const char *role, const char *main_name);

/*
 * Release a detached job as failed if its worker is overdue. The postmaster may have been unable to
 * start it, and no process waits for that worker. Call this regularly.
 */
void rp_job_expire(RpJob *job);

/*
 * Make this worker responsible for a job that rp_job_detach() has started, so that its exit
 * releases the job. Call this first, because connecting to the database can fail. Exits if the job
 * has expired.
 */
void rp_job_adopt(RpJob *job);

/*
 * Call function(arg), and record in the job whether it has succeeded or which ERROR it has raised.
 * The ERROR is rethrown. The job's worker calls this.
 */
void rp_job_work(RpJob *job, void (*function)(void *arg), void *arg);

#endif /* RP_NODE_WORKERS_JOB_H */
