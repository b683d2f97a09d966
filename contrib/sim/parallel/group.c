/*
 * group.c
 *	  A commit group: transactions of any origins, each after its past.
 */
#include "group.h"
#include "history.h"

/* Make a commit group in which nothing is skipped or hinted. txns must not be part of it. */
void
group_read(CommitGroup *group, const Txn *const *txns, int ntxns)
{
	*group = (CommitGroup) {.ntxns = ntxns};
	for (int t = 0; t < ntxns; t++)
	{
		const Txn *txn = group->txns[t] = txns[t];

		for (const Change *c = txn->changes; c < txn->changes + txn->nchanges; c++)
			group->items[group->nitems++] =
				(Item) {.txn = txn, .change = c, .previous = -1, .old_count = c->old_count};
	}
}

/* Return the transaction whose origin and seq the commit record has. */
const Txn *
group_last(const CommitGroup *group)
{
	return group->txns[group->ntxns - 1];
}

/* Advance a vector over all transactions of a commit group. */
void
group_advance(const CommitGroup *group, int *vector)
{
	for (int t = 0; t < group->ntxns; t++)
		vector[group->txns[t]->origin] = group->txns[t]->seq;
}

/* Raise the floor to the greatest stamp. Stamps of concurrent transactions are in any order. */
void
group_raise_floor(const CommitGroup *group)
{
	int from = plant == FLOOR_OF_LAST ? group->ntxns - 1 : 0;
	int end = plant == FLOOR_OF_FIRST ? 1 : group->ntxns;

	for (int t = from; t < end; t++)
		floor_raise(LOCAL, group->txns[t]);
}

/* Enter the deletes of a commit group into an index. */
void
group_enter_tombstones(const CommitGroup *group, Tombstones index)
{
	for (int t = 0; t < group->ntxns; t++)
		tombstones_enter(index, group->txns[t], group->txns[t]);
}
