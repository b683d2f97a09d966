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

/* Update the detector from the current membership and settings. Gossip only. */
void rp_detector_refresh(RpNode *node);
/* Advance the detector's clock. Gossip only, before rp_detector_next(). */
void rp_detector_tick(RpNode *node);
/*
 * Return the slot of a member with which to exchange messages now. -1 if there is none; *due_us is
 * then the monotonic time of the next call of rp_detector_tick(). Gossip only.
 */
int rp_detector_next(RpNode *node, int64 *due_us);
/* Record that a member has answered, or that there is no connection to it. */
void rp_detector_answered(RpNode *node, int slot);
void rp_detector_failed(RpNode *node, int slot);
/* Return whether a member was alive since this server was started, and has died. */
bool rp_detector_has_died(RpNode *node, int slot);
/*
 * Return whether another member doubts that this node is alive, so that this node should publish a
 * state.
 */
bool rp_detector_is_doubted(RpNode *node);

/* Set gossip->doubts to what this node tells others about members that do not answer. */
void rp_doubts_say(RpNode *node, P2pGossip *gossip);
/*
 * Process the doubts that a member has sent. Returns whether the gossip worker should be woken for
 * them.
 */
bool rp_doubts_hear(RpNode *node, const P2pId *sender, const P2pGossip *gossip);

#endif /* RP_DETECTOR_H */
