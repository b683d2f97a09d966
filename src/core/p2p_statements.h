/*
 * p2p_statements.h
 *	  The rule of the conflict handler by_statement. Concurrent writes of a row end as on one server
 *	  in some order, or whole statements lose.
 *
 *	  shape		the columns that an update sets, and those that it reads
 *	  void		an update that has not seen the decider (p2p_keyset.h), which is the greatest insert
 *				or delete of its key. So a revoked token stays deleted, although another node has
 *				noted its last use.
 *	  head		a sibling that is or has seen the decider. The greatest one is the winner.
 *
 * If there is one head, it is the row. Otherwise each column comes from one of the heads.
 *
 * An update of another handler, or of a node that runs release 0.2.0, has no shape. It counts like
 * an insert. So if no version has a shape, this is the rule of last_writer_wins, and nodes need not
 * agree on the moment at which they begin to send shapes.
 *
 * The set must also have covered and stable versions. Call a version settled if all versions that
 * have not seen it are stable. A version may be dropped when all versions that have not seen it are
 * settled.
 */
#ifndef P2P_STATEMENTS_H
#define P2P_STATEMENTS_H

#include "p2p_columns.h"

/* Counters and key columns are in neither set. A wrong shape never makes nodes differ. */
typedef struct P2pShape
{
	P2pColumnBits writes; /* the SET list, even where a value stays the same */
	P2pColumnBits reads;
} P2pShape;

/* The heads of one key, and what a merge must know about its versions. */
typedef struct P2pHeads
{
	const P2pKeySet *set;
	const P2pKeyVersion *const *versions; /* from p2p_statements_heads() */
	uint32_t count;
	uint32_t ncolumns; /* at most P2P_MAX_COLUMNS */
	P2pShape (*shape_of)(const P2pKeyVersion *update);
	/* Return whether two heads have different values in a column that is no counter. */
	bool (*differ)(const P2pKeyVersion *a, const P2pKeyVersion *b, uint32_t column, void *arg);
	void *arg;
	uint8_t *scratch; /* set->count bytes */
} P2pHeads;

/*
 * Store the heads of a set that is not empty in ascending order, and return their number. A delete
 * is always the only head. `heads` has room for set->uncovered entries.
 */
[[nodiscard]] uint32_t p2p_statements_heads(const P2pKeySet *set, const P2pKeyVersion **heads);

/*
 * Set sources[c] to the head whose row has the value of column c. Return a head that has seen a
 * statement which may have lost, or nullptr. The caller takes the last head's whole row if a
 * constraint rejects the merged one.
 *
 * The time is at worst quadratic in set->count. Of the updates with one origin and one shape that
 * the same heads have seen, the set needs only the first and the last.
 */
const P2pKeyVersion *p2p_statements_merge(const P2pHeads *heads, const P2pKeyVersion **sources);

#endif /* P2P_STATEMENTS_H */
