/*
 * neighbours.h
 *	  Finds the rows in a table that conflict with a row in a unique or exclusion constraint. Only
 *	  the apply worker calls these functions, as the table's owner.
 */
#ifndef RP_CONFLICT_NEIGHBOURS_H
#define RP_CONFLICT_NEIGHBOURS_H

#include "postgres.h"

#include "node/slot_version.h"
#include "rows/relation.h"
#include "rows/transaction.h"

/*
 * A row in a table that conflicts with another row in a unique or exclusion constraint, and its
 * version.
 */
typedef struct RpNeighbour
{
	TupleTableSlot *row;
	RpSlotVersion version;
} RpNeighbour;

/* How rp_neighbours_find() looks. */
#define RP_NEIGHBOURS_LOCK 1    /* lock the rows */
#define RP_NEIGHBOURS_NO_WAIT 2 /* return false if a local transaction is changing one of them */

/*
 * Find all rows in the table that conflict with row in a unique or exclusion constraint other than
 * the key. If self is not NULL, the tuple at that TID is ignored. *neighbours is set to a list of
 * RpNeighbour * in CurrentMemoryContext; release it with rp_neighbours_release().
 */
bool rp_neighbours_find(RpApplyTransaction *txn, RpOpenRelation *open, TupleTableSlot *row,
						ItemPointer self, int how, List **neighbours);
/*
 * Return a hash (RpKeyHash *) for each such constraint in which a row can conflict. Rows that
 * conflict have a common hash.
 */
List *rp_neighbour_hashes(RpOpenRelation *open, TupleTableSlot *row);
/* Return whether two rows conflict in such a constraint. Neither need be in the table. */
bool rp_rows_conflict(RpOpenRelation *open, TupleTableSlot *a, TupleTableSlot *b);
/* Return the OIDs of the key's index and of the indexes of these constraints. */
List *rp_constraint_indexes(RpOpenRelation *open);
/* Drop the tuple slots in a list that rp_neighbours_find() has returned. */
void rp_neighbours_release(List *neighbours);
/*
 * Return the version of a row in the table. Unlike rp_row_version(), this also finds a version that
 * was dropped as stable but is kept in the row's pin (rp_displaced_pin).
 */
RpSlotVersion rp_neighbour_version(RpApplyTransaction *txn, RpOpenRelation *open,
								   TupleTableSlot *row);

#endif /* RP_CONFLICT_NEIGHBOURS_H */
