/*
 * dropped_values.h
 *	  Decides whether a late row loses a value with a dropped column.
 */
#ifndef RP_APPLY_DROPPED_VALUES_H
#define RP_APPLY_DROPPED_VALUES_H

#include "postgres.h"

#include "rows/transaction.h"
#include "schema/late_rows/translate.h"

/* What a change does to a dropped column, as far as the change itself shows. */
typedef enum RpDroppedValue
{
	RP_DROPPED_NO_VALUE,
	RP_DROPPED_SAME_VALUE,
	RP_DROPPED_NEW_VALUE,
	RP_DROPPED_ANY_VALUE /* an update does not say whether it has changed the value */
} RpDroppedValue;

/* Judge one column of an insert or update. old_values is NULL if the change has no old row. */
RpDroppedValue rp_dropped_value(P2pTag tag, const P2pValue *old_values, const P2pValue *new_values,
								uint32 column);

/*
 * Return the drop of a column by which an insert or update loses a value, or NULL. Call this when
 * its rows are in the slots of `open`, and before it is applied. It can lock the local row.
 */
const RpDrop *rp_dropped_value_find(RpApplyTransaction *txn, RpOpenRelation *open, P2pTag tag,
									const P2pValue *old_values, const P2pValue *new_values);

#endif /* RP_APPLY_DROPPED_VALUES_H */
