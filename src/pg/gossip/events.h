/*
 * events.h
 *	  Sends the event log to the other members, as a part of GOSSIP.
 */
#ifndef RP_GOSSIP_EVENTS_H
#define RP_GOSSIP_EVENTS_H

#include "postgres.h"

#include "node/status/events.h"

/* Which events of this node's event log a peer has. */
typedef struct RpPeerEvents
{
	P2pEventRange had;
	P2pEventRange sent; /* what it has when it answers the last GOSSIP */
	bool lacks;         /* its last answer shows that it may lack some */
} RpPeerEvents;

/* Start again, because a link has opened. The peer may have lost events in a crash. */
void rp_peer_events_reset(RpNode *node, RpPeerEvents *peer);
/* Return whether this node has reported an event that the peer has not had. Takes no lock. */
bool rp_peer_events_are_urgent(RpNode *node, const RpPeerEvents *peer);
/* Put the next events into a GOSSIP, palloc'd. */
void rp_peer_events_fill(RpNode *node, RpPeerEvents *peer, P2pGossip *gossip);
/* Handle the reply to that GOSSIP. Afterwards, peer->lacks says whether another one is due. */
void rp_peer_events_confirm(RpNode *node, RpPeerEvents *peer, const P2pGossip *reply);

/* On the other node: store the events of a GOSSIP. Returns false if they are malformed. */
bool rp_events_answer(RpNode *node, const P2pGossip *gossip, P2pGossip *answer);

#endif /* RP_GOSSIP_EVENTS_H */
