/*
 * unsent.c
 *	  A node joins again, and publishes what only it has: src/core/p2p_unsent.c.
 *
 * The node and the rest of the group write and delete two keys, and receive each other's
 * transactions. At any moment, the node's database can stop following it, as a standby or a backup
 * does. After each event that database joins again, with each base that it could know. Between the
 * comparison and the publication, the group can write once more.
 *
 * What must hold:
 *
 *	  - Only a write of the node that the group lacks is published.
 *	  - No published key has a change in the group that the database lacks.
 *	  - If a write of a transaction is published, all are. With unknown bounds, all of the node are.
 *	  - Such a row is published, or kept as a conflict.
 *	  - Everything is published if the base is exact, and the group has changed none of the keys.
 * With known bounds, that also holds for a key that was only written alone.
 */
#include <stdio.h>

#include "../model/model.h"
#include "p2p_unsent.h"

#define KEYS 2
#define EVENTS 6

enum
{
	NOTHING,
	BASE_TOO_HIGH,
	BASE_TOO_LOW,
	IGNORES_CONFLICT,
	IGNORES_LATE_WRITE,
	IGNORES_SHARED_KEY,
	IGNORES_EQUAL_ROWS,
	N_PLANTS
};

static const char *const plant_names[] = {
	"nothing",           "base_too_high",      "base_too_low",
	"ignores_conflict",  "ignores_late_write", "ignores_shared_key",
	"ignores_equal_rows"};

enum
{
	NODE,
	GROUP,
	ORIGINS
};

typedef enum Change
{
	NONE,
	INSERT,
	UPDATE,
	DELETE
} Change;

typedef struct Transaction
{
	int stamp;
	Change changes[KEYS];
} Transaction;

typedef struct State
{
	Transaction logs[ORIGINS][EVENTS];
	int has[ORIGINS][ORIGINS]; /* the vector of each side */
	int database[ORIGINS];     /* the vector of the database that joins again */
	bool is_behind;            /* that database no longer follows the node */
} State;

/* The last change of a key. */
typedef struct Row
{
	int value; /* 0: there is no row */
	int origin;
	int seq;
} Row;

static long tried = 0;

static Row
row_at(const State *state, const int *vector, int key)
{
	Row row = {0};
	int stamp = 0;

	for (int origin = 0; origin < ORIGINS; origin++)
	{
		for (int i = 0; i < vector[origin]; i++)
		{
			const Transaction *t = &state->logs[origin][i];

			if (t->changes[key] == NONE || t->stamp < stamp)
				continue;
			stamp = t->stamp;
			row = (Row) {t->changes[key] == DELETE ? 0 : stamp, origin, i + 1};
		}
	}
	return row;
}

/* Return what the group has for a key after `base`, in the logs from origin `first` on. */
static P2pKeyActivity
activity_of(const State *state, const int *base, int key, int first)
{
	P2pKeyActivity activity = P2P_KEY_UNCHANGED;

	for (int origin = first; origin < ORIGINS; origin++)
	{
		for (int i = base[origin]; i < state->has[GROUP][origin]; i++)
		{
			if (state->logs[origin][i].changes[key] == INSERT)
				return P2P_KEY_INSERTED;
			if (state->logs[origin][i].changes[key] != NONE)
				activity = P2P_KEY_CHANGED;
		}
	}
	return activity;
}

/* The circumstances of a join, and its result. */
typedef struct Join
{
	int own_seq;
	int late_key; /* or -1 */
	bool knows_bounds;
	P2pUnsent verdicts[KEYS];
	bool publishes[KEYS];
} Join;

/* Unite the transactions that have written a key after the base, and return the last one. */
static P2pUnit
writers_unite(const State *state, const Join *join, int key, P2pUnit *units)
{
	P2pUnit last = P2P_WITHHELD;

	for (int seq = join->own_seq + 1; seq <= state->database[NODE]; seq++)
	{
		if (state->logs[NODE][seq - 1].changes[key] == NONE)
			continue;
		if (last != P2P_WITHHELD && model_plant != IGNORES_SHARED_KEY)
			p2p_units_unite(units, last, seq);
		last = seq;
	}
	return last;
}

/* Do what the server does: judge each key, and decide whether the node publishes it. */
static void
rejoin(const State *state, Join *join)
{
	int base[ORIGINS] = {model_plant == BASE_TOO_HIGH ? state->has[GROUP][NODE] : join->own_seq,
						 state->database[GROUP]};
	bool is_exact = base[NODE] == state->has[GROUP][NODE] || model_plant == BASE_TOO_LOW;
	P2pUnit units[EVENTS + 1];
	P2pUnit writers[KEYS];

	p2p_units_init(units, EVENTS + 1);
	for (int key = 0; key < KEYS; key++)
	{
		Row here = row_at(state, state->database, key);
		P2pLocalRow row =
			here.origin == NODE && here.seq > join->own_seq ? P2P_ROW_OWN : P2P_ROW_SHARED;
		P2pUnsent verdict = P2P_OUTDATED;
		bool is_equal = here.value == row_at(state, state->has[GROUP], key).value;

		if (!is_equal || (is_exact && model_plant != IGNORES_EQUAL_ROWS))
			verdict = p2p_unsent_judge(here.value == 0 ? P2P_ROW_MISSING : row,
									   activity_of(state, base, key, NODE), is_equal);
		writers[key] = join->knows_bounds ? writers_unite(state, join, key, units) : 1;
		if (!is_exact || (verdict == P2P_CONFLICTING && model_plant != IGNORES_CONFLICT) ||
			(verdict == P2P_UNSENT && key == join->late_key && model_plant != IGNORES_LATE_WRITE))
			p2p_units_unite(units, writers[key], P2P_WITHHELD);
		join->verdicts[key] = verdict;
	}
	for (int key = 0; key < KEYS; key++)
		join->publishes[key] =
			join->verdicts[key] == P2P_UNSENT && p2p_unit_find(units, writers[key]) != P2P_WITHHELD;
}

