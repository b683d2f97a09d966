/*
 * position.c
 *	  The sender's snapshot for a round, and how it relates to the position of the receiver.
 *
 * A position names transactions, not places in a WAL. So each member can continue from it, if the
 * member has these transactions (core/p2p_feed.c: p2p_feed_judge). For example, shop7 has the
 * position berlin 120, oslo 45:
 *
 *	  the member's snapshot		result
 *	  berlin 125, oslo 45		it reads berlin's log from 121 to 125
 *	  berlin 110, oslo 45		on oslo: it is behind, so the shop asks another member
 *								on berlin: it was restored, and the shop may have the only copy
 *
 * Where the logs no longer reach the position, transfer/landmarks.c tells whether it is lost.
 */
#include "postgres.h"

#include "utils/snapmgr.h"

#include "feeds/position.h"
#include "feeds/wire.h"
#include "membership/evict.h"
#include "node/progress/applied.h"
#include "node/progress/leadership.h"
#include "node/progress/progress.h"
#include "node/progress/released.h"
#include "node/status/faults.h"
#include "support/monotonic.h"
#include "transfer/landmarks.h"
#include "transfer/snapshot.h"
#include "versions/log_pass.h"

#define MAX_SNAPSHOTS 200
/* A member waits so long for transactions that the previous member has shown the receiver. */
#define CATCH_UP_US (USECS_PER_SEC / 2)

void
rp_sender_required(RpNode *node)
{
	if (rp_node_status(node) != RP_NODE_ACTIVE || rp_node_is_relay(node) ||
		rp_node_faults(node) != 0 || rp_must_hide_tables(node, rp_election(node)))
		ereport(ERROR, errcode(RP_FEED_ELSEWHERE),
				errmsg("node \"%s\" cannot serve its tables now", rp_member_name(node, RP_SELF)),
				errhint("See replp2p.health() on that node."));
}

static uint32
released_count(RpNode *node)
{
	uint32 count;

	LWLockAcquire(&node->lock, LW_SHARED);
	count = node->nreleased;
	LWLockRelease(&node->lock);
	return count;
}

static void
snapshot_take(RpSpan *span, RpNode *node)
{
	for (int i = 0; i < MAX_SNAPSHOTS; i++)
	{
		const char *vector;
		P2pStamp stamp;

		span->remerged_seq = pg_atomic_read_u64(&node->progress->remerged_seq);
		span->position.released = released_count(node);
		span->snapshot = RegisterSnapshot(rp_snapshot_take(GetLatestSnapshot));
		vector = rp_snapshot_vector(node, span->snapshot);
		if (vector != NULL && rp_snapshot_vector_read(vector, &span->upto, &stamp) &&
			span->position.released == released_count(node))
			return;
		UnregisterSnapshot(span->snapshot);
	}
	ereport(ERROR, errcode(RP_FEED_ELSEWHERE),
			errmsg("could not take a snapshot for a feed in %d attempts", MAX_SNAPSHOTS),
			errdetail("Very many transactions commit at once."));
}

static void
position_await(RpNode *node, const P2pFeedPosition *asked)
{
	P2pVector *wanted = palloc0_object(P2pVector);

	for (uint32 i = 0; i < asked->count; i++)
	{
		if (rp_member_by_origin(node, &asked->origins[i].origin) > RP_SELF)
			(void) p2p_vector_set(wanted, &asked->origins[i].origin, asked->origins[i].read.seq);
	}
	(void) rp_applied_await(node, wanted, rp_monotonic_us() + CATCH_UP_US);
}

/* Return whether this node will never apply a transaction of a former member after `seen`. */
static bool
former_is_complete(RpNode *node, int slot, uint64 seen)
{
	const RpMember *member = &node->members[slot];
	bool is_final;

	LWLockAcquire(&node->lock, LW_SHARED);
	is_final = member->status == RP_MEMBER_LEFT
				   ? member->left_seq != 0 && seen >= member->left_seq
				   : member->status == RP_MEMBER_EVICTED && rp_evictions_were_final(node);
	LWLockRelease(&node->lock);
	return is_final && rp_origin_progress(node, slot).applied_seq <= seen;
}

