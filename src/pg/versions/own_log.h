/*
 * own_log.h
 *	  Follows the own log, so that apply knows local changes.
 */
#ifndef RP_OWNLOG_H
#define RP_OWNLOG_H

#include "node/shmem.h"
#include "rows/log_pass.h"
#include "rows/transaction.h"

/* Begin to follow the own log after after_seq. visit will index each change. Reads nothing yet. */
void rp_own_log_start(RpNode *node, uint64 after_seq, RpPassVisit visit);
/*
 * Index the own log up to limit_seq. Repeating the call is cheap. What has been trimmed meanwhile
 * is stable and needs no index.
 */
void rp_own_log_follow(uint64 limit_seq);
/* Return the seq up to which the own log is indexed. */
uint64 rp_own_log_seq(void);
/* Index the own log up to what capture has published. */
void rp_own_log_follow_captured(void);

/* Call at start: the key index has all local deletes that committed up to lsn. */
void rp_apply_deletes_known_to(XLogRecPtr lsn);
/*
 * Make the key index complete for all local deletes from table that have committed so far. Return
 * false if it already was.
 */
bool rp_apply_deletes_complete(RpApplyTransaction *txn, Oid table);

#endif /* RP_OWNLOG_H */
