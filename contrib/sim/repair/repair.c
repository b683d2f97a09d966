/*
 * repair.c
 *	  The repair of rows (src/pg/compare/repair.c), in every order of events.
 *
 * usage: repair [plants]
 *
 * Clients write to one or two keys of a table on all nodes. One node may have another row from the
 * start, which was not replicated. It repairs the table with the rows of the donor, again and
 * again. Between any two steps of a repair everything else may happen: nodes commit, read their
 * WAL, apply, acknowledge, forget versions and trim their logs. A commit is in the WAL before
 * snapshots show it. In the last setting, the node has set the table aside at first: it passes over
 * the changes of other nodes until the repair begins, and its clients cannot write until the tables
 * are equal.
 *
 * In every state that can be reached:
 *
 *	  - if all nodes have all transactions, every key has the row that follows from these: each
 *		increment counts once, and no deleted row is back. Only a row that was different from the
 *		start, or a change of which was passed over, may be wrong until it is repaired;
 *	  - if a repair has just ended, each key that nobody has changed since S has the donor's row.
 *
 * A repair finds a row by its place. The row of a key may get the place that an earlier row of the
 * key had, so that says nothing about changes. The repair looks at the row there because a table
 * can be rewritten (VACUUM FULL). Then another row may be in this place.
 *
 * Only the node that repairs forgets versions here. Whether the others do makes no difference to
 * the repair.
 *
 * With `plants`, the program makes mistakes on purpose, one at a time, and must find each.
 *
 * Exit status: 0 if everything is right, 1 if not, with the events that led there.
 */
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "model.h"
#include "rows.h"
#include "seen.h"
#include "state.h"

typedef enum Plant
{
	NOTHING,
	NO_CHECK,          /* it does not look for changes after S */
	STABLE_LATE,       /* it reads S after the lists */
	NO_CATCH_UP,       /* it does not wait until it has applied what the donor shows */
	NO_LOCK,           /* it does not lock the table */
	NO_SECOND_LOOK,    /* it deletes what is now in the place of the row here */
	CHECK_BEFORE_LOCK, /* it looks only for changes that were captured when it requested the rows */
	NO_BARRIER,        /* it does not wait for capture when it has locked the table */
	TRIMMED_IS_UNCHANGED, /* it takes a change log that was trimmed after S for complete */
	NOT_COVERED,          /* the snapshots need not cover S */
	/* a table is no longer set aside although changes that it lacks are not stable */
	ASIDE_TOO_SHORT,
	N_PLANTS
} Plant;

static const char *const plant_names[N_PLANTS] = {
	"nothing",        "no_check",          "stable_late", "no_catch_up",          "no_lock",
	"no_second_look", "check_before_lock", "no_barrier",  "trimmed_is_unchanged", "not_covered",
	"aside_too_short"};

static const char *const op_names[] = {"", "inserts", "updates", "deletes"};

static Setting settings[] = {
	{.name = "two nodes", .nodes = 2, .keys = 1, .transactions = 2, .hides = true},
	{.name = "two keys", .nodes = 2, .keys = 2, .transactions = 1, .hides = true},
	{.name = "three nodes", .nodes = 3, .keys = 1, .transactions = 2},
	{.name = "set aside", .nodes = 3, .keys = 1, .transactions = 2, .aside = true},
};

static uint16_t setting_number; /* in the state, so that no two settings share one */

_Static_assert(sizeof(State) % 8 == 0, "the hash covers the whole state");

static bool explore(const State *state, int depth);

/* Return what the node that repairs takes for stable. */
static uint8_t
stable(const State *state)
{
	uint8_t all = state->nodes[HERE].captured;

	for (int node = 0; node < setting->nodes; node++)
		if (node != HERE)
			all &= state->nodes[node].mature;
	return all;
}

