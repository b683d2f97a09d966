/*
 * p2p_copy.c
 *	  Codec of COPY and COPY_REPLY; p2p_copy.h has the format.
 */
#include "p2p_copy.h"

/* Write a COPY request, including the byte with the message kind. */
void
p2p_put_copy(P2pWriter *w, const P2pCopy *copy)
{
	p2p_put_u8(w, P2P_MSG_COPY);
	p2p_put_u8(w, (uint8_t) copy->what);
	p2p_put_text_field(w, copy->snapshot, sizeof(copy->snapshot));
	p2p_put_u32(w, copy->lock_wait_ms);
	p2p_put_text_field(w, copy->schema, sizeof(copy->schema));
	p2p_put_text_field(w, copy->table, sizeof(copy->table));
	p2p_put_u64(w, copy->first_block);
	p2p_put_u64(w, copy->end_block);
	p2p_put_u32(w, copy->since_xid);
	p2p_put_vector(w, &copy->after);
	p2p_put_block(w, copy->keys, copy->keys_length);
}

/* Read a COPY request. Returns P2P_BAD_VERSION if this build does not know what it asks for. */
P2pStatus
p2p_get_copy(P2pReader *r, P2pCopy *copy)
{
	uint8_t what = p2p_get_u8(r);

	p2p_get_text(r, copy->snapshot, sizeof(copy->snapshot));
	copy->lock_wait_ms = p2p_get_u32(r);
	p2p_get_text(r, copy->schema, sizeof(copy->schema));
	p2p_get_text(r, copy->table, sizeof(copy->table));
	copy->first_block = p2p_get_u64(r);
	copy->end_block = p2p_get_u64(r);
	copy->since_xid = p2p_get_u32(r);
	p2p_get_vector(r, &copy->after);
	copy->keys =
		p2p_get_block(r, what == P2P_COPY_SEVERAL ? P2P_COPY_MAX_REQUESTS : P2P_COPY_MAX_KEYS,
					  &copy->keys_length);
	if (r->bad || p2p_reader_left(r) > 0)
		return P2P_CORRUPT;
	if (what < P2P_COPY_BEGIN || what > P2P_COPY_LAST)
		return P2P_BAD_VERSION;
	copy->what = (P2pCopyWhat) what;
	return P2P_OK;
}

P2pStatus
p2p_get_copy_of_several(P2pReader *requests, P2pCopy *copy)
{
	size_t length;
	const uint8_t *bytes = p2p_get_block(requests, P2P_COPY_MAX_SIZE, &length);
	P2pReader r;
	P2pStatus status;

	if (requests->bad)
		return P2P_CORRUPT;
	p2p_reader_init(&r, bytes, length);
	status = p2p_get_u8(&r) == P2P_MSG_COPY ? p2p_get_copy(&r, copy) : P2P_CORRUPT;
	if (status == P2P_OK && (copy->what == P2P_COPY_BEGIN || copy->what == P2P_COPY_END ||
							 copy->what == P2P_COPY_SEVERAL))
		return P2P_CORRUPT;
	return status;
}

/* Read the start of COPY_REPLY. */
P2pStatus
p2p_get_copy_reply(P2pReader *r, bool *last)
{
	uint8_t value = p2p_get_u8(r);

	*last = value == 1;
	return r->bad || value > 1 ? P2P_CORRUPT : P2P_OK;
}
