/*
 * ids.c
 *	  A sequence that passes between the leader and all nodes (src/pg/sequences/led.c), in every
 *	  order of events.
 *
 * usage: ids [plants]
 *
 * Two nodes draw values, while the leader is switched on, moved and switched off, and while a table
 * that is writable anywhere begins to use the sequence. Messages are in one log, which each node
 * applies at its own pace. A node leads only when it has applied all of it.
 *
 * No value may be committed twice.
 *
 * With `plants`, the program makes mistakes on purpose, one at a time, and must find each.
 *
 * Exit status: 0 if everything is right, 1 if not, with the events that led there.
 */
#include <stdint.h>
#include <stdio.h>

#include "model.h"
#include "seen.h"

#define NODES 2
#define NOBODY NODES
#define MARGIN 1
#define MAX_DRAWS 3
#define MAX_CHANGES 3 /* of the leader, or of the kind of a table */
#define MAX_LOG 16

typedef enum Plant
{
	NOTHING,
	NO_REPORT,      /* the leader does not wait for the report */
	OLD_CLAIM,      /* a new leader uses a report for an earlier claim */
	CLAIMED_DRAWS,  /* a follower draws from a claimed sequence */
	ABORTED_BOUND,  /* a transaction that rolls back moves the leader's bound */
	OWN_STATE,      /* a former leader continues at its own state, and not at the bound */
	EARLY_RELEASE,  /* a node divides before it has applied the last bound */
	SILENT_RELEASE, /* it does not tell the others */
	PAST_BOUND,     /* the last leader passes its bound when the leader is off */
	N_PLANTS
} Plant;

static const char *const plant_names[N_PLANTS] = {"nothing",       "no_report",      "old_claim",
												  "claimed_draws", "aborted_bound",  "own_state",
												  "early_release", "silent_release", "past_bound"};

typedef enum Kind
{
	RELEASE, /* as the state of a node: divided, and free for all */
	CLAIM,
	BOUND,
	REPORT
} Kind;

typedef struct Message
{
	uint8_t kind;
	uint8_t sender;
	uint8_t claim;
	uint8_t value;
} Message;

typedef struct Node
{
	uint8_t kind; /* of the last message that was no report */
	uint8_t claim;
	uint8_t bound;
	uint8_t last;
	uint8_t applied;
	uint8_t reported;     /* the last claim that it has answered */
	uint8_t report_claim; /* the last report of the other node */
	uint8_t report_value;
} Node;

typedef struct State
{
	Message log[MAX_LOG];
	Node nodes[NODES];
	uint64_t committed; /* a bit for each value */
	uint8_t length;
	uint8_t leader;
	uint8_t last_leader;
	uint8_t draws;
	uint8_t changes; /* also names the claims since the last change */
	uint8_t unused[3];
} State;

static bool explore(const State *state, int depth);

static void
message_follow(Node *node, Message message)
{
	if (message.kind == REPORT)
	{
		node->report_claim = message.claim;
		node->report_value = message.value;
		return;
	}
	if (message.kind == RELEASE && node->kind == BOUND)
		node->last = message.value;
	node->kind = message.kind;
	node->claim = message.claim;
	node->bound = message.value;
}

static void
message_send(State *state, int n, Kind kind, int value)
{
	Node *node = &state->nodes[n];
	Message message = {(uint8_t) kind, (uint8_t) n, node->claim, (uint8_t) value};

	if (kind != REPORT)
		message_follow(node, message);
	if (node->applied == state->length)
		node->applied++;
	state->log[state->length++] = message;
}

/* Each event changes the state, and returns whether it can happen on node n. */

static bool
applies(State *state, int n)
{
	Node *node = &state->nodes[n];

	if (node->applied == state->length)
		return false;
	if (state->log[node->applied].sender != n)
		message_follow(node, state->log[node->applied]);
	node->applied++;
	return true;
}

static bool
draws(State *state, int n)
{
	Node *node = &state->nodes[n];

	node->last++;
	while (node->kind != BOUND && node->last % NODES != n)
		node->last++;
	return state->draws++ < MAX_DRAWS;
}

static bool
rolls_back(State *state, int n)
{
	Node *node = &state->nodes[n];
	bool can = draws(state, n);

	if (model_plant == ABORTED_BOUND && state->leader == n && node->last > node->bound)
		node->bound = (uint8_t) (node->last + MARGIN);
	return can;
}

