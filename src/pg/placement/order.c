/*
 * order.c
 *	  Orders fetches and commits so that no client loses an update.
 *
 *	  1. A holder applies this node's commits before it answers. Otherwise a client would not read
 *		 its own write, and would overwrite that of another client.
 *	  2. This node applies what a holder has shown before the client commits a write. Otherwise the
 *		 write could get a smaller stamp than the row that it was computed from, and lose.
 *	  3. This node applies the holder's schema changes before the client gets its rows. Otherwise
 *		 old names, rights and policies would be used for new rows.
 *
 * Waiting for all commits would delay each request by the replication lag. So rule 1 concerns only
 * the commits that can have changed what is fetched. Shared memory has two numbers for each bucket
 * of keys and tables, as for local deletes (wal/local_deletes.c):
 *
 *	  committing	transactions between their pre-commit callback and their end
 *	  lsn			the greatest end of the commit record of such a transaction
 *
 * A commit is visible before its callback has raised lsn. So a reader reads committing first.
 *
 * The buckets know nothing of commits before the start of the server, before a table became a
 * shell, or of schema changes. So the first request of a session demands all commits, and so does
 * the first one after such a change.
 *
 * What a holder has shown to a session is a debt until this node has applied it. Other holders must
 * apply it before they answer, and the session's writes wait for it. But a holder can be lost with
 * changes that no other member has. A transaction that has seen these fails. The later transactions
 * of its session owe only what the other members have applied. Their writes are concurrent with the
 * lost changes, like those of any other session.
 *
 * contrib/sim/fetch tries the first two rules, and the loss of a holder, in every order of events.
 */
#include "postgres.h"

#include "access/xact.h"
#include "access/xlog.h"
#include "common/hashfn.h"
#include "miscadmin.h"
#include "nodes/bitmapset.h"
#include "utils/memutils.h"

#include "membership/member_states.h"
#include "membership/others.h"
#include "node/progress/applied.h"
#include "node/progress/progress.h"
#include "node/progress/released.h"
#include "node/subjects/schema_state.h"
#include "placement/connection.h"
#include "placement/order.h"
#include "placement/shell.h"
#include "placement/state.h"
#include "query/blocking.h"
#include "support/atomic_max.h"
#include "support/monotonic.h"
#include "wal/barrier.h"

/*
 * The buckets after those for hashes: any commit that has written to a shell, and COMMIT PREPARED.
 */
#define ANY_BUCKET RP_WRITTEN_HASHES
#define PREPARED_BUCKET (RP_WRITTEN_HASHES + 1)

/* Capture can take a long time for a very large transaction. */
#define CAPTURE_WAIT_MS (10 * 60 * 1000)
/* How often a waiting client checks whether apply waits for it. */
#define DEADLOCK_LOOK_US 50000
/* Maximum length of a chain of lock waiters that the deadlock check follows. */
#define MAX_QUEUE 4

/* A position in this node's WAL, and the seq that covers all commits up to it. */
typedef struct Position
{
	XLogRecPtr lsn;
	uint64 seq;
} Position;

/* The buckets of this transaction, and the node on which their counters are raised. */
static struct
{
	RpNode *node;
	Bitmapset *buckets;
	Bitmapset *raised; /* those of them whose counters it has raised */
} written;

/* What this session demands of holders. Usually an earlier answer has shown that they have it. */
static struct
{
	Position own;
	Position next; /* replaces `own` when an answer covers it */
	uint64 shells_version;
	uint64 catalog_changes;
} demanded;

/* What this session has seen in the answers of one holder, and this node may not have applied. */
typedef struct Debt
{
	P2pOrigin holder;
	P2pVector vector;
	bool is_open;    /* false: the entry is unused */
	bool is_current; /* the current transaction has had an answer */
} Debt;

static List *debts = NIL; /* in TopMemoryContext */

static uint32
table_bucket(Oid relid)
{
	return murmurhash32(~relid) % RP_WRITTEN_HASHES;
}

void
rp_order_write_note(RpNode *node, Oid relid, uint32 key_hash)
{
	MemoryContext old = MemoryContextSwitchTo(TopTransactionContext);

	written.node = node;
	written.buckets = bms_add_member(written.buckets, ANY_BUCKET);
	written.buckets = bms_add_member(written.buckets, (int) table_bucket(relid));
	written.buckets = bms_add_member(written.buckets, (int) (key_hash % RP_WRITTEN_HASHES));
	MemoryContextSwitchTo(old);
}

static void
bucket_lower(RpCommitBucket *bucket, XLogRecPtr lsn)
{
	Assert(pg_atomic_read_u32(&bucket->committing) > 0);
	rp_atomic_raise(&bucket->lsn, lsn);
	pg_atomic_fetch_sub_u32(&bucket->committing, 1);
}

void
rp_order_commit_begin(void)
{
	MemoryContext old = MemoryContextSwitchTo(TopTransactionContext);

	for (int i = -1; (i = bms_next_member(written.buckets, i)) >= 0;)
	{
		if (bms_is_member(i, written.raised))
			continue;
		written.raised = bms_add_member(written.raised, i);
		pg_atomic_fetch_add_u32(&written.node->placement->written[i].committing, 1);
	}
	MemoryContextSwitchTo(old);
}

