/*
 * pool.c
 *	  Starts and ends the parallel workers of apply, and gives them their tasks.
 *
 * A writer applies a commit group ahead of the commit order (parallel.c). A reader only reads the
 * pages that changes will need (reader.c). A third kind applies a large transaction (large.c), and
 * can have readers of its own. Apply never needs a worker: it does the work itself if none can
 * start, or if one fails.
 *
 * The apply worker exits only after its workers. So no other code has to know of them. When the
 * apply worker is gone, nothing is applied, and the progress in shared memory is complete.
 */
#include "postgres.h"

#include "miscadmin.h"
#include "storage/proc.h"

#include "apply/group/pool.h"
#include "apply/choose/ready.h"
#include "node/workers/worker.h"
#include "server/callbacks.h"
#include "server/processes.h"
#include "support/settings.h"

#define IDLE_MS 2000        /* a worker without a task is dismissed after this time */
#define START_RETRY_MS 1000 /* no worker is started for this long after one could not start */
/* So many of max_worker_processes stay free for elections, repairs and the server's own needs. */
#define SPARE_PROCESSES 4

static RpPoolWorker workers[RP_APPLY_WORKERS_LIMIT];
static int nworkers = 0;
static RpBackoff start_retry;
static RpMailbox *own_mailbox = NULL; /* in a parallel worker that has a pool itself */

RpTaskState
rp_task_state(RpMailbox *mailbox)
{
	RpTaskState state = pg_atomic_read_u32(&mailbox->state);

	pg_read_barrier();
	return state;
}

bool
rp_task_advance(RpMailbox *mailbox, RpTaskState from, RpTaskState to)
{
	uint32 expected = from;
	Latch *other;

	if (!pg_atomic_compare_exchange_u32(&mailbox->state, &expected, to))
		return false;
	other = mailbox->apply_latch == MyLatch ? mailbox->latch : mailbox->apply_latch;
	if (other != NULL)
		SetLatch(other);
	return true;
}

#define foreach_worker(worker) \
	for (RpPoolWorker *worker = workers; worker < workers + lengthof(workers); worker++) \
		if (worker->kind != NULL)

/* Exit callback. */
static void
workers_end(int code, Datum arg)
{
	foreach_worker(worker)
	{
		/* an idle worker can end without a line in the server log */
		if (worker->mailbox->latch == NULL ||
			!rp_task_advance(worker->mailbox, RP_TASK_NONE, RP_TASK_DISMISSED))
			TerminateBackgroundWorker(worker->handle);
	}
	foreach_worker(worker)
		(void) WaitForBackgroundWorkerShutdown(worker->handle);
}

void
rp_pool_nest(RpMailbox *own)
{
	own_mailbox = own;
}

/* Return how many more workers replp2p.apply_workers allows, and tell the other pools of that. */
static int
workers_share(void)
{
	int allowed = (own_mailbox != NULL ? own_mailbox->max_workers : rp_apply_workers) - nworkers;

	foreach_worker(worker)
		allowed -= worker->mailbox->workers;
	foreach_worker(worker)
		worker->mailbox->max_workers = worker->mailbox->workers + allowed;
	if (own_mailbox != NULL)
		own_mailbox->workers = nworkers;
	return allowed;
}

/* Estimate how many more background workers the server can start. */
static int
free_processes(void)
{
	int used = rp_background_workers_count();

	foreach_worker(worker)
		used += !worker->mailbox->has_process;
	return max_worker_processes - used;
}

