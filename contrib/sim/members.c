/*
 * members.c
 *	  The members as a node knows them, and how a node learns that it is none any more.
 */
#include "members.h"

#include <string.h>

#include "plants.h"
#include "world.h"

void
members_load(Node *node)
{
	Shared *shared = &node->shared;

	shared->loaded_generation = shared->wanted_generation;
	shared->catalog = node->catalog;
	memcpy(shared->required, node->disk.required, sizeof(shared->required));
	for (uint32_t i = 0; i < world.nnodes; i++)
	{
		if (i != node->index && shared->applied[i] < node->wal_vector[i])
			shared->applied[i] =
				node->wal_vector[i] - (PLANTED(lost_progress) && shared->loaded_generation == 1);
	}
}

P2pMemberLog
member_log(const Node *node, uint32_t origin)
{
	return (P2pMemberLog) {.stored_seq = node->shared.stored[origin],
						   .applied_seq = node->shared.applied[origin],
						   .required_seq = node->shared.required[origin],
						   .left = node->shared.catalog.members[origin] == MEMBER_LEFT,
						   .left_seq = node->shared.catalog.left_seq[origin]};
}

void
member_stop(Node *node, const char *how)
{
	TRACE("node %u stops: it is told that it was evicted, %s", node->index, how);
	node->status = node->disk.status = STATUS_EVICTED;
	node->up = false;
	node->armed = ARM_NONE;
}

void
member_refuse(const Node *node, uint32_t to)
{
	Message m = {.kind = MESSAGE_EVICTED, .from = node->index, .to = (uint8_t) to};

	message_send(&m);
}
