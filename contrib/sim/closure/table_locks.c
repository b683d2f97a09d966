/*
 * table_locks.c
 *	  Transactions of several nodes lock and write tables, in every order of events.
 *
 * usage: table_locks [plants]
 *
 * This models the queue of closures (src/pg/schema/closure/closures.c), the wait of LOCK TABLE
 * (lock.c), and the search for deadlocks (deadlock.c). Each node runs one transaction. A node can
 * crash and come back soon, or die.
 *
 *	  - Two transactions never have conflicting locks.
 *	  - A transaction that has a lock has all rows of the table that a living node has committed.
 *	  - A transaction fails only if it could deadlock on one server, too.
 *	  - When nothing can happen any more, all transactions have ended, and all tables are open.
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
#define MAX_RECORDS 10
#define MAX_CLOSURES (MAX_NODES * MAX_RECORDS)

typedef enum Plant
{
	NOTHING,
	CONFIRMS_ANY,     /* a member confirms although it knows an earlier closure */
	BESIDE_WRITER,    /* or although its transaction has written the table */
	OVERTAKES_ALL,    /* a closure also overtakes those that its node has confirmed */
	NEVER_OVERTAKES,  /* each closure is the last of the queue */
	SHARE_EXCLUDES,   /* two closures for SHARE mode conflict */
	RESTART_LEFT_OUT, /* a lock goes on without a member as soon as that is down */
	MEMBER_FORGETS,   /* after a restart, a member accepts writes to closed tables */
	AWAITS_THE_DEAD,  /* a lock needs all members */
	NEVER_LAPSES,     /* the closures of a dead node stay */
	NO_REPORTS,       /* a node knows only the waits that run through its own locks */
	ANY_WAIT_FAILS,   /* a chain of two waits counts as a deadlock */
	N_PLANTS
} Plant;

static const char *const plant_names[N_PLANTS] = {"nothing",          "confirms_any",
												  "beside_writer",    "overtakes_all",
												  "never_overtakes",  "share_excludes",
												  "restart_left_out", "member_forgets",
												  "awaits_the_dead",  "never_lapses",
												  "no_reports",       "any_wait_fails"};

/* The statements of a transaction. In its text, the number of a table follows each of them. */
#define EXCLUSIVE 'X'
#define SHARE 'S'
#define WRITE 'W'

typedef struct Setting
{
	const char *transactions[MAX_NODES]; /* by node; NULL: no such node */
	bool can_deadlock;
	int faults;
} Setting;

static const Setting settings[] = {
	{{"X0W0", "X0W0"}, false, 1},      {{"X0W0", "W0"}, false, 1},
	{{"W0X0", "X0W0"}, false, 1},      {{"S0X0", "X0W0"}, false, 0},
	{{"S0S1", "S1S0"}, false, 0},      {{"X0X1", "X1X0"}, true, 1},
	{{"W0X1", "W1X0"}, true, 1},       {{"S0W0", "S0W0"}, true, 0},
	{{"S0X0", "S0X0"}, true, 0},       {{"X0X1", "W1W0"}, true, 0},
	{{"X0W0", "S0", "W0"}, false, 1},  {{"X0", "W1W0", "X1"}, false, 0},
	{{"X0W1", "X1", "W1W0"}, true, 0},
};

typedef enum Kind
{
	CLOSE,   /* a: the table, b: the serial */
	SHARED,  /* the same, for SHARE mode */
	CONFIRM, /* a: the closing node, b: the position of the closure in its log */
	ROWS,    /* a: their tables, as bits */
	OPEN     /* all closures of the transaction */
} Kind;

typedef struct Record
{
	uint8_t kind;
	uint8_t a;
	uint8_t b;
} Record;

typedef enum Life
{
	UP,
	DOWN,
	DEAD
} Life;

typedef struct Node
{
	Record log[MAX_RECORDS];
	uint8_t applied[MAX_NODES]; /* its own entry is the length of its log */
	uint8_t life;
	bool has_restarted;
	/* its transaction */
	uint8_t next; /* position of the next statement */
	bool waits;   /* for the confirmations of that statement */
	bool has_ended;
	uint8_t written; /* tables, as bits */
	uint8_t shared;
	uint8_t exclusive;
} Node;

typedef struct State
{
	_Alignas(8) Node nodes[MAX_NODES];
	uint8_t faults;
	bool has_victim;
} State;

/* A closure in the list of a node. */
typedef struct Closure
{
	int node;
	int position;
	Record record;
} Closure;

