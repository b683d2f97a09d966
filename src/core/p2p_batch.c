/*
 * p2p_batch.c
 *	  Seal, parse and verify batches.
 *
 * p2p_batch.h defines the format. Sealing and parsing use the same function to check spans and
 * lengths, so a node never seals a batch that a peer refuses.
 *
 * The signature covers the header, and the header contains the hash of the body. So a relay can
 * check a header without the body, and the body costs one pass of BLAKE2b. Every byte of a batch
 * belongs to the signed header, the signature or the hashed body, so no change of a byte goes
 * unnoticed.
 */
#include "p2p_batch.h"

#include <string.h>

#define SIGN_TAG "replp2p batch 1"
#define FLAG_PARTIAL 0x01
#define FLAG_NOT_FINAL 0x02
#define FLAG_TENURE 0x04
#define FLAG_HOLD 0x08
#define FLAG_PLACEHOLDER 0x10
#define KNOWN_FLAGS (FLAG_PARTIAL | FLAG_NOT_FINAL | FLAG_TENURE | FLAG_HOLD | FLAG_PLACEHOLDER)
#define FLAGS_AT 6
#define LZ4_MAX_RATIO 255 /* one byte of an LZ4 block expands to at most this many */

static const uint8_t magic[4] = {'P', '2', 'P', 'B'};

/* Check the limits of spans and lengths, which hold for every batch. */
static P2pStatus
batch_check(const P2pBatch *batch)
{
	const P2pSpan *span = &batch->span;

	if (!p2p_version_is_readable(batch->protocol) || batch->compression > P2P_COMPRESSION_LZ4)
		return P2P_BAD_VERSION;
	if (batch->body_length > P2P_BATCH_MAX_BODY || batch->raw_length > P2P_BATCH_MAX_BODY)
		return P2P_TOO_LARGE;
	if (batch->compression == P2P_COMPRESSION_NONE && batch->raw_length != batch->body_length)
		return P2P_CORRUPT;
	/* A small batch must not make a reader allocate much memory. */
	if (batch->raw_length / LZ4_MAX_RATIO > batch->body_length)
		return P2P_CORRUPT;
	if (span->first_seq == 0 || span->first_seq > span->last_seq)
		return P2P_CORRUPT;
	if (span->partial && span->first_seq != span->last_seq)
		return P2P_CORRUPT;
	if (!span->partial && (span->part != 0 || !span->final))
		return P2P_CORRUPT;
	return P2P_OK;
}

/* Write the signed part of the header. */
static void
put_header(P2pWriter *w, const P2pBatch *batch)
{
	uint8_t flags = 0;

	if (batch->span.partial)
		flags |= FLAG_PARTIAL;
	if (!batch->span.final)
		flags |= FLAG_NOT_FINAL;
	if (batch->tenure != 0)
		flags |= FLAG_TENURE;
	if (batch->held != 0)
		flags |= FLAG_HOLD;
	if (batch->is_placeholder)
		flags |= FLAG_PLACEHOLDER;

	p2p_put_bytes(w, magic, sizeof(magic));
	p2p_put_u8(w, batch->protocol);
	p2p_put_u8(w, batch->compression);
	p2p_put_u8(w, flags);
	p2p_put_u8(w, 0);
	p2p_put_id(w, &batch->group);
	p2p_put_origin(w, &batch->origin);
	p2p_put_u64(w, batch->span.first_seq);
	p2p_put_u64(w, batch->span.last_seq);
	p2p_put_u32(w, batch->span.part);
	p2p_put_i64(w, batch->last_stamp);
	p2p_put_bytes(w, batch->previous_hash, P2P_HASH_SIZE);
	p2p_put_bytes(w, batch->body_hash, P2P_HASH_SIZE);
	p2p_put_u32(w, batch->body_length);
	p2p_put_u32(w, batch->raw_length);
	p2p_put_vector(w, &batch->deps);
	if (batch->tenure != 0)
		p2p_put_u64(w, batch->tenure);
	if (batch->held != 0)
		p2p_put_varint(w, batch->held);
}

