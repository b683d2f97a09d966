/*
 * leave.c
 *	  The model of how members leave: src/pg/membership/leave.c.
 *
 * A leaving node is an ordinary member until it announces its leave in its stream. Then it waits
 * until all others store the announcement, and stops.
 */
#include "leave.h"

#include <string.h>

#include "p2p_member.h"
#include "p2p_vector.h"

#include "client.h"
#include "evict.h"
#include "numbers.h"
#include "plants.h"
#include "truth.h"
#include "wal.h"
#include "world.h"

static bool leave_write(Node *node);
static bool leave_may_go(Node *node);

void
leave_begin(Node *node)
{
	for (uint32_t i = 0; i < world.nnodes; i++)
	{
		const Node *other = &world.nodes[i];

		if (other->status == STATUS_JOINING && other->join.sponsor == node->index)
			return;
	}
	if (!node->up || node->status != STATUS_ACTIVE || members_left(node) < 3)
		return;
	node->status = node->disk.status = STATUS_LEAVING;
	TRACE("node %u wants to leave", node->index);
}

bool
leave_is_written(const Node *node)
{
	return left_at(node->index) != UINT32_MAX;
}

bool
leave_step(Node *node)
{
	if (node->status != STATUS_LEAVING)
		return false;
	return leave_is_written(node) ? leave_may_go(node) : leave_write(node);
}

/*
 * Return whether capture has passed the barrier. Then leave_deps are what the node had at that
 * point.
 */
static bool
leave_looked(Node *node)
{
	if (node->leave_barrier == 0)
	{
		node->leave_barrier = wal_barrier(node);
		node->leave_generation = node->shared.loaded_generation;
		memset(node->leave_deps, 0, sizeof(node->leave_deps));
		node->leave_looked = false;
	}
	if (node->shared.captured_lsn < node->leave_barrier)
		return false;
	if (!node->leave_looked)
		memcpy(node->leave_deps, node->shared.captured, sizeof(node->leave_deps));
	node->leave_looked = true;
	return true;
}

/*
 * Announce the leave when every other member has applied everything that this node has, and
 * evictions are complete.
 */
static bool
leave_write(Node *node)
{
	Op ops[2] = {{.kind = OP_LEAVE, .key = node->index}};
	bool hasty = PLANTED(hasty_leave) || PLANTED(early_farewell) || PLANTED(early_leave);
	P2pVector wished_at;

	if (node->leave_generation != node->shared.wanted_generation)
		node->leave_barrier = 0;
	if (node->shared.loaded_generation != node->shared.wanted_generation || !leave_looked(node) ||
		(!evictions_are_final(node) && !hasty))
		return false;
	vector_build(&wished_at, node->leave_deps);
	for (uint32_t i = 0; i < world.nnodes && !hasty; i++)
	{
		const State *state = node->shared.states[i];

		if (i != node->index && node->shared.catalog.members[i] == MEMBER_ADMITTED &&
			(state == NULL || !p2p_member_has_met(state->ack, &wished_at)))
			return false;
	}
	ops[1] = numbers_hand_over(node);
	(void) local_commit(node, ops, 2);
	node->leave_barrier = 0;
	TRACE("node %u leaves", node->index);
	return true;
}

/*
 * Stop the node when every other member has confirmed that it stores the leave. Return whether it
 * stopped.
 */
static bool
leave_may_go(Node *node)
{
	P2pVector deps;
	uint32_t seq = left_at(node->index);

	if (!leave_looked(node))
		return false;
	vector_build(&deps, node->leave_deps);
	if (PLANTED(early_farewell))
		p2p_vector_clear(&deps);
	for (uint32_t i = 0; i < world.nnodes && !PLANTED(early_leave); i++)
	{
		const State *state = node->shared.states[i];

		if (i == node->index || node->shared.catalog.members[i] != MEMBER_ADMITTED)
			continue;
		if (state == NULL || (state->phase < STATUS_ACTIVE && !PLANTED(early_farewell)) ||
			!p2p_member_has_leave(state->stored, &world.origins[node->index], seq, &deps))
			return false;
	}
	node->status = STATUS_GONE;
	node->up = false;
	TRACE("node %u is gone", node->index);
	return true;
}
