/*
 * truth.c
 *	  What really happened in the group, for the checks: which versions are the greatest ones, and
 *	  which nodes have left or were evicted. No node can know all of this.
 */
#include "truth.h"

#include <string.h>

#include "p2p_stamp.h"

#include "transaction.h"
#include "world.h"

/* Return whether a has the greater version. */
static bool
local_is_greater(const Local *a, const Local *b)
{
	return p2p_version_compare(&a->version, &b->version) > 0;
}

void
top_raise(Node *node, Local *local)
{
	if (local->version.stamp == 0)
		return;
	for (uint32_t i = 0; i < local->nops; i++)
	{
		const Op *op = &local->ops[i];

		if (op->kind >= OP_ADMIT)
			continue;
		for (uint32_t k = 0; k < MAX_KEYS; k++)
		{
			Local **top = &node->top[op->table][k];

			if (local_touches(local, op->table, k) &&
				(*top == NULL || local_is_greater(local, *top)))
				*top = local;
		}
	}
}

void
tops_rebuild(Node *node)
{
	memcpy(node->top, node->base_top, sizeof(node->top));
	for (uint32_t i = 0; i < world.nflushed[node->index]; i++)
	{
		Local *local = world.flushed[node->index][i];

		if (!local->registered && !local->is_out)
			memset(&local->version, 0, sizeof(local->version));
	}
	for (uint32_t i = 0; i < node->nwal; i++)
	{
		if (node->wal[i].local != NULL)
			top_raise(node, node->wal[i].local);
	}
}

void
winner_find(uint32_t table, uint32_t key, const uint32_t *vector, Local **winner)
{
	*winner = NULL;
	for (uint32_t i = 0; i < world.nnodes; i++)
	{
		for (uint32_t seq = 1; seq <= vector[i] && seq <= world.nknown[i]; seq++)
		{
			Local *local = world.known[i][seq - 1]->local;

			if (local_touches(local, table, key) &&
				(*winner == NULL || local_is_greater(local, *winner)))
				*winner = local;
		}
	}
}

uint32_t
left_at(uint32_t origin)
{
	for (uint32_t i = 0; i < world.nflushed[origin]; i++)
	{
		const Local *local = world.flushed[origin][i];

		if (local->nops > 0 && local->ops[0].kind == OP_LEAVE)
			return local->ordinal;
	}
	return UINT32_MAX;
}

bool
is_evicted(uint32_t node)
{
	for (uint32_t i = 0; i < world.nnodes; i++)
	{
		if (world.evicts[i][node])
			return true;
	}
	return false;
}

bool
admission_is_lost(const Node *node)
{
	while (node->index >= world.profile.nnodes)
	{
		node = &world.nodes[node->join.sponsor];
		if (is_evicted(node->index))
			return true;
	}
	return false;
}

uint32_t
members_left(const Node *node)
{
	uint32_t n = 0;

	for (uint32_t i = 0; i < world.nnodes; i++)
		n += world.nodes[i].status == STATUS_ACTIVE && !is_evicted(i) &&
			 (i == node->index || node->catalog.members[i] == MEMBER_ADMITTED);
	return n;
}
