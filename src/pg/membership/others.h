/*
 * others.h
 *	  Which transactions the other members have, how many of them this node lacks, and whether its
 *	  tables are therefore fit to serve other nodes.
 */
#ifndef RP_MEMBERSHIP_OTHERS_H
#define RP_MEMBERSHIP_OTHERS_H

#include "postgres.h"

#include "node/shmem.h"

#include "p2p_message.h"

/*
 * Set *target to the greatest seq of each origin that another member stores, according to the
 * members' newest states. Return false if there are other members, but no state of theirs has
 * arrived since since_us (monotonic).
 */
bool rp_others_stored_read(RpNode *node, int64 since_us, P2pVector *target);
/*
 * Return how many transactions in target this node has yet to apply. Its own transactions do not
 * count.
 */
uint64 rp_others_lacking(RpNode *node, const P2pVector *target);

/*
 * Return whether other nodes can use the placed tables of this node, and whether it lags behind.
 * The gossip worker publishes the result in the signed state.
 */
P2pService rp_service_find(RpNode *node);

#endif /* RP_MEMBERSHIP_OTHERS_H */
