/*
 * p2p_plan.c
 *	  Pull planning: from which peer to pull the batches of each origin, where p2p_relay.h assigns
 *	  no relay.
 *
 * Each origin is planned separately, from what the peers last said:
 *
 *	  1. The origin itself, if it is reachable. It has everything, and it sends the next transaction
 *		 without a detour.
 *	  2. Otherwise the best relay. These count, in this order: it stores something that is missing
 *		 here; it has a link to the origin; it is being asked already, since a change costs a new
 *		 connection; it stores most; it is nearest; its id is smallest. The relay is asked even if
 *		 it stores nothing new: it answers when it gets something by another route.
 *	  3. Otherwise the best of the peers that are distrusted, again the origin first. But a
 *		 distrusted origin comes before relays that store nothing new. Its line may only be bad,
 *		 and the relays would wait for one another.
 *	  4. Otherwise no peer.
 *
 * Relays are compared only by what they store beyond `mine`. What a relay last said about its logs
 * is older than the result of the last pull. So differences below `mine` mean nothing, and the
 * choice would keep changing between equal relays.
 *
 * A node with an earlier epoch is another origin, for which the node in its present epoch is only a
 * relay. A peer that has not said yet what it stores (stored is NULL) counts as storing nothing.
 *
 * Called by the gossip worker whenever the reachability or the vector of a peer changes. The caller
 * leaves out this node itself as an origin, and evicted nodes as peers, which must never be asked
 * again. The cost is origins times peers, both of which P2P_MAX_MEMBERS limits.
 */
#include "p2p_plan.h"

static uint32_t choose_peer(const P2pPlanPeer *peers, uint32_t n_peers, const P2pOrigin *origin,
							uint64_t my_seq);
static bool is_better(const P2pPlanPeer *a, const P2pPlanPeer *b, const P2pOrigin *origin,
					  uint64_t my_seq);
static uint64_t stored_beyond(const P2pPlanPeer *peer, const P2pOrigin *origin, uint64_t my_seq);

/* Set choose[i] to the index of the peer to ask for origins[i], or P2P_PLAN_NOBODY. */
void
p2p_plan_pulls(const P2pPlanPeer *peers, uint32_t n_peers, const P2pOrigin *origins,
			   uint32_t n_origins, const P2pVector *mine, uint32_t *choose)
{
	for (uint32_t i = 0; i < n_origins; i++)
		choose[i] = choose_peer(peers, n_peers, &origins[i], p2p_vector_get(mine, &origins[i]));
}

/*
 * Return the index of the peer to ask for origin. my_seq: the seq up to which this node stores it.
 */
static uint32_t
choose_peer(const P2pPlanPeer *peers, uint32_t n_peers, const P2pOrigin *origin, uint64_t my_seq)
{
	uint32_t best = P2P_PLAN_NOBODY;

	for (uint32_t i = 0; i < n_peers; i++)
	{
		if (peers[i].reachable &&
			(best == P2P_PLAN_NOBODY || is_better(&peers[i], &peers[best], origin, my_seq)))
			best = i;
	}
	return best;
}

/* Is a a better source of origin than b? */
static bool
is_better(const P2pPlanPeer *a, const P2pPlanPeer *b, const P2pOrigin *origin, uint64_t my_seq)
{
	uint64_t a_seq = stored_beyond(a, origin, my_seq);
	uint64_t b_seq = stored_beyond(b, origin, my_seq);

	/* the trusted one wins, unless the other is the origin, and has alone what is missing */
	if (a->distrusted && !b->distrusted)
		return p2p_origin_equal(&a->origin, origin) && b_seq == my_seq;
	if (b->distrusted && !a->distrusted)
		return !p2p_origin_equal(&b->origin, origin) || a_seq > my_seq;
	if (p2p_origin_equal(&a->origin, origin) || p2p_origin_equal(&b->origin, origin))
		return p2p_origin_equal(&a->origin, origin);
	if ((a_seq > my_seq) != (b_seq > my_seq))
		return a_seq > my_seq;
	if (a->is_indirect != b->is_indirect)
		return b->is_indirect;
	if (a->is_current != b->is_current)
		return a->is_current;
	if (a_seq != b_seq)
		return a_seq > b_seq;
	if (a->rtt_us != b->rtt_us)
		return a->rtt_us < b->rtt_us;
	return p2p_origin_compare(&a->origin, &b->origin) < 0;
}

/* Return the seq up to which peer stores origin, but at least my_seq. */
static uint64_t
stored_beyond(const P2pPlanPeer *peer, const P2pOrigin *origin, uint64_t my_seq)
{
	uint64_t seq = peer->stored == NULL ? 0 : p2p_vector_get(peer->stored, origin);

	return seq > my_seq ? seq : my_seq;
}
