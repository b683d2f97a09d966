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
 * Add the insert of open->incoming to the run. Return false if it does not fit in; then flush the
 * run and apply the insert the usual way.
 */
bool rp_run_take(RpApplyTransaction *txn, RpOpenRelation *open);
/*
 * Store the gathered rows. Return whether there were any. Call this before any change other than
 * the next insert into their table.
 */
bool rp_run_flush(RpApplyTransaction *txn);
/* Forget the gathered rows. Call after an abort. */
void rp_run_abort(void);

#endif /* RP_APPLY_RUN_H */
