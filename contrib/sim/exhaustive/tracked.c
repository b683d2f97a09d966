/*
 * tracked.c
 *	  Rows made from key sets, updated step by step as the server does it.
 *
 * A row changes when a version arrives, when a local client writes it, and when it is checked again
 * after a local write. It is never computed from the set alone, because the set forgets stable
 * versions. The previous row, the set and the newcomer must be enough.
 *
 * The server does this in src/pg/conflict/tracked.c, src/pg/conflict/merge_columns.c and
 * src/pg/conflict/tracked_follow.c.
 */
#include "tracked.h"

#include "p2p_columns.h"
#include "p2p_keyset.h"

#include "capture.h"
#include "key_set.h"
#include "plants.h"
#include "rules.h"
#include "settings.h"

#define NOBODY (-1) /* no newcomer: a follow-up */

static void tracked_resolve(const History *history, Node *node, int self, int key, int newcomer,
							Row here);
static bool tracked_fold(const P2pKeyVersion *const *siblings, uint32_t n, Row *row);
static Row tracked_columns(const P2pKeySet *set, P2pSiblings siblings, int newcomer, Row here);
static void merge_column(const History *history, Node *node, int key, int newcomer, Row here,
						 const P2pKeyVersion *const *siblings, uint32_t n, Row *row, bool *rewrite);
static void merge_extreme(const P2pKeySet *set, Merge merge, const P2pKeyVersion *const *siblings,
						  uint32_t n, Row *row);
static void merge_count(P2pKeySet *set, int newcomer, Row here, Row *row);

void
tracked_act(const History *history, Node *node, int self, int txn)
{
	const Txn *t = &history->txns[txn];

	for (int o = 0; t->truncate && o < t->nops; o++)
		key_set_add(history, node, txn, &t->ops[o]);
	for (int o = 0; o < t->nops; o++)
	{
		const Op *op = &t->ops[o];
		Row *row = &node->rows[op->key];
		int newcomer;
		uint32_t known;
		Row here;

		/* wait for the writer of the row, which is then in the set */
		if (row->raw)
			node_capture(history, node, self, row->writer - 1);
		here = *row;
		if (claims && row->image == 0)
			node_capture(history, node, self, history->n - 1);
		if (row->image != 0 || t->truncate || claims)
			node->locked |= (uint8_t) (1u << op->key);
		key_set_add(history, node, txn, op);
		newcomer = key_set_index(&node->sets[op->key], op);
		if (t->truncate && here.image == 0 && plant == PLANT_truncate_rows_only)
			continue;
		tracked_resolve(history, node, self, op->key, newcomer, here);
		if (here.image != 0 || row->image == 0)
			continue;

		/* there was no row: it is locked now, and apply waits for undecoded deletes */
		node->locked |= (uint8_t) (1u << op->key);
		known = node->sets[op->key].count;
		if (plant != PLANT_no_delete_barrier)
			node_capture(history, node, self, history->n - 1);
		if (plant != PLANT_unmoved)
			newcomer = key_set_index(&node->sets[op->key], op);
		if (node->sets[op->key].count > known)
			tracked_resolve(history, node, self, op->key, newcomer, here);
	}
}

void
tracked_follow_up(const History *history, Node *node, int self, int key)
{
	if (plant != PLANT_no_follow_up && node->rows[key].image == 0 &&
		plant != PLANT_follow_rows_only)
	{
		if (plant != PLANT_no_delete_barrier)
			node_capture(history, node, self, history->n - 1);
		tracked_resolve(history, node, self, key, NOBODY, node->rows[key]);
	}
	else if (plant != PLANT_no_follow_up && node->rows[key].raw)
	{
		node_capture(history, node, self, node->rows[key].writer - 1);
		tracked_resolve(history, node, self, key, NOBODY, node->rows[key]);
	}
	node->touched &= (uint8_t) ~(1u << key);
}

/* Store the row that results from the set, the previous row and the newcomer. */
static void
tracked_resolve(const History *history, Node *node, int self, int key, int newcomer, Row here)
{
	Verdict verdict = tracked_judge(history, node, self, key, newcomer, here);
	Row row = verdict.row;

	if (row.image == 0)
		row = (Row) {0};
	else if (!verdict.rewrite && row.image == here.image && row.column == here.column)
		return; /* unchanged, whether a client wrote it or not */
	row.raw = false;
	row.writer = 0;
	node->rows[key] = row;
}

