/*
 * truncate.h
 *	  Applies a TRUNCATE.
 */
#ifndef RP_APPLY_TRUNCATE_H
#define RP_APPLY_TRUNCATE_H

#include "postgres.h"

#include "rows/transaction.h"

/*
 * Apply a TRUNCATE of the tables in maps (a list of RpRelationMap *), which the caller has locked
 * exclusively. Rows with a greater version than txn stay. flags are the change's P2P_TRUNCATE_*
 * bits.
 */
void rp_apply_truncate(RpApplyTransaction *txn, List *maps, uint8 flags);

#endif /* RP_APPLY_TRUNCATE_H */
