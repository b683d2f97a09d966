/*
 * truncate.h
 *	  Applies a TRUNCATE.
 */
#ifndef RP_APPLY_TRUNCATE_H
#define RP_APPLY_TRUNCATE_H

#include "postgres.h"

#include "rows/transaction.h"

/* Apply a TRUNCATE of these tables. */
void rp_apply_truncate(RpApplyTransaction *txn, List *maps, uint8 flags);

#endif /* RP_APPLY_TRUNCATE_H */
