/*
 * p2p_logrec.c
 *	  Records of a change log file: framing, checksum, position payload.
 *
 * p2p_logrec.h defines the format. The checksum covers the type and the zeros first, then the
 * length, then the payload. A record of zeros is refused because of its type. It can be a hole that
 * a crash has left in the file, or space that is prepared for the next records.
 *
 * P2P_TORN means that the bytes may be the beginning of a valid record: the caller waits for more,
 * or truncates the log here. P2P_CORRUPT means that more bytes would not help.
 */
#include "p2p_logrec.h"

#include <assert.h>
#include <string.h>

#include "p2p_crc32c.h"

#define LENGTH_AT 0
#define LENGTH_SIZE 4
#define TYPE_AT 8
#define TYPE_SIZE 4 /* including the zeros after it */

/* Write the header of a record whose payload consists of first and second. */
void
p2p_logrec_header(P2pLogType type, const void *first, uint32_t first_length, const void *second,
				  uint32_t second_length, uint8_t header[P2P_LOGREC_HEADER_SIZE])
{
	P2pWriter w;
	uint32_t crc;

	assert((uint64_t) first_length + second_length <= P2P_LOGREC_MAX_PAYLOAD);
	p2p_writer_init(&w, header, P2P_LOGREC_HEADER_SIZE);
	p2p_put_u32(&w, first_length + second_length);
	p2p_put_u32(&w, 0);
	p2p_put_u32(&w, (uint32_t) type);

	crc = p2p_crc32c(0, header + TYPE_AT, TYPE_SIZE);
	crc = p2p_crc32c(crc, header + LENGTH_AT, LENGTH_SIZE);
	crc = p2p_crc32c(crc, first, first_length);
	crc = p2p_crc32c(crc, second, second_length);

	p2p_writer_init(&w, header + LENGTH_SIZE, 4);
	p2p_put_u32(&w, crc);
}

/* Read a header. Does not verify the checksum, which also covers the payload. */
P2pStatus
p2p_logrec_peek(const void *bytes, size_t length, P2pLogType *type, uint32_t *payload_length)
{
	P2pReader r;
	uint32_t type_and_zeros;

	if (length < P2P_LOGREC_HEADER_SIZE)
		return P2P_TORN;
	p2p_reader_init(&r, bytes, P2P_LOGREC_HEADER_SIZE);
	*payload_length = p2p_get_u32(&r);
	(void) p2p_get_u32(&r);
	type_and_zeros = p2p_get_u32(&r);

	if (type_and_zeros != P2P_LOG_BATCH && type_and_zeros != P2P_LOG_POSITION)
		return P2P_CORRUPT;
	if (*payload_length == 0 || *payload_length > P2P_LOGREC_MAX_PAYLOAD)
		return P2P_CORRUPT;
	*type = (P2pLogType) type_and_zeros;
	return P2P_OK;
}

/*
 * Return whether the header is all zeros, as far as `length` reaches. No real record has a length
 * and type of zero.
 */
bool
p2p_logrec_is_blank(const void *bytes, size_t length)
{
	static const uint8_t zeros[P2P_LOGREC_HEADER_SIZE];

	if (length > sizeof(zeros))
		length = sizeof(zeros);
	return memcmp(bytes, zeros, length) == 0;
}

/* Check the record at the start of bytes. Ignores what follows it. */
P2pStatus
p2p_logrec_check(const void *bytes, size_t length)
{
	const uint8_t *record = bytes;
	P2pReader r;
	P2pLogType type;
	uint32_t payload_length;
	uint32_t crc;
	P2pStatus status = p2p_logrec_peek(bytes, length, &type, &payload_length);

	if (status != P2P_OK)
		return status;
	if (length - P2P_LOGREC_HEADER_SIZE < payload_length)
		return P2P_TORN;

	crc = p2p_crc32c(0, record + TYPE_AT, TYPE_SIZE);
	crc = p2p_crc32c(crc, record + LENGTH_AT, LENGTH_SIZE);
	crc = p2p_crc32c(crc, record + P2P_LOGREC_HEADER_SIZE, payload_length);

	p2p_reader_init(&r, record + LENGTH_SIZE, 4);
	return (p2p_get_u32(&r) == crc) ? P2P_OK : P2P_CORRUPT;
}

static bool
has_early_fields(const P2pPosition *position)
{
	return position->early_tenure != 0 || position->reserve_seq != 0;
}

/* Write the payload of a POSITION record. Zeros at its end are left out. */
void
p2p_put_position(P2pWriter *w, const P2pPosition *position)
{
	p2p_put_u64(w, position->lsn);
	p2p_put_u64(w, position->seq);
	p2p_put_i64(w, position->stamp);
	p2p_put_i64(w, position->floor);
	p2p_put_vector(w, &position->vector);
	p2p_put_u8(w, position->protocol);
	p2p_put_varint(w, position->led_seq);
	p2p_put_varint(w, position->led_tenure);
	p2p_put_u64(w, position->salt);
	if (position->hold != 0 || has_early_fields(position))
		p2p_put_varint(w, position->hold);
	if (!has_early_fields(position))
		return;
	p2p_put_varint(w, position->early_tenure);
	p2p_put_varint(w, position->reserve_seq);
}

/* Read the whole payload of a POSITION record. Returns P2P_OK or P2P_CORRUPT. */
P2pStatus
p2p_get_position(const void *bytes, size_t length, P2pPosition *position)
{
	P2pReader r;
	bool is_padded = false;

	p2p_reader_init(&r, bytes, length);
	position->lsn = p2p_get_u64(&r);
	position->seq = p2p_get_u64(&r);
	position->stamp = p2p_get_i64(&r);
	position->floor = p2p_get_i64(&r);
	p2p_get_vector(&r, &position->vector);
	position->protocol = p2p_get_u8(&r);
	position->led_seq = p2p_get_varint(&r);
	position->led_tenure = p2p_get_varint(&r);
	position->salt = p2p_get_u64(&r);
	position->hold = position->early_tenure = position->reserve_seq = 0;
	if (p2p_reader_left(&r) > 0)
	{
		position->hold = p2p_get_varint(&r);
		is_padded = position->hold == 0;
	}
	if (p2p_reader_left(&r) > 0)
	{
		position->early_tenure = p2p_get_varint(&r);
		position->reserve_seq = p2p_get_varint(&r);
		is_padded = !has_early_fields(position);
	}
	return (r.bad || is_padded || p2p_reader_left(&r) > 0) ? P2P_CORRUPT : P2P_OK;
}
