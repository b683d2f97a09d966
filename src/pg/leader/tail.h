/*
 * tail.h
 *	  How much of the leader's log this node stores, with all that it depends on.
 */
#ifndef RP_LEADER_TAIL_H
#define RP_LEADER_TAIL_H

#include "postgres.h"

#include "node/progress/leadership.h"

/* Call p2p_terms_reach() for the batches that have arrived. The facts must be current. */
void rp_tail_report(RpNode *node, P2pElector *e);

#endif /* RP_LEADER_TAIL_H */