void
rp_order_prepared(RpNode *node)
{
	MemoryContext old = MemoryContextSwitchTo(TopTransactionContext);

	written.node = node;
	written.buckets = bms_add_member(written.buckets, PREPARED_BUCKET);
	MemoryContextSwitchTo(old);
	rp_order_commit_begin();
}

void
rp_order_commit_end(XLogRecPtr lsn)
{
	ListCell *cell;

	foreach(cell, debts)
		((Debt *) lfirst(cell))->is_current = false;
	/* the transaction around COMMIT PREPARED can fail after that has been flushed */
	if (XLogRecPtrIsInvalid(lsn) && bms_is_member(PREPARED_BUCKET, written.buckets))
		lsn = GetFlushRecPtr(NULL);
	for (int i = -1; (i = bms_next_member(written.raised, i)) >= 0;)
		bucket_lower(&written.node->placement->written[i], lsn);
	memset(&written, 0, sizeof(written));
}

static XLogRecPtr
bucket_lsn(RpNode *node, uint32 number)
{
	RpCommitBucket *bucket = &node->placement->written[number];
	RpCommitBucket *prepared = &node->placement->written[PREPARED_BUCKET];
	XLogRecPtr lsn;

	pg_memory_barrier();
	if (pg_atomic_read_u32(&bucket->committing) > 0 ||
		pg_atomic_read_u32(&prepared->committing) > 0)
		return RP_ALL_COMMITS;
	pg_read_barrier();
	lsn = pg_atomic_read_u64(&prepared->lsn);
	return Max(lsn, pg_atomic_read_u64(&bucket->lsn));
}

XLogRecPtr
rp_order_key_lsn(RpNode *node, uint32 key_hash)
{
	return bucket_lsn(node, key_hash % RP_WRITTEN_HASHES);
}

XLogRecPtr
rp_order_table_lsn(RpNode *node, Oid relid)
{
	return bucket_lsn(node, table_bucket(relid));
}

XLogRecPtr
rp_order_any_lsn(RpNode *node)
{
	XLogRecPtr lsn = bucket_lsn(node, ANY_BUCKET);

	/* a table can become a shell while a snapshot is kept */
	return Max(lsn, pg_atomic_read_u64(&node->progress->commit_lsn));
}

static Position
captured_position(RpNode *node)
{
	Position position;

	LWLockAcquire(&node->progress->lock, LW_SHARED);
	position = (Position) {node->progress->capture.captured_lsn,
						   node->progress->origins[RP_SELF].captured_seq};
	LWLockRelease(&node->progress->lock);
	return position;
}

/*
 * Collect what this node and the members that are not lost have. Each of them applies changes in
 * causal order, so *applied includes all that its changes depend on.
 */
static void
survivors_have(RpNode *node, P2pVector *stored, P2pVector *applied)
{
	uint8 *memory = palloc(P2P_STATE_MAX_SIZE);
	P2pNodeState *state = palloc_object(P2pNodeState);

	rp_vector_stored(node, stored);
	rp_vector_applied(node, applied);
	for (int slot = RP_SELF + 1; slot < node->nmembers; slot++)
	{
		if (rp_holder_is_lost(node, slot) || !rp_state_read(node, slot, memory, state))
			continue;
		(void) p2p_vector_merge(stored, &state->stored);
		(void) p2p_vector_merge(applied, &state->ack);
	}
	(void) p2p_vector_merge(stored, applied);
	pfree(state);
	pfree(memory);
}

bool
rp_order_can_reach(RpNode *node, const P2pVector *vector)
{
	P2pVector stored;
	P2pVector applied;

	survivors_have(node, &stored, &applied);
	return rp_vector_covers(node, &stored, vector);
}

/* Reduce a debt whose holder is lost to what can still arrive. */
static void
debt_reduce(RpNode *node, Debt *debt)
{
	P2pVector stored;
	P2pVector applied;

	if (rp_order_can_reach(node, &debt->vector))
		return;
	if (debt->is_current)
		ereport(ERROR, errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
				errmsg("this transaction has read changes that only a lost node has"),
				errhint("Run the transaction again. Another node with a replica is asked then."));
	survivors_have(node, &stored, &applied);
	p2p_vector_meet(&debt->vector, &applied);
}

/* Close the debts that this node has applied, and merge the others into *owed. */
static void
debts_collect(RpNode *node, P2pVector *owed)
{
	ListCell *cell;

	foreach(cell, debts)
	{
		Debt *debt = lfirst(cell);

		if (debt->is_open && rp_holder_is_lost(node, rp_member_by_origin(node, &debt->holder)))
			debt_reduce(node, debt);
		debt->is_open = debt->is_open && rp_others_lacking(node, &debt->vector) > 0;
		if (debt->is_open && !p2p_vector_merge(owed, &debt->vector))
			rp_codec_refuse();
	}
}

