/*
 * p2p_fetch.c
 *	  Codec of FETCH; p2p_fetch.h has the format.
 */
#include "p2p_fetch.h"

#include "p2p_message.h"

static void
block_put(P2pWriter *w, const P2pBytes *block)
{
	p2p_put_block(w, block->bytes, block->length);
}

static void
block_get(P2pReader *r, P2pBytes *block)
{
	block->bytes = p2p_get_block(r, P2P_FETCH_MAX_BLOCK, &block->length);
}

void
p2p_put_fetch(P2pWriter *w, const P2pFetch *fetch)
{
	p2p_put_u8(w, P2P_MSG_FETCH);
	p2p_put_u8(w, (uint8_t) fetch->step);
	p2p_put_vector(w, &fetch->seen);
	p2p_put_u32(w, fetch->snapshot);
	p2p_put_u32(w, fetch->cursor);
	p2p_put_u32(w, fetch->max_rows);
	block_put(w, &fetch->kept);
	p2p_put_text_field(w, fetch->schema, sizeof(fetch->schema));
	p2p_put_text_field(w, fetch->table, sizeof(fetch->table));
	p2p_put_text_field(w, fetch->owner, sizeof(fetch->owner));
	block_put(w, &fetch->columns);
	block_put(w, &fetch->query);
	block_put(w, &fetch->collations);
	block_put(w, &fetch->values);
}

P2pStatus
p2p_get_fetch(P2pReader *r, P2pFetch *fetch)
{
	uint8_t step = p2p_get_u8(r);

	p2p_get_vector(r, &fetch->seen);
	fetch->snapshot = p2p_get_u32(r);
	fetch->cursor = p2p_get_u32(r);
	fetch->max_rows = p2p_get_u32(r);
	block_get(r, &fetch->kept);
	p2p_get_text(r, fetch->schema, sizeof(fetch->schema));
	p2p_get_text(r, fetch->table, sizeof(fetch->table));
	p2p_get_text(r, fetch->owner, sizeof(fetch->owner));
	block_get(r, &fetch->columns);
	block_get(r, &fetch->query);
	block_get(r, &fetch->collations);
	block_get(r, &fetch->values);
	if (r->bad || p2p_reader_left(r) > 0 || fetch->kept.length % sizeof(uint32_t) != 0)
		return P2P_CORRUPT;
	if (step < P2P_FETCH_KEYS || step > P2P_FETCH_CONFIRM)
		return P2P_BAD_VERSION;
	fetch->step = (P2pFetchStep) step;
	return P2P_OK;
}

bool
p2p_fetch_keeps(const P2pFetch *fetch, uint32_t number)
{
	P2pReader r;

	p2p_reader_init(&r, fetch->kept.bytes, fetch->kept.length);
	while (p2p_reader_left(&r) >= sizeof(uint32_t))
	{
		if (p2p_get_u32(&r) == number)
			return true;
	}
	return false;
}
