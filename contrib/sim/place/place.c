/*
 * place.c
 *	  Tables with replicas on some of the nodes (src/core/p2p_place.c), in every order of events.
 *
 * usage: place [plants]
 *
 * Nodes have a list that says who has a replica of a table. Each can change its list at any time,
 * by the rules, and the change reaches the others at any later time, in any order. If two have
 * changed the same list, the greater change wins on all nodes. At first, nodes also disagree for no
 * reason about who can have a replica: this stands for members that seem to be down, are drained,
 * or have just joined.
 *
 * In every state that can be reached, one node at least has a complete replica. When nothing more
 * can happen, all have the same list, and exactly the wanted nodes have a replica.
 *
 * With `plants`, the program makes mistakes on purpose, one at a time, and must find each.
 *
 * Exit status: 0 if everything is right, 1 if not, with the events that led there.
 */
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include "p2p_place.h"

#include "model.h"
#include "seen.h"

#define NODES 3
#define ALL ((1 << NODES) - 1)
#define MAX_LISTS 8

typedef enum Plant
{
	NOTHING,
	ASK_NOBODY,     /* a node drops its replica as soon as it is not on the list */
	CONFIRM_ALWAYS, /* a node confirms its replica although it is not on its own list */
	KEEP_ANSWERS,   /* confirmations count also after the list has changed */
	REMOVE_EARLY,   /* holders are taken from the list before the wanted nodes have a replica */
	N_PLANTS
} Plant;

static const char *const plant_names[N_PLANTS] = {"nothing", "ask_nobody", "confirm_always",
												  "keep_answers", "remove_early"};

/* One state of the list. */
typedef struct List
{
	uint8_t states[NODES];
	uint8_t stamp;
	uint8_t writer;
} List;

typedef struct State
{
	List lists[MAX_LISTS];
	uint8_t nlists;
	uint8_t known[NODES]; /* the list of each node */
	uint8_t replicas;     /* bit n: node n has a complete replica */
	/* bit m: since it has its list, node n has heard that m has a replica */
	uint8_t confirmed[NODES];
	uint8_t whims; /* how often nodes may still disagree about who is usable */
	uint8_t unused[7];
} State;

_Static_assert(sizeof(State) % 8 == 0, "the hash covers the whole state");

typedef struct Setting
{
	const char *name;
	uint32_t wanted; /* number of replicas */
	uint8_t holders; /* at the beginning */
	uint8_t usable;  /* in the end */
	uint8_t whims;
	uint8_t lists; /* the model stops after so many changes of the list */
} Setting;

static const Setting settings[] = {
	{"one replica moves", 1, 1, ALL & ~1, 0, MAX_LISTS},
	{"one replica, and two opinions", 1, 1, ALL, 2, MAX_LISTS},
	{"one replica of three, and an opinion", 1, ALL, ALL, 1, 6},
	{"two replicas, and an opinion", 2, ALL, ALL & ~2, 1, 6},
};

static const Setting *setting;

static bool explore(const State *state, int depth);

/* Does the last list name a node that can run statements? */
static bool
list_is_useful(const State *state)
{
	const List *last = &state->lists[state->nlists - 1];

	for (int i = 0; i < NODES; i++)
		if (last->states[i] == P2P_PLACE_HOLDS && (state->replicas & 1 << i))
			return true;
	return false;
}

static bool
then(const State *state, int depth, const char *event, int node, int other)
{
	model_event(depth, event, node, other);
	if (state->replicas == 0)
		return model_wrong("no node has a replica any more", depth + 1);
	if (setting->whims == 0 && !list_is_useful(state))
		return model_wrong("the last list names no node that has a replica", depth + 1);
	return explore(state, depth + 1);
}

static const List *
list_of(const State *state, int node)
{
	return &state->lists[state->known[node]];
}

/* A node has another list now. */
static void
list_take(State *state, int node, int list)
{
	state->known[node] = (uint8_t) list;
	if (model_plant != KEEP_ANSWERS)
		state->confirmed[node] = 0;
}

/* A node writes a new list. Returns whether that was possible: the model has a limit. */
static bool
list_write(State *state, int node, const uint8_t states[NODES])
{
	List *list = &state->lists[state->nlists];

	/* one of the planted bugs needs a long history, and is found soon in it */
	if (state->nlists == (model_plant == NOTHING ? setting->lists : MAX_LISTS))
		return false;
	memcpy(list->states, states, NODES);
	list->stamp = (uint8_t) (list_of(state, node)->stamp + 1);
	list->writer = (uint8_t) node;
	list_take(state, node, state->nlists++);
	return true;
}

/* A node that has a replica plans who is to have one. */
static bool
plan_explore(const State *state, int node, uint8_t usable, bool is_whim, int depth, bool *any,
			 bool *limited)
{
	const List *list = list_of(state, node);
	P2pPlace places[NODES];
	uint8_t states[NODES];
	State next = *state;

	for (int i = 0; i < NODES; i++)
		places[i] = (P2pPlace) {(P2pReplicaState) list->states[i], (usable & 1 << i) != 0,
								(uint64_t) (NODES - i), false};
	if (!(state->replicas & 1 << node) || !p2p_place_plan(places, NODES, setting->wanted))
		return true;
	for (int i = 0; i < NODES; i++)
	{
		bool is_removed = model_plant == REMOVE_EARLY && !(usable & 1 << i);

		states[i] = is_removed ? P2P_PLACE_NONE : (uint8_t) places[i].replica_state;
	}
	next.whims = (uint8_t) (state->whims - is_whim);
	if (!list_write(&next, node, states))
	{
		*limited = true;
		return true;
	}
	*any = true;
	return then(&next, depth, is_whim ? "plans, and believes this mask usable" : "plans", node,
				usable);
}

