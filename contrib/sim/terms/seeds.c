/*
 * seeds.c
 *	  Random histories of a group with a leader: terms FIRST LAST runs these seeds.
 *
 * Nodes crash, alone or all at once, and lose what they have not flushed. They hang, join and are
 * evicted. Links are cut in one direction, and messages are late,
 * lost and doubled. In some seeds, clocks jump. An operator moves the leader, and switches the
 * mode. In some seeds, any node becomes a spoke or stops being one at any time, and the others
 * learn that late. At the end a minority dies. The others must then accept writes, and have all
 * that was seen.
 */
#include <stdio.h>
#include <stdlib.h>

#include "group.h"
#include "lines.h"
#include "random.h"
#include "spokes.h"
#include "succession.h"

#define PHASES 14
#define HELD 8 /* late messages */
#define ROUND_US 150000
#define HEALING_ROUNDS 200
#define SUCCESSION_SEEDS 32 /* one in so many also runs a history of succession.c */
#define LINES_SEEDS 64      /* or one of lines.c, or of spokes.c */
#define SPOKES_SEEDS 4      /* one in so many has spokes */

static Group group;
static Group *const g = &group;
static Random dice;
static uint32_t cut[NODES];      /* the nodes that get no request of a node */
static uint32_t withheld[NODES]; /* the origins of which a node gets no batches */
static bool has_spokes;
static Message held[HELD];
static bool is_held[HELD];

static int
any(int n)
{
	return (int) random_below(&dice, (uint32_t) n);
}

static bool
one_in(int n)
{
	return any(n) == 0;
}

static void
order_give(P2pOrder order, int leader)
{
	P2pOrigin ordered = origin_of(leader);

	for (int i = 0; i < g->n; i++)
	{
		if (i == leader || g->nodes[i].e.leads)
			p2p_terms_order(node_enter(g, i), order, &ordered);
	}
}

/* Deliver a message and its reply, or keep one of them for later. */
static void
transmit(Message *m)
{
	do
	{
		if (one_in(8))
		{
			int place = any(HELD);

			held[place] = *m;
			is_held[place] = true;
			if (!one_in(4))
				return;
		}
	} while (message_deliver(g, m));
}

static uint32_t
nodes_gone(void)
{
	uint32_t gone = 0;

	for (int i = 0; i < g->n; i++)
		gone |= (uint32_t) g->nodes[i].is_gone << i;
	return gone;
}

static bool
has_majority(const P2pVoters *voters, uint32_t gone)
{
	uint32_t lost = 0;

	for (uint32_t v = 0; v < voters->count; v++)
		lost += gone >> voters->entries[v].origin.id.bytes[0] & 1;
	return lost == 0 || lost * 2 < voters->count;
}

/* End a node for good, if a majority remains, with a node whose tables are sound. */
static void
node_kill(int victim)
{
	uint32_t gone = nodes_gone() | 1u << victim;
	bool has_tables = false;

	for (int i = 0; i < g->n; i++)
	{
		const Node *node = &g->nodes[i];
		const P2pConfiguration *config = &node->e.record.config;

		if (node->is_gone)
			continue;
		if (!has_majority(&config->voters, gone) || !has_majority(&config->old_voters, gone) ||
			node->sponsor != 0)
			return;
		has_tables |= i != victim && !node->is_relay && node->hubs == 0 && !node->e.record.has_led;
	}
	g->nodes[victim].is_gone |= has_tables;
}

static void
power_cut(void)
{
	for (int i = 0; i < g->n; i++)
		node_crash(g, i);
}

static void
node_act(int i)
{
	Message m;

	for (int other = 0; other < g->n; other++)
	{
		if (cut[i] >> other & 1)
			continue;
		for (int o = 0; o < g->n; o++)
			while ((withheld[i] >> o & 1) == 0 && node_pull(g, i, other, o) && !one_in(4))
				;
		if (!one_in(4) && message_make(g, i, other, &m))
			transmit(&m);
	}
	if (one_in(2))
		node_apply(g, i);
	if (one_in(2))
		node_capture(g, i);
	while (one_in(2) && node_flush(g, i))
		;
	node_work(g, i);
	if (one_in(g->nodes[i].e.asks || g->nodes[i].e.gives_up_us != 0 || g->nodes[i].unflushed > 0
				   ? 8
				   : 80))
		node_crash(g, i);
	if (g->nodes[i].unflushed > 0 && one_in(16))
		power_cut();
	if (one_in(8))
		g->nodes[i].members &= ~nodes_gone();
	if (has_spokes && one_in(8))
		spokes_learn(g, i);
	node_rewind(g, i, any(g->n));
	if (!g->trusts_clocks && one_in(10))
		g->nodes[i].clock_us += any(2 * LEASE_MS * 1000);
}