Verdict
tracked_judge(const History *history, Node *node, int self, int key, int newcomer, Row here)
{
	P2pKeySet *set = &node->sets[key];
	const P2pKeyVersion *winner = p2p_keyset_winner(set);
	const P2pKeyVersion *siblings[MAX_VERSIONS];
	uint32_t n = p2p_keyset_siblings(set, siblings, MAX_VERSIONS);
	Verdict verdict = {.winner = key_set_writer(history, winner), .row = here};
	bool foreign;
	Handler handler;
	Row folded;

	if (winner == NULL)
		return verdict;
	foreign = newcomer < 0 && history->txns[verdict.winner - 1].origin != self;
	verdict.newcomer_wins = newcomer >= 0 && winner == &set->versions[newcomer];
	if (plant == PLANT_last_arrival && newcomer >= 0)
	{
		winner = &set->versions[newcomer];
		verdict.newcomer_wins = true;
	}
	handler = rules_handler_seen(history, key_set_txn(history, winner));
	if (plant == PLANT_arrival_handler)
		for (int i = 0; i < history->n; i++)
			if (in(node->applied, i) && history->txns[i].change >= 0 &&
				!setting->changes[history->txns[i].change].is_merge)
				handler = (Handler) setting->changes[history->txns[i].change].to;

	verdict.rewrite = verdict.newcomer_wins;
	if (handler == CUSTOM && n > 1)
	{
		Row newer = rules_stored(key_set_op(winner));
		Row loser = rules_stored(key_set_op(newcomer < 0 ? winner : &set->versions[newcomer]));
		bool answers = tracked_fold(siblings, n, &folded);

		if (plant == PLANT_fold_pairwise && newcomer >= 0)
			answers = verdict.newcomer_wins ? rules_function(&here, &newer, &folded)
											: rules_function(&loser, &here, &folded);
		verdict.rewrite = true;
		verdict.row = answers ? folded : newer;
		verdict.row.column = key_set_op(winner)->column;
	}
	else if (handler == BY_STATEMENT && n > 1)
	{
		verdict.rewrite = true;
		verdict.row = rules_statements(set);
	}
	else if (winner->op == P2P_OP_DELETE)
		verdict.row = (Row) {0};
	else if (handler == BY_COLUMN && n > 1)
	{
		verdict.rewrite = true;
		verdict.row = tracked_columns(set, (P2pSiblings) {siblings, n}, newcomer, here);
	}
	else if (here.image == 0 || verdict.newcomer_wins || foreign)
		verdict.row = rules_stored(key_set_op(winner));
	if (verdict.row.image != 0)
		merge_column(history, node, key, newcomer, here, siblings, n, &verdict.row,
					 &verdict.rewrite);
	return verdict;
}

/*
 * Call the custom function for the siblings in turn. Return false if it raises an error.
 */
static bool
tracked_fold(const P2pKeyVersion *const *siblings, uint32_t n, Row *row)
{
	*row = rules_stored(key_set_op(siblings[0]));
	for (uint32_t i = 1; i < n; i++)
	{
		Row newer = rules_stored(key_set_op(siblings[i]));

		if (!rules_function(row, &newer, row))
			return false;
	}
	return true;
}

/* Callback of p2p_columns_choose(). */
static P2pColumnBits
changed_by(const P2pKeyVersion *version)
{
	return (P2pColumnBits) {&key_set_op(version)->changed,
							plant == PLANT_covered_changes && version->covered ? 0 : 1};
}

/* Return the row of by_column, like src/pg/conflict/by_column.c. */
static Row
tracked_columns(const P2pKeySet *set, P2pSiblings siblings, int newcomer, Row here)
{
	const P2pKeyVersion *sources[N_COLUMNS];
	Row whole = rules_stored(key_set_op(siblings.versions[siblings.count - 1]));
	bool is_pairwise = plant == PLANT_columns_pairwise && here.image != 0 && newcomer >= 0;
	Row row = is_pairwise ? here : whole;

	p2p_columns_choose(set, siblings, changed_by, sources, N_COLUMNS);
	for (int c = 0; c < N_COLUMNS; c++)
		if (!is_pairwise || sources[c] == &set->versions[newcomer])
			rules_column_take(&row, c, key_set_op(sources[c]));
	if (!rules_violates(&row) || plant == PLANT_unchecked_merge)
		return row;
	return plant == PLANT_violation_keeps_row && here.image != 0 ? here : whole;
}

