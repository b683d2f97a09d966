/*
 * stability.c
 *	  Determines which transactions are stable, and drops data that is therefore no longer needed.
 *
 * Each member's signed state contains its ack: the vector of all transactions that it has applied,
 * its own included, as of one position in its WAL. An ack is mature once this node has applied that
 * member's transactions up to the ack's own component (core/p2p_stability.h explains why). The
 * stable vector is the minimum of the latest mature acks of all admitted members, this node
 * included. As long as the state of a member has never arrived, nothing becomes stable.
 *
 * "Applied" here means durably applied: capture has read the transaction, and it reads only flushed
 * WAL. A transaction that is only visible may be lost in a crash and arrive again. If the logs had
 * been trimmed meanwhile, the deletes that win over it would be missing.
 *
 * The membership that is used must not be older than the vectors: a member whose admission is
 * applied here must count. So the order is this. First copy the applied vector. Then compare the
 * generation of the membership in shared memory with the wanted one, which is incremented before
 * apply publishes an admission as applied. If they differ, wait for the reload.
 *
 * An evicted member counts until its eviction is final (evict.h). Otherwise its earlier writes
 * could arrive after the tombstones that win over them are gone.
 *
 * Stable transactions remain stable, because a node that joins later starts with a copy that covers
 * them. So RpOriginProgress.stable_seq never decreases. But two more limits apply to trimming the
 * logs:
 *
 * - The acks of the present members. A member that has joined and not published an ack may still be
 *   pulling what its copy needs, including transactions that were stable before it joined. Trimming
 *   these would leave a gap in its log that no member could fill.
 * - What is durable in the log. Applied and acknowledged transactions may be only in the WAL
 *   (wal/batch_note.c, capture/batch.c), and are restored after the last batch that the log has
 *   kept.
 *
 * Nothing is dropped while a change of conflict handlers may be unsettled (conflict/handlers.h).
 *
 * The handler by_column needs a version until all that have not seen it are stable, too
 * (core/p2p_columns.h). When it becomes stable, these are all applied here. by_statement needs it
 * until the same holds for them (core/p2p_statements.h). So a stable vector is delayed twice: until
 * the applied vector of its time is stable. Under load, each delay takes one more round of acks.
 *
 *	  stable_seq -> segments of change logs, of all origins and former members
 *				 -> files of the version index
 *				 -> tombstones and key versions, which apply drops itself
 */
#include "postgres.h"

#include "miscadmin.h"
#include "storage/lwlock.h"
#include "utils/memutils.h"

#include "log/changelog.h"
#include "membership/evict.h"
#include "membership/stability.h"
#include "node/progress/leadership.h"
#include "node/progress/progress.h"
#include "node/subjects/copying.h"
#include "node/subjects/repair_state.h"
#include "support/monotonic.h"
#include "support/settings.h"
#include "versions/xid_versions.h"

#include "p2p_stability.h"

#define DELAYS 2
#define TRIM_INTERVAL_US 5000000
/* Trim earlier if this many more transactions of one origin have become stable. */
#define TRIM_TRANSACTIONS 100000
/* Interval of the check for expired segments among those that were trimmed and kept. */
#define EXPIRE_INTERVAL_US 60000000

struct RpStability
{
	MemoryContext context;
	RpNode *node;
	P2pAck *acks[RP_MAX_MEMBERS];       /* by slot; allocated for the first ack */
	uint64 trimmed_seq[RP_MAX_MEMBERS]; /* seq up to which its log was last trimmed */
	P2pVector delayed[DELAYS];          /* stable vectors that wait to be published, oldest first */
	P2pVector delayed_until;            /* the applied vector at the time of the last one */
	int64 trim_due_us;
	int64 expire_due_us;
};

/* What determines whether an entry of the version index can be dropped. */
typedef struct StableSeqs
{
	int nslots;
	bool copies_stable;
	uint64 seqs[RP_MAX_MEMBERS];
	uint64 durable[RP_MAX_MEMBERS];
} StableSeqs;

static P2pAck *ack_of(RpStability *stability, int slot);
static bool stable_vector(RpStability *stability, const P2pVector *durable, P2pVector *stable);
static void publish_delayed(RpStability *stability, const P2pVector *durable,
							const P2pVector *stable);
static void publish_stable(RpNode *node, const P2pVector *stable);
static bool trim_is_due(RpStability *stability, const StableSeqs *stable);
static void copy_stable(RpNode *node, StableSeqs *stable);
static void trim_log(RpStability *stability, int slot, uint64 stable_seq);
static void trim_versions(RpNode *node, StableSeqs *stable);
static void kept_expire(RpStability *stability);
static bool entry_is_stable(const RpVersionEntry *entry, void *arg);

RpStability *
rp_stability_make(RpNode *node)
{
	MemoryContext context =
		AllocSetContextCreate(CurrentMemoryContext, "replp2p stability", ALLOCSET_DEFAULT_SIZES);
	RpStability *stability = MemoryContextAllocZero(context, sizeof(RpStability));

	stability->context = context;
	stability->node = node;
	return stability;
}

