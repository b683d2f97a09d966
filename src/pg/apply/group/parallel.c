/*
 * parallel.c
 *	  Lets a parallel worker write the rows of a commit group ahead of time, and commit it in commit
 *	  order, which is the order of the queue in backlog.c.
 *
 * The result is the same as if the apply worker had applied the commit group in that order:
 *
 *	  rows			The worker takes only changes that meet no conflict and no lock (key.c). So it
 *					writes each row that it has judged, and holds its lock until the commit. If an
 *					earlier commit group needs that row or one of its unique values later, that
 *					commit group fails. Then all later commit groups are rolled back (backlog.c).
 *	  tombstones	The worker knows none. Before the commit, the apply worker certifies that none
 *					would have mattered. All inserts are in their indexes by then, as key.c demands.
 *	  keys			Nor does the worker know displaced rows and key sets. The apply worker certifies
 *					that no key has a displaced row, and that each change of a tracked table has
 *					seen its whole key set, to which it is added. The worker has updated only rows
 *					that have the change's old values. So a counter has the sum of its deltas.
 *	  tables		It also certifies that the tables are simple, while the worker has locked them.
 *	  order			A commit group is certified only when the previous one is visible.
 *	  progress		The worker holds a replication origin only for its commit.
 *
 * A change waits for an earlier commit group that is known to have the same key. That avoids
 * rollbacks. If possible, the worker writes the other changes first (commit_group.c).
 *
 * No deadlock lasts. The first commit group of the queue waits for a lock for RP_LOCK_TIMEOUT_MS at
 * most, and then all commit groups give way. So the deadlock detector is not told of the wait for
 * earlier commits: it could only choose a client as its victim.
 *
 * contrib/sim/parallel is the model.
 */
#include "postgres.h"

#include "access/xact.h"
#include "access/xlog.h"
#include "executor/instrument.h"
#include "miscadmin.h"
#include "utils/memutils.h"
#include "utils/snapmgr.h"

#include "p2p_resolve.h"

#include "apply/write/change.h"
#include "apply/group/commit_group.h"
#include "apply/group/parallel.h"
#include "apply/group/pool_worker.h"
#include "apply/group/simple.h"
#include "conflict/displaced.h"
#include "conflict/handlers.h"
#include "conflict/key_set.h"
#include "node/progress/progress.h"
#include "node/workers/worker.h"
#include "server/compat_executor.h"
#include "support/crashpoint.h"
#include "support/wait.h"
#include "versions/key_index.h"
#include "versions/own_log.h"
#include "wal/barrier.h"

/* How long a worker keeps its locks while it waits for earlier commit groups. */
#define COMMIT_ORDER_TIMEOUT_MS 2000

const RpPoolKind rp_writers = {"rp_parallel_main", RP_COMMIT_GROUP_BYTES};

/*
 * In the apply worker
 */

void
rp_parallel_begin(RpPoolWorker *worker, const RpChangeSet *set, uint64 committed)
{
	worker->is_reserved = true;
	pg_atomic_write_u64(&worker->mailbox->committed, committed);
	rp_pool_post(worker, set);
}

void
rp_parallel_tell(RpPoolWorker *worker, uint64 committed)
{
	(void) pg_atomic_exchange_u64(&worker->mailbox->committed, committed);
	if (pg_atomic_read_u64(&worker->mailbox->awaited) == committed)
		SetLatch(worker->mailbox->latch);
}

/* Wait until the task has left this state, or its worker has ended. */
static void
state_await(RpPoolWorker *worker, RpTaskState state)
{
	HOLD_CANCEL_INTERRUPTS();
	while (rp_task_state(worker->mailbox) == state && !rp_pool_has_ended(worker))
		rp_pause(COMMIT_ORDER_TIMEOUT_MS, RP_WAIT_COMMIT_ORDER);
	RESUME_CANCEL_INTERRUPTS();
}

/* Return whether a transaction had seen a version. */
static bool
has_seen(RpNode *node, const RpSetTransaction *transaction, const RpSlotVersion *version)
{
	P2pDot dot = {node->members[transaction->slot].origin, transaction->begin.seq};
	P2pVersion seen = rp_version_of(node, version);

	return p2p_in_past(&seen.dot, &dot, transaction->deps);
}

