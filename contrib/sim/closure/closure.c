/*
 * closure.c
 *	  A migration closes and reloads tables while other nodes write them, in every order of events.
 *
 * usage: closure [plants]
 *
 * This models the rules of src/pg/schema/closure. Node 0 runs one transaction that rewrites each
 * table in turn. It may have locked a table before it closes it, and apply cannot write a locked
 * table. If it blocks apply while it waits for the other nodes, it fails, and is run again.
 *
 *	  - When it commits, it has applied all rows that were written in the old form.
 *	  - When nothing can happen any more, it has committed, and all tables are open.
 *	  - It fails twice at most, unless its node restarts, or the next attempt comes too late.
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
#include "seen.h"

#define MAX_NODES 3
#define MAX_RECORDS 12
#define MAX_FAILURES 2

typedef enum Plant
{
	NOTHING,
	MAJORITY,           /* the confirmation of one other node is enough */
	STALE_CONFIRMATION, /* that of an earlier closure counts */
	MEMBER_FORGETS,     /* a member accepts writes after its restart */
	STAYS_CLOSED,       /* node 0 does not open its tables after its restart */
	EXPIRES_IN_USE,     /* the tables are opened while the transaction relies on them */
	NEVER_FAILS,        /* the transaction waits although it blocks apply */
	NOT_KEPT,           /* the tables are opened when it fails */
	RETRY_HURRIES,      /* the next attempt takes its locks before the late rows are applied */
	NEVER_ALL,          /* a second failure does not close all tables */
	N_PLANTS
} Plant;

static const char *const plant_names[N_PLANTS] = {
	"nothing",        "majority",    "stale_confirmation", "member_forgets", "stays_closed",
	"expires_in_use", "never_fails", "not_kept",           "retry_hurries",  "never_all"};

typedef enum Kind
{
	ROW,     /* arg: its table, as a bit */
	CLOSE,   /* arg: the tables. Its position in the log is its serial */
	CONFIRM, /* arg: the serial up to which the closures are in force */
	OPEN,
	RELOAD /* it also opens */
} Kind;

typedef struct Setting
{
	const char *name;
	int nodes;
	int tables;
	int writes;
	int faults; /* restarts and expiries */
} Setting;

static const Setting settings[] = {
	{"2 nodes, 3 tables, 3 writes", 2, 3, 3, 0},
	{"2 nodes, 2 tables, 2 writes, 2 faults", 2, 2, 2, 2},
	{"3 nodes, 1 table, 2 writes, 1 fault", 3, 1, 2, 1},
};

typedef struct Record
{
	uint8_t kind;
	uint8_t arg;
	uint8_t deps[MAX_NODES];
} Record;

typedef struct Node
{
	Record log[MAX_RECORDS];
	uint8_t applied[MAX_NODES]; /* its own entry is the length of its log */
	uint8_t closed;             /* tables */
	uint8_t enforced;           /* those of them that clients cannot write */
	uint8_t serial;             /* of the last closure */
	uint8_t confirmed[MAX_NODES];
	bool is_reloaded;
} Node;

typedef struct State
{
	_Alignas(8) Node nodes[MAX_NODES];
	uint8_t writes;
	uint8_t faults;
	uint8_t failures;
	/* the transaction of node 0 */
	bool is_running;
	bool is_retry;
	bool waits; /* for the next table */
	uint8_t rewritten;
	uint8_t locks;
} State;

static const Setting *setting;

static void
record_apply(Node *node, int origin, const Record *record)
{
	node->applied[origin]++;
	if (record->kind == CLOSE)
	{
		node->closed |= record->arg;
		node->serial = node->applied[origin];
	}
	else if (record->kind == CONFIRM)
		node->confirmed[origin] = record->arg;
	else if (record->kind != ROW)
		node->closed = node->enforced = 0;
	node->is_reloaded |= record->kind == RELOAD;
}

static void
commit(State *state, int n, Kind kind, int arg)
{
	Node *node = &state->nodes[n];
	Record *record = &node->log[node->applied[n]];

	if (node->applied[n] == MAX_RECORDS)
		abort();
	*record = (Record) {.kind = (uint8_t) kind, .arg = (uint8_t) arg};
	memcpy(record->deps, node->applied, sizeof record->deps);
	record_apply(node, n, record);
}

/* Return the next record of an origin, if node n has applied its deps. */
static const Record *
ready_record(const State *state, int n, int origin)
{
	const uint8_t *applied = state->nodes[n].applied;
	const Record *record = &state->nodes[origin].log[applied[origin]];

	if (applied[origin] == state->nodes[origin].applied[origin])
		return NULL;
	for (int i = 0; i < MAX_NODES; i++)
	{
		if (record->deps[i] > applied[i])
			return NULL;
	}
	return record;
}

static bool
is_blocked(const State *state, int origin)
{
	const Record *record = ready_record(state, 0, origin);

	return record != NULL && record->kind == ROW && (record->arg & state->locks) != 0;
}

static bool
is_drained(const State *state)
{
	const Node *closer = &state->nodes[0];
	int n = 0;

	for (int i = 1; i < setting->nodes; i++)
		n += closer->confirmed[i] >= (model_plant == STALE_CONFIRMATION ? 1 : closer->serial);
	return n >= (model_plant == MAJORITY ? 1 : setting->nodes - 1);
}

static void
transaction_end(State *state)
{
	state->is_running = state->is_retry = state->waits = false;
	state->rewritten = state->locks = 0;
}

/*
 * The events. Each returns false if it cannot happen now on node n. i is a table or an origin.
 */

static bool
row_write(State *state, int n, int i)
{
	if (n == 0 || i >= setting->tables || state->nodes[n].is_reloaded ||
		(state->nodes[n].enforced >> i & 1) != 0 || state->writes++ == setting->writes)
		return false;
	commit(state, n, ROW, 1 << i);
	return true;
}

