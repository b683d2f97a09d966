/*
 * early.h
 *	  Begins to apply a large transaction before all its parts have arrived.
 */
#ifndef RP_APPLY_EARLY_H
#define RP_APPLY_EARLY_H

#include "postgres.h"

#include "apply/choose/stream.h"
#include "rows/transaction.h"

/*
 * Note that txn is begun early, that is, before all its parts have arrived. A worker begins each
 * transaction early at most once.
 */
void rp_early_begin(RpApplyTransaction *txn);
/*
 * End the early mode if all parts of the transaction have arrived. Otherwise raise an ERROR if the
 * transaction must be rolled back for now, for example because a client waits for one of its locks.
 * early.c lists the reasons.
 */
void rp_early_check(RpApplyTransaction *txn, RpStream *stream);
/*
 * Wait until the next part of the early transaction txn has arrived. Raise an ERROR if the part
 * does not arrive soon, or if rp_early_check() finds a reason to roll back.
 */
void rp_early_wait(RpApplyTransaction *txn, RpStream *stream);

#endif /* RP_APPLY_EARLY_H */
