/*
 * row_size.h
 *	  Refuses a row that is too large to be sent.
 */
#ifndef RP_GUARD_ROW_SIZE_H
#define RP_GUARD_ROW_SIZE_H

#include "postgres.h"

#include "executor/tuptable.h"
#include "utils/relcache.h"

/*
 * ERROR (program_limit_exceeded) if rel is replicated, and this new row fits into no batch.
 * Allocates in CurrentMemoryContext.
 */
void rp_row_size_check(Relation rel, TupleTableSlot *row);

#endif /* RP_GUARD_ROW_SIZE_H */
