/*
 * p2p_archive.c
 *	  Which versions of a key can move to an archive, and which are needed again. The header has the
 *	  rule. t/core/test_archive.c compares its results with those of a complete set.
 */
#include "p2p_archive.h"

/* The versions of a set that are known to stay. */
typedef struct Staying
{
	const P2pKeySet *set;
	const P2pKeyVersion *next;
	const uint32_t *indexes;
	uint32_t count;
} Staying;

static bool is_replaced(const P2pKeyVersion *version, const Staying *later,
						const P2pArchiveRule *rule);
static bool is_deleted(const P2pKeyVersion *insert, const Staying *later);
static bool restart_is_replaced(const P2pKeyVersion *version, const Staying *later,
								const P2pArchiveRule *rule, int counter);
static bool columns_are_replaced(const P2pKeyVersion *version, const Staying *later,
								 P2pChangedBy changed_by);
static const P2pKeyVersion *successor(const P2pKeyVersion *version, const Staying *later,
									  uint32_t i);
static bool same_origin(const P2pKeyVersion *a, const P2pKeyVersion *b);
static bool rows_are_seen(const P2pKeyVersion *of_origin, const P2pKeySet *set,
						  P2pSiblings siblings);
static uint32_t seen_count(const P2pKeySet *archive, P2pSiblings siblings);
static uint32_t rows_that_saw(const P2pKeyVersion *version, P2pSiblings siblings);
static bool columns_claim(P2pColumnBits changed, uint8_t *claimed);

uint32_t
p2p_archive_choose(const P2pKeySet *set, const P2pKeyVersion *next, const P2pArchiveRule *rule,
				   uint32_t *staying)
{
	Staying later = {set, next, staying, 0};

	for (uint32_t i = set->count; i-- > 0;)
	{
		if (!is_replaced(&set->versions[i], &later, rule))
			staying[later.count++] = i;
	}
	return later.count;
}

/* Return whether later versions of its origin have all that would make a version stay. */
static bool
is_replaced(const P2pKeyVersion *version, const Staying *later, const P2pArchiveRule *rule)
{
	bool replaced = false;

	for (uint32_t i = 0; i < later->count && !replaced; i++)
	{
		const P2pKeyVersion *other = successor(version, later, i);

		replaced = other != NULL &&
				   (other->op == P2P_OP_DELETE) == (version->op == P2P_OP_DELETE) &&
				   (version->has_shape || !other->has_shape);
	}
	if (version->op == P2P_OP_INSERT)
		replaced = replaced && is_deleted(version, later);
	for (uint32_t c = 0; c < rule->ncounters && replaced; c++)
		replaced = restart_is_replaced(version, later, rule, rule->counters[c]);
	return replaced && columns_are_replaced(version, later, rule->changed_by);
}

static bool
is_deleted(const P2pKeyVersion *insert, const Staying *later)
{
	for (uint32_t i = 0; i < later->count; i++)
	{
		const P2pKeyVersion *other = successor(insert, later, i);

		if (other != NULL && other->op == P2P_OP_DELETE)
			return true;
	}
	return false;
}

static bool
restart_is_replaced(const P2pKeyVersion *version, const Staying *later, const P2pArchiveRule *rule,
					int counter)
{
	if (rule->has_delta(version, counter))
		return true;
	for (uint32_t i = 0; i < later->count; i++)
	{
		const P2pKeyVersion *other = successor(version, later, i);

		if (other != NULL && !rule->has_delta(other, counter))
			return true;
	}
	return false;
}

static bool
columns_are_replaced(const P2pKeyVersion *version, const Staying *later, P2pChangedBy changed_by)
{
	uint8_t claimed[(P2P_MAX_COLUMNS + 7) / 8] = {0};

	for (uint32_t i = 0; i < later->count && changed_by(version).length > 0; i++)
	{
		const P2pKeyVersion *other = successor(version, later, i);

		if (other != NULL && other->op != P2P_OP_DELETE)
			(void) columns_claim(changed_by(other), claimed);
	}
	return !columns_claim(changed_by(version), claimed);
}

/* Return the i-th staying version if it can replace `version`, or NULL. */
static const P2pKeyVersion *
successor(const P2pKeyVersion *version, const Staying *later, uint32_t i)
{
	const P2pKeyVersion *other = &later->set->versions[later->indexes[i]];

	if (!same_origin(other, version) ||
		(same_origin(other, later->next) && p2p_keyversion_in_past(later->next, other)))
		return NULL;
	return other;
}

static bool
same_origin(const P2pKeyVersion *a, const P2pKeyVersion *b)
{
	return p2p_origin_equal(&a->version.dot.origin, &b->version.dot.origin);
}

/*
 * If an archived version is open, the version that replaces it is open, too, provided that a
 * sibling with a row has seen it. Otherwise the open versions of the origin end in the archive.
 */
uint32_t
p2p_archive_recall(const P2pKeySet *archive, const P2pKeySet *set, P2pSiblings siblings,
				   P2pChangedBy changed_by, const P2pKeyVersion **recalled)
{
	uint8_t claimed[(P2P_MAX_COLUMNS + 7) / 8] = {0};
	uint32_t rows = 0;
	uint32_t n = 0;

	if (archive->count == 0 || rows_are_seen(&archive->versions[0], set, siblings))
		return 0;
	for (uint32_t i = 0; i < siblings.count; i++)
		rows += siblings.versions[i]->op != P2P_OP_DELETE;
	for (uint32_t i = seen_count(archive, siblings); i-- > 0;)
	{
		const P2pKeyVersion *version = &archive->versions[i];

		if (rows_that_saw(version, siblings) == rows)
			break;
		if (version->op != P2P_OP_DELETE && p2p_keyset_find(set, version) == NULL &&
			columns_claim(changed_by(version), claimed))
			recalled[n++] = version;
	}
	return n;
}

/* Return whether a sibling with a row has seen the last row of an origin. */
static bool
rows_are_seen(const P2pKeyVersion *of_origin, const P2pKeySet *set, P2pSiblings siblings)
{
	for (uint32_t i = set->count; i-- > 0;)
	{
		const P2pKeyVersion *version = &set->versions[i];

		if (same_origin(version, of_origin) && version->op != P2P_OP_DELETE)
			return rows_that_saw(version, siblings) > 0;
	}
	return false;
}

/* Return how many versions of an archive any sibling with a row has seen. They are the first. */
static uint32_t
seen_count(const P2pKeySet *archive, P2pSiblings siblings)
{
	uint32_t low = 0;
	uint32_t high = archive->count;

	while (low < high)
	{
		uint32_t middle = low + (high - low) / 2;

		if (rows_that_saw(&archive->versions[middle], siblings) > 0)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

static uint32_t
rows_that_saw(const P2pKeyVersion *version, P2pSiblings siblings)
{
	uint32_t n = 0;

	for (uint32_t i = 0; i < siblings.count; i++)
		n += siblings.versions[i]->op != P2P_OP_DELETE &&
			 p2p_keyversion_in_past(version, siblings.versions[i]);
	return n;
}

/* Add the changed columns to the claimed ones. Return whether any of them is new there. */
static bool
columns_claim(P2pColumnBits changed, uint8_t *claimed)
{
	bool is_new = false;

	for (uint32_t i = 0; i < changed.length; i++)
	{
		is_new |= (changed.bytes[i] & ~claimed[i]) != 0;
		claimed[i] |= changed.bytes[i];
	}
	return is_new;
}
