/*
 * added.c
 *	  A column with a volatile default is added while all nodes write a row, in every order of
 *	  events.
 *
 * usage: added [plants]
 *
 * This models the rules of src/pg/apply/write/column_values.c. Each node makes up other values. The
 * node that adds the column sends its value with the command. A node that has written the row
 * without knowing the column owes its value, and sends it at any later time.
 *
 * When everything is applied and nothing is owed:
 *
 *	  - all nodes have the same value;
 *	  - it is the one that was sent with the command, unless a client has deleted the row or set the
 *		column.
 *
 * With `plants`, the program makes mistakes on purpose, one at a time, and must find each.
 *
 * Exit status: 0 if everything is right, 1 if not, with the events that led there.
 */
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include "model.h"
#include "seen.h"

#define MAX_NODES 3
#define MAX_TRANSACTIONS 8
#define ANCIENT (-1)

typedef enum Plant
{
	NOTHING,
	NEVER_OWE,       /* only the command has a value */
	COMMAND_SPARES,  /* its value goes only into a row that its node had seen */
	OWED_OVERWRITES, /* an owed value also goes into a row that its node had not seen */
	OWE_FOR_OTHERS,  /* a node also sends the value of a row that another one has written */
	N_PLANTS
} Plant;

static const char *const plant_names[N_PLANTS] = {"nothing", "never_owe", "command_spares",
												  "owed_overwrites", "owe_for_others"};

typedef enum Kind
{
	WRITE, /* an insert, or an update of other columns */
	DELETE,
	SET, /* an update of the new column */
	ADD,
	OWED
} Kind;

static const char *const kind_names[] = {"write", "delete", "set", "add the column",
										 "send the value"};

typedef struct Setting
{
	const char *name;
	int nodes;
	int writes;
	bool has_row;
} Setting;

static const Setting settings[] = {
	{"2 nodes, 4 writes", 2, 4, true},
	{"3 nodes, 2 writes, a row", 3, 2, true},
	{"3 nodes, 2 writes, no row", 3, 2, false},
};

/* Its number is its version. */
typedef struct Transaction
{
	uint8_t origin;
	uint8_t kind;
	uint8_t past;  /* a bit for each transaction */
	uint8_t value; /* 0: it has none */
} Transaction;

typedef struct Node
{
	uint8_t applied;
	int8_t version; /* of the row or of its delete */
	uint8_t value;  /* 0: no row, or no column */
	bool has_row;
	bool has_column;
	bool owes;
} Node;

typedef struct State
{
	_Alignas(8) uint8_t written;
	uint8_t writes;
	bool added;
	uint8_t expected; /* the value at the end; 0: any */
	bool disturbed;   /* a client has deleted the row or set the column */
	Transaction transactions[MAX_TRANSACTIONS];
	Node nodes[MAX_NODES];
} State;

static const Setting *setting;

static bool explore(const State *state, int depth);

/* Return the value that a node makes up when it runs transaction t. */
static uint8_t
made_up(int node, int t)
{
	return (uint8_t) (1 + t * MAX_NODES + node);
}

static bool
has_seen_row(const Transaction *transaction, const Node *node)
{
	return node->version == ANCIENT || (transaction->past >> node->version & 1) != 0;
}

/* Let a node apply a transaction of another one. */
static void
apply(State *state, int n, int t)
{
	const Transaction *transaction = &state->transactions[t];
	Node *node = &state->nodes[n];

	node->applied |= (uint8_t) (1 << t);
	if (transaction->kind == ADD)
	{
		node->has_column = true;
		node->owes = model_plant != NEVER_OWE;
		if (node->has_row)
			node->value = transaction->value != 0 &&
								  (model_plant != COMMAND_SPARES || has_seen_row(transaction, node))
							  ? transaction->value
							  : made_up(n, t);
	}
	else if (transaction->kind == OWED)
	{
		if (node->has_row && (has_seen_row(transaction, node) || model_plant == OWED_OVERWRITES))
			node->value = transaction->value;
	}
	else if (t > node->version)
	{
		node->version = (int8_t) t;
		node->has_row = transaction->kind != DELETE;
		if (!node->has_row || transaction->value != 0)
			node->value = transaction->value;
		else if (node->has_column && node->value == 0)
			node->value = made_up(n, t);
	}
}

