/*
 * closure.c
 *	  A migration closes tables while other nodes write them, in every order of events.
 *
 * usage: closure [plants]
 *
 * This models the rules of src/pg/schema/closure. Node 0 runs a migration, and closes the table of
 * each command first. A rewrite needs a strict closure, and so does the drop of a column after a
 * fill. For all other commands the closure is a precaution. A transaction may also lock a table
 * that it has not closed, and apply cannot write a locked table. If it then blocks apply, a
 * precaution goes on without the late rows. A rewrite fails instead, and is run again.
 *
 *	  - When a rewrite commits, node 0 has applied all rows that were written in the old form.
 *	  - When the drop of a column commits, no row is on its way that the fill has not seen.
 *	  - Without a fault and without other locks, no row is late, and no command fails.
 *	  - Only a strict command fails, and twice at most, unless its node restarts or it is repeated
 *		too late.
 *	  - When nothing can happen any more, the migration has ended, and all tables are open. If node
 * 0 has died, only strict closures remain.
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
#define MAX_RECORDS 20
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
	LOCKS_FIRST,        /* a command locks its table before it closes it */
	PRECAUTION_COUNTS,  /* a rewrite relies on an earlier precaution */
	STRICT_LAPSES,      /* a strict closure also ends when node 0 is silent */
	NEVER_LAPSES,       /* a precaution does not end then */
	PRECAUTION_INSISTS, /* a precaution waits although its transaction blocks apply */
	DROPS_ANYWAY,       /* a column is dropped although the fill has left out a member */
	LAPSE_UNNOTICED,    /* a member that was cut off still counts as confirmed */
	DROP_LAPSES,        /* the closure for the drop of a column is only a precaution */
	N_PLANTS
} Plant;

static const char *const plant_names[N_PLANTS] = {
	"nothing",         "majority",       "stale_confirmation", "member_forgets",
	"stays_closed",    "expires_in_use", "never_fails",        "not_kept",
	"retry_hurries",   "never_all",      "locks_first",        "precaution_counts",
	"strict_lapses",   "never_lapses",   "precaution_insists", "drops_anyway",
	"lapse_unnoticed", "drop_lapses"};

typedef enum Kind
{
	ROW,        /* arg: its table, as a bit */
	CLOSE,      /* arg: the tables. Its position in the log is its serial */
	PRECAUTION, /* the same */
	CONFIRM,    /* arg: the serial up to which the closures are in force */
	OPEN,
	MIGRATION /* arg: the tables that it has closed. It also opens them */
} Kind;

/* The commands of a migration. In its text, the number of a table follows each of them. */
#define ALTER 'A'
#define FILL 'F'
#define DROP 'D'
#define REWRITE 'R'
#define COMMIT ';' /* with a space instead of the number */

typedef enum Faults
{
	RESTARTS, /* also the expiry of a closure that was kept */
	OUTAGES   /* slow members, broken lines, and the death of node 0 */
} Faults;

typedef struct Setting
{
	const char *migration;
	int nodes;
	int tables;
	int writes;
	int faults;
	Faults kind;
} Setting;

static const Setting settings[] = {
	{"A0A1R0; ", 2, 2, 2, 1, OUTAGES},     {"A1A0F0D0; ", 2, 2, 2, 1, OUTAGES},
	{"A0; F0; D0; ", 2, 1, 1, 2, OUTAGES}, {"A0F0D0; ", 3, 1, 1, 1, OUTAGES},
	{"R0R1R2; ", 2, 3, 3, 0, RESTARTS},    {"R0R1; ", 2, 2, 2, 2, RESTARTS},
	{"R0; ", 3, 1, 2, 1, RESTARTS},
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
	uint8_t strict;             /* those of them whose closure cannot lapse */
	uint8_t enforced;           /* those of them that clients cannot write */
	uint8_t serial;             /* of the last closure */
	uint8_t confirmed[MAX_NODES];
} Node;

