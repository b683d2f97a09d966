/*
 * handover.c
 *	  Two nodes with a copy of a table pass its writes to each other (src/pg/home/handover.c), in every order of events.
 *
 * usage: handover [plants]
 *
 * Each node is up to date or behind, and changes between the two at any time. The other one hears of that at any later time, and
 * can miss a change. A node runs writes if it believes that it is the better one; node 0 wins a tie. Clients increment one row.
 *
 * No increment may be lost: a transaction that commits has seen all that the other node has committed.
 *
 * Nodes that cannot reach each other are not modelled. Both of them write then.
 *
 * With `plants`, the program leaves out one rule at a time, and must find that each is needed.
 *
 * Exit status: 0 if everything is right, 1 if not, with the events that led there.
 */
#include <stdint.h>
#include <stdio.h>

#include "model.h"
#include "seen.h"

#define MAX_CHANGES 3			/* of both nodes together */
#define MAX_TRANSACTIONS 3

typedef enum Plant
{
	NOTHING,
	ASK_NOBODY,					/* a node writes as soon as it believes that it is the better one */
	ASK_ONCE,					/* an answer counts for ever */
	ANSWER_UNHEARD,				/* a node answers before it has heard of the asker's last change */
	BELIEVE_UNHEARD,			/* the asker takes the answer before it has heard of the other's last change */
	KEEP_TRANSACTIONS,			/* transactions that were open at the answer can commit */
	IGNORE_COMMITS,				/* the answer does not wait for commits that are running */
	SKIP_APPLY,					/* the asker does not wait for the other's transactions */
	N_PLANTS
} Plant;

static const char *const plant_names[N_PLANTS] = {
	"nothing", "ask_nobody", "ask_once", "answer_unheard", "believe_unheard", "keep_transactions", "ignore_commits", "skip_apply"
};

typedef enum Transaction
{
	NONE,
	DECIDED,					/* it runs on this node */
	WRITTEN,
	COMMITTING					/* it has checked that it may commit */
} Transaction;

typedef enum Request
{
	UNASKED,
	ASKED,
	NOTED,						/* the other node has made its open transactions fail */
	ANSWERED
} Request;

typedef struct Node
{
	uint8_t		changes;		/* how often it has changed between up to date and behind */
	uint8_t		heard;			/* the same of the other node, as far as it has heard */
	uint8_t		committed;
	uint8_t		applied;		/* commits of the other node */
	uint8_t		covered;		/* its commits until it has last given way */
	uint8_t		gives_way;		/* for the other node's present request */
	uint8_t		settled;		/* the term for which it has an answer; 0: none */

	uint8_t		request;		/* Request */
	uint8_t		asked_term;
	uint8_t		asked_changes;
	uint8_t		answer_changes;
	uint8_t		answer_committed;

	uint8_t		transaction;	/* Transaction */
	uint8_t		read;			/* commits of the other node that the transaction has seen */
	uint8_t		doomed;
	uint8_t		awaited;		/* the other node's request waits for this commit */
} Node;

typedef struct State
{
	Node		nodes[2];
	uint8_t		behind;			/* bit n: node n was behind at the beginning */
	uint8_t		transactions;	/* begun */
	uint8_t		unused[6];
} State;

_Static_assert(sizeof(State) % 8 == 0, "the hash covers the whole state");

static bool explore(const State *state, int depth);

static bool
then(const State *state, int depth, const char *event, int n)
{
	model_event(depth, event, n, state->nodes[n].changes);
	return explore(state, depth + 1);
}

/* Return whether a node is the better one, after so many changes of its own and of the other one. */
static bool
is_better(const State *state, int n, int own_changes, int other_changes)
{
	int			own = ((state->behind >> n) + own_changes) & 1;
	int			other = ((state->behind >> (1 - n)) + other_changes) & 1;

	return own < other || (own == other && n == 0);
}

/* An answer counts until one of the nodes changes. */
static uint8_t
term_of(const Node *node)
{
	return model_plant == ASK_ONCE ? 1 : (uint8_t) (1 + node->changes + node->heard);
}

