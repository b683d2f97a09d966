/*
 * await.c
 *	  Commits that wait until other nodes show their changes (src/core/p2p_awaited.c), in every
 *	  order of events.
 *
 * usage: await [plants]
 *
 * Transactions take locks on rows, one after the other, and commit. A commit waits until every
 * other node has acknowledged it, and keeps its locks until then. Capture publishes one or several
 * commits as a batch. The other nodes apply its transactions, when nobody there has a lock on their
 * rows, and everything that they depend on is applied.
 *
 * In every state that can be reached:
 *
 *	  - if nothing more can happen, all commits have returned, and everything is applied: nobody
 *		waits for ever;
 *	  - a commit that has returned is applied on every other node, or a waiting commit with a
 *		greater stamp held it up there.
 *
 * With `plants`, the program makes mistakes on purpose, one at a time, and must find each.
 *
 * Exit status: 0 if everything is right, 1 if not, with the events that led there.
 */
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "p2p_awaited.h"

#include "model.h"
#include "seen.h"

#define MAX_NODES 3
#define MAX_TRANSACTIONS 4
#define MAX_LOCKS 2

typedef enum Plant
{
	NOTHING,
	NEVER_YIELD,  /* a node acknowledges only what it has applied */
	YIELD_TO_ALL, /* it also yields to waiting commits with a lesser stamp */
	/* it yields only to a commit that has written the row, and not only locked it */
	YIELD_TO_WRITERS,
	/* it does not yield if a client has the lock, which itself waits for a commit */
	YIELD_TO_BLOCKER,
	YIELD_ONE, /* it acknowledges early only the transaction that is held up, not those after it */
	STAMP_OF_EACH, /* it compares the stamps of transactions, and not of batches */
	N_PLANTS
} Plant;

static const char *const plant_names[N_PLANTS] = {"nothing",          "never_yield",
												  "yield_to_all",     "yield_to_writers",
												  "yield_to_blocker", "yield_one",
												  "stamp_of_each"};

typedef enum Phase
{
	RUNNING,
	COMMITTED, /* in the WAL */
	CAPTURED,
	RETURNED
} Phase;

typedef struct Transaction
{
	uint8_t phase;
	uint8_t locks; /* number of locks that it has taken */
	uint8_t stamp;
	uint8_t batch_stamp;
	uint8_t seq;
	uint8_t begin;   /* WAL position before its commit record */
	uint8_t applied; /* bit n: node n shows it */
	uint8_t deps;    /* bit t: its node had applied transaction t */
	uint8_t unused[8];
} Transaction;

typedef struct State
{
	Transaction transactions[MAX_TRANSACTIONS];
	P2pAwaited awaited[MAX_NODES];
	uint8_t clock;
	uint8_t wal[MAX_NODES];
	uint8_t unused[4];
} State;

/* A lock of a row. Only those that write it are applied elsewhere. */
typedef struct Lock
{
	int row;
	bool writes;
} Lock;

/* What each transaction does, and where. row -1: no further lock. */
typedef struct Plan
{
	int home;
	Lock locks[MAX_LOCKS];
} Plan;

typedef struct Setting
{
	const char *name;
	int nodes;
	int transactions;
	Plan plans[MAX_TRANSACTIONS];
} Setting;

#define NO_LOCK {-1, false}

static const Setting settings[] = {
	{"two nodes, one row", 2, 2, {{0, {{0, true}, NO_LOCK}}, {1, {{0, true}, NO_LOCK}}}},
	{"two nodes, two rows, four commits",
	 2,
	 4,
	 {{0, {{0, true}, NO_LOCK}},
	  {0, {{1, true}, NO_LOCK}},
	  {1, {{0, true}, NO_LOCK}},
	  {1, {{1, true}, NO_LOCK}}}},
	{"two nodes, each only locks one row",
	 2,
	 2,
	 {{0, {{0, true}, {1, false}}}, {1, {{0, false}, {1, true}}}}},
	{"two nodes, a client waits in between",
	 2,
	 3,
	 {{0, {{0, true}, {1, true}}}, {1, {{1, true}, NO_LOCK}}, {1, {{0, true}, {1, true}}}}},
	{"three nodes, one row",
	 3,
	 3,
	 {{0, {{0, true}, NO_LOCK}}, {1, {{0, true}, NO_LOCK}}, {2, {{0, true}, NO_LOCK}}}},
	{"three nodes in a circle",
	 3,
	 3,
	 {{0, {{0, true}, {1, true}}}, {1, {{1, true}, {2, true}}}, {2, {{2, true}, {0, true}}}}},
	{"three nodes, two rows, four commits",
	 3,
	 4,
	 {{0, {{0, true}, NO_LOCK}},
	  {0, {{1, true}, NO_LOCK}},
	  {1, {{0, true}, NO_LOCK}},
	  {2, {{1, true}, NO_LOCK}}}},
};

static const Setting *setting;

_Static_assert(sizeof(State) % 8 == 0, "the hash covers the whole state");

