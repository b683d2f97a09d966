/*
 * spread.h
 *	  Which states the gossip worker sends to which peer. Times are monotonic.
 */
#ifndef RP_GOSSIP_SPREAD_H
#define RP_GOSSIP_SPREAD_H

#include "postgres.h"

#include "gossip/peers.h"

#include "p2p_message.h"

/* Plan GOSSIP for each peer that is to get a state. Call this when states have changed. */
void rp_spread_plan(RpPeers *peers, int64 now_us);
/* If this node needs relays, make a full exchange due when it is time, and lower peers->due_us. */
void rp_spread_ask(RpPeers *peers, int64 now_us);
/* Fill in what a GOSSIP to the member in slot says about states. They are palloc'd. */
void rp_spread_request(RpPeers *peers, int slot, P2pGossip *request);
/* Take over the digest of the member's reply, after its states. */
void rp_spread_replied(RpPeers *peers, int slot, const P2pGossip *reply);
/*
 * Return the members that this node must ask to hurry with their states, on behalf of a waiting
 * member that has no link to them.
 */
RpSlotSet rp_spread_hurried(RpNode *node, int64 now_us);

#endif /* RP_GOSSIP_SPREAD_H */
