/*
 * verify.c
 *	  The comparison of a table piece by piece (src/pg/compare/differences.c), in every order of
 *	  events.
 *
 * usage: verify [plants]
 *
 * Clients write to the keys of a table on two nodes. They also change the key of a row, so that it
 * moves to another piece. One row may be different from the start, which was not replicated. The
 * nodes compare one piece after the other. Between any two steps, nodes commit, and apply the
 * transactions of the other one.
 *
 * In every state that can be reached:
 *
 *	  - a key is reported only if nothing but the row that was different from the start explains it;
 *	  - if the comparison has ended, and both nodes have all transactions, each key that differs was
 *		reported.
 *
 * With `plants`, the program makes mistakes on purpose, one at a time, and must find each.
 *
 * Exit status: 0 if everything is right, 1 if not, with the events that led there.
 */
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include "model.h"
#include "seen.h"

#define NODES 2
#define KEYS 2 /* each is a piece */
#define TRANSACTIONS 2

typedef enum Plant
{
	NOTHING,
	ONE_LIST,             /* a key that differs in the first lists is reported at once */
	NOT_COVERED,          /* the second snapshots need not cover the first ones */
	CHANGED_IS_DIFFERENT, /* it does not matter whether the key has changed between the lists */
	OTHER_ORDER,          /* the nodes divide the table by different orders of the keys */
	VALUES_MISSING, /* an update of the key is sent without the values that it does not change */
	N_PLANTS
} Plant;

static const char *const plant_names[N_PLANTS] = {"nothing",     "one_list",
												  "not_covered", "changed_is_different",
												  "other_order", "values_missing"};

typedef enum Op
{
	INSERT,
	UPDATE,
	DELETE,
	MOVE, /* to the other key */
	N_OPS
} Op;

static const char *const op_names[N_OPS] = {"inserts", "updates", "deletes", "changes the key"};

/* What a transaction does, and where. */
typedef struct Plan
{
	int home;
	Op op;
	int key;
} Plan;

typedef struct Row
{
	uint8_t writer; /* 0: there is no row; 1: it was there from the start; 2 + transaction */
	uint8_t large;  /* a value that no update changes; 2 if it is different from the start */
} Row;

typedef struct Node
{
	uint8_t applied;    /* transactions, its own ones included */
	uint8_t last[KEYS]; /* 1 + the transaction with the greatest stamp that has changed the key */
	Row rows[KEYS];
} Node;

/* What a node has listed of the present piece. */
typedef struct List
{
	uint8_t shown; /* transactions */
	Row rows[KEYS];
} List;

typedef struct State
{
	uint16_t setting;             /* number, so that no two settings share a state */
	uint8_t piece;                /* KEYS: the comparison has ended */
	uint8_t listed;               /* nodes that have a list of the present round */
	uint8_t second;               /* it is not the first round */
	uint8_t reported;             /* keys */
	uint8_t stamps[TRANSACTIONS]; /* 0: has not happened */
	uint8_t deps[TRANSACTIONS];
	uint8_t sent[TRANSACTIONS]; /* the large value */
	Node nodes[NODES];
	List before[NODES]; /* in the last round */
	List lists[NODES];
	uint8_t unused[2];
} State;

_Static_assert(sizeof(State) % 8 == 0, "the hash covers the whole state");

static Plan plans[TRANSACTIONS];
static int ahead; /* a node whose clock is ahead of the other one */
static uint16_t setting_number;

static bool explore(const State *state, int depth);

static bool
in(unsigned set, int member)
{
	return (set & (1u << member)) != 0;
}

static bool
has_changed(int t, int key)
{
	return plans[t].key == key || plans[t].op == MOVE;
}

/* Return whether a transaction of a set has changed the key. */
static bool
any_has_changed(unsigned set, int key)
{
	for (int t = 0; t < TRANSACTIONS; t++)
		if (in(set, t) && has_changed(t, key))
			return true;
	return false;
}

static bool
then(const State *state, int depth, const char *event, int first, int second)
{
	model_event(depth, event, first, second);
	return explore(state, depth + 1);
}

