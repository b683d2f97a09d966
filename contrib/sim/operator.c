/*
 * operator.c
 *	  The users who call evict_node(), and who repair the group at the end of a run.
 *
 * A node that learns of its own eviction stops for good. If its user wipes it and lets it join
 * again, this is an ordinary join.
 *
 * The users in this model do not evict one another in a circle. That would make two groups or none,
 * as the users asked for.
 */
#include "operator.h"

#include "client.h"
#include "members.h"
#include "truth.h"
#include "world.h"

static bool evicts_indirectly(uint32_t by, uint32_t node);

void
operator_evict(Node *node, uint32_t victim)
{
	Op op = {.kind = OP_EVICT, .key = (uint8_t) victim};

	if (!node->up || node->status != STATUS_ACTIVE || victim >= world.nnodes ||
		victim == node->index || node->catalog.members[victim] != MEMBER_ADMITTED ||
		evicts_indirectly(victim, node->index) ||
		(!is_evicted(victim) && world.nodes[victim].status == STATUS_ACTIVE &&
		 members_left(node) < 3))
		return;
	world.evicts[node->index][victim] = true;
	TRACE("node %u evicts node %u", node->index, victim);
	(void) local_commit(node, &op, 1);
}

/* Return whether `by` has evicted node, directly or through a chain of evictions. */
static bool
evicts_indirectly(uint32_t by, uint32_t node)
{
	if (world.evicts[by][node])
		return true;
	for (uint32_t i = 0; i < world.nnodes; i++)
	{
		if (world.evicts[by][i] && evicts_indirectly(i, node))
			return true;
	}
	return false;
}

/* Return whether no remaining node that this one knows could tell it that it was evicted. */
static bool
node_reaches_nobody(const Node *node)
{
	for (uint32_t i = 0; i < world.nnodes; i++)
	{
		if (i != node->index && node->catalog.members[i] == MEMBER_ADMITTED &&
			world.nodes[i].status < STATUS_GONE && !is_evicted(i))
			return false;
	}
	return true;
}

/*
 * Mark the active nodes that form the group: the first nodes that are not evicted, and the nodes
 * that they have admitted. If none of the first nodes is left, start with one that they have left
 * behind.
 */
static void
group_find(bool in_group[MAX_NODES])
{
	bool any = false;
	bool moved = true;

	for (uint32_t i = 0; i < world.nnodes; i++)
	{
		in_group[i] = world.nodes[i].status == STATUS_ACTIVE && !is_evicted(i) &&
					  (i < world.profile.nnodes || (!any && !admission_is_lost(&world.nodes[i])));
		any |= in_group[i];
	}
	for (uint32_t i = 0; i < world.nnodes && !any; i++)
		any = in_group[i] = world.nodes[i].status == STATUS_ACTIVE;
	while (moved)
	{
		moved = false;
		for (uint32_t i = 0; i < world.nnodes; i++)
		{
			for (uint32_t by = 0; by < world.nnodes && !in_group[i]; by++)
			{
				in_group[i] = in_group[by] && world.nodes[i].status == STATUS_ACTIVE &&
							  world.nodes[by].catalog.members[i] == MEMBER_ADMITTED;
				moved |= in_group[i];
			}
		}
	}
}

void
operator_repair(bool only_evicts)
{
	bool in_group[MAX_NODES];

	group_find(in_group);
	for (uint32_t i = 0; i < world.nnodes; i++)
	{
		Node *node = &world.nodes[i];
		bool evicted = false;
		bool left = true;

		for (uint32_t by = 0; by < world.nnodes; by++)
		{
			Node *other = &world.nodes[by];

			if (!in_group[by] || by == i || !other->up)
				continue;
			left &= other->catalog.members[i] == MEMBER_LEFT;
			evicted |= other->catalog.members[i] == MEMBER_EVICTED;
			if (node->status == STATUS_EVICTED)
				operator_evict(other, i);
		}
		if (only_evicts || !node->up)
			continue;
		if ((node->status == STATUS_JOINING || node->status == STATUS_CATCHUP) &&
			world.nodes[node->join.sponsor].status >= STATUS_GONE && is_evicted(node->join.sponsor))
			member_stop(node, "wiped, as its sponsor was evicted");
		else if (node->status == STATUS_LEAVING && left)
		{
			/* it waits for a node that was evicted: leave_group(force => true) */
			node->status = STATUS_GONE;
			node->up = false;
		}
		else if ((node->status == STATUS_ACTIVE && !in_group[i] &&
				  (admission_is_lost(node) || (is_evicted(i) && node_reaches_nobody(node)))) ||
				 (node->status == STATUS_LEAVING && evicted))
			member_stop(node, "wiped, as nobody knows it");
	}
}
