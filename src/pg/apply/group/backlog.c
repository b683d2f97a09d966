/*
 * backlog.c
 *	  Applies many simple transactions at a time, with parallel workers.
 *
 * The apply worker reads commit groups (commit_group.c) into one queue. Each begins with the next
 * origin in turn, and can go on with others. A transaction can enter the queue if its deps are
 * applied or queued. The queue gives their commit order. A commit group takes the first of these
 * ways that works:
 *
 *	  1  A parallel worker writes it while earlier ones have not committed (parallel.c). If that is
 *		 no faster, the apply worker writes it once it is first in the queue. Both skip superseded
 *		 updates.
 *	  2  The apply worker writes all its changes once it is first, and resolves conflicts.
 *	  3  All queued commit groups are rolled back, and the caller applies the transactions of this
 *		 one as if there were no backlog. Only that way waits for clients, and records failures.
 *
 * After repeated failures of a way, more and more commit groups leave it out.
 *
 * A round ends with an empty queue. So all other work of the apply worker runs alone.
 */
#include "postgres.h"

#include <unistd.h>

#include "access/xlog.h"
#include "executor/instrument.h"
#include "utils/memutils.h"

#include "apply/group/backlog.h"
#include "apply/group/commit_group.h"
#include "apply/fail/overdue.h"
#include "apply/group/parallel.h"
#include "apply/group/read_ahead.h"
#include "node/progress/progress.h"
#include "node/subjects/ended.h"
#include "node/workers/worker.h"
#include "server/compat_executor.h"
#include "server/compat_origins.h"
#include "support/settings.h"
#include "wal/wal_note.h"

#define QUEUE_GROUPS (RP_APPLY_WORKERS_LIMIT + 1)
/*
 * A round queues commit groups for this long, or ten times the work of a commit group, up to
 * LONG_ROUND_US.
 */
#define ROUND_US 100000
#define LONG_ROUND_US 1000000
/* For a commit group that takes less time, the wake-ups of a parallel worker cost too much. */
#define PARALLEL_FROM_US 500
/* Postponing pays if a commit group writes so many rows for each transaction that needs it. */
#define WRITES_PER_SHARING 8
/* After failures, at most this many commit groups in a row leave out a way. */
#define MAX_PENALTY (rp_eager_workers ? 0 : 64)
/* So many transactions of one origin are a backlog. */
#define BACKLOG_FROM (rp_eager_workers ? 1 : RP_COMMIT_GROUP_MAX)
/* One more than there are processors, because a worker also waits for earlier commits. */
#define MAX_WRITERS (rp_eager_workers ? 4 : processor_count() + 1)

typedef struct Queued
{
	RpChangeSet *set;
	uint64 number;
	bool is_optimistic;   /* it tries the first way */
	RpPoolWorker *worker; /* NULL: the apply worker writes it */
} Queued;

static RpCommit own_commit;
/*
 * The first entry commits next. The entries after the last one keep their memory.
 */
static Queued queue[QUEUE_GROUPS];
static int queued = 0;
static uint64 last_number = 0;
static int64 work_us = 0;         /* the moving average of the time that a commit group computes */
static uint64 cautious_until = 0; /* commit groups up to this number leave out the first way */
static int cautious_groups = 0;   /* by how many commit groups the next failure raises that */

static struct
{
	MemoryContext memory;
	int64 began_us;
	uint64 generation;
	bool is_closed;         /* it queues nothing any more */
	int next_slot;          /* origins are served round robin */
	const RpChangeSet *set; /* that is being read or applied */
	bool is_reading;
	XLogRecPtr commit_end;
} this_round;

static int
processor_count(void)
{
	static int count = 0;

	if (count == 0)
		count = (int) Max(sysconf(_SC_NPROCESSORS_ONLN), 1);
	return count;
}

static bool
may_queue(const RpApplyOrigin *origin)
{
	return origin->applied_seq >= Max(origin->serial_until, origin->alone_until) &&
		   rp_commit_may_mix(origin);
}

bool
rp_backlog_exists(const RpApplyOrigin *origin)
{
	return may_queue(origin) && rp_origin_progress(rp_this_node(), origin->slot).stored_seq >=
									origin->applied_seq + BACKLOG_FROM;
}

/* Leave the transactions of an origin up to seq to the caller, and more if that happens often. */
static void
origin_pass(RpApplyOrigin *origin, uint64 seq)
{
	origin->serial_until = seq + (uint64) origin->serial_groups * RP_COMMIT_GROUP_MAX;
	origin->serial_groups = Min(origin->serial_groups * 2 + 1, MAX_PENALTY);
	this_round.is_closed = true;
}

/*
 * Return whether a worker could write half of a commit group without waiting for the previous one.
 * It can postpone most shared rows. But each transaction with such a row then needs another
 * subtransaction. For transactions as small as those of pgbench, that made apply a third slower.
 */
