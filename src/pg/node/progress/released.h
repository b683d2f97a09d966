/*
 * released.h
 *	  Vectors and versions that name a member which the group has released.
 */
#ifndef RP_NODE_PROGRESS_RELEASED_H
#define RP_NODE_PROGRESS_RELEASED_H

#include "node/shmem.h"

/* All these functions take RpNode.lock in shared mode. */

/* Return whether `origin` is among the members that were released last. `found` may be NULL. */
bool rp_released_find(RpNode *node, const P2pOrigin *origin, RpReleased *found);
/* Set those entries of a vector to 0 that name an applied transaction of a released member. */
void rp_released_strip(RpNode *node, P2pVector *vector);
/* Like p2p_vector_covers(), but `wanted` may be older than a release. */
bool rp_vector_covers(RpNode *node, const P2pVector *present, const P2pVector *wanted);
/*
 * Return whether `origin` is released, and a transaction with this stamp has seen all its
 * transactions, whatever its deps say. The caller knows that `origin` is or was a member.
 */
bool rp_released_before(RpNode *node, const P2pOrigin *origin, P2pStamp stamp);

#endif /* RP_NODE_PROGRESS_RELEASED_H */
