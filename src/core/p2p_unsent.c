/*
 * p2p_unsent.c
 *	  Which rows of a node that joins again are writes that the group has never got.
 *
 * This is a three-way merge. The base is a vector of transactions that both the node's tables and
 * the group contain. The group also has everything else that the node has applied. So if a key
 * differs, and the group has not changed it since the base, the node has changed it.
 *
 * These writes are published in one new transaction, under four conditions:
 *
 *	  1  The base contains no transaction that the tables lack. Otherwise an old row would look like
 *		 a write, and bring back what the group has deleted.
 *	  2  The base contains all of the node's transactions that the group has, or can still get.
 *	  3  No key conflicts. Transactions depend on earlier ones, and their bounds may be unknown.
 *	  4  The group has changed none of the keys between the comparison and the publication.
 *
 * If the group has inserted a key that is missing here, that is no conflict. Had the node deleted
 * the key, the insert would count as the later change.
 *
 * Called by src/pg/join/unsent.c. contrib/sim/unsent tries every order of events.
 */
#include "p2p_unsent.h"

P2pUnsent
p2p_unsent_judge(P2pLocalRow row, P2pKeyHistory history)
{
	if (row == P2P_ROW_SHARED || (row == P2P_ROW_MISSING && history == P2P_KEY_INSERTED))
		return P2P_OUTDATED;
	return history == P2P_KEY_UNCHANGED ? P2P_UNSENT : P2P_CONFLICTING;
}
