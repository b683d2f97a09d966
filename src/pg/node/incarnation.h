/*
 * incarnation.h
 *	  The incarnation of this node, a random number for each start of the server, and the file that
 *	  has it. core/p2p_incarnation.h says what it is for.
 *
 * RpMember.incarnation of this node is a copy in shared memory.
 */
#ifndef RP_INCARNATION_H
#define RP_INCARNATION_H

#include "node/shmem.h"

/*
 * Make the incarnation of this start, unless that is done. Gossip only, before it sends a state.
 * Returns whether the node has just started, and not for the first time.
 */
bool rp_incarnation_begin(RpNode *node);
/*
 * Store a changed incarnation of this start. Gossip only. is_decided: an operator has said that
 * this copy is the node.
 */
void rp_incarnation_store(RpNode *node, const P2pIncarnation *incarnation, bool is_decided);
/* Return whether there is a file: the node has been active, or is about to be. */
bool rp_incarnation_exists(Oid dboid);
/*
 * Return whether the file says that this may be a copy of the node. Raises no error for a damaged
 * file.
 */
bool rp_incarnation_is_doubtful(Oid dboid);
/*
 * Return whether the change logs may be those of another copy of this node: they are outside of the
 * data directory, and this may be a copy of it. Then they must be neither written nor removed.
 */
bool rp_logs_may_be_shared(Oid dboid);

#endif /* RP_INCARNATION_H */
