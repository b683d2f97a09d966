/*
 * row_values.h
 *	  Refuses a value that other nodes could not read, or would read as another one.
 */
#ifndef RP_GUARD_ROW_VALUES_H
#define RP_GUARD_ROW_VALUES_H

#include "postgres.h"

#include "executor/tuptable.h"

#include "guard/row_target.h"

/* Return whether rp_row_values_check() can refuse a row with these columns. */
bool rp_row_values_need_check(TupleDesc columns);
/*
 * ERROR (data_exception) if the target is replicated, and a value of this new row would not arrive
 * as it is. The row must be deformed. Allocates in CurrentMemoryContext.
 */
void rp_row_values_check(RpRowTarget *target, const TupleTableSlot *row);

#endif /* RP_GUARD_ROW_VALUES_H */
