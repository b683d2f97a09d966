/*
 * job.h
 *	  A job is work that one background worker does at a time: a repair, a rejoin, or placement.
 *
 * A process reserves the job first. Then it waits for the worker, or lets the worker continue
 * alone. A worker that no user has asked for reserves its job itself, and exits if that fails.
 */
#ifndef RP_NODE_JOB_H
#define RP_NODE_JOB_H

#include "postgres.h"

#include "storage/condition_variable.h"
#include "storage/lwlock.h"

#include "support/error_text.h"

/* Its lock also protects the request and the results in the struct around it. */
typedef struct RpJob
{
	LWLock lock;
	ConditionVariable ended_cv;

	Oid dboid; /* the database that has reserved it; InvalidOid = free */
	pid_t pid; /* the process that releases it; 0 = a worker that is about to start */
	TimestampTz started_at;
	TimestampTz ended_at;
	bool complete;  /* the worker has ended without an error */
	int sqlerrcode; /* of that error; 0 = none */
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
 * Reserve the job for this database, and forget how it ended last time. Return false if the job is
 * still reserved after patience_ms. The job is released at the latest when this process exits.
 */
bool rp_job_reserve(RpJob *job, int64 patience_ms);
void rp_job_release(RpJob *job);

/*
 * Start the worker of a reserved job, and wait until the worker has exited. An interrupt terminates
 * the worker and releases the job. If no worker slot is free, the job is released and an ERROR is
 * raised. After a normal return, the caller reads the results and then calls rp_job_finish().
 */
void rp_job_await(RpJob *job, const char *role, const char *main_name);
/*
 * Release the job, and raise the worker's ERROR. Return false if the worker was terminated.
 * default_hint is for an error without a hint, and may be NULL.
 */
bool rp_job_finish(RpJob *job, const char *default_hint);
/*
 * Start the worker of a reserved job, which then releases it. If max_worker_processes are in use,
 * release it and return false. Raises no error.
 */
bool rp_job_detach(RpJob *job, const char *role, const char *main_name);

/* In the worker: call the function, and record how it ends. An ERROR is rethrown. */
void rp_job_work(RpJob *job, void (*function)(void *arg), void *arg);

#endif /* RP_NODE_JOB_H */
