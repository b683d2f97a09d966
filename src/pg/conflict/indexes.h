/*
 * indexes.h
 *	  Passes the changes in the logs on to the indexes that apply keeps in memory.
 */
#ifndef RP_CONFLICT_INDEXES_H
#define RP_CONFLICT_INDEXES_H

#include "postgres.h"

#include "versions/log_pass.h"

/*
 * Add the changes in the log of the member in slot to apply's indexes in memory (the key index and
 * the key sets). This covers the transactions after after_seq, up to limit_seq. A join has copied
 * the rows of the transactions up to copied_seq. Call in a transaction.
 */
void rp_foreign_log_index(RpNode *node, int slot, uint64 after_seq, uint64 limit_seq,
						  uint64 copied_seq);

/*
 * Like rp_foreign_log_index(), but only for n changes of transaction seq, which is already applied.
 * numbers has their numbers within the transaction, in ascending order. Call in a transaction.
 */
void rp_foreign_log_index_some(RpNode *node, int slot, uint64 seq, const uint64 *numbers, int n);
/*
 * Add one change from this node's own log to apply's indexes in memory, and return true. This is
 * the callback for rp_own_log_start(). Call in a transaction.
 */
bool rp_own_log_index(const RpPassItem *whole, void *arg);

#endif /* RP_CONFLICT_INDEXES_H */
