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

/*
 * Callback of p2p_follow_deps_are_applied(). Returns the last seq of origin that this node has
 * applied, or 0 if the origin is not known.
 */
typedef uint64_t (*P2pAppliedSeq)(void *arg, const P2pOrigin *origin);

/*
 * Return whether this node has applied all deps of a transaction of `origin`. The callback
 * `applied` is called with arg to get the applied seq of each other origin. The caller must ensure
 * that the transactions of `origin` itself are applied in order.
 */
bool p2p_follow_deps_are_applied(const P2pVector *deps, const P2pOrigin *origin,
								 P2pAppliedSeq applied, void *arg);

/*
 * Return whether apply must delay a transaction because its stamp is too far in the future. That is
 * the case if stamp is more than max_skew ahead of both group_time and let_in. let_in is the
 * greatest stamp that this node has already accepted, either by order of the operator or because it
 * came from this node's own clock.
 */
bool p2p_follow_is_held(P2pStamp stamp, P2pStamp group_time, P2pStamp let_in, int64_t max_skew);

/*
 * Return whether transaction seq of an origin is to be applied at all. No node applies the
 * transactions that a member commits after its leave. left says whether the origin has left the
 * group, and left_seq is then the seq of its leave.
 */
bool p2p_follow_counts(bool left, uint64_t left_seq, uint64_t seq);

#endif /* P2P_FOLLOW_H */
