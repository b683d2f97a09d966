/*
 * large.c
 *	  Lets a parallel worker apply a large transaction, so that other origins need not wait for it.
 *
 * For example, node A loads ten million rows, while clients of node C go on writing orders. The
 * apply worker gives A's transaction to a parallel worker (large_worker.c), and applies C's orders
 * meanwhile. A's transaction counts as not applied until its commit. So A's later transactions wait
 * for it, and so do those of C from the moment at which C has applied it.
 *
 * The place of the transaction in the commit order is not fixed when it begins. It is the moment at
 * which the apply worker certifies it, as it does a commit group (parallel.c). All that has
 * committed until then is in the key index, and the worker has locked each row that it has judged.
 * The apply worker does nothing else from then until it has entered the transaction's tombstones.
 *
 * The locks of the worker are like those of a client. A transaction that needs one is blocked, and
 * is retried (apply.c).
 *
 * The worker takes only simple changes (commit_group.c). If it fails, the apply worker applies the
 * transaction itself, and other origins wait. A node with only one other origin does that at once.
 *
 * contrib/sim/parallel is the model.
 */
#include "postgres.h"

#include <fcntl.h>

#include "miscadmin.h"
#include "storage/buffile.h"
#include "utils/memutils.h"

#include "apply/group/commit_group.h"
#include "apply/fail/failed_changes.h"
#include "apply/group/large.h"
#include "apply/group/large_worker.h"
#include "apply/group/parallel.h"
#include "apply/group/simple.h"
#include "conflict/displaced.h"
#include "conflict/handlers.h"
#include "node/progress/progress.h"
#include "node/subjects/ended.h"
#include "node/workers/worker.h"
#include "support/settings.h"
#include "versions/key_index.h"
#include "versions/own_log.h"
#include "wal/wal_note.h"

/* A worker wakes the apply worker when it has news, but not when it is killed. */
#define LOOK_MS 200

typedef struct Large
{
	RpPoolWorker *worker; /* NULL: the origin has no transaction with a worker */
	RpChangeSet *set;     /* has only the BEGIN; the worker adds marks to its copy */
	bool is_withdrawn;    /* it has not failed, but may not be applied now */
} Large;

static const RpPoolKind large_writers = {"rp_large_main", RP_COMMIT_GROUP_BYTES};

static Large larges[RP_MAX_MEMBERS];
static int nopen = 0;

/* Return whether the state of the node and of an origin lets a worker go on. */
static bool
is_allowed(const RpApplyOrigin *origin)
{
	RpNode *node = rp_this_node();
	const RpMember *member = &node->members[origin->slot];

	return node->status == RP_NODE_ACTIVE && member->status == RP_MEMBER_ADMITTED &&
		   !member->paused && member->roident != InvalidRepOriginId;
}

/* Return whether there is an origin that the transaction could hold up. */
static bool
has_other_origin(const RpApplyOrigin *origin)
{
	RpNode *node = rp_this_node();

	for (int slot = RP_SELF + 1; slot < node->nmembers; slot++)
	{
		if (slot != origin->slot && node->members[slot].status == RP_MEMBER_ADMITTED)
			return true;
	}
	return false;
}

bool
rp_large_offer(RpApplyOrigin *origin, const P2pBegin *begin, const P2pVector *deps)
{
	RpNode *node = rp_this_node();
	Large *large = &larges[origin->slot];

	if (!rp_stream_is_large(origin->stream) || begin->seq <= origin->own_until ||
		origin->retry.delay_ms != 0 || rp_failure_any(origin->slot) || rp_apply_rewinds ||
		rp_node_is_relay(node) || !is_allowed(origin) ||
		!(rp_eager_workers || has_other_origin(origin)))
		return false;
	if (large->set == NULL)
		large->set = MemoryContextAlloc(TopMemoryContext, RP_COMMIT_GROUP_BYTES);
	rp_set_init(large->set, RP_COMMIT_GROUP_BYTES, origin->slot);
	(void) rp_set_add_transaction(large->set, begin, deps);
	if ((large->worker = rp_pool_idle(&large_writers)) == NULL &&
		(large->worker = rp_pool_grow(&large_writers, rp_apply_workers)) == NULL)
		return false;
	if (!rp_stream_has(origin->stream, begin->seq - 1, 1))
		origin->begun_early = begin->seq;
	rp_floor_raise(node, begin->stamp);
	rp_offered_seqs[origin->slot] = begin->seq;
	origin->is_with_worker = true;
	large->is_withdrawn = false;
	nopen++;
	large->worker->mailbox->has_given_way = false;
	rp_parallel_begin(large->worker, large->set, 0);
	return true;
}

static void
file_read(BufFile *file, void *to, size_t size)
{
	if (BufFileRead(file, to, size) != size)
		elog(ERROR, "the list of the keys of a large transaction is incomplete");
}

