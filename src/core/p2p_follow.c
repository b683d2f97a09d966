/*
 * p2p_follow.c
 *	  Can this node apply the next transaction of an origin now?
 *
 * If the answer is "not yet" or "never", it concerns only this origin and the transactions that
 * depend on it. All other transactions are applied meanwhile.
 *
 *	  counts	A leave is a transaction in the leaving member's own stream, so all members find it
 *				at the same seq. Clients may still write on that member afterwards. Those
 *				transactions would reach only some members, because the others stop pulling. So no
 *				member applies them.
 *	  held		A stamp far ahead of group time would raise the stamps of every node that applies
 *				it. But if a node has already accepted a stamp, by order of the operator or because
 *				its own clock is wrong, its own stamps are already greater than the accepted stamp.
 *				Holding smaller stamps would then only delay them.
 *	  deps		Causal delivery. The origin's own component in deps is ignored, because its
 *				transactions are applied in order anyway. An origin that is not known here counts as
 *				not applied.
 *
 * Called by the apply worker for each transaction before it begins, and by the simulator.
 */
#include "p2p_follow.h"

#include "p2p_clock.h"

/* Has this node applied everything that the transaction's origin had applied? */
bool
p2p_follow_deps_are_applied(const P2pVector *deps, const P2pOrigin *origin, P2pAppliedSeq applied,
							void *arg)
{
	for (uint32_t i = 0; i < deps->count; i++)
	{
		const P2pVectorEntry *entry = &deps->entries[i];

		if (entry->seq == 0 || p2p_origin_equal(&entry->origin, origin))
			continue;
		if (applied(arg, &entry->origin) < entry->seq)
			return false;
	}
	return true;
}

/* Return whether stamp is more than max_skew ahead of both group_time and let_in. */
bool
p2p_follow_is_held(P2pStamp stamp, P2pStamp group_time, P2pStamp let_in, int64_t max_skew)
{
	return p2p_clock_too_far_ahead(stamp, group_time, max_skew) &&
		   p2p_clock_too_far_ahead(stamp, let_in, max_skew);
}

/* Return true unless the origin committed the transaction after its leave. */
bool
p2p_follow_counts(bool left, uint64_t left_seq, uint64_t seq)
{
	return !left || seq <= left_seq;
}
