/*
 * equal_rows.h
 *	  Finds the rows of a table without a key that have certain values. Only apply does this.
 */
#ifndef RP_APPLY_EQUAL_ROWS_H
#define RP_APPLY_EQUAL_ROWS_H

#include "postgres.h"

#include "rows/transaction.h"

/*
 * The state for finding rows by their values in one table without a key, during one applied
 * transaction.
 */
typedef struct RpEqualRows RpEqualRows;

/*
 * Create the state for rp_equal_rows_find() in CurrentMemoryContext. The lookups use snapshot,
 * which the caller must keep registered for as long as it uses the state. `wanted` has the
 * RpKeyHash of the rows that will be looked up. NIL stands for the remaining deletes of txn.
 */
RpEqualRows *rp_equal_rows_begin(RpApplyTransaction *txn, Snapshot snapshot, const List *wanted);
/*
 * Find a row that is equal to open->old, and set *tid to it. Return false unless the table has more
 * than `spared` equal rows. The lookup sees the rows in the snapshot of rp_equal_rows_begin(), and
 * the later writes of the current transaction. hash must be rp_row_values_hash() of open->old. The
 * caller must have switched to the table's owner.
 */
bool rp_equal_rows_find(RpEqualRows *rows, RpOpenRelation *open, RpKeyHash hash, uint32 spared,
						ItemPointer tid);
/* Note that the caller has deleted the row that rp_equal_rows_find() last found for hash. */
void rp_equal_rows_removed(RpEqualRows *rows, RpKeyHash hash);
/* Note that the caller has inserted open->store, so that rp_equal_rows_find() can find that row. */
void rp_equal_rows_added(RpEqualRows *rows, RpOpenRelation *open);

#endif /* RP_APPLY_EQUAL_ROWS_H */