/* Read the description of a table that the worker has written, and return whether it is simple. */
static bool
table_certify(BufFile *file, const RpSetTransaction *transaction, Oid relid)
{
	P2pRelation described;
	const RpRelationMap *map;

	file_read(file, &described, sizeof(described));
	described.columns = palloc_array(P2pColumn, described.ncolumns);
	file_read(file, described.columns, described.ncolumns * sizeof(P2pColumn));
	map = rp_simple_map_of(&described, transaction);
	if (map == NULL || map->relid != relid || rp_handlers_of(relid) != NULL)
		return false;
	rp_displaced_touch_logged(relid);
	/* the worker has waited for capture after its last insert */
	if (rp_apply_deletes_are_new(&(RpApplyTransaction) {.node = rp_this_node()}, relid))
		rp_own_log_follow_captured();
	return true;
}

/* The RpCertify for a large transaction. */
static bool
large_certify(RpPoolWorker *worker, const RpChangeSet *set)
{
	const RpSetTransaction *transaction = &set->transactions[0];
	RpSlotVersion version = rp_set_version(transaction);
	BufFile *file = BufFileOpenFileSet(&worker->mailbox->files, RP_WRITTEN_NAME, O_RDONLY, false);
	RpLargeWritten written;
	bool is_right = true;

	do
	{
		CHECK_FOR_INTERRUPTS();
		file_read(file, &written, sizeof(written));
		if (written.kind == RP_WRITTEN_TABLE)
			is_right = table_certify(file, transaction, written.relid);
		else if (written.kind != RP_WRITTEN_END)
			is_right = rp_parallel_key_certify(transaction, written.relid, written.key);
		if (written.kind == RP_WRITTEN_DELETE)
			rp_keyindex_delete(written.key, &version);
	} while (is_right && written.kind != RP_WRITTEN_END);
	BufFileClose(file);
	return is_right;
}

/* Let a written transaction commit if it is right. Return whether it has committed. */
static bool
large_commit(const Large *large)
{
	MemoryContext memory = CurrentMemoryContext;
	volatile bool has_committed = false;

	PG_TRY();
	{
		has_committed = rp_parallel_commit(large->worker, large->set, large_certify);
	}
	PG_CATCH();
	{
		rp_commit_group_abort(memory);
	}
	PG_END_TRY();
	MemoryContextSwitchTo(memory);
	return has_committed;
}

/* End an attempt. If it has not committed, decide how the transaction is tried next. */
static void
large_end(RpApplyOrigin *origin, Large *large)
{
	uint64 seq = large->set->transactions[0].begin.seq;

	rp_parallel_end(large->worker);
	/* an attempt that has only given way is repeated by a worker when all parts are here */
	if (origin->applied_seq < seq && !large->is_withdrawn && !large->worker->mailbox->has_given_way)
	{
		origin->own_until = seq;
		origin->begun_early = 0;
	}
	rp_stream_reset(origin->stream);
	rp_offered_seqs[origin->slot] = 0;
	origin->is_with_worker = false;
	large->worker = NULL;
	nopen--;
}

/* Return whether a transaction may still commit. For example, this node may have stopped leading.
 */
static bool
is_still_ready(const RpApplyOrigin *origin)
{
	P2pBegin begin;
	const P2pVector *deps;
	RpApplyState state;

	rp_apply_ready_begin();
	return rp_apply_next_is_ready(origin, origin->applied_seq, &begin, &deps, &state);
}

/* Take the next step for an origin's transaction. Return whether the attempt has ended. */
static bool
large_follow(RpApplyOrigin *origin, Large *large, XLogRecPtr *last_commit)
{
	RpMailbox *mailbox = large->worker->mailbox;
	RpTaskState state = rp_task_state(mailbox);
	/* a commit must not be more durable than its batches */
	bool is_due = state == RP_TASK_WRITTEN &&
				  rp_origin_progress(rp_this_node(), origin->slot).stored_seq > origin->applied_seq;

	if (state != RP_TASK_NONE && !rp_pool_has_ended(large->worker))
	{
		/* the worker can be waiting for a lock, so apply does not wait for its rollback */
		if (!is_allowed(origin) || (is_due && !is_still_ready(origin)))
		{
			large->is_withdrawn = true;
			(void) rp_task_advance(mailbox, state, RP_TASK_CANCELED);
		}
		if (!is_due || large->is_withdrawn)
			return false;
		if (large_commit(large))
			*last_commit = Max(*last_commit, mailbox->commit_end);
	}
	large_end(origin, large);
	return true;
}

bool
rp_large_follow(XLogRecPtr *last_commit)
{
	bool any_ended = false;

	for (int slot = RP_SELF + 1; slot < RP_MAX_MEMBERS && nopen > 0; slot++)
	{
		if (larges[slot].worker != NULL)
			any_ended |= large_follow(&rp_apply_origins[slot], &larges[slot], last_commit);
	}
	if (nopen > 0)
		rp_apply_wake_by(rp_monotonic_us() + LOOK_MS * INT64CONST(1000));
	return any_ended;
}

bool
rp_large_is_open(void)
{
	return nopen > 0;
}
