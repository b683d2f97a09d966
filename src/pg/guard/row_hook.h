/*
 * row_hook.h
 *	  Lets the guards see each row before a statement stores it.
 */
#ifndef RP_GUARD_ROW_HOOK_H
#define RP_GUARD_ROW_HOOK_H

#include "postgres.h"

#include "executor/execdesc.h"

#include "guard/row_target.h"

/* ERROR if other nodes could not get a new row. Allocates in CurrentMemoryContext. */
void rp_row_check(RpRowTarget *target, TupleTableSlot *row);
/* The same for a row that is in its table already, and is to be sent. */
void rp_stored_row_check(Relation rel, TupleTableSlot *row);

/* Call this after ExecutorStart(). */
void rp_row_hook_started(QueryDesc *query, int eflags);

#endif /* RP_GUARD_ROW_HOOK_H */
