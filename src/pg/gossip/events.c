/*
 * events.c
 *	  Sends the event log to the other members, as a part of GOSSIP.
 *
 * A node sends its own reports to all peers at once. Each reply has the digest of the peer's
 * event log. If that differs from the own one, the node also sends what it has heard from others,
 * and older events (core/p2p_event.c). So events reach members that have no link to their reporter.
 */
#include "postgres.h"

#include "gossip/events.h"

void
rp_peer_events_reset(RpNode *node, RpPeerEvents *peer)
{
	uint64 serial;

	rp_events_load(node);
	LWLockAcquire(&node->events->lock, LW_SHARED);
	serial = node->events->log.serial;
	LWLockRelease(&node->events->lock);
	*peer = (RpPeerEvents) {.had = {serial, serial}};
}

bool
rp_peer_events_are_urgent(RpNode *node, const RpPeerEvents *peer)
{
	return node->events->reported > peer->had.high;
}

void
rp_peer_events_fill(RpNode *node, RpPeerEvents *peer, P2pGossip *gossip)
{
	P2pWriter w;

	peer->sent = peer->had;
	if (!peer->lacks && !rp_peer_events_are_urgent(node, peer))
		return;
	p2p_writer_init(&w, palloc(P2P_EVENTS_BLOCK_SIZE), P2P_EVENTS_BLOCK_SIZE);
	LWLockAcquire(&node->events->lock, LW_SHARED);
	peer->sent = p2p_events_send(&node->events->log, peer->had, &w);
	LWLockRelease(&node->events->lock);
	Assert(!w.overflow);
	gossip->events = (P2pBlock) {w.data, w.length};
}

void
rp_peer_events_confirm(RpNode *node, RpPeerEvents *peer, const P2pGossip *reply)
{
	peer->had = peer->sent;
	LWLockAcquire(&node->events->lock, LW_SHARED);
	peer->lacks = p2p_events_confirm(&node->events->log, &peer->had, reply->events_digest);
	LWLockRelease(&node->events->lock);
	node->events->delivered = Max(node->events->delivered, peer->had.high);
}

bool
rp_events_answer(RpNode *node, const P2pGossip *gossip, P2pGossip *answer)
{
	rp_events_load(node);
	if (!rp_events_hear(node, &gossip->events))
		return false;
	LWLockAcquire(&node->events->lock, LW_SHARED);
	answer->events_digest = node->events->log.digest;
	LWLockRelease(&node->events->lock);
	return true;
}
