/*
 * p2p_keyset.h
 *	  All versions of one key that are not stable yet, and the results that follow from them: the
 *	  rules of the conflict handlers that need more than the greatest version.
 *
 * A key set holds every version of its key that this node has applied or captured and that is not
 * stable. Deletes are versions, too. So are truncates of the table, as a delete of every key. All
 * results depend only on which versions are in the set, not on the order in which they were added.
 *
 *	  covered	the version is in the past of another version in the set
 *	  epoch		the greatest handler change in a version's past. Versions of a greater epoch beat
 *				all others, so that no conflict is decided by two rules
 *	  sibling	not covered, and of the greatest epoch among the versions that are not covered
 *	  decider	the greatest version that has no shape, if it is of the greatest epoch
 *	  winner	the greatest sibling by (stamp, origin, seq, step) that is or has seen the decider
 *
 * Only the updates of the handler by_statement have a shape (p2p_statements.h). Without them, the
 * winner is the decider.
 *
 * A stable version may be dropped at any time, because every version that still arrives has it in
 * its past and covers it. But if the dropped version was the winner, a lower version that is
 * concurrent with it may still be in the set. Until the next version arrives, the set then names
 * the wrong winner, while the row is right. So callers must not compute a row from its set alone.
 * They compute the row only when a new version has been added.
 */
#ifndef P2P_KEYSET_H
#define P2P_KEYSET_H

#include "p2p_resolve.h"

/* One version in a key set: an insert, update or delete of the key. */
typedef struct P2pKeyVersion
{
	P2pVersion version;
	uint32_t step; /* position within its transaction; the later operation wins */
	P2pOp op;
	/*
	 * The handler epoch: the version of the greatest change of the conflict handler that the
	 * transaction had seen. All zeros if there is none.
	 */
	P2pVersion epoch;
	/* The deps of the transaction, sorted by origin. The array must live as long as the set. */
	const P2pVectorEntry *deps;
	uint32_t ndeps;
	bool covered;    /* another version in the set has seen this one */
	bool is_delta;   /* it carries the amount added to a counter, not only the new value */
	bool has_shape;  /* it is an update by the rule of by_statement */
	bool is_initial; /* it is an insert by that rule, and would not have updated an existing row */
	void *payload;   /* for the caller's use */
} P2pKeyVersion;

/*
 * A key set: the versions of one key that are not stable yet. The caller provides the array
 * `versions`, with room for `capacity` entries.
 */
typedef struct P2pKeySet
{
	P2pKeyVersion *versions; /* ascending by (version, step); entries move when the set changes */
	uint32_t count;
	uint32_t capacity;
	uint32_t uncovered; /* number of versions that no other version has seen */
	uint32_t restarts;  /* number of deletes and absolute values, where counters restart */
	uint32_t added;     /* number of versions that were ever added; it may wrap around */
} P2pKeySet;

/* Empty the set, but keep its memory. */
void p2p_keyset_clear(P2pKeySet *set);

/*
 * Recompute set->uncovered and set->restarts. Call this after changing the array of versions
 * directly, including their fields covered and is_delta.
 */
void p2p_keyset_recount(P2pKeySet *set);

/* Return the entry of the set that has the same dot, stamp and step as *version, or NULL. */
P2pKeyVersion *p2p_keyset_find(const P2pKeySet *set, const P2pKeyVersion *version);

/*
 * Add a copy of *version to the set. Versions may be added in any order.
 *
 * All versions that the new version has seen are marked as covered. The new version is marked as
 * covered if another version has seen it. A later step of a transaction covers the earlier steps.
 *
 * Returns false, without a change, if the set is full. Adding the same (dot, step) again changes
 * nothing and returns true.
 */
bool p2p_keyset_add(P2pKeySet *set, const P2pKeyVersion *version);

/*
 * Remove the versions whose transactions are included in the vector `stable`. Returns how many were
 * removed. Their payloads are not freed.
 */
uint32_t p2p_keyset_drop_stable(P2pKeySet *set, const P2pVector *stable);

/* Compare two versions of a key by (epoch, version, step). Returns < 0, 0 or > 0, like strcmp(). */
int p2p_keyversion_compare(const P2pKeyVersion *a, const P2pKeyVersion *b);

/*
 * Return whether version b has seen version a, or is the same version. A version has seen the
 * transactions in its deps, the earlier transactions of its origin, and the earlier steps of its
 * own transaction.
 */
