/*
 * p2p_unsent.h
 *	  Which rows of a node that joins again are writes that the group has never got.
 */
#ifndef P2P_UNSENT_H
#define P2P_UNSENT_H

#include <stdbool.h>

/* What the group has done to a key since the base: p2p_unsent.c. */
typedef enum P2pKeyActivity
{
	P2P_KEY_UNCHANGED,
	P2P_KEY_CHANGED,
	P2P_KEY_INSERTED /* one of the changes has inserted the key */
} P2pKeyActivity;

/* What this node has for a key. */
typedef enum P2pLocalRow
{
	P2P_ROW_MISSING,
	P2P_ROW_SHARED, /* the group has the transaction that wrote the row */
	P2P_ROW_OWN     /* the group may lack that transaction */
} P2pLocalRow;

typedef enum P2pUnsent
{
	P2P_OUTDATED,   /* the group has the right row */
	P2P_UNSENT,     /* a write of this node, which can be published */
	P2P_CONFLICTING /* perhaps a write of this node, but the group has changed the key, too */
} P2pUnsent;

/* Judge a key. is_equal says whether the group has the same row as this node, or both have none. */
P2pUnsent p2p_unsent_judge(P2pLocalRow row, P2pKeyActivity activity, bool is_equal);

/* The number of a transaction, from 1 on. A unit has the least number of its transactions. */
typedef int P2pUnit;

/* The unit of all transactions that are not published. */
#define P2P_WITHHELD 0

/* Give each of the numbers below n a unit of its own. `units` has n elements. */
void p2p_units_init(P2pUnit *units, int n);
/* Return the unit of a transaction. */
P2pUnit p2p_unit_find(P2pUnit *units, P2pUnit transaction);
/* Let two transactions share their fate. */
void p2p_units_unite(P2pUnit *units, P2pUnit a, P2pUnit b);

#endif /* P2P_UNSENT_H */
