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
 *	  standing	not covered, and of the greatest epoch among the versions that are not covered
 *	  winner	the greatest standing version by (stamp, origin, seq, step)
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

/* One version of the key. */
typedef struct P2pKeyVersion
{
	P2pVersion version;
	uint32_t step; /* position within its transaction; the later operation wins */
	P2pOp op;
	P2pVersion epoch; /* version of its handler change; ancient = none */
	/* of its transaction, sorted by origin; must live as long as the set */
	const P2pVectorEntry *deps;
	uint32_t ndeps;
	bool covered;
	bool is_delta; /* it carries the amount that it added, not only the new value */
	void *payload; /* the caller's */
} P2pKeyVersion;

/* The caller provides the memory: versions has room for capacity entries. */
typedef struct P2pKeySet
{
	P2pKeyVersion *versions; /* ascending by (version, step); changes can move them */
	uint32_t count;
	uint32_t capacity;
	uint32_t uncovered; /* number of versions that are not covered */
	uint32_t restarts;  /* number of deletes and absolute values, where counters restart */
} P2pKeySet;

/* Empty the set, but keep its memory. */
void p2p_keyset_clear(P2pKeySet *set);
/* Compute the counts again, after the caller has changed covered, is_delta or the versions. */
void p2p_keyset_recount(P2pKeySet *set);
/* Return the version with the same dot, stamp and step, or NULL. */
P2pKeyVersion *p2p_keyset_find(const P2pKeySet *set, const P2pKeyVersion *version);

/*
 * Add a version. Versions may be added in any order: this marks the versions in its past as
 * covered, and the new version itself if it is in the past of another one. A later step of a
 * transaction covers the earlier ones. Returns false, without a change, if the set is full. Adding
 * the same (dot, step) again changes nothing and returns true.
 */
bool p2p_keyset_add(P2pKeySet *set, const P2pKeyVersion *version);

/* Remove the versions that `stable` covers and return their number. Payloads are not freed. */
uint32_t p2p_keyset_drop_stable(P2pKeySet *set, const P2pVector *stable);

/* Compare by (epoch, version, step): < 0, 0, > 0. */
int p2p_keyversion_compare(const P2pKeyVersion *a, const P2pKeyVersion *b);

/* Is a in the past of b (itself included)? */
bool p2p_keyversion_in_past(const P2pKeyVersion *a, const P2pKeyVersion *b);

/* Return the winner, or NULL if the set is empty. */
const P2pKeyVersion *p2p_keyset_winner(const P2pKeySet *set);

/*
 * Write the standing versions, deletes included, in ascending order. Returns their number, but
 * writes at most max; set->count always suffices.
 */
uint32_t p2p_keyset_standing(const P2pKeySet *set, const P2pKeyVersion **standing, uint32_t max);

/* Return the greatest delete, whether covered or not, or NULL. */
const P2pKeyVersion *p2p_keyset_last_delete(const P2pKeySet *set);

/*
 * Counters. A delete sets a counter to 0, and an insert or update that is not a delta sets it to an
 * absolute value. Counting restarts at the greatest of these versions. The counter's value is the
 * value there plus the deltas of all greater versions. "Greater" is by p2p_keyversion_compare, so
 * epochs come first.
 *
 * is_delta describes one column. If a table has several counters, whose merges were set at
 * different times, the caller sets is_delta in all versions before it asks about another column.
 *
 * A stable restart may have been dropped while versions below it are still in the set. Those would
 * then seem to count. So don't compute the sum at an arbitrary time. Call p2p_keyset_counter_step()
 * when a version arrives, and do what it says.
 */

/* Return the version at which counting restarts, or NULL. */
const P2pKeyVersion *p2p_keyset_restart(const P2pKeySet *set);
/* Does this version's delta count? For many versions, call p2p_keyset_restart once and compare. */
bool p2p_keyset_counts(const P2pKeySet *set, const P2pKeyVersion *version);
/*
 * Return the version whose absolute value is the base of the sum, or NULL. If NULL, the base is 0
 * after a delete, and otherwise the value that the row had before all versions in the set.
 */
const P2pKeyVersion *p2p_keyset_base(const P2pKeySet *set);

typedef enum P2pCounterStep
{
	P2P_COUNTER_KEEP,   /* the value does not change */
	P2P_COUNTER_ADD,    /* add the new version's delta; to 0 if there was no row */
	P2P_COUNTER_RESTART /* its value (0 for a delete) plus the deltas that count */
} P2pCounterStep;

/*
 * Return what a new version does to the counter in the present row, whether it wins or not. It is
 * in the set already. If the winner is then a delete, there is no row, and nothing is to be done.
 */
P2pCounterStep p2p_keyset_counter_step(const P2pKeySet *set, const P2pKeyVersion *newcomer);

/*
 * Return the conflict to report for a new version, which is in the set already: the one with the
 * greatest version that is concurrent with it (*other). Conflicts are named as in p2p_resolve.
 * P2P_NO_CONFLICT, and *other = NULL, if no version is concurrent with it.
 */
P2pConflict p2p_keyset_conflict(const P2pKeySet *set, const P2pKeyVersion *newcomer,
								const P2pKeyVersion **other);

#endif /* P2P_KEYSET_H */
