/*
 * lock.c
 *	  The schema lock (src/core/p2p_lock.c), in every order of events.
 *
 * usage: lock [plants]
 *
 * Some nodes have transactions that change the schema. Each transaction opens a request, asks the
 * other nodes for their permission, and waits. Messages take any time. A transaction may give up
 * while it waits, and its messages still arrive. A node may restart and forget everything.
 *
 * In every state that can be reached:
 *
 *	  - no two nodes have the lock together;
 *	  - if nothing more can happen, all transactions have ended: nobody waits for ever.
 *
 * With `plants`, the program makes mistakes on purpose, one at a time, and must find each.
 *
 * Exit status: 0 if everything is right, 1 if not, with the events that led there.
 */
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "p2p_lock.h"

#include "model.h"
#include "seen.h"

#define MAX_NODES 3
#define MAX_TRANSACTIONS 4

typedef enum Plant
{
	NOTHING,
	PERMIT_ALWAYS,   /* a node gives its permission also while it has the lock */
	KEEP_PERMISSION, /* a node that gives its permission keeps that of the other */
	N_PLANTS
} Plant;

static const char *const plant_names[N_PLANTS] = {"nothing", "permit_always", "keep_permission"};

/* Where a transaction's question to one node is. */
typedef enum Asked
{
	NOT_ASKED,
	ON_THE_WAY,
	WAITING,  /* the other node has the request */
	ANSWERED, /* the permission is on the way back */
} Asked;

typedef enum Phase
{
	NEW,
	OPEN,
	ENTERED,
	ENDED
} Phase;

typedef struct Transaction
{
	Phase phase;
	int request; /* number at its own node */
	P2pStamp stamp;
	Asked asked[MAX_NODES];
	int heard[MAX_NODES]; /* number of the request at the other nodes */
} Transaction;

typedef struct State
{
	P2pLock locks[MAX_NODES];
	Transaction transactions[MAX_TRANSACTIONS];
	int restarts;
} State;

/* A group, and the node of each transaction. */
typedef struct Setting
{
	int nodes;
	int transactions;
	int home[MAX_TRANSACTIONS];
	int restarts; /* how many there may be */
} Setting;

static const Setting settings[] = {
	{2, 3, {0, 0, 1}, 0},
	{2, 3, {0, 0, 1}, 1},
	{3, 3, {0, 1, 2}, 0},
};

static const Setting *setting;

_Static_assert(sizeof(State) % 8 == 0, "the hash covers the whole state");

static bool explore(const State *state, int depth);

/* The number of a node among the members of another one. Its own is P2P_LOCK_SELF. */
static int
member_of(int node, int other)
{
	return other == node ? P2P_LOCK_SELF : other + 1;
}

static P2pId
id_of(int node)
{
	return (P2pId) {{(uint8_t) (node + 1)}};
}

/* Go on from the state after an event. */
static bool
then(const State *state, int depth, const char *event, int transaction, int node)
{
	model_event(depth, event, transaction, node);
	return explore(state, depth + 1);
}

static bool
may_enter(const State *state, const Transaction *t, int home)
{
	for (int node = 0; node < setting->nodes; node++)
		if (node != home && !state->locks[home].permitted[member_of(home, node)])
			return false;
	return p2p_lock_is_first(&state->locks[home], t->request);
}

