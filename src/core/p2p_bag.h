/*
 * p2p_bag.h
 *	  The rule for tables without a key: how many equal rows survive a set of transactions.
 *
 * Such a table is a bag of rows. An update is a delete and an insert. Each delete removes one of
 * the equal rows that were inserted in its past, and as many deletes as possible get a row. So the
 * number of rows depends on the set of transactions, and not on their order of arrival.
 *
 * A node needs no record of old rows for this. It applies an incoming change like this:
 *
 *	  insert	 adds a row.
 *	  delete	 removes a row, if the table has more equal rows than the concurrent transactions
 *				 alone would leave.
 *	  TRUNCATE	 keeps as many rows as the transactions with a greater version alone would leave.
 *
 * A transaction with a lesser version than a TRUNCATE has no effect. contrib/sim/keyless tries
 * these rules in every order of events.
 */
#ifndef P2P_BAG_H
#define P2P_BAG_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Maximum number of origins in one call of p2p_bag_survivors(). */
#define P2P_BAG_MAX_ORIGINS 128

/* The effect of one transaction on a group of equal rows in a table without a key. */
typedef struct P2pBagChange
{
	uint32_t origin; /* the caller's index for the origin, below P2P_BAG_MAX_ORIGINS */
	uint64_t seq;
	const uint64_t *deps; /* by origin index: the last seq that the transaction had seen */
	uint32_t removed;     /* rows of other transactions that it deletes */
	uint32_t added;       /* rows that it inserts, and does not delete again */
} P2pBagChange;

/*
 * Count the next insert or delete of a transaction in *change. Before the first call,
 * change->removed and change->added must be zero.
 */
void p2p_bag_note(P2pBagChange *change, bool is_insert);

/* Return how many uint32_t of scratch space p2p_bag_survivors() needs for the n changes. */
size_t p2p_bag_scratch(const P2pBagChange *changes, uint32_t n);

/*
 * Return how many equal rows are left if only the n changes are applied to an empty table. The
 * changes must be sorted by origin and seq. Together they must add fewer than 2^32 rows.
 * p2p_bag_scratch() gives the size of scratch.
 */
uint32_t p2p_bag_survivors(const P2pBagChange *changes, uint32_t n, uint32_t *scratch);

#endif /* P2P_BAG_H */
