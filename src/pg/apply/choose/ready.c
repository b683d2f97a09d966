/*
 * ready.c
 *	  Decides which transactions of other nodes can be applied now.
 *
 * A transaction is ready if it is here and everything that it depends on is applied, unless its
 * origin is paused or its stamp is too far ahead of group time. The first part of a large
 * transaction is enough if the transaction may begin early (early.c). A leader's transaction must
 * also be chosen or void, and its stamp does not matter. While the node rewinds, only the
 * transactions in the sponsor's snapshot are ready.
 *
 * For example, node C inserts order 5 in its transaction 9. Node A applies that, and then updates
 * order 5 in its transaction 41, whose deps say "C up to 9". If this node has applied C only up to
 * 8, A's transaction 41 is not ready, and A's state in stat_lag is "waiting". So the update never
 * comes before its insert.
 *
 * apply.c asks for the next transaction of an origin, commit.c for further transactions of a commit
 * group, and early.c whether another origin is waiting.
 */
#include "postgres.h"

#include "storage/lwlock.h"

#include "p2p_follow.h"

#include "apply/choose/ready.h"
#include "conflict/handlers.h"
#include "node/progress/apply_status.h"
#include "node/progress/contacts.h"
#include "node/progress/leadership.h"
#include "node/progress/progress.h"
#include "node/progress/released.h"
#include "node/subjects/join_progress.h"
#include "node/workers/worker.h"
#include "support/monotonic.h"

#define HELD_RECHECK_MS 1000
#define CAPTURE_RECHECK_MS 20

RpApplyOrigin rp_apply_origins[RP_MAX_MEMBERS];

static TimestampTz began_at;  /* by this node's clock, when the current commit began */
static int64 wake_us;         /* wait no longer than this, monotonic; 0 = no limit */
static P2pStamp leader_stamp; /* the last stamp that was let in because it is a leader's */

static bool early_is_possible(int slot, uint64 seq);
static uint64_t applied_seq_of(void *arg, const P2pOrigin *origin);
static bool is_after_leave(const RpMember *member, uint64 seq);
static bool is_decided(const RpApplyOrigin *origin, uint64 seq);
static bool is_held(const RpApplyOrigin *origin, uint64 seq, P2pStamp stamp);
static bool capture_is_late(XLogRecPtr lsn);

void
rp_apply_ready_begin(void)
{
	began_at = GetCurrentTimestamp();
}

void
rp_apply_wake_by(int64 at_us)
{
	if (wake_us == 0 || at_us < wake_us)
		wake_us = at_us;
}

int64
rp_apply_wake_us(void)
{
	return wake_us;
}

void
rp_apply_wake_reset(void)
{
	wake_us = 0;
}

bool
rp_apply_next_is_ready(const RpApplyOrigin *origin, uint64 after_seq, P2pBegin *begin,
					   const P2pVector **deps, RpApplyState *state)
{
	const RpMember *member = &rp_this_node()->members[origin->slot];

	/* the transaction will never be applied, or not enough of it has arrived */
	if (member->is_done || is_after_leave(member, after_seq + 1) ||
		!rp_stream_peek(origin->stream, after_seq, begin, deps) ||
		(!rp_stream_has(origin->stream, after_seq, 1) &&
		 !early_is_possible(origin->slot, after_seq + 1)))
		*state = RP_APPLY_IDLE;
	else if (!member->paused && is_held(origin, after_seq + 1, begin->stamp))
	{
		*state = RP_APPLY_HELD;
		rp_apply_wake_by(rp_monotonic_us() + HELD_RECHECK_MS * INT64CONST(1000));
	}
	else if (!is_decided(origin, after_seq + 1))
		*state = RP_APPLY_WAITING;
	else if (member->paused)
		*state = RP_APPLY_PAUSED;
	else if (!p2p_follow_deps_are_applied(*deps, &member->origin, applied_seq_of, NULL))
		*state = RP_APPLY_WAITING;
	/* the last attempt timed out while it waited for capture (apply.c) */
	else if (capture_is_late(origin->capture_lsn))
	{
		*state = RP_APPLY_WAITING;
		rp_apply_wake_by(rp_monotonic_us() + CAPTURE_RECHECK_MS * INT64CONST(1000));
	}
	else
		return true;
	return false;
}

/* Return whether the fate of a transaction is known. A leader's must not meet void rows here. */
static bool
is_decided(const RpApplyOrigin *origin, uint64 seq)
{
	RpNode *node = rp_this_node();
	const P2pOrigin *author = &node->members[origin->slot].origin;
	uint64 tenure = rp_stream_tenure(origin->stream);
	uint64 last_seq;

	if (rp_fate(node, author, seq, tenure) == P2P_FATE_OPEN)
		return false;
	if (!rp_apply_rewinds)
		return tenure == 0 || !p2p_election_hides(rp_election(node).state);
	LWLockAcquire(&node->join->lock, LW_SHARED);
	last_seq = p2p_vector_get(&node->join->passes_to, author);
	LWLockRelease(&node->join->lock);
	return seq <= last_seq;
}

