/*
 * freeze.c
 *	  The model of how members freeze the logs of former members: src/pg/membership/evict.c. The
 *	  rules are in the core (p2p_evict.c).
 */
#include "freeze.h"

#include <string.h>

#include "p2p_evict.h"

#include "client.h"
#include "evict.h"
#include "leave.h"
#include "plants.h"
#include "pull.h"
#include "world.h"

void
freeze_former_members(Node *node)
{
	P2pClosing nodes[MAX_NODES] = {0};
	Op ops[MAX_CHANGES];
	uint32_t n = 0;

	if (memchr(node->shared.catalog.members, MEMBER_EVICTED,
			   sizeof(node->shared.catalog.members)) == NULL)
		return;
	if (node->status < STATUS_CATCHUP || node->status > STATUS_LEAVING ||
		(node->status == STATUS_LEAVING && leave_is_written(node)))
		return;
	if (!PLANTED(hasty_freeze) && node->gossip.dirty)
		(void) pull_commit(node, false);
	for (uint32_t i = 0; i < world.nnodes; i++)
	{
		uint32_t told = node->shared.catalog.frozen[node->index][i];

		nodes[i].status = evict_status(node->shared.catalog.members[i]);
		if (nodes[i].status == P2P_EVICT_LEFT && PLANTED(open_leavers))
			nodes[i].status = P2P_EVICT_NONE;
		nodes[i].closed = true;
		nodes[i].frozen = told > 0;
		nodes[i].frozen_seq = told > 0 ? told - 1 : 0;
		nodes[i].stored_seq = node->shared.stored[i];
	}
	if (!p2p_evict_freezes(nodes, world.nnodes))
		return;
	for (uint32_t i = 0; i < world.nnodes; i++)
	{
		if (!nodes[i].tell || (nodes[i].frozen && PLANTED(single_freeze)))
			continue;
		ops[n++] =
			(Op) {.kind = OP_FREEZE, .key = (uint8_t) i, .value = (uint32_t) nodes[i].stored_seq};
		TRACE("node %u freezes node %u at %u", node->index, i, (uint32_t) nodes[i].stored_seq);
	}
	(void) local_commit(node, ops, n);
}
