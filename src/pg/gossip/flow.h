/*
 * flow.h
 *	  Flow control: measures how fast the other members apply, and limits the writes of this node.
 */
#ifndef RP_GOSSIP_FLOW_H
#define RP_GOSSIP_FLOW_H

#include "postgres.h"

#include "node/progress/pollers.h"
#include "node/shmem.h"

/*
 * Compute the limit if that is due, and add the members that must get a GOSSIP now to *asked.
 * Return the monotonic time at which the next call is due. Only the gossip worker calls this.
 */
int64 rp_flow_step(RpNode *node, RpSlotSet *asked);
/* Note how far the member in `slot` is, according to its reply. Only the gossip worker calls this.
 */
void rp_flow_hear(int slot, const P2pGossip *reply);
/* Say in a reply how far this node is with the transactions of the member in `slot`. */
void rp_flow_answer(RpNode *node, int slot, P2pGossip *reply);

#endif /* RP_GOSSIP_FLOW_H */
