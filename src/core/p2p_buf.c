/*
 * p2p_buf.c
 *	  Write and read bytes within bounds.
 *
 * Two functions check the bounds: reserve() returns the place to write to, and take() the bytes to
 * read, or NULL. For speed, p2p_get_varint() and the loops over values in p2p_body.c check them on
 * their own.
 *
 * Invariants: a writer without overflow has length <= capacity. A reader always has pos <= length,
 * and pos = length once it is bad, so that loops of the form "while something is left" end.
 *
 * Each value has exactly one varint encoding. The reader refuses longer encodings of the same
 * value, and values of more than 64 bits.
 */
#include "p2p_buf.h"

#include <string.h>

#define VARINT_MAX_SIZE 10

/* Convert to or from little-endian order; does nothing on most machines. */
#if defined(__BYTE_ORDER__) && __BYTE_ORDER__ == __ORDER_BIG_ENDIAN__
#define LITTLE16(x) __builtin_bswap16(x)
#define LITTLE32(x) __builtin_bswap32(x)
#define LITTLE64(x) __builtin_bswap64(x)
#else
#define LITTLE16(x) (x)
#define LITTLE32(x) (x)
#define LITTLE64(x) (x)
#endif

/* Count n bytes and return the place to write them to, or NULL if they do not fit. */
static inline uint8_t *
reserve(P2pWriter *w, size_t n)
{
	size_t at = w->length;

	w->length += n;
	if (w->overflow || n > w->capacity - at)
	{
		w->overflow = true;
		return NULL;
	}
	return w->data + at;
}

/* Start writing to `memory`. If memory is NULL and capacity is 0, the writer only counts bytes. */
void
p2p_writer_init(P2pWriter *w, void *memory, size_t capacity)
{
	w->data = memory;
	w->capacity = capacity;
	w->length = 0;
	w->overflow = false;
}

/* Write one byte. */
void
p2p_put_u8(P2pWriter *w, uint8_t value)
{
	uint8_t *at = reserve(w, 1);

	if (at != NULL)
		*at = value;
}

/* Write a 16-bit integer in little-endian order. */
void
p2p_put_u16(P2pWriter *w, uint16_t value)
{
	uint16_t little = LITTLE16(value);
	uint8_t *at = reserve(w, sizeof(little));

	if (at != NULL)
		memcpy(at, &little, sizeof(little));
}

/* Write a 32-bit integer in little-endian order. */
void
p2p_put_u32(P2pWriter *w, uint32_t value)
{
	uint32_t little = LITTLE32(value);
	uint8_t *at = reserve(w, sizeof(little));

	if (at != NULL)
		memcpy(at, &little, sizeof(little));
}

/* Write a 64-bit integer in little-endian order. */
void
p2p_put_u64(P2pWriter *w, uint64_t value)
{
	uint64_t little = LITTLE64(value);
	uint8_t *at = reserve(w, sizeof(little));

	if (at != NULL)
		memcpy(at, &little, sizeof(little));
}

/* Write a signed 64-bit integer in two's complement and little-endian order. */
void
p2p_put_i64(P2pWriter *w, int64_t value)
{
	p2p_put_u64(w, (uint64_t) value);
}

/*
 * Write an integer as a varint of 1 to 10 bytes. Each byte holds 7 bits, lowest first. The high bit
 * of a byte means that more bytes follow.
 */
void
p2p_put_varint(P2pWriter *w, uint64_t value)
{
	uint8_t groups[VARINT_MAX_SIZE];
	size_t n = 0;

	while (value >= 0x80)
	{
		groups[n++] = (uint8_t) (value | 0x80);
		value >>= 7;
	}
	groups[n++] = (uint8_t) value;
	p2p_put_bytes(w, groups, n);
}

/* Write bytes as they are. */
void
p2p_put_bytes(P2pWriter *w, const void *bytes, size_t length)
{
	uint8_t *at = reserve(w, length);

	if (at != NULL && length > 0)
		memcpy(at, bytes, length);
}

/* Write a varint length and the bytes. */
void
p2p_put_block(P2pWriter *w, const void *bytes, size_t length)
{
	p2p_put_varint(w, length);
	p2p_put_bytes(w, bytes, length);
}

/* Write a zero-terminated text as a varint length and its bytes, without the zero byte. */
void
p2p_put_text(P2pWriter *w, const char *text)
{
	p2p_put_block(w, text, strlen(text));
}

/* Write a text as a block. Sets w->overflow if the first `size` bytes contain no zero byte. */
void
p2p_put_text_field(P2pWriter *w, const char *text, size_t size)
{
	const char *end = memchr(text, '\0', size);

	if (end == NULL)
	{
		w->overflow = true;
		return;
	}
	p2p_put_block(w, text, (size_t) (end - text));
}

/* Write a node id or a group id. */
void
p2p_put_id(P2pWriter *w, const P2pId *id)
{
	p2p_put_bytes(w, id->bytes, P2P_ID_SIZE);
}

/* Write an origin: its node id, then its epoch as a u32. */
void
p2p_put_origin(P2pWriter *w, const P2pOrigin *origin)
{
	p2p_put_id(w, &origin->id);
	p2p_put_u32(w, origin->epoch);
}

