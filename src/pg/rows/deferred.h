/*
 * deferred.h
 *	  Deferrable unique and exclusion constraints, which may be violated until the end of a
 *	  transaction.
 */
#ifndef RP_ROWS_DEFERRED_H
#define RP_ROWS_DEFERRED_H

#include "postgres.h"

#include "rows/relation.h"

/*
 * A written row that may violate the deferrable constraint of an index, and must still be checked.
 */
typedef struct RpUnchecked
{
	Oid table;
	Oid index;
	ItemPointerData tid;
	Oid owner;     /* the role that runs the table's code */
	uint64 change; /* that has written the row, as in rp_applying */
} RpUnchecked;

/*
 * Remember that the row in open->store, which was just written, may violate the deferrable
 * constraints of indexes. indexes is a list of OIDs, and can be NIL.
 */
void rp_deferred_note(RpOpenRelation *open, List *indexes);
/*
 * Return the rows that rp_deferred_note() has remembered (RpUnchecked *), and forget them. Call at
 * the end of each transaction.
 */
List *rp_deferred_take(void);
/*
 * Raise an ERROR if row violates the constraint of its index. Does nothing if the transaction has
 * deleted the row or dropped the index since.
 */
void rp_deferred_check(const RpUnchecked *row);
/*
 * Check all rows that rp_deferred_note() has remembered, and forget them. Return true if none of
 * them violates its constraint now.
 */
bool rp_deferred_are_valid(void);
/* Forget the rows that rp_deferred_note() has remembered. Call after an abort. */
void rp_deferred_abort(void);
/* Set *tid to the live tuple of the row's index entry. Return false if there is none. */
bool rp_deferred_find(Relation rel, const RpUnchecked *row, ItemPointer tid);

#endif /* RP_ROWS_DEFERRED_H */
