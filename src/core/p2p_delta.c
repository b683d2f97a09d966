/*
 * p2p_delta.c
 *	  Encodes a GOSSIP or GOSSIP_REPLY as its differences from what the session has carried before.
 *
 * A state has three vectors, and a digest has an entry for each member. But few entries differ from
 * those of the last state or digest, even if that state was another member's. So a message is cut
 * into parts, and each part is compared with its base: the last part of the same kind. A state then
 * costs its signature and the numbers that differ. The receiver restores the exact bytes, so
 * signatures stay valid.
 *
 * LZ4 does not suit this: it looks up the last occurrence of an id, which is in another vector with
 * another seq. Here, the comparison continues at the same place of the base after a difference.
 *
 *	  DELTA	  varint length of the message, parts up to that length
 *	  part	  u8 P2pDeltaPart, varint length, steps up to that length
 *	  step	  varint n, block, u8 MAX_SHIFT + shift
 *
 * A step copies n bytes of the base, and appends the block. The next step continues in the base
 * after n + length of the block + shift bytes. For example, if a seq grows from 127 to 128, the
 * block has its two bytes, and the shift is -1.
 *
 * Called by pg/link/packing.c and by contrib/sim/swim.
 */
#include "p2p_delta.h"

#include <assert.h>
#include <string.h>

/* A step has at most this many bytes beside its block, unless it copies more. */
#define MIN_MATCH 6
/* Enough for two entries that are added to a vector. It is part of the protocol. */
#define MAX_SHIFT 64
/* A field that has changed, but has kept its length, is usually no longer than this. */
#define FIELD_SIZE 32
/* Upper bound of the bytes for the head of a part, and for its first step without the block. */
#define PART_OVERHEAD 12

/* What is still to be compared of a part and of its base. */
typedef struct Comparison
{
	P2pBlock part;
	P2pBlock base;
	size_t at;
	size_t base_at; /* may be beyond the end of the base */
} Comparison;

void
p2p_delta_begin(P2pDeltaBases *bases)
{
	memset(bases->lengths, 0, sizeof(bases->lengths));
}

size_t
p2p_delta_size(size_t length)
{
	return length + (P2P_MAX_MEMBERS + 3) * PART_OVERHEAD;
}

static void
base_set(P2pDeltaBases *bases, P2pDeltaPart kind, const uint8_t *bytes, size_t length)
{
	bases->lengths[kind] = length < P2P_DELTA_BASE_SIZE ? length : P2P_DELTA_BASE_SIZE;
	memcpy(bases->bytes[kind], bytes, bases->lengths[kind]);
}

/* Return whether part and base are equal again after `skip` bytes, if the base is shifted. */
static inline bool
matches(const Comparison *c, size_t skip, int shift)
{
	size_t base_at = c->base_at + skip + (size_t) shift; /* huge if it is before the start */

	return base_at < c->base.length && base_at + MIN_MATCH <= c->base.length &&
		   c->at + skip + MIN_MATCH <= c->part.length &&
		   memcmp(c->part.bytes + c->at + skip, c->base.bytes + base_at, MIN_MATCH) == 0;
}

/* Return the length of the difference that begins here, and set *shift for the bytes after it. */
static size_t
difference_length(const Comparison *c, int *shift)
{
	size_t left = c->part.length - c->at;

	*shift = 0;
	for (size_t skip = 1; skip <= FIELD_SIZE; skip++)
	{
		if (matches(c, skip, 0))
			return skip;
	}
	for (size_t skip = 0; skip < left && c->base_at + skip < c->base.length + MAX_SHIFT; skip++)
	{
		for (int distance = 0; distance <= MAX_SHIFT; distance++)
		{
			*shift = matches(c, skip, distance) ? distance : -distance;
			if (matches(c, skip, *shift))
				return skip;
		}
	}
	*shift = 0;
	return left;
}