/* Return whether the row of a node is one that it has written itself, unseen by the command. */
static bool
is_owed(const State *state, int n)
{
	const Node *node = &state->nodes[n];

	for (int t = 0; t < state->written; t++)
	{
		if (state->transactions[t].kind == ADD && has_seen_row(&state->transactions[t], node))
			return false;
	}
	return node->has_row &&
		   (state->transactions[node->version].origin == n || model_plant == OWE_FOR_OTHERS);
}

/* Let a node commit a transaction. Return false if it cannot now. */
static bool
commit(State *state, int n, Kind kind)
{
	Node *node = &state->nodes[n];
	int t = state->written;

	if (kind == OWED)
	{
		if (!node->owes)
			return false;
		node->owes = false;
		if (!is_owed(state, n))
			return true;
	}
	else if (kind == ADD)
	{
		if (state->added || n != 0)
			return false;
		state->added = node->has_column = true;
		state->expected = node->value = node->has_row ? made_up(n, t) : 0;
	}
	else
	{
		if (state->writes++ == setting->writes || (kind != WRITE && !node->has_row) ||
			(kind == SET && !node->has_column))
			return false;
		state->disturbed |= kind != WRITE;
		node->version = (int8_t) t;
		node->has_row = kind != DELETE;
		if (kind != WRITE || node->value == 0)
			node->value = node->has_row && node->has_column ? made_up(n, t) : 0;
	}
	state->transactions[state->written++] =
		(Transaction) {(uint8_t) n, (uint8_t) kind, node->applied, node->value};
	node->applied |= (uint8_t) (1 << t);
	return true;
}

/* Check a state in which nothing is under way. */
static bool
end_is_right(const State *state, int depth)
{
	for (int n = 0; n < setting->nodes; n++)
	{
		if (state->nodes[n].owes || state->nodes[n].applied != (1 << state->written) - 1)
			return true;
	}
	for (int n = 0; n < setting->nodes; n++)
	{
		if (state->nodes[n].value != state->nodes[0].value)
			return model_wrong("the nodes have different values", depth);
	}
	if (state->expected != 0 && !state->disturbed && state->nodes[0].value != state->expected)
		return model_wrong("the row has lost the value that the command gave it", depth);
	return true;
}

/* Try everything that can happen next on a node. */
static bool
node_explore(const State *state, int n, int depth)
{
	for (Kind kind = WRITE; kind <= OWED; kind++)
	{
		State next = *state;

		model_event(depth, kind_names[kind], state->written, n);
		if (commit(&next, n, kind) && !explore(&next, depth + 1))
			return false;
	}
	for (int t = 0; t < state->written; t++)
	{
		State next = *state;
		uint8_t applied = state->nodes[n].applied;

		if ((applied >> t & 1) != 0 || (state->transactions[t].past & ~applied) != 0)
			continue;
		model_event(depth, "apply", t, n);
		apply(&next, n, t);
		if (!explore(&next, depth + 1))
			return false;
	}
	return true;
}

static bool
explore(const State *state, int depth)
{
	if (!seen_is_new(state, sizeof *state))
		return true;
	if (!end_is_right(state, depth))
		return false;
	for (int n = 0; n < setting->nodes; n++)
	{
		if (!node_explore(state, n, depth))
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
		for (int n = 0; n < MAX_NODES; n++)
			start.nodes[n] = (Node) {.version = ANCIENT, .has_row = setting->has_row};
		seen_clear();
		right = explore(&start, 0);
		if (model_plant == NOTHING)
			printf("an added column: %-37s %9zu states: %s\n", setting->name, seen_count(),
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
