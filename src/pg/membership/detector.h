/*
 * detector.h
 *	  Which members are alive: core/p2p_swim.c, with the members' slots as their numbers.
 *
 * Called by the gossip worker, and by backends that serve GOSSIP messages. Failure detection never
 * changes the membership.
 */
#ifndef RP_DETECTOR_H
#define RP_DETECTOR_H

#include "postgres.h"

#include "node/shmem.h"

#include "p2p_message.h"

/*
 * Update the failure detector from the current membership and settings. Only the gossip worker
 * calls this.
 */
void rp_detector_refresh(RpNode *node);
/*
 * Advance the failure detector's clock to now. The gossip worker calls this before
 * rp_detector_next().
 */
void rp_detector_tick(RpNode *node);
/*
 * Return the slot of a member with which this node should exchange GOSSIP messages now. If there is
 * none, return -1 and set *due_us to the monotonic time at which rp_detector_tick() is due again.
 * Only the gossip worker calls this.
 */
int rp_detector_next(RpNode *node, int64 *due_us);
/* Tell the failure detector that the member in `slot` has answered. */
void rp_detector_answered(RpNode *node, int slot);

/* Tell the failure detector that there is no connection to the member in `slot`. */
void rp_detector_failed(RpNode *node, int slot);
/*
 * Return whether the member in `slot` is considered dead now, but was alive at some time since this
 * server started.
 */
bool rp_detector_has_died(RpNode *node, int slot);
/*
 * Return whether another member suspects that this node is down. This node should then publish a
 * new signed state as a sign of life.
 */
bool rp_detector_is_suspected(RpNode *node);
/*
 * Return whether this node has no link to a member that may be alive. It then gets that member's
 * states from others.
 */
bool rp_detector_needs_relays(RpNode *node);
/* Return P2pGossip.relays for a message to the member in slot, in a session of this version. */
P2pRelays rp_detector_relays(RpNode *node, int slot);

/*
 * Fill gossip->suspicions, for an outgoing message, with the members that are suspected to be down.
 */
void rp_suspicions_fill(RpNode *node, P2pGossip *gossip);
/*
 * Pass gossip->suspicions, the members that `sender` suspects to be down, to the failure detector.
 * Return whether the caller should wake the gossip worker.
 */
bool rp_suspicions_receive(RpNode *node, const P2pId *sender, const P2pGossip *gossip);

#endif /* RP_DETECTOR_H */