/* Go on from the state after an event. */
static bool
then(State *state, int depth, const char *event, int transaction, int node)
{
	for (int other = 0; other < setting->nodes; other++)
	{
		Node *it = &state->nodes[other];

		/* core/p2p_stability.h */
		if ((it->ack & transactions_of(other) & ~state->nodes[HERE].captured) == 0)
			it->mature = it->ack;
	}
	model_event(depth, event, transaction, node);
	return explore(state, depth + 1);
}

/* Return whether a transaction has a lock at a node that a writer of a key needs. */
static bool
is_locked(const State *state, int node, int key)
{
	if (node == HERE && state->repair.phase >= LOCKED && model_plant != NO_LOCK)
		return true;
	return (state->nodes[node].hidden & changes_of(state, key)) != 0;
}

/* Store the row of a transaction at a node, and commit. */
static void
row_commit(State *state, int node, int t, Row row)
{
	Node *it = &state->nodes[node];
	int key = setting->plans[t].key;

	it->applied |= (uint8_t) (1 << t);
	if (setting->hides)
	{
		it->hidden |= (uint8_t) (1 << t);
		it->before[key] = it->rows[key];
	}
	it->rows[key] = row;
}

/* A client commits a transaction. */
static bool
client_explore(const State *state, int t, int depth)
{
	const Plan *plan = &setting->plans[t];
	const Node *node = &state->nodes[plan->home];
	State next = *state;
	Row row = node->rows[plan->key];
	P2pStamp floor = 0;

	if (state->transactions[t].stamp != 0 || is_locked(state, plan->home, plan->key) ||
		(plan->home == HERE && state->aside != NOT_ASIDE) ||
		(row.value == NO_ROW) != (plan->op == P2P_OP_INSERT))
		return true;
	for (int other = 0; other < setting->transactions; other++)
		if (in(node->applied, other) && state->transactions[other].stamp > floor)
			floor = state->transactions[other].stamp;
	next.transactions[t].stamp =
		(uint8_t) p2p_stamp_next(plan->home == setting->ahead ? 100 : 0, 0, floor);
	next.transactions[t].deps = node->applied;
	if (plan->op == P2P_OP_DELETE && !setting->counter)
		next.nodes[plan->home].deleted[plan->key] = (uint8_t) (t + 1);
	row_commit(&next, plan->home, t, row_written(t, row));
	return then(&next, depth, op_names[plan->op], t, plan->home);
}

/* Another node applies a transaction. */
static bool
apply_explore(const State *state, int node, int t, int depth)
{
	const Plan *plan = &setting->plans[t];
	State next = *state;
	Row row = state->nodes[node].rows[plan->key];

	if (!in(state->nodes[plan->home].captured, t) || in(state->nodes[node].applied, t) ||
		(state->transactions[t].deps & ~state->nodes[node].applied) != 0 ||
		is_locked(state, node, plan->key))
		return true;
	/* it waits until the versions of local changes are known */
	if ((changes_of(state, plan->key) & transactions_of(node) & state->nodes[node].applied &
		 ~state->nodes[node].captured) != 0)
		return true;
	if (node == HERE && state->aside == ASIDE)
	{
		next.nodes[node].applied |= (uint8_t) (1 << t);
		next.passed |= (uint8_t) (1 << t);
		next.different |= (uint8_t) (1 << plan->key);
		return then(&next, depth, "is passed over", t, node);
	}
	row_commit(&next, node, t, row_applied(&next, node, t, row));
	return then(&next, depth, "is applied", t, node);
}

/* The other events of a node. */
static bool
node_explore(const State *state, int node, int depth)
{
	const Node *it = &state->nodes[node];
	State next = *state;

	if (it->captured != it->applied)
	{
		next.nodes[node].captured = it->applied;
		if (!then(&next, depth, "are captured", -1, node))
			return false;
	}
	for (int t = 0; t < setting->transactions; t++)
	{
		next = *state;
		if (!in(it->hidden, t))
			continue;
		next.nodes[node].hidden &= (uint8_t) ~(1 << t);
		next.nodes[node].before[setting->plans[t].key] = (Row) {0};
		if (!then(&next, depth, "is visible", t, node))
			return false;
	}
	next = *state;
	next.nodes[node].ack = it->captured;
	return node == HERE || it->ack == it->captured ||
		   then(&next, depth, "are acknowledged", -1, node);
}

