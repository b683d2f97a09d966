/*
 * history.c
 *	  The transactions of all nodes, and the winning version of a key.
 *
 * The winner comes from the code of by_statement in src/core, with a key set that forgets nothing.
 * contrib/sim/exhaustive shows that the key sets of the server give the same row.
 */
#include "history.h"

#include <string.h>

#include "p2p_statements.h"

constexpr int MAX_VERSIONS = MAX_TXNS * MAX_CHANGES;

/* One change of a key. */
typedef struct Version
{
	const Txn *txn;
	int step;
} Version;

static Txn txns[MAX_TXNS];
static const Txn *logs[NODES][MAX_TXNS + 1]; /* by seq */
static P2pVectorEntry core_deps[MAX_TXNS][NODES];
static Version versions[KEYS][MAX_VERSIONS]; /* each one after its past */
static int nversions[KEYS];

static Winner versions_merge(Version *const *known, int count);
static P2pKeyVersion version_for_core(Version *version);
static const Change *change_of(const P2pKeyVersion *version);
static P2pShape shape_of(const P2pKeyVersion *update);
static bool differ(const P2pKeyVersion *a, const P2pKeyVersion *b, uint32_t column, void *);
static P2pOrigin origin_for_core(int origin);

void
history_clear(void)
{
	memset(nversions, 0, sizeof nversions);
}

/* Give a local transaction its version, and publish it. There must be room. */
const Txn *
history_append(Node *node, const Txn *draft)
{
	Txn *txn = &txns[w.ntxns];
	int time = ++w.clock + any(w.skew);

	*txn = *draft;
	txn->number = w.ntxns++;
	txn->origin = node->number;
	txn->deps = node->applied;
	txn->seq = txn->deps.seqs[txn->origin] + 1;
	txn->stamp = time > node->floor ? time : node->floor + 1;
	logs[txn->origin][txn->seq] = txn;
	for (int origin = 0; origin < NODES; origin++)
		core_deps[txn->number][origin] =
			(P2pVectorEntry) {origin_for_core(origin), txn->deps.seqs[origin]};
	for (int step = 0; step < txn->nchanges; step++)
	{
		int key = txn->changes[step].key;

		versions[key][nversions[key]++] = (Version) {txn, step};
	}
	totals.txns++;
	return txn;
}

/* Return a transaction, or nullptr if it is not committed yet. */
const Txn *
history_find(int origin, int seq)
{
	return seq <= w.nodes[origin].applied.seqs[origin] ? logs[origin][seq] : nullptr;
}

const Txn *
history_at(int number)
{
	return &txns[number];
}

/* Return the winner among the changes in `past`, and those of txn (if any) up to a step. */
Winner
history_winner(int key, Vector past, const Txn *txn, int step)
{
	static Version *known[MAX_VERSIONS];
	const Version *last;
	int count = 0;

	for (Version *v = versions[key]; v < versions[key] + nversions[key]; v++)
		if (v->txn == txn ? v->step <= step : v->txn->seq <= past.seqs[v->txn->origin])
			known[count++] = v;
	if (count == 0)
		return (Winner) {};
	last = known[count - 1];
	for (int i = 0; i < count; i++)
	{
		const Txn *other = known[i]->txn;

		if (other != last->txn && other->seq > last->txn->deps.seqs[other->origin])
			return versions_merge(known, count);
	}
	return (Winner) {last->txn->changes[last->step].row, last->txn, true};
}

static Winner
versions_merge(Version *const *known, int count)
{
	static P2pKeyVersion members[MAX_VERSIONS];
	static const P2pKeyVersion *found[MAX_VERSIONS];
	static uint8_t scratch[MAX_VERSIONS];
	const P2pKeyVersion *sources[COLUMNS];
	P2pKeySet set = {.versions = members, .capacity = MAX_VERSIONS};
	P2pHeads heads = {.set = &set,
					  .versions = found,
					  .ncolumns = COLUMNS,
					  .shape_of = shape_of,
					  .differ = differ,
					  .scratch = scratch};
	Winner winner = {};

	for (int i = 0; i < count; i++)
	{
		P2pKeyVersion version = version_for_core(known[i]);

		require(p2p_keyset_add(&set, &version), "a key set is full");
	}
	heads.count = p2p_statements_heads(&set, found);
	(void) p2p_statements_merge(&heads, sources);
	for (int column = 0; column < COLUMNS; column++)
		winner.row.values[column] = change_of(sources[column])->row.values[column];
	winner.writer = ((const Version *) found[heads.count - 1]->payload)->txn;
	return winner;
}

static P2pKeyVersion
version_for_core(Version *version)
{
	static const P2pOp ops[] = {[INSERT] = P2P_OP_INSERT,
								[NEW_KEY] = P2P_OP_INSERT,
								[UPDATE] = P2P_OP_UPDATE,
								[DELETE] = P2P_OP_DELETE};
	const Txn *txn = version->txn;
	ChangeKind kind = txn->changes[version->step].kind;

	return (P2pKeyVersion) {.version = {txn->stamp,
										{origin_for_core(txn->origin), (uint64_t) txn->seq}},
							.step = (uint32_t) version->step,
							.op = ops[kind],
							.deps = core_deps[txn->number],
							.ndeps = NODES,
							.has_shape = kind == UPDATE && w.schema.by_statement,
							.payload = version};
}

static const Change *
change_of(const P2pKeyVersion *version)
{
	const Version *ours = version->payload;

	return &ours->txn->changes[ours->step];
}

static P2pShape
shape_of(const P2pKeyVersion *update)
{
	const Change *change = change_of(update);

	return (P2pShape) {{&change->writes, 1}, {&change->reads, 1}};
}

static bool
differ(const P2pKeyVersion *a, const P2pKeyVersion *b, uint32_t column, void *)
{
	return change_of(a)->row.values[column] != change_of(b)->row.values[column];
}

static P2pOrigin
origin_for_core(int origin)
{
	return (P2pOrigin) {.id = {{(uint8_t) (origin + 1)}}, .epoch = 1};
}

/* Return the transactions that all those have seen which this node will still apply. */
Vector
history_stable(const Node *node)
{
	Vector stable = node->applied;

	for (int origin = 0; origin < NODES; origin++)
	{
		const Txn *next = history_find(origin, node->applied.seqs[origin] + 1);
		Vector seen = next != nullptr ? next->deps : w.nodes[origin].applied;

		for (int i = 0; i < NODES; i++)
			if (seen.seqs[i] < stable.seqs[i])
				stable.seqs[i] = seen.seqs[i];
	}
	return stable;
}

/* Compare two rows by their writers, and then by their keys. A forgotten version is the least. */
bool
version_is_greater(const Txn *a, int key_a, const Txn *b, int key_b)
{
	int rank_a = a != nullptr ? a->stamp * NODES + a->origin : 0;
	int rank_b = b != nullptr ? b->stamp * NODES + b->origin : 0;

	return rank_a != rank_b ? rank_a > rank_b : key_a > key_b;
}

bool
vector_covers(Vector a, Vector b)
{
	for (int origin = 0; origin < NODES; origin++)
		if (a.seqs[origin] < b.seqs[origin])
			return false;
	return true;
}

void
vector_raise(Vector *vector, Vector other)
{
	for (int origin = 0; origin < NODES; origin++)
		if (vector->seqs[origin] < other.seqs[origin])
			vector->seqs[origin] = other.seqs[origin];
}

void
vector_add(Vector *vector, const Txn *txn)
{
	if (vector->seqs[txn->origin] < txn->seq)
		vector->seqs[txn->origin] = (uint8_t) txn->seq;
}