/*
 * Encode and sign the header of a batch. Afterwards, batch->body and batch->signature point into
 * the caller's memory.
 */
P2pStatus
p2p_batch_seal(P2pBatch *batch, const void *body, uint32_t body_length,
			   const uint8_t secret_key[P2P_SECRET_KEY_SIZE], uint8_t *header, size_t capacity)
{
	P2pWriter w;
	P2pStatus status;
	size_t signed_length;

	batch->body = body;
	batch->body_length = body_length;
	status = batch_check(batch);
	if (status != P2P_OK)
		return status;

	p2p_hash(body, body_length, NULL, 0, batch->body_hash);
	p2p_writer_init(&w, header, capacity);
	put_header(&w, batch);
	signed_length = w.length;
	if (w.overflow || capacity - signed_length < P2P_SIGNATURE_SIZE)
		return P2P_NO_SPACE;

	p2p_sign(SIGN_TAG, header, signed_length, secret_key, header + signed_length);
	batch->signature = header + signed_length;
	batch->header_length = signed_length + P2P_SIGNATURE_SIZE;
	p2p_hash(header, batch->header_length, NULL, 0, batch->hash);
	return P2P_OK;
}

/* Read the first fields, which identify the origin and say how to read the rest. */
static P2pStatus
get_preamble(P2pReader *r, P2pBatch *batch)
{
	uint8_t found[sizeof(magic)];
	uint8_t flags;
	uint8_t zero;

	p2p_get_raw(r, found, sizeof(found));
	batch->protocol = p2p_get_u8(r);
	batch->compression = p2p_get_u8(r);
	flags = p2p_get_u8(r);
	zero = p2p_get_u8(r);
	p2p_get_id(r, &batch->group);
	p2p_get_origin(r, &batch->origin);
	if (r->bad)
		return P2P_TORN;
	if (memcmp(found, magic, sizeof(magic)) != 0)
		return P2P_CORRUPT;
	if (!p2p_version_is_readable(batch->protocol) || (flags & ~KNOWN_FLAGS) != 0)
		return P2P_BAD_VERSION;
	if (zero != 0)
		return P2P_CORRUPT;
	batch->span.partial = (flags & FLAG_PARTIAL) != 0;
	batch->span.final = (flags & FLAG_NOT_FINAL) == 0;
	batch->is_placeholder = (flags & FLAG_PLACEHOLDER) != 0;
	return P2P_OK;
}

/* Read the fields of fixed size after the preamble. */
static void
get_fields(P2pReader *r, P2pBatch *batch)
{
	batch->span.first_seq = p2p_get_u64(r);
	batch->span.last_seq = p2p_get_u64(r);
	batch->span.part = p2p_get_u32(r);
	batch->last_stamp = p2p_get_i64(r);
	p2p_get_raw(r, batch->previous_hash, P2P_HASH_SIZE);
	p2p_get_raw(r, batch->body_hash, P2P_HASH_SIZE);
	batch->body_length = p2p_get_u32(r);
	batch->raw_length = p2p_get_u32(r);
}

P2pStatus
p2p_batch_parse_header(const void *bytes, size_t length, P2pBatch *batch)
{
	P2pReader r;
	P2pStatus status;
	bool has_tenure;
	bool has_hold;

	p2p_reader_init(&r, bytes, length);
	status = get_preamble(&r, batch);
	if (status != P2P_OK)
		return status;
	get_fields(&r, batch);
	if (r.bad)
		return P2P_TORN;
	status = batch_check(batch);
	if (status != P2P_OK)
		return status;

	p2p_get_vector(&r, &batch->deps);
	has_tenure = (r.data[FLAGS_AT] & FLAG_TENURE) != 0;
	batch->tenure = has_tenure ? p2p_get_u64(&r) : 0;
	has_hold = (r.data[FLAGS_AT] & FLAG_HOLD) != 0;
	batch->held = has_hold ? p2p_get_varint(&r) : 0;
	if (r.bad || has_tenure != (batch->tenure != 0) || has_hold != (batch->held != 0) ||
		batch->held > batch->span.first_seq)
		return P2P_CORRUPT;
	batch->signature = p2p_get_bytes(&r, P2P_SIGNATURE_SIZE);
	batch->header_length = r.pos;
	return r.bad ? P2P_TORN : P2P_OK;
}

