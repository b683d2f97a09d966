/*
 * keyless.h
 *	  Applies the changes of tables without a key.
 */
#ifndef RP_APPLY_KEYLESS_H
#define RP_APPLY_KEYLESS_H

#include "postgres.h"

#include "rows/transaction.h"

/*
 * Remove a row that is equal to open->old, if has_old, and insert open->incoming, if has_new. The
 * caller has become the table's owner.
 */
void rp_keyless_change(RpApplyTransaction *txn, RpOpenRelation *open, bool has_old, bool has_new);
/*
 * Remove all rows but those of transactions with a greater version. The caller has locked the table
 * exclusively, and has then waited for capture.
 */
void rp_keyless_truncate(RpApplyTransaction *txn, RpOpenRelation *open);
/* End the lookups of a transaction: at its end, and before its tables are closed. */
void rp_keyless_end(void);
/* Forget the lookups after an abort. */
void rp_keyless_abort(void);

#endif /* RP_APPLY_KEYLESS_H */