static void
clients_act(int i)
{
	if (one_in(g->nodes[i].e.state == P2P_ELECTION_FREE ? 10 : 4))
		client_write_early(g, i);
	while (g->nodes[i].unflushed > 0 && one_in(2))
		client_write_early(g, i);
	if (one_in(40))
		client_write_anywhere(g, i);
	client_read(g, i);
}

/* Let a node become a spoke of some others, or an ordinary member. A join needs its link. */
static void
hubs_choose(int i)
{
	for (int other = 0; other < g->n; other++)
	{
		if (g->nodes[other].sponsor != 0)
			return;
	}
	g->nodes[i].hubs = one_in(3) ? 0 : (uint32_t) any(1 << g->n) & ~(1u << i);
	spokes_learn(g, i);
}

static void
faults_choose(void)
{
	uint32_t side = one_in(3) ? 0 : (uint32_t) any(1 << g->n);

	for (int i = 0; i < NODES; i++)
	{
		cut[i] = (side >> i & 1 ? ~side : side) ^ (one_in(3) ? 1u << any(g->n) : 0);
		withheld[i] = one_in(3) ? (uint32_t) any(1 << g->n) : 0;
		g->nodes[i].trouble = one_in(16) ? P2P_OBSTACLE_SILENT : P2P_CAN_LEAD;
	}
	g->nodes[any(g->n)].priority = one_in(2) ? 2 : 1;
	if (one_in(12))
		node_join(g, any(g->n));
	if (has_spokes && one_in(4))
		hubs_choose(any(g->n));
}

static void
phase_run(void)
{
	int hung = any(3 * g->n);
	int ordered = any(g->n);
	P2pOrder order = one_in(8) ? P2P_ORDER_OFF : P2P_ORDER_LEADER;
	bool is_ordered = one_in(3) || g->nodes[ordered].e.state == P2P_ELECTION_FREE;

	faults_choose();
	g->now_us += one_in(3) ? any(LEASE_MS * 1000) : 0;
	for (int steps = any(20 * g->n); steps > 0; steps--)
	{
		int i = any(g->n);
		int late = any(8 * HELD);

		g->now_us += any(3 * ROUND_US / g->n);
		if (is_ordered && i == ordered)
			order_give(order, ordered);
		if (late < HELD && is_held[late])
			is_held[late] = message_deliver(g, &held[late]);
		if (g->nodes[i].is_gone)
			continue;
		clients_act(i);
		if (i != hung)
			node_act(i);
	}
}

/* Return whether clients can write, and each node has all that was seen. */
static bool
is_healed(void)
{
	bool accepts = false;

	for (int i = 0; i < g->n; i++)
	{
		const Node *node = &g->nodes[i];

		if (node->is_gone)
			continue;
		for (int o = 0; o < g->n; o++)
		{
			if (node->applied[o] < g->shown[o] || p2p_election_hides(node->e.state))
				return false;
		}
		accepts |= node->e.state == P2P_ELECTION_FREE ||
				   (node->e.state == P2P_ELECTION_LEADING && node->visible == node->stored[i]);
	}
	return accepts;
}

/* Let a leader commit after a write that only it has got. Then both writers die, if they may. */
static void
dependency_lose(int leader, int writer)
{
	if (g->nodes[leader].is_gone || g->nodes[writer].is_gone ||
		g->nodes[leader].e.state != P2P_ELECTION_LEADING)
		return;
	client_write_anywhere(g, writer);
	while (node_pull(g, leader, writer, writer))
		;
	node_apply(g, leader);
	client_write(g, leader);
	client_write(g, leader);
	for (int i = 0; i < g->n; i++)
	{
		while (node_pull(g, i, leader, leader))
			;
		messages_exchange(g, leader, i);
	}
	node_kill(leader);
	node_kill(writer);
}

/* Return whether any node counts the vote of a member. */
static bool
is_voter(int member)
{
	P2pOrigin origin = origin_of(member);

	for (int i = 0; i < g->n; i++)
	{
		if (p2p_record_has_voter(&g->nodes[i].e.record, &origin))
			return true;
	}
	return false;
}

