/*
 * lock_routes.c
 *	  Sends lock messages on the control links, through other members where that is necessary.
 *
 * A message takes the link to its receiver if that is open. Otherwise a hub of the receiver passes
 * it on, or any peer does. So a message between two spokes crosses one or two hubs, and two members
 * whose own link is broken still share their locks. The peers take turns, so the repetitions of a
 * message find a way if there is one.
 */
#include "postgres.h"

#include "gossip/lock_routes.h"
#include "gossip/peer_state.h"
#include "locks/messages.h"
#include "support/monotonic.h"

/* A peer that does not answer gets no further LOCKS while so many requests are open. */
#define MAX_OPEN_REQUESTS 64

static bool
takes_messages(const RpPeer *peer)
{
	return peer->linked && peer->heard && rp_link_is_open(peer->control) &&
		   peer->control->session.protocol >= P2P_PROTOCOL_LOCKS;
}

/* Return a peer that can pass a message on, or -1. If `among` is not NULL, it is one of these. */
static int
relay_choose(const RpPeers *peers, const RpLockPost *post, const RpSlotSet *among)
{
	static uint8 last_relay[RP_MAX_MEMBERS]; /* by receiver */

	for (int i = 1; i <= RP_MAX_MEMBERS; i++)
	{
		int slot = (last_relay[post->to] + i) % RP_MAX_MEMBERS;

		if (slot != RP_SELF && slot != post->came_from && takes_messages(&peers->peers[slot]) &&
			!p2p_origin_equal(&peers->peers[slot].origin, &post->envelope.from) &&
			(among == NULL || rp_slots_has(among, slot)))
			return last_relay[post->to] = (uint8) slot;
	}
	return -1;
}

/* The member may be back, and replp2p.dead_after can pass before the backoff of its link does. */
static void
link_hurry(RpPeer *peer)
{
	if (!peer->linked || peer->control->state != RP_LINK_IDLE ||
		rp_monotonic_us() - peer->hurried_us < P2P_LOCK_REPEAT_US)
		return;
	peer->hurried_us = rp_monotonic_us();
	rp_link_retry_now(peer->control);
	rp_link_retry_now(peer->poll);
}

/*
 * Callback of rp_lock_messages_take(). It also tries a receiver that counts as dead: a member
 * without a link to this node needs some seconds to count as alive again.
 */
static int
route_find(void *context, const RpLockPost *post)
{
	RpPeers *peers = context;
	const RpMember *receiver = &peers->node->members[post->to];
	int slot = post->to;

	if (!takes_messages(&peers->peers[slot]))
	{
		link_hurry(&peers->peers[slot]);
		if (post->envelope.relays == P2P_LOCK_MAX_RELAYS)
			return -1;
		if (!receiver->is_spoke || (slot = relay_choose(peers, post, &receiver->hubs)) < 0)
			slot = relay_choose(peers, post, NULL);
	}
	return slot >= 0 && peers->peers[slot].control->queued < MAX_OPEN_REQUESTS ? slot : -1;
}

void
rp_lock_routes_send(RpPeers *peers)
{
	StringInfo requests[RP_MAX_MEMBERS];

	/* a process that posts a message wakes gossip afterwards */
	if (((volatile RpLocks *) peers->node->locks)->nposts == 0)
		return;
	memset(requests, 0, sizeof(requests));
	rp_lock_messages_take(peers->node, route_find, peers, requests);
	for (int slot = RP_SELF + 1; slot < RP_MAX_MEMBERS; slot++)
	{
		if (requests[slot] != NULL)
			rp_link_queue(peers->peers[slot].control, requests[slot]->data, requests[slot]->len,
						  rp_connect_timeout_s * INT64CONST(1000));
	}
}

bool
rp_lock_reply_handle(RpPeers *peers, int slot)
{
	RpLink *link = peers->peers[slot].control;
	P2pReader r;

	p2p_reader_init(&r, link->reply.data + 1, link->reply.len - 1);
	if (rp_lock_messages_receive(peers->node, slot, &r, NULL) == P2P_OK)
		return true;
	rp_link_fail(link, "malformed answer to LOCKS");
	return false;
}
