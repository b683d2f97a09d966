/*
 * rules.h
 *	  Runs the rules of core/p2p_locks.c for this node.
 */
#ifndef RP_LOCKS_RULES_H
#define RP_LOCKS_RULES_H

#include "postgres.h"

#include "node/subjects/lock_state.h"
#include "p2p_lock_grants.h"
#include "p2p_locks.h"

/* Where the advisory locks of a node hold. */
typedef enum RpLockScope
{
	RP_SCOPE_NODE,
	RP_SCOPE_GROUP,
	RP_SCOPE_UNKNOWN /* the node has just started, and the versions of the members are not known */
} RpLockScope;

/* Return the scope. If it is GROUP, the rules run from now on. */
RpLockScope rp_lock_scope(RpNode *node);
/* Give the rules the present members. The caller holds no lock. */
void rp_lock_members_follow(RpNode *node);
/* Return the slot of a present member or of this node, or -1. The caller holds RpLocks.lock. */
int rp_lock_member_find(const RpLocks *locks, const P2pOrigin *origin);

/* Take RpLocks.lock, and return what the rules need. */
P2pLockServer rp_lock_rules_begin(RpNode *node);
/* Release that lock, and wake gossip if messages have been posted meanwhile. */
void rp_lock_rules_end(RpNode *node);
/* Between these two calls: let gossip send a message. */
void rp_lock_post(RpLocks *locks, const P2pLockEnvelope *envelope, int to, int came_from);
/* Let gossip look for grants that have become possible, and for silent members. */
void rp_locks_wake(RpNode *node);

#endif /* RP_LOCKS_RULES_H */
