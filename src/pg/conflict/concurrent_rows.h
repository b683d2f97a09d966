/*
 * concurrent_rows.h
 *	  How concurrent transactions have changed the equal rows of a table without a key. "Concurrent"
 *	  is relative to the transaction that is being applied.
 */
#ifndef RP_CONFLICT_CONCURRENT_ROWS_H
#define RP_CONFLICT_CONCURRENT_ROWS_H

#include "postgres.h"

#include "rows/transaction.h"

/* An applied delete or update of a table without a key that has lost its old row to another. */
typedef struct RpVoidChange
{
	RpSlotVersion version;
	uint32 number;      /* in its transaction */
	bool has_new_row;   /* it is an update, and its insert must be void, too */
	RpKeyHash new_row;  /* rp_row_values_hash() */
	const uint64 *deps; /* of its transaction, by slot */
} RpVoidChange;

/*
 * Selects the rows with certain values in the table relid, which has no key. The query covers the
 * transactions that are concurrent with txn: they are applied here, but txn has not seen them.
 */
typedef struct RpConcurrentQuery
{
	RpApplyTransaction *txn;
	Oid relid;
	RpKeyHash hash; /* rp_row_values_hash() of the rows' values */
	uint64 own_seq; /* local transactions count up to this seq, which capture must have reached */
	P2pVersion truncated; /* version of the table's last TRUNCATE; lesser versions do not count */
	/* If this is set, txn is complete, and the query covers all that this change has not seen. */
	const RpVoidChange *as_of;
} RpConcurrentQuery;

/* What concurrent transactions have done to the rows that an RpConcurrentQuery selects. */
typedef struct RpConcurrentRows
{
	bool inserted; /* a concurrent transaction has inserted an equal row */
	/* version of a concurrent transaction that has deleted an equal row; all zero if none has */
	RpSlotVersion deleted;
	bool unclear; /* a concurrent transaction has changed the table while the table had a key */
} RpConcurrentRows;

/*
 * Return whether transactions that are concurrent with query->txn have inserted or deleted rows
 * with the values that query selects. Raises an ERROR if a log cannot be read.
 */
RpConcurrentRows rp_concurrent_rows(const RpConcurrentQuery *query);
/*
 * Return how many rows with the values that query selects would be left if only the transactions
 * concurrent with query->txn were applied to an empty table (p2p_bag.h).
 */
uint32 rp_concurrent_survivors(const RpConcurrentQuery *query);

/*
 * The next three functions carry out the rule for void changes. query->txn must be complete.
 *
 * Make the last delete of the latest rival void, and return its change in CurrentMemoryContext.
 * Return NULL if there is no rival, or if none of the transactions follows that rule.
 */
RpVoidChange *rp_concurrent_void_delete(const RpConcurrentQuery *query);
/* Make the insert of query->as_of void. The caller deletes the row. */
void rp_concurrent_void_insert(const RpConcurrentQuery *query);
/* Return the RpKeyHash of all values of which a concurrent transaction has deleted a row. */
List *rp_concurrent_deleted_values(const RpConcurrentQuery *query);

/*
 * Free the in-memory index behind rp_concurrent_rows() if most of it is no longer needed. Call
 * periodically, between transactions.
 */
void rp_concurrent_rows_sweep(void);
/* Free the index if most of its transactions are stable. Call outside of a transaction. */
void rp_concurrent_rows_drop_stable(const uint64 *stable_by_slot, int nslots);

#endif /* RP_CONFLICT_CONCURRENT_ROWS_H */