static bool
commits(State *state, int n)
{
	Node *node = &state->nodes[n];

	if (!draws(state, n))
		return false;
	if (state->leader == n && node->kind == BOUND && node->last > node->bound)
		message_send(state, n, BOUND, node->last + MARGIN);
	if (state->leader == n || node->kind == RELEASE)
		return true;
	if (node->kind == CLAIM)
		return state->last_leader == n || model_plant == CLAIMED_DRAWS;
	return state->last_leader == n && (node->last <= node->bound || model_plant == PAST_BOUND);
}

static bool
takes_over(State *state, int n)
{
	Node *node = &state->nodes[n];

	if (node->kind == BOUND && model_plant != OWN_STATE)
		node->last = node->bound;
	state->leader = state->last_leader = (uint8_t) n;
	return node->applied == state->length && state->changes++ < MAX_CHANGES;
}

static bool
claims(State *state, int n)
{
	Node *node = &state->nodes[n];

	if (state->leader != n || node->kind == BOUND || node->claim == state->changes)
		return false;
	node->claim = state->changes;
	message_send(state, n, CLAIM, 0);
	return true;
}

static bool
reports(State *state, int n)
{
	Node *node = &state->nodes[n];

	if (state->leader == n || node->kind != CLAIM || node->reported == node->claim)
		return false;
	node->reported = node->claim;
	message_send(state, n, REPORT, node->last);
	return true;
}

static bool
undivides(State *state, int n)
{
	Node *node = &state->nodes[n];
	bool is_reported = node->report_claim == state->changes || model_plant == NO_REPORT ||
					   (node->report_claim != 0 && model_plant == OLD_CLAIM);

	if (state->leader != n || node->kind != CLAIM || !is_reported)
		return false;
	if (node->report_value > node->last)
		node->last = node->report_value;
	message_send(state, n, BOUND, node->last);
	return true;
}

static bool
shares(State *state, int n)
{
	if (state->leader != n || state->nodes[n].kind == RELEASE)
		return false;
	message_send(state, n, RELEASE, state->nodes[n].last);
	return state->changes++ < MAX_CHANGES;
}

static bool
switches_off(State *state, int n)
{
	bool leads = state->leader == n;

	state->leader = NOBODY;
	return leads && state->changes++ < MAX_CHANGES;
}

static bool
releases(State *state, int n)
{
	Node *node = &state->nodes[n];

	if (state->leader != NOBODY || node->kind == RELEASE ||
		(node->applied < state->length && model_plant != EARLY_RELEASE))
		return false;
	if (model_plant == SILENT_RELEASE)
		message_follow(node, (Message) {.kind = RELEASE, .value = node->bound});
	else
		message_send(state, n, RELEASE, node->bound);
	return true;
}

static const struct
{
	const char *name;
	bool (*happens)(State *state, int n);
} events[] = {
	{"applies a message", applies},
	{"draws and rolls back", rolls_back},
	{"draws and commits", commits},
	{"takes over", takes_over},
	{"claims the sequence", claims},
	{"reports its position", reports},
	{"makes it whole", undivides},
	{"makes its table writable anywhere", shares},
	{"switches the leader off", switches_off},
	{"divides it again", releases},
};

static bool
event_explore(State next, size_t event, int n, int depth)
{
	uint64_t value;

	if (next.length == MAX_LOG || !events[event].happens(&next, n))
		return true;
	model_event(depth, events[event].name, n, next.nodes[n].last);
	value = events[event].happens == commits ? UINT64_C(1) << next.nodes[n].last : 0;
	if ((next.committed & value) != 0)
		return model_wrong("a value is committed twice", depth + 1);
	next.committed |= value;
	return explore(&next, depth + 1);
}

/* Try everything that can happen from here on. */
static bool
explore(const State *state, int depth)
{
	if (!seen_is_new(state, sizeof *state))
		return true;
	for (size_t event = 0; event < sizeof events / sizeof events[0]; event++)
		for (int n = 0; n < NODES; n++)
			if (!event_explore(*state, event, n, depth))
				return false;
	return true;
}

static bool
all_right(void)
{
	static const State start = {.leader = NOBODY, .last_leader = NOBODY};
	bool right;

	seen_clear();
	right = explore(&start, 0);
	if (model_plant == NOTHING)
		printf("sequences of a leader: %zu states: %s\n", seen_count(), right ? "right" : "WRONG");
	return right;
}

int
main(int argc, char **argv)
{
	static const Model model = {plant_names, N_PLANTS, {"node", "last value"}, all_right};

	return model_main(&model, argc, argv);
}
