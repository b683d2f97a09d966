/*
 * column_values.h
 *	  The values of a column that was added with a default that differs for each row.
 */
#ifndef RP_APPLY_COLUMN_VALUES_H
#define RP_APPLY_COLUMN_VALUES_H

#include "postgres.h"

#include "rows/transaction.h"

/*
 * Apply a VALUES item, which is in open->incoming. values has the item's values as they were sent.
 * The caller has become the table's owner.
 */
void rp_column_value_apply(RpApplyTransaction *txn, RpOpenRelation *open, const P2pValue *values);
/* Note that replp2p.owed_values may have rows. */
void rp_column_values_expect(void);
/* Return whether this node may still owe values. Versions must not be forgotten until then. */
bool rp_column_values_are_owed(void);
/*
 * Send the values that this node owes, if that is due. Return whether a transaction was committed.
 * Call between transactions, with a timeout set by rp_waits_limit().
 */
bool rp_column_values_follow_up(RpNode *node);

#endif /* RP_APPLY_COLUMN_VALUES_H */
