/*
 * main.c
 *	  Random histories of three nodes whose sessions take advisory locks: locks FIRST_SEED LAST_SEED
 *
 * Nodes crash and retire, their clocks differ, and their apply and capture stall. In some histories
 * lines are cut, or sessions take two locks in any order. What must hold:
 *
 *	  - A lock has no two holders, unless one of them has left the other's node out.
 *	  - Without a cut, no member is left out, and a holder has all commits of the former holders.
 *	  - No session fails if all take their locks in one order.
 *	  - At the end each session gets its lock or fails, even if one node stays away or applies
 *		nothing any more. Only a session that needs that apply may still wait.
 *
 * Joins, relays, and waits for the locks of rows and tables are left out: see t/locks and
 * t/core/test_locks.c.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "group.h"

enum
{
	STEP_US = 500,
	FAULTS_US = 20 * SECOND_US,
	END_US = 60 * SECOND_US
};

/* Deliver a message, if one is due. Messages are lost, repeated, and overtake each other. */
static void
network_step(Group *g)
{
	InFlight *entry;
	InFlight taken;
	P2pLockServer server;

	if (g->nin_flight == 0)
		return;
	entry = &g->in_flight[random_below(&g->random, (uint32_t) g->nin_flight)];
	if (entry->due_us > g->now_us)
		return;
	taken = *entry;
	if (random_chance(&g->random, 5))
		entry->due_us += random_below(&g->random, SECOND_US);
	else
		*entry = g->in_flight[--g->nin_flight];
	if (g->nodes[taken.to].down_until_us != 0 || g->is_cut[taken.from][taken.to] ||
		random_chance(&g->random, g->loss_percent))
		return;
	server = node_server(g, taken.to);
	p2p_locks_hear(&g->nodes[taken.to].locks, &server, taken.from, &taken.message);
	if (taken.message.kind == P2P_LOCK_PROBE)
		probe_hear(g, taken.to, taken.from, &taken.message);
}

static void
group_step(Group *g)
{
	int i = (int) random_below(&g->random, NODES);
	Node *node = &g->nodes[i];
	uint32_t choice = random_below(&g->random, 10);

	g->now_us += STEP_US;
	if (choice < 5)
		network_step(g);
	else if (node->down_until_us == 0 && choice < 9)
		node_step(g, i);
	else if (node->down_until_us == 0)
		session_step(g, i, &node->sessions[random_below(&g->random, SESSIONS)]);
	else if (g->now_us >= node->down_until_us)
		node_start(g, i);
}

static void
fault_make(Group *g, bool cuts)
{
	int i = (int) random_below(&g->random, NODES);
	int other = (i + 1) % NODES;
	Node *node = &g->nodes[i];
	int64_t long_us = random_below(&g->random, 3 * DEAD_AFTER_US / 2);

	switch (random_below(&g->random, 12))
	{
		case 0:
			if (node->down_until_us == 0)
				node_crash(g, i, 1 + random_below(&g->random, SECOND_US / 2));
			break;
		case 1:
			node->apply_stuck_until_us = g->now_us + random_below(&g->random, 2 * SECOND_US);
			break;
		case 2:
			node->capture_stuck_until_us =
				g->now_us + (random_chance(&g->random, 5) ? long_us : long_us / 20);
			break;
		case 3:
			node->retires = !node->retires;
			break;
		case 4:
			if (cuts && random_chance(&g->random, 30))
				g->is_cut[i][other] = g->is_cut[other][i] = !g->is_cut[i][other];
			break;
		default:
			node->uses_locks = random_chance(&g->random, 50);
			break;
	}
}

/* Return whether a session waits, and not for a node whose apply is stuck for ever. */
static bool
any_waits(const Group *g)
{
	bool found = false;

	for (const Node *node = g->nodes; node < g->nodes + NODES; node++)
	{
		for (int s = 0; s < SESSIONS && node->apply_stuck_until_us != INT64_MAX; s++)
			found |= node->sessions[s].is_waiting;
	}
	return found;
}

/* Keep one fault for ever, or none, and let the sessions finish. */
static void
history_end(Group *g, bool cuts)
{
	Node *node = &g->nodes[0];
	int64_t until_us = g->now_us + END_US;

	g->takes_new_locks = false;
	if (cuts && random_chance(&g->random, 50))
		node_crash(g, 0, INT64_MAX / 2);
	/* a session that waits with a lock holds up others also on one server */
	else if (node->sessions[0].nheld + node->sessions[1].nheld == 0)
		node->apply_stuck_until_us = INT64_MAX;
	while (g->wrong == NULL && any_waits(g))
	{
		group_step(g);
		if (g->now_us > until_us)
			g->wrong = "a session waits for ever";
	}
}

static void
history_run(Group *g, uint64_t seed)
{
	bool cuts = seed % 4 == 0;

	*g = (Group) {.random = {seed}, .now_us = 1, .was_cut = cuts, .takes_new_locks = true};
	g->loss_percent = random_below(&g->random, 3) * 10;
	g->delay_us = 1000U << random_below(&g->random, 8);
	g->may_deadlock = seed % 3 == 0;
	for (int i = 0; i < NODES; i++)
	{
		g->nodes[i].clock_offset_us = random_below(&g->random, 2 * SECOND_US);
		g->nodes[i].uses_locks = true;
		node_start(g, i);
	}
	while (g->wrong == NULL && g->now_us < (cuts ? 2 : 1) * (int64_t) FAULTS_US)
	{
		group_step(g);
		if (random_below(&g->random, 400) == 0)
			fault_make(g, cuts);
	}
	history_end(g, cuts);
}

int
main(int argc, char **argv)
{
	static Group g;
	uint64_t first = argc == 3 ? strtoull(argv[1], NULL, 10) : 0;
	uint64_t last = argc == 3 ? strtoull(argv[2], NULL, 10) : 0;
	uint64_t ntaken = 0;
	uint64_t ndeadlocks = 0;

	if (first == 0 || last < first)
		return 2;
	for (uint64_t seed = first; seed <= last; seed++)
	{
		history_run(&g, seed);
		if (g.wrong != NULL)
		{
			printf("WRONG: %s, with seed %" PRIu64 "\n", g.wrong, seed);
			return 1;
		}
		ntaken += g.ntaken;
		ndeadlocks += g.ndeadlocks;
	}
	printf("ok - locks: %" PRIu64 " histories with %" PRIu64 " locks and %" PRIu64 " deadlocks\n",
		   last - first + 1, ntaken, ndeadlocks);
	return 0;
}
