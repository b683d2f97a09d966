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

/* The local state of the key whose row is to be stored. */
typedef enum RpHere
{
	RP_HERE_NOTHING,
	RP_HERE_NOTHING_HOLD, /* no row; if the new row is displaced, block inserts of the key */
	RP_HERE_LOCKED,       /* the row in open->local, locked */
	RP_HERE_GLANCED       /* the row in open->local, not locked */
} RpHere;

typedef enum RpStored
{
	RP_STORED,           /* the row is in the table; it may have displaced others */
	RP_STORED_DISPLACED, /* a greater row conflicts with it: see displaced_rows */
	RP_STORE_AGAIN       /* the row here has changed or is new; nothing is left behind */
} RpStored;

/*
 * Store open->store as the row of its key, with this version, replacing the local row, if any. The
 * table may have further constraints. An earlier displaced row of the key is forgotten, whether the
 * new row is stored in the table or displaced, too.
 */
RpStored rp_unique_store(RpApplyTransaction *txn, RpOpenRelation *open, RpHere here,
						 const RpSlotVersion *version);
/*
 * Delete the locked row in open->local. The rows that it displaced are judged again after the
 * commit.
 */
void rp_unique_delete(RpApplyTransaction *txn, RpOpenRelation *open);

/*
 * Judge the rows that may violate a deferrable constraint. Call it at the end of each transaction
 * that writes rows.
 */
void rp_unique_settle(RpApplyTransaction *txn);
/*
 * Resolve the conflicts of the row that the table has at tid, if any. Deferrable constraints count
 * if txn->complete is set. Call it as the table's owner.
 */
void rp_unique_settle_row(RpApplyTransaction *txn, RpOpenRelation *open, ItemPointerData tid);

typedef enum RpVerdict
{
	RP_STANDS, /* it belongs in the table */
	RP_DISPLACED,
	RP_BUSY /* txn->no_wait is set, and a local transaction is changing a row */
} RpVerdict;

/*
 * Judge row against the rows in the table, except the tuple *self (NULL: row is not in the table).
 * *neighbours lists all that conflict with it (RpNeighbour *, in CurrentMemoryContext; release it
 * with rp_neighbours_release). *greatest is the greatest of them if row is displaced, else NULL.
 * lock: lock the neighbours. Call it as the table's owner.
 */
RpVerdict rp_unique_judge_row(RpApplyTransaction *txn, RpOpenRelation *open, TupleTableSlot *row,
							  const RpSlotVersion *version, ItemPointer self, bool lock,
							  List **neighbours, RpNeighbour **greatest);

#endif /* RP_CONFLICT_UNIQUE_H */
