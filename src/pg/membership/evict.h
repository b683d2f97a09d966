/*
 * evict.h
 *	  Eviction of a member: freezes, cuts, and when the evicted member is settled.
 *
 * A freeze is a row in the membership log. Its author states that it accepts nothing from a former
 * member any more, and up to which seq it stores that member's transactions.
 *
 * The cut of an evicted member is the greatest seq in the freezes of all members: its last
 * transaction that counts.
 *
 * An evicted member is settled when no member can apply anything more of it. (In the core: it is
 * "over".) Until then it limits what is stable.
 */
#ifndef RP_EVICT_H
#define RP_EVICT_H

#include "node/identity.h"
#include "node/shmem.h"

/*
 * Hint for a node that was told that it is evicted. A single hostile member can sign that claim, so
 * an administrator must check another node first.
 */
#define RP_EVICTED_HINT \
	"See replp2p.stat_members on other nodes. If this node is \"evicted\" there, stop its " \
	"clients, save what only it has, and call replp2p.rejoin() with an invite of another node. " \
	"To use its database alone, call replp2p.leave_group(force => true)."

/*
 * Publish freezes for all former members for which one is due. Gossip only, outside of a
 * transaction.
 *
 * closed: by slot; true if nothing is accepted from that member any more. Everything accepted
 * earlier must be durable. Returns false if the freezes cannot be published now, and the caller
 * must retry: the logs lack something that is applied, or a user's transaction that changes the
 * membership is still open.
 */
bool rp_evict_freeze(RpNode *node, const RpIdentity *me, const bool *closed);

/*
 * Check whether all evicted members are settled, and publish that. Apply only. Returns false if the
 * caller should check again soon.
 *
 * applied: by slot, the last seq applied. next_deps: by slot, the deps of the transaction after
 * that one, or NULL.
 */
bool rp_evict_settle(RpNode *node, const uint64 *applied, const P2pVector *const *next_deps);

/*
 * Return whether all evicted members are settled, or there are none. The caller holds RpNode.lock.
 */
static inline bool
rp_evict_is_settled(const RpNode *node)
{
	Assert(LWLockHeldByMe(unconstify(LWLock *, &node->lock)));
	return !node->any_evicted || node->settled_generation == node->loaded_generation;
}

/*
 * Stop this node, after a member (teller) has proven to it that it is evicted. Call outside of a
 * transaction.
 */
void rp_evict_self(RpNode *node, const char *teller);

#endif /* RP_EVICT_H */
