/*
 * failed_changes.h
 *	  Transactions that cannot be applied, with one row each in replp2p.failed_transactions, and
 *	  changes that are to be skipped.
 */
#ifndef RP_APPLY_FAILED_CHANGES_H
#define RP_APPLY_FAILED_CHANGES_H

#include "postgres.h"

#include "apply/choose/stream.h"
#include "rows/transaction.h"

/* A failed transaction, with its error and the change that failed. */
typedef struct RpFailure RpFailure;

/*
 * Describe the failure of transaction seq for rp_failure_store(), in CurrentMemoryContext. The
 * change that stream has read last is copied; error is not. Call this before the abort and before
 * the stream is reset.
 */
RpFailure *rp_failure_note(RpStream *stream, uint64 seq, const ErrorData *error);
/*
 * Write failure to replp2p.failed_transactions, as the row of the origin in slot. A transient error
 * is written only if it persists. Call this after the abort, because it runs transactions of its
 * own. Raises no error.
 */
void rp_failure_store(int slot, RpFailure *failure);
/* Describe a change of a table for an event. The text can be palloc'd. */
const char *rp_change_text(const char *operation, const char *schema, const char *table);
/* Return whether the origin in slot may have a recorded failure, or changes to skip. */
bool rp_failure_any(int slot);
/*
 * Tell stream which changes of txn to skip. These are the changes in replp2p.skipped_changes, and a
 * change that must fail at once (rp_overdue_note). Call before reading the first change of txn.
 */
void rp_failure_begin(RpApplyTransaction *txn, RpStream *stream);
/*
 * Write a skipped change of txn to the conflict history instead of applying it. change is its
 * number in txn, from 1. If the change must fail at once (rp_overdue_note), raise that ERROR
 * instead.
 */
void rp_failure_skip(RpApplyTransaction *txn, uint64 change);
/*
 * Delete the rows of txn from replp2p.failed_transactions and replp2p.skipped_changes. Call just
 * before txn commits.
 */
void rp_failure_end(RpApplyTransaction *txn);
/*
 * Forget the failures of the origin in slot, after its transaction has committed. Also add the
 * skipped changes of that transaction to the key index and the key sets, as the next start of apply
 * would. So a skipped delete still wins over earlier writes.
 */
void rp_failure_forget(int slot);
/* Return the SQL command that makes a change with this tag, such as "UPDATE". */
const char *rp_operation_name(P2pTag tag);

#endif /* RP_APPLY_FAILED_CHANGES_H */
