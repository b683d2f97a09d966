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

/* A row in the table that conflicts with the row being judged. */
typedef struct RpNeighbour
{
	TupleTableSlot *row;
	RpSlotVersion version;
} RpNeighbour;

/*
 * Find all rows in the table, except the tuple *self (or NULL), that conflict with row in a
 * constraint other than the key. Returns a list of RpNeighbour *, in CurrentMemoryContext, whose
 * slots rp_neighbours_release() drops. lock: lock the rows. Returns false if txn->no_wait is set
 * and a local transaction is changing one of them.
 */
bool rp_neighbours_find(RpApplyTransaction *txn, RpOpenRelation *open, TupleTableSlot *row,
						ItemPointer self, bool lock, List **neighbours);
void rp_neighbours_release(List *neighbours);
/*
 * Return the version of a row in the table. If the version index has dropped it as stable, it is in
 * the row's pin.
 */
RpSlotVersion rp_neighbour_version(RpApplyTransaction *txn, RpOpenRelation *open,
								   TupleTableSlot *row);

#endif /* RP_CONFLICT_NEIGHBOURS_H */
