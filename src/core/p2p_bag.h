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
 * A transaction with a lesser version than a TRUNCATE has no effect.
 *
 * If there are more deletes than rows, the latest ones are void. An update whose delete is void
 * must not add a row, so its insert is void, too. For example, a and b update the only row x:
 *
 *	  10:00:01	a	x -> y
 *	  10:00:02	b	x -> z		void, because the earlier update has taken x
 *	  10:00:03	b	z -> w		void, because there is no z
 *
 * A node first applies a whole transaction as above. Then it repeats these steps:
 *
 *	  1  For each delete that has found no row, the latest rival (p2p_bag_rivals()) loses its last
 *		 delete of these values. After a TRUNCATE, that goes on until there is no rival.
 *	  2  If that delete is half of an update, the update's new row is deleted in the name of its
 *		 transaction. This delete can find no row, either.
 *
 * A void change stays void, whatever arrives later. But a node must remember it: the table {y, z}
 * can result from the first two updates above and {x, x}, or from {x, z}. If a third node has
 * updated x still earlier, z must go in the first case, and y in the second.
 *
 * contrib/sim/keyless tries these rules in every order of events.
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

/* Return a change without its void inserts and deletes, which p2p_bag_note() has also counted. */
[[nodiscard]] P2pBagChange p2p_bag_without(P2pBagChange change, uint32_t void_inserts,
										   uint32_t void_deletes);

/* Return how many uint32_t of scratch space p2p_bag_survivors() needs for the n changes. */
size_t p2p_bag_scratch(const P2pBagChange *changes, uint32_t n);

/*
 * Return how many equal rows are left if only the n changes are applied to an empty table. The
 * changes must be sorted by origin and seq. Together they must add fewer than 2^32 rows.
 * p2p_bag_scratch() gives the size of scratch.
 */
uint32_t p2p_bag_survivors(const P2pBagChange *changes, uint32_t n, uint32_t *scratch);

/*
 * Set is_rival[i] to whether change i competes for the rows that are older than all n changes. If
 * such a change had one delete less, one of these rows would be free. The other arguments are those
 * of p2p_bag_survivors().
 */
void p2p_bag_rivals(const P2pBagChange *changes, uint32_t n, uint32_t *scratch, bool *is_rival);

#endif /* P2P_BAG_H */
