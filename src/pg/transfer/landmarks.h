/*
 * landmarks.h
 *	  Transactions whose stamps a node remembers after its logs are gone.
 */
#ifndef RP_TRANSFER_LANDMARKS_H
#define RP_TRANSFER_LANDMARKS_H

#include "postgres.h"

#include "p2p_feed.h"

#include "node/shmem.h"

/* All these functions must be called in a transaction. */

/* Read the id of the group since its creation or its last restore. */
void rp_lineage_read(P2pId *lineage);

/* Store the first own transaction since the server has started, once there is one. */
void rp_landmark_start_store(RpNode *node);
/* Store the last transaction of each origin. The node has left its group, and applies no more. */
void rp_landmarks_last_store(RpNode *node);

/* Return whether the stamp of an origin's transaction cannot be that of this node's history. */
bool rp_landmarks_contradict(const P2pOrigin *origin, P2pFeedPoint point);
/* Return whether the tables have all that a position of an earlier lineage needs. */
bool rp_landmarks_cover(const P2pFeedPosition *position);

#endif /* RP_TRANSFER_LANDMARKS_H */