static void
put_part(P2pWriter *w, P2pDeltaBases *bases, P2pDeltaPart kind, const uint8_t *bytes, size_t length)
{
	Comparison c = {{bytes, length}, {bases->bytes[kind], bases->lengths[kind]}, 0, 0};

	p2p_put_u8(w, (uint8_t) kind);
	p2p_put_varint(w, length);
	while (c.at < length)
	{
		size_t n = 0;
		int shift;

		while (c.at + n < length && c.base_at + n < c.base.length &&
			   bytes[c.at + n] == c.base.bytes[c.base_at + n])
			n++;
		p2p_put_varint(w, n);
		c.at += n;
		c.base_at += n;
		n = difference_length(&c, &shift);
		p2p_put_block(w, bytes + c.at, n);
		p2p_put_u8(w, (uint8_t) (MAX_SHIFT + shift));
		c.at += n;
		c.base_at += n + (size_t) shift;
	}
	base_set(bases, kind, bytes, length);
}

void
p2p_put_delta(P2pWriter *w, P2pDeltaBases *bases, const uint8_t *message, size_t length)
{
	P2pReader r;
	uint64_t ndigest;
	uint64_t nstates;

	assert(length <= P2P_DELTA_MAX_LENGTH);
	p2p_put_u8(w, P2P_MSG_DELTA);
	p2p_put_varint(w, length);
	p2p_reader_init(&r, message, length);
	(void) p2p_get_bytes(&r, P2P_GOSSIP_HEAD_SIZE);
	ndigest = p2p_get_varint(&r);
	(void) p2p_get_bytes(&r, ndigest * P2P_DIGEST_ENTRY_SIZE);
	nstates = p2p_get_varint(&r);
	put_part(w, bases, ndigest <= 1 ? P2P_PART_BRIEF : P2P_PART_DIGEST, message, r.pos);
	for (uint64_t i = 0; i < nstates; i++)
	{
		size_t start = r.pos;
		size_t state_length;

		(void) p2p_get_block(&r, P2P_STATE_MAX_SIZE, &state_length);
		put_part(w, bases, P2P_PART_STATE, message + start, r.pos - start);
	}
	assert(!r.bad);
	put_part(w, bases, P2P_PART_REST, message + r.pos, length - r.pos);
}

size_t
p2p_get_delta_length(P2pReader *r)
{
	uint64_t length = p2p_get_varint(r);

	return length <= P2P_DELTA_MAX_LENGTH ? (size_t) length : 0;
}

/* Restore a part of known length from its steps. Returns false if they are malformed. */
static bool
get_steps(P2pReader *r, const P2pBlock *base, uint8_t *part, size_t length)
{
	size_t base_at = 0;

	for (size_t at = 0; at < length;)
	{
		uint64_t copied = p2p_get_varint(r);
		const uint8_t *added;
		size_t nadded;

		if (copied > length - at ||
			(copied > 0 && (base_at > base->length || copied > base->length - base_at)))
			return false;
		added = p2p_get_block(r, length - at - copied, &nadded);
		if (r->bad)
			return false;
		if (copied > 0)
			memcpy(part + at, base->bytes + base_at, copied);
		memcpy(part + at + copied, added, nadded);
		at += copied + nadded;
		base_at += copied + nadded + p2p_get_u8(r) - MAX_SHIFT;
	}
	return !r->bad;
}

P2pStatus
p2p_get_delta(P2pReader *r, P2pDeltaBases *bases, uint8_t *message, size_t length)
{
	for (size_t at = 0; at < length;)
	{
		uint8_t kind = p2p_get_u8(r);
		uint64_t part_length = p2p_get_varint(r);

		if (r->bad || kind >= P2P_DELTA_PARTS || part_length > length - at ||
			!get_steps(r, &(P2pBlock) {bases->bytes[kind], bases->lengths[kind]}, message + at,
					   part_length))
			return P2P_CORRUPT;
		base_set(bases, (P2pDeltaPart) kind, message + at, part_length);
		at += part_length;
	}
	return length > 0 && p2p_reader_left(r) == 0 ? P2P_OK : P2P_CORRUPT;
}