bool
rp_parallel_key_certify(const RpSetTransaction *judge, Oid relid, RpKeyHash key)
{
	RpNode *node = rp_this_node();
	RpSlotVersion version = rp_set_version(judge);
	RpSlotVersion known;

	if (rp_displaced_may_be_in_table(relid) && rp_displaced_may_have_key(key))
		return false;
	if (rp_keyindex_tombstone(relid, key, &known) && !has_seen(node, judge, &known))
		return false;
	/* the xmin of a row that was copied or rewritten does not show its version */
	return !rp_keyindex_copied_row(key, &known) || rp_keyindex_rows_are_seen(&version, judge->deps);
}

/* Return whether the tables that a worker has written are simple, and fill `maps`. */
static bool
tables_certify(RpNode *node, const RpChangeSet *set, RpChangeSet *written, RpRelationMap **maps)
{
	Oid inserted[RP_SET_TABLES];
	int ninserted = 0;

	for (int i = 0; i < set->used.tables; i++)
	{
		maps[i] = rp_simple_map(set, i);
		if (maps[i] == NULL || maps[i]->relid != written->tables[i].relid)
			return false;
		if (set->tables[i].has_inserts)
			inserted[ninserted++] = maps[i]->relid;
		rp_displaced_touch_logged(maps[i]->relid);
	}
	(void) rp_apply_deletes_catch_up_all(node, inserted, ninserted);
	return true;
}

/* Return whether no tombstone and no displaced row would have mattered. Notes the deletes. */
static bool
keys_certify(const RpChangeSet *set, RpChangeSet *written)
{
	int slot = set->transactions[0].slot;

	for (const RpSetChange *change = set->first; change != NULL; change = change->next)
	{
		RpKeyHash key = ((RpSetChange *) rp_set_in_copy(set, written, change))->key;
		RpSlotVersion version = rp_set_version(&set->transactions[change->transaction]);
		int judge = (change->since != NULL ? change->since : change)->transaction;

		if (change->is_superseded)
			continue;
		if (version.slot != slot)
			rp_keyindex_reveal();
		slot = version.slot;
		if (!rp_parallel_key_certify(&set->transactions[judge],
									 written->tables[change->table].relid, key))
			return false;
		if (change->tag == P2P_TAG_DELETE)
			rp_keyindex_delete(key, &version);
	}
	return true;
}

/* Return whether no key set would have mattered. Adds the versions, also superseded ones. */
static bool
key_sets_certify(RpNode *node, const RpChangeSet *set, RpRelationMap **maps)
{
	RpApplyTransaction txn = {.node = node};
	const RpSetTransaction *previous = NULL;
	bool is_right = true;

	txn.change_context =
		AllocSetContextCreate(TopTransactionContext, "replp2p change", ALLOCSET_DEFAULT_SIZES);
	for (const RpSetChange *change = set->first; change != NULL && is_right; change = change->next)
	{
		const RpSetTransaction *grouped = &set->transactions[change->transaction];

		txn.item = grouped == previous ? txn.item + 1 : 1;
		txn.slot_version = rp_set_version(grouped);
		previous = grouped;
		if (rp_handlers_of(maps[change->table]->relid) == NULL)
			continue;
		txn.version = rp_version_of(node, &txn.slot_version);
		txn.deps = grouped->deps;
		txn.insert_kind = change->insert_kind;
		is_right = rp_apply_certify_tracked(&txn, maps[change->table], change->tag,
											change->old_values, change->new_values);
	}
	rp_apply_close_relations(&txn);
	return is_right;
}

bool
rp_parallel_set_certify(RpPoolWorker *worker, const RpChangeSet *set)
{
	RpNode *node = rp_this_node();
	RpChangeSet *written = &worker->mailbox->set;
	RpRelationMap *maps[RP_SET_TABLES] = {0};

	return tables_certify(node, set, written, maps) && key_sets_certify(node, set, maps) &&
		   keys_certify(set, written);
}

