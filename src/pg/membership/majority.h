/*
 * majority.h
 *	  Whether this node has contact with a majority of the members.
 *
 * With replp2p.minority_writes = reject, a node without this contact refuses writes
 * (write_refusal.c). So if a network failure splits the group, at most one part accepts them.
 */
#ifndef RP_MEMBERSHIP_MAJORITY_H
#define RP_MEMBERSHIP_MAJORITY_H

#include "node/shmem.h"

/*
 * Recompute RpNode.majority_until_us. At that time this node loses contact with a majority of the
 * members, unless further messages arrive. Only the gossip worker calls this.
 */
void rp_majority_update(RpNode *node);
/* Return whether this node has contact with a majority of the members now. Takes no lock. */
bool rp_majority_is_reachable(RpNode *node);
/*
 * Return the number of members with which this node has contact, itself included. *members is set
 * to the number of all members.
 */
int rp_majority_contacts(RpNode *node, int *members);
/*
 * Return whether the member in `slot` is silent for a majority of the other members. The caller
 * knows that it is silent here. Members pass states on, so that also holds for each member that
 * this node has heard much later.
 */
bool rp_majority_misses(RpNode *node, int slot);

#endif /* RP_MEMBERSHIP_MAJORITY_H */
