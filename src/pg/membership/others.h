/*
 * others.h
 *	  What the other members have, how much of it this node lacks, and how far others can use its
 *	  tables therefore.
 */
#ifndef RP_MEMBERSHIP_OTHERS_H
#define RP_MEMBERSHIP_OTHERS_H

#include "postgres.h"

#include "node/shmem.h"

#include "p2p_message.h"

/*
 * Set *target to what the other members store, according to their newest states. Returns false if
 * no state has arrived since since_us (monotonic), unless there is no other member.
 */
bool rp_others_have(RpNode *node, int64 since_us, P2pVector *target);
/*
 * Return how many of these transactions this node has not applied and will apply, without its own
 * ones.
 */
uint64 rp_others_lacking(RpNode *node, const P2pVector *target);

/*
 * Find out how far other nodes can use the tables here. Called by the gossip worker, for its state.
 */
P2pService rp_service_find(RpNode *node);

#endif /* RP_MEMBERSHIP_OTHERS_H */