typedef struct List
{
	int n;
	Closure at[MAX_CLOSURES];
} List;

static const Setting *setting;
static int nnodes;

static void
commit(State *state, int n, Kind kind, int a, int b)
{
	Node *node = &state->nodes[n];

	if (node->applied[n] == MAX_RECORDS)
		abort();
	node->log[node->applied[n]++] = (Record) {(uint8_t) kind, (uint8_t) a, (uint8_t) b};
}

/* Return whether node n has applied such a record of an origin. */
static bool
knows(const State *state, int n, int origin, Record record)
{
	for (int r = 0; r < state->nodes[n].applied[origin]; r++)
	{
		if (memcmp(&state->nodes[origin].log[r], &record, sizeof record) == 0)
			return true;
	}
	return false;
}

static List
closures_of(const State *state, int n)
{
	List list = {0};

	for (int origin = 0; origin < nnodes; origin++)
	{
		if (knows(state, n, origin, (Record) {.kind = OPEN}) ||
			(state->nodes[origin].life == DEAD && model_plant != NEVER_LAPSES))
			continue;
		for (int r = 0; r < state->nodes[n].applied[origin]; r++)
		{
			if (state->nodes[origin].log[r].kind <= SHARED)
				list.at[list.n++] = (Closure) {origin, r, state->nodes[origin].log[r]};
		}
	}
	return list;
}

/* Return whether node n knows that a member has confirmed a closure. */
static bool
is_confirmed(const State *state, int n, int member, const Closure *closure)
{
	return knows(state, n, member,
				 (Record) {CONFIRM, (uint8_t) closure->node, (uint8_t) closure->position});
}

static bool
conflict(const Closure *a, const Closure *b)
{
	return a->node != b->node && a->record.a == b->record.a &&
		   (a->record.kind == CLOSE || b->record.kind == CLOSE || model_plant == SHARE_EXCLUDES);
}

/* Return the nodes whose closures are before this one in the queue, as bits. */
static unsigned
earlier_nodes(const List *list, const Closure *closure)
{
	unsigned nodes = 0;

	for (const Closure *other = list->at; other < list->at + list->n; other++)
	{
		if (conflict(closure, other) &&
			(other->record.b != closure->record.b ? other->record.b < closure->record.b
												  : other->node < closure->node))
			nodes |= 1u << other->node;
	}
	return nodes;
}

/* Return the nodes for which the writers of a table wait on node n, as bits. */
static unsigned
closing_nodes(const State *state, int n, int table)
{
	List list = closures_of(state, n);
	unsigned nodes = 0;

	for (const Closure *closure = list.at; closure < list.at + list.n; closure++)
	{
		if (closure->record.a == table && is_confirmed(state, n, n, closure) &&
			!(model_plant == MEMBER_FORGETS && state->nodes[n].has_restarted))
			nodes |= 1u << closure->node;
	}
	return nodes;
}

static char
statement_kind(const State *state, int n)
{
	return setting->transactions[n][state->nodes[n].next];
}

static int
statement_table(const State *state, int n)
{
	return setting->transactions[n][state->nodes[n].next + 1] - '0';
}

static void
closure_send(State *state, int n)
{
	const Node *node = &state->nodes[n];
	int table = statement_table(state, n);
	Closure own = {n, 0, {statement_kind(state, n) == SHARE ? SHARED : CLOSE, (uint8_t) table, 0}};
	bool overtakes =
		((node->written | node->shared) >> table & 1) && model_plant != NEVER_OVERTAKES;
	List list = closures_of(state, n);
	int last = 0;

	for (const Closure *other = list.at; other < list.at + list.n; other++)
	{
		bool counts = !overtakes || (conflict(&own, other) && is_confirmed(state, n, n, other) &&
									 model_plant != OVERTAKES_ALL);

		if (counts && other->record.b > last)
			last = other->record.b;
	}
	commit(state, n, own.record.kind, table, last + (overtakes ? 1 : 2));
}

static bool
is_granted(const State *state, int n)
{
	List list = closures_of(state, n);

	for (const Closure *closure = list.at; closure < list.at + list.n; closure++)
	{
		for (int member = 0; member < nnodes && closure->node == n; member++)
		{
			/* NOLINTNEXTLINE(clang-analyzer-security.ArrayBound): nnodes is at most MAX_NODES */
			Life life = state->nodes[member].life;
			bool is_awaited = life == DEAD ? model_plant == AWAITS_THE_DEAD
										   : life == UP || model_plant != RESTART_LEFT_OUT;

			if (member != n && is_awaited && !is_confirmed(state, n, member, closure))
				return false;
		}
		if (closure->node == n && earlier_nodes(&list, closure) != 0)
			return false;
	}
	return true;
}

