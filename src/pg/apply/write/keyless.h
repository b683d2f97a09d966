/*
 * keyless.h
 *	  Applies the changes of tables without a key.
 */
#ifndef RP_APPLY_KEYLESS_H
#define RP_APPLY_KEYLESS_H

#include "postgres.h"

#include "rows/transaction.h"

/*
 * Apply one change to a table without a key. If has_old is true, remove one row that is equal to
 * open->old. If has_new is true, insert open->incoming. The caller must have switched to the
 * table's owner.
 */
void rp_keyless_change(RpApplyTransaction *txn, RpOpenRelation *open, bool has_old, bool has_new);
/*
 * Apply a TRUNCATE to a table without a key, by deleting rows. Rows of transactions with a greater
 * version than txn stay. The caller must have locked the table exclusively, and then waited for
 * capture.
 */
void rp_keyless_truncate(RpApplyTransaction *txn, RpOpenRelation *open);
/*
 * Release the snapshots and the memory that the current transaction has used to find rows in tables
 * without a key. Call at the end of the transaction, and before its tables are closed.
 */
void rp_keyless_end(void);
/*
 * Reset the state of keyless.c after an abort, which has already released its snapshots and memory.
 */
void rp_keyless_abort(void);

#endif /* RP_APPLY_KEYLESS_H */