/* The node that repairs forgets versions and trims its logs, or its table is rewritten. */
static bool
upkeep_explore(const State *state, int depth)
{
	State next = *state;

	next.forgotten = stable(state);
	if (next.forgotten != state->forgotten && !then(&next, depth, "are forgotten", -1, HERE))
		return false;
	next = *state;
	next.repair.trimmed = stable(state) & (uint8_t) ~state->repair.stable;
	if (state->repair.phase != IDLE && next.repair.trimmed != state->repair.trimmed &&
		!then(&next, depth, "are trimmed", -1, HERE))
		return false;
	next = *state;
	next.repair.rewritten = 1;
	return !in(state->repair.listed, HERE) || state->repair.rewritten || setting->keys == 1 ||
		   state->repair.phase >= LOCKED || then(&next, depth, "the table is rewritten", -1, HERE);
}

/* Take a snapshot that covers S. Returns false if that is not possible now. */
static bool
snapshot_take(State *state, int node, uint8_t *shown, uint8_t *rows)
{
	Node *it = &state->nodes[node];

	*shown = it->applied & (uint8_t) ~it->hidden;
	if ((state->repair.stable & ~*shown) != 0 && model_plant != NOT_COVERED)
		return false;
	/* what it shows has a vector only if no earlier transaction of the same origin is missing */
	for (int t = 0; t < setting->transactions; t++)
		if (in(*shown, t) &&
			(state->transactions[t].deps & transactions_of(setting->plans[t].home) & ~*shown) != 0)
			return false;
	it->captured = it->applied;
	for (int key = 0; key < setting->keys; key++)
		rows[key] = (it->hidden & changes_of(state, key)) != 0 ? it->before[key].value
															   : it->rows[key].value;
	return true;
}

/* End the repair. Every key that nobody has changed since S must have the donor's row. */
static bool
repair_end(State *state, int depth, const char *event)
{
	bool complete = state->repair.trimmed == 0 && !state->repair.rewritten;

	for (int key = 0; key < setting->keys && complete; key++)
	{
		if ((changes_of(state, key) & ~state->repair.stable) != 0)
			continue;
		if (state->nodes[HERE].rows[key].value != state->nodes[DONOR].rows[key].value)
			return model_wrong("a key that nobody has changed is not repaired", depth);
		state->different &= (uint8_t) ~(1 << key);
	}
	memset(&state->repair, 0, sizeof state->repair);
	return then(state, depth, event, -1, HERE);
}

/* Request the rows of the keys that differ. */
static bool
fetch_explore(const State *state, int depth)
{
	State next = *state;
	Repair *repair = &next.repair;
	uint8_t rows[MAX_KEYS];

	if (model_plant == STABLE_LATE)
		repair->stable = stable(state);
	if (!snapshot_take(&next, DONOR, &repair->shown, rows))
		return true;
	for (int key = 0; key < setting->keys; key++)
	{
		uint8_t *there = &repair->rows[DONOR][key];

		if (*there == repair->rows[HERE][key])
			continue;
		/*
		 * if there was no row, the donor does not look for one; if it has left its place, the key
		 * is left alone
		 */
		if (*there == NO_ROW || rows[key] != NO_ROW)
			repair->wanted |= (uint8_t) (1 << key);
		if (*there != NO_ROW)
			*there = rows[key];
	}
	repair->phase = FETCHED;
	if (model_plant == CHECK_BEFORE_LOCK)
		repair->read = state->nodes[HERE].captured;
	return then(&next, depth, "sends its rows", -1, DONOR);
}