static void
transaction_end(State *state, int n)
{
	Node *node = &state->nodes[n];

	node->has_ended = true;
	node->waits = false;
	node->next = node->written = node->shared = node->exclusive = 0;
}

/*
 * The events. Each returns false if it cannot happen now on node n. i is another node.
 */

static bool
run(State *state, int n, int i)
{
	Node *node = &state->nodes[n];
	char kind = statement_kind(state, n);

	if (i != n || node->has_ended)
		return false;
	if (kind == '\0')
	{
		if (node->written != 0)
			commit(state, n, ROWS, node->written, 0);
		transaction_end(state, n);
		return true;
	}
	if (kind != WRITE && !node->waits)
	{
		closure_send(state, n);
		return node->waits = true;
	}
	if (kind == WRITE ? closing_nodes(state, n, statement_table(state, n)) != 0
					  : !is_granted(state, n))
		return false;
	*(kind == WRITE   ? &node->written
	  : kind == SHARE ? &node->shared
					  : &node->exclusive) |= (uint8_t) (1 << statement_table(state, n));
	node->waits = false;
	node->next += 2;
	return true;
}

/* Gossip opens the tables of a transaction that has ended. */
static bool
tables_open(State *state, int n, int i)
{
	List list = closures_of(state, n);

	for (int c = 0; c < list.n && i == n && state->nodes[n].has_ended; c++)
	{
		if (list.at[c].node != n)
			continue;
		commit(state, n, OPEN, 0, 0);
		return true;
	}
	return false;
}

static bool
apply(State *state, int n, int i)
{
	if (state->nodes[i].life != UP || state->nodes[n].applied[i] == state->nodes[i].applied[i])
		return false;
	state->nodes[n].applied[i]++;
	return true;
}

/* Return whether the transaction of node n keeps the gate out of a table. */
static bool
blocks_gate(const State *state, int n, int table)
{
	return (state->nodes[n].written | state->nodes[n].exclusive) >> table & 1;
}

static bool
confirm(State *state, int n, int i)
{
	List list = closures_of(state, n);

	for (const Closure *closure = list.at; closure < list.at + list.n && i != n; closure++)
	{
		if (closure->node != i || is_confirmed(state, n, n, closure) ||
			(earlier_nodes(&list, closure) != 0 && model_plant != CONFIRMS_ANY) ||
			(blocks_gate(state, n, closure->record.a) && model_plant != BESIDE_WRITER))
			continue;
		commit(state, n, CONFIRM, i, closure->position);
		return true;
	}
	return false;
}

/* Return the owners for which the session of node n waits: itself, or those at whose gate it is. */
static unsigned
session_awaits(const State *state, int n)
{
	if (state->nodes[n].waits)
		return 1u << n;
	return !state->nodes[n].has_ended && statement_kind(state, n) == WRITE
			   ? closing_nodes(state, n, statement_table(state, n))
			   : 0;
}

/* Add the edges that run through the locks of node n. edges[x] has the owners that x waits for. */
static void
edges_add(const State *state, int n, unsigned *edges)
{
	List list = closures_of(state, n);

	for (const Closure *closure = list.at; closure < list.at + list.n; closure++)
	{
		if (closure->node == n)
			edges[n] |= session_awaits(state, n) & ~(1u << n);
		else if (!is_confirmed(state, n, n, closure) && earlier_nodes(&list, closure) == 0 &&
				 blocks_gate(state, n, closure->record.a))
			edges[closure->node] |= session_awaits(state, n);
	}
}

