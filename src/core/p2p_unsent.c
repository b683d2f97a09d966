/*
 * p2p_unsent.c
 *	  Which rows of a node that joins again are writes that the group has never got.
 *
 * This is a three-way merge. The base is a vector of transactions that both the node's tables and
 * the group contain. The group also has everything else that the node has applied. So if a key
 * differs, and the group has not changed it since the base, the node has changed it.
 *
 * Only the last row of each key is known. So transactions that have written the same key form a
 * unit, which is published wholly or not at all. If the bounds of the transactions are unknown,
 * there is one unit. The units are a disjoint-set forest with path halving (Tarjan and van Leeuwen,
 * 1984). A unit is published under four conditions:
 *
 *	  1  The base contains no transaction that the tables lack. Otherwise an old row would look like
 *		 a write, and bring back what the group has deleted.
 *	  2  The base contains all of the node's transactions that the group has, or can still get.
 *	  3  None of its keys conflicts.
 *	  4  The group has changed none of its keys between the comparison and the publication.
 *
 * A key that both sides have changed conflicts even if the rows are equal: both may have added 1.
 *
 * If the group has inserted a key that is missing here, that is no conflict. Had the node deleted
 * the key, the insert would count as the later change.
 *
 * Called by src/pg/join/differences/unsent.c. contrib/sim/unsent tries every order of events.
 */
#include "p2p_unsent.h"

P2pUnsent
p2p_unsent_judge(P2pLocalRow row, P2pKeyActivity activity, bool is_equal)
{
	if (row == P2P_ROW_SHARED || (row == P2P_ROW_MISSING && activity == P2P_KEY_INSERTED))
		return P2P_OUTDATED;
	if (activity != P2P_KEY_UNCHANGED)
		return P2P_CONFLICTING;
	return is_equal ? P2P_OUTDATED : P2P_UNSENT;
}

void
p2p_units_init(P2pUnit *units, int n)
{
	for (P2pUnit i = 0; i < n; i++)
		units[i] = i;
}

P2pUnit
p2p_unit_find(P2pUnit *units, P2pUnit transaction)
{
	while (units[transaction] != transaction)
	{
		units[transaction] = units[units[transaction]];
		transaction = units[transaction];
	}
	return transaction;
}

void
p2p_units_unite(P2pUnit *units, P2pUnit a, P2pUnit b)
{
	a = p2p_unit_find(units, a);
	b = p2p_unit_find(units, b);
	units[a] = units[b] = a < b ? a : b;
}
