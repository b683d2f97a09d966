/*
 * keyless.c
 *	  The rows of a table without a key (src/core/p2p_bag.c), in every order of events.
 *
 * usage: keyless [plants]
 *
 * Clients of all nodes insert, update and delete rows that have few values, and truncate the table.
 * Each node applies the transactions of the others in every causal order. Transactions get their
 * versions in the order in which they are written. Every order of versions that respects causality
 * is such an order.
 *
 * In every state that can be reached:
 *
 *	  - nodes that have applied the same transactions have the same rows;
 *	  - no update adds or removes a row, and no delete removes two;
 *	  - a delete misses its row only if a concurrent change or a void one explains that.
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
#define VALUES 3
#define OPERATION_SIZE 3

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
	KEEP_NEW_ROW,           /* an update whose row is gone adds one */
	NEWCOMER_LOSES,         /* the change that misses its row is void, even if it is the earlier */
	ANY_RIVAL,              /* the latest delete is void, even if it has a row of its own */
	FORGET_VOID,            /* nodes do not remember which changes are void */
	TRUNCATE_VOIDS_NOTHING, /* a TRUNCATE keeps the rows of later updates */
	N_PLANTS
} Plant;

static const char *const plant_names[N_PLANTS] = {"nothing",
												  "remove_any",
												  "spare_all",
												  "subtract",
												  "count_truncated",
												  "forget_truncate",
												  "truncate_keeps_inserts",
												  "late_delete",
												  "keep_new_row",
												  "newcomer_loses",
												  "any_rival",
												  "forget_void",
												  "truncate_voids_nothing"};

/*
 * The transactions. An operation is its old and its new value: "xy" updates a row, "-x" inserts
 * one, and "x-" deletes one. "TT" truncates.
 */
static const char *const equal[] = {"-x", "x-", "TT", "x- -x", "-x x-", "x- x-", "-x -x", "TT -x"};
static const char *const updates[] = {"xy", "yx", "xz",    "y-",    "x-",    "-x",    "TT",
									  "xx", "yz", "xy xz", "xy yx", "xy -y", "xy yz", "TT -x"};

typedef struct Setting
{
	const char *name;
	int nodes;
	int transactions;
	const char *const *kinds;
	int nkinds;       /* so many of the first ones */
	const char *rows; /* at the beginning */
} Setting;

static const Setting settings[] = {
	{"2 nodes, 6 single changes", 2, 6, equal, 2, "x"},
	{"2 nodes, 4 of all kinds", 2, 4, equal, 8, "x"},
	{"3 nodes, 3 of all kinds", 3, 3, equal, 8, "x"},
	{"3 nodes, 4 with TRUNCATE", 3, 4, equal, 3, "x"},
	{"3 nodes, 5 single changes", 3, 5, equal, 2, ""},
	{"2 nodes, 6 updates", 2, 6, updates, 3, "x"},
	{"2 nodes, 4 with updates", 2, 4, updates, 14, "xx"},
	{"3 nodes, 3 with updates", 3, 3, updates, 14, "xxy"},
	{"3 nodes, 4 with single updates", 3, 4, updates, 7, "x"},
};

/* A set of transactions: bit t stands for the one with version t. */
typedef uint8_t Set;

typedef struct Node
{
	Set applied;
	int8_t rows[VALUES];
	Set void_deletes[MAX_OPERATIONS]; /* by operation */
	Set void_inserts[MAX_OPERATIONS];
} Node;

typedef struct State
{
	_Alignas(8) uint8_t written;
	uint8_t origin[MAX_TRANSACTIONS];
	uint8_t kind[MAX_TRANSACTIONS];
	Set past[MAX_TRANSACTIONS];
	Node nodes[MAX_NODES];
} State;

/* The changes that some transactions have made to the rows of one value, for the core. */
typedef struct Bag
{
	uint32_t n;
	P2pBagChange changes[MAX_TRANSACTIONS];
	uint64_t deps[MAX_TRANSACTIONS][MAX_NODES];
	uint32_t scratch[MAX_TRANSACTIONS * (1 + 2 * MAX_OPERATIONS) + 1];
} Bag;