/*
 * Parse a batch of exactly `length` bytes. batch->body and batch->signature point into `bytes`. For
 * an incomplete batch, the result is P2P_TORN, or P2P_CORRUPT if the batch ends within its deps.
 */
P2pStatus
p2p_batch_parse(const void *bytes, size_t length, P2pBatch *batch)
{
	P2pStatus status = p2p_batch_parse_header(bytes, length, batch);

	if (status != P2P_OK)
		return status;
	if (length - batch->header_length != batch->body_length)
		return length - batch->header_length < batch->body_length ? P2P_TORN : P2P_CORRUPT;
	batch->body = (const uint8_t *) bytes + batch->header_length;
	p2p_hash(bytes, batch->header_length, NULL, 0, batch->hash);
	return P2P_OK;
}

/* Is the batch of this group and of the origin with this key? */
static P2pStatus
check_origin(const P2pBatch *batch, const P2pId *group,
			 const uint8_t public_key[P2P_PUBLIC_KEY_SIZE])
{
	P2pId owner;

	if (p2p_id_compare(&batch->group, group) != 0)
		return P2P_FOREIGN_GROUP;
	p2p_id_of_key(public_key, &owner);
	return p2p_id_compare(&batch->origin.id, &owner) == 0 ? P2P_OK : P2P_BAD_SIGNATURE;
}

/* Does the body match the hash in the header? */
static P2pStatus
check_body(const P2pBatch *batch)
{
	uint8_t body_hash[P2P_HASH_SIZE];

	p2p_hash(batch->body, batch->body_length, NULL, 0, body_hash);
	return memcmp(body_hash, batch->body_hash, P2P_HASH_SIZE) == 0 ? P2P_OK : P2P_CORRUPT;
}

/* Check everything in a parsed batch except its signature. */
P2pStatus
p2p_batch_check(const P2pBatch *batch, const P2pId *group,
				const uint8_t public_key[P2P_PUBLIC_KEY_SIZE])
{
	P2pStatus status = check_origin(batch, group, public_key);

	return status == P2P_OK ? check_body(batch) : status;
}

/*
 * Verify a parsed batch. Returns P2P_FOREIGN_GROUP if the batch belongs to another group,
 * P2P_BAD_SIGNATURE if the signature is wrong or public_key is not the origin's key, and
 * P2P_CORRUPT if only the body is wrong.
 */
P2pStatus
p2p_batch_verify(const P2pBatch *batch, const void *bytes, const P2pId *group,
				 const uint8_t public_key[P2P_PUBLIC_KEY_SIZE])
{
	P2pStatus status = check_origin(batch, group, public_key);

	if (status != P2P_OK)
		return status;
	if (!p2p_verify(SIGN_TAG, bytes, batch->header_length - P2P_SIGNATURE_SIZE, public_key,
					batch->signature))
		return P2P_BAD_SIGNATURE;
	return check_body(batch);
}

bool
p2p_batch_is_chained(const P2pBatch *batch, const P2pCursor *cursor)
{
	return memcmp(batch->previous_hash, cursor->hash, P2P_HASH_SIZE) == 0;
}

bool
p2p_batch_continues(const P2pBatch *batch, const P2pCursor *cursor)
{
	return p2p_batch_is_chained(batch, cursor) ||
		   (batch->is_placeholder != cursor->is_placeholder && batch->tenure != 0 &&
			batch->tenure == cursor->tenure);
}

void
p2p_batch_append(const P2pBatch *batch, P2pCursor *cursor)
{
	p2p_cursor_advance(cursor, &batch->span, batch->hash);
	cursor->tenure = batch->tenure;
	cursor->is_placeholder = batch->is_placeholder;
}
