/*
 * seeds.c
 *	  Random histories of groups that change the schema in turns: turn FIRST_SEED LAST_SEED.
 *
 * A seed chooses the size of the group, and which faults there are. From time to time, some nodes
 * become slow, and some links nearly fail. If both seeds are equal, each event is printed. Two
 * histories are too rare to be drawn, so they are written down.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "group.h"
#include "random.h"

#define STEPS 3000
#define STEPS_OF_WEATHER 250
#define SLOW_PERCENT 3
/* So many groups begin with the release whose spokes are voters. */
#define OLD_PERCENT 30

/* How often each event is tried. */
static const uint32_t weights[EVENTS] = {
	[HEAR] = 300,  [HEAR_LATE] = 60, [APPLY] = 150, [SUSPECT] = 20,     [EVICT] = 1,
	[CLOSE] = 60,  [WAIT] = 30,      [GIVE_UP] = 8, [ENTER] = 80,       [FORCE] = 2,
	[COMMIT] = 60, [ABORT] = 10,     [REST] = 30,   [END_TURN] = 50,    [FLUSH] = 80,
	[CRASH] = 6,   [RETIRE] = 4,     [ADMIT] = 2,   [FINISH_JOIN] = 10, [SET_DSN] = 4,
	[UPDATE] = 6};

/* In how many histories an event never happens. */
static const uint32_t absent_percent[EVENTS] = {
	[SUSPECT] = 40, [EVICT] = 40, [FORCE] = 90,  [CRASH] = 30,
	[RETIRE] = 50,  [ADMIT] = 40, [SET_DSN] = 40};

typedef struct Step
{
	int node;
	Event event; /* EVENTS ends a history */
	int other;
} Step;

/* clang-format off */
/* Node 1 learns that the evicted node 0 has used turn 1, hears a request for it, and forgets. */
static const Step forgotten_command[] = {
	{0, WAIT, 0}, {1, HEAR, 0}, {3, HEAR, 0}, {0, HEAR, 1}, {0, HEAR, 3},
	{0, ENTER, 0}, {0, COMMIT, 0}, {0, FLUSH, 0}, {3, APPLY, 0},
	{2, EVICT, 0}, {1, APPLY, 2}, {1, CLOSE, 0}, {3, APPLY, 2}, {3, CLOSE, 0},
	{4, APPLY, 2}, {4, CLOSE, 0}, {1, APPLY, 0}, {1, APPLY, 3}, {1, APPLY, 4},
	{2, WAIT, 2}, {1, HEAR, 2}, {1, CRASH, 1}, {4, HEAR, 2}, {2, HEAR, 1}, {2, HEAR, 4},
	{2, ENTER, 2}, {0, EVENTS, 0}};

/* A forced turn overtakes that of node 0, while a transaction waits there. */
static const Step overtaken_owner[] = {
	{0, WAIT, 0}, {1, HEAR, 0}, {2, HEAR, 0}, {0, HEAR, 1}, {0, HEAR, 2},
	{1, WAIT, 1}, {1, FORCE, 1}, {1, COMMIT, 1}, {1, FLUSH, 1}, {0, APPLY, 1}, {0, EVENTS, 0}};
/* clang-format on */

static Event
event_choose(Random *r)
{
	uint32_t sum = 0;
	Event event = HEAR;

	for (int e = 0; e < EVENTS; e++)
		sum += weights[e];
	for (uint32_t left = random_below(r, sum); left >= weights[event]; event++)
		left -= weights[event];
	return event;
}

/* Return a node that exists. */
static int
node_choose(const Group *g, Random *r)
{
	int i;

	do
		i = (int) random_below(r, NODES);
	while (!g->nodes[i].exists);
	return i;
}

static void
history_run(Group *g, uint64_t seed, bool prints)
{
	Random r = {seed};
	bool is_old;
	bool allows[EVENTS];
	bool is_slow[NODES][NODES]; /* of a link; of a node, if both are the same */

	group_init(g, 1 + (int) random_below(&r, NODES));
	is_old = random_chance(&r, OLD_PERCENT);
	for (int i = 0; i < NODES; i++)
		g->nodes[i].release = is_old && g->nodes[i].exists ? OLD : ALL_UPDATED;
	for (int e = 0; e < EVENTS; e++)
		allows[e] = !random_chance(&r, absent_percent[e]);
	for (int step = 0; step < STEPS && g->wrong == NULL; step++)
	{
		Event event = event_choose(&r);
		int i = node_choose(g, &r);
		int other = event < FIRST_OWN_EVENT ? node_choose(g, &r) : i;

		for (int k = 0; k < NODES * NODES && step % STEPS_OF_WEATHER == 0; k++)
			is_slow[k / NODES][k % NODES] = random_chance(&r, k / NODES == k % NODES ? 15 : 35);
		/* an eviction matters most in the turn of its victim */
		if (event == SUSPECT && g->nodes[other].turn.phase >= P2P_TURN_HOLDING &&
			random_chance(&r, 30))
			event = EVICT;
		if (!allows[event] ||
			((is_slow[i][i] || is_slow[i][other]) && !random_chance(&r, SLOW_PERCENT)) ||
			!group_happen(g, event, i, other))
			continue;
		if (prints)
			printf("node %d %s %d\n", i, event_names[event], other);
		if (random_chance(&r, 80))
			node_step(g, i);
	}
}

/* Run the possible steps of a history in a group of five. Return false if something is wrong. */
static bool
steps_run(Group *g, const Step *steps)
{
	group_init(g, NODES);
	for (const Step *step = steps; step->event != EVENTS; step++)
	{
		if (group_happen(g, step->event, step->node, step->other))
			node_step(g, step->node);
	}
	if (g->wrong == NULL)
		group_check_end(g);
	if (g->wrong != NULL)
		printf("WRONG: %s, in a history that is written down\n", g->wrong);
	return g->wrong == NULL;
}

int
main(int argc, char **argv)
{
	static Group g;
	uint64_t first = argc == 3 ? strtoull(argv[1], NULL, 10) : 0;
	uint64_t last = argc == 3 ? strtoull(argv[2], NULL, 10) : 0;
	int commands = 0;

	if (first == 0 || last < first)
		return 2;
	if (!steps_run(&g, forgotten_command) || !steps_run(&g, overtaken_owner))
		return 1;
	for (uint64_t seed = first; seed <= last; seed++)
	{
		history_run(&g, seed, first == last);
		commands += g.commands;
		if (g.wrong == NULL)
			group_check_end(&g);
		if (g.wrong == NULL)
			continue;
		printf("WRONG: %s, with seed %" PRIu64 "\n", g.wrong, seed);
		return 1;
	}
	printf("ok - turn: %" PRIu64 " histories with %d commands\n", last - first + 1, commands);
	return 0;
}