static bool explore(const State *state, int depth);

/* Go on from the state after an event. */
static bool
then(const State *state, int depth, const char *event, int transaction, int node)
{
	model_event(depth, event, transaction, node);
	return explore(state, depth + 1);
}

static int
locks_of(int t)
{
	int n = 0;

	while (n < MAX_LOCKS && setting->plans[t].locks[n].row >= 0)
		n++;
	return n;
}

/* Return the transaction of this node that has the lock of a row, or -1. */
static int
lock_owner(const State *state, int node, int row)
{
	for (int t = 0; t < setting->transactions; t++)
	{
		if (setting->plans[t].home != node || state->transactions[t].phase == RETURNED)
			continue;
		for (int i = 0; i < state->transactions[t].locks; i++)
			if (setting->plans[t].locks[i].row == row)
				return t;
	}
	return -1;
}

static bool
owner_writes(int t, int row)
{
	for (int i = 0; i < MAX_LOCKS; i++)
		if (setting->plans[t].locks[i].row == row)
			return setting->plans[t].locks[i].writes;
	return false;
}

/*
 * Return the waiting commit that ends the chain of those that wait for a lock of this row, or -1.
 */
static int
chain_end(const State *state, int node, int row)
{
	int t = lock_owner(state, node, row);

	if (t >= 0 && model_plant == YIELD_TO_WRITERS && !owner_writes(t, row))
		return -1;
	/* a client holds at most MAX_LOCKS locks, and waits for one more */
	for (int i = 0; i < MAX_TRANSACTIONS && t >= 0 && state->transactions[t].phase == RUNNING; i++)
	{
		const Transaction *client = &state->transactions[t];

		if (model_plant == YIELD_TO_BLOCKER || client->locks == locks_of(t))
			return -1;
		t = lock_owner(state, node, setting->plans[t].locks[client->locks].row);
	}
	return t >= 0 && state->transactions[t].phase == CAPTURED ? t : -1;
}

/* Return whether node can apply a transaction next, apart from locks. */
static bool
is_next(const State *state, int node, int t)
{
	const Transaction *transaction = &state->transactions[t];

	if (transaction->phase < CAPTURED || setting->plans[t].home == node ||
		(transaction->applied & 1 << node))
		return false;
	for (int other = 0; other < setting->transactions; other++)
	{
		bool before = (transaction->deps & 1 << other) ||
					  (setting->plans[other].home == setting->plans[t].home &&
					   state->transactions[other].phase >= CAPTURED &&
					   state->transactions[other].seq < transaction->seq);

		if (before && setting->plans[other].home != node &&
			!(state->transactions[other].applied & 1 << node))
			return false;
	}
	return true;
}

/* Return the first row of a transaction that a node cannot write now, or -1. */
static int
blocked_row(const State *state, int node, int t)
{
	for (int i = 0; i < locks_of(t); i++)
	{
		const Lock *lock = &setting->plans[t].locks[i];

		if (lock->writes && lock_owner(state, node, lock->row) >= 0)
			return lock->row;
	}
	return -1;
}

/*
 * Return the stamp of the least waiting commit of a node that holds up a transaction there, or 0.
 */
static P2pStamp
least_blocker(const State *state, int node)
{
	P2pStamp least = 0;

	for (int t = 0; t < setting->transactions; t++)
	{
		int row = is_next(state, node, t) ? blocked_row(state, node, t) : -1;
		int w = row >= 0 ? chain_end(state, node, row) : -1;
		P2pStamp stamp;

		if (w < 0)
			continue;
		stamp = model_plant == STAMP_OF_EACH
					? state->transactions[w].stamp
					: p2p_awaited_stamp(&state->awaited[node], state->transactions[w].begin + 1);
		if (least == 0 || stamp < least)
			least = stamp;
	}
	return least;
}

/* Return the stamp to which a node yields, or 0. */
static P2pStamp
yields_to(const State *state, int node)
{
	P2pStamp stamp = least_blocker(state, node);

	if (model_plant == NEVER_YIELD)
		return 0;
	return model_plant == YIELD_TO_ALL && stamp != 0 ? INT64_MAX : stamp;
}

/* Return the seq of the last transaction of home that a node has applied. */
static uint64_t
applied_seq(const State *state, int node, int home)
{
	uint64_t seq = 0;

	for (int t = 0; t < setting->transactions; t++)
		if (setting->plans[t].home == home && (state->transactions[t].applied & 1 << node) &&
			state->transactions[t].seq > seq)
			seq = state->transactions[t].seq;
	return seq;
}

/* Return the last transaction of home that a node acknowledges. */
static uint64_t
acked_seq(const State *state, int node, int home)
{
	const P2pAwaited *awaited = &state->awaited[home];
	uint64_t applied = applied_seq(state, node, home);
	uint64_t yielded = p2p_awaited_yielded(awaited, yields_to(state, node), awaited->last_seq);

	if (model_plant == YIELD_ONE && yielded > applied + 1)
		yielded = applied + 1;
	return yielded > applied ? yielded : applied;
}

