/*
 * void_updates.h
 *	  Takes back the updates of tables without a key that have lost their old row to another change.
 */
#ifndef RP_APPLY_VOID_UPDATES_H
#define RP_APPLY_VOID_UPDATES_H

#include "postgres.h"

#include "rows/transaction.h"

/* Call this after the last change of a transaction, and after rp_keyless_end(). */
void rp_void_updates_take_back(RpApplyTransaction *txn);

#endif /* RP_APPLY_VOID_UPDATES_H */
