/*
 * release.c
 *	  The release of a former member (src/pg/membership/release.c), in every order of events.
 *
 * usage: release [plants]
 *
 * Two members apply the last transaction of a former member, write, admit a third node, say that
 * they are done with the former member, and release it. Transactions arrive in causal order. A
 * transaction that is written after a release no longer names the former member in its deps.
 *
 *	  - A node releases the former member only if it is done with it.
 *	  - After that, it applies no transaction that had not seen the former member's.
 *	  - From deps and stamps, each node can tell whether a transaction had seen that one.
 *	  - A sponsor keeps the change log that its joining node needs.
 *	  - When nothing more can happen, all nodes have released the former member.
 *
 * With `plants`, the program makes mistakes on purpose, one at a time, and must find each.
 *
 * Exit status: 0 if everything is right, 1 if not, with the events that led there.
 */
#include <stdio.h>

#include "model.h"
#include "seen.h"

#define NODES 3
#define JOINER 2
#define BIT(i) (1u << (i))

typedef enum Plant
{
	NOTHING,
	RELEASES_ALONE,     /* a node does not wait until the others are done */
	JOINER_NOT_AWAITED, /* nor for a node that is joining */
	JOINER_NEEDS_LOG,   /* even if its sponsor is done */
	MISSING_IS_SEEN,    /* after a release, all deps without the member count as having seen it */
	MISSING_IS_UNSEEN,  /* or none do */
	N_PLANTS
} Plant;

static const char *const plant_names[N_PLANTS] = {
	"nothing",          "releases_alone",  "joiner_not_awaited",
	"joiner_needs_log", "missing_is_seen", "missing_is_unseen"};

/* The transactions. Each node has its own DONE and RELEASE. */
enum
{
	LAST, /* of the former member */
	WRITE,
	ADMIT,
	DONE,
	RELEASE = DONE + NODES,
	TRANSACTIONS = RELEASE + NODES
};

#define RELEASES ((BIT(NODES) - 1) << RELEASE)

typedef struct State
{
	unsigned short past[TRANSACTIONS];
	unsigned short written;
	unsigned short applied[NODES];
	unsigned short has_copied; /* node 0 is the sponsor */
	unsigned short needs_log;
	unsigned short inherits; /* the sponsor was done when it was copied */
} State;

static bool explore(const State *state, int depth);

/* Return a stamp that is greater than all in the past of a transaction. */
static int
stamp_of(const State *state, int t)
{
	return __builtin_popcount(state->past[t]);
}

/* Return what a node concludes: had the transaction seen the last one of the former member? */
static bool
seems_to_have_seen(const State *state, int n, int t)
{
	if ((state->past[t] & BIT(LAST)) && !(state->past[t] & RELEASES))
		return true;
	for (int r = RELEASE; r < TRANSACTIONS && model_plant != MISSING_IS_UNSEEN; r++)
	{
		if ((state->applied[n] & BIT(r)) &&
			(model_plant == MISSING_IS_SEEN || stamp_of(state, t) >= stamp_of(state, r)))
			return true;
	}
	return false;
}

/* Let a node apply a transaction, or write it if it is new. */
static bool
transaction_explore(const State *state, int n, int t, int depth)
{
	State next = *state;

	model_event(depth, (state->written & BIT(t)) ? "is applied on" : "is written on", t, n);
	if (!(state->written & BIT(t)))
		next.past[t] = state->applied[n];
	next.written |= BIT(t);
	next.applied[n] |= BIT(t);
	if (t >= RELEASE && !(state->written & BIT(DONE + n)) && !(n == JOINER && state->inherits))
		return model_wrong("a node releases a member that it still needs", depth + 1);
	if ((state->applied[n] & RELEASES) && !(next.past[t] & BIT(LAST)))
		return model_wrong("a concurrent transaction arrives after the release", depth + 1);
	if ((next.applied[n] & BIT(WRITE)) &&
		seems_to_have_seen(&next, n, WRITE) != ((next.past[WRITE] & BIT(LAST)) != 0))
		return model_wrong("a node is wrong about the past of a transaction", depth + 1);
	return explore(&next, depth + 1);
}

static bool
is_possible(const State *state, int n, int t)
{
	unsigned applied = state->applied[n];
	unsigned awaited = BIT(DONE + n);

	if ((applied & BIT(t)) || (n == JOINER && (!state->has_copied || state->needs_log)))
		return false;
	if (state->written & BIT(t))
		return (state->past[t] & ~applied) == 0;
	if (t == WRITE || t == ADMIT)
		return t == WRITE || n == 0;
	if (model_plant != RELEASES_ALONE)
		awaited |= BIT(DONE) | BIT(DONE + 1);
	if ((applied & BIT(ADMIT)) && model_plant != JOINER_NOT_AWAITED)
		awaited |= BIT(DONE + JOINER);
	return (applied & BIT(LAST)) && !(applied & RELEASES) &&
		   (t == DONE + n || (t == RELEASE + n && (awaited & ~applied) == 0));
}

/* Let the joining node copy its sponsor, or fetch the log of the former member from it. */
static bool
join_explore(const State *state, int depth)
{
	State next = *state;
	unsigned copy = state->applied[0];

	model_event(depth, state->has_copied ? "is fetched by" : "is copied by", LAST, JOINER);
	if (state->has_copied && (copy & RELEASES))
		return model_wrong("the sponsor has removed a log that is needed", depth + 1);
	next.needs_log = false;
	if (!state->has_copied)
	{
		next.has_copied = true;
		next.applied[JOINER] = state->applied[0];
		next.inherits = (copy & BIT(DONE)) != 0;
		next.needs_log = (copy & BIT(LAST)) && !(copy & RELEASES) &&
						 (!next.inherits || model_plant == JOINER_NEEDS_LOG);
	}
	return explore(&next, depth + 1);
}

/* Try everything that can happen from here on. */
static bool
explore(const State *state, int depth)
{
	bool any = (state->written & BIT(ADMIT)) && (!state->has_copied || state->needs_log);

	if (!seen_is_new(state, sizeof *state))
		return true;
	if (any && !join_explore(state, depth))
		return false;
	for (int n = 0; n < NODES; n++)
	{
		for (int t = 0; t < TRANSACTIONS; t++)
		{
			if (!is_possible(state, n, t))
				continue;
			any = true;
			if (!transaction_explore(state, n, t, depth))
				return false;
		}
	}
	for (int n = 0; n < NODES && !any; n++)
	{
		if (!(state->applied[n] & RELEASES))
			return model_wrong("the former member is never released", depth);
	}
	return true;
}

static bool
all_right(void)
{
	static const State start = {.written = BIT(LAST)};
	bool right;

	seen_clear();
	right = explore(&start, 0);
	if (model_plant == NOTHING)
		printf("release of a former member: %9zu states: %s\n", seen_count(),
			   right ? "right" : "WRONG");
	return right;
}

int
main(int argc, char **argv)
{
	static const Model model = {plant_names, N_PLANTS, {"transaction", "node"}, all_right};

	return model_main(&model, argc, argv);
}
