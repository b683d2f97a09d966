/*
 * claim.h
 *	  Locks a key in a shell, and makes sure that the shell has the newest row of that key.
 */
#ifndef RP_PLACEMENT_CLAIM_H
#define RP_PLACEMENT_CLAIM_H

#include "postgres.h"

#include "executor/tuptable.h"
#include "nodes/lockoptions.h"
#include "utils/relcache.h"
#include "utils/snapshot.h"

typedef enum RpClaim
{
	RP_CLAIM_SAME, /* the row is as the scan has returned it */
	RP_CLAIM_CHANGED,
	RP_CLAIM_GONE,
	RP_CLAIM_BUSY /* another transaction has locked it, and the policy is to skip it */
} RpClaim;

/*
 * Claim the row with a made-up ctid for command cid. *base: its ctid in the shell, unless it is
 * gone.
 */
RpClaim rp_claim_row(Relation rel, ItemPointer ctid, Snapshot snapshot, CommandId cid,
					 LockWaitPolicy policy, ItemPointer base);
/*
 * Call this before a row is stored under a key that may be new. If a holder has that key, its row
 * is in the shell afterwards, so that the server finds the duplicate. Returns false if this is left
 * to rp_claim_later(). on_conflict: it may not be left.
 */
bool rp_claim_key(Relation rel, TupleTableSlot *row, CommandId cid, bool on_conflict);
/* Note a row that was just stored, and whose key is still to be checked. */
void rp_claim_later(Relation rel, TupleTableSlot *row);
/*
 * Check these keys if there are many, or in any case. ERROR for a duplicate. All are in the index.
 */
void rp_claims_check(bool all);
/* Call when the transaction has ended. */
void rp_claims_forget(void);

#endif /* RP_PLACEMENT_CLAIM_H */