/* Store what a transaction has written for a key, unless a greater one has written it. */
static void
key_store(State *state, int node, int t, int key, Row row)
{
	Node *it = &state->nodes[node];
	int last = it->last[key] - 1;

	if (last >= 0 && state->stamps[last] > state->stamps[t])
		return;
	it->last[key] = (uint8_t) (t + 1);
	it->rows[key] = row;
}

static void
transaction_store(State *state, int node, int t)
{
	const Plan *plan = &plans[t];
	Row before = state->nodes[node].rows[plan->key];
	Row row = {(uint8_t) (2 + t), state->sent[t]};

	if (model_plant == VALUES_MISSING && before.writer != 0 && plan->op != INSERT)
		row.large = before.large;
	state->nodes[node].applied |= (uint8_t) (1 << t);
	if (plan->op == DELETE || plan->op == MOVE)
		key_store(state, node, t, plan->key, (Row) {0, 0});
	if (plan->op != DELETE)
		key_store(state, node, t, plan->op == MOVE ? 1 - plan->key : plan->key, row);
}

/* A client commits a transaction. */
static bool
client_explore(const State *state, int t, int depth)
{
	const Plan *plan = &plans[t];
	const Node *node = &state->nodes[plan->home];
	State next = *state;
	int stamp = plan->home == ahead ? 100 : 0;

	if (state->stamps[t] != 0 || (node->rows[plan->key].writer == 0) != (plan->op == INSERT) ||
		(plan->op == MOVE && node->rows[1 - plan->key].writer != 0))
		return true;
	for (int other = 0; other < TRANSACTIONS; other++)
		if (in(node->applied, other) && state->stamps[other] > stamp)
			stamp = state->stamps[other];
	next.stamps[t] = (uint8_t) (stamp + 1);
	next.deps[t] = node->applied;
	next.sent[t] = plan->op == INSERT ? 1 : node->rows[plan->key].large;
	transaction_store(&next, plan->home, t);
	return then(&next, depth, op_names[plan->op], t, plan->home);
}

/* The other node applies it. */
static bool
apply_explore(const State *state, int t, int depth)
{
	int node = 1 - plans[t].home;
	State next = *state;

	if (state->stamps[t] == 0 || in(state->nodes[node].applied, t) ||
		(state->deps[t] & ~state->nodes[node].applied) != 0)
		return true;
	transaction_store(&next, node, t);
	return then(&next, depth, "is applied", t, node);
}

/* Return the piece to which a key belongs. */
static int
piece_of(int node, int key)
{
	return model_plant == OTHER_ORDER && node == 1 ? KEYS - 1 - key : key;
}

/* A node lists its rows of the present piece. */
static bool
list_explore(const State *state, int node, int depth)
{
	State next = *state;
	List *list = &next.lists[node];
	unsigned covers = state->second ? state->before[0].shown | state->before[1].shown : 0;

	if (state->piece == KEYS || in(state->listed, node) ||
		((covers & ~(unsigned) state->nodes[node].applied) != 0 && model_plant != NOT_COVERED))
		return true;
	next.listed |= (uint8_t) (1 << node);
	list->shown = state->nodes[node].applied;
	for (int key = 0; key < KEYS; key++)
		list->rows[key] =
			piece_of(node, key) == state->piece ? state->nodes[node].rows[key] : (Row) {0, 0};
	return then(&next, depth, "lists a piece", state->piece, node);
}

/* Both have listed it: what is to be done with a key? */
typedef enum Verdict
{
	EQUAL,
	OPEN, /* list the piece again */
	DIFFERENT
} Verdict;

static Verdict
key_judge(const State *state, int key)
{
	if (memcmp(&state->lists[0].rows[key], &state->lists[1].rows[key], sizeof(Row)) == 0)
		return EQUAL;
	if (model_plant == ONE_LIST)
		return DIFFERENT;
	if (!state->second)
		return OPEN;
	for (int node = 0; node < NODES && model_plant != CHANGED_IS_DIFFERENT; node++)
		if (any_has_changed(state->lists[node].shown & ~(unsigned) state->before[node].shown, key))
			return OPEN;
	return DIFFERENT;
}

