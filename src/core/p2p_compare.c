/*
 * p2p_compare.c
 *	  Codec of COMPARE; p2p_compare.h has the format.
 */
#include "p2p_compare.h"

#include "p2p_message.h"
#include "p2p_mix.h"

_Static_assert(P2P_COMPARE_MAX_NAMES <= P2P_COMPARE_MAX_KEYS * P2P_COMPARE_KEY_SIZE,
			   "the names must fit in place of the keys");

static void
piece_put(P2pWriter *w, const P2pPiece *piece)
{
	p2p_put_u8(w, piece->ordered);
	p2p_put_bytes(w, piece->order, sizeof(piece->order));
	p2p_put_u32(w, piece->limit);
	p2p_put_block(w, piece->after, piece->after_length);
	p2p_put_block(w, piece->upto, piece->upto_length);
}

/* Read a key that limits a piece. */
static const uint8_t *
border_get(P2pReader *r, uint32_t *length)
{
	size_t found;
	const uint8_t *border = p2p_get_block(r, P2P_COMPARE_MAX_BORDER, &found);

	*length = (uint32_t) found;
	return found > 0 ? border : NULL;
}

static void
piece_get(P2pReader *r, P2pPiece *piece)
{
	uint8_t ordered = p2p_get_u8(r);

	if (ordered > 1)
		p2p_reader_fail(r);
	piece->ordered = ordered == 1;
	p2p_get_raw(r, piece->order, sizeof(piece->order));
	piece->limit = p2p_get_u32(r);
	piece->after = border_get(r, &piece->after_length);
	piece->upto = border_get(r, &piece->upto_length);
}

void
p2p_put_compare(P2pWriter *w, const P2pCompare *compare)
{
	p2p_put_u8(w, P2P_MSG_COMPARE);
	p2p_put_u8(w, (uint8_t) compare->what);
	p2p_put_bytes(w, compare->seed, sizeof(compare->seed));
	p2p_put_text_field(w, compare->schema, sizeof(compare->schema));
	p2p_put_text_field(w, compare->table, sizeof(compare->table));
	piece_put(w, &compare->piece);
	p2p_put_vector(w, &compare->covers);
	p2p_put_u8(w, compare->has_since);
	p2p_put_vector(w, &compare->since);
	p2p_put_bytes(w, compare->ranges, sizeof(compare->ranges));
	if (compare->what == P2P_COMPARE_DIGESTS)
		p2p_put_block(w, compare->names, compare->names_length);
	else
		p2p_put_block(w, compare->keys, (size_t) compare->nkeys * P2P_COMPARE_KEY_SIZE);
	p2p_put_block(w, compare->places,
				  compare->what == P2P_COMPARE_FETCH
					  ? (size_t) compare->nkeys * P2P_COMPARE_PLACE_SIZE
					  : 0);
}

/* Read and check the names of a request for DIGESTS. */
static void
names_get(P2pReader *r, P2pCompare *compare)
{
	char name[sizeof(compare->table)];
	P2pReader each;
	int n = 0;

	compare->names = p2p_get_block(r, P2P_COMPARE_MAX_NAMES, &compare->names_length);
	p2p_reader_init(&each, compare->names, r->bad ? 0 : compare->names_length);
	for (; !each.bad && p2p_reader_left(&each) > 0; n++)
		p2p_get_text(&each, name, sizeof(name));
	if (each.bad || n % 2 != 0 || n > 2 * P2P_COMPARE_MAX_TABLES)
		p2p_reader_fail(r);
}

P2pStatus
p2p_get_compare(P2pReader *r, P2pCompare *compare)
{
	uint8_t what = p2p_get_u8(r);
	uint8_t has_since;
	size_t length = 0;
	size_t places;

	p2p_get_raw(r, compare->seed, sizeof(compare->seed));
	p2p_get_text(r, compare->schema, sizeof(compare->schema));
	p2p_get_text(r, compare->table, sizeof(compare->table));
	piece_get(r, &compare->piece);
	p2p_get_vector(r, &compare->covers);
	has_since = p2p_get_u8(r);
	p2p_get_vector(r, &compare->since);
	p2p_get_raw(r, compare->ranges, sizeof(compare->ranges));
	compare->keys = compare->names = NULL;
	compare->names_length = 0;
	if (what == P2P_COMPARE_DIGESTS)
		names_get(r, compare);
	else
		compare->keys = p2p_get_block(r, P2P_COMPARE_MAX_KEYS * P2P_COMPARE_KEY_SIZE, &length);
	compare->places = p2p_get_block(r, P2P_COMPARE_MAX_KEYS * P2P_COMPARE_PLACE_SIZE, &places);
	if (r->bad || p2p_reader_left(r) > 0 || has_since > 1 || length % P2P_COMPARE_KEY_SIZE != 0)
		return P2P_CORRUPT;
	if (what < P2P_COMPARE_SUMS || what > P2P_COMPARE_DIGESTS)
		return P2P_BAD_VERSION;
	if (places !=
		(what == P2P_COMPARE_FETCH ? length / P2P_COMPARE_KEY_SIZE * P2P_COMPARE_PLACE_SIZE : 0))
		return P2P_CORRUPT;
	compare->what = (P2pCompareWhat) what;
	compare->has_since = has_since == 1;
	compare->nkeys = (uint32_t) (length / P2P_COMPARE_KEY_SIZE);
	return P2P_OK;
}

bool
p2p_compare_name_next(P2pReader *names, P2pCompare *table)
{
	if (p2p_reader_left(names) == 0)
		return false;
	p2p_get_text(names, table->schema, sizeof(table->schema));
	p2p_get_text(names, table->table, sizeof(table->table));
	return !names->bad;
}

uint64_t
p2p_compare_digest(const uint64_t sums[P2P_COMPARE_RANGES])
{
	uint64_t digest = 0;

	for (uint64_t i = 0; i < P2P_COMPARE_RANGES; i++)
		digest = p2p_mix(digest + i) ^ sums[i];
	return digest != P2P_NO_DIGEST ? digest : ~digest;
}

uint32_t
p2p_compare_range(const uint8_t key[P2P_COMPARE_KEY_SIZE])
{
	return ((uint32_t) key[0] << 8 | key[1]) % P2P_COMPARE_RANGES;
}

void
p2p_ranges_add(uint8_t ranges[P2P_COMPARE_RANGES / 8], const uint8_t key[P2P_COMPARE_KEY_SIZE])
{
	uint32_t range = p2p_compare_range(key);

	ranges[range / 8] |= (uint8_t) (1 << (range % 8));
}

bool
p2p_ranges_have(const uint8_t ranges[P2P_COMPARE_RANGES / 8],
				const uint8_t key[P2P_COMPARE_KEY_SIZE])
{
	uint32_t range = p2p_compare_range(key);

	return (ranges[range / 8] & (1 << (range % 8))) != 0;
}