/* Look for changes after S. */
static bool
check_explore(const State *state, int depth)
{
	State next = *state;
	Repair *repair = &next.repair;
	uint8_t changed = state->nodes[HERE].captured & (uint8_t) ~repair->stable;

	if (state->nodes[HERE].captured != state->nodes[HERE].applied && model_plant != NO_BARRIER)
		return true;
	if (repair->trimmed != 0 && model_plant != TRIMMED_IS_UNCHANGED)
		return repair_end(&next, depth, "does not know all changes");
	changed &= (uint8_t) ~repair->trimmed;
	if (model_plant == CHECK_BEFORE_LOCK)
		changed &= repair->read;
	for (int key = 0; key < setting->keys; key++)
		if ((changed & changes_of(state, key)) != 0 && model_plant != NO_CHECK)
			repair->wanted &= (uint8_t) ~(1 << key);
	repair->phase = CHECKED;
	return then(&next, depth, "has looked for changes", -1, HERE);
}

/* Store the donor's rows. */
static bool
store_explore(const State *state, int depth)
{
	State next = *state;
	Repair *repair = &next.repair;
	Row *rows = next.nodes[HERE].rows;

	for (int key = 0; key < setting->keys; key++)
	{
		if (!in(repair->wanted, key))
			continue;
		if (repair->rows[HERE][key] != NO_ROW)
		{
			/* if the table was rewritten, the row of the other key is in this place */
			if ((repair->rewritten || rows[key].value == NO_ROW) && model_plant != NO_SECOND_LOOK)
				continue;
			rows[repair->rewritten ? 1 - key : key] = (Row) {0};
		}
		if (rows[key].value != NO_ROW)
			continue; /* the insert is refused */
		rows[key] = (Row) {repair->rows[DONOR][key], 0};
		next.different &= (uint8_t) ~(1 << key);
	}
	return repair_end(&next, depth, "has stored the rows");
}

/*
 * The lists are equal: the table need not be set aside any more if all that was passed over is
 * stable.
 */
static void
aside_end(State *state)
{
	uint8_t later = (state->nodes[HERE].applied | state->nodes[DONOR].applied) &
					(uint8_t) ~(state->repair.stable | state->passed);

	if ((state->passed & ~state->repair.stable) != 0 && model_plant != ASIDE_TOO_SHORT)
		return;
	state->aside = NOT_ASIDE;
	/* if a counter has changed between the lists, it may have been equal by chance */
	for (int key = 0; key < setting->keys; key++)
		if ((changes_of(state, key) & later) == 0)
			state->different &= (uint8_t) ~(1 << key);
}

/* The next step of the repair. */
static bool
repair_explore(const State *state, int depth)
{
	State next = *state;
	Repair *repair = &next.repair;
	uint8_t shown;

	switch ((Phase) state->repair.phase)
	{
		case IDLE:
			if (state->aside == ASIDE)
				next.aside = ASIDE_COPYING;
			repair->phase = LISTING;
			repair->stable = stable(state);
			return then(&next, depth, "reads S", -1, HERE);
		case LISTING:
			if (repair->listed == 3 &&
				memcmp(repair->rows[HERE], repair->rows[DONOR], MAX_KEYS) != 0)
				return fetch_explore(state, depth);
			if (repair->listed == 3)
			{
				if (state->aside != NOT_ASIDE)
					aside_end(&next);
				return repair_end(&next, depth, "finds no difference");
			}
			for (int node = HERE; node <= DONOR; node++)
			{
				next = *state;
				if (in(repair->listed, node) ||
					!snapshot_take(&next, node, &shown, repair->rows[node]))
					continue;
				repair->listed |= (uint8_t) (1 << node);
				if (!then(&next, depth, "lists its rows", -1, node))
					return false;
			}
			return true;
		case FETCHED:
			if (((repair->shown & ~state->nodes[HERE].captured) != 0 &&
				 model_plant != NO_CATCH_UP) ||
				state->nodes[HERE].hidden != 0)
				return true;
			repair->phase = LOCKED;
			return then(&next, depth, "locks the table", -1, HERE);
		case LOCKED:
			return check_explore(state, depth);
		case CHECKED:
			return store_explore(state, depth);
	}
	return true;
}