/* The next step of a node's request, on either side. */
static bool
request_explore(const State *state, int n, int depth)
{
	State		next = *state;
	Node	   *asker = &next.nodes[n];
	Node	   *other = &next.nodes[1 - n];

	switch ((Request) asker->request)
	{
		case UNASKED:
			if (!is_better(state, n, asker->changes, asker->heard) || asker->settled == term_of(asker))
				return true;
			asker->request = ASKED;
			asker->asked_term = term_of(asker);
			asker->asked_changes = asker->changes;
			return then(&next, depth, "asks", n);
		case ASKED:
			if (other->heard < asker->asked_changes && model_plant != ANSWER_UNHEARD)
				return true;
			other->gives_way = !is_better(state, 1 - n, other->changes, other->heard);
			other->doomed |= other->gives_way && other->transaction != NONE && model_plant != KEEP_TRANSACTIONS;
			other->awaited = other->gives_way && other->transaction == COMMITTING && model_plant != IGNORE_COMMITS;
			asker->request = NOTED;
			asker->answer_changes = other->changes;
			return then(&next, depth, "gets a request", 1 - n);
		case NOTED:
			if (other->awaited)
				return true;
			asker->request = ANSWERED;
			if (other->gives_way)
				other->covered = other->committed;
			other->gives_way = false;
			asker->answer_committed = other->covered;
			return then(&next, depth, "answers", 1 - n);
		case ANSWERED:
			break;
	}
	if ((asker->applied < asker->answer_committed && model_plant != SKIP_APPLY) ||
		(asker->heard < asker->answer_changes && model_plant != BELIEVE_UNHEARD))
		return true;
	asker->settled = asker->asked_term;
	asker->request = asker->asked_term = asker->asked_changes = asker->answer_changes = asker->answer_committed = 0;
	return then(&next, depth, "takes the answer", n);
}

/* The next step of a client's transaction. */
static bool
transaction_explore(const State *state, int n, int depth)
{
	State		next = *state;
	Node	   *node = &next.nodes[n];

	switch ((Transaction) node->transaction)
	{
		case NONE:
			if (next.transactions++ == MAX_TRANSACTIONS || !is_better(state, n, node->changes, node->heard) ||
				(node->settled != term_of(node) && model_plant != ASK_NOBODY))
				return true;
			node->transaction = DECIDED;
			return then(&next, depth, "accepts a statement", n);
		case DECIDED:
			node->transaction = WRITTEN;
			node->read = node->applied;
			return then(&next, depth, "increments the row", n);
		case WRITTEN:
			if (node->doomed)
				break;
			node->transaction = COMMITTING;
			return then(&next, depth, "begins to commit", n);
		case COMMITTING:
			if (node->read < next.nodes[1 - n].committed)
				return model_wrong("an increment is lost", depth);
			node->committed++;
			break;
	}
	node->transaction = node->read = node->doomed = node->awaited = 0;
	return then(&next, depth, "ends the transaction", n);
}

/* A node changes, hears of a change, or applies a transaction. */
static bool
news_explore(const State *state, int n, int depth)
{
	const Node *other = &state->nodes[1 - n];
	State		next = *state;

	if (++next.nodes[n].changes + other->changes <= MAX_CHANGES && !then(&next, depth, "changes", n))
		return false;
	for (next = *state; next.nodes[n].heard++ < other->changes;)
	{
		if (!then(&next, depth, "hears of a change", n))
			return false;
	}
	next = *state;
	return next.nodes[n].applied++ == other->committed || then(&next, depth, "applies a transaction", n);
}

static bool
explore(const State *state, int depth)
{
	if (!seen_is_new(state, sizeof *state))
		return true;
	for (int n = 0; n < 2; n++)
	{
		if (!transaction_explore(state, n, depth) || !request_explore(state, n, depth) || !news_explore(state, n, depth))
			return false;
	}
	return true;
}

static bool
all_right(void)
{
	bool		right = true;

	seen_clear();
	for (uint8_t behind = 0; behind < 4 && right; behind++)
		right = explore(&(State) {.behind = behind}, 0);
	if (model_plant == NOTHING)
		printf("handover of writes: %9zu states: %s\n", seen_count(), right ? "right" : "WRONG");
	return right;
}

int
main(int argc, char **argv)
{
	static const Model model = {plant_names, N_PLANTS, {"node", "changes"}, all_right};

	return model_main(&model, argc, argv);
}