static bool
is_independent(const Queued *group)
{
	int written = 0;
	int before_shared = INT_MAX;
	int before_wait = 0;
	int sharing = 0; /* transactions */
	int last_sharing = -1;
	bool has_waited = false;

	for (const RpSetChange *change = group->set->first; change != NULL; change = change->next)
	{
		if (change->is_superseded)
			continue;
		if (change->after == group->number - 1)
		{
			before_shared = Min(before_shared, written);
			has_waited |= !group->set->tables[change->table].may_skip;
			sharing += change->transaction != last_sharing;
			last_sharing = change->transaction;
		}
		else
			before_wait += !has_waited;
		written++;
	}
	return before_shared >= written / 2 ||
		   (before_wait >= written / 2 && sharing * WRITES_PER_SHARING <= written);
}

/* Return whether a parallel worker would make apply faster with this commit group. */
static bool
worker_pays(const Queued *group)
{
	/* writers read their pages themselves, which is slower than many readers */
	if (rp_reads_are_slow() && processor_count() < rp_apply_workers / 2)
		return false;
	return processor_count() > 1 && work_us >= PARALLEL_FROM_US && is_independent(group);
}

/*
 * Give a new commit group to a parallel worker, if that pays. Starts more workers for the next
 * commit groups.
 */
static void
group_offer(Queued *group)
{
	if (!group->is_optimistic || rp_apply_workers < 2 || !(rp_eager_workers || worker_pays(group)))
		return;
	/* a single worker would only take the place of this process */
	if (rp_pool_size(&rp_writers) >= 2 && (group->worker = rp_pool_idle(&rp_writers)) != NULL)
	{
		for (int i = 0; i < group->set->used.transactions; i++)
			rp_offered_seqs[group->set->transactions[i].slot] =
				group->set->transactions[i].begin.seq;
		rp_parallel_begin(group->worker, group->set, queue[0].number - 1);
	}
	if (group->worker == NULL || rp_pool_idle(&rp_writers) == NULL)
		(void) rp_pool_grow(&rp_writers, MAX_WRITERS);
}

/* Queue a commit group that begins with an origin. Returns false if that origin has none. */
static bool
group_queue(RpApplyOrigin *origin)
{
	RpChangeSet *set = queue[queued].set;
	RpGroupRequest request = {origin, may_queue};
	P2pStamp floor = 0;

	if (set == NULL)
		set = queue[queued].set = MemoryContextAlloc(TopMemoryContext, RP_COMMIT_GROUP_BYTES);
	this_round.set = set;
	this_round.is_reading = true;
	/* no number is used twice, even if reading fails: recent keys would point into the old set */
	request.number = ++last_number;
	/* postponing makes a commit group smaller, and is of use only if a worker gets it */
	request.committed =
		queued > 0 && queue[queued - 1].worker != NULL ? queue[0].number - 1 : last_number - 1;
	if (!rp_commit_group_read(&request, set))
		origin_pass(origin, rp_apply_last_seq(origin) + 1);
	if (set->used.transactions == 0)
	{
		last_number--;
		return false;
	}
	for (int i = 0; i < set->used.transactions; i++)
		floor = Max(floor, set->transactions[i].begin.stamp);
	rp_floor_raise(rp_this_node(), floor);
	queue[queued] = (Queued) {set, last_number, last_number > cautious_until};
	group_offer(&queue[queued++]);
	return true;
}

static bool
round_is_over(void)
{
	RpNode *node = rp_this_node();

	return this_round.is_closed || node->loaded_generation != this_round.generation ||
		   pg_atomic_read_u64(&node->wanted_generation) > this_round.generation ||
		   rp_monotonic_us() - this_round.began_us >
			   Min(Max(ROUND_US, 10 * work_us), LONG_ROUND_US);
}

/* Queue a commit group for this process, or one for each idle worker. */
static void
queue_fill(void)
{
	RpNode *node = rp_this_node();
	int tried = 0; /* origins in a row that had nothing */

	while (
		tried < node->nmembers && !round_is_over() &&
		(queued == 0 || (queued <= rp_pool_size(&rp_writers) && rp_pool_idle(&rp_writers) != NULL)))
	{
		RpApplyOrigin *origin = &rp_apply_origins[this_round.next_slot++ % node->nmembers];

		tried = may_queue(origin) && group_queue(origin) ? 0 : tried + 1;
	}
}

static void
work_note(int64 us)
{
	work_us += (us - work_us) / 8;
}

/* The RpCommitGroupHook of the apply worker. */
static void
change_begin(RpCommit *commit, const RpSetChange *change)
{
	rp_applying_table = &queue[0].set->tables[change->table].described;
	rp_commit_read_ahead(commit, commit->txn.item);
}

/* Apply a commit group in this process. */
static void
group_apply(Queued *group, bool skips)
{
	int64 read_us = rp_read_time_us();

	rp_commit_group_write(&own_commit, group->set, skips, change_begin);
	rp_commit_group_commit(&own_commit, group->set);
	work_note(rp_monotonic_us() - own_commit.began_us - (rp_read_time_us() - read_us));
	this_round.commit_end = XactLastCommitEnd;
}