/* Start reading from `bytes`. The caller owns the bytes, which must outlive the reader. */
void
p2p_reader_init(P2pReader *r, const void *bytes, size_t length)
{
	/* data is never NULL, so that NULL from p2p_get_bytes always means bad. */
	r->data = (bytes != NULL) ? bytes : (const void *) "";
	r->length = (bytes != NULL) ? length : 0;
	r->pos = 0;
	r->bad = false;
}

/* Return the number of bytes left; 0 if the reader is bad. */
size_t
p2p_reader_left(const P2pReader *r)
{
	return r->length - r->pos;
}

/* Mark the reader as bad. */
void
p2p_reader_fail(P2pReader *r)
{
	r->bad = true;
	r->pos = r->length;
}

/* Return the next n >= 1 bytes and move past them; NULL, and bad, if there are fewer. */
static inline const uint8_t *
take(P2pReader *r, size_t n)
{
	const uint8_t *at = r->data + r->pos;

	if (n > r->length - r->pos)
	{
		p2p_reader_fail(r);
		return NULL;
	}
	r->pos += n;
	return at;
}

/* Read one byte. */
uint8_t
p2p_get_u8(P2pReader *r)
{
	const uint8_t *at = take(r, 1);

	return (at != NULL) ? *at : 0;
}

/* Read a boolean of one byte. Sets r->bad unless the byte is 0 or 1. */
bool
p2p_get_bool(P2pReader *r)
{
	uint8_t value = p2p_get_u8(r);

	if (value > 1)
		p2p_reader_fail(r);
	return value == 1;
}

/* Read a little-endian 16-bit integer. */
uint16_t
p2p_get_u16(P2pReader *r)
{
	uint16_t little = 0;
	const uint8_t *at = take(r, sizeof(little));

	if (at != NULL)
		memcpy(&little, at, sizeof(little));
	return LITTLE16(little);
}

/* Read a little-endian 32-bit integer. */
uint32_t
p2p_get_u32(P2pReader *r)
{
	uint32_t little = 0;
	const uint8_t *at = take(r, sizeof(little));

	if (at != NULL)
		memcpy(&little, at, sizeof(little));
	return LITTLE32(little);
}

/* Read a little-endian 64-bit integer. */
uint64_t
p2p_get_u64(P2pReader *r)
{
	uint64_t little = 0;
	const uint8_t *at = take(r, sizeof(little));

	if (at != NULL)
		memcpy(&little, at, sizeof(little));
	return LITTLE64(little);
}

/* Read a little-endian signed 64-bit integer in two's complement. */
int64_t
p2p_get_i64(P2pReader *r)
{
	return (int64_t) p2p_get_u64(r);
}

/*
 * Read a varint. Sets r->bad if the varint is incomplete, is longer than necessary, or has more
 * than 64 bits.
 */
uint64_t
p2p_get_varint(P2pReader *r)
{
	const uint8_t *at = r->data + r->pos;
	size_t left = r->length - r->pos;
	uint64_t value = 0;

	if (left > VARINT_MAX_SIZE)
		left = VARINT_MAX_SIZE;
	for (size_t i = 0; i < left; i++)
	{
		uint8_t group = at[i];

		value |= (uint64_t) (group & 0x7f) << (7 * i);
		if (group < 0x80)
		{
			bool too_long = group == 0 && i > 0;
			bool too_large = group > 1 && i == VARINT_MAX_SIZE - 1;

			if (too_long || too_large)
				break;
			r->pos += i + 1;
			return value;
		}
	}
	p2p_reader_fail(r);
	return 0;
}

/*
 * Consume `length` bytes, and return a pointer to them. Returns NULL if the reader is or becomes
 * bad.
 */
const uint8_t *
p2p_get_bytes(P2pReader *r, size_t length)
{
	if (r->bad)
		return NULL;
	return take(r, length);
}

/* Copy the next `length` bytes to out, or zeros if the reader is or becomes bad. */
void
p2p_get_raw(P2pReader *r, void *out, size_t length)
{
	const uint8_t *at = p2p_get_bytes(r, length);

	if (at != NULL)
		memcpy(out, at, length);
	else
		memset(out, 0, length);
}

/* Read a block. If the block is invalid, set r->bad, set *length to 0, and return NULL. */
const uint8_t *
p2p_get_block(P2pReader *r, size_t max, size_t *length)
{
	uint64_t declared = p2p_get_varint(r);
	const uint8_t *at = NULL;

	if (declared > max)
		p2p_reader_fail(r);
	else
		at = p2p_get_bytes(r, (size_t) declared);
	*length = (at != NULL) ? (size_t) declared : 0;
	return at;
}

/* Read a text. If the text is invalid, set r->bad and store an empty string. */
void
p2p_get_text(P2pReader *r, char *text, size_t size)
{
	size_t length;
	const uint8_t *at = p2p_get_block(r, size - 1, &length);

	if (at != NULL && memchr(at, '\0', length) != NULL)
	{
		p2p_reader_fail(r);
		length = 0;
	}
	if (length > 0)
		memcpy(text, at, length);
	text[length] = '\0';
}

/* Read a node id or a group id. */
void
p2p_get_id(P2pReader *r, P2pId *id)
{
	p2p_get_raw(r, id->bytes, P2P_ID_SIZE);
}

/* Read an origin: its node id, then its epoch as a u32. */
void
p2p_get_origin(P2pReader *r, P2pOrigin *origin)
{
	p2p_get_id(r, &origin->id);
	origin->epoch = p2p_get_u32(r);
}
