/*
 * numbers.c
 *	  The model of src/pg/sequences/numbers.c: when members transfer sequence numbers. The rules
 *	  are in the core (p2p_numbers.c).
 *
 * The owners are those of the committed tables. Who is a member, and whether evictions are final,
 * is known from shared memory, which can be older.
 */
#include "numbers.h"

#include "arena.h"
#include "client.h"
#include "evict.h"
#include "numbers_catalog.h"
#include "plants.h"
#include "random.h"
#include "world.h"

/* In percent of its checks, a sponsor's wait for numbers times out. */
#define TIMEOUT_CHANCE 2

static void inherit(Node *node);

static const P2pNumbers *
numbers_keep(const P2pNumbers *set)
{
	P2pNumbers *kept = arena_take(sizeof(*kept));

	*kept = *set;
	return kept;
}

/* Commit a gift. The empty set is a request. */
static void
give(Node *node, uint32_t to, const P2pNumbers *set)
{
	Op op = {.kind = OP_GIVE, .key = (uint8_t) to, .numbers = numbers_keep(set)};

	TRACE("node %u %s node %u", node->index,
		  p2p_numbers_is_empty(set) ? "asks for sequence numbers of" : "gives sequence numbers to",
		  to);
	(void) local_commit(node, &op, 1);
}

bool
numbers_request(Node *sponsor)
{
	P2pNumberPeer peers[MAX_NODES];
	P2pNumberGroup group = numbers_group(&sponsor->catalog, peers);
	uint32_t donor;

	for (uint32_t i = 0; i < world.nnodes; i++)
		peers[i].is_down = !world.nodes[i].up;
	donor = p2p_numbers_donor(&group, sponsor->index);
	if (donor == P2P_NO_DONOR || random_chance(&sponsor->random, TIMEOUT_CHANCE))
		return false;
	if (peers[donor].is_member && peers[sponsor->index].asked != donor + 1)
		give(sponsor, donor, &(P2pNumbers) {0});
	return true;
}

const P2pNumbers *
numbers_share(const Node *sponsor)
{
	P2pNumberPeer peers[MAX_NODES];
	P2pNumberGroup group = numbers_group(&sponsor->catalog, peers);
	P2pNumbers set;

	if (!p2p_numbers_share(&group, sponsor->index, &set))
		violation("numbers: node %u has too few", sponsor->index);
	return numbers_keep(&set);
}

Op
numbers_hand_over(const Node *node)
{
	const Catalog *catalog = &node->catalog;
	uint32_t to = 0;

	while (to == node->index || catalog->members[to] != MEMBER_ADMITTED)
		to++;
	return (Op) {.kind = OP_GIVE,
				 .key = (uint8_t) to,
				 .numbers = numbers_keep(&catalog->numbers[node->index].owned)};
}

void
numbers_follow(Node *node)
{
	P2pNumberPeer peers[MAX_NODES];
	P2pNumberGroup group;
	P2pNumbers set;

	if (node->status != STATUS_ACTIVE ||
		node->shared.loaded_generation != node->shared.wanted_generation)
		return;
	inherit(node);
	group = numbers_group(&node->catalog, peers);
	for (uint32_t to = 0; to < world.nnodes; to++)
	{
		if (p2p_numbers_answer(&group, node->index, to, &set))
			give(node, to, &set);
	}
}

/* Take the numbers of former members whose heir this node is. */
static void
inherit(Node *node)
{
	const Catalog *loaded = &node->shared.catalog;
	bool is_final = evictions_are_final(node) || PLANTED(hasty_heir);
	P2pHeirState states[MAX_NODES] = {P2P_HEIR_MEMBER};
	uint32_t heirs[MAX_NODES];

	for (uint32_t i = 0; i < world.nnodes; i++)
	{
		bool evicted = loaded->members[i] == MEMBER_EVICTED;
		uint32_t heir = evicted ? node->catalog.evicted_by[i] : node->catalog.given_to[i];

		heirs[i] = heir > 0 ? heir - 1 : P2P_NO_HEIR;
		if (evicted && PLANTED(many_heirs) && world.evicts[node->index][i])
			heirs[i] = node->index;
		states[i] = loaded->members[i] == MEMBER_ADMITTED ? P2P_HEIR_MEMBER
					: evicted && !is_final                ? P2P_HEIR_NOT_FINAL
														  : P2P_HEIR_GONE;
	}
	for (uint32_t i = 0; i < world.nnodes; i++)
	{
		const P2pNumbers *set = &node->catalog.numbers[i].owned;
		Op op = {.kind = OP_TAKE, .key = (uint8_t) i};

		if (states[i] == P2P_HEIR_MEMBER || p2p_numbers_is_empty(set) ||
			p2p_numbers_heir(heirs, states, world.nnodes, i) != node->index)
			continue;
		TRACE("node %u takes the sequence numbers of node %u", node->index, i);
		op.numbers = numbers_keep(set);
		(void) local_commit(node, &op, 1);
	}
}
