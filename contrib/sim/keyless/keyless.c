/*
 * keyless.c
 *	  Equal rows of a table without a key (src/core/p2p_bag.c), in every order of events.
 *
 * usage: keyless [plants]
 *
 * Clients of all nodes insert and delete rows that have the same values, and truncate the table.
 * Each node applies the transactions of the others in every causal order. Transactions get their
 * versions in the order in which they are written. Every order of versions that respects causality
 * is such an order.
 *
 * In every state that can be reached:
 *
 *	  - nodes that have applied the same transactions have the same number of rows;
 *	  - a delete misses its row only if a delete or a TRUNCATE is concurrent with it.
 *
 * With `plants`, the program makes mistakes on purpose, one at a time, and must find each.
 *
 * Exit status: 0 if everything is right, 1 if not, with the events that led there.
 */
#include <stdio.h>
#include <string.h>

#include "p2p_bag.h"

#include "model.h"
#include "seen.h"

#define MAX_NODES 3
#define MAX_TRANSACTIONS 6
#define MAX_OPERATIONS 2

typedef enum Plant
{
	NOTHING,
	REMOVE_ANY,             /* a delete removes a row whenever there is one */
	SPARE_ALL,              /* it spares each concurrent insert, also one that was deleted */
	SUBTRACT,               /* each concurrent delete takes a concurrent row, seen or not */
	COUNT_TRUNCATED,        /* it spares inserts that a TRUNCATE has removed */
	FORGET_TRUNCATE,        /* it does so if the TRUNCATE is in its past */
	TRUNCATE_KEEPS_INSERTS, /* a TRUNCATE keeps a row for each later insert */
	LATE_DELETE,            /* a delete with a lesser version than a TRUNCATE is applied */
	N_PLANTS
} Plant;

static const char *const plant_names[N_PLANTS] = {"nothing",
												  "remove_any",
												  "spare_all",
												  "subtract",
												  "count_truncated",
												  "forget_truncate",
												  "truncate_keeps_inserts",
												  "late_delete"};

/* The operations of a transaction: + inserts a row, - deletes one, T truncates. */
static const char *const kinds[] = {"+", "-", "T", "-+", "+-", "--", "++", "T+"};

typedef struct Setting
{
	const char *name;
	int nodes;
	int transactions;
	int kinds; /* so many of the first ones */
	int rows;  /* at the beginning */
} Setting;

static const Setting settings[] = {
	{"2 nodes, 6 single changes", 2, 6, 2, 1}, {"2 nodes, 4 of all kinds", 2, 4, 8, 1},
	{"3 nodes, 3 of all kinds", 3, 3, 8, 1},   {"3 nodes, 4 with TRUNCATE", 3, 4, 3, 1},
	{"3 nodes, 5 single changes", 3, 5, 2, 0},
};

/* A set of transactions: bit t stands for the one with version t. */
typedef uint8_t Set;

typedef struct State
{
	_Alignas(8) uint8_t written;
	uint8_t origin[MAX_TRANSACTIONS];
	uint8_t kind[MAX_TRANSACTIONS];
	Set past[MAX_TRANSACTIONS];
	Set applied[MAX_NODES];
	int8_t rows[MAX_NODES];
} State;

static const Setting *setting;

static bool explore(const State *state, int depth);

static bool
has(Set set, int t)
{
	return (set >> t & 1) != 0;
}

/* Return those of these transactions that have this operation. */
static Set
with_operation(const State *state, Set set, char operation)
{
	Set found = 0;

	for (int t = 0; t < state->written; t++)
	{
		if (has(set, t) && strchr(kinds[state->kind[t]], operation) != NULL)
			found |= (Set) (1 << t);
	}
	return found;
}

/* Return all versions that are not less than that of any TRUNCATE in a set. */
static Set
not_truncated(const State *state, Set set)
{
	Set truncates = with_operation(state, set, 'T');
	Set versions = 0xFF;

	while ((truncates >>= 1) != 0)
		versions = (Set) (versions << 1);
	return versions;
}

/* Describe a transaction for the core. Its seq is its version plus 1. */
static P2pBagChange
change_of(const State *state, int t, uint64_t deps[MAX_NODES])
{
	P2pBagChange change = {state->origin[t], (uint64_t) t + 1, deps, 0, 0};

	memset(deps, 0, sizeof(uint64_t) * MAX_NODES);
	for (int seen = 0; seen < state->written; seen++)
	{
		if (has(state->past[t], seen) || model_plant == SUBTRACT)
			deps[state->origin[seen]] = (uint64_t) seen + 1;
	}
	for (const char *operation = kinds[state->kind[t]]; *operation != '\0'; operation++)
	{
		if (*operation != 'T')
			p2p_bag_note(&change, *operation == '+');
	}
	return change;
}