/* Return the acks of a slot; allocate them if there are none. */
static P2pAck *
ack_of(RpStability *stability, int slot)
{
	if (stability->acks[slot] == NULL)
	{
		stability->acks[slot] = MemoryContextAlloc(stability->context, sizeof(P2pAck));
		p2p_ack_init(stability->acks[slot]);
	}
	return stability->acks[slot];
}

void
rp_stability_hear(RpStability *stability, int slot, const P2pOrigin *member, const P2pVector *ack)
{
	p2p_ack_hear(ack_of(stability, slot), member, ack);
}

void
rp_stability_step(RpStability *stability)
{
	RpNode *node = stability->node;
	P2pVector own;
	P2pVector durable;
	P2pVector stable;
	P2pOrigin self;

	rp_vector_captured(node, &own);
	rp_vector_applied(node, &durable);
	p2p_vector_meet(&durable, &own);
	pg_memory_barrier(); /* read the vectors before the membership */

	LWLockAcquire(&node->lock, LW_SHARED);
	self = node->members[RP_SELF].origin;
	LWLockRelease(&node->lock);
	rp_stability_hear(stability, RP_SELF, &self, &own);

	if (!stable_vector(stability, &durable, &stable))
		return;
	if (rp_undelayed_stability || p2p_vector_covers(&stable, &durable))
		publish_stable(node, &stable);
	else
		publish_delayed(stability, &durable, &stable);
}

/*
 * Mark acks as mature, given the vector that is durably applied here, and compute the minimum of
 * all mature acks. Return false if the membership in shared memory is out of date.
 */
static bool
stable_vector(RpStability *stability, const P2pVector *durable, P2pVector *stable)
{
	RpNode *node = stability->node;
	const P2pAck *acks[RP_MAX_MEMBERS];
	uint32 n = 0;
	bool current;

	LWLockAcquire(&node->lock, LW_SHARED);
	current = pg_atomic_read_u64(&node->wanted_generation) == node->loaded_generation;
	for (int slot = 0; current && slot < node->nmembers; slot++)
	{
		const RpMember *member = &node->members[slot];

		if (member->status != RP_MEMBER_ADMITTED &&
			(member->status != RP_MEMBER_EVICTED || rp_evictions_are_final(node)))
			continue;
		(void) p2p_ack_promote(ack_of(stability, slot), &member->origin,
							   p2p_vector_get(durable, &member->origin));
		acks[n++] = stability->acks[slot];
	}
	LWLockRelease(&node->lock);
	if (!current || n == 0)
		return false;
	p2p_stable_vector(acks, n, stable);
	return true;
}

/* Publish the oldest vector that waits if its time has come, and let `stable` wait. */
static void
publish_delayed(RpStability *stability, const P2pVector *durable, const P2pVector *stable)
{
	p2p_vector_meet(&stability->delayed_until, durable); /* without members that were released */
	if (!p2p_vector_covers(stable, &stability->delayed_until))
		return;
	publish_stable(stability->node, &stability->delayed[0]);
	memmove(&stability->delayed[0], &stability->delayed[1], sizeof(P2pVector) * (DELAYS - 1));
	stability->delayed[DELAYS - 1] = *stable;
	stability->delayed_until = *durable;
}

/* Raise stable_seq of every origin, including former members. */
static void
publish_stable(RpNode *node, const P2pVector *stable)
{
	LWLockAcquire(&node->lock, LW_SHARED);
	rp_progress_write_begin(node);
	/* a rewind needs the own void transactions, although the others have passed them */
	for (int slot = rp_may_have_voids(node) ? RP_SELF + 1 : RP_SELF; slot < node->nmembers; slot++)
	{
		RpMember *member = &node->members[slot];
		RpOriginProgress *progress = &node->progress->origins[slot];

		if (member->status != RP_MEMBER_FREE)
			progress->stable_seq =
				Max(progress->stable_seq, p2p_vector_get(stable, &member->origin));
	}
	rp_progress_write_end(node);
	LWLockRelease(&node->lock);
}

/* Publish what trimming may remove. A new node does not get it (gossip/serve.c). */
static void
publish_needless(RpNode *node, const uint64 *seqs, int nslots)
{
	rp_progress_write_begin(node);
	for (int slot = 0; slot < nslots; slot++)
	{
		RpOriginProgress *progress = &node->progress->origins[slot];

		progress->needless_seq = Max(progress->needless_seq, seqs[slot]);
	}
	rp_progress_write_end(node);
}

void
rp_stability_trim(RpStability *stability)
{
	static const P2pVector nothing_new;
	StableSeqs stable;
	P2pVector held;
	uint64 needless[RP_MAX_MEMBERS];

	rp_job_expire(&stability->node->repair->job);
	if (rp_monotonic_us() >= stability->expire_due_us)
		kept_expire(stability);
	if (rp_handlers_unsettled(stability->node) || stability->node->is_releasing)
		return;
	copy_stable(stability->node, &stable);
	if (!stable_vector(stability, &nothing_new, &held))
		return;
	for (int slot = 0; slot < stable.nslots; slot++)
	{
		uint64 acked = p2p_vector_get(&held, &stability->node->members[slot].origin);

		needless[slot] = Min(Min(stable.seqs[slot], stable.durable[slot]), acked);
	}
	publish_needless(stability->node, needless, stable.nslots);
	if (!trim_is_due(stability, &stable))
		return;
	for (int slot = 0; slot < stable.nslots; slot++)
	{
		if (needless[slot] > stability->trimmed_seq[slot])
			trim_log(stability, slot, needless[slot]);
	}
	trim_versions(stability->node, &stable);
	stability->trim_due_us = rp_monotonic_us() + TRIM_INTERVAL_US;
}

