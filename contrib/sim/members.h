/*
 * members.h
 *	  The members, as a node knows them.
 */
#ifndef SIM_MEMBERS_H
#define SIM_MEMBERS_H

#include "p2p_member.h"

#include "node_state.h"

/* Load the members from the catalog into shared memory. */
void members_load(Node *node);
/* Return what the core's rules for joining and leaving need to know about a log. */
P2pMemberLog member_log(const Node *node, uint32_t origin);
/* Stop a node for good, because it learns of its eviction or is wiped. */
void member_stop(Node *node, const char *how);
/* Tell a node that it was evicted. */
void member_refuse(const Node *node, uint32_t to);

#endif /* SIM_MEMBERS_H */
