/*
 * p2p_follow.h
 *	  Can this node apply the next transaction of an origin now?
 *
 * There are three separate questions. Did the origin commit it while it was a member? Is its stamp
 * credible? Has this node applied everything that the origin had applied when it committed?
 */
#ifndef P2P_FOLLOW_H
#define P2P_FOLLOW_H

#include "p2p_vector.h"

/* Return the seq up to which an origin is applied here; 0 if the origin is not known. */
typedef uint64_t (*P2pAppliedSeq)(void *arg, const P2pOrigin *origin);

/*
 * Is everything applied that a transaction of origin depends on? The caller makes sure that the
 * origin's own transactions are applied in order.
 */
bool p2p_follow_deps(const P2pVector *deps, const P2pOrigin *origin, P2pAppliedSeq applied,
					 void *arg);

/*
 * Must a transaction be held because of its stamp? It must if the stamp is more than max_skew ahead
 * of both group time and let_in. let_in is the greatest stamp that this node has already accepted,
 * either by order of the operator or because it came from this node's own clock.
 */
bool p2p_follow_is_held(P2pStamp stamp, P2pStamp group_time, P2pStamp let_in, int64_t max_skew);

/* Does a transaction count? Transactions that a member commits after its leave do not. */
bool p2p_follow_counts(bool left, uint64_t left_seq, uint64_t seq);

#endif /* P2P_FOLLOW_H */