/* The events of a transaction and one other node. Return whether all that follows is right. */
static bool
messages_explore(const State *state, int number, int node, int depth, bool *any)
{
	const Transaction *t = &state->transactions[number];
	int home = setting->home[number];
	int member = member_of(node, home);
	State next = *state;
	Transaction *after = &next.transactions[number];
	P2pLock *lock = &next.locks[node];
	P2pId id = id_of(home);

	switch (t->asked[node])
	{
		case NOT_ASKED:
			if (t->phase != OPEN || state->locks[home].permitted[member_of(home, node)])
				return true;
			after->asked[node] = ON_THE_WAY;
			*any = true;
			return then(&next, depth, "asks", number, node);
		case ON_THE_WAY:
			after->heard[node] = p2p_lock_hear(lock, member, &id, t->stamp, 1);
			after->asked[node] = WAITING;
			*any = true;
			return then(&next, depth, "is heard", number, node);
		case WAITING:
			if (model_plant != PERMIT_ALWAYS && !p2p_lock_may_permit(lock, t->heard[node]))
				return true;
			p2p_lock_permit(lock, t->heard[node]);
			if (model_plant == KEEP_PERMISSION)
				lock->permitted[member] = state->locks[node].permitted[member];
			after->heard[node] = 0;
			after->asked[node] = ANSWERED;
			*any = true;
			return then(&next, depth, "is permitted", number, node);
		case ANSWERED:
			/* the answer comes to the connection of this transaction, if it still waits */
			if (t->phase == OPEN || t->phase == ENTERED)
				next.locks[home].permitted[member_of(home, node)] = true;
			after->asked[node] = NOT_ASKED;
			*any = true;
			return then(&next, depth, "has the answer", number, node);
	}
	return true;
}

/* The events of a transaction at its own node. */
static bool
transaction_explore(const State *state, int number, int depth, bool *any)
{
	const Transaction *t = &state->transactions[number];
	int home = setting->home[number];
	P2pId id = id_of(home);
	State next = *state;
	Transaction *after = &next.transactions[number];

	if (t->phase == NEW)
	{
		after->request = p2p_lock_open(&next.locks[home], &id, 1);
		after->stamp = next.locks[home].requests[after->request].stamp;
		after->phase = OPEN;
		*any = true;
		return then(&next, depth, "opens", number, home);
	}
	if (t->phase == ENDED)
		return true;
	if (t->phase == ENTERED || may_enter(state, t, home))
	{
		*any = true;
		if (t->phase == OPEN)
		{
			next.locks[home].requests[t->request].entered = true;
			after->phase = ENTERED;
			if (!then(&next, depth, "enters", number, home))
				return false;
			next = *state;
		}
	}
	p2p_lock_close(&next.locks[home], t->request);
	after->phase = ENDED;
	after->request = 0;
	return then(&next, depth, t->phase == OPEN ? "gives up" : "ends", number, home);
}

/* A node restarts: its transactions have ended, and it forgets what it knew. */
static bool
restart_explore(const State *state, int node, int depth)
{
	State next = *state;

	next.restarts++;
	memset(&next.locks[node], 0, sizeof(P2pLock));
	for (int i = 0; i < setting->transactions; i++)
	{
		Transaction *t = &next.transactions[i];

		if (setting->home[i] == node && (t->phase == OPEN || t->phase == ENTERED))
			t->phase = ENDED;
		/* the connections to the node end */
		if (setting->home[i] != node && t->asked[node] != NOT_ASKED)
		{
			t->asked[node] = NOT_ASKED;
			t->heard[node] = 0;
		}
	}
	return then(&next, depth, "restarts", -1, node);
}

/* Try everything that can happen from here on. */
static bool
explore(const State *state, int depth)
{
	int holder = -1;
	bool any = false;
	bool all_ended = true;

	if (!seen_is_new(state, sizeof *state))
		return true;
	for (int i = 0; i < setting->transactions; i++)
	{
		all_ended &= state->transactions[i].phase == ENDED;
		if (state->transactions[i].phase != ENTERED)
			continue;
		if (holder >= 0 && holder != setting->home[i])
			return model_wrong("two nodes have the lock", depth);
		holder = setting->home[i];
	}
	for (int i = 0; i < setting->transactions; i++)
	{
		if (!transaction_explore(state, i, depth, &any))
			return false;
		for (int node = 0; node < setting->nodes; node++)
			if (node != setting->home[i] && !messages_explore(state, i, node, depth, &any))
				return false;
	}
	if (!any && !all_ended)
		return model_wrong("a transaction waits for ever", depth);
	for (int node = 0; state->restarts < setting->restarts && node < setting->nodes; node++)
		if (!restart_explore(state, node, depth))
			return false;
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
			printf("schema lock: %d nodes, %d transactions, %d restarts: %9zu states: %s\n",
				   setting->nodes, setting->transactions, setting->restarts, seen_count(),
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
