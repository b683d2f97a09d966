/*
 * unique.c
 *	  Rows that second unique keys can displace, updated step by step as the server does it.
 *
 * p2p_resolve decides which version of a key is the live row. p2p_unique_judge decides whether that
 * row is in the table or displaced, for the rows that an arrival has changed. A local client does
 * not see displaced rows. The values that it frees are noticed later (touched), and until then
 * results may be outdated.
 *
 * The handle of a row is its key + 1. Versions are forgotten once they are stable, as in the
 * version index, except for rows that are displaced or conflict with a displaced one.
 */
#include "unique.h"

#include "p2p_resolve.h"
#include "p2p_unique.h"

#include "plants.h"
#include "rules.h"
#include "settings.h"

/* The argument of the callbacks for p2p_unique_judge. */
typedef struct Arg
{
	const History *history;
	Node *node;
} Arg;

static uint32_t unique_conflicting(const Arg *arg, const Op *op, int key, P2pUniqueRow *out);

static const Op *
unique_op_here(const Arg *arg, int key)
{
	return rules_row_op(arg->history, arg->node->rows[key].writer, key);
}

/* Return the version of a live row as the node knows it: 1 + transaction, or 0 if it is ancient. */
static int
unique_version(const Node *node, int key)
{
	int writer = node->rows[key].writer;

	if (writer > 0 && in(node->forgotten, writer - 1) && !in(node->pinned, key))
		return 0;
	return writer;
}

static int
unique_compare(void *arg, P2pUniqueRow a, P2pUniqueRow b)
{
	const Node *node = ((Arg *) arg)->node;
	int order = unique_version(node, (int) a - 1) - unique_version(node, (int) b - 1);

	if (order != 0)
		return order;
	return (a > b) - (a < b); /* both are ancient, and do not conflict */
}

static bool
unique_is_kept(void *arg, P2pUniqueRow row)
{
	return !((Arg *) arg)->node->rows[row - 1].displaced;
}

static uint32_t
unique_neighbours(void *arg, P2pUniqueRow row, P2pUniqueRow *out, uint32_t max)
{
	(void) max;
	return unique_conflicting(arg, unique_op_here(arg, (int) row - 1), (int) row - 1, out);
}

static void
unique_set_kept(void *arg, P2pUniqueRow row, bool kept)
{
	Row *noted = &((Arg *) arg)->node->rows[row - 1];

	noted->displaced = !kept;
	if (!kept && plant == PLANT_drop_loser)
		*noted = (Row) {0};
}

/* Find the live rows of other keys that conflict with the values of op. */
static uint32_t
unique_conflicting(const Arg *arg, const Op *op, int key, P2pUniqueRow *out)
{
	uint32_t n = 0;

	for (int other = 0; other < n_keys; other++)
		if (other != key && arg->node->rows[other].image != 0 &&
			rules_conflict(op, unique_op_here(arg, other)))
			out[n++] = (P2pUniqueRow) other + 1;
	return n;
}

static void
unique_judge(Arg *arg, const P2pUniqueRow *rows, uint32_t n)
{
	const P2pUniqueTable table = {.arg = arg,
								  .compare = unique_compare,
								  .is_kept = unique_is_kept,
								  .neighbours = unique_neighbours,
								  .set_kept = unique_set_kept};

	if (plant != PLANT_no_chain)
	{
		(void) p2p_unique_judge(&table, rows, n);
		return;
	}
	for (uint32_t i = 0; i < n; i++)
	{
		P2pUniqueRow found[MAX_KEYS];
		uint32_t n_found = unique_neighbours(arg, rows[i], found, MAX_KEYS);
		bool kept = true;

		for (uint32_t f = 0; f < n_found; f++)
			kept &= unique_compare(arg, found[f], rows[i]) < 0 || !unique_is_kept(arg, found[f]);
		unique_set_kept(arg, rows[i], kept);
	}
}

