/*
 * unique.h
 *	  Stores rows in tables with further unique or exclusion constraints. Only the apply worker
 *	  calls these functions.
 */
#ifndef RP_CONFLICT_UNIQUE_H
#define RP_CONFLICT_UNIQUE_H

#include "postgres.h"

#include "conflict/neighbours.h"
#include "node/slot_version.h"
#include "rows/relation.h"
#include "rows/transaction.h"

/* Tells rp_unique_store() whether the table already has a row with the key of the new row. */
typedef enum RpHere
{
	RP_HERE_NOTHING,
	/* no row; if the new row gets displaced, block inserts of the key until the commit */
	RP_HERE_NOTHING_HOLD,
	RP_HERE_LOCKED /* open->local has the existing row, which is locked */
} RpHere;

/* The result of rp_unique_store(). */
typedef enum RpStored
{
	RP_STORED, /* the row is in the table; it may have displaced others */
	/* a row with a greater version conflicts with the row, so it was displaced */
	RP_STORED_DISPLACED,
	/* a client has changed or inserted the key's row; nothing was written, so retry */
	RP_STORE_AGAIN
} RpStored;

/*
 * Write open->store as the row of its key, with the given version, and replace the local row if
 * there is one. here says what the caller has found for the key. If the row conflicts with other
 * rows in a unique or exclusion constraint, the rows with lesser versions are displaced. An earlier
 * displaced row of the key is deleted, even if the new row is displaced, too.
 */
RpStored rp_unique_store(RpApplyTransaction *txn, RpOpenRelation *open, RpHere here,
						 const RpSlotVersion *version);
/*
 * Delete the locked row in open->local. After the commit, apply checks whether rows that it had
 * displaced can return.
 */
void rp_unique_delete(RpApplyTransaction *txn, RpOpenRelation *open);

/*
 * Displace the rows that conflict with open->store, if all of them are less than `version`. Store
 * nothing. Return whether a row was displaced.
 */
bool rp_unique_clear_way(RpApplyTransaction *txn, RpOpenRelation *open,
						 const RpSlotVersion *version);
/*
 * Return what must be kept when a row of the table is displaced: the original of a stand-in, or the
 * row with the sums of its counters. The caller drops the slot. NULL: the row itself.
 */
TupleTableSlot *rp_row_to_displace(RpApplyTransaction *txn, RpOpenRelation *open,
								   TupleTableSlot *row);

/*
 * Resolve the conflicts of the rows that txn has written and that may violate a deferrable
 * constraint. Call at the end of each transaction that writes rows.
 */
void rp_unique_resolve(RpApplyTransaction *txn);
/*
 * Resolve the conflicts that the row at tid has with other rows in unique and exclusion
 * constraints. Does nothing if there is no row at tid. Deferrable constraints count only if
 * txn->complete is set. Call as the table's owner.
 */
void rp_unique_resolve_row(RpApplyTransaction *txn, RpOpenRelation *open, ItemPointerData tid);

/*
 * Count a round of a loop that stores one row, and repeats if a client interferes. *rounds begins
 * at 0. ERROR after very many rounds: a damaged index can report a duplicate that no lookup finds.
 */
void rp_unique_round_count(const RpOpenRelation *open, int *rounds);

/* The result of rp_unique_judge_row(). */
typedef enum RpVerdict
{
	RP_STANDS, /* the row belongs in the table */
	RP_DISPLACED,
	/* undecided: the mode skips busy rows, and a local transaction is changing a conflicting row */
	RP_BUSY
} RpVerdict;

/*
 * Decide whether row, with the given version, belongs in the table, or is displaced by a
 * conflicting row with a greater version. self is the TID of row, or NULL if row is not in the
 * table. If lock is true, lock the conflicting rows. *neighbours is set to a list of them
 * (RpNeighbour *) in CurrentMemoryContext; release it with rp_neighbours_release(). If row is
 * displaced, *greatest is the conflicting row with the greatest version, and otherwise NULL. Call
 * as the table's owner.
 */
RpVerdict rp_unique_judge_row(RpApplyTransaction *txn, RpOpenRelation *open, TupleTableSlot *row,
							  const RpSlotVersion *version, ItemPointer self, bool lock,
							  List **neighbours, RpNeighbour **greatest);

#endif /* RP_CONFLICT_UNIQUE_H */
