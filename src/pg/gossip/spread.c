/*
 * spread.c
 *	  Which states the gossip worker sends to which peer: the server's side of core/p2p_spread.c.
 *
 * Called by peers.c and replies.c.
 */
#include "postgres.h"

#include "gossip/peer_state.h"
#include "gossip/spread.h"
#include "link/linkage.h"
#include "membership/detector.h"
#include "membership/member_states.h"
#include "node/progress/acks.h"
#include "node/progress/contacts.h"
#include "node/subjects/schema_state.h"
#include "support/monotonic.h"
#include "support/settings.h"

/* Return why states are urgent for all peers. */
static P2pUrgency
urgency_find(RpNode *node)
{
	return (P2pUrgency) {.needs_relays = rp_detector_needs_relays(node),
						 .is_awaited = rp_acks_awaited(node, RP_ACK_STATE),
						 .is_wanted = rp_acks_wanted(node, RP_ACK_STATE),
						 .has_vote = pg_atomic_read_u32(&node->schema->is_urgent) != 0};
}

/* Complete *urgency for the member in slot, and return it. */
static const P2pUrgency *
urgency_for(RpNode *node, int slot, int64 now_us, P2pUrgency *urgency)
{
	LWLockAcquire(&node->contacts->lock, LW_SHARED);
	urgency->partner_waits = node->contacts->members[slot].awaits_relays_us > now_us;
	LWLockRelease(&node->contacts->lock);
	return urgency;
}

void
rp_spread_plan(RpPeers *peers, int64 now_us)
{
	RpNode *node = peers->node;
	P2pUrgency urgency = urgency_find(node);
	P2pHeld held;

	rp_states_hold(node, &held);
	for (int slot = RP_SELF + 1; slot < RP_MAX_MEMBERS; slot++)
	{
		if (peers->peers[slot].heard)
			p2p_spread_plan(peers->peers[slot].partner, &held,
							urgency_for(node, slot, now_us, &urgency), now_us);
	}
	rp_states_release(node, NULL);
}

void
rp_spread_ask(RpPeers *peers, int64 now_us)
{
	P2pPartner *partners[RP_MAX_MEMBERS];
	int64 due_us;
	int source;

	if (!rp_detector_needs_relays(peers->node))
		return;
	for (int slot = 0; slot < RP_MAX_MEMBERS; slot++)
		partners[slot] = peers->peers[slot].heard ? peers->peers[slot].partner : NULL;
	source = p2p_spread_source(partners, RP_MAX_MEMBERS, (int64) rp_gossip_interval_ms * 1000,
							   now_us, &due_us);
	if (source >= 0)
		peers->peers[source].gossip_due_us = 0;
	peers->due_us = Min(peers->due_us, due_us);
}

/* Return whether some peer may have no link to this node, on which it could deliver its states. */
static bool
any_peer_is_unlinked(const RpPeers *peers)
{
	for (int slot = RP_SELF + 1; slot < RP_MAX_MEMBERS; slot++)
	{
		if (peers->peers[slot].heard && peers->peers[slot].partner->relays == P2P_RELAYS_ALL)
			return true;
	}
	return false;
}

void
rp_spread_request(RpPeers *peers, int slot, P2pGossip *request)
{
	RpNode *node = peers->node;
	RpPeer *peer = &peers->peers[slot];
	P2pUrgency urgency = urgency_find(node);
	int64 now_us = rp_monotonic_us();
	P2pHeld held;

	request->is_brief = peer->gossip_due_us == PG_INT64_MAX;
	request->relays = rp_detector_relays(node, slot);
	if (request->relays == P2P_RELAYS_NONE && urgency.is_awaited && any_peer_is_unlinked(peers))
		request->relays = P2P_RELAYS_SOME;
	rp_states_hold(node, &held);
	p2p_spread_request(peer->partner, &held, urgency_for(node, slot, now_us, &urgency), now_us,
					   request);
	rp_states_release(node, request);
}

void
rp_spread_replied(RpPeers *peers, int slot, const P2pGossip *reply)
{
	RpNode *node = peers->node;
	P2pUrgency urgency = urgency_find(node);
	int64 now_us = rp_monotonic_us();
	P2pHeld held;

	rp_states_hold(node, &held);
	p2p_spread_replied(peers->peers[slot].partner, &held, urgency_for(node, slot, now_us, &urgency),
					   now_us, reply);
	rp_states_release(node, NULL);
}

/*
 * A spoke passes no wish on, and the others do so only for a member that has no link to the peer.
 * So a wish travels from a spoke to its hubs, to the other members and to their spokes, and ends.
 */
RpSlotSet
rp_spread_hurried(RpNode *node, int64 now_us)
{
	RpSlotSet hurried = {0};

	if (!rp_acks_wanted(node, RP_ACK_STATE))
		return hurried;
	LWLockAcquire(&node->lock, LW_SHARED);
	LWLockAcquire(&node->contacts->lock, LW_SHARED);
	for (int waiting = RP_SELF + 1; waiting < node->nmembers; waiting++)
	{
		if (node->members[RP_SELF].is_spoke ||
			node->contacts->members[waiting].awaits_relays_us <= now_us)
			continue;
		for (int slot = RP_SELF + 1; slot < node->nmembers; slot++)
		{
			if (slot != waiting && !rp_members_are_linked(node, waiting, slot))
				rp_slots_add(&hurried, slot);
		}
	}
	LWLockRelease(&node->contacts->lock);
	LWLockRelease(&node->lock);
	return hurried;
}
