/*
 * p2p_evict.c
 *	  Evictions: how the members agree, without a coordinator, on the last transactions of an
 *	  evicted node.
 *
 * Let E be the evicted node. It is dead or unreachable, and it may have sent its last transactions
 * to only some of the members. No transaction that a member stores may be lost, all members must
 * end with the same transactions, and E must no longer block stability.
 *
 *	  evict		One member writes the eviction into the membership log. Each member that applies it
 *				closes E.
 *	  freeze	Each member says in its own stream: "I have closed E, and store E up to seq."
 *	  cut		Once a member has the freezes of all members, the greatest seq in them is the cut:
 *				the last transaction of E that counts.
 *	  over		Once E is applied up to its cut, E no longer counts for stability.
 *
 * Closed. A member that has closed E accepts no batch of any origin from E. The batches that it
 * accepted before are durable. The members still pull E's batches from one another and apply them,
 * without waiting for the cut.
 *
 * Nodes that have left are frozen, too. A member that has not applied a leave yet may still take
 * E's batches from the leaving node, which may not know of the eviction. So once a node is evicted,
 * each member freezes every node that is gone, whether evicted or left. When a member closes one
 * more node, it repeats its earlier freezes if it now stores more of those nodes: the node that it
 * has just closed may have been the source. All freezes of one moment go into one transaction.
 *
 * Why the cut is final. Let Z be a member that has, from every member that it knows, a freeze of
 * every node that it knows to be gone. Suppose that some members store transactions of E beyond the
 * cut, and let M be the first of them. M stored them after its freezes, because the freezes would
 * have included them. So M took them from a node that it had not closed. There are three cases:
 *
 *	  - Another member that Z knows. It stored them before M did, which contradicts the choice of M.
 *	  - A joiner that Z does not know, admitted by a member after that member's freezes. The data
 *		that the joiner copies contains these freezes, so it closes the same nodes, and the same
 *		argument applies to it.
 *	  - A joiner that Z does not know, admitted by a node that is gone. Z has not applied that
 *		admission. For this reason Z relies on no cut before all evicted nodes are over.
 *
 * Over. A transaction of E may depend on a transaction of F that only F had, and F may be gone,
 * too. Then no member can ever apply it, nor anything after it in E's stream. So E is over when it
 * is applied up to its cut, or when its next transaction depends on a transaction of another
 * evicted node that will never be applied: one beyond that node's cut, or beyond the point where
 * that node is over. All members have the same bytes, so all find the same end.
 *
 * Only the freezes are stored. The rest is computed again whenever membership changes. If the
 * freeze of a member is missing and that member is evicted, too, the first eviction can finish. The
 * freezes of an evicted node do not count for any cut. So transactions that only that node had
 * stored are lost with it.
 *
 * Each of the following mistakes makes nodes diverge, and contrib/sim has each as a planted bug:
 * dropping E at once; using one's own stored seq as the cut; taking batches from E after the
 * freeze; a freeze that leaves out what is still being stored; not repeating a freeze; not freezing
 * nodes that have left; relying on the end of one node before all evicted nodes are over.
 *
 * Called by the gossip worker (freezes), by every process that loads the membership (cuts), by the
 * apply worker (over), and by the simulator.
 */
#include "p2p_evict.h"

static bool is_gone(P2pEvictStatus status);
static bool is_out_of_reach(const P2pVector *deps, const P2pEvicted *evicted, uint32_t n,
							uint32_t self);

/* Is the node a former member? */
static bool
is_gone(P2pEvictStatus status)
{
	return status == P2P_EVICT_LEFT || status == P2P_EVICT_EVICTED;
}

/* Set `tell` for each node that needs a freeze. Returns false if no node does. */
bool
p2p_evict_freezes(P2pClosing *nodes, uint32_t n)
{
	bool any_evicted = false;
	bool any = false;

	for (uint32_t i = 0; i < n; i++)
		any_evicted |= nodes[i].status == P2P_EVICT_EVICTED;
	for (uint32_t i = 0; i < n; i++)
	{
		nodes[i].tell =
			any_evicted && is_gone(nodes[i].status) && nodes[i].closed && !nodes[i].frozen;
		any |= nodes[i].tell;
	}
	/* A node that was just closed may have supplied more than the earlier freezes say. */
	for (uint32_t i = 0; i < n && any; i++)
	{
		if (is_gone(nodes[i].status) && nodes[i].frozen &&
			nodes[i].stored_seq > nodes[i].frozen_seq)
			nodes[i].tell = true;
	}
	return any;
}

/* Compute the cut of each former member. Returns false if a member's freeze is missing. */
bool
p2p_evict_cuts(const P2pEvictStatus *evict_statuses, uint32_t n, P2pFrozenSeq frozen, void *arg,
			   uint64_t *cuts)
{
	for (uint32_t gone = 0; gone < n; gone++)
	{
		cuts[gone] = 0;
		if (!is_gone(evict_statuses[gone]))
			continue;
		for (uint32_t member = 0; member < n; member++)
		{
			uint64_t seq;

			if (evict_statuses[member] != P2P_EVICT_MEMBER)
				continue;
			if (!frozen(arg, member, gone, &seq))
				return false;
			if (seq > cuts[gone])
				cuts[gone] = seq;
		}
	}
	return true;
}

/*
 * Are all evicted nodes over? Repeats until nothing changes, because whether a node is over can
 * depend on whether another node is.
 */
bool
p2p_evict_all_over(P2pEvicted *evicted, uint32_t n)
{
	uint32_t left = n;
	bool moved = true;

	for (uint32_t i = 0; i < n; i++)
		evicted[i].over = false;
	while (left > 0 && moved)
	{
		moved = false;
		for (uint32_t i = 0; i < n; i++)
		{
			P2pEvicted *e = &evicted[i];

			if (e->over)
				continue;
			e->over = e->applied_seq >= e->cut ||
					  (e->next_deps != NULL && is_out_of_reach(e->next_deps, evicted, n, i));
			moved |= e->over;
			left -= e->over;
		}
	}
	return left == 0;
}

/* Does a transaction of node `self` depend on one that no member can ever apply? */
static bool
is_out_of_reach(const P2pVector *deps, const P2pEvicted *evicted, uint32_t n, uint32_t self)
{
	for (uint32_t i = 0; i < n; i++)
	{
		uint64_t seq = p2p_vector_get(deps, &evicted[i].origin);

		if (i != self && seq > evicted[i].applied_seq && (seq > evicted[i].cut || evicted[i].over))
			return true;
	}
	return false;
}