/* Does a node say that it has a replica? */
static bool
confirms(const State *state, int node)
{
	return (state->replicas & 1 << node) &&
		   (list_of(state, node)->states[node] != P2P_PLACE_NONE || model_plant == CONFIRM_ALWAYS);
}

/* Have all holders on the list of a node confirmed? */
static bool
may_drop(const State *state, int node)
{
	const List *list = list_of(state, node);
	uint8_t holders = 0;

	for (int i = 0; i < NODES; i++)
		if (list->states[i] == P2P_PLACE_HOLDS)
			holders |= (uint8_t) (1 << i);
	if (model_plant == ASK_NOBODY)
		return true;
	return holders != 0 && (holders & ~state->confirmed[node]) == 0;
}

/* What a node does by itself. */
static bool
step_explore(const State *state, int node, int depth, bool *any, bool *limited)
{
	const List *list = list_of(state, node);
	P2pPlaceStep step =
		p2p_place_step((P2pReplicaState) list->states[node], (state->replicas & 1 << node) != 0);
	uint8_t states[NODES];
	State next = *state;

	memcpy(states, list->states, NODES);
	switch (step)
	{
		case P2P_PLACE_REST:
			return true;
		case P2P_PLACE_FILL:
			next.replicas |= (uint8_t) (1 << node); /* some node has one, as then() makes sure */
			*any = true;
			return then(&next, depth, "copies the table", node, 0);
		case P2P_PLACE_SAY_HOLDS:
		case P2P_PLACE_SAY_FILLS:
			states[node] = step == P2P_PLACE_SAY_HOLDS ? P2P_PLACE_HOLDS : P2P_PLACE_FILLS;
			if (!list_write(&next, node, states))
			{
				*limited = true;
				return true;
			}
			*any = true;
			return then(&next, depth,
						step == P2P_PLACE_SAY_HOLDS ? "says that it has a replica"
													: "says that it has none",
						node, 0);
		case P2P_PLACE_DROP:
			break;
	}
	if (state->whims > 0)
	{
		/* it believes that all listed holders are gone for good (health/check_placements.c) */
		next = *state;
		next.whims--;
		states[node] = P2P_PLACE_HOLDS;
		if (list_write(&next, node, states))
		{
			*any = true;
			if (!then(&next, depth, "puts itself on the list", node, 0))
				return false;
		}
	}
	for (int other = 0; other < NODES; other++)
	{
		if (other == node || list->states[other] != P2P_PLACE_HOLDS ||
			(state->confirmed[node] & 1 << other) || !confirms(state, other))
			continue;
		next = *state;
		next.confirmed[node] |= (uint8_t) (1 << other);
		*any = true;
		if (!then(&next, depth, "hears of a replica", node, other))
			return false;
	}
	if (!may_drop(state, node))
		return true;
	next = *state;
	next.replicas &= (uint8_t) ~(1 << node);
	*any = true;
	return then(&next, depth, "drops its replica", node, 0);
}

/* A change of the list reaches a node. Lesser ones than its own have no effect. */
static bool
arrival_explore(const State *state, int node, int list, int depth, bool *any)
{
	const List *found = &state->lists[list];
	const List *own = list_of(state, node);
	State next = *state;

	if (found->stamp < own->stamp || (found->stamp == own->stamp && found->writer <= own->writer))
		return true;
	list_take(&next, node, list);
	*any = true;
	return then(&next, depth, "hears of the list of", node, found->writer);
}

/* Nothing more can happen. */
static bool
end_check(const State *state, int depth)
{
	uint32_t n = 0;

	for (int i = 0; i < NODES; i++)
	{
		bool wanted = (setting->usable & 1 << i) && n < setting->wanted;

		n += wanted;
		if (wanted != ((state->replicas & 1 << i) != 0))
			return model_wrong("another node than those that are wanted has a replica", depth);
	}
	return true;
}

static bool
explore(const State *state, int depth)
{
	bool any = false;
	bool limited = false;

	if (!seen_is_new(state, sizeof *state))
		return true;
	for (int node = 0; node < NODES; node++)
	{
		if (!plan_explore(state, node, setting->usable, false, depth, &any, &limited) ||
			!step_explore(state, node, depth, &any, &limited))
			return false;
		for (int usable = 1; state->whims > 0 && usable <= ALL; usable++)
			if (!plan_explore(state, node, (uint8_t) usable, true, depth, &any, &limited))
				return false;
		for (int list = 0; list < state->nlists; list++)
			if (!arrival_explore(state, node, list, depth, &any))
				return false;
	}
	return any || limited || end_check(state, depth);
}

static bool
all_right(void)
{
	for (size_t i = 0; i < sizeof settings / sizeof settings[0]; i++)
	{
		State start = {.nlists = 1};
		bool right;

		setting = &settings[i];
		start.whims = setting->whims;
		start.replicas = setting->holders;
		for (int node = 0; node < NODES; node++)
			start.lists[0].states[node] =
				setting->holders & 1 << node ? P2P_PLACE_HOLDS : P2P_PLACE_NONE;
		seen_clear();
		right = explore(&start, 0);
		if (model_plant == NOTHING)
			printf("replicas of a table: %-35s %9zu states: %s\n", setting->name, seen_count(),
				   right ? "right" : "WRONG");
		if (!right)
			return false;
	}
	return true;
}

int
main(int argc, char **argv)
{
	static const Model model = {plant_names, N_PLANTS, {"node", "with"}, all_right};

	return model_main(&model, argc, argv);
}