/* Node n finds that its session is in a cycle, and has to fail. The greater node is the younger. */
static bool
deadlock(State *state, int n, int i)
{
	List list = closures_of(state, n);
	unsigned edges[MAX_NODES] = {0};
	unsigned reached = 0;
	bool is_victim = false;

	if (i != n || state->nodes[n].has_ended)
		return false;
	edges_add(state, n, edges);
	for (int owner = 0; owner < nnodes; owner++)
		is_victim |= model_plant == ANY_WAIT_FAILS ? owner != n && edges[owner] != 0
												   : edges[owner] >> owner & 1;
	for (int member = 0; member < nnodes && model_plant != NO_REPORTS; member++)
	{
		/* NOLINTNEXTLINE(clang-analyzer-security.ArrayBound): nnodes is at most MAX_NODES */
		if (state->nodes[member].life == UP)
			edges_add(state, member, edges);
	}
	for (const Closure *closure = list.at; closure < list.at + list.n; closure++)
	{
		/* the cycle must last, so a closure whose "open" is on its way does not count */
		if (!state->nodes[closure->node].has_ended)
			edges[closure->node] |= earlier_nodes(&list, closure);
	}
	for (int step = 0; step < nnodes; step++)
	{
		for (int owner = 0; owner <= n; owner++)
			reached |= owner == n || (reached >> owner & 1) ? edges[owner] : 0;
	}
	if (!is_victim && !(reached >> n & 1))
		return false;
	transaction_end(state, n);
	return state->has_victim = true;
}

static bool
crash(State *state, int n, int i)
{
	if (i > 1 || state->faults++ == setting->faults)
		return false;
	state->nodes[n].life = i == 0 ? DOWN : DEAD;
	if (i == 1 || state->nodes[n].next > 0 || state->nodes[n].waits)
		transaction_end(state, n);
	return true;
}

static bool
restart(State *state, int n, int i)
{
	state->nodes[n].life = UP;
	state->nodes[n].has_restarted = model_plant == MEMBER_FORGETS;
	return i == n;
}

static const struct
{
	const char *name;
	bool (*happens)(State *state, int n, int i);
	Life needs;
	bool is_certain; /* it happens sooner or later */
} events[] = {
	{"run", run, UP, true},           {"open", tables_open, UP, true},  {"apply", apply, UP, true},
	{"confirm", confirm, UP, true},   {"deadlock", deadlock, UP, true}, {"crash", crash, UP, false},
	{"restart", restart, DOWN, true},
};

/* Return what is wrong in a state, or NULL. */
static const char *
fault_find(const State *state)
{
	if (state->has_victim && !setting->can_deadlock)
		return "a transaction fails without a reason";
	for (int n = 0; n < nnodes; n++)
	{
		const Node *node = &state->nodes[n];

		for (int m = 0; m < nnodes; m++)
		{
			const Node *other = &state->nodes[m];

			if (m == n || other->life == DEAD)
				continue;
			if ((node->exclusive & (other->exclusive | other->shared)) != 0 ||
				((node->exclusive | node->shared) & other->written) != 0)
				return "two transactions have conflicting locks";
			for (int r = node->applied[m]; r < other->applied[m]; r++)
			{
				if (other->log[r].kind == ROWS &&
					(other->log[r].a & (node->exclusive | node->shared)))
					return "a transaction has a lock, and lacks a row";
			}
		}
	}
	return NULL;
}

static bool
has_ended_well(const State *state)
{
	for (int n = 0; n < nnodes; n++)
	{
		if (state->nodes[n].life != DEAD &&
			(!state->nodes[n].has_ended || closures_of(state, n).n > 0))
			return false;
	}
	return true;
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
		for (int k = 0; k < nnodes * nnodes; k++)
		{
			State next = *state;

			if (state->nodes[k / nnodes].life != events[e].needs ||
				!events[e].happens(&next, k / nnodes, k % nnodes))
				continue;
			is_end &= !events[e].is_certain;
			model_event(depth, events[e].name, k % nnodes, k / nnodes);
			if (!explore(&next, depth + 1))
				return false;
		}
	}
	if (is_end && !has_ended_well(state))
		return model_wrong("a transaction waits for ever, or a table stays closed", depth);
	return true;
}

static bool
all_right(void)
{
	for (size_t i = 0; i < sizeof settings / sizeof settings[0]; i++)
	{
		const char *const *texts = settings[i].transactions;
		State start;
		bool right;

		setting = &settings[i];
		nnodes = texts[2] != NULL ? 3 : 2;
		memset(&start, 0, sizeof start);
		seen_clear();
		right = explore(&start, 0);
		if (model_plant == NOTHING)
			printf("locked tables: %-4s %-4s %-4s, %d faults %9zu states: %s\n", texts[0], texts[1],
				   nnodes == 3 ? texts[2] : "", setting->faults, seen_count(),
				   right ? "right" : "WRONG");
		if (!right)
			return false;
	}
	return true;
}

int
main(int argc, char **argv)
{
	static const Model model = {plant_names, N_PLANTS, {"other node", "node"}, all_right};

	return model_main(&model, argc, argv);
}
