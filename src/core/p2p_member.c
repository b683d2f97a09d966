/*
 * p2p_member.c
 *	  The rules for joining and leaving that concern change logs.
 *
 * Joining. A joiner copies rows, but not their versions. The versions of rows that are not stable
 * yet are in the change logs of the donor. The donor keeps them until the joiner has acked them:
 *
 *	  an origin's log, donor		[oldest ...... required | ........ ]
 *	  the same log at the joiner	[oldest ...... required | ........ ]
 *											  ^ up to here: versions of copied rows
 *
 * Until the joiner stores its logs up to `required`, it applies nothing and sends no ack. Its log
 * of an origin may begin anywhere, as long as no transaction is missing between the copy and the
 * log. A log without a copy must begin with seq 1.
 *
 * The donor leaves out the batches that it could have trimmed before the admission
 * (pg/gossip/serve.c). For the joiner, that is the same as if they had been trimmed.
 *
 * Leaving. A member that leaves announces it in its own stream. That transaction, the leave, is the
 * last one that counts (p2p_follow.h), so it completes the log. A member that has applied the leave
 * no longer pulls from the leaving node and no longer answers its pulls. So a leave has two halves:
 *
 *	  request --> all members have applied what we had --> leave --> all members store it --> gone
 *
 * In the first half the leaving node is an ordinary member, except that it admits no other node.
 *
 * Why wait before the leave. Suppose that A and B cannot reach each other, A admits C, B admits D,
 * and then A and B both leave. C knows only A and B, and so does D. No node is left that knows both
 * C and D, so they never hear of each other. Therefore A must learn of D, and B of C, before they
 * leave. It does not suffice that B stores the admission of C: B could leave without having read
 * it, and so without having waited for C. An ack of B proves that B has applied it, and from then
 * on B itself waits for the ack of C.
 *
 * An evicted node has not waited in this way for the nodes that it admitted, so all evictions must
 * be over before a leave (p2p_evict.c). If membership changes during the wait, the wait starts
 * again with the present members.
 *
 * Why wait after the leave. The leave may depend on transactions of another node, and if that node
 * dies, the leaving node may be the only one that has them. So it stays until every other member
 * stores the leave and everything that it may depend on.
 *
 * Called by the gossip worker (pulls, states, leaves), by the apply worker, and by the simulator.
 */
#include "p2p_member.h"

#include <string.h>

/* Return the seq up to which the tables contain the origin, by the copy or by apply. */
static uint64_t
covered_seq(const P2pMemberLog *log)
{
	return log->required_seq > log->applied_seq ? log->required_seq : log->applied_seq;
}

/*
 * May an empty log begin with this batch? It may if this is the origin's first batch, or if the
 * batch leaves no gap after the initial copy.
 */
bool
p2p_member_may_begin(const P2pMemberLog *log, const P2pSpan *span,
					 const uint8_t previous_hash[P2P_HASH_SIZE])
{
	static const uint8_t nothing[P2P_HASH_SIZE];

	if (span->first_seq == 1)
		return memcmp(previous_hash, nothing, P2P_HASH_SIZE) == 0;
	return covered_seq(log) > 0 && span->first_seq <= covered_seq(log) + 1;
}

/* Return whether the log reaches the last transaction that the initial copy includes. */
bool
p2p_member_copy_is_covered(const P2pMemberLog *log)
{
	return log->stored_seq >= log->required_seq;
}

/* Return whether the log reaches the last transaction that was copied or applied. */
bool
p2p_member_tables_are_covered(const P2pMemberLog *log)
{
	return log->stored_seq >= covered_seq(log);
}

/* Return whether the origin has left, and the log reaches its leave. */
bool
p2p_member_is_complete(const P2pMemberLog *log, uint64_t seq)
{
	return log->left && seq >= log->left_seq;
}

/* Return whether a member's ack covers the vector that this node had when it asked to leave. */
bool
p2p_member_has_met(const P2pVector *ack, const P2pVector *wished_at)
{
	return p2p_vector_covers(ack, wished_at);
}

/* Return whether `stored` covers both the leave of `self` and the other origins in deps. */
bool
p2p_member_has_leave(const P2pVector *stored, const P2pOrigin *self, uint64_t leave_seq,
					 const P2pVector *deps)
{
	if (p2p_vector_get(stored, self) < leave_seq)
		return false;
	for (uint32_t i = 0; i < deps->count; i++)
	{
		const P2pVectorEntry *entry = &deps->entries[i];

		if (!p2p_origin_equal(&entry->origin, self) &&
			p2p_vector_get(stored, &entry->origin) < entry->seq)
			return false;
	}
	return true;
}
