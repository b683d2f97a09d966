/*
 * own_log.h
 *	  Follows the own log, so that apply knows local changes.
 */
#ifndef RP_OWNLOG_H
#define RP_OWNLOG_H

#include "node/shmem.h"
#include "rows/transaction.h"
#include "versions/log_pass.h"

/*
 * Prepare to read this node's own change log, beginning after after_seq. rp_own_log_follow() will
 * call visit for each change, to add it to apply's indexes in memory. Nothing is read yet.
 */
void rp_own_log_start(uint64 after_seq, RpPassVisit visit);
/*
 * Read this node's own change log up to limit_seq, and add the new changes to apply's indexes in
 * memory. Repeating the call is cheap. Transactions that were trimmed meanwhile are left out,
 * because they are stable.
 */
void rp_own_log_follow(uint64 limit_seq);
/* Return the seq up to which rp_own_log_follow() has read this node's own change log. */
uint64 rp_own_log_seq(void);
/* Call rp_own_log_follow() up to the last seq that capture has published. */
void rp_own_log_follow_captured(void);

/*
 * Note that the key index has all local deletes that committed up to lsn. Call when apply starts,
 * after it has built the index.
 */
void rp_apply_deletes_set_known(XLogRecPtr lsn);
/*
 * Make sure that the key index has all local deletes from table that have committed so far. This
 * may wait for capture. Return false if the index was already known to have them all. Without
 * recent local deletes this costs only a few reads of shared memory. For InvalidOid, only truncates
 * are sure to be there afterwards.
 */
bool rp_apply_deletes_catch_up(RpApplyTransaction *txn, Oid table);
/* The same for n tables, with one wait for all of them. Only the apply worker calls this. */
bool rp_apply_deletes_catch_up_all(RpNode *node, const Oid *tables, int n);
/* Return whether rp_apply_deletes_catch_up() would have anything to do. Does not wait. */
bool rp_apply_deletes_are_new(const RpApplyTransaction *txn, Oid table);

#endif /* RP_OWNLOG_H */