static bool
apply(State *state, int n, int i)
{
	if (ready_record(state, n, i) == NULL || (n == 0 && is_blocked(state, i)))
		return false;
	record_apply(&state->nodes[n], i, ready_record(state, n, i));
	return true;
}

static bool
confirm(State *state, int n, int i)
{
	Node *node = &state->nodes[n];

	if (n == 0 || i != 0 || node->closed == 0 || node->confirmed[n] == node->serial)
		return false;
	node->enforced = node->closed;
	commit(state, n, CONFIRM, node->serial);
	return true;
}

/* The next step of the transaction: it begins, closes a table, rewrites it, or commits. */
static bool
migrate(State *state, int n, int i)
{
	const Node *closer = &state->nodes[0];
	int table = 1 << state->rewritten;

	if (n != 0 || i != 0 || closer->is_reloaded)
		return false;
	if (!state->is_running)
	{
		state->is_running = true;
		state->is_retry = closer->closed != 0;
		return !state->is_retry || is_drained(state) || model_plant == RETRY_HURRIES;
	}
	if (state->rewritten == setting->tables)
	{
		commit(state, 0, RELOAD, 0);
		transaction_end(state);
		return true;
	}
	state->waits = !state->waits;
	if (state->waits && (closer->closed & table) == 0)
		commit(state, 0, CLOSE, table);
	if (state->waits)
		return true;
	state->locks |= (uint8_t) table;
	state->rewritten++;
	return is_drained(state);
}

static bool
lock(State *state, int n, int i)
{
	if (n != 0 || i >= setting->tables || !state->is_running || state->waits ||
		(state->locks >> i & 1) != 0)
		return false;
	state->locks |= (uint8_t) (1 << i);
	return true;
}

static bool
fail(State *state, int n, int i)
{
	if (n != 0 || !state->waits || is_drained(state) || !is_blocked(state, i) ||
		model_plant == NEVER_FAILS)
		return false;
	if (state->is_retry && model_plant != NEVER_ALL)
		commit(state, 0, CLOSE, (1 << setting->tables) - 1);
	if (model_plant == NOT_KEPT)
		commit(state, 0, OPEN, 0);
	transaction_end(state);
	state->failures++;
	return true;
}

static bool
expire(State *state, int n, int i)
{
	if (n != 0 || i != 0 || state->nodes[0].closed == 0 ||
		(state->is_running && model_plant != EXPIRES_IN_USE) || state->faults++ == setting->faults)
		return false;
	commit(state, 0, OPEN, 0);
	state->failures = 0;
	return true;
}

/* With i = 1, the client of node 0 does not come back. That counts as the end of its migration. */
static bool
restart(State *state, int n, int i)
{
	Node *node = &state->nodes[n];

	if (i > (n == 0) || node->closed == 0 || state->faults++ == setting->faults)
		return false;
	if (model_plant == MEMBER_FORGETS)
		node->enforced = 0;
	if (n != 0)
		return true;
	if (model_plant != STAYS_CLOSED)
		commit(state, 0, OPEN, 0);
	transaction_end(state);
	state->failures = 0;
	node->is_reloaded = i == 1;
	return true;
}

static const struct
{
	const char *name;
	bool (*happens)(State *state, int n, int i);
	bool is_certain; /* it happens sooner or later */
} events[] = {
	{"write", row_write, false}, {"apply", apply, true},      {"confirm", confirm, true},
	{"migrate", migrate, true},  {"lock", lock, false},       {"fail", fail, true},
	{"expire", expire, false},   {"restart", restart, false},
};

/* Return whether a row of the old form exists that the reload lacks. */
static bool
row_is_lost(const State *state)
{
	const Node *closer = &state->nodes[0];
	const Record *last = &closer->log[closer->applied[0] > 0 ? closer->applied[0] - 1 : 0];

	for (int n = 1; n < setting->nodes && last->kind == RELOAD; n++)
	{
		for (int r = last->deps[n]; r < state->nodes[n].applied[n]; r++)
		{
			if (state->nodes[n].log[r].kind == ROW)
				return true;
		}
	}
	return false;
}

static bool
explore(const State *state, int depth)
{
	bool is_end = true;

	if (!seen_is_new(state, sizeof *state))
		return true;
	if (row_is_lost(state))
		return model_wrong("a row is lost", depth);
	if (state->failures > MAX_FAILURES)
		return model_wrong("the transaction fails again and again", depth);
	for (size_t e = 0; e < sizeof events / sizeof events[0]; e++)
	{
		for (int k = 0; k < setting->nodes * MAX_NODES; k++)
		{
			State next = *state;

			if (!events[e].happens(&next, k / MAX_NODES, k % MAX_NODES))
				continue;
			is_end &= !events[e].is_certain;
			model_event(depth, events[e].name, k % MAX_NODES, k / MAX_NODES);
			if (!explore(&next, depth + 1))
				return false;
		}
	}
	for (int n = 0; n < setting->nodes && is_end; n++)
	{
		if (state->nodes[n].closed != 0 || !state->nodes[0].is_reloaded)
			return model_wrong("a table stays closed, or the transaction never ends", depth);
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
		seen_clear();
		right = explore(&start, 0);
		if (model_plant == NOTHING)
			printf("closed tables: %-39s %9zu states: %s\n", setting->name, seen_count(),
				   right ? "right" : "WRONG");
		if (!right)
			return false;
	}
	return true;
}

int
main(int argc, char **argv)
{
	static const Model model = {plant_names, N_PLANTS, {"table or origin", "node"}, all_right};

	return model_main(&model, argc, argv);
}
