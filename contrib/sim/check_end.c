/*
 * check_end.c
 *	  The invariants at the end of a run: nothing is left to do, nothing is lost, and all tables are
 *	  equal.
 */
#include "check_end.h"

#include <stdio.h>

#include "transaction.h"
#include "truth.h"
#include "world.h"

/* Return whether one node is not a member for another, either no longer or not yet. */
static bool
member_is_gone(const Node *node, uint32_t which)
{
	return which != node->index && node->catalog.members[which] != MEMBER_ADMITTED;
}

/* Return up to which seq all members must finally apply an origin, if no other node is evicted. */
static uint32_t
target_limit(uint32_t origin)
{
	uint32_t left = left_at(origin);
	uint32_t limit = 0;

	if (world.nodes[origin].status == STATUS_ACTIVE ||
		world.nodes[origin].status == STATUS_LEAVING || !is_evicted(origin))
		limit = world.nknown[origin];
	for (uint32_t n = 0; n < world.nnodes; n++)
	{
		if (world.nodes[n].status == STATUS_ACTIVE && limit < world.nodes[n].shared.stored[origin])
			limit = world.nodes[n].shared.stored[origin];
	}
	return limit < left ? limit : left;
}

/*
 * Find for each origin up to which seq all members must finally apply it. For an evicted one this
 * is what any remaining member has stored, up to the first transaction that depends on something
 * that no member has.
 */
static void
targets_find(uint32_t *targets)
{
	bool moved = true;

	for (uint32_t i = 0; i < world.nnodes; i++)
		targets[i] = target_limit(i);
	while (moved)
	{
		moved = false;
		for (uint32_t i = 0; i < world.nnodes; i++)
		{
			for (uint32_t seq = 1; seq <= targets[i]; seq++)
			{
				const Local *local = world.known[i][seq - 1]->local;
				bool reached = true;

				for (uint32_t j = 0; j < world.nnodes; j++)
					reached &= j == i || local->past[j] <= targets[j];
				if (reached)
					continue;
				targets[i] = seq - 1;
				moved = true;
			}
		}
	}
}

/* Return this limit for one origin. */
static uint32_t
target_of(uint32_t origin)
{
	static uint32_t targets[MAX_NODES];
	static uint32_t tick;
	static uint64_t seed;

	if (tick != world.tick || seed != world.seed || origin == 0)
		targets_find(targets);
	tick = world.tick;
	seed = world.seed;
	return targets[origin];
}

bool
group_is_quiet(char *why, size_t size)
{
	for (uint32_t n = 0; n < world.nnodes; n++)
	{
		const Node *node = &world.nodes[n];

		if (node->status >= STATUS_GONE)
			continue;
		if (!node->up || node->status != STATUS_ACTIVE)
		{
			snprintf(why, size, "node %u is not active (status %u)", n, node->status);
			return false;
		}
		if (world.nflushed[n] != world.nregistered[n] || node->flushed != node->nwal)
		{
			snprintf(why, size, "node %u has captured %u of %u commits", n, world.nregistered[n],
					 world.nflushed[n]);
			return false;
		}
		for (uint32_t i = 0; i < MAX_SESSIONS; i++)
		{
			if (node->sessions[i].phase != SESSION_FREE || node->nqueued > 0)
			{
				snprintf(why, size, "a client of node %u has not ended", n);
				return false;
			}
		}
		for (uint32_t i = 0; i < world.nnodes; i++)
		{
			if (member_is_gone(node, i) != (world.nodes[i].status >= STATUS_GONE))
			{
				snprintf(why, size, "node %u has status %u, and is %u to node %u", i,
						 world.nodes[i].status, node->catalog.members[i], n);
				return false;
			}
			if (i != n &&
				(node->shared.applied[i] < target_of(i) || node->apply.stage != APPLY_IDLE))
			{
				snprintf(why, size,
						 "node %u has stored %u, applied %u of %u transactions of node %u", n,
						 node->shared.stored[i], node->shared.applied[i], target_of(i), i);
				return false;
			}
			if (node->shared.stable[i] < target_of(i))
			{
				snprintf(why, size, "on node %u only %u of %u transactions of node %u are stable",
						 n, node->shared.stable[i], target_of(i), i);
				return false;
			}
		}
	}
	return true;
}

void
check_end(void)
{
	uint32_t targets[MAX_NODES];

	for (uint32_t i = 0; i < world.nnodes; i++)
	{
		targets[i] = target_of(i);
		if (world.nodes[i].status == STATUS_GONE && world.nregistered[i] < left_at(i) &&
			left_at(i) != UINT32_MAX)
			violation("durable: node %u is gone, and has taken along commits", i);
	}
	for (uint32_t t = 0; t < NTABLES; t++)
	{
		for (uint32_t k = 0; k < MAX_KEYS; k++)
		{
			Local *winner;
			bool exists = false;
			uint32_t value = 0;

			winner_find(t, k, targets, &winner);
			if (winner != NULL)
				(void) local_result(winner, t, k, &exists, &value);
			for (uint32_t n = 0; n < world.nnodes; n++)
			{
				const Node *node = &world.nodes[n];
				const Row *row = &node->cells[t][k].row;

				if (node->status >= STATUS_GONE)
					continue;
				if (row->exists != exists || (exists && row->value != value))
					violation(
						"divergence: on node %u key %u.%u is %s (value %u), it should be %s (value "
						"%u)",
						n, t, k, row->exists ? "a row" : "no row", row->exists ? row->value : 0,
						exists ? "a row" : "no row", exists ? value : 0);
			}
		}
	}
}