/* Return the open debt to a holder. A new one is empty. */
static Debt *
debt_open(const P2pOrigin *holder)
{
	Debt *unused = NULL;
	ListCell *cell;

	foreach(cell, debts)
	{
		Debt *debt = lfirst(cell);

		if (!debt->is_open)
			unused = debt;
		else if (p2p_origin_equal(&debt->holder, holder))
			return debt;
	}
	if (unused == NULL)
	{
		MemoryContext old = MemoryContextSwitchTo(TopMemoryContext);

		unused = palloc0_object(Debt);
		debts = lappend(debts, unused);
		MemoryContextSwitchTo(old);
	}
	unused->holder = *holder;
	unused->is_open = true;
	p2p_vector_clear(&unused->vector);
	return unused;
}

XLogRecPtr
rp_order_demand(RpNode *node, XLogRecPtr needed, P2pVector *seen)
{
	uint64 catalog_changes = pg_atomic_read_u64(&node->schema->catalog_changes);
	uint64 shells_version = rp_shells_version();

	if (needed == RP_ALL_COMMITS || demanded.shells_version != shells_version ||
		demanded.catalog_changes != catalog_changes)
		needed = rp_barrier_insert();
	if (needed > demanded.own.lsn)
	{
		XLogFlush(needed); /* capture reads only what is flushed */
		rp_barrier_wait(node, needed, CAPTURE_WAIT_MS);
		demanded.own = demanded.next = captured_position(node);
		demanded.shells_version = shells_version;
		demanded.catalog_changes = catalog_changes;
	}
	rp_vector_applied(node, seen);
	(void) p2p_vector_set(seen, &node->members[RP_SELF].origin, demanded.own.seq);
	debts_collect(node, seen);
	return demanded.own.lsn;
}

void
rp_order_answered(RpNode *node, int slot, const P2pVector *vector)
{
	uint64 has = p2p_vector_get(vector, &node->members[RP_SELF].origin);
	Position now = captured_position(node);
	Debt *debt = debt_open(&node->members[slot].origin);

	if (has >= demanded.next.seq)
	{
		demanded.own = has >= now.seq ? now : demanded.next;
		demanded.next = now;
	}
	debt->is_current = true;
	if (!p2p_vector_merge(&debt->vector, vector))
		rp_codec_refuse();
}

bool
rp_order_is_ahead(RpNode *node, const RpReading *reading)
{
	P2pVector applied;

	rp_vector_applied(node, &applied);
	(void) p2p_vector_set(&applied, &node->members[RP_SELF].origin, 0);
	return !p2p_vector_covers(&reading->vector, &applied);
}

/*
 * Return whether process `waiting` is blocked by the current process, directly or through up to
 * `depth` other waiters.
 */
static bool
waits_for_us(pid_t waiting, int depth)
{
	pid_t pids[RP_BLOCKING_MAX];
	int n = rp_blocking_pids(waiting, pids);

	for (int i = 0; i < n; i++)
	{
		if (pids[i] == MyProcPid || (pids[i] != 0 && depth > 0 && waits_for_us(pids[i], depth - 1)))
			return true;
	}
	return false;
}

/*
 * Wait a moment for this node to apply a vector, and return whether it has. *progress_us: when
 * apply has last approached the vector.
 */
static bool
vector_poll(RpNode *node, const P2pVector *vector, int64 *progress_us)
{
	Assert(IsTransactionState()); /* an abort must not wait */
	if (rp_others_lacking(node, vector) == 0 ||
		rp_applied_await(node, vector, rp_monotonic_us() + DEADLOCK_LOOK_US))
		return true;
	if (rp_apply_works_on(node, vector) &&
		waits_for_us(node->workers[RP_WORKER_APPLY].pid, MAX_QUEUE))
		ereport(ERROR, errcode(ERRCODE_T_R_DEADLOCK_DETECTED), errmsg("deadlock detected"),
				errdetail("This transaction has read rows on another node, and waits until "
						  "this node has applied as much. The apply worker waits for a lock of "
						  "this transaction."),
				errhint("Run the transaction again. To avoid this, use tables of which this "
						"node has no replica before you write to others."));
	if (rp_apply_approaches(node, vector))
		*progress_us = rp_monotonic_us();
	if (rp_monotonic_us() - *progress_us > RP_ORDER_TIMEOUT_US)
		ereport(ERROR, errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
				errmsg("this node lacks changes that this session has read on another node"),
				errhint("Run the transaction again. replp2p.health() says why changes are not "
						"applied here."));
	return false;
}

void
rp_order_await(void)
{
	RpNode *node = debts != NIL ? rp_node_current() : NULL;
	int64 progress_us;
	P2pVector owed;

	if (node == NULL)
	{
		list_free_deep(debts);
		debts = NIL;
		return;
	}
	progress_us = rp_monotonic_us();
	do
	{
		p2p_vector_clear(&owed);
		debts_collect(node, &owed);
	} while (owed.count > 0 && !vector_poll(node, &owed, &progress_us));
}

void
rp_order_await_schema(RpNode *node, const RpReading *reading)
{
	int64 progress_us = rp_monotonic_us();

	while (!vector_poll(node, &reading->schema, &progress_us))
		;
}
