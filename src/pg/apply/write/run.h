/*
 * run.h
 *	  Stores consecutive inserts into one table together.
 */
#ifndef RP_APPLY_RUN_H
#define RP_APPLY_RUN_H

#include "postgres.h"

#include "rows/relation.h"
#include "rows/transaction.h"

/*
 * Add the row in open->incoming to the run, a buffer of consecutive inserts into one table that are
 * stored together. Return false if the row does not qualify. The caller must then call
 * rp_run_flush(), and apply the insert by rp_key_change().
 */
bool rp_run_take(RpApplyTransaction *txn, RpOpenRelation *open);
/*
 * Insert the rows that rp_run_take() has buffered into their table. Return whether there were any.
 * This may overwrite the slots of that table's RpOpenRelation. Call this before any change other
 * than the next insert into the same table.
 */
bool rp_run_flush(RpApplyTransaction *txn);
/* Discard the rows that rp_run_take() has buffered. Call after an abort. */
void rp_run_abort(void);

#endif /* RP_APPLY_RUN_H */
