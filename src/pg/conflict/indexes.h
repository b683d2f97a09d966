/*
 * indexes.h
 *	  Passes the changes in the logs on to the indexes that apply keeps in memory.
 */
#ifndef RP_CONFLICT_INDEXES_H
#define RP_CONFLICT_INDEXES_H

#include "postgres.h"

#include "rows/log_pass.h"

/*
 * Index another member's log after after_seq, up to limit_seq. The rows of transactions up to
 * copied_seq came with a join's copy. All functions in this header must be called in a transaction.
 */
void rp_foreign_log_index(RpNode *node, int slot, uint64 after_seq, uint64 limit_seq,
						  uint64 copied_seq);

/*
 * Index these changes of one transaction that is applied. They are given by their numbers in it,
 * ascending.
 */
void rp_foreign_log_index_some(RpNode *node, int slot, uint64 seq, const uint64 *numbers, int n);
/* Index one item of the own log: the function for rp_own_log_start(). */
bool rp_own_log_index(const RpPassItem *whole, void *arg);

#endif /* RP_CONFLICT_INDEXES_H */
