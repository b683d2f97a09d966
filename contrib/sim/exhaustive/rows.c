/*
 * rows.c
 *	  Tables that are not tracked: the version of a row is that of its writer.
 */
#include "rows.h"

#include "p2p_resolve.h"

#include "capture.h"
#include "plants.h"

static P2pVersion rows_version(const History *history, const Node *node, int writer);

void
rows_act(const History *history, Node *node, int self, int txn)
{
	const Txn *t = &history->txns[txn];

	for (int o = 0; o < t->nops; o++)
	{
		const Op *op = &t->ops[o];
		Row *row = &node->rows[op->key];
		P2pKeyState here = {.row_exists = row->image != 0};
		P2pDecision decision;

		if (row->image != 0 && row->raw)
			node_capture(history, node, self, row->writer - 1);
		if (row->image != 0 || t->truncate)
			node->locked |= (uint8_t) (1u << op->key);
		here.row = rows_version(history, node, row->image != 0 ? row->writer : 0);
		here.tombstone = rows_version(history, node, node->tombstone[op->key]);
		decision = p2p_resolve(op->op, &t->version, &t->deps, &here);
		if (plant == PLANT_last_arrival)
			decision.incoming_wins = true;
		if (!decision.incoming_wins)
			continue;
		if (op->op == P2P_OP_DELETE)
		{
			*row = (Row) {0};
			if (plant != PLANT_no_tombstone)
				node->tombstone[op->key] = (uint8_t) (txn + 1);
			continue;
		}
		if (row->image == 0 && plant != PLANT_no_delete_barrier)
		{
			node_capture(history, node, self, history->n - 1);
			if (node->tombstone[op->key] > txn + 1)
				continue;
		}
		node->locked |= (uint8_t) (1u << op->key);
		*row = (Row) {.image = op->image, .writer = (uint8_t) (txn + 1), .column = op->column};
	}
}

/* Return the version of a writer (1 + transaction) as the node knows it. */
static P2pVersion
rows_version(const History *history, const Node *node, int writer)
{
	P2pVersion ancient = {0};

	if (writer == 0 || in(node->forgotten, writer - 1))
		return ancient;
	return history->txns[writer - 1].version;
}
