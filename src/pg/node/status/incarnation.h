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
 * Create the incarnation of this server start, unless it exists. Return true if this call created
 * it, and the node has run before. Only the gossip worker calls this, before it sends a state.
 */
bool rp_incarnation_begin(RpNode *node);
/*
 * Write a changed incarnation of this server start to the incarnation file and to shared memory.
 * is_decided is true if an operator has confirmed that this server is the node. Only the gossip
 * worker calls this.
 */
void rp_incarnation_store(RpNode *node, const P2pIncarnation *incarnation, bool is_decided);
/*
 * Return whether the database has an incarnation file. If so, its node has been active, or is about
 * to be.
 */
bool rp_incarnation_exists(Oid dboid);
/*
 * Return whether this server may be a clone, according to the incarnation file. A damaged file
 * raises no error.
 */
bool rp_incarnation_may_be_clone(Oid dboid);
/*
 * Return whether another server may be using this node's change logs. That is so if the logs are
 * outside the data directory, and this server may be a clone. The logs must then be neither written
 * nor removed.
 */
bool rp_logs_may_be_shared(Oid dboid);

#endif /* RP_INCARNATION_H */
