/*
 * p2p_keyset.c
 *	  All versions of one key that are not stable yet, and the results that follow from them.
 *
 * The code uses two orders, and the second extends the first:
 *
 *	  past		a is in the past of b if b's transaction had applied a's transaction. If both have
 *				the same origin, the earlier transaction is in the past of the later one, and within
 *				a transaction the earlier step.
 *	  compare	(epoch, stamp, origin, seq, step): a total order. If a is in the past of b, then a
 *				is lower: its epoch is not greater, and stamps extend causality.
 *
 * The handlers rely on two consequences. The greatest version of all is never covered and has the
 * greatest epoch, so it is the winner unless it has a shape. And a version that loses to another
 * because of its epoch was concurrent with the winning version or in its past.
 *
 * Deps are complete: a transaction that depends on transaction T also depends on everything that T
 * depends on. So one comparison of each pair suffices. No function here follows chains of deps, and
 * the order of arrival cannot matter.
 *
 * Dropping stable versions. Every version that still arrives has all stable versions in its past.
 * So a new version is greater than every dropped version and covers it. Results that ignore covered
 * versions are therefore the same as with the complete set, once the new version is in it. Counters
 * also use covered versions, but each single step is right:
 *
 *	  - The new version is the restart. It has seen none of the versions above it, so none of them
 *		was dropped, and the sum is complete.
 *	  - The new version is a delta above the restart. It is added once, now.
 *	  - The new version is below the restart. It has not seen the restart, so the restart was not
 *		dropped, and the set shows that the new version does not count.
 *
 * The greatest delete is also found by epoch first. By stamp alone, nodes would diverge. Suppose
 * that a delete of a greater epoch has won, so that there is no row. A version with a greater stamp
 * but a lesser epoch would then count again at the next insert, but only on the nodes that have not
 * dropped it yet.
 *
 * Speed. Nearly all sets have a few versions (p2p_archive.h). But one transaction can write a key
 * many times, and an archive is a set, too. So the versions are sorted by (version, step). A new
 * version has to be compared only with uncovered versions: if a covered version has the new one in
 * its past, so does the version that covers it. The uncovered versions and the place of the new one
 * are near the end. So a search starts at the end and stops when it has seen all uncovered
 * versions. The search for a restart stops in the same way.
 *
 * Called by the apply worker, which holds the lock of the row.
 */
#include <string.h>

#include "p2p_keyset.h"

static uint32_t place_of(const P2pKeySet *set, const P2pKeyVersion *version);
static uint64_t seq_seen(const P2pKeyVersion *version, const P2pOrigin *origin);
static bool is_same(const P2pKeyVersion *a, const P2pKeyVersion *b);
static bool is_delete(const P2pKeyVersion *version);
static bool is_restart(const P2pKeyVersion *version);
static bool is_same_epoch(const P2pKeyVersion *a, const P2pKeyVersion *b);
static bool updates_deleted(const P2pKeySet *set, const P2pKeyVersion *update);
static uint32_t repetitions(const P2pKeySet *set, const P2pKeyVersion *insert);
static bool repeats(const P2pKeyVersion *later, const P2pKeyVersion *insert);
static const P2pKeyVersion *greatest(const P2pKeySet *set, uint32_t left,
									 bool (*counted)(const P2pKeyVersion *version),
									 bool (*wanted)(const P2pKeyVersion *version));

/* Add a version to the set, and update the field `covered` of all versions. */
bool
p2p_keyset_add(P2pKeySet *set, const P2pKeyVersion *version)
{
	uint32_t place = place_of(set, version);
	uint32_t left = set->uncovered;
	bool covered = false;

	if (place < set->count && is_same(&set->versions[place], version))
		return true;
	if (set->count >= set->capacity)
		return false;

	for (uint32_t i = set->count; i-- > 0 && left > 0;)
	{
		P2pKeyVersion *other = &set->versions[i];

		if (other->covered)
			continue;
		left--;
		covered |= p2p_keyversion_in_past(version, other);
		other->covered = p2p_keyversion_in_past(other, version);
		set->uncovered -= other->covered;
	}
	memmove(&set->versions[place + 1], &set->versions[place],
			(set->count - place) * sizeof set->versions[0]);
	set->versions[place] = *version;
	set->versions[place].covered = covered;
	set->count++;
	set->added++;
	set->uncovered += !covered;
	set->restarts += is_restart(version);
	return true;
}