static bool
judge_explore(const State *state, int depth)
{
	State next = *state;
	bool open = false;

	if (state->listed != 3)
		return true;
	for (int key = 0; key < KEYS; key++)
	{
		Verdict verdict = key_judge(state, key);

		open |= verdict == OPEN;
		if (verdict != DIFFERENT)
			continue;
		/* any change that both have applied would have made the rows equal */
		if (state->nodes[0].rows[key].large != 2 && state->nodes[1].rows[key].large != 2 &&
			any_has_changed(state->lists[0].shown | state->lists[1].shown, key))
			return model_wrong("a key is reported that is not different", depth);
		next.reported |= (uint8_t) (1 << key);
	}
	next.listed = 0;
	next.second = open;
	memset(next.before, 0, sizeof next.before);
	if (open)
		memcpy(next.before, state->lists, sizeof next.before);
	else
		next.piece++;
	memset(next.lists, 0, sizeof next.lists);
	return then(&next, depth, open ? "is compared again" : "is compared", state->piece, 0);
}

/* What must be true when the comparison has ended, and both nodes have everything. */
static bool
result_is_right(const State *state, int depth)
{
	if (state->piece < KEYS || state->nodes[0].applied != state->nodes[1].applied)
		return true;
	for (int key = 0; key < KEYS; key++)
		if (memcmp(&state->nodes[0].rows[key], &state->nodes[1].rows[key], sizeof(Row)) != 0 &&
			!in(state->reported, key))
			return model_wrong("a difference was not found", depth);
	return true;
}

/* Try everything that can happen from here on. */
static bool
explore(const State *state, int depth)
{
	if (!seen_is_new(state, sizeof *state))
		return true;
	if (!result_is_right(state, depth))
		return false;
	for (int t = 0; t < TRANSACTIONS; t++)
		if (!client_explore(state, t, depth) || !apply_explore(state, t, depth))
			return false;
	return list_explore(state, 0, depth) && list_explore(state, 1, depth) &&
		   judge_explore(state, depth);
}

/* Try every order of events, with these rows on the two nodes. */
static bool
rows_try(const Row rows[NODES][KEYS])
{
	State start;

	memset(&start, 0, sizeof start);
	start.setting = ++setting_number;
	for (int node = 0; node < NODES; node++)
		memcpy(start.nodes[node].rows, rows[node], sizeof start.nodes[node].rows);
	return explore(&start, 0);
}

/* Try all rows that can be there, and each way in which one of them can be different. */
static bool
starts_try(void)
{
	static const Row none = {0, 0}, first = {1, 1}, other = {1, 2};

	for (int has = 0; has < 1 << KEYS; has++)
	{
		Row rows[NODES][KEYS];

		for (int key = 0; key < KEYS; key++)
			rows[0][key] = rows[1][key] = in((unsigned) has, key) ? first : none;
		if (!rows_try((const Row(*)[KEYS]) rows))
			return false;
		for (int key = 0; key < KEYS; key++)
		{
			Row same = rows[1][key];

			rows[1][key] = other;
			if (!rows_try((const Row(*)[KEYS]) rows))
				return false;
			rows[1][key] = none;
			if (same.writer != 0 && !rows_try((const Row(*)[KEYS]) rows))
				return false;
			rows[1][key] = same;
		}
	}
	return true;
}

/* Try everything that the transactions from t on can do. Their order does not matter. */
static bool
plans_try(int t, int from)
{
	if (t == TRANSACTIONS)
		return starts_try();
	for (int i = from; i < N_OPS * NODES * KEYS; i++)
	{
		plans[t] = (Plan) {i / N_OPS % NODES, (Op) (i % N_OPS), i / N_OPS / NODES};
		if (!plans_try(t + 1, i))
			return false;
	}
	return true;
}

static bool
all_right(void)
{
	bool right = true;

	setting_number = 0;
	seen_clear();
	for (ahead = 0; ahead < NODES && right; ahead++)
		right = plans_try(0, 0);
	if (model_plant == NOTHING)
		printf("comparison by pieces: %zu states: %s\n", seen_count(), right ? "right" : "WRONG");
	return right;
}

int
main(int argc, char **argv)
{
	static const Model model = {plant_names, N_PLANTS, {"transaction or piece", "node"}, all_right};

	return model_main(&model, argc, argv);
}
