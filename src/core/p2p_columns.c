/*
 * p2p_columns.c
 *	  The rule of the conflict handler by_column. The header explains it, and
 *	  contrib/sim/exhaustive tries it in every order of events.
 *
 * Most versions have changed only columns that a greater one has decided. A test of a few bytes
 * passes over these.
 */
#include "p2p_columns.h"

static bool has_undecided(P2pColumnBits changed, const uint8_t *decided, uint32_t length);
static const P2pKeyVersion *source_if_open(const P2pKeyVersion *version, P2pSiblings siblings);

void
p2p_columns_choose(const P2pKeySet *set, P2pSiblings siblings, P2pChangedBy changed_by,
				   const P2pKeyVersion **sources, uint32_t ncolumns)
{
	const P2pKeyVersion *winner = siblings.versions[siblings.count - 1];
	uint8_t decided[(P2P_MAX_COLUMNS + 7) / 8] = {0};

	for (uint32_t c = 0; c < ncolumns; c++)
		sources[c] = winner;
	for (uint32_t i = set->count; i-- > 0;)
	{
		const P2pKeyVersion *version = &set->versions[i];
		const P2pKeyVersion *source;
		P2pColumnBits changed;

		if (version->op == P2P_OP_DELETE)
			continue;
		changed = changed_by(version);
		if (!has_undecided(changed, decided, (ncolumns + 7) / 8) ||
			p2p_version_compare(&version->epoch, &winner->epoch) != 0)
			continue;
		source = source_if_open(version, siblings);
		for (uint32_t c = 0; source != NULL && c < ncolumns && c / 8 < changed.length; c++)
		{
			uint8_t bit = (uint8_t) (1u << c % 8);

			if ((changed.bytes[c / 8] & ~decided[c / 8] & bit) == 0)
				continue;
			decided[c / 8] |= bit;
			sources[c] = source;
		}
	}
}

/* Return whether a changed column is not among the decided ones, which take `length` bytes. */
static bool
has_undecided(P2pColumnBits changed, const uint8_t *decided, uint32_t length)
{
	for (uint32_t i = 0; i < changed.length && i < length; i++)
	{
		if ((changed.bytes[i] & ~decided[i]) != 0)
			return true;
	}
	return false;
}

/* Return the greatest sibling with a row that has seen the version, or NULL if it is not open. */
static const P2pKeyVersion *
source_if_open(const P2pKeyVersion *version, P2pSiblings siblings)
{
	const P2pKeyVersion *source = NULL;
	bool is_missed = false;

	for (uint32_t i = 0; i < siblings.count; i++)
	{
		if (siblings.versions[i]->op == P2P_OP_DELETE)
			continue;
		if (p2p_keyversion_in_past(version, siblings.versions[i]))
			source = siblings.versions[i];
		else
			is_missed = true;
	}
	return is_missed ? source : NULL;
}