/* Fill a free entry, and start its process. Returns false if the server has no room for it. */
static bool
worker_start(RpPoolWorker *worker, const RpPoolKind *kind)
{
	dsm_segment *segment =
		dsm_create(offsetof(RpMailbox, set) + kind->set_bytes, DSM_CREATE_NULL_IF_MAXSEGMENTS);
	BackgroundWorkerHandle *handle;
	RpMailbox *mailbox;

	if (segment == NULL)
		return false;
	rp_before_exit(workers_end, (Datum) 0);
	dsm_pin_mapping(segment);
	mailbox = memset(dsm_segment_address(segment), 0, offsetof(RpMailbox, set));
	pg_atomic_init_u32(&mailbox->state, RP_TASK_NONE);
	pg_atomic_init_u64(&mailbox->committed, 0);
	pg_atomic_init_u64(&mailbox->awaited, 0);
	mailbox->apply_latch = MyLatch;
	if (!rp_worker_start(MyDatabaseId, RP_POOL_ROLE, kind->main_name, dsm_segment_handle(segment),
						 &handle))
	{
		dsm_detach(segment);
		return false;
	}
	*worker = (RpPoolWorker) {kind, handle, segment, mailbox, false, rp_monotonic_us()};
	nworkers++;
	(void) workers_share();
	return true;
}

RpPoolWorker *
rp_pool_grow(const RpPoolKind *kind, int limit)
{
	RpPoolWorker *entry = workers;

	if (workers_share() <= 0 || !rp_backoff_is_due(&start_retry))
		return NULL;
	foreach_worker(worker)
		limit -= worker->kind == kind;
	if (limit <= 0)
		return NULL;
	while (entry->kind != NULL)
		entry++;
	rp_backoff_set(&start_retry, START_RETRY_MS); /* also for an ERROR */
	if (free_processes() <= SPARE_PROCESSES || !worker_start(entry, kind))
		return NULL;
	rp_backoff_reset(&start_retry);
	return entry;
}

/* Always prefers the same workers, so that superfluous ones are dismissed. */
RpPoolWorker *
rp_pool_idle(const RpPoolKind *kind)
{
	foreach_worker(worker)
	{
		if (worker->kind == kind && !worker->is_reserved && worker->mailbox->latch != NULL &&
			rp_task_state(worker->mailbox) == RP_TASK_NONE)
			return worker;
	}
	return NULL;
}

int
rp_pool_size(const RpPoolKind *kind)
{
	int n = 0;

	foreach_worker(worker)
		n += worker->kind == kind && worker->mailbox->latch != NULL &&
			 rp_task_state(worker->mailbox) != RP_TASK_DISMISSED;
	return n;
}

void
rp_pool_post(RpPoolWorker *worker, const RpChangeSet *set)
{
	Assert(set->size <= worker->kind->set_bytes && rp_task_state(worker->mailbox) == RP_TASK_NONE);
	memcpy((char *) worker->mailbox + offsetof(RpMailbox, set), set, set->used.bytes);
	worker->used_us = rp_monotonic_us();
	(void) rp_task_advance(worker->mailbox, RP_TASK_NONE, RP_TASK_POSTED);
}

bool
rp_pool_has_ended(const RpPoolWorker *worker)
{
	pid_t pid;

	return GetBackgroundWorkerPid(worker->handle, &pid) == BGWH_STOPPED;
}

void
rp_pool_upkeep(void)
{
	int kept = 0;

	if (nworkers == 0)
		return;
	foreach_worker(worker)
	{
		int64 due_us =
			(rp_eager_workers ? rp_monotonic_us() : worker->used_us) + IDLE_MS * INT64CONST(1000);

		if (worker->is_reserved)
			continue;
		if (rp_pool_has_ended(worker))
		{
			if (rp_task_state(worker->mailbox) != RP_TASK_DISMISSED)
				rp_backoff_set(&start_retry, START_RETRY_MS);
			dsm_detach(worker->segment);
			pfree(worker->handle);
			worker->kind = NULL;
			nworkers--;
		}
		else if (due_us <= rp_monotonic_us() || ++kept > rp_apply_workers)
			(void) rp_task_advance(worker->mailbox, RP_TASK_NONE, RP_TASK_DISMISSED);
		else
			rp_apply_wake_by(due_us);
	}
	(void) workers_share();
}