static const Setting *setting;

static bool explore(const State *state, int depth);

static bool
has(Set set, int t)
{
	return (set >> t & 1) != 0;
}

static bool
is_value(char value)
{
	return value >= 'x';
}

/* Return an operation of a transaction, or nullptr after the last one. */
static const char *
operation_of(const State *state, int t, int i)
{
	const char *kind = setting->kinds[state->kind[t]];
	size_t at = (size_t) i * OPERATION_SIZE;

	return at < strlen(kind) ? kind + at : nullptr;
}

/* Return those of these transactions that have an operation with one of these old values. */
static Set
with_old(const State *state, Set set, const char *values)
{
	Set found = 0;
	const char *operation;

	for (int t = 0; t < state->written; t++)
	{
		for (int i = 0; has(set, t) && (operation = operation_of(state, t, i)) != nullptr; i++)
			found |= (Set) ((strchr(values, operation[0]) != nullptr) << t);
	}
	return found;
}

/* Return all versions that are not less than that of any TRUNCATE in a set. */
static Set
not_truncated(const State *state, Set set)
{
	Set truncates = with_old(state, set, "T");
	Set versions = 0xFF;

	while ((truncates >>= 1) != 0)
		versions = (Set) (versions << 1);
	return versions;
}

/* Add a transaction to a bag. Its seq is its version plus 1. */
static void
bag_add(Bag *bag, const State *state, const Node *node, int t, char value)
{
	uint64_t *deps = memset(bag->deps[t], 0, sizeof bag->deps[t]);
	P2pBagChange change = {state->origin[t], (uint64_t) t + 1, deps, 0, 0};
	uint32_t void_inserts = 0;
	uint32_t void_deletes = 0;
	const char *operation;

	for (int seen = 0; seen < state->written; seen++)
	{
		if (has(state->past[t], seen) || model_plant == SUBTRACT)
			deps[state->origin[seen]] = (uint64_t) seen + 1;
	}
	for (int i = 0; (operation = operation_of(state, t, i)) != nullptr; i++)
	{
		if (operation[0] == value)
			p2p_bag_note(&change, false);
		if (operation[1] == value)
			p2p_bag_note(&change, true);
		void_deletes += operation[0] == value && has(node->void_deletes[i], t);
		void_inserts += operation[1] == value && has(node->void_inserts[i], t);
	}
	bag->changes[bag->n++] = p2p_bag_without(change, void_inserts, void_deletes);
}

static void
bag_fill(Bag *bag, const State *state, const Node *node, Set set, char value)
{
	bag->n = 0;
	for (int origin = 0; origin < setting->nodes; origin++)
	{
		for (int t = 0; t < state->written; t++)
		{
			if (has(set, t) && state->origin[t] == origin)
				bag_add(bag, state, node, t, value);
		}
	}
}

/* Return how many rows of a value survive a set of transactions. */
static int
survivors(const State *state, const Node *node, Set set, char value, bool without_deletes)
{
	Bag bag;

	bag_fill(&bag, state, node, set, value);
	for (uint32_t i = 0; i < bag.n && without_deletes; i++)
		bag.changes[i].removed = 0;
	return (int) p2p_bag_survivors(bag.changes, bag.n, bag.scratch);
}

/* Return the applied transactions that count, and that are not in the past of t. */
static Set
unseen_by(const State *state, const Node *node, int t)
{
	Set unseen = node->applied & (Set) ~state->past[t];

	if (model_plant == FORGET_TRUNCATE)
		return unseen & not_truncated(state, unseen);
	return model_plant == COUNT_TRUNCATED ? unseen : unseen & not_truncated(state, node->applied);
}