/* Let the voters be no spokes, and give each spoke a living hub. */
static void
spokes_repair(void)
{
	int hub = -1;

	for (int i = 0; i < g->n; i++)
	{
		if (is_voter(i) || (hub < 0 && i == g->n - 1))
			g->nodes[i].hubs = 0;
		if (g->nodes[i].hubs == 0 && !g->nodes[i].is_gone)
			hub = i;
	}
	for (int i = 0; i < g->n; i++)
		g->nodes[i].hubs = g->nodes[i].hubs != 0 ? 1u << hub : 0;
	for (int i = 0; i < g->n; i++)
		spokes_learn(g, i);
}

static void
heal(void)
{
	int healed = 0;

	for (int i = 0; i < NODES; i++)
		g->nodes[i].trouble = P2P_CAN_LEAD;
	dependency_lose(any(g->n), any(g->n));
	/* a leader without an answer for so long does not count on the dead nodes */
	g->now_us += LEASE_MS * 1000;
	node_kill(any(g->n));
	node_kill(any(g->n));
	for (int round = 0; round < HEALING_ROUNDS && healed < 2; round++)
	{
		if (has_spokes)
			spokes_repair();
		for (int i = 0; i < g->n; i++)
			g->nodes[i].members = ((1u << g->n) - 1) & ~nodes_gone();
		g->now_us += any(2 * ROUND_US);
		group_round(g);
		healed = is_healed() ? healed + 1 : 0;
	}
	if (healed == 0 && g->wrong == NULL)
		g->wrong = "the group does not recover, or has lost a transaction";
}

static void
seed_run(uint64_t seed)
{
	dice = (Random) {seed};
	group_init(g, one_in(3) ? 5 : 3);
	g->trusts_clocks = one_in(2);
	g->sends_early = !one_in(4);
	g->nodes[1].is_relay = one_in(4);
	for (int place = 0; place < HELD; place++)
		is_held[place] = false;
	has_spokes = seed % SPOKES_SEEDS == 2;
	for (int i = 3; i < g->n && has_spokes; i++)
		hubs_choose(i);
	for (int i = 0; i < g->n; i++)
		spokes_learn(g, i);
	order_give(P2P_ORDER_LEADER, 0);
	for (int rounds = any(8); rounds > 0; rounds--)
		group_round(g);
	for (int phase = 0; phase < PHASES && g->wrong == NULL; phase++)
		phase_run();
	if (g->wrong == NULL)
		heal();
	if (g->wrong == NULL && seed % SUCCESSION_SEEDS == 0)
		succession_run(g, seed);
	if (g->wrong == NULL && seed % LINES_SEEDS == 1)
		lines_run(g, seed);
	if (g->wrong == NULL && seed % LINES_SEEDS == 2)
		spokes_run(g, seed);
}

static void
nodes_print(void)
{
	for (int i = 0; i < g->n; i++)
	{
		const P2pElector *e = &g->nodes[i].e;
		const P2pConfiguration *config = &e->record.config;

		printf(
			"  node %d%s: state %d, obstacle %d, promised %d, chosen %d; term %d of node %d, mode "
			"%d, %u voters after %u\n",
			i, g->nodes[i].is_gone ? " (gone)" : "", e->state,
			p2p_elector_peer(e, &e->self).obstacle, (int) e->record.promised,
			(int) e->record.chosen_term, (int) config->term, config->leader.id.bytes[0],
			config->mode, config->voters.count, config->old_voters.count);
	}
}

int
main(int argc, char **argv)
{
	unsigned long terms = 0;
	unsigned long voids = 0;
	unsigned long regained = 0;

	if (argc != 3)
		return 2;
	for (unsigned long seed = strtoul(argv[1], NULL, 10); seed <= strtoul(argv[2], NULL, 10);
		 seed++)
	{
		seed_run(seed);
		if (g->wrong != NULL)
		{
			printf("WRONG: seed %lu: %s\n", seed, g->wrong);
			nodes_print();
			return 1;
		}
		terms += g->nodes[g->n - 1].e.record.promised;
		for (int i = 0; i < g->n; i++)
			voids += g->nodes[i].e.record.rewound_seq != 0;
		regained += g->regained;
	}
	printf("ok - terms: seeds %s to %s, %lu terms, %lu leaders with void seqs, %lu transactions "
		   "regained\n",
		   argv[1], argv[2], terms, voids, regained);
	return 0;
}