/* Remove trimmed segments for which there is no time or room any more. */
static void
kept_expire(RpStability *stability)
{
	RpNode *node = stability->node;
	MemoryContext memory =
		AllocSetContextCreate(CurrentMemoryContext, "replp2p kept logs", ALLOCSET_DEFAULT_SIZES);
	MemoryContext old = MemoryContextSwitchTo(memory);
	P2pOrigin *origins = palloc_array(P2pOrigin, RP_MAX_MEMBERS);
	int n;

	LWLockAcquire(&node->lock, LW_SHARED);
	for (n = 0; n < node->nmembers; n++)
		origins[n] = node->members[n].origin;
	LWLockRelease(&node->lock);
	rp_log_kept_expire(MyDatabaseId, origins, n);
	MemoryContextSwitchTo(old);
	MemoryContextDelete(memory);
	stability->expire_due_us = rp_monotonic_us() + EXPIRE_INTERVAL_US;
}

/*
 * Copy the seqs up to which stable data may be dropped, and determine whether all rows copied by a
 * join are stable. A repair needs to know what has changed since it began with a piece of the table
 * (compare/repair.c).
 */
static void
copy_stable(RpNode *node, StableSeqs *stable)
{
	uint64 needed[RP_MAX_MEMBERS];

	LWLockAcquire(&node->lock, LW_SHARED);
	LWLockAcquire(&node->repair->job.lock, LW_SHARED);
	for (int slot = 0; slot < node->nmembers; slot++)
		needed[slot] = OidIsValid(rp_job_database(&node->repair->job))
						   ? p2p_vector_get(&node->repair->stable, &node->members[slot].origin)
						   : PG_UINT64_MAX;
	LWLockRelease(&node->repair->job.lock);
	stable->nslots = node->nmembers;
	/* required_seq is unknown until the copy is complete */
	stable->copies_stable = !rp_status_copies(node->status);
	LWLockRelease(&node->lock);
	LWLockAcquire(&node->progress->lock, LW_SHARED);
	for (int slot = 0; slot < stable->nslots; slot++)
	{
		stable->seqs[slot] = Min(rp_droppable_seq(node, slot), needed[slot]);
		stable->durable[slot] = node->progress->origins[slot].durable_seq;
		if (node->progress->origins[slot].required_seq > stable->seqs[slot])
			stable->copies_stable = false;
	}
	LWLockRelease(&node->progress->lock);
	rp_copying_limit(node, stable->seqs, stable->nslots);
}

/* Return whether the interval has passed, or there is much to drop. */
static bool
trim_is_due(RpStability *stability, const StableSeqs *stable)
{
	if (rp_monotonic_us() >= stability->trim_due_us)
		return true;
	for (int slot = 0; slot < stable->nslots; slot++)
	{
		if (stable->seqs[slot] > stability->trimmed_seq[slot] + TRIM_TRANSACTIONS)
			return true;
	}
	return false;
}

/* Trim one origin's log, and publish the first seq that remains. */
static void
trim_log(RpStability *stability, int slot, uint64 stable_seq)
{
	RpNode *node = stability->node;
	RpMember *member = &node->members[slot];
	RpOriginProgress *progress = &node->progress->origins[slot];
	P2pOrigin origin;
	uint64 oldest_seq;

	Assert(stable_seq <= rp_origin_progress(node, slot).stable_seq);
	LWLockAcquire(&node->lock, LW_SHARED);
	origin = member->origin;
	LWLockRelease(&node->lock);

	oldest_seq = rp_log_trim(MyDatabaseId, &origin, stable_seq);
	stability->trimmed_seq[slot] = stable_seq;

	rp_progress_write_begin(node);
	if (oldest_seq > progress->oldest_seq)
		progress->oldest_seq = oldest_seq;
	rp_progress_write_end(node);
}

/* Trim the version index. Only entries of captured transactions can be dropped. */
static void
trim_versions(RpNode *node, StableSeqs *stable)
{
	TransactionId before = rp_capture_progress(node).captured_below;

	if (TransactionIdIsNormal(before))
		rp_versions_trim(rp_versions_full_xid(before), entry_is_stable, stable);
}

/* Return whether an entry's transaction is stable. */
static bool
entry_is_stable(const RpVersionEntry *entry, void *arg)
{
	const StableSeqs *stable = arg;

	if (entry->slot == RP_SLOT_COPIED)
		return stable->copies_stable;
	return entry->slot < stable->nslots && entry->seq <= stable->seqs[entry->slot];
}
