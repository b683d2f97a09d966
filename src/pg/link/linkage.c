/*
 * linkage.c
 *	  Which members have links to each other.
 */
#include "postgres.h"

#include "p2p_hubs.h"

#include "link/linkage.h"
#include "support/quorum.h"

void
rp_linkage_update(RpNode *node)
{
	Assert(LWLockHeldByMeInMode(&node->lock, LW_EXCLUSIVE));
	for (int slot = 0; slot < node->nmembers; slot++)
	{
		RpMember *member = &node->members[slot];
		P2pSplitDsn split;

		(void) p2p_dsn_split(member->dsn, &split);
		member->is_spoke = split.is_spoke;
		member->hubs = (RpSlotSet) {0};
		for (int hub = 0; member->is_spoke && hub < node->nmembers; hub++)
		{
			if (rp_list_has(split.hubs, node->members[hub].name))
				rp_slots_add(&member->hubs, hub);
		}
	}
	for (int slot = RP_SELF + 1; slot < node->nmembers; slot++)
	{
		RpMember *member = &node->members[slot];

		member->linkage = !rp_members_are_linked(node, RP_SELF, slot) ? RP_LINKAGE_NONE
						  : member->is_spoke                          ? RP_LINKAGE_TUNNEL
																	  : RP_LINKAGE_DIRECT;
	}
}

bool
rp_members_are_linked(const RpNode *node, int a, int b)
{
	const RpMember *first = &node->members[a];
	const RpMember *second = &node->members[b];

	if (first->is_spoke == second->is_spoke)
		return !first->is_spoke;
	return first->is_spoke ? rp_slots_has(&first->hubs, b) : rp_slots_has(&second->hubs, a);
}

bool
rp_node_is_spoke(RpNode *node)
{
	bool is_spoke;

	LWLockAcquire(&node->lock, LW_SHARED);
	is_spoke = node->members[RP_SELF].is_spoke;
	LWLockRelease(&node->lock);
	return is_spoke;
}

bool
rp_dsn_is_spoke(const char *dsn)
{
	P2pSplitDsn split;

	return p2p_dsn_split(dsn, &split) && split.is_spoke;
}

bool
rp_linkage_is_direct(const char *own_dsn, const char *name, const char *dsn)
{
	P2pSplitDsn own;

	(void) p2p_dsn_split(own_dsn, &own);
	return !rp_dsn_is_spoke(dsn) && (!own.is_spoke || rp_list_has(own.hubs, name));
}
