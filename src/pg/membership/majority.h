/*
 * majority.h
 *	  Whether this node has contact with a majority of the members.
 *
 * With replp2p.minority_writes = reject, a node without this contact refuses writes
 * (sql/write_refusal.c). So if a network failure splits the group, at most one part accepts them.
 */
#ifndef RP_MEMBERSHIP_MAJORITY_H
#define RP_MEMBERSHIP_MAJORITY_H

#include "node/shmem.h"

/* Note until when this node has contact with a majority, unless it hears more. Gossip only. */
void rp_majority_update(RpNode *node);
/* Return whether it has this contact now. Takes no lock. */
bool rp_majority_is_near(RpNode *node);
/*
 * Return the number of members with which it has contact, itself included; *members: of all
 * members.
 */
int rp_majority_contacts(RpNode *node, int *members);

#endif /* RP_MEMBERSHIP_MAJORITY_H */