void
unique_act(const History *history, Node *node, int txn)
{
	const Txn *t = &history->txns[txn];
	Arg arg = {history, node};
	P2pUniqueRow rows[4 * MAX_OPS * MAX_KEYS];
	uint32_t n = 0;

	for (int o = 0; o < t->nops; o++)
	{
		const Op *op = &t->ops[o];
		Row *row = &node->rows[op->key];
		int tombstone = node->tombstone[op->key];
		P2pKeyState here = {.row_exists = row->image != 0};
		P2pDecision decision;

		if (row->image != 0 && unique_version(node, op->key) > 0)
			here.row = history->txns[row->writer - 1].version;
		if (tombstone > 0 && !in(node->forgotten, tombstone - 1))
			here.tombstone = history->txns[tombstone - 1].version;
		decision = p2p_resolve(op->op, &t->version, &t->deps, &here);
		if (!decision.incoming_wins)
			continue;
		if (row->image != 0)
			n += unique_conflicting(&arg, unique_op_here(&arg, op->key), op->key, rows + n);
		node->locked = (uint8_t) ((1u << n_keys) - 1);
		node->pinned &= (uint8_t) ~(1u << op->key);
		if (op->op == P2P_OP_DELETE)
		{
			*row = (Row) {0};
			node->tombstone[op->key] = (uint8_t) (txn + 1);
			continue;
		}
		/* displaced until it is judged, unless a row of this key is already in the table */
		row->displaced |= row->image == 0;
		row->image = op->image;
		row->writer = (uint8_t) (txn + 1);
		rows[n++] = (P2pUniqueRow) op->key + 1;
		n += unique_conflicting(&arg, op, op->key, rows + n);
	}
	for (uint32_t i = 0; i < n;)
	{
		if (node->rows[rows[i] - 1].image == 0)
			rows[i] = rows[--n];
		else
			i++;
	}
	unique_judge(&arg, rows, n);
}

bool
unique_may_write(const History *history, const Node *node, int txn)
{
	const Txn *t = &history->txns[txn];
	Node after = *node;

	for (int o = 0; o < t->nops; o++)
	{
		const Op *op = &t->ops[o];
		const Row *row = &after.rows[op->key];
		bool stands = row->image != 0 && !row->displaced;

		if (op->op == P2P_OP_DELETE)
		{
			if (!stands && !t->truncate)
				return false;
			if (stands)
				after.rows[op->key] = (Row) {0};
			continue;
		}
		if ((op->op == P2P_OP_UPDATE) != stands)
			return false;
		for (int key = 0; key < n_keys; key++)
			if (key != op->key && after.rows[key].image != 0 && !after.rows[key].displaced &&
				rules_conflict(op, rules_row_op(history, after.rows[key].writer, key)))
				return false;
	}
	return true;
}

void
unique_write(const History *history, Node *node, int txn)
{
	const Txn *t = &history->txns[txn];

	for (int o = 0; o < t->nops; o++)
	{
		const Op *op = &t->ops[o];
		Row *row = &node->rows[op->key];

		*row = (Row) {0};
		node->pinned &= (uint8_t) ~(1u << op->key);
		if (op->op == P2P_OP_DELETE)
			node->tombstone[op->key] = (uint8_t) (txn + 1);
		else
		{
			row->image = op->image;
			row->writer = (uint8_t) (txn + 1);
		}
	}
	node->touched = 1;
}

void
unique_follow_up(const History *history, Node *node)
{
	Arg arg = {history, node};
	P2pUniqueRow rows[MAX_KEYS];
	uint32_t n = 0;

	node->touched = 0;
	if (plant == PLANT_no_follow_up)
		return;
	for (int key = 0; key < n_keys; key++)
		if (node->rows[key].image != 0 && node->rows[key].displaced)
			rows[n++] = (P2pUniqueRow) key + 1;
	unique_judge(&arg, rows, n);
}

void
unique_forget(const History *history, Node *node, unsigned forgotten)
{
	Arg arg = {history, node};

	for (int key = 0; key < n_keys; key++)
	{
		const Row *row = &node->rows[key];
		bool hangs = row->displaced;

		if (row->image == 0 || row->writer == 0 || !in(forgotten, row->writer - 1) ||
			in(node->forgotten, row->writer - 1) || plant == PLANT_no_pins)
			continue;
		for (int other = 0; other < n_keys; other++)
			hangs |= other != key && node->rows[other].displaced &&
					 rules_conflict(unique_op_here(&arg, key), unique_op_here(&arg, other));
		if (hangs)
			node->pinned |= (uint8_t) (1u << key);
	}
}

bool
unique_is_right(const History *history, const Node *node)
{
	Row rows[MAX_KEYS];

	rules_unique(history, node->applied, rows);
	for (int key = 0; key < n_keys; key++)
		if (rows[key].image != node->rows[key].image ||
			rows[key].displaced != node->rows[key].displaced)
			return false;
	return true;
}