typedef struct State
{
	_Alignas(8) Node nodes[MAX_NODES];
	uint8_t writes;
	uint8_t faults;
	uint8_t failures;
	bool has_other_locks; /* a transaction has locked a table without closing it */
	bool is_dead;         /* node 0, for good */
	uint8_t cut_off;      /* the members that node 0 has not heard during its closure */
	bool is_cut_late;     /* a line has broken between the commits of the fill and of the drop */
	/* the session of the migration */
	uint8_t begin;   /* position of its transaction in the text */
	uint8_t command; /* position of the next command */
	bool has_ended;
	bool is_refused;  /* the drop of a column */
	uint8_t left_out; /* the members that the fill has not waited for */
	uint8_t fill;     /* the length of the log after the commit of the fill, or 0 */
	/* its transaction */
	bool is_running;
	bool is_retry;
	bool waits; /* for the table of the next command */
	uint8_t locks;
} State;

static const Setting *setting;

static void
record_apply(Node *node, int origin, const Record *record)
{
	node->applied[origin]++;
	if (record->kind == CLOSE || record->kind == PRECAUTION)
	{
		node->closed |= record->arg;
		node->strict |= record->kind == CLOSE ? record->arg : 0;
		node->serial = node->applied[origin];
	}
	else if (record->kind == CONFIRM)
		node->confirmed[origin] = record->arg;
	else if (record->kind != ROW)
		node->closed = node->strict = node->enforced = 0;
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

/* Return the members that have not confirmed all closures, as bits. */
static uint8_t
missing_members(const State *state)
{
	const Node *closer = &state->nodes[0];
	uint8_t missing = 0;

	for (int i = 1; i < setting->nodes; i++)
	{
		if (closer->confirmed[i] < (model_plant == STALE_CONFIRMATION ? 1 : closer->serial))
			missing |= (uint8_t) (1 << i);
	}
	return missing;
}

static bool
is_drained(const State *state)
{
	uint8_t missing = missing_members(state);

	return missing == 0 || (model_plant == MAJORITY && missing != (1 << setting->nodes) - 2);
}

static char
command_kind(const State *state)
{
	return setting->migration[state->command];
}

/* In these migrations, each drop follows a fill. */
static bool
command_is_strict(const State *state)
{
	return command_kind(state) == REWRITE ||
		   (command_kind(state) == DROP && model_plant != DROP_LAPSES);
}

static uint8_t
command_table(const State *state)
{
	return (uint8_t) (1 << (setting->migration[state->command + 1] - '0'));
}

static void
tables_open(State *state)
{
	commit(state, 0, OPEN, 0);
	state->cut_off = 0;
}

static void
transaction_end(State *state)
{
	state->is_running = state->is_retry = state->waits = false;
	state->locks = 0;
	state->command = state->begin;
}

static void
transaction_commit(State *state)
{
	const Node *closer = &state->nodes[0];
	const char *fill = strchr(setting->migration + state->begin, FILL);

	commit(state, 0, MIGRATION, closer->closed);
	if (fill != NULL && fill < setting->migration + state->command)
	{
		state->fill = closer->applied[0];
		state->left_out |= state->cut_off;
	}
	state->cut_off = 0;
	state->begin = state->command + 2;
	state->has_ended = setting->migration[state->begin] == '\0';
	transaction_end(state);
}

static void
table_close(State *state)
{
	const Node *closer = &state->nodes[0];
	bool is_strict = command_is_strict(state);
	uint8_t table = command_table(state);
	uint8_t closed =
		is_strict && model_plant != PRECAUTION_COUNTS ? closer->strict : closer->closed;

	if (model_plant == LOCKS_FIRST)
		state->locks |= table;
	if ((closed & table) == 0)
		commit(state, 0, is_strict ? CLOSE : PRECAUTION, table);
	state->waits = true;
}

/* Run the command for whose table the transaction has waited. */
static void
command_run(State *state)
{
	uint8_t missing = missing_members(state) | state->cut_off;

	if (command_kind(state) == FILL)
		state->left_out = missing;
	if (command_kind(state) == DROP && model_plant != DROPS_ANYWAY &&
		((state->left_out | (state->fill == 0 ? state->cut_off : 0)) & missing) != 0)
	{
		tables_open(state);
		transaction_end(state);
		state->is_refused = state->has_ended = true;
		return;
	}
	state->locks |= command_table(state);
	state->command += 2;
	state->waits = false;
}

/*
 * The events. Each returns false if it cannot happen now on node n. i is a table or an origin.
 */

static bool
fault_take(State *state, Faults kind)
{
	return kind == setting->kind && state->faults++ < setting->faults;
}

static bool
row_write(State *state, int n, int i)
{
	if (n == 0 || i >= setting->tables ||
		(state->has_ended && state->nodes[n].applied[0] == state->nodes[0].applied[0]) ||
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

/* The next step of the migration: it begins a transaction, closes a table, alters it, or commits.
 */
static bool
migrate(State *state, int n, int i)
{
	if (n != 0 || i != 0 || state->has_ended)
		return false;
	if (!state->is_running)
	{
		state->is_running = true;
		state->is_retry = state->nodes[0].closed != 0;
		return !state->is_retry || is_drained(state) || model_plant == RETRY_HURRIES;
	}
	if (command_kind(state) == COMMIT)
		transaction_commit(state);
	else if (!state->waits)
		table_close(state);
	else if (is_drained(state))
		command_run(state);
	else
		return false;
	return true;
}

static bool
lock(State *state, int n, int i)
{
	if (n != 0 || i >= setting->tables || !state->is_running || state->waits ||
		(state->locks >> i & 1) != 0)
		return false;
	state->locks |= (uint8_t) (1 << i);
	state->has_other_locks = true;
	return true;
}

/* The transaction sees that it blocks a row of member i, or that this member is cut off. */
static bool
give_way(State *state, int n, int i)
{
	if (n != 0 || !state->waits || is_drained(state))
		return false;
	if (!command_is_strict(state))
	{
		bool has_reason = is_blocked(state, i) || (state->cut_off >> i & 1) != 0;

		command_run(state);
		return has_reason && model_plant != PRECAUTION_INSISTS;
	}
	if (!is_blocked(state, i))
		return false;
	if (state->is_retry && model_plant != NEVER_ALL)
		commit(state, 0, CLOSE, (1 << setting->tables) - 1);
	if (model_plant == NOT_KEPT)
		tables_open(state);
	transaction_end(state);
	state->failures++;
	return model_plant != NEVER_FAILS;
}

/* A precaution goes on without the members that are slow. */
static bool
leave_out(State *state, int n, int i)
{
	bool may_go_on =
		!command_is_strict(state) || (command_kind(state) == DROP && model_plant == DROPS_ANYWAY);

	if (n != 0 || i != 0 || !state->waits || is_drained(state) || !may_go_on ||
		!fault_take(state, OUTAGES))
		return false;
	command_run(state);
	return true;
}

static bool
precautions_end(Node *node)
{
	uint8_t remaining = model_plant == STRICT_LAPSES ? 0 : node->strict;

	if (node->closed == remaining || model_plant == NEVER_LAPSES)
		return false;
	node->closed = node->strict = remaining;
	node->enforced &= remaining;
	return true;
}

/* The line to a member is broken for a while. Both ends notice that. */
static bool
cut(State *state, int n, int i)
{
	if (n == 0 || i != 0 || state->is_dead || !fault_take(state, OUTAGES))
		return false;
	if (state->nodes[0].closed != 0 && model_plant != LAPSE_UNNOTICED)
		state->cut_off |= (uint8_t) (1 << n);
	state->is_cut_late |= state->fill != 0 && !state->has_ended;
	return precautions_end(&state->nodes[n]);
}

static bool
die(State *state, int n, int i)
{
	if (n != 0 || i != 0 || !state->is_running || !fault_take(state, OUTAGES))
		return false;
	transaction_end(state);
	state->is_dead = state->has_ended = true;
	return true;
}

static bool
lapse(State *state, int n, int i)
{
	return n != 0 && i == 0 && state->is_dead && precautions_end(&state->nodes[n]);
}

static bool
expire(State *state, int n, int i)
{
	if (n != 0 || i != 0 || state->nodes[0].closed == 0 || state->is_dead ||
		(state->is_running && model_plant != EXPIRES_IN_USE) || !fault_take(state, RESTARTS))
		return false;
	tables_open(state);
	state->failures = 0;
	return true;
}

/* With i = 1, the client of node 0 does not come back. That counts as the end of its migration. */
static bool
restart(State *state, int n, int i)
{
	Node *node = &state->nodes[n];

	if (i > (n == 0) || node->closed == 0 || state->is_dead || !fault_take(state, RESTARTS))
		return false;
	if (model_plant == MEMBER_FORGETS)
		node->enforced = 0;
	if (n != 0)
		return true;
	if (model_plant != STAYS_CLOSED)
		tables_open(state);
	transaction_end(state);
	state->failures = 0;
	state->has_ended = i == 1;
	return true;
}

static const struct
{
	const char *name;
	bool (*happens)(State *state, int n, int i);
	bool is_certain; /* it happens sooner or later */
} events[] = {
	{"write", row_write, false}, {"apply", apply, true},          {"confirm", confirm, true},
	{"migrate", migrate, true},  {"lock", lock, false},           {"give way", give_way, true},
	{"expire", expire, false},   {"restart", restart, false},     {"cut", cut, false},
	{"die", die, false},         {"leave out", leave_out, false}, {"lapse", lapse, true},
};

/*
 * Return whether the last transaction of the migration lacks a row of some tables whose node had
 * applied fewer than `seen` records of node 0.
 */
static bool
row_is_late(const State *state, uint8_t tables, uint8_t seen)
{
	const Node *closer = &state->nodes[0];
	const Record *last = &closer->log[closer->applied[0] - 1];

	for (int n = 1; n < setting->nodes; n++)
	{
		for (int r = last->deps[n]; r < state->nodes[n].applied[n]; r++)
		{
			const Record *row = &state->nodes[n].log[r];

			if (row->kind == ROW && (row->arg & tables) != 0 && row->deps[0] < seen)
				return true;
		}
	}
	return false;
}

/* Return the tables of the commands of one kind. */
static uint8_t
tables_of(char kind)
{
	uint8_t tables = 0;

	for (const char *at = setting->migration; (at = strchr(at, kind)) != NULL; at++)
		tables |= (uint8_t) (1 << (at[1] - '0'));
	return tables;
}

/* Return what is wrong in a state, or NULL. */
static const char *
fault_find(const State *state)
{
	const Node *closer = &state->nodes[0];
	uint8_t length = closer->applied[0];
	bool is_calm = state->faults == 0 && !state->has_other_locks;

	if (state->failures > MAX_FAILURES)
		return "the transaction fails again and again";
	if (is_calm && (state->failures > 0 || state->is_refused))
		return "a command fails without a reason";
	if (length == 0 || closer->log[length - 1].kind != MIGRATION)
		return NULL;
	if (row_is_late(state, tables_of(REWRITE), length))
		return "a row is lost";
	if (is_calm && row_is_late(state, closer->log[length - 1].arg, length))
		return "a row is late without a reason";
	/* that is the price of a lapse: no node knows in time that the member writes again */
	if (setting->migration[state->begin] == '\0' && !state->is_cut_late &&
		row_is_late(state, tables_of(DROP), state->fill))
		return "a late row empties the new column, and the old one is gone";
	return NULL;
}

static bool
has_ended_well(const State *state)
{
	for (int n = state->is_dead; n < setting->nodes; n++)
	{
		if (state->nodes[n].closed != (state->is_dead ? state->nodes[n].strict : 0))
			return false;
	}
	return state->has_ended;
}

static bool
explore(const State *state, int depth)
{
	bool is_end = true;

	if (!seen_is_new(state, sizeof *state))
		return true;
	if (fault_find(state) != NULL)
		return model_wrong(fault_find(state), depth);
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
	if (is_end && !has_ended_well(state))
		return model_wrong("a table stays closed, or the migration never ends", depth);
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
			printf("closed tables: %-12s %d nodes, %d writes, %d faults %9zu states: %s\n",
				   setting->migration, setting->nodes, setting->writes, setting->faults,
				   seen_count(), right ? "right" : "WRONG");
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