/* Set the merged column. */
static void
merge_column(const History *history, Node *node, int key, int newcomer, Row here,
			 const P2pKeyVersion *const *siblings, uint32_t n, Row *row, bool *rewrite)
{
	const P2pKeyVersion *winner = p2p_keyset_winner(&node->sets[key]);
	Merge merge = rules_merge_seen(history, key_set_txn(history, winner));

	if (merge == MAX || merge == MIN)
	{
		if (plant == PLANT_max_pairwise && here.image != 0 && newcomer >= 0 &&
			key_set_op(&node->sets[key].versions[newcomer])->op != P2P_OP_DELETE)
		{
			int16_t column = key_set_op(&node->sets[key].versions[newcomer])->column;

			row->column = (merge == MAX) == (column > here.column) ? column : here.column;
		}
		else if (n > 1)
		{
			merge_extreme(&node->sets[key], merge, siblings, n, row);
			*rewrite = true;
		}
	}
	else if (rules_may_count())
		merge_count(&node->sets[key], newcomer, here, row);
}

static void
merge_extreme(const P2pKeySet *set, Merge merge, const P2pKeyVersion *const *siblings, uint32_t n,
			  Row *row)
{
	bool any = false;

	for (uint32_t i = 0; i < n; i++)
	{
		const Op *op = key_set_op(siblings[i]);

		if (op->op == P2P_OP_DELETE ||
			(siblings[i]->has_shape && p2p_keyset_is_spent(set, siblings[i])))
			continue;
		if (!any || (merge == MAX ? op->column > row->column : op->column < row->column))
			row->column = op->column;
		any = true;
	}
}

/* Update a counter: the existing value, and what the newcomer adds. */
static void
merge_count(P2pKeySet *set, int newcomer, Row here, Row *row)
{
	P2pKeyVersion *came = newcomer < 0 ? NULL : &set->versions[newcomer];
	P2pCounterStep step = came == NULL ? P2P_COUNTER_KEEP : p2p_keyset_counter_step(set, came);
	bool loses = came != NULL && p2p_keyset_winner(set) != came;
	P2pVersion ancient = {0};
	P2pKeySet view = *set;
	P2pKeyVersion versions[MAX_VERSIONS];

	if (plant == PLANT_void_deltas && came != NULL && came->is_delta && came->has_shape &&
		p2p_keyset_is_spent(set, came))
		step = P2P_COUNTER_ADD;
	if (plant == PLANT_losing_delta && loses && step == P2P_COUNTER_ADD)
		step = P2P_COUNTER_KEEP;
	if (plant == PLANT_losing_delete && loses && came->op == P2P_OP_DELETE)
		step = P2P_COUNTER_KEEP;
	if (plant == PLANT_deleted_deltas && came != NULL && came->is_delta)
		step = P2P_COUNTER_ADD;
	if (plant == PLANT_delete_by_stamp && came != NULL)
	{
		for (uint32_t i = 0; i < set->count; i++)
		{
			versions[i] = set->versions[i];
			versions[i].epoch = ancient;
		}
		view.versions = versions;
		step = p2p_keyset_counter_step(&view, &versions[newcomer]);
	}

	switch (step)
	{
		case P2P_COUNTER_KEEP:
			if (here.image != 0)
				row->column = here.column;
			break;
		case P2P_COUNTER_ADD:
			row->column = (int16_t) ((here.image != 0 ? here.column : 0) + key_set_op(came)->delta);
			for (const P2pKeyVersion *repeated = NULL;
				 (repeated = p2p_keyset_repeated(set, came, repeated)) != NULL;)
				row->column = (int16_t) (row->column - key_set_op(repeated)->delta);
			break;
		case P2P_COUNTER_RESTART:
			row->column =
				p2p_keyset_base(&view) == NULL ? 0 : key_set_op(p2p_keyset_base(&view))->column;
			for (uint32_t i = 0; i < view.count; i++)
				if (p2p_keyset_counts(&view, &view.versions[i]))
					row->column = (int16_t) (row->column + key_set_op(&view.versions[i])->delta);
			break;
	}
}

bool
tracked_is_right(const History *history, const Node *node, unsigned known)
{
	for (int key = 0; key < n_keys; key++)
	{
		const P2pKeyVersion *siblings[MAX_VERSIONS];
		uint32_t n = p2p_keyset_siblings(&node->sets[key], siblings, MAX_VERSIONS);
		unsigned here = 0;

		for (uint32_t i = 0; i < n; i++)
			here |= 1u << key_set_txn(history, siblings[i]);
		if (here != rules_siblings(history, known, key))
			return false;
	}
	return true;
}
