/*
 * p2p_succession.c
 *	  Which node should lead next. The election is safe with any answer.
 *
 * A node is up to date if it has applied what was chosen one lease ago. Only then does its priority
 * count, since clients wait while a new leader applies the rest. A candidate leaves the first time
 * slices to the nodes of a higher rank.
 *
 * A leader hands over in two cases. In both, it pauses its commits for at most one lease, so that
 * none of them becomes void:
 *
 *	  mild obstacle		Any node that can lead is better. After the pause, the leader steps down
 *						even if its successor is not ready.
 *	  higher priority	That node must be up to date, and healthy for facts.probation_us. If it does
 *						not get ready, the leader goes on, and tries again after the same time.
 *
 * Each node judges its own readiness, because the leader can miss a quick restart.
 *
 * Called by p2p_terms.c.
 */
#include "p2p_succession.h"

/* Followers ask each other only about once in a lease. */
static uint64_t
is_in_contact(const P2pElector *e, const P2pTermPeer *peer)
{
	return e->facts.now_us - 2 * p2p_elector_lease_us(e) < peer->fresh_until_us &&
		   peer->fresh_until_us != 0;
}

void
p2p_readiness_follow(P2pElector *e)
{
	P2pTermPeer me = p2p_elector_peer(e, &e->self);
	uint64_t chosen = p2p_vector_get(&e->record.chosen, &e->record.config.leader);
	int64_t now_us = e->facts.now_us;

	if (me.applied >= chosen || me.applied >= e->goal_seq)
	{
		e->current_until_us =
			(me.applied >= chosen ? now_us : e->goal_us) + p2p_elector_lease_us(e);
		e->goal_seq = chosen;
		e->goal_us = now_us;
	}
	if (me.obstacle != P2P_CAN_LEAD || me.state != P2P_ELECTION_FOLLOWING || !me.is_bound ||
		!p2p_quorum_reach(e, is_in_contact))
		e->healthy_us = now_us;
	if (now_us >= e->current_until_us)
		e->readiness = P2P_READINESS_BEHIND;
	else if (now_us - e->healthy_us < e->facts.probation_us)
		e->readiness = P2P_READINESS_CURRENT;
	else
		e->readiness = P2P_READINESS_PROVEN;
}

uint32_t
p2p_peer_rank(const P2pTermPeer *peer)
{
	return peer->readiness == P2P_READINESS_BEHIND ? 0 : peer->priority;
}

/* The first replies can form a majority. So earlier ones count, too, except the lost leader's. */
int
p2p_superiors_count(const P2pElector *e)
{
	P2pTermPeer me = p2p_elector_peer(e, &e->self);
	int n = 0;

	for (const P2pTermPeer *peer = e->peers; peer < e->peers + e->npeers; peer++)
	{
		bool has_led = p2p_origin_equal(&peer->origin, &e->record.config.leader);

		n += (has_led ? p2p_peer_is_fresh(e, peer) : is_in_contact(e, peer)) &&
			 peer->obstacle == P2P_CAN_LEAD && p2p_peer_rank(peer) > p2p_peer_rank(&me);
	}
	return n;
}

static bool
is_better(const P2pTermPeer *a, const P2pTermPeer *b)
{
	return p2p_peer_rank(a) != p2p_peer_rank(b) ? p2p_peer_rank(a) > p2p_peer_rank(b)
												: a->applied > b->applied;
}

const P2pTermPeer *
p2p_successor_find(const P2pElector *e)
{
	bool must_go = p2p_obstacle_is_mild(e->facts.obstacle);
	const P2pTermPeer *best = NULL;

	if (!p2p_election_leads(e->state) ||
		(!must_go && (e->order != P2P_ORDER_NONE || e->facts.now_us < e->stays_until_us)))
		return NULL;
	for (const P2pTermPeer *peer = e->peers; peer < e->peers + e->npeers; peer++)
	{
		if (!p2p_peer_is_fresh(e, peer) || peer->obstacle != P2P_CAN_LEAD ||
			peer->tenure != e->record.config.tenure)
			continue;
		if (best == NULL || is_better(peer, best))
			best = peer;
	}
	if (best == NULL || must_go)
		return best;
	return best->readiness == P2P_READINESS_PROVEN && best->priority > e->facts.priority ? best
																						 : NULL;
}
