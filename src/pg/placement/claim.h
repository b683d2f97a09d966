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

/* The result of rp_claim_row(): what has happened to a row since the scan returned it. */
typedef enum RpClaim
{
	RP_CLAIM_SAME,    /* the row is unchanged */
	RP_CLAIM_CHANGED, /* the row was updated */
	RP_CLAIM_GONE,    /* the row was deleted */
	RP_CLAIM_BUSY /* another transaction has locked the row, and the wait policy is to skip it */
} RpClaim;

/*
 * Lock the key of a fetched row for command cid, and put the newest version of the row into the
 * shell. ctid is the made-up ctid that the scan gave the row (fetched.h). Unless the row is gone or
 * skipped, *base is set to its real ctid in the shell.
 */
RpClaim rp_claim_row(Relation rel, ItemPointer ctid, Snapshot snapshot, CommandId cid,
					 LockWaitPolicy policy, ItemPointer base);
/*
 * Prepare the uniqueness check for a row that is about to be stored in a shell under a possibly new
 * key. If a holder has a row with this key, put the holder's row into the shell, so that the server
 * finds the duplicate. Returns false if the check is deferred. The caller must then store the row
 * and pass it to rp_claim_later(). With on_conflict, the check is never deferred.
 */
bool rp_claim_key(Relation rel, TupleTableSlot *row, CommandId cid, bool on_conflict);
/*
 * Queue the key of a row for rp_claims_check(). Call this after storing the row, if rp_claim_key()
 * has returned false.
 */
void rp_claim_later(Relation rel, TupleTableSlot *row);
/*
 * Ask the holders whether they already have any key that rp_claim_later() has queued. ERROR for a
 * duplicate. Unless `all` is set, do nothing until enough keys are queued for a full request. The
 * rows of the queued keys must already be in the index.
 */
void rp_claims_check(bool all);
/* Let rp_claim_key() defer no check until CurrentMemoryContext is freed. */
void rp_claims_suspend_batches(void);
/* Empty the queue of rp_claim_later(). Call this when the transaction has ended. */
void rp_claims_forget(void);

#endif /* RP_PLACEMENT_CLAIM_H */
