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
 * Claim the row with a made-up ctid for command cid. Unless the row is gone, *base is set to its
 * real ctid in the shell.
 */
RpClaim rp_claim_row(Relation rel, ItemPointer ctid, Snapshot snapshot, CommandId cid,
					 LockWaitPolicy policy, ItemPointer base);
/*
 * Call this before a row is stored under a key that may be new. If a holder has that key, its row
 * is in the shell afterwards, so that the server finds the duplicate. Returns false if the check is
 * deferred; the caller must then pass the stored row to rp_claim_later(). With on_conflict, the
 * check is never deferred.
 */
bool rp_claim_key(Relation rel, TupleTableSlot *row, CommandId cid, bool on_conflict);
/* Note a row that was just stored, and whose key is still to be checked. */
void rp_claim_later(Relation rel, TupleTableSlot *row);
/*
 * Check the keys that rp_claim_later() has noted: if `all` is set, or if they fill a batch. ERROR
 * for a duplicate. Their rows must already be in the index.
 */
void rp_claims_check(bool all);
/* Call when the transaction has ended. */
void rp_claims_forget(void);

#endif /* RP_PLACEMENT_CLAIM_H */
