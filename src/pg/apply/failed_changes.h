/*
 * failed_changes.h
 *	  Transactions that cannot be applied, with one row each in replp2p.failed_transactions, and
 *	  changes that are to be skipped.
 */
#ifndef RP_APPLY_FAILED_CHANGES_H
#define RP_APPLY_FAILED_CHANGES_H

#include "postgres.h"

#include "apply/stream.h"
#include "rows/transaction.h"

typedef struct RpFailure RpFailure;

/*
 * Copy what is to be recorded of the failure of transaction seq. Call before the abort and the
 * reset of the stream.
 */
RpFailure *rp_failure_note(RpStream *stream, uint64 seq, const ErrorData *error);
/* Record the failure, in transactions of its own. Call after the abort. Raises no error. */
void rp_failure_store(int slot, const RpFailure *failure);
/* Return whether this origin may have a recorded failure or changes to skip. */
bool rp_failure_any(int slot);
/* Tell the stream which changes to skip. Call at the start of a transaction. */
void rp_failure_begin(RpApplyTransaction *txn, RpStream *stream);
/* Write a skipped change to the conflict history instead of applying it. */
void rp_failure_skip(RpApplyTransaction *txn, uint64 change);
/*
 * Delete the recorded failure and the skipped changes. Call rp_failure_end() before the commit,
 * rp_failure_over() after it. The latter enters the skipped changes into the indexes of keys, as
 * the next start of apply would: a skipped delete still wins over earlier writes.
 */
void rp_failure_end(RpApplyTransaction *txn);
void rp_failure_over(int slot);

#endif /* RP_APPLY_FAILED_CHANGES_H */
