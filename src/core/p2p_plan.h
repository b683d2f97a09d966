/*
 * p2p_plan.h
 *	  Pull planning: from which peer to pull the batches of each origin.
 *
 * The order of preference is: the origin itself, the peer that stores most of the origin's log, the
 * nearest peer by round trip time, the smallest id. Peers that are doubted come last. A peer that
 * is not reachable is never asked. A peer that stores nothing new is asked only if it is the
 * origin, or the best relay while the origin is unreachable. That peer keeps the pull open until
 * something new arrives.
 */
#ifndef P2P_PLAN_H
#define P2P_PLAN_H

#include "p2p_vector.h"

typedef struct P2pPlanPeer
{
	P2pOrigin origin;
	bool reachable;
	bool doubted; /* it has not delivered what it claims: p2p_claim.h */
	int64_t rtt_us;
	const P2pVector *stored; /* what it stores, as it last said; NULL = it has not said yet */
} P2pPlanPeer;

#define P2P_PLAN_NOBODY UINT32_MAX

/*
 * Set choose[i] to the index of the peer to ask for origins[i], or to P2P_PLAN_NOBODY. mine: what
 * this node stores.
 */
void p2p_plan_pulls(const P2pPlanPeer *peers, uint32_t n_peers, const P2pOrigin *origins,
					uint32_t n_origins, const P2pVector *mine, uint32_t *choose);

#endif /* P2P_PLAN_H */