/* Return whether capture has yet to read the WAL up to lsn. */
static bool
capture_is_late(XLogRecPtr lsn)
{
	return !XLogRecPtrIsInvalid(lsn) && rp_captured_lsn(rp_this_node()) < lsn;
}

/* Return whether transaction seq, of which only the first parts are here, may be begun now. */
static bool
early_is_possible(int slot, uint64 seq)
{
	RpNode *node = rp_this_node();
	RpNodeStatus status = rp_node_status(node);

	/* only once, and not if the attempt would have to give way immediately (early.c) */
	return rp_apply_origins[slot].begun_early != seq &&
		   (status == RP_NODE_ACTIVE || status == RP_NODE_CATCHUP) &&
		   node->members[slot].status == RP_MEMBER_ADMITTED && !rp_apply_has_follow_up(node) &&
		   !rp_apply_others_are_ready(slot);
}

/* Return whether changes may leave work that apply has to do between transactions. */
bool
rp_apply_has_follow_up(RpNode *node)
{
	return node->progress->displaced != RP_DISPLACED_NONE || rp_handlers_unsettled(node) ||
		   rp_handlers_are_known();
}

bool
rp_apply_others_are_ready(int slot)
{
	for (int other = RP_SELF + 1; other < rp_this_node()->nmembers; other++)
	{
		const RpApplyOrigin *origin = &rp_apply_origins[other];
		P2pBegin begin;
		const P2pVector *deps;
		RpApplyState state;

		/* an incomplete transaction, or one that waits for its retry, does not count */
		if (other == slot || origin->stream == NULL || origin->is_with_worker ||
			origin->retry.due_us > rp_monotonic_us() ||
			!rp_stream_has(origin->stream, origin->applied_seq, 1))
			continue;
		if (rp_apply_next_is_ready(origin, origin->applied_seq, &begin, &deps, &state))
			return true;
	}
	return false;
}

/*
 * Return the seq up to which an origin is applied here. For this node itself, it is the last seq
 * that capture has given.
 */
static uint64_t
applied_seq_of(void *arg, const P2pOrigin *origin)
{
	RpNode *node = rp_this_node();
	RpReleased released;

	(void) arg;
	for (int slot = 0; slot < node->nmembers; slot++)
	{
		if (!p2p_origin_equal(origin, &node->members[slot].origin))
			continue;
		if (slot != RP_SELF)
			return rp_apply_last_seq(&rp_apply_origins[slot]);
		return rp_origin_progress(node, RP_SELF).captured_seq;
	}
	/* the origin is no member here: it is either released, or not admitted yet */
	return rp_released_find(node, origin, &released) ? released.last_seq : 0;
}

/*
 * Return whether the origin committed this transaction after it had left the group. No member
 * applies such a transaction.
 */
static bool
is_after_leave(const RpMember *member, uint64 seq)
{
	RpNode *node = rp_this_node();
	bool counts;

	if (member->status != RP_MEMBER_LEFT)
		return false; /* the lock would not make this value any newer */
	LWLockAcquire(&node->lock, LW_SHARED);
	counts = p2p_follow_counts(member->status == RP_MEMBER_LEFT, member->left_seq, seq);
	LWLockRelease(&node->lock);
	return !counts;
}

/* Return whether a transaction is the leader's, or precedes a chosen one in its origin's log. */
static bool
is_of_leader(const RpApplyOrigin *origin, uint64 seq)
{
	RpNode *node = rp_this_node();
	const P2pOrigin *author = &node->members[origin->slot].origin;
	RpOutcome *outcome = rp_outcome(node);
	const P2pTermRecord *record = &outcome->record;
	bool is_leaders =
		rp_stream_tenure(origin->stream) != 0 || seq <= p2p_vector_get(&record->chosen, author) ||
		(!p2p_record_is_off(record) && p2p_origin_equal(author, &record->config.leader));

	pfree(outcome);
	return is_leaders;
}

/*
 * Return whether a stamp is too far ahead to be applied now: more than max_clock_skew ahead of
 * group time, and also of every stamp that was let in before.
 *
 * A stamp is let in if the operator accepts it, or if it comes from our own clock (which is then
 * the wrong one). An origin that has seen such a stamp continues from there, and must not be held
 * for it.
 *
 * A leader's stamp is let in, too: no node could take over without its transactions. That also lets
 * in their deps, whose stamps are less. After a restart, only the floor remembers such a stamp.
 */
static bool
is_held(const RpApplyOrigin *origin, uint64 seq, P2pStamp stamp)
{
	RpNode *node = rp_this_node();
	int64 max_skew = (int64) rp_max_clock_skew_s * USECS_PER_SEC;
	RpCaptureProgress capture = rp_capture_progress(node);
	P2pStamp let_in = Max(capture.own_time, leader_stamp);
	int64 offset = rp_group_offset_us(node);

	for (int slot = RP_SELF + 1; slot < node->nmembers; slot++)
		let_in = Max(let_in, node->members[slot].accepted_stamp);
	if (rp_election_runs(node))
		let_in = Max(let_in, capture.floor);
	if (!p2p_follow_is_held(stamp, began_at + offset, let_in, max_skew))
		return false;
	if (!is_of_leader(origin, seq))
		return true;
	leader_stamp = stamp;
	return false;
}
