/*
 * fetch.c
 *	  Clients of a node without a replica change one row (src/pg/placement/key_lock.c and order.c),
 *	  in every order of events.
 *
 * usage: fetch [plants]
 *
 * Two clients of the node each add their own bit to the row. So does a client of the holder, whose
 * clock is ahead. Changes reach the other node at any later time, and the greater stamp wins on the
 * holder.
 *
 * A client reads the commits of its node that were visible when it asked. In the end, the row has
 * the bits of both clients of the node, unless a write of the holder has won that had not seen
 * them. A write never loses to one that it has read. And a bit is missing only if a conflict was
 * reported.
 *
 * The holder can be lost once, before its change has reached any other node, and can come back.
 * Meanwhile a second holder answers, which has only the changes of the node. No client waits for
 * the lost holder. A transaction that has read its change fails, and the client begins a new one.
 *
 * With `plants`, the program makes mistakes on purpose, one at a time, and must find each.
 *
 * Exit status: 0 if everything is right, 1 if not, with the events that led there.
 */
#include <stdint.h>
#include <stdio.h>

#include "model.h"
#include "seen.h"

#define CLIENTS 2
#define HOLDER_BIT (1 << CLIENTS)
#define ALL_BITS (2 * HOLDER_BIT - 1)
/* The holder's clock is ahead by this. */
#define AHEAD 10

typedef enum Plant
{
	NOTHING,
	NO_LOCK,       /* clients do not wait for each other */
	NO_DEMAND,     /* the holder answers before it has applied the node's commits */
	NO_REFETCH,    /* the row of the scan counts after the lock */
	NO_COMMITTING, /* only the LSN of a complete commit is looked at */
	NO_AWAIT,      /* a client commits before its node has applied what it has read */
	NO_OLD_ROW,    /* the holder compares only versions */
	KEEPS_DEBT,    /* a session goes on demanding what a lost holder has shown */
	FORGETS_OWN,   /* a transaction no longer waits for what a lost holder has shown to it */
	N_PLANTS
} Plant;

static const char *const plant_names[N_PLANTS] = {"nothing",    "no_lock",       "no_demand",
												  "no_refetch", "no_committing", "no_await",
												  "no_old_row", "keeps_debt",    "forgets_own"};

typedef enum Phase
{
	BEGINS,
	ASKS, /* waits for an answer */
	SCANNED,
	LOCKED,
	ASKS_AGAIN,
	HAS_NEWEST,
	COMMITTING, /* has raised the counter of its bucket */
	VISIBLE,    /* has its commit record, and others pass its lock */
	DONE
} Phase;

typedef struct Client
{
	uint8_t phase;
	uint8_t demanded; /* number of the node's commits that the answer includes */
	uint8_t read;     /* the bits of the row */
	uint8_t owes;     /* its session has read the holder's change */
} Client;

typedef enum Holder
{
	RUNS,
	IS_LOST,
	IS_BACK
} Holder;

typedef struct Change
{
	uint8_t old;
	uint8_t bits;
	uint8_t stamp;
	uint8_t saw_holder; /* the holder's change is in its past */
} Change;

typedef struct State
{
	Client clients[CLIENTS];
	Change log[CLIENTS];
	uint8_t commits; /* in the log */
	uint8_t marked;  /* how many of them the bucket tells */
	uint8_t floor;   /* no later stamp of the node is less */

	uint8_t row; /* on the holder */
	uint8_t stamp;
	uint8_t applied;      /* of the node's commits */
	uint8_t holder_stamp; /* of its own change; 0: not made yet */
	uint8_t passed;       /* the node has passed over that change */
	uint8_t conflict;
	uint8_t holder; /* Holder */
	uint8_t unused[6];
} State;

_Static_assert(sizeof(State) % 8 == 0, "the hash covers the whole state");

static bool explore(State state, int depth);

static bool
any_in(const State *state, Phase first, Phase last)
{
	for (int c = 0; c < CLIENTS; c++)
	{
		if (state->clients[c].phase >= first && state->clients[c].phase <= last)
			return true;
	}
	return false;
}

/*
 * Return how many commits a request must demand. One that is under way needs a barrier, which
 * covers all.
 */
static uint8_t
needed(const State *state)
{
	return model_plant != NO_COMMITTING && any_in(state, COMMITTING, VISIBLE) ? state->commits
																			  : state->marked;
}

/* Answer the request of a client. Returns false if no holder can. */
static bool
answer(const State *state, Client *client)
{
	if (state->holder == IS_LOST)
	{
		client->read = state->commits > 0 ? state->log[state->commits - 1].bits : 0;
		return !client->owes;
	}
	client->read = state->row;
	client->owes |= (state->row & HOLDER_BIT) != 0;
	return state->applied >= client->demanded || model_plant == NO_DEMAND;
}

