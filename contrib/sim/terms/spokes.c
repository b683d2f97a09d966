/*
 * spokes.c
 *	  A history without faults, in which spokes must follow each change of the leader.
 *
 * The nodes 0 to 2 are voters, and each of the spokes 3 and 4 has one of them as its hub. seeds.c
 * shows that spokes do no harm. This file shows that the group makes progress with them.
 */
#include "spokes.h"

#include "random.h"

#define VOTERS 3
#define SPOKES 2
#define ROUND_US 150000
#define ROUNDS 60

/* Repeat an order on the voters for some leases. */
static void
rounds_run(Group *g, P2pOrder order, int leader)
{
	P2pOrigin ordered = origin_of(leader);

	for (int round = 0; round < ROUNDS && g->wrong == NULL; round++)
	{
		for (int i = 0; i < VOTERS && order != P2P_ORDER_NONE; i++)
			p2p_terms_order(node_enter(g, i), order, &ordered);
		g->now_us += ROUND_US;
		group_round(g);
		for (int spoke = VOTERS; spoke < g->n; spoke++)
		{
			P2pOrigin origin = origin_of(spoke);

			if (p2p_voters_have(&g->nodes[leader].e.record.config.voters, &origin))
				g->wrong = "a spoke is a voter";
		}
	}
}

static void
expect(Group *g, bool holds, const char *wrong)
{
	if (!holds && g->wrong == NULL)
		g->wrong = wrong;
}

/* Let a node lead and commit. All spokes that run must apply that. */
static void
leader_set(Group *g, int leader)
{
	rounds_run(g, P2P_ORDER_LEADER, leader);
	expect(g, g->nodes[leader].e.state == P2P_ELECTION_LEADING, "spokes keep a node from leading");
	client_write(g, leader);
	rounds_run(g, P2P_ORDER_NONE, leader);
	for (const Node *spoke = g->nodes + VOTERS; spoke < g->nodes + g->n; spoke++)
		expect(g,
			   spoke->is_gone || (spoke->applied[leader] == g->nodes[leader].stored[leader] &&
								  !p2p_spoke_must_ask(&spoke->e)),
			   "a spoke does not follow the leader");
}

static void
hub_set(Group *g, int spoke, int hub)
{
	g->nodes[spoke].hubs = 1u << hub;
	for (int i = 0; i < g->n; i++)
		spokes_learn(g, i);
}

void
spokes_run(Group *g, uint64_t seed)
{
	Random dice = {seed};
	Node *sleeper = &g->nodes[VOTERS];
	int hub = (int) random_below(&dice, VOTERS);
	int other = (hub + 1) % VOTERS;

	group_init(g, VOTERS + SPOKES);
	g->trusts_clocks = true;
	for (int spoke = VOTERS; spoke < g->n; spoke++)
	{
		hub_set(g, spoke, hub);
		client_write(g, spoke);
	}
	leader_set(g, (int) random_below(&dice, VOTERS));
	sleeper->is_gone = true;
	leader_set(g, other);

	/* as if set_node_dsn() had not seen the configuration yet */
	hub_set(g, other, hub);
	leader_set(g, hub);
	expect(g, g->nodes[hub].e.record.config.voters.count == VOTERS - 1, "a spoke stays a voter");

	rounds_run(g, P2P_ORDER_OFF, hub);
	expect(g, g->nodes[VOTERS + 1].e.state == P2P_ELECTION_FREE, "a spoke refuses writes");
	sleeper->is_gone = false;
	node_crash(g, VOTERS);
	rounds_run(g, P2P_ORDER_NONE, hub);
	expect(g, sleeper->e.state == P2P_ELECTION_FREE, "a spoke that was off refuses writes");
}