/* Return how many rows survive a set of transactions. */
static int
survivors(const State *state, Set set, bool without_deletes)
{
	P2pBagChange changes[MAX_TRANSACTIONS];
	uint64_t deps[MAX_TRANSACTIONS][MAX_NODES];
	uint32_t scratch[MAX_TRANSACTIONS * (1 + 2 * MAX_OPERATIONS) + 1];
	uint32_t n = 0;

	for (int node = 0; node < setting->nodes; node++)
	{
		for (int t = 0; t < state->written; t++)
		{
			if (!has(set, t) || state->origin[t] != node)
				continue;
			changes[n] = change_of(state, t, deps[t]);
			if (without_deletes)
				changes[n].removed = 0;
			n++;
		}
	}
	return (int) p2p_bag_survivors(changes, n, scratch);
}

/* Return how many rows a delete of transaction t must leave on a node. */
static int
spared(const State *state, int node, int t)
{
	Set concurrent = state->applied[node] & (Set) ~state->past[t];

	if (model_plant == REMOVE_ANY)
		return 0;
	if (model_plant == FORGET_TRUNCATE)
		concurrent &= not_truncated(state, concurrent);
	else if (model_plant != COUNT_TRUNCATED)
		concurrent &= not_truncated(state, state->applied[node]);
	return survivors(state, concurrent, model_plant == SPARE_ALL);
}

/* Apply a transaction of another node. Return false if a delete misses its row without a reason. */
static bool
apply(State *state, int node, int t)
{
	Set applied = state->applied[node];
	Set concurrent = applied & (Set) ~state->past[t];
	Set counting = not_truncated(state, applied | (Set) (1 << t));

	for (const char *operation = kinds[state->kind[t]]; *operation != '\0'; operation++)
	{
		if (!has(counting, t) && !(model_plant == LATE_DELETE && *operation == '-'))
			continue;
		if (*operation == '+')
			state->rows[node]++;
		else if (*operation == 'T')
			state->rows[node] = (int8_t) survivors(state, applied & counting,
												   model_plant == TRUNCATE_KEEPS_INSERTS);
		else if (state->rows[node] > (has(counting, t) ? spared(state, node, t) : 0))
			state->rows[node]--;
		else if (with_operation(state, concurrent, '-') == 0 &&
				 with_operation(state, concurrent, 'T') == 0)
			return false;
	}
	state->applied[node] |= (Set) (1 << t);
	return true;
}

/* Let a client commit a transaction. Return false if the node lacks the rows that it deletes. */
static bool
client_commit(State *state, int node, int kind)
{
	int t = state->written++;

	for (const char *operation = kinds[kind]; *operation != '\0'; operation++)
	{
		if (*operation == '+')
			state->rows[node]++;
		else if (*operation == 'T')
			state->rows[node] = 0;
		else if (state->rows[node]-- == 0)
			return false;
	}
	state->origin[t] = (uint8_t) node;
	state->kind[t] = (uint8_t) kind;
	state->past[t] = state->applied[node];
	state->applied[node] |= (Set) (1 << t);
	return true;
}

/* Try everything that can happen next on a node. */
static bool
node_explore(const State *state, int node, int depth)
{
	for (int kind = 0; kind < setting->kinds && state->written < setting->transactions; kind++)
	{
		State next = *state;

		model_event(depth, kinds[kind], state->written, node);
		if (client_commit(&next, node, kind) && !explore(&next, depth + 1))
			return false;
	}
	for (int t = 0; t < state->written; t++)
	{
		State next = *state;

		if (has(state->applied[node], t) || (state->past[t] & ~state->applied[node]) != 0)
			continue;
		model_event(depth, "apply", t, node);
		if (!apply(&next, node, t))
			return model_wrong("a delete misses its row, and nothing else has taken it", depth + 1);
		if (!explore(&next, depth + 1))
			return false;
	}
	return true;
}

static bool
explore(const State *state, int depth)
{
	int writers = 0;

	if (!seen_is_new(state, sizeof *state))
		return true;
	for (int a = 0; a < setting->nodes; a++)
	{
		for (int b = 0; b < a; b++)
		{
			if (state->applied[a] == state->applied[b] && state->rows[a] != state->rows[b])
				return model_wrong("two nodes have the same transactions and other rows", depth);
		}
	}
	for (int t = 0; t < state->written; t++)
		writers = state->origin[t] >= writers ? state->origin[t] + 1 : writers;
	/* nodes that have not written yet are alike, so the first of them stands for all */
	for (int node = 0; node < setting->nodes && node <= writers; node++)
	{
		if (!node_explore(state, node, depth))
			return false;
	}
	return true;
}

static bool
all_right(void)
{
	for (size_t i = 0; i < sizeof settings / sizeof settings[0]; i++)
	{
		State start;
		bool right;

		setting = &settings[i];
		memset(&start, 0, sizeof start);
		memset(start.rows, setting->rows, sizeof start.rows);
		seen_clear();
		right = explore(&start, 0);
		if (model_plant == NOTHING)
			printf("rows without a key: %-37s %9zu states: %s\n", setting->name, seen_count(),
				   right ? "right" : "WRONG");
		if (!right)
			return false;
	}
	return true;
}

int
main(int argc, char **argv)
{
	static const Model model = {plant_names, N_PLANTS, {"transaction", "node"}, all_right};

	return model_main(&model, argc, argv);
}
