/*
 * counter.c
 *	  The table with a counter, and the key sets that the apply worker keeps for it.
 *
 * A change adds its delta even if it loses. So the xmin of a row need not show the winner, and only
 * the key set tells whether a change is concurrent with another one. Counters count modulo 2, so
 * that they are often equal by chance. Nodes need not agree on them here: contrib/sim has that.
 */
#include "counter.h"
#include "history.h"

/* Remove the versions of a commit group that has not committed from the apply worker's sets. */
void
versions_undo(const CommitGroup *group)
{
	for (int t = 0; t < (plant == UNDO_FIRST_GROUPED ? 1 : group->ntxns); t++)
		for (int key = 0; key < w.nkeys; key++)
			w.versions[key][group->txns[t]->origin] &= ~BIT(group->txns[t]->seq);
}

/* Return whether a transaction has seen all versions of a key. */
bool
versions_are_seen(KeySets sets, const Txn *txn, int key)
{
	for (int o = 0; o < ORIGINS; o++)
		if (sets[key][o] >> ((o == txn->origin ? txn->seq : txn->seen[o]) + 1) != 0)
			return false;
	return true;
}

/* Apply a change to the key set and to the counter of `row`, which is the winner. */
Row
counter_merge(KeySets sets, Item *item, const Row *old, Row row)
{
	const Change *c = item->change;

	item->conflict.in_key_set = !versions_are_seen(sets, item->txn, c->key);
	versions_add(sets, item->txn, c->key);
	if (row.exists && c->op != P2P_OP_DELETE)
	{
		row.count = (old->count + c->row.count + c->old_count) % 2;
		row.xmin = item->txn;
	}
	return row;
}
