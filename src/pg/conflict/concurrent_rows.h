/*
 * concurrent_rows.h
 *	  What the transactions that are concurrent with the applied one have done to the equal rows of
 *	  a table without a key.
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
	uint64 own_seq;       /* local transactions count up to this one, which is captured */
	P2pVersion truncated; /* lesser versions do not count */
} RpConcurrentQuery;

typedef struct RpConcurrentRows
{
	bool inserted;         /* one of them has added such a row */
	RpSlotVersion deleted; /* one that has deleted such a row; all zero: none */
	bool unclear;          /* one has changed the table while it had a key */
} RpConcurrentRows;

/* Return what they have done. ERROR if a log cannot be read. */
RpConcurrentRows rp_concurrent_rows(const RpConcurrentQuery *query);
/* Return how many rows survive them alone (p2p_bag.h). */
uint32 rp_concurrent_survivors(const RpConcurrentQuery *query);
/* Free the index if most of it is no longer needed. Call now and then, between transactions. */
void rp_concurrent_rows_sweep(void);

#endif /* RP_CONFLICT_CONCURRENT_ROWS_H */
