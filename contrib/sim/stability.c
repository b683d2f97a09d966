/*
 * stability.c
 *	  The model of src/pg/membership/stability.c: what all members have applied, and what can then
 *	  be forgotten. Acknowledgements mature by the core's rules.
 */
#include "stability.h"

#include <string.h>

#include "p2p_stability.h"

#include "check.h"
#include "evict.h"
#include "log.h"
#include "plants.h"
#include "random.h"
#include "versions.h"
#include "world.h"

static bool stable_vector_find(Node *node, P2pVector *stable);

void
stability_step(Node *node)
{
	Shared *shared = &node->shared;
	P2pVector own;
	P2pVector stable;
	bool news = memcmp(node->gossip.ripe_at, shared->captured, sizeof(shared->captured)) != 0;

	if (news)
	{
		vector_build(&own, shared->captured);
		p2p_ack_hear(&node->acks[node->index], &world.origins[node->index], &own);
		memcpy(node->gossip.ripe_at, shared->captured, sizeof(shared->captured));
	}
	for (uint32_t i = 0; i < world.nnodes; i++)
	{
		const State *state = shared->states[i];

		if (i != node->index && state != NULL && state != node->gossip.seen[i])
		{
			P2pVector ack;

			news = true;
			node->gossip.seen[i] = state;
			ack.count = state->ack->count;
			memcpy(ack.entries, state->ack->entries, ack.count * sizeof(P2pVectorEntry));
			p2p_ack_hear(&node->acks[i], &world.origins[i], &ack);
		}
	}
	if (!news && random_chance(&node->random, 70))
		return;
	if (shared->loaded_generation != shared->wanted_generation ||
		!stable_vector_find(node, &stable))
		return;
	check_stable(node, &stable);
	for (uint32_t i = 0; i < world.nnodes; i++)
	{
		uint32_t seq = vector_seq(&stable, i);

		if (shared->catalog.members[i] != MEMBER_FREE && shared->stable[i] < seq)
			shared->stable[i] = seq;
	}
}

/*
 * Compute the minimum of the mature acks of all members that count. Return false if there are none.
 */
static bool
stable_vector_find(Node *node, P2pVector *stable)
{
	static P2pAck unripe[MAX_NODES];
	const P2pAck *acks[MAX_NODES];
	uint32_t n = 0;
	bool is_final = evictions_are_final(node) || PLANTED(early_drop);

	for (uint32_t i = 0; i < world.nnodes; i++)
	{
		P2pAck *ack = &node->acks[i];
		/*
		 * what capture has read is durable; what is only applied may be lost in a crash and arrive
		 * again
		 */
		uint32_t applied = node->shared.captured[i];

		if (node->shared.catalog.members[i] != MEMBER_ADMITTED &&
			(node->shared.catalog.members[i] != MEMBER_EVICTED || is_final))
			continue;
		if (PLANTED(gossip_admission) && i != node->index && node->shared.states[i] == NULL)
			continue;
		(void) p2p_ack_promote(ack, &world.origins[i], applied);
		acks[n] = ack;
		if (PLANTED(immature_acks) && (ack->has_waiting || ack->has_newest))
		{
			unripe[n].has_mature = true;
			unripe[n].mature = ack->has_newest ? ack->newest : ack->waiting;
			acks[n] = &unripe[n];
		}
		n++;
	}
	if (n == 0)
		return false;
	p2p_stable_vector(acks, n, stable);
	return true;
}

void
stability_trim(Node *node)
{
	P2pVector held;

	if (node->shared.loaded_generation == node->shared.wanted_generation &&
		stable_vector_find(node, &held))
		log_trim(node, &held);
	versions_trim(node);
}