/* Return the WAL position up to which a node has published its commits. */
static uint64_t
captured_position(const State *state, int node)
{
	uint64_t position = (uint64_t) state->wal[node] + 1;

	for (int t = 0; t < setting->transactions; t++)
		if (setting->plans[t].home == node && state->transactions[t].phase == COMMITTED &&
			state->transactions[t].begin < position)
			position = state->transactions[t].begin;
	return position;
}

/* Return whether the commit of a transaction can return now. */
static bool
is_acknowledged(const State *state, int t)
{
	int home = setting->plans[t].home;
	uint64_t seqs[MAX_NODES];
	uint32_t n = 0;

	for (int node = 0; node < setting->nodes; node++)
		if (node != home)
			seqs[n++] = acked_seq(state, node, home);
	return p2p_awaited_position(&state->awaited[home], p2p_awaited_quorum(seqs, n, n),
								captured_position(state, home)) > state->transactions[t].begin;
}

/* Publish the first n commits of a node that are not captured yet, as one batch. */
static bool
capture_explore(const State *state, int node, int n, int depth, bool *any)
{
	State next = *state;
	uint64_t begin = 0;
	int last = -1;

	for (int i = 0; i < n; i++)
	{
		int t = -1;

		for (int other = 0; other < setting->transactions; other++)
			if (setting->plans[other].home == node && next.transactions[other].phase == COMMITTED &&
				(t < 0 || next.transactions[other].begin < next.transactions[t].begin))
				t = other;
		if (t < 0)
			return true;
		next.transactions[t].phase = CAPTURED;
		next.transactions[t].seq = (uint8_t) (state->awaited[node].last_seq + (uint64_t) i + 1);
		if (begin == 0)
			begin = next.transactions[t].begin;
		last = t;
	}
	p2p_awaited_add(&next.awaited[node], next.transactions[last].seq, next.transactions[last].stamp,
					begin);
	*any = true;
	return then(&next, depth, n == 1 ? "is published" : "is published with those before it", last,
				node);
}

/* The events of a transaction at its own node. */
static bool
home_explore(const State *state, int t, int depth, bool *any)
{
	const Transaction *transaction = &state->transactions[t];
	int home = setting->plans[t].home;
	State next = *state;
	Transaction *after = &next.transactions[t];

	if (transaction->phase == RUNNING && transaction->locks < locks_of(t))
	{
		if (lock_owner(state, home, setting->plans[t].locks[transaction->locks].row) >= 0)
			return true;
		after->locks++;
		*any = true;
		return then(&next, depth, "locks a row", t, home);
	}
	if (transaction->phase == RUNNING)
	{
		after->phase = COMMITTED;
		after->stamp = ++next.clock;
		after->begin = ++next.wal[home];
		for (int other = 0; other < setting->transactions; other++)
			if (state->transactions[other].applied & 1 << home)
				after->deps |= (uint8_t) (1 << other);
		*any = true;
		return then(&next, depth, "commits", t, home);
	}
	if (transaction->phase != CAPTURED || !is_acknowledged(state, t))
		return true;
	after->phase = RETURNED;
	for (int node = 0; node < setting->nodes; node++)
		if (node != home && !(transaction->applied & 1 << node) &&
			least_blocker(state, node) < transaction->stamp)
			return model_wrong("a commit returns too early", depth);
	*any = true;
	return then(&next, depth, "returns", t, home);
}

/* Another node applies a transaction. */
static bool
apply_explore(const State *state, int node, int t, int depth, bool *any)
{
	State next = *state;

	if (!is_next(state, node, t) || blocked_row(state, node, t) >= 0)
		return true;
	next.transactions[t].applied |= (uint8_t) (1 << node);
	*any = true;
	return then(&next, depth, "is applied", t, node);
}

/* Try everything that can happen from here on. */
static bool
explore(const State *state, int depth)
{
	bool any = false;
	bool all_returned = true;

	if (!seen_is_new(state, sizeof *state))
		return true;
	for (int t = 0; t < setting->transactions; t++)
	{
		all_returned &= state->transactions[t].phase == RETURNED;
		if (!home_explore(state, t, depth, &any))
			return false;
		for (int node = 0; node < setting->nodes; node++)
			if (!apply_explore(state, node, t, depth, &any))
				return false;
	}
	for (int node = 0; node < setting->nodes; node++)
		for (int n = 1; n <= setting->transactions; n++)
			if (!capture_explore(state, node, n, depth, &any))
				return false;
	if (!any && !all_returned)
		return model_wrong("a commit waits for ever", depth);
	return true;
}

static bool
all_right(void)
{
	for (size_t i = 0; i < sizeof settings / sizeof settings[0]; i++)
	{
		static const State start;
		bool right;

		setting = &settings[i];
		seen_clear();
		right = explore(&start, 0);
		if (model_plant == NOTHING)
			printf("waiting commits: %-37s %9zu states: %s\n", setting->name, seen_count(),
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
