/*
 * p2p_plan.h
 *	  Pull planning: from which peer to pull the batches of each origin.
 *
 * The order of preference is: the origin itself, the peer that stores most of the origin's log, the
 * nearest peer by round trip time, the smallest id. Peers that are distrusted come last. A peer
 * that is not reachable is never asked. A peer that stores nothing new is asked only if it is the
 * origin, or the best relay while the origin is unreachable. That peer keeps the pull open until
 * something new arrives.
 */
#ifndef P2P_PLAN_H
#define P2P_PLAN_H

#include "p2p_vector.h"

/* A peer from which this node could pull batches, as input for p2p_plan_pulls(). */
typedef struct P2pPlanPeer
{
	P2pOrigin origin; /* identity of the peer */
	bool reachable;
	bool distrusted;         /* it has not delivered batches that it advertises (p2p_delivery.h) */
	int64_t rtt_us;          /* round trip time */
	const P2pVector *stored; /* the stored vector that it last reported; NULL = none yet */
	/* These two are for a plan of one origin. */
	bool is_indirect; /* it has no link to the origin either, because one of them is a spoke */
	bool is_current;  /* it is being asked for the origin */
} P2pPlanPeer;

/* The choice of p2p_plan_pulls() if no peer is reachable. */
#define P2P_PLAN_NOBODY UINT32_MAX

/*
 * Choose the peer from which to pull the batches of each origin. Sets choose[i] to the index of the
 * peer to ask for origins[i], or to P2P_PLAN_NOBODY. mine is this node's stored vector.
 */
void p2p_plan_pulls(const P2pPlanPeer *peers, uint32_t n_peers, const P2pOrigin *origins,
					uint32_t n_origins, const P2pVector *mine, uint32_t *choose);

#endif /* P2P_PLAN_H */
