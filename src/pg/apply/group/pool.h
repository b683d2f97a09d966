/*
 * pool.h
 *	  The parallel workers of apply, and the shared memory in which each gets its tasks.
 */
#ifndef RP_APPLY_POOL_H
#define RP_APPLY_POOL_H

#include "postgres.h"

#include "postmaster/bgworker.h"
#include "storage/dsm.h"
#include "storage/fileset.h"
#include "storage/latch.h"

#include "apply/group/change_set.h"

#define RP_POOL_ROLE "parallel apply"

/*
 * The state of a worker's task. The apply worker takes the steps with "=>", the worker the others.
 *
 *	  none => posted -> none							a reader; or a writer that fails
 *	  none => posted -> written => certified -> none	a writer that commits
 *	  posted, written => canceled -> none				a writer that rolls back
 *	  posted, written -> canceled -> none				a writer that has waited too long
 *	  none => dismissed									a worker that exits
 */
typedef enum RpTaskState
{
	RP_TASK_NONE,
	RP_TASK_POSTED,
	RP_TASK_WRITTEN,
	RP_TASK_CERTIFIED,
	RP_TASK_CANCELED,
	RP_TASK_DISMISSED
} RpTaskState;

/* Memory that the apply worker shares with a worker. `state` says who may use the plain fields. */
typedef struct RpMailbox
{
	pg_atomic_uint32 state; /* RpTaskState */
	Latch *apply_latch;
	volatile bool has_process;  /* the worker has its PGPROC */
	Latch *volatile latch;      /* the worker's; NULL until it is ready for a task */
	pg_atomic_uint64 committed; /* the number of the last commit group that is visible */
	pg_atomic_uint64 awaited;   /* the worker waits until `committed` has this value */
	int64 work_us;              /* how long the last task has computed */
	int64 read_us;              /* how long it has read pages */
	int64 reads;                /* and how many */
	XLogRecPtr commit_end;
	/* the worker of a large transaction (large.c) */
	FileSet files;        /* has the keys that it has written */
	bool has_given_way;   /* it has failed only because it had begun early */
	volatile int workers; /* its own readers */
	volatile int max_workers;
	RpChangeSet set; /* the task; must be last */
} RpMailbox;

/* A kind of worker. */
typedef struct RpPoolKind
{
	const char *main_name;
	size_t set_bytes;
} RpPoolKind;

/* What the apply worker knows of a worker. */
typedef struct RpPoolWorker
{
	const RpPoolKind *kind; /* NULL: the entry is free */
	BackgroundWorkerHandle *handle;
	dsm_segment *segment;
	RpMailbox *mailbox;
	bool is_reserved; /* its user has yet to look at the result of its task */
	int64 used_us;    /* when it got its last task */
} RpPoolWorker;

/*
 * Start another worker, unless there are `limit` of its kind, or replp2p.apply_workers of all
 * kinds, or the server has few free processes. Returns it, or NULL. It can get a task at once.
 */
RpPoolWorker *rp_pool_grow(const RpPoolKind *kind, int limit);
/* In a parallel worker: let its own workers count as those of the apply worker. */
void rp_pool_nest(RpMailbox *own);
/* Return a worker that has started, and waits for a task, or NULL. */
RpPoolWorker *rp_pool_idle(const RpPoolKind *kind);
/* Return the number of workers of a kind that have started. */
int rp_pool_size(const RpPoolKind *kind);
/* Give a worker a copy of a set as its task. */
void rp_pool_post(RpPoolWorker *worker, const RpChangeSet *set);
/* Return whether the process of a worker has ended, or will never start. */
bool rp_pool_has_ended(const RpPoolWorker *worker);
/* Dismiss the workers that were idle for a while. */
void rp_pool_upkeep(void);

/* Return the state of a task. Afterwards, all that was written before that state is visible. */
RpTaskState rp_task_state(RpMailbox *mailbox);
/* Change the state if it is `from`, and wake the other process. Returns whether it was. */
bool rp_task_advance(RpMailbox *mailbox, RpTaskState from, RpTaskState to);

#endif /* RP_APPLY_POOL_H */