/* Delete a row in the name of transaction t. Return false if there is none for it. */
static bool
row_delete(const State *state, Node *node, int t, char value)
{
	Set concurrent = unseen_by(state, node, t) & (Set) ~(1 << t);
	int spared = survivors(state, node, concurrent, value, model_plant == SPARE_ALL);

	if (node->rows[value - 'x'] <= (model_plant == REMOVE_ANY ? 0 : spared))
		return false;
	node->rows[value - 'x']--;
	return true;
}

/* Let the latest rival of transaction t lose a delete. Return false if there is no rival. */
static bool
rival_void(const State *state, Node *node, int t, char value)
{
	bool is_rival[MAX_TRANSACTIONS];
	int latest = -1;
	Bag bag;

	bag_fill(&bag, state, node, unseen_by(state, node, t), value);
	p2p_bag_rivals(bag.changes, bag.n, bag.scratch, is_rival);
	for (uint32_t i = 0; i < bag.n; i++)
	{
		int version = (int) bag.changes[i].seq - 1;

		if (version > latest && (model_plant != NEWCOMER_LOSES || version == t) &&
			(model_plant == ANY_RIVAL ? bag.changes[i].removed > 0 : is_rival[i]))
			latest = version;
	}
	for (int i = MAX_OPERATIONS; latest >= 0 && i-- > 0;)
	{
		const char *operation = operation_of(state, latest, i);

		if (operation != nullptr && operation[0] == value && !has(node->void_deletes[i], latest))
		{
			node->void_deletes[i] |= (Set) (1 << latest);
			return true;
		}
	}
	return false;
}

/* Take back the new row of one update whose delete is void. Return false if there is none. */
static bool
new_row_void(const State *state, Node *node)
{
	for (int n = 0; n < state->written * MAX_OPERATIONS; n++)
	{
		int t = n / MAX_OPERATIONS;
		int i = n % MAX_OPERATIONS;
		char value;

		if (!has(node->void_deletes[i] & (Set) ~node->void_inserts[i], t) ||
			!is_value(value = operation_of(state, t, i)[1]))
			continue;
		node->void_inserts[i] |= (Set) (1 << t);
		if (!row_delete(state, node, t, value))
			(void) rival_void(state, node, t, value);
		return true;
	}
	return false;
}

static void
truncate_apply(const State *state, Node *node, int t)
{
	Set later = node->applied & not_truncated(state, node->applied) & (Set) ~(1 << t);

	for (char value = 'x'; value <= 'z'; value++)
		node->rows[value - 'x'] =
			(int8_t) survivors(state, node, later, value, model_plant == TRUNCATE_KEEPS_INSERTS);
}

/* Decide which changes are void after transaction t, whose deletes have missed these values. */
static void
misses_resolve(const State *state, Node *node, int t, const char *missed)
{
	bool truncates = has(with_old(state, 0xFF, "T"), t) && model_plant != TRUNCATE_VOIDS_NOTHING;

	for (char value = 'x'; value <= 'z'; value++)
	{
		while (truncates && rival_void(state, node, t, value))
			continue;
	}
	for (; *missed != '\0'; missed++)
		(void) rival_void(state, node, t, *missed);
	while (model_plant != KEEP_NEW_ROW && new_row_void(state, node))
		continue;
	if (model_plant == FORGET_VOID)
	{
		memset(node->void_deletes, 0, sizeof node->void_deletes);
		memset(node->void_inserts, 0, sizeof node->void_inserts);
	}
}