bool p2p_keyversion_in_past(const P2pKeyVersion *a, const P2pKeyVersion *b);

/* Return the decider, or NULL. */
const P2pKeyVersion *p2p_keyset_decider(const P2pKeySet *set);

/* Return the winner, or NULL if the set is empty. */
const P2pKeyVersion *p2p_keyset_winner(const P2pKeySet *set);

/*
 * Store pointers to the siblings, including deletes, in the array `siblings`, in ascending
 * order. Returns the number of siblings, but stores at most max. A max of set->count
 * always suffices.
 */
uint32_t p2p_keyset_siblings(const P2pKeySet *set, const P2pKeyVersion **siblings, uint32_t max);

/*
 * Return the greatest delete in the set, even if another version has seen it. Returns NULL if the
 * set has no delete.
 */
const P2pKeyVersion *p2p_keyset_last_delete(const P2pKeySet *set);

/*
 * Counters. A delete sets a counter to 0, and an insert or update that is not a delta sets it to an
 * absolute value. Counting restarts at the greatest of these versions. The counter's value is the
 * value there plus the deltas of all greater versions. "Greater" is by p2p_keyversion_compare, so
 * epochs come first.
 *
 * Under by_statement, two kinds of versions are left out: see p2p_keyset_is_spent().
 *
 * is_delta describes one column. If a table has several counters, whose merges were set at
 * different times, the caller sets is_delta in all versions before it asks about another column.
 *
 * A stable restart may have been dropped while versions below it are still in the set. Those would
 * then seem to count. So don't compute the sum at an arbitrary time. Call p2p_keyset_counter_step()
 * when a version arrives, and do what it says.
 */

/*
 * Return whether a version neither adds to a counter nor sets it. It need not be in the set.
 *
 *	  - It has a shape, and updates a row that the greatest delete has removed. An update of an
 *		insert that has only lost to another insert still adds.
 *	  - It is an initial insert, and so is a greater concurrent version: a client has repeated it on
 *		another node.
 */
bool p2p_keyset_is_spent(const P2pKeySet *set, const P2pKeyVersion *version);

/* Return whether `version` is a delta that contributes to the value of a counter column. */
bool p2p_keyset_counts(const P2pKeySet *set, const P2pKeyVersion *version);

/*
 * Return the version with the absolute value to which the deltas of a counter column are added, or
 * NULL if there is none. With NULL, the deltas are added to 0 after a delete, and otherwise to the
 * value that the row had before all versions in the set.
 */
const P2pKeyVersion *p2p_keyset_base(const P2pKeySet *set);

/* Return the version at which a counter restarts, which may be a delete, or NULL. */
const P2pKeyVersion *p2p_keyset_restart(const P2pKeySet *set);
/*
 * Return the next version after `after` (NULL: the first) whose delta has counted until `newcomer`
 * has repeated it, or NULL. After P2P_COUNTER_ADD, the caller subtracts these deltas.
 */
const P2pKeyVersion *p2p_keyset_repeated(const P2pKeySet *set, const P2pKeyVersion *newcomer,
										 const P2pKeyVersion *after);

/* How a new version changes the value of a counter column. */
typedef enum P2pCounterStep
{
	P2P_COUNTER_KEEP, /* the value does not change */
	P2P_COUNTER_ADD,  /* add the new version's delta; to 0 if there was no row */
	/* take the value of p2p_keyset_restart(), 0 for a delete, and add all deltas that count */
	P2P_COUNTER_RESTART
} P2pCounterStep;

/*
 * Return how the version `newcomer` changes a counter column of the present row, whether or not
 * newcomer wins. newcomer must already be in the set. If the winner of the set is a delete, there
 * is no row, and the caller has nothing to do.
 */
P2pCounterStep p2p_keyset_counter_step(const P2pKeySet *set, const P2pKeyVersion *newcomer);

/*
 * Return the kind of conflict to report for the version `newcomer`, which must already be in the
 * set. *other is set to the greatest version that is concurrent with newcomer. If there is none,
 * *other is NULL and the result is P2P_NO_CONFLICT. The kinds are those of p2p_resolve().
 */
P2pConflict p2p_keyset_conflict(const P2pKeySet *set, const P2pKeyVersion *newcomer,
								const P2pKeyVersion **other);

#endif /* P2P_KEYSET_H */
