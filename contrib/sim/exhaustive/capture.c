/*
 * capture.c
 *	  What capture does when it reads a local transaction: from then on key sets and tombstones
 *	  contain it, and keys are noted that must be checked again.
 */
#include "capture.h"

#include "p2p_keyset.h"
#include "p2p_stamp.h"

#include "key_set.h"
#include "plants.h"
#include "settings.h"

void
node_capture(const History *history, Node *node, int self, int i)
{
	for (int j = 0; j <= i; j++)
	{
		const Txn *t = &history->txns[j];

		if (t->origin != self || !in(node->applied, j) || in(node->captured, j))
			continue;
		node->captured |= (uint8_t) (1u << j);
		node->forked |= node->out == j + 1 && !stamp_is_as_before(history, node, j);
		for (int o = 0; o < t->nops; o++)
		{
			P2pKeySet *set = &node->sets[t->ops[o].key];
			bool contested = is_both() && key_is_contested(node, t->ops[o].key);

			if (is_both())
			{
				key_set_add(history, node, j, &t->ops[o]);
				capture_note_displaced(history, node, j, &t->ops[o], contested);
			}
			else if (setting->tracked)
			{
				key_set_add(history, node, j, &t->ops[o]);
				if (!claims)
					node->touched |= (uint8_t) (1u << t->ops[o].key);
				for (uint32_t v = 0; plant == PLANT_siblings_by_stamp && v + 1 < set->count; v++)
				{
					set->versions[v].covered = true;
					p2p_keyset_recount(set);
				}
			}
			else if (t->ops[o].op == P2P_OP_DELETE && node->tombstone[t->ops[o].key] <= j)
				node->tombstone[t->ops[o].key] = (uint8_t) (j + 1);
		}
	}
}

bool
stamp_can_be(const History *history, const Node *node, int i)
{
	P2pStamp floor = node->begun == 0 ? 0 : history->txns[node->begun - 1].version.stamp;

	return p2p_stamp_next(0, 0, floor) <= history->txns[i].version.stamp;
}

bool
stamp_is_as_before(const History *history, const Node *node, int i)
{
	return plant != PLANT_floor_as_read || stamp_can_be(history, node, i);
}

bool
key_is_contested(const Node *node, int key)
{
	const P2pKeyVersion *siblings[2];

	return p2p_keyset_siblings(&node->sets[key], siblings, 2) > 1;
}

void
capture_note_displaced(const History *history, Node *node, int txn, const Op *op, bool contested)
{
	if (contested || key_is_contested(node, op->key))
		node->touched |= (uint8_t) (1u << op->key);
	if (op->op == P2P_OP_DELETE && node->tombstone[op->key] <= txn)
		node->tombstone[op->key] = (uint8_t) (txn + 1);
	if (!node->may_displace)
		return;
	node->dirty = true;
	if (history->txns[txn].truncate)
	{
		if (node->noted_all <= txn)
			node->noted_all = (uint8_t) (txn + 1);
	}
	else if (in(node->may_be_displaced, op->key))
	{
		if (node->noted[op->key] <= txn)
			node->noted[op->key] = (uint8_t) (txn + 1);
		if (op->op != P2P_OP_DELETE && setting->merge == COUNTER)
			node->touched |= (uint8_t) (1u << op->key);
	}
}