/* Apply a transaction of another node. Return false if a delete misses its row without a reason. */
static bool
apply(const State *state, Node *node, int t)
{
	Set concurrent = node->applied & (Set) ~state->past[t];
	char missed[MAX_OPERATIONS + 1] = "";
	const char *operation;
	bool counts;

	node->applied |= (Set) (1 << t);
	counts = has(not_truncated(state, node->applied), t);
	for (int i = 0; (operation = operation_of(state, t, i)) != nullptr; i++)
	{
		char old[] = {operation[0], 'T', '\0'};

		if (!counts && model_plant == LATE_DELETE && is_value(old[0]) &&
			node->rows[old[0] - 'x'] > 0)
			node->rows[old[0] - 'x']--;
		if (counts && old[0] == 'T')
			truncate_apply(state, node, t);
		if (counts && is_value(old[0]) && !row_delete(state, node, t, old[0]))
		{
			if (with_old(state, concurrent, old) == 0 && model_plant != FORGET_VOID &&
				(node->void_inserts[0] | node->void_inserts[1]) == 0)
				return false;
			missed[strlen(missed)] = old[0];
		}
		if (counts && is_value(operation[1]))
			node->rows[operation[1] - 'x']++;
	}
	if (counts)
		misses_resolve(state, node, t, missed);
	return true;
}

/* Let a client commit a transaction. Return false if the node lacks the rows that it deletes. */
static bool
client_commit(State *state, int origin, int kind)
{
	Node *node = &state->nodes[origin];
	int t = state->written++;
	const char *operation;

	state->origin[t] = (uint8_t) origin;
	state->kind[t] = (uint8_t) kind;
	state->past[t] = node->applied;
	node->applied |= (Set) (1 << t);
	for (int i = 0; (operation = operation_of(state, t, i)) != nullptr; i++)
	{
		if (operation[0] == 'T')
			memset(node->rows, 0, sizeof node->rows);
		if (is_value(operation[0]) && node->rows[operation[0] - 'x']-- == 0)
			return false;
		if (is_value(operation[1]))
			node->rows[operation[1] - 'x']++;
	}
	return true;
}

/* Return whether only the inserts, deletes and TRUNCATEs have changed the number of rows. */
static bool
has_right_count(const State *state, const Node *node)
{
	Set counting = node->applied & not_truncated(state, node->applied);
	int expected = with_old(state, node->applied, "T") != 0 ? 0 : (int) strlen(setting->rows);
	const char *operation;

	for (int t = 0; t < state->written; t++)
	{
		for (int i = 0; has(counting, t) && (operation = operation_of(state, t, i)) != nullptr; i++)
			expected +=
				(operation[0] == '-') - (operation[1] == '-' && !has(node->void_deletes[i], t));
	}
	return model_plant == FORGET_VOID || node->rows[0] + node->rows[1] + node->rows[2] == expected;
}

/* Try everything that can happen next on a node. */
static bool
node_explore(const State *state, int node, int depth)
{
	Set applied = state->nodes[node].applied;

	for (int kind = 0; kind < setting->nkinds && state->written < setting->transactions; kind++)
	{
		State next = *state;

		model_event(depth, setting->kinds[kind], state->written, node);
		if (client_commit(&next, node, kind) && !explore(&next, depth + 1))
			return false;
	}
	for (int t = 0; t < state->written; t++)
	{
		State next = *state;

		if (has(applied, t) || (state->past[t] & ~applied) != 0)
			continue;
		model_event(depth, "apply", t, node);
		if (!apply(&next, &next.nodes[node], t))
			return model_wrong("a delete misses its row, and nothing else has taken it", depth + 1);
		if (!has_right_count(&next, &next.nodes[node]))
			return model_wrong("the number of rows is wrong", depth + 1);
		if (!explore(&next, depth + 1))
			return false;
	}
	return true;
}

static bool
explore(const State *state, int depth)
{
	const Node *nodes = state->nodes;
	int writers = 0;

	if (!seen_is_new(state, sizeof *state))
		return true;
	for (int a = 0; a < setting->nodes; a++)
	{
		for (int b = 0; b < a; b++)
		{
			if (nodes[a].applied == nodes[b].applied &&
				memcmp(nodes[a].rows, nodes[b].rows, sizeof nodes[a].rows) != 0)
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
		for (int node = 0; node < MAX_NODES; node++)
		{
			for (const char *value = setting->rows; *value != '\0'; value++)
				start.nodes[node].rows[*value - 'x']++;
		}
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