/* Return the stamp of a transaction that the snapshot sees, or 0 if no log has it. */
static P2pStamp
stamp_of(RpNode *node, const P2pFeedPosition *known, const P2pOrigin *origin, uint64 seq)
{
	const P2pFeedOrigin *entry = p2p_feed_position_find(known, origin);
	int slot = rp_member_by_origin(node, origin);

	if (entry != NULL && entry->read.seq == seq)
		return entry->read.stamp;
	return slot >= 0 && seq > 0 ? rp_log_stamp(node, slot, seq) : 0;
}

static P2pFeedReason
origin_judge(RpSpan *span, RpNode *node, const P2pFeedOrigin *entry, const P2pFeedPosition *known)
{
	int slot = rp_member_by_origin(node, &entry->origin);
	P2pFeedFacts facts = {p2p_vector_get(&span->upto, &entry->origin)};
	P2pFeedReason reason;
	RpReleased released;
	uint64 after_seq;

	if (rp_released_find(node, &entry->origin, &released))
		return entry->needed.seq > released.last_seq ? P2P_FEED_LOST : P2P_FEED_FINE;
	facts.is_final = slot == RP_SELF || (slot > 0 && former_is_complete(node, slot, facts.seen));
	if (facts.seen >= entry->read.seq)
		facts.read = stamp_of(node, known, &entry->origin, entry->read.seq);
	if (facts.seen >= entry->needed.seq && (facts.read == 0 || facts.read != entry->read.stamp))
		facts.needed = stamp_of(node, known, &entry->origin, entry->needed.seq);
	if (facts.needed == 0 && (facts.read == 0 || facts.read != entry->read.stamp) &&
		rp_landmarks_contradict(&entry->origin, entry->needed))
		return P2P_FEED_LOST;
	reason = p2p_feed_judge(entry, &facts, &after_seq);
	(void) p2p_vector_set(&span->after, &entry->origin, after_seq);
	return reason;
}

static void
position_make(RpSpan *span, RpNode *node, const P2pFeedPosition *asked,
			  const P2pFeedPosition *known)
{
	span->position.count = span->upto.count;
	for (uint32 i = 0; i < span->upto.count; i++)
	{
		const P2pVectorEntry *last = &span->upto.entries[i];
		const P2pFeedOrigin *former =
			asked != NULL ? p2p_feed_position_find(asked, &last->origin) : NULL;
		P2pFeedOrigin *entry = &span->position.origins[i];

		*entry = (P2pFeedOrigin) {last->origin,
								  {last->seq, stamp_of(node, known, &last->origin, last->seq)}};
		if (former == NULL)
			continue;
		entry->needed = former->needed;
		/* this member has trimmed it, but another one may still check it */
		if (entry->read.stamp == 0 && former->read.seq == last->seq)
			entry->read.stamp = former->read.stamp;
	}
}

P2pFeedReason
rp_span_begin(RpSpan *span, RpNode *node, const P2pFeedPosition *asked,
			  const P2pFeedPosition *known)
{
	P2pFeedReason reason = P2P_FEED_FINE;

	rp_lineage_read(&span->position.lineage);
	if (asked != NULL)
		position_await(node, asked);
	snapshot_take(span, node);
	rp_sender_required(node);
	if (asked != NULL && p2p_id_compare(&asked->lineage, &span->position.lineage) != 0)
	{
		if (!rp_landmarks_cover(asked))
			return P2P_FEED_OTHER_GROUP;
		asked = NULL;
	}
	p2p_vector_clear(&span->after);
	for (uint32 i = 0; asked != NULL && i < asked->count; i++)
	{
		P2pFeedReason of_origin = origin_judge(span, node, &asked->origins[i], known);

		reason = Max(reason, of_origin);
	}
	span->is_incomplete = asked == NULL || asked->released != span->position.released;
	if (reason == P2P_FEED_FINE)
		position_make(span, node, asked, known);
	return reason;
}

void
rp_span_need_all(RpSpan *span)
{
	for (uint32 i = 0; i < span->position.count; i++)
		span->position.origins[i].needed = span->position.origins[i].read;
}
