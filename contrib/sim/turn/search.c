/*
 * search.c
 *	  Tries every order of events in a group of two nodes that change the schema in turns.
 *
 * Each setting allows only a few transactions and faults. A node follows the rules at once after
 * each event. This shows that no order breaks an invariant; seeds.c has larger groups, and also
 * shows progress.
 */
#include <stdio.h>
#include <string.h>

#include "group.h"
#include "model.h"
#include "seen.h"

/* Events that need no limit, because they have an end. All others have one in each setting. */
static const bool is_free[EVENTS] = {
	[HEAR] = true,   [APPLY] = true, [CLOSE] = true, [ENTER] = true,
	[COMMIT] = true, [REST] = true,  [FLUSH] = true, [END_TURN] = true};

typedef struct Setting
{
	const char *name;
	uint8_t limits[EVENTS];
} Setting;

static const Setting settings[] = {{"three transactions", {[WAIT] = 3}},
								   {"a crash", {[WAIT] = 2, [CRASH] = 1}},
								   {"transactions that give up",
									{[WAIT] = 2, [GIVE_UP] = 1, [ABORT] = 1}},
								   {"a node that retires", {[WAIT] = 2, [RETIRE] = 1}},
								   {"an eviction", {[WAIT] = 2, [EVICT] = 1}},
								   {"nodes that become spokes", {[WAIT] = 1, [SET_DSN] = 2}},
								   {"force", {[WAIT] = 2, [FORCE] = 1}}};

typedef struct State
{
	Group group;
	uint8_t left[EVENTS];
} State;

/* If no node can crash any more, states that differ only in what is flushed are the same. */
static void
disks_ignore(Group *g)
{
	for (int i = 0; i < NODES; i++)
	{
		g->nodes[i].flushed = g->nodes[i].db;
		memset(&g->nodes[i].disk, 0, sizeof(g->nodes[i].disk));
	}
}

static bool
explore(const State *s, int depth)
{
	if (s->group.wrong != NULL)
		return model_wrong(s->group.wrong, depth);
	if (!seen_is_new(s, sizeof(*s)))
		return true;
	for (int choice = 0; choice < EVENTS * NODES * NODES; choice++)
	{
		Event event = (Event) (choice % EVENTS);
		int i = choice / EVENTS % NODES;
		int other = choice / EVENTS / NODES;
		State next;

		if ((event >= FIRST_OWN_EVENT) != (i == other) || (!is_free[event] && s->left[event] == 0))
			continue;
		memcpy(&next, s, sizeof(next));
		if (!group_happen(&next.group, event, i, other))
			continue;
		next.left[event] = (uint8_t) (next.left[event] - !is_free[event]);
		node_step(&next.group, i);
		if (next.left[CRASH] == 0)
			disks_ignore(&next.group);
		model_event(depth, event_names[event], i, other);
		if (!explore(&next, depth + 1))
			return false;
	}
	return true;
}

static bool
all_right(void)
{
	static State first;

	for (size_t i = 0; i < sizeof(settings) / sizeof(settings[0]); i++)
	{
		group_init(&first.group, NODES);
		memcpy(first.left, settings[i].limits, sizeof(first.left));
		seen_clear();
		if (!explore(&first, 0))
			return false;
		printf("ok - turn of two nodes, %s: %zu states\n", settings[i].name, seen_count());
		fflush(stdout);
	}
	return true;
}

int
main(int argc, char **argv)
{
	static const Model model = {.actors = {"node", "other"}, .all_right = all_right};

	return argc == 1 ? model_main(&model, argc, argv) : 2;
}
