/*
 * rows.c
 *	  What transactions do to the rows of a node. The code of the core decides, as in the server.
 */
#include "rows.h"

#include "p2p_keyset.h"

Setting *setting;

bool
in(unsigned set, int member)
{
	return (set >> member & 1) != 0;
}

uint8_t
changes_of(const State *state, int key)
{
	unsigned changes = 0;

	for (int t = 0; t < setting->transactions; t++)
		if (setting->plans[t].key == key && state->transactions[t].stamp != 0)
			changes |= 1u << t;
	return (uint8_t) changes;
}

uint8_t
transactions_of(int node)
{
	unsigned own = 0;

	for (int t = 0; t < setting->transactions; t++)
		if (setting->plans[t].home == node)
			own |= 1u << t;
	return (uint8_t) own;
}

static P2pVersion
version_of(const State *state, int t)
{
	int home = setting->plans[t].home;
	P2pStamp stamp = state->transactions[t].stamp;
	P2pVersion version = {stamp, {{{{(uint8_t) (home + 1)}}, 1}, 1}};

	for (int other = 0; other < setting->transactions; other++)
		version.dot.seq += setting->plans[other].home == home &&
						   state->transactions[other].stamp != 0 &&
						   state->transactions[other].stamp < stamp;
	return version;
}

/* Return the version of a writer (1 + transaction) as a node knows it. */
static P2pVersion
version_known(const State *state, int node, int writer)
{
	if (writer == 0 || (node == HERE && in(state->forgotten, writer - 1)))
		return (P2pVersion) {0};
	return version_of(state, writer - 1);
}

/* Apply a transaction to a table without a counter. */
static Row
row_resolve(State *state, int node, int t, Row row)
{
	const Plan *plan = &setting->plans[t];
	uint8_t *deleted = &state->nodes[node].deleted[plan->key];
	P2pVersion version = version_of(state, t);
	P2pKeyState here = {row.value != NO_ROW, version_known(state, node, row.writer),
						version_known(state, node, *deleted)};
	P2pVector deps = {0}; /* decides only what a conflict is */
	P2pDecision decision = p2p_resolve(plan->op, &version, &deps, &here);

	if (decision.remember)
		*deleted = (uint8_t) (t + 1);
	return decision.incoming_wins ? row_written(t, row) : row;
}

/* Return a transaction as a version in a key set. deps: memory for it. */
static P2pKeyVersion
key_version(const State *state, int t, P2pVector *deps)
{
	P2pKeyVersion version = {version_of(state, t), .op = setting->plans[t].op};

	p2p_vector_clear(deps);
	for (int other = 0; other < setting->transactions; other++)
	{
		P2pVersion seen = version_of(state, other);

		if (in(state->transactions[t].deps, other))
			(void) p2p_vector_raise(deps, &seen.dot.origin, seen.dot.seq);
	}
	version.deps = deps->entries;
	version.ndeps = deps->count;
	version.is_delta = version.op == P2P_OP_UPDATE;
	return version;
}

/* Apply a transaction to a table with a counter. */
static Row
row_count(const State *state, int node, int t, Row row)
{
	static P2pVector deps[MAX_TRANSACTIONS];
	P2pKeyVersion versions[MAX_TRANSACTIONS];
	P2pKeySet set = {.versions = versions, .capacity = MAX_TRANSACTIONS};
	unsigned known =
		state->nodes[node].applied & ~(node == HERE ? state->forgotten | state->passed : 0u);
	P2pKeyVersion version;
	const P2pKeyVersion *newcomer;
	int value = row.value;

	known = (known | 1u << t) & changes_of(state, setting->plans[t].key);
	for (int other = 0; other < setting->transactions; other++)
	{
		version = key_version(state, other, &deps[other]);
		if (in(known, other))
			(void) p2p_keyset_add(&set, &version);
	}
	version = key_version(state, t, &deps[t]);
	newcomer = p2p_keyset_find(&set, &version);
	switch (p2p_keyset_counter_step(&set, newcomer))
	{
		case P2P_COUNTER_KEEP:
			break;
		case P2P_COUNTER_ADD:
			value = (value == NO_ROW ? AFTER_DELETE : value) + 1;
			break;
		case P2P_COUNTER_RESTART:
			value = newcomer->op == P2P_OP_DELETE ? AFTER_DELETE : INSERTED;
			for (uint32_t i = 0; i < set.count; i++)
				value += p2p_keyset_counts(&set, &set.versions[i]);
			break;
	}
	if (p2p_keyset_winner(&set)->op == P2P_OP_DELETE)
		value = NO_ROW;
	return (Row) {(uint8_t) value, 0};
}

Row
row_written(int t, Row row)
{
	P2pOp op = setting->plans[t].op;

	if (op == P2P_OP_DELETE)
		return (Row) {0};
	if (!setting->counter)
		return (Row) {(uint8_t) (UPDATED + t), (uint8_t) (t + 1)};
	return (Row) {(uint8_t) (op == P2P_OP_INSERT ? INSERTED : row.value + 1), 0};
}

Row
row_applied(State *state, int node, int t, Row row)
{
	return setting->counter ? row_count(state, node, t, row) : row_resolve(state, node, t, row);
}

static bool
is_greater(const State *state, int t, int than)
{
	P2pVersion a = version_of(state, t);
	P2pVersion b = version_of(state, than);

	return p2p_version_compare(&a, &b) > 0;
}

int
value_expected(const State *state, int key)
{
	uint8_t changes = changes_of(state, key);
	int value = key == 0 ? setting->first : FIRST;
	int last = -1;
	int restart = -1; /* the last one that was no update */

	for (int t = 0; t < setting->transactions; t++)
	{
		if (!in(changes, t))
			continue;
		if (last < 0 || is_greater(state, t, last))
			last = t;
		if (setting->plans[t].op != P2P_OP_UPDATE && (restart < 0 || is_greater(state, t, restart)))
			restart = t;
	}
	if (last < 0)
		return value;
	if (setting->plans[last].op == P2P_OP_DELETE)
		return NO_ROW;
	if (!setting->counter)
		return UPDATED + last;
	if (restart >= 0)
		value = setting->plans[restart].op == P2P_OP_DELETE ? AFTER_DELETE : INSERTED;
	else if (value == NO_ROW)
		value = AFTER_DELETE;
	for (int t = 0; t < setting->transactions; t++)
		value += in(changes, t) && setting->plans[t].op == P2P_OP_UPDATE &&
				 (restart < 0 || is_greater(state, t, restart));
	return value;
}
