/*
 * evict.h
 *	  Eviction of a member: freezes, cuts, and when the eviction is final.
 *
 * A freeze is a row in the membership log. Its author states that it accepts nothing from a former
 * member any more, and up to which seq it stores that member's transactions.
 *
 * The cut of an evicted member is the greatest seq in the freezes of all members: its last
 * transaction that counts.
 *
 * An eviction is final when no member can apply anything more of the evicted member. (In the core,
 * that member is then "over".) Until then the evicted member limits what is stable.
 */
#ifndef RP_EVICT_H
#define RP_EVICT_H

#include "node/identity.h"
#include "node/shmem.h"

/*
 * Hint for a node that was told that it is evicted. A single hostile member can sign that
 * statement, so an administrator must check another node first.
 */
#define RP_EVICTED_HINT \
	"See replp2p.stat_members on other nodes. If this node is \"evicted\" there, stop its " \
	"clients, save what only it has, and call replp2p.rejoin() with an invite of another node. " \
	"To use its database alone, call replp2p.leave_group(force => true), and then " \
	"replp2p.create_group()."

/*
 * Publish a freeze for each former member that needs one now. A freeze states that this node
 * accepts nothing more from that member. Only the gossip worker calls this, outside of a
 * transaction.
 *
 * closed[slot] is true if nothing is accepted from the member any more. Everything accepted earlier
 * must be durable.
 *
 * Return false if the caller must retry later. That happens if the change logs lack an applied
 * transaction, or if a user's transaction that changes the membership is still open.
 */
bool rp_evict_freeze(RpNode *node, const RpIdentity *me, const bool *closed);

/*
 * Check whether all evictions are final, which means that no more transactions of evicted members
 * can be applied. If so, record that in RpNode.final_generation. Return false if the caller should
 * check again soon. Only the apply worker calls this.
 *
 * applied[slot] is the last seq applied of each member. next_deps[slot] is the deps of the member's
 * next transaction, or NULL.
 */
bool rp_evictions_finalize(RpNode *node, const uint64 *applied, const P2pVector *const *next_deps);

/*
 * Return true if no more transactions of any evicted member can be applied, or if no member is
 * evicted. The caller holds RpNode.lock.
 */
static inline bool
rp_evictions_are_final(const RpNode *node)
{
	Assert(LWLockHeldByMe(unconstify(LWLock *, &node->lock)));
	return !node->any_evicted || node->final_generation == node->loaded_generation;
}

/*
 * Like rp_evictions_are_final(), but stay true while a node joins. A new member confirms the
 * evictions only when its join is complete, and that join can wait for a schema change. But a cut
 * of a final eviction never changes. The caller holds RpNode.lock.
 */
bool rp_evictions_were_final(const RpNode *node);

/*
 * Set this node's status to evicted, which stops its replication, and log a WARNING. `teller` is
 * the name of the member that has proven the eviction. Call outside of a transaction.
 */
void rp_evict_self(RpNode *node, const char *teller);

#endif /* RP_EVICT_H */
