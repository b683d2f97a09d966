/*
 * p2p_archive.h
 *	  Keeps a key set small, although counters and by_column need covered versions.
 *
 * While a member is down, nothing becomes stable, and such a key has one version for each write.
 * If all of them were in its set, each arriving version would cost more than the one before. So
 * most move to an "archive": a P2pKeySet for each origin, which grows at its end.
 *
 * A version stays in the set if it is the last one of its origin that
 *
 *	  - is a delete, or is none,
 *	  - is none and has no shape,
 *	  - restarts a certain counter, or
 *	  - has changed a certain column.
 *
 * An insert stays until its origin deletes the key.
 *
 * A later version of an origin covers the earlier ones, and is greater, whatever the handler epochs
 * are. So the siblings, the decider, the greatest delete and each counter's restart are in the set,
 * and the functions of p2p_keyset.h have the same results as with all versions. Only two things
 * need the archives: the sum of the deltas above a new restart, and p2p_archive_recall().
 *
 * A version may be in both the set and an archive, because a log can be read twice. Then the one in
 * the set counts.
 */
#ifndef P2P_ARCHIVE_H
#define P2P_ARCHIVE_H

#include "p2p_columns.h"

/* What the caller knows about the payloads of versions. */
typedef struct P2pArchiveRule
{
	P2pChangedBy changed_by;
	uint32_t ncounters;
	const int *counters; /* the caller's names for them */
	bool (*has_delta)(const P2pKeyVersion *version, int counter);
} P2pArchiveRule;

/*
 * Write the indexes of the versions that stay in the set to `staying`, in descending order, and
 * return their number. `staying` has room for set->count.
 *
 * `next` is the version that will be added next. If the set has it already, a log is being read
 * again, and the payloads from there on may be outdated. So the versions of its origin from `next`
 * on stay, and replace none.
 */
uint32_t p2p_archive_choose(const P2pKeySet *set, const P2pKeyVersion *next,
							const P2pArchiveRule *rule, uint32_t *staying);

/*
 * Find the versions in an archive that p2p_columns_choose() needs besides those of the set. There
 * are none unless only a delete has seen the last row of the archive's origin. Write them to
 * `recalled`, and return their number. Each has changed a column that the others have not, so there
 * is room enough for one for each column.
 */
uint32_t p2p_archive_recall(const P2pKeySet *archive, const P2pKeySet *set, P2pSiblings siblings,
							P2pChangedBy changed_by, const P2pKeyVersion **recalled);

#endif /* P2P_ARCHIVE_H */
