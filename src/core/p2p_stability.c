/*
 * p2p_stability.c
 *	  Which transactions are stable: every member has applied them and can no longer contradict
 *	  them.
 *
 * The acks of a member arrive in any order, and some time after they were read. Each ack passes
 * through up to three places:
 *
 *	  received --> newest ---------> waiting ---------> mature
 *				   replaced by		 stays until it		replaced only by
 *				   newer acks		 has matured		newer acks
 *
 * An ack matures when this node has applied the member's own transactions up to the ack's own
 * component. From then on, every transaction that can still arrive from that member has seen what
 * the ack covers: all earlier ones are applied here, and all later ones have the ack in their deps.
 * A tombstone can be dropped only when a mature ack of every member covers it.
 *
 * Under load, newer acks keep arriving before the older one has matured. So the waiting ack is
 * kept, and only the newest one is replaced.
 *
 * A member reads its acks along its WAL, so each ack covers the earlier ones. An ack that does not
 * cover them is late, repeated or wrong, and is ignored. Ignoring an ack only delays the removal of
 * tombstones and batches.
 *
 * Called by the gossip worker (pg/membership/stability.c) and by the simulator, for every member
 * including the node itself. The node's own ack matures when capture has reached it. The caller
 * decides which nodes count as members. While a member has sent no ack, nothing is stable.
 */
#include "p2p_stability.h"

#include <assert.h>

static const P2pVector *latest_heard(const P2pAck *ack);
static bool is_ripe(const P2pVector *vector, const P2pOrigin *member, uint64_t applied_seq);
static void pull_up_newest(P2pAck *ack);

/* Initialize the acks of a member that has sent none yet. */
void
p2p_ack_init(P2pAck *ack)
{
	ack->has_mature = false;
	ack->has_waiting = false;
	ack->has_newest = false;
	p2p_vector_clear(&ack->mature);
	p2p_vector_clear(&ack->waiting);
	p2p_vector_clear(&ack->newest);
}

/* Record an ack of `member`, if it is newer than the member's latest ack. */
void
p2p_ack_hear(P2pAck *ack, const P2pOrigin *member, const P2pVector *vector)
{
	const P2pVector *latest = latest_heard(ack);

	if (latest != NULL && (p2p_vector_get(vector, member) < p2p_vector_get(latest, member) ||
						   !p2p_vector_covers(vector, latest) || p2p_vector_equal(vector, latest)))
		return;

	if (ack->has_waiting)
	{
		ack->newest = *vector;
		ack->has_newest = true;
	}
	else
	{
		ack->waiting = *vector;
		ack->has_waiting = true;
	}
}

/* Return the latest ack of the member, or NULL. */
static const P2pVector *
latest_heard(const P2pAck *ack)
{
	if (ack->has_newest)
		return &ack->newest;
	if (ack->has_waiting)
		return &ack->waiting;
	return ack->has_mature ? &ack->mature : NULL;
}

/* Promote the waiting acks that have become mature. Returns whether ack->mature has changed. */
bool
p2p_ack_promote(P2pAck *ack, const P2pOrigin *member, uint64_t applied_seq)
{
	bool moved = false;

	while (ack->has_waiting && is_ripe(&ack->waiting, member, applied_seq))
	{
		assert(!ack->has_mature || p2p_vector_covers(&ack->waiting, &ack->mature));
		ack->mature = ack->waiting;
		ack->has_mature = true;
		pull_up_newest(ack);
		moved = true;
	}
	return moved;
}

/* Is everything applied here that the member had written before this ack? */
static bool
is_ripe(const P2pVector *vector, const P2pOrigin *member, uint64_t applied_seq)
{
	return p2p_vector_get(vector, member) <= applied_seq;
}

/* Make the newest ack, if there is one, the waiting one. */
static void
pull_up_newest(P2pAck *ack)
{
	ack->has_waiting = ack->has_newest;
	if (ack->has_newest)
		ack->waiting = ack->newest;
	ack->has_newest = false;
}

/* Set *stable to the minimum of the mature acks, or clear it if a member has no mature ack. */
void
p2p_stable_vector(const P2pAck *const *acks, uint32_t n_members, P2pVector *stable)
{
	p2p_vector_clear(stable);
	for (uint32_t i = 0; i < n_members; i++)
	{
		if (!acks[i]->has_mature)
		{
			p2p_vector_clear(stable);
			return;
		}
		if (i == 0)
			*stable = acks[i]->mature;
		else
			p2p_vector_meet(stable, &acks[i]->mature);
	}
}