/* Return whether a transaction that the group lacks has written both keys. */
static bool
are_linked(const State *state)
{
	for (int i = state->has[GROUP][NODE]; i < state->database[NODE]; i++)
	{
		if (state->logs[NODE][i].changes[0] != NONE && state->logs[NODE][i].changes[1] != NONE)
			return true;
	}
	return false;
}

static bool
rejoin_is_right(const State *state, Join join, int depth)
{
	bool is_one = !join.knows_bounds || are_linked(state);
	bool is_easy[KEYS];
	bool is_withheld[KEYS];

	tried++;
	rejoin(state, &join);
	for (int key = 0; key < KEYS; key++)
	{
		Row here = row_at(state, state->database, key);
		bool differs = here.value != row_at(state, state->has[GROUP], key).value ||
					   activity_of(state, state->database, key, NODE) != P2P_KEY_UNCHANGED;
		bool is_unsent = differs && here.origin == NODE && here.seq > state->has[GROUP][NODE];
		bool is_changed = key == join.late_key ||
						  activity_of(state, state->database, key, NODE) != P2P_KEY_UNCHANGED;
		bool is_overtaken =
			here.value == 0 && activity_of(state, state->database, key, GROUP) == P2P_KEY_INSERTED;

		is_withheld[key] = is_unsent && !join.publishes[key];
		if (join.publishes[key] && (!is_unsent || is_changed))
			return model_wrong("a change of the group is undone", depth);
		if (is_one && join.publishes[!key] && is_withheld[key] && !is_overtaken)
			return model_wrong("only a part of the writes is published", depth);
		if (is_unsent && here.value != 0 && join.verdicts[key] == P2P_OUTDATED)
			return model_wrong("a row is lost", depth);
		is_easy[key] = join.own_seq == state->has[GROUP][NODE] &&
					   !(differs && is_changed && (is_unsent || here.value == 0));
	}
	for (int key = 0; key < KEYS; key++)
	{
		if (is_withheld[key] && is_easy[key] && (is_easy[!key] || !is_one))
			return model_wrong("a write is withheld needlessly", depth);
	}
	return true;
}

static bool explore(State state, int depth);

/* Let one side commit. The digits of `what`, to base 3, leave, write or delete each key. */
static bool
commit_explore(State state, int side, int what, int depth)
{
	Transaction *t = &state.logs[side][state.has[side][side]];

	model_event(depth, "commits", side, what);
	t->stamp = depth + 1;
	for (int key = 0; key < KEYS; key++, what /= 3)
	{
		bool exists = row_at(&state, state.has[side], key).value != 0;

		if (what % 3 == 2 && !exists)
			return true;
		t->changes[key] = what % 3 == 0 ? NONE : what % 3 == 2 ? DELETE : exists ? UPDATE : INSERT;
	}
	state.has[side][side]++;
	return explore(state, depth + 1);
}

static bool
explore(State state, int depth)
{
	bool right = true;

	for (int origin = 0; origin < ORIGINS && !state.is_behind; origin++)
		state.database[origin] = state.has[NODE][origin];
	for (int seq = 0; seq <= state.database[NODE] && seq <= state.has[GROUP][NODE]; seq++)
	{
		for (int late_key = -1; late_key < KEYS && right; late_key++)
			right = rejoin_is_right(&state, (Join) {.own_seq = seq, late_key, false}, depth) &&
					rejoin_is_right(&state, (Join) {.own_seq = seq, late_key, true}, depth);
	}
	for (int side = 0; side < ORIGINS && depth < EVENTS && right; side++)
	{
		State next = state;

		model_event(depth, "receives", side, 0);
		if (next.has[side][!side]++ < state.has[!side][!side])
			right = explore(next, depth + 1);
		for (int what = 1; what < 9 && right; what++)
			right = commit_explore(state, side, what, depth);
	}
	if (!right || state.is_behind || depth == EVENTS)
		return right;
	state.is_behind = true;
	model_event(depth, "the database stays behind", NODE, 0);
	return explore(state, depth + 1);
}

static bool
all_right(void)
{
	bool right = explore((State) {0}, 0);

	if (model_plant == NOTHING)
		printf("unsent writes: %d events: %ld joins: %s\n", EVENTS, tried,
			   right ? "right" : "WRONG");
	return right;
}

int
main(int argc, char **argv)
{
	static const Model model = {plant_names, N_PLANTS, {"side", "changes"}, all_right};

	return model_main(&model, argc, argv);
}
