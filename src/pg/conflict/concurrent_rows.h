/*
 * concurrent_rows.h
 *	  How concurrent transactions have changed the equal rows of a table without a key. "Concurrent"
 *	  is relative to the transaction that is being applied.
 */
#ifndef RP_CONFLICT_CONCURRENT_ROWS_H
#define RP_CONFLICT_CONCURRENT_ROWS_H

#include "postgres.h"

#include "rows/transaction.h"

typedef struct RpConcurrentQuery
{
	RpApplyTransaction *txn;
	Oid relid;
	RpKeyHash hash;       /* of the rows: rp_row_values_hash() */
	uint64 own_seq;       /* local transactions count up to this seq, which is captured */
	P2pVersion truncated; /* lesser versions do not count */
} RpConcurrentQuery;

typedef struct RpConcurrentRows
{
	bool inserted;         /* a concurrent transaction has inserted an equal row */
	RpSlotVersion deleted; /* version of one that has deleted an equal row; all zero: none */
	bool unclear;          /* one of them has changed the table while it had a key */
} RpConcurrentRows;

/* Return what the concurrent transactions have done to the rows. ERROR if a log cannot be read. */
RpConcurrentRows rp_concurrent_rows(const RpConcurrentQuery *query);
/*
 * Return how many equal rows would be left if only the concurrent transactions were applied to an
 * empty table (p2p_bag.h).
 */
uint32 rp_concurrent_survivors(const RpConcurrentQuery *query);
/* Free the index if most of it is no longer needed. Call periodically, between transactions. */
void rp_concurrent_rows_sweep(void);

#endif /* RP_CONFLICT_CONCURRENT_ROWS_H */
