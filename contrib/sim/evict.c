/*
 * evict.c
 *	  What a node knows about evictions: where the logs of evicted nodes end, and when these nodes
 *	  no longer count. The rules are in the core (p2p_evict.c).
 */
#include "evict.h"

#include "p2p_evict.h"

#include "log.h"
#include "plants.h"
#include "world.h"

P2pEvictStatus
evict_status(uint8_t status)
{
	switch ((MemberStatus) status)
	{
		case MEMBER_ADMITTED:
			return P2P_EVICT_MEMBER;
		case MEMBER_LEFT:
			return P2P_EVICT_LEFT;
		case MEMBER_EVICTED:
			return P2P_EVICT_EVICTED;
		case MEMBER_FREE:
			break;
	}
	return P2P_EVICT_NONE;
}

/* Return what a member has announced about a former member. */
static bool
evict_frozen_seq(void *arg, uint32_t member, uint32_t gone, uint64_t *seq)
{
	const Node *node = arg;
	uint32_t told = node->shared.catalog.frozen[member][gone];

	if (told == 0 && node->shared.catalog.members[gone] == MEMBER_LEFT && PLANTED(open_leavers))
		told = 1;
	if (told == 0 && PLANTED(some_freezes))
	{
		for (uint32_t i = 0; i < world.nnodes; i++)
			told |= node->shared.catalog.frozen[i][gone] > 0;
	}
	*seq = told > 0 ? told - 1 : 0;
	if (PLANTED(own_cut))
		*seq = node->shared.stored[gone];
	return told > 0 || PLANTED(own_cut);
}

bool
evict_cuts(const Node *node, uint64_t *cuts)
{
	P2pEvictStatus evict_statuses[MAX_NODES];

	for (uint32_t i = 0; i < world.nnodes; i++)
		evict_statuses[i] = evict_status(node->shared.catalog.members[i]);
	return p2p_evict_cuts(evict_statuses, world.nnodes, evict_frozen_seq, (void *) node, cuts);
}

bool
evictions_are_final(const Node *node)
{
	P2pEvicted evicted[MAX_NODES];
	uint32_t which[MAX_NODES];
	uint64_t cuts[MAX_NODES];
	uint32_t n = 0;

	for (uint32_t i = 0; i < world.nnodes; i++)
	{
		const Captured *next;

		if (node->shared.catalog.members[i] != MEMBER_EVICTED)
			continue;
		/* only what is durable counts, as for stability */
		next = log_find(&node->logs[i], node->shared.captured[i] + 1);
		evicted[n] =
			(P2pEvicted) {.origin = world.origins[i],
						  .applied_seq = node->shared.captured[i],
						  .next_deps = next == NULL || PLANTED(endless) ? NULL : next->deps};
		which[n++] = i;
	}
	if (n == 0 || !evict_cuts(node, cuts))
		return n == 0;
	for (uint32_t i = 0; i < n; i++)
		evicted[i].cut = PLANTED(cut_unapplied) ? 0 : cuts[which[i]];
	return p2p_evict_all_over(evicted, n);
}
