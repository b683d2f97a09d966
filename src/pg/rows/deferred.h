/*
 * deferred.h
 *	  Deferrable unique and exclusion constraints, which may be violated until the end of a
 *	  transaction.
 */
#ifndef RP_ROWS_DEFERRED_H
#define RP_ROWS_DEFERRED_H

#include "postgres.h"

#include "rows/relation.h"

/* A row that may violate the constraint of an index. */
typedef struct RpUnchecked
{
	Oid table;
	Oid index;
	ItemPointerData tid;
	Oid owner; /* of the table */
} RpUnchecked;

/*
 * Remember that `store`, which was just written, may violate the constraints of these indexes. The
 * list can be NIL.
 */
void rp_deferred_note(RpOpenRelation *open, List *indexes);
/*
 * Return the remembered rows (RpUnchecked *), and forget them. Call at the end of each transaction.
 */
List *rp_deferred_take(void);
/*
 * ERROR if a row violates the constraint, unless the transaction has changed or deleted it again.
 */
void rp_deferred_check(const RpUnchecked *row);
/* Take the remembered rows, and return whether none of them violates its constraint now. */
bool rp_deferred_are_valid(void);
/* Forget the remembered rows after an abort. */
void rp_deferred_abort(void);

#endif /* RP_ROWS_DEFERRED_H */
