/*
 * row_size.h
 *	  Refuses a row that is too large to be sent.
 */
#ifndef RP_GUARD_ROW_SIZE_H
#define RP_GUARD_ROW_SIZE_H

#include "postgres.h"

#include "executor/tuptable.h"

#include "guard/row_target.h"

/*
 * ERROR (program_limit_exceeded) if the target is replicated, and this new row fits into no batch.
 * The row must be deformed. Allocates in CurrentMemoryContext.
 */
void rp_row_size_check(RpRowTarget *target, const TupleTableSlot *row);
/* Likewise for an update, if it also sends its old row. */
void rp_update_size_check(RpRowTarget *target, TupleTableSlot *old_row, const TupleTableSlot *row);

#endif /* RP_GUARD_ROW_SIZE_H */
