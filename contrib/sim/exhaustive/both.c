/*
 * both.c
 *	  Rows that are made from key sets, in a table with a second unique index, updated step by step
 *	  as the server does it.
 *
 * The set of a key decides its row (tracked_judge). The version of the row is that of the set's
 * winner, which can be a delete. This version, and those of the rows in the table with the same
 * unique value, decide whether the row is in the table. Two rows of one transaction are ordered by
 * their keys.
 *
 * A local client sees only the table. So it can insert the key of a displaced row, and then both
 * rows exist until apply checks the key. A key whose row is displaced is not locked while it is
 * judged, unless the result is that it has no row (hold_absent in the server).
 *
 * The server does this in src/pg/conflict: tracked.c and tracked_follow.c.
 */
#include "both.h"

#include <string.h>

#include "p2p_keyset.h"

#include "capture.h"
#include "claims.h"
#include "displaced.h"
#include "key_set.h"
#include "plants.h"
#include "rules.h"
#include "settings.h"
#include "tracked.h"

static void both_truncate(const History *history, Node *node, int self, int txn);
static bool key_is_deleted(const Node *node, int key);
static void both_resolve_truncated(Work *w, int key, int txn, bool in_table);
static void both_look(Work *w);
static void both_resolve(Work *w);
static void both_judge(Work *w);
static bool both_store(Work *w);

/* ---- apply ---- */

void
both_act(const History *history, Node *node, int self, int txn)
{
	const Txn *t = &history->txns[txn];

	if (t->truncate)
	{
		both_truncate(history, node, self, txn);
		return;
	}
	for (int o = 0; o < t->nops; o++)
	{
		const Op *op = &t->ops[o];
		Work w = {
			.history = history, .node = node, .self = self, .key = op->key, .writer = txn + 1};

		both_look(&w);
		key_set_add(history, node, txn, op);
		w.newcomer = key_set_index(&node->sets[op->key], op);
		both_resolve(&w);
		if (op->op == P2P_OP_DELETE && node->tombstone[op->key] <= txn)
			node->tombstone[op->key] = (uint8_t) (txn + 1);
	}
}

/* Apply a truncate, like rp_apply_truncate and rp_tracked_truncate. */
static void
both_truncate(const History *history, Node *node, int self, int txn)
{
	const Txn *t = &history->txns[txn];
	Work w = {.history = history, .node = node, .self = self, .writer = txn + 1};
	unsigned rows = 0;

	node_capture(history, node, self, history->n - 1);
	for (int key = 0; key < n_keys; key++)
	{
		key_set_add(history, node, txn, &t->ops[key]);
		if (key_is_contested(node, key))
			node->touched |= (uint8_t) (1u << key);
		if (node->rows[key].image != 0)
			rows |= 1u << key;
	}
	for (int key = 0; key < n_keys; key++)
		if (in(rows, key))
			both_resolve_truncated(&w, key, txn, true);
	for (int key = 0; key < n_keys; key++)
		if (key_is_contested(node, key))
			both_resolve_truncated(&w, key, txn, false);
	for (int key = 0; key < n_keys; key++)
	{
		node->locked |= (uint8_t) (1u << key);
		if (node->tombstone[key] <= txn)
			node->tombstone[key] = (uint8_t) (txn + 1);
		if (plant == PLANT_truncate_displaced ? node->displaced[key].writer <= txn + 1
											  : key_is_deleted(node, key))
			displaced_drop(node, key);
	}
}

/* Return whether all siblings are deletes. */
static bool
key_is_deleted(const Node *node, int key)
{
	const P2pKeyVersion *siblings[MAX_VERSIONS];
	uint32_t n = p2p_keyset_siblings(&node->sets[key], siblings, MAX_VERSIONS);
	bool deleted = true;

	for (uint32_t i = 0; i < n; i++)
		deleted &= siblings[i]->op == P2P_OP_DELETE;
	return deleted;
}

/* Judge a key of a truncated table, if it has a row in the table or has none, as in_table says. */
static void
both_resolve_truncated(Work *w, int key, int txn, bool in_table)
{
	Node *node = w->node;
	const Op *op = &w->history->txns[txn].ops[key];

	if (in_table != (node->rows[key].image != 0))
		return;
	w->key = key;
	w->held = w->hands_off = false;
	both_look(w);
	w->newcomer = key_set_index(&node->sets[key], op);
	both_resolve(w);
}

void
both_follow_up(const History *history, Node *node, int self, int key)
{
	Work w = {.history = history, .node = node, .self = self, .key = key, .newcomer = -1};
	const P2pKeySet *set = &node->sets[key];
	bool has_row = false;
	bool raw = false;

	node->touched &= (uint8_t) ~(1u << key);
	for (uint32_t i = 0; i < set->count; i++)
		has_row |= set->versions[i].op != P2P_OP_DELETE;
	if (plant == PLANT_no_follow_up || !has_row)
		return;
	both_look(&w);
	for (uint32_t i = 0; i < set->count && writer_origin(&w, node->rows[key].writer) == self; i++)
		raw |= key_set_writer(history, &set->versions[i]) == node->rows[key].writer &&
			   (plant == PLANT_fold_winner ||
				set->versions[i].version.stamp != p2p_keyset_winner(set)->version.stamp);
	w.hands_off = !raw && !w.over_displaced;
	both_resolve(&w);
	node->locked = 0;
	node->values_locked = 0;
}

