/*
 * displaced_return.h
 *	  The transactions in which apply puts displaced rows back, between those of other nodes.
 */
#ifndef RP_CONFLICT_DISPLACED_RETURN_H
#define RP_CONFLICT_DISPLACED_RETURN_H

#include "postgres.h"

#include "conflict/claims.h"

/*
 * Begin a transaction that writes rows for no transaction of an origin. It has a snapshot, and its
 * writes reach no other node. The current memory context is then that of the transaction.
 */
void rp_returning_begin(RpApplyTransaction *txn);
/* Make the constraints hold, and commit. */
void rp_returning_commit(RpApplyTransaction *txn);

/*
 * Put rows (RpTableRow *, the greatest first) back in one commit, each with its own version. Return
 * whether any was stored. Call this outside a transaction, like the next function.
 */
bool rp_displaced_return(const List *rows);
/* Displace the lesser rows in its table that conflict with a claim. Return whether there were any.
 */
bool rp_claim_enforce(const RpTableRow *claim);

#endif /* RP_CONFLICT_DISPLACED_RETURN_H */
