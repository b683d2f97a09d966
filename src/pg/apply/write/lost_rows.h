/*
 * lost_rows.h
 *	  Keeps the rows that lose something to a DROP or TRUNCATE which had not seen them.
 */
#ifndef RP_APPLY_LOST_ROWS_H
#define RP_APPLY_LOST_ROWS_H

#include "postgres.h"

#include "apply/choose/stream.h"
#include "rows/transaction.h"

/* The last change of the stream has no table here. Keep its row if the table was dropped. */
void rp_lost_row_if_dropped(RpApplyTransaction *txn, RpStream *stream);

/* Keep the row of a change if it loses a value with a dropped column: rp_dropped_value_find(). */
void rp_lost_row_if_narrowed(RpApplyTransaction *txn, RpOpenRelation *open, P2pTag tag,
							 const P2pValue *old_values, const P2pValue *new_values);

/* txn is applied completely. Keep the rows that it has dropped without having seen them. */
void rp_lost_rows_after_drops(RpApplyTransaction *txn);

/* txn is about to truncate a table. Keep the rows that it removes without having seen them. */
void rp_lost_rows_before_truncate(RpApplyTransaction *txn, RpOpenRelation *open);
/* Return whether the row in open->local stays when txn truncates its table. */
bool rp_row_survives_truncate(RpApplyTransaction *txn, RpOpenRelation *open, RpSlotVersion written);

#endif /* RP_APPLY_LOST_ROWS_H */