/* Return the index of the first version that is not less by (version, step). */
static uint32_t
place_of(const P2pKeySet *set, const P2pKeyVersion *version)
{
	uint32_t low = 0;
	uint32_t high = set->count;

	while (low < high)
	{
		uint32_t middle = low + (high - low) / 2;
		const P2pKeyVersion *other = &set->versions[middle];
		int order = p2p_version_compare(&other->version, &version->version);

		if (order < 0 || (order == 0 && other->step < version->step))
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

/* Return the entry of the set that matches *version, or NULL. */
P2pKeyVersion *
p2p_keyset_find(const P2pKeySet *set, const P2pKeyVersion *version)
{
	uint32_t place = place_of(set, version);

	return place < set->count && is_same(&set->versions[place], version) ? &set->versions[place]
																		 : NULL;
}

/* Make the set empty. */
void
p2p_keyset_clear(P2pKeySet *set)
{
	set->count = set->uncovered = set->restarts = 0;
}

/* Recompute set->uncovered and set->restarts. */
void
p2p_keyset_recount(P2pKeySet *set)
{
	set->uncovered = set->restarts = 0;
	for (uint32_t i = 0; i < set->count; i++)
	{
		set->uncovered += !set->versions[i].covered;
		set->restarts += is_restart(&set->versions[i]);
	}
}

/* Remove the stable versions and return their number. */
uint32_t
p2p_keyset_drop_stable(P2pKeySet *set, const P2pVector *stable)
{
	uint32_t kept = 0;
	uint32_t dropped;

	for (uint32_t i = 0; i < set->count; i++)
	{
		if (p2p_vector_covers_dot(stable, &set->versions[i].version.dot))
			continue;
		if (kept != i)
			set->versions[kept] = set->versions[i];
		kept++;
	}
	dropped = set->count - kept;
	set->count = kept;
	if (dropped > 0)
		p2p_keyset_recount(set);
	return dropped;
}

/* Compare by (epoch, version, step): < 0, 0, > 0. */
int
p2p_keyversion_compare(const P2pKeyVersion *a, const P2pKeyVersion *b)
{
	int by_epoch = p2p_version_compare(&a->epoch, &b->epoch);
	int by_version;

	if (by_epoch != 0)
		return by_epoch;
	by_version = p2p_version_compare(&a->version, &b->version);
	if (by_version != 0)
		return by_version;
	return (a->step > b->step) - (a->step < b->step);
}

/* Is a in the past of b, or the same version? */
bool
p2p_keyversion_in_past(const P2pKeyVersion *a, const P2pKeyVersion *b)
{
	const P2pDot *dot = &a->version.dot;

	if (!p2p_origin_equal(&dot->origin, &b->version.dot.origin))
		return dot->seq <= seq_seen(b, &dot->origin);
	if (dot->seq != b->version.dot.seq)
		return dot->seq < b->version.dot.seq;
	return a->step <= b->step;
}

/* Return the seq up to which the version's transaction had applied an origin. */
static uint64_t
seq_seen(const P2pKeyVersion *version, const P2pOrigin *origin)
{
	uint32_t low = 0;
	uint32_t high = version->ndeps;

	while (low < high)
	{
		uint32_t middle = low + (high - low) / 2;
		int order = p2p_origin_compare(&version->deps[middle].origin, origin);

		if (order == 0)
			return version->deps[middle].seq;
		if (order < 0)
			low = middle + 1;
		else
			high = middle;
	}
	return 0;
}

/* Are they the same operation of the same transaction? */
static bool
is_same(const P2pKeyVersion *a, const P2pKeyVersion *b)
{
	return a->step == b->step && a->version.dot.seq == b->version.dot.seq &&
		   p2p_origin_equal(&a->version.dot.origin, &b->version.dot.origin);
}

static bool
is_uncovered(const P2pKeyVersion *version)
{
	return !version->covered;
}

static bool
is_same_epoch(const P2pKeyVersion *a, const P2pKeyVersion *b)
{
	return p2p_version_compare(&a->epoch, &b->epoch) == 0;
}

const P2pKeyVersion *
p2p_keyset_decider(const P2pKeySet *set)
{
	const P2pKeyVersion *top = greatest(set, set->uncovered, is_uncovered, is_uncovered);

	for (uint32_t i = set->count; top != NULL && i-- > 0;)
	{
		if (!set->versions[i].has_shape && is_same_epoch(&set->versions[i], top))
			return &set->versions[i];
	}
	return NULL;
}

/* The head of this file explains why the greatest version of all is not covered. */
const P2pKeyVersion *
p2p_keyset_winner(const P2pKeySet *set)
{
	const P2pKeyVersion *top = greatest(set, set->uncovered, is_uncovered, is_uncovered);
	const P2pKeyVersion *decider;

	if (top == NULL || !top->has_shape || set->uncovered == 1 ||
		(decider = p2p_keyset_decider(set)) == NULL)
		return top;
	/* a version that has seen the decider has its epoch, and the greatest one is not covered */
	while (!p2p_keyversion_in_past(decider, top))
		top--;
	return top;
}

/*
 * Return the greatest version for which `wanted` is true, or NULL. `counted` is true for all of
 * these and for `left` versions in total, so that the search can stop when it has seen them.
 */
static const P2pKeyVersion *
greatest(const P2pKeySet *set, uint32_t left, bool (*counted)(const P2pKeyVersion *version),
		 bool (*wanted)(const P2pKeyVersion *version))
{
	const P2pKeyVersion *best = NULL;

	for (uint32_t i = set->count; i-- > 0 && left > 0;)
	{
		const P2pKeyVersion *version = &set->versions[i];

		if (!counted(version))
			continue;
		left--;
		if (wanted(version) && (best == NULL || p2p_keyversion_compare(version, best) > 0))
			best = version;
	}
	return best;
}

/*
 * Write the siblings in ascending order and return their number. If there are more than
 * max, it is not defined which of them are written. An insertion sort suffices, as there are few.
 */
uint32_t
p2p_keyset_siblings(const P2pKeySet *set, const P2pKeyVersion **siblings, uint32_t max)
{
	const P2pKeyVersion *winner = p2p_keyset_winner(set);
	uint32_t n = 0;
	uint32_t written = 0;
	uint32_t first = set->count;

	for (uint32_t left = set->uncovered; left > 0; left -= is_uncovered(&set->versions[first]))
		first--;
	for (uint32_t i = first; i < set->count; i++)
	{
		const P2pKeyVersion *version = &set->versions[i];
		uint32_t place;

		if (!is_uncovered(version) || p2p_version_compare(&version->epoch, &winner->epoch) != 0)
			continue;
		n++;
		if (written == max)
			continue;
		for (place = written; place > 0; place--)
		{
			if (p2p_keyversion_compare(siblings[place - 1], version) < 0)
				break;
			siblings[place] = siblings[place - 1];
		}
		siblings[place] = version;
		written++;
	}
	return n;
}

/* Return the greatest delete, whether covered or not, or NULL. */
const P2pKeyVersion *
p2p_keyset_last_delete(const P2pKeySet *set)
{
	return greatest(set, set->restarts, is_restart, is_delete);
}

static bool
is_delete(const P2pKeyVersion *version)
{
	return version->op == P2P_OP_DELETE;
}

/* Can counting restart at this version: is it a delete or an absolute value? */
static bool
is_restart(const P2pKeyVersion *version)
{
	return is_delete(version) || !version->is_delta;
}

bool
p2p_keyset_is_spent(const P2pKeySet *set, const P2pKeyVersion *version)
{
	if (version->has_shape)
		return updates_deleted(set, version);
	return version->is_initial && version->is_delta && repetitions(set, version) > 0;
}

/* Return whether an update has seen neither the greatest delete nor any insert since. */
static bool
updates_deleted(const P2pKeySet *set, const P2pKeyVersion *update)
{
	const P2pKeyVersion *deletion = p2p_keyset_last_delete(set);

	if (deletion == NULL || !is_same_epoch(deletion, update))
		return false;
	for (const P2pKeyVersion *later = deletion; later < set->versions + set->count; later++)
	{
		if (later->op != P2P_OP_UPDATE && is_same_epoch(later, update) &&
			p2p_keyversion_in_past(later, update))
			return false;
	}
	return true;
}

static uint32_t
repetitions(const P2pKeySet *set, const P2pKeyVersion *insert)
{
	uint32_t n = 0;

	for (uint32_t i = place_of(set, insert); i < set->count; i++)
		n += repeats(&set->versions[i], insert);
	return n;
}

static bool
repeats(const P2pKeyVersion *later, const P2pKeyVersion *insert)
{
	return later->is_initial && later->is_delta && insert->is_initial && insert->is_delta &&
		   p2p_keyversion_compare(later, insert) > 0 && is_same_epoch(later, insert) &&
		   !p2p_keyversion_in_past(insert, later);
}

/* The greatest version that is a delete, or sets an absolute value and is not spent. */
const P2pKeyVersion *
p2p_keyset_restart(const P2pKeySet *set)
{
	const P2pKeyVersion *best = NULL;

	for (uint32_t i = set->count, left = set->restarts; i-- > 0 && left > 0;)
	{
		const P2pKeyVersion *version = &set->versions[i];

		if (!is_restart(version))
			continue;
		left--;
		if ((best == NULL || p2p_keyversion_compare(version, best) > 0) &&
			!p2p_keyset_is_spent(set, version))
			best = version;
	}
	return best;
}

/* Return whether a version is a delta that is greater than the restart, which may be NULL. */
static bool
adds_to(const P2pKeyVersion *restart, const P2pKeyVersion *version)
{
	return !is_restart(version) &&
		   (restart == NULL || p2p_keyversion_compare(version, restart) > 0);
}

bool
p2p_keyset_counts(const P2pKeySet *set, const P2pKeyVersion *version)
{
	return adds_to(p2p_keyset_restart(set), version) && !p2p_keyset_is_spent(set, version);
}

const P2pKeyVersion *
p2p_keyset_base(const P2pKeySet *set)
{
	const P2pKeyVersion *restart = p2p_keyset_restart(set);

	return restart == NULL || is_delete(restart) ? NULL : restart;
}

const P2pKeyVersion *
p2p_keyset_repeated(const P2pKeySet *set, const P2pKeyVersion *newcomer, const P2pKeyVersion *after)
{
	for (const P2pKeyVersion *insert = after != NULL ? after + 1 : set->versions;
		 newcomer->is_initial && insert < set->versions + set->count; insert++)
	{
		if (repeats(newcomer, insert) && repetitions(set, insert) == 1 &&
			adds_to(p2p_keyset_restart(set), insert))
			return insert;
	}
	return NULL;
}

/*
 * A delete below the restart can make versions spent that have counted so far. It has seen none of
 * the versions above it, so the set has them all.
 */
P2pCounterStep
p2p_keyset_counter_step(const P2pKeySet *set, const P2pKeyVersion *newcomer)
{
	const P2pKeyVersion *restart = p2p_keyset_restart(set);

	if (adds_to(restart, newcomer))
		return p2p_keyset_is_spent(set, newcomer) ? P2P_COUNTER_KEEP : P2P_COUNTER_ADD;
	if (restart != NULL && is_same(restart, newcomer))
		return P2P_COUNTER_RESTART;
	for (const P2pKeyVersion *later = set->versions + set->count;
		 is_delete(newcomer) && newcomer == p2p_keyset_last_delete(set) && --later > newcomer;)
	{
		if (later->has_shape)
			return P2P_COUNTER_RESTART;
	}
	return P2P_COUNTER_KEEP;
}

/*
 * Return the conflict of a new version with the greatest version that is concurrent with it. A
 * version that has the new one in its past is no conflict; there can be one if versions were not
 * added in causal order.
 */
P2pConflict
p2p_keyset_conflict(const P2pKeySet *set, const P2pKeyVersion *newcomer,
					const P2pKeyVersion **other)
{
	/*
	 * The greatest concurrent version can only be covered by a version that has the new one in its
	 * past, and then the new one is covered, too. So if the new one is not covered, it suffices to
	 * check the uncovered versions.
	 */
	uint32_t left = newcomer->covered ? set->count : set->uncovered;

	*other = NULL;
	for (uint32_t i = set->count; i-- > 0 && left > 0;)
	{
		const P2pKeyVersion *version = &set->versions[i];

		if (version->covered && !newcomer->covered)
			continue;
		left--;
		if (p2p_keyversion_in_past(version, newcomer) || p2p_keyversion_in_past(newcomer, version))
			continue;
		if (*other == NULL || p2p_keyversion_compare(version, *other) > 0)
			*other = version;
	}
	if (*other == NULL)
		return P2P_NO_CONFLICT;
	return p2p_conflict_of(newcomer->op, !is_delete(*other));
}