/* Take the first way in this process. Returns whether the commit group has committed. */
static bool
group_try(Queued *group)
{
	volatile bool has_committed = true;

	PG_TRY();
	{
		group_apply(group, true);
	}
	PG_CATCH();
	{
		/* only a conflict gives the second way a chance (rp_apply_require_alone) */
		if (geterrcode() != ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE)
			PG_RE_THROW();
		rp_commit_group_abort(this_round.memory);
		has_committed = false;
	}
	PG_END_TRY();
	return has_committed;
}

/*
 * End the first way of a commit group that a worker has. Returns whether the commit group has
 * committed.
 */
static bool
group_collect(Queued *group)
{
	RpMailbox *result = group->worker->mailbox;
	bool has_committed = rp_parallel_commit(group->worker, group->set, rp_parallel_set_certify);

	rp_parallel_end(group->worker);
	group->worker = NULL;
	if (!has_committed)
		return false;
	work_note(result->work_us);
	this_round.commit_end = Max(this_round.commit_end, result->commit_end);
	rp_read_ahead_count(result);
	return true;
}

/* Commit the first entry of the queue, and remove it. */
static void
queue_advance(void)
{
	Queued *group = &queue[0];
	Queued done = *group;

	this_round.set = group->set;
	this_round.is_reading = false;
	if (!group->is_optimistic)
		group_apply(group, false);
	else if (group->worker != NULL ? group_collect(group) : group_try(group))
		cautious_groups /= 2;
	else
	{
		cautious_until = last_number + cautious_groups;
		cautious_groups = Min(cautious_groups * 2 + 1, MAX_PENALTY);
		group_apply(group, false);
	}
	for (int i = 0; i < done.set->used.transactions; i++)
	{
		RpApplyOrigin *origin = &rp_apply_origins[done.set->transactions[i].slot];

		/* once for each origin */
		if (done.set->transactions[i].begin.seq != origin->applied_seq)
			continue;
		origin->serial_groups = origin->serial_groups * 3 / 4;
		origin->alone /= 2;
	}
	memmove(queue, queue + 1, --queued * sizeof(Queued));
	queue[queued] = done;
	for (int i = 0; i < queued; i++)
	{
		if (queue[i].worker != NULL)
			rp_parallel_tell(queue[i].worker, done.number);
	}
}

/*
 * After an ERROR: roll back all queued commit groups. Those after the failed one can be queued
 * again.
 */
static void
queue_discard(void)
{
	const RpChangeSet *failed = this_round.set;
	uint64 until_seqs[RP_MAX_MEMBERS] = {0};

	if (this_round.is_reading)
		until_seqs[failed->slot] = rp_apply_last_seq(&rp_apply_origins[failed->slot]) + 1;
	for (int i = 0; i < failed->used.transactions && !this_round.is_reading; i++)
		until_seqs[failed->transactions[i].slot] = failed->transactions[i].begin.seq;
	for (int slot = 0; slot < rp_this_node()->nmembers; slot++)
	{
		RpApplyOrigin *origin = &rp_apply_origins[slot];

		if (until_seqs[slot] != 0)
			origin_pass(origin, until_seqs[slot]);
		if (until_seqs[slot] != 0 || origin->queued_seq > origin->applied_seq)
			rp_stream_reset(origin->stream);
	}
	while (queued > 0)
	{
		if (queue[--queued].worker != NULL)
			rp_parallel_end(queue[queued].worker);
	}
}

void
rp_backlog_apply(RpApplyOrigin *first, XLogRecPtr *last_commit)
{
	RpNode *node = rp_this_node();

	this_round.memory = CurrentMemoryContext;
	this_round.began_us = rp_monotonic_us();
	this_round.generation = node->loaded_generation;
	this_round.is_closed = false;
	this_round.next_slot = first->slot + 1;
	own_commit.txn.met_conflict = false;
	this_round.commit_end = *last_commit;
	PG_TRY();
	{
		(void) group_queue(first);
		for (queue_fill(); queued > 0; queue_fill())
			queue_advance();
	}
	PG_CATCH();
	{
		if (rp_overdue_caught() && rp_applying->change != 0 && !own_commit.txn.storing_run)
			rp_overdue_note();
		rp_commit_group_abort(this_round.memory);
		if (own_commit.txn.met_conflict)
			rp_commit_met_conflict(&own_commit);
		queue_discard();
	}
	PG_END_TRY();
	for (int slot = 0; slot < node->nmembers; slot++)
	{
		if (!rp_apply_origins[slot].is_with_worker)
			rp_apply_origins[slot].queued_seq = rp_offered_seqs[slot] = 0;
	}
	rp_applying_table = NULL;
	*last_commit = this_round.commit_end;
	MemoryContextSwitchTo(this_round.memory);
}
