/*
 * column_values.h
 *	  The values of a column that was added with a default that differs for each row.
 */
#ifndef RP_APPLY_COLUMN_VALUES_H
#define RP_APPLY_COLUMN_VALUES_H

#include "postgres.h"

#include "rows/transaction.h"

/*
 * Apply a VALUES item, which sets a newly added column in one existing row. open->incoming has the
 * row's key and the value. values is the same data as the origin sent it. The caller must have
 * switched to the table's owner.
 */
void rp_column_value_apply(RpApplyTransaction *txn, RpOpenRelation *open, const P2pValue *values);
/*
 * Make the next rp_column_values_follow_up() check replp2p.owed_values, because a schema change may
 * have added rows to that table.
 */
void rp_column_values_expect(void);
/*
 * Return whether this node may still have to send the values of a new column to the other nodes
 * (replp2p.owed_values). Versions must not be dropped as stable while this is true.
 */
bool rp_column_values_are_owed(void);
/*
 * Send the values of one new column for the rows that this node wrote before it had the column
 * (replp2p.owed_values). Return whether there was such work, and it was committed. After a failure,
 * calls do nothing until the retry is due. Call between transactions, with a timeout set by
 * rp_waits_limit().
 */
bool rp_column_values_follow_up(RpNode *node);

#endif /* RP_APPLY_COLUMN_VALUES_H */
