/*
 * early.h
 *	  Begins to apply a large transaction before all its parts have arrived.
 */
#ifndef RP_APPLY_EARLY_H
#define RP_APPLY_EARLY_H

#include "postgres.h"

#include "apply/stream.h"
#include "rows/transaction.h"

/* Begin an early attempt. There is only one for each transaction. */
void rp_early_begin(RpApplyTransaction *txn);
/* Check whether all parts are here by now. If not, ERROR if the attempt must give way. */
void rp_early_check(RpApplyTransaction *txn, RpStream *stream);
/* Wait for the next part. ERROR if it does not arrive soon, or if the attempt must give way. */
void rp_early_wait(RpApplyTransaction *txn, RpStream *stream);

#endif /* RP_APPLY_EARLY_H */