/* Find the row in the table or among the displaced ones. Capture has read its writer afterwards. */
static void
both_look(Work *w)
{
	Node *node = w->node;
	Row *row = &node->rows[w->key];

	if (writer_origin(w, row->writer) == w->self)
		node_capture(w->history, node, w->self, row->writer - 1);
	/*
	 * no client can remove a displaced row, so let capture read the local writes that may have
	 * superseded it: their versions may be lower than ours
	 */
	if (row->image == 0 && node->displaced[w->key].image != 0 && plant != PLANT_unread_truncate)
		node_capture(w->history, node, w->self, w->history->n - 1);
	if (plant != PLANT_late_notes)
		notes_apply(w);
	w->in_table = row->image != 0;
	w->is_displaced = !w->in_table && node->displaced[w->key].image != 0;
	w->over_displaced = w->in_table && node->displaced[w->key].image != 0;
	w->here = w->in_table ? *row : node->displaced[w->key];
	if (w->in_table)
		node->locked |= (uint8_t) (1u << w->key);
	if (w->over_displaced && setting->merge == COUNTER)
		w->here.column = (int16_t) (w->here.column + displaced_count(w, w->key));
}

/* Judge a key, and store the result. */
static void
both_resolve(Work *w)
{
	Node *node = w->node;
	P2pKeySet *set = &node->sets[w->key];
	uint32_t known = set->count;
	const void *newcomer = w->newcomer < 0 ? NULL : set->versions[w->newcomer].payload;

	both_judge(w);
	if (!both_store(w))
		return;

	/* the key is locked now; let capture read local deletes that were not known before */
	if (plant == PLANT_late_count)
		known = set->count;
	node_capture(w->history, node, w->self, w->history->n - 1);
	if (set->count == known)
		return;
	if (plant != PLANT_unmoved)
		w->newcomer = key_set_index(set, newcomer); /* it may have moved */
	w->in_table = node->rows[w->key].image != 0;
	w->is_displaced = !w->in_table && node->displaced[w->key].image != 0;
	both_judge(w);
	(void) both_store(w);
}

/* Decide about the row again. */
static void
both_judge(Work *w)
{
	w->verdict = tracked_judge(w->history, w->node, w->self, w->key, w->newcomer, w->here);
}

/*
 * Store the result. Return true if there was no row (except a displaced one) and no client can
 * insert one now.
 */
static bool
both_store(Work *w)
{
	Node *node = w->node;
	Row row = w->verdict.row;
	bool same = row.image == w->here.image && row.column == w->here.column &&
				memcmp(row.unique, w->here.unique, sizeof row.unique) == 0;

	if (w->verdict.winner == 0 || w->hands_off)
		return false;
	if (row.image == 0 && !w->in_table)
	{
		if (w->is_displaced)
			displaced_drop(node, w->key);
		if (w->held || w->newcomer < 0 || !absence_matters(w))
			return false;
		node->locked |= (uint8_t) (1u << w->key);
		w->held = true;
		return true;
	}
	if (row.image == 0)
	{
		node->dirty |= node->may_displace;
		claim_lock(node, w->key, &node->rows[w->key]);
		node->rows[w->key] = (Row) {0};
		if (w->over_displaced)
			displaced_drop(node, w->key);
		return false;
	}
	if (same && !w->verdict.rewrite && !w->over_displaced && !w->verdict.newcomer_wins)
		return false;
	row.writer = (uint8_t) w->verdict.winner;
	if (claim_store(w, w->key, row, w->in_table) && w->over_displaced)
		displaced_drop(node, w->key);
	return !w->in_table;
}

/* ---- clients ---- */

bool
both_may_write(const History *history, const Node *node, int txn)
{
	const Txn *t = &history->txns[txn];
	bool moves = t->nops == 2 && t->ops[0].op == P2P_OP_DELETE && t->ops[1].op != P2P_OP_DELETE;
	Row seen[MAX_KEYS];
	Row after[MAX_KEYS];

	if (t->truncate)
		return true;
	rules_both(history, t->past, seen);
	memcpy(after, node->rows, sizeof after);
	for (int o = 0; o < t->nops; o++)
	{
		const Op *op = &t->ops[o];
		Row *row = &after[op->key];
		Row stored = rules_stored(op);
		bool saw = seen[op->key].image != 0 && !seen[op->key].displaced;

		if (saw != (row->image != 0) || in(node->locked, op->key))
			return false;
		if (saw && (rules_may_count() || moves) && row->column != seen[op->key].column)
			return false;
		if (saw && moves && row->unique[0] != seen[op->key].unique[0])
			return false;
		if (stored.image != 0 && in(node->values_locked, rules_claim(&stored)) &&
			rules_claim(&stored) != 0)
			return false;
		for (int key = 0; key < n_keys; key++)
			if (key != op->key && rules_rows_conflict(&stored, &after[key]))
				return false;
		*row = stored;
	}
	return true;
}

void
both_write(const History *history, Node *node, int txn)
{
	const Txn *t = &history->txns[txn];

	for (int o = 0; o < t->nops; o++)
	{
		Row *row = &node->rows[t->ops[o].key];

		*row = rules_stored(&t->ops[o]);
		if (row->image != 0)
			row->writer = (uint8_t) (txn + 1);
	}
}

bool
both_is_right(const History *history, const Node *node)
{
	Row rows[MAX_KEYS];

	rules_both(history, node->applied, rows);
	for (int key = 0; key < n_keys; key++)
	{
		const Row *must = &rows[key];
		const Row *row = &node->rows[key];

		if (must->displaced || must->image == 0)
		{
			if (row->image != 0 || (node->displaced[key].image != 0) != must->displaced)
				return false;
			row = &node->displaced[key];
		}
		else if (node->displaced[key].image != 0)
			return false;
		if (row->image != must->image ||
			(row->image != 0 && (row->column != must->column || row->unique[0] != must->unique[0])))
			return false;
	}
	return true;
}