/* Deal with what a client has read on the lost holder. Returns false if its transaction fails. */
static bool
debt_review(Client *client)
{
	if ((client->read & HOLDER_BIT) != 0 && model_plant != FORGETS_OWN)
	{
		*client = (Client) {BEGINS, .owes = 1};
		return false;
	}
	client->owes = model_plant == KEEPS_DEBT;
	return true;
}

/* Take the next step of a client. Returns false if it has to wait. */
static bool
client_step(State *state, int c)
{
	Client *client = &state->clients[c];

	if (state->holder == IS_LOST && client->owes && client->phase <= HAS_NEWEST &&
		!debt_review(client))
		return true;
	switch ((Phase) client->phase)
	{
		case BEGINS:
			client->demanded = needed(state);
			break;
		case ASKS:
		case ASKS_AGAIN:
			if (!answer(state, client))
				return false;
			break;
		case SCANNED:
			if (any_in(state, LOCKED, COMMITTING) && model_plant != NO_LOCK)
				return false;
			break;
		case LOCKED:
			if (needed(state) <= client->demanded || model_plant == NO_REFETCH)
				client->phase = ASKS_AGAIN;
			client->demanded = needed(state);
			break;
		case HAS_NEWEST:
			if (client->owes && !state->passed && model_plant != NO_AWAIT)
				return false;
			break;
		case COMMITTING:
			state->log[state->commits++] =
				(Change) {client->read, (uint8_t) (client->read | 1 << c), ++state->floor,
						  state->passed};
			client->demanded = state->commits;
			break;
		case VISIBLE:
			state->marked = client->demanded > state->marked ? client->demanded : state->marked;
			break;
		case DONE:
			return false;
	}
	client->phase++;
	return true;
}

/* Let the holder apply the next change of the node. Returns what is wrong, or NULL. */
static const char *
holder_apply(State *state)
{
	const Change *change = &state->log[state->applied++];
	bool is_holders = state->holder_stamp != 0 && state->stamp == state->holder_stamp;

	state->conflict |= (is_holders && !change->saw_holder) ||
					   (change->old != state->row && model_plant != NO_OLD_ROW);
	if (change->stamp < state->stamp)
		return (change->old & HOLDER_BIT) != 0 ? "a write loses to one that it has read" : NULL;
	if (!is_holders && (state->row & ~change->old & ~HOLDER_BIT) != 0)
		return "a client overwrites the update of another client of its node";
	state->row = change->bits;
	state->stamp = change->stamp;
	return NULL;
}

static bool
follow(State next, int depth, const char *event, int client)
{
	model_event(depth, event, client, -1);
	return explore(next, depth + 1);
}

static bool
explore(State state, int depth)
{
	State next = state;
	const char *wrong;
	bool any_moves = false;

	if (!seen_is_new(&state, sizeof(state)))
		return true;
	if (state.applied == CLIENTS && state.holder_stamp != 0 && state.row != ALL_BITS &&
		!state.conflict)
		return model_wrong("an update is lost, and no conflict was reported", depth);
	for (int c = 0; c < CLIENTS; c++, next = state)
	{
		if (!client_step(&next, c))
			continue;
		any_moves = true;
		if (!follow(next, depth, "takes a step", c))
			return false;
	}
	if (state.holder == IS_LOST)
	{
		if (!any_moves && any_in(&state, BEGINS, VISIBLE))
			return model_wrong("a client waits for a lost holder", depth);
		next.holder = IS_BACK;
		return follow(next, depth, "the holder comes back", -1);
	}
	next.holder = IS_LOST;
	if (state.holder == RUNS && !state.passed && !follow(next, depth, "the holder is lost", -1))
		return false;
	next = state;
	if (state.applied < state.commits && (wrong = holder_apply(&next)) != NULL)
		return model_wrong(wrong, depth);
	if (state.applied < state.commits && !follow(next, depth, "the holder applies a change", -1))
		return false;
	next = state;
	if (state.holder_stamp == 0)
	{
		next.row |= HOLDER_BIT;
		next.stamp = next.holder_stamp = AHEAD;
		return follow(next, depth, "the holder writes", -1);
	}
	next.passed = 1;
	next.floor = state.floor > AHEAD ? state.floor : AHEAD;
	return follow(next, depth, "the node passes over the holder's change", -1);
}

static bool
all_right(void)
{
	seen_clear();
	if (!explore((State) {0}, 0))
		return false;
	if (model_plant == NOTHING)
		printf("clients of a node without a replica: %zu states: right\n", seen_count());
	return true;
}

int
main(int argc, char **argv)
{
	static const Model model = {plant_names, N_PLANTS, {"client", "-"}, all_right};

	return model_main(&model, argc, argv);
}
