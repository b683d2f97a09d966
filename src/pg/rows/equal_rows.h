/*
 * equal_rows.h
 *	  Finds the rows of a table without a key that have certain values. Only apply does this.
 */
#ifndef RP_ROWS_EQUAL_ROWS_H
#define RP_ROWS_EQUAL_ROWS_H

#include "postgres.h"

#include "rows/transaction.h"

/* The lookups of one applied transaction in one table. */
typedef struct RpEqualRows RpEqualRows;

/*
 * Begin the lookups, in CurrentMemoryContext. The caller keeps the snapshot registered while they
 * last.
 */
RpEqualRows *rp_equal_rows_begin(RpApplyTransaction *txn, Snapshot snapshot);
/*
 * Return whether the snapshot shows more than `spared` rows that are equal to open->old, taking the
 * later writes of the current transaction into account. If so, *tid is one of them. hash:
 * rp_row_values_hash() of open->old. The caller has become the table's owner.
 */
bool rp_equal_rows_find(RpEqualRows *rows, RpOpenRelation *open, RpKeyHash hash, uint32 spared,
						ItemPointer tid);
/* Note that the row which was found last was removed. */
void rp_equal_rows_removed(RpEqualRows *rows, RpKeyHash hash);
/* Note that open->store was inserted. */
void rp_equal_rows_added(RpEqualRows *rows, RpOpenRelation *open);

#endif /* RP_ROWS_EQUAL_ROWS_H */