bool
rp_parallel_commit(RpPoolWorker *worker, const RpChangeSet *set, RpCertify certify)
{
	const RpSetTransaction *first = &set->transactions[0];
	bool is_right;

	state_await(worker, RP_TASK_POSTED);
	if (rp_task_state(worker->mailbox) != RP_TASK_WRITTEN)
		return false;
	rp_waits_limit(RP_LOCK_TIMEOUT_MS, RP_CAPTURE_TIMEOUT_MS);
	StartTransactionCommand();
	PushActiveSnapshot(GetTransactionSnapshot());
	is_right = certify(worker, set);
	PopActiveSnapshot();
	CommitTransactionCommand();
	rp_waits_limit(0, 0);
	rp_apply_origin_release();
	if (is_right && rp_task_advance(worker->mailbox, RP_TASK_WRITTEN, RP_TASK_CERTIFIED))
	{
		RP_CRASH_POINT("parallel_certified");
		state_await(worker, RP_TASK_CERTIFIED);
	}
	/* the worker can have ended before or after its commit */
	if (rp_origin_progress(rp_this_node(), first->slot).applied_seq < first->begin.seq)
	{
		rp_keyindex_abort();
		rp_keysets_abort();
		return false;
	}
	for (const RpSetTransaction *next = first; next < first + set->used.transactions; next++)
		rp_apply_origins[next->slot].applied_seq = next->begin.seq;
	rp_keyindex_commit();
	rp_keysets_commit();
	return true;
}

void
rp_parallel_end(RpPoolWorker *worker)
{
	if (!rp_task_advance(worker->mailbox, RP_TASK_POSTED, RP_TASK_CANCELED))
		(void) rp_task_advance(worker->mailbox, RP_TASK_WRITTEN, RP_TASK_CANCELED);
	state_await(worker, RP_TASK_CANCELED);
	worker->is_reserved = false;
}

/*
 * In a parallel worker
 */

static RpMailbox *task;
static int64 waited_us; /* for earlier commit groups, in this task */

/* Sleep until the apply worker has news. Cancel a task in this state if it has waited too long. */
static void
commit_order_await(RpTaskState state)
{
	int64 since_us = rp_monotonic_us();

	if (waited_us >= COMMIT_ORDER_TIMEOUT_MS * INT64CONST(1000))
		(void) rp_task_advance(task, state, RP_TASK_CANCELED);
	else
		rp_pause(COMMIT_ORDER_TIMEOUT_MS - (long) (waited_us / 1000), RP_WAIT_COMMIT_ORDER);
	waited_us += rp_monotonic_us() - since_us;
}

/* The RpCommitGroupHook: wait for the last commit group that has the same key. */
static void
change_await(RpCommit *commit, const RpSetChange *change)
{
	if (change->after > pg_atomic_read_u64(&task->committed))
		(void) pg_atomic_exchange_u64(&task->awaited, change->after);
	while (change->after > pg_atomic_read_u64(&task->committed) &&
		   rp_task_state(task) == RP_TASK_POSTED)
		commit_order_await(RP_TASK_POSTED);
	if (rp_task_state(task) != RP_TASK_POSTED)
		rp_commit_group_give_up("the commit group was canceled");
}

static void
group_apply(RpMailbox *mailbox)
{
	static RpCommit commit;
	ErrorContextCallback callback = {error_context_stack, rp_commit_error_context, NULL};
	int64 read_us = rp_read_time_us();

	error_context_stack = &callback;
	task = mailbox;
	waited_us = 0;
	RP_CRASH_POINT("parallel_before_write");
	rp_commit_group_write(&commit, &task->set, true, change_await);
	task->work_us = rp_monotonic_us() - commit.began_us - waited_us - (rp_read_time_us() - read_us);
	RP_CRASH_POINT("parallel_written");
	(void) rp_task_advance(task, RP_TASK_POSTED, RP_TASK_WRITTEN);
	while (rp_task_state(task) == RP_TASK_WRITTEN)
		commit_order_await(RP_TASK_WRITTEN);
	if (rp_task_state(task) != RP_TASK_CERTIFIED)
		rp_commit_group_give_up("the commit group was canceled");
	rp_commit_group_commit(&commit, &task->set);
	task->commit_end = XactLastCommitEnd;
	error_context_stack = callback.previous;
}

void
rp_parallel_main(Datum dboid)
{
	rp_pool_serve(dboid, group_apply);
}