/* What must be true when all nodes have everything. */
static bool
rows_are_right(const State *state, int depth)
{
	for (int node = 0; node < setting->nodes; node++)
		for (int t = 0; t < setting->transactions; t++)
			if (state->transactions[t].stamp != 0 && !in(state->nodes[node].applied, t))
				return true;
	for (int key = 0; key < setting->keys; key++)
		for (int node = 0; node < setting->nodes; node++)
			if ((node != HERE || !in(state->different, key)) &&
				state->nodes[node].rows[key].value != value_expected(state, key))
				return model_wrong("a row is wrong", depth);
	return true;
}

/* Try everything that can happen from here on. */
static bool
explore(const State *state, int depth)
{
	if (!seen_is_new(state, sizeof *state))
		return true;
	if (!rows_are_right(state, depth))
		return false;
	for (int t = 0; t < setting->transactions; t++)
	{
		if (!client_explore(state, t, depth))
			return false;
		for (int node = 0; node < setting->nodes; node++)
			if (!apply_explore(state, node, t, depth))
				return false;
	}
	for (int node = 0; node < setting->nodes; node++)
		if (!node_explore(state, node, depth))
			return false;
	return upkeep_explore(state, depth) && repair_explore(state, depth);
}

/* Try every order of events, with transactions and rows that are given. */
static bool
setting_is_right(void)
{
	State start;

	memset(&start, 0, sizeof start);
	start.setting = ++setting_number;
	start.different = setting->first != setting->planted;
	start.aside = setting->aside ? ASIDE : NOT_ASIDE;
	for (int key = 0; key < setting->keys; key++)
		for (int node = 0; node < setting->nodes; node++)
			start.nodes[node].rows[key].value = (uint8_t) (key == 0 ? setting->first : FIRST);
	start.nodes[HERE].rows[0].value = (uint8_t) setting->planted;
	if (explore(&start, 0))
		return true;
	if (model_plant == NOTHING)
		printf("The first row is %d, and %d on node %d. An update %s.\n", setting->first,
			   setting->planted, HERE, setting->counter ? "adds 1" : "stores a value of its own");
	return false;
}

/* Try every first row, and every order of stamps. */
static bool
rows_try(void)
{
	static const int rows[][2] = {
		{NO_ROW, NO_ROW}, {NO_ROW, PLANTED}, {FIRST, FIRST}, {FIRST, NO_ROW}, {FIRST, PLANTED}};

	for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++)
		for (setting->ahead = 0; setting->ahead < setting->nodes; setting->ahead++)
			for (int counter = 0; counter <= 1; counter++)
			{
				setting->first = rows[i][0];
				setting->planted = rows[i][1];
				setting->counter = counter != 0;
				if (transactions_of(setting->ahead) != 0 && !setting_is_right())
					return false;
			}
	return true;
}

/* Try everything that the transactions from t on can do. Their order does not matter. */
static bool
plans_try(int t, int from)
{
	if (t == setting->transactions)
		return rows_try();
	for (int i = from; i < 3 * setting->nodes * setting->keys; i++)
	{
		setting->plans[t] = (Plan) {i / 3 % setting->nodes, (P2pOp) (P2P_OP_INSERT + i % 3),
									i / 3 / setting->nodes};
		if (!plans_try(t + 1, i))
			return false;
	}
	return true;
}

static bool
all_right(void)
{
	for (size_t i = 0; i < sizeof settings / sizeof settings[0]; i++)
	{
		bool right;

		setting = &settings[i];
		setting_number = 0;
		seen_clear();
		right = plans_try(0, 0);
		if (model_plant == NOTHING)
			printf("repair of rows: %-11s %9zu states: %s\n", setting->name, seen_count(),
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
