/*
 * incarnation.h
 *	  The incarnation of this node, a random number for each start of the server, and the file that
 *	  stores it. core/p2p_incarnation.h says what it is for.
 *
 * RpMember.incarnation of this node caches it in shared memory.
 */
#ifndef RP_INCARNATION_H
#define RP_INCARNATION_H

#include "node/shmem.h"

/*
 * Create the incarnation of this server start, unless it exists. Gossip only, before it sends a
 * state. Returns true if this call created it, and the node has run before.
 */
bool rp_incarnation_begin(RpNode *node);
/*
 * Store a changed incarnation of this start. Gossip only. is_decided: an operator has confirmed
 * that this server is the node.
 */
void rp_incarnation_store(RpNode *node, const P2pIncarnation *incarnation, bool is_decided);
/* Return whether the file exists, which means that the node has been active, or is about to be. */
bool rp_incarnation_exists(Oid dboid);
/*
 * Return whether the file says that this server may be a clone. Raises no error for a damaged file.
 */
bool rp_incarnation_is_doubtful(Oid dboid);
/*
 * Return whether another server may be using the same change logs: they are outside the data
 * directory, and this server may be a clone. The logs must then be neither written nor removed.
 */
bool rp_logs_may_be_shared(Oid dboid);

#endif /* RP_INCARNATION_H */
