/*
 * answer.c
 *	  Splits an answer to COPY into sealed replies, and sends them while the answer is produced.
 *	  core/p2p_copy.h has the format.
 */
#include "postgres.h"

#include "miscadmin.h"

#include "p2p_answer.h"
#include "p2p_copy.h"

#include "link/answer.h"
#include "link/session.h"
#include "support/monotonic.h"

/* A reply is sent when it has this size. */
#define REPLY_BYTES (128 * 1024)
/*
 * A broken connection loses the reply that is on its way. So a reply of a resumable answer has at
 * most this share of what the session has sent, but at least LEAST_REPLY_BYTES.
 */
#define REPLY_SHARE 16
#define LEAST_REPLY_BYTES (8 * 1024)
/* Offset of the byte that marks the last reply. */
#define LAST_FLAG_OFFSET 1

static uint64 session_bytes; /* in the replies that this backend has sent ahead */

/* Begin the next reply. */
static void
reply_begin(RpCopyAnswer *answer)
{
	answer->reply_bytes = REPLY_BYTES;
	if (answer->is_resumable && session_bytes / REPLY_SHARE < REPLY_BYTES)
		answer->reply_bytes = Max((int) (session_bytes / REPLY_SHARE), LEAST_REPLY_BYTES);
	resetStringInfo(answer->reply);
	appendStringInfoChar(answer->reply, (char) P2P_MSG_COPY_REPLY);
	appendStringInfoChar(answer->reply, 0);
}

/*
 * Send the reply that is being filled, and begin the next one. While the answer is kept, a snapshot
 * and a lock are held, so do not wait for a peer that does not read.
 */
static void
reply_send(RpCopyAnswer *answer)
{
	bytea *message = rp_exchange_seal(answer->node, answer->reply->data, answer->reply->len);

	rp_exchange_send_ahead(message, answer->kept == NULL);
	pfree(message);
	session_bytes += answer->reply->len;
	answer->sent_us = rp_monotonic_us();
	reply_begin(answer);
	CHECK_FOR_INTERRUPTS();
}

void
rp_answer_begin(RpCopyAnswer *answer, RpNode *node, StringInfo reply)
{
	answer->node = node;
	answer->reply = reply;
	answer->sent_us = rp_monotonic_us();
	answer->kept = NULL;
	answer->is_resumable = false;
	answer->omitted = 0;
	enlargeStringInfo(reply, REPLY_BYTES);
	reply_begin(answer);
}

void
rp_answer_end(RpCopyAnswer *answer)
{
	Assert(answer->kept == NULL);
	if (answer->omitted > 0)
		appendStringInfoChar(answer->reply, 0); /* it begins with other bytes, or is shorter */
	answer->omitted = 0;
	answer->reply->data[LAST_FLAG_OFFSET] = 1;
}

void
rp_answer_resume(RpCopyAnswer *answer, uint64 length, uint32 crc)
{
	answer->is_resumable = true;
	answer->omitted = length;
	answer->peer_crc = crc;
	INIT_CRC32C(answer->crc);
	reply_begin(answer);
}

void
rp_answer_next(RpCopyAnswer *answer)
{
	rp_answer_end(answer);
	reply_send(answer);
}

void
rp_answer_reserve(RpCopyAnswer *answer, size_t length)
{
	answer->reply_bytes = (int) Min((size_t) answer->reply_bytes + length, REPLY_BYTES);
}

/* Return how many of these bytes are not sent, because the peer has them. */
static size_t
bytes_omit(RpCopyAnswer *answer, const void *bytes, size_t length)
{
	size_t n = (size_t) Min(length, answer->omitted);

	rp_answer_continue(answer);
	if (answer->omitted == PG_UINT64_MAX)
		return n;
	COMP_CRC32C(answer->crc, bytes, n);
	answer->omitted -= n;
	if (answer->omitted > 0)
		return n;
	FIN_CRC32C(answer->crc);
	if (EQ_CRC32C(answer->crc, answer->peer_crc))
	{
		appendStringInfoChar(answer->reply, 1);
		return n;
	}
	answer->omitted = PG_UINT64_MAX;
	return length;
}

void
rp_answer_keep(RpCopyAnswer *answer, size_t max)
{
	Assert(answer->kept == NULL);
	answer->kept = makeStringInfo();
	answer->max_kept = max;
}

void
rp_answer_send_kept(RpCopyAnswer *answer)
{
	StringInfo kept = answer->kept;

	answer->kept = NULL;
	rp_answer_put(answer, kept->data, (size_t) kept->len);
}

void
rp_answer_put(RpCopyAnswer *answer, const void *bytes, size_t length)
{
	const char *next = bytes;

	if (answer->kept != NULL)
	{
		if ((size_t) answer->kept->len + length > answer->max_kept)
			ereport(ERROR, errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
					errmsg("the answer to another node is too long"));
		appendBinaryStringInfo(answer->kept, bytes, (int) length);
		return;
	}
	if (answer->omitted > 0)
	{
		size_t n = bytes_omit(answer, bytes, length);

		next += n;
		length -= n;
	}
	while (length > 0)
	{
		size_t part = Min(length, (size_t) (answer->reply_bytes - answer->reply->len));

		appendBinaryStringInfo(answer->reply, next, (int) part);
		next += part;
		length -= part;
		if (answer->reply->len == answer->reply_bytes)
			reply_send(answer);
	}
}

void
rp_answer_put_value(RpCopyAnswer *answer, const char *text)
{
	size_t length = text != NULL ? strlen(text) : 0;
	uint8 start[P2P_VALUE_START_MAX_SIZE];
	P2pWriter w;

	p2p_writer_init(&w, start, sizeof(start));
	p2p_put_value_start(&w, (P2pBytes) {(const uint8 *) text, length});
	rp_answer_put(answer, start, w.length);
	rp_answer_put(answer, text, length);
}

void
rp_answer_put_u32(RpCopyAnswer *answer, uint32 value)
{
	uint8 bytes[4];
	P2pWriter w;

	p2p_writer_init(&w, bytes, sizeof(bytes));
	p2p_put_u32(&w, value);
	rp_answer_put(answer, bytes, w.length);
}

void
rp_answer_put_u64(RpCopyAnswer *answer, uint64 value)
{
	uint8 bytes[8];
	P2pWriter w;

	p2p_writer_init(&w, bytes, sizeof(bytes));
	p2p_put_u64(&w, value);
	rp_answer_put(answer, bytes, w.length);
}

void
rp_answer_continue(RpCopyAnswer *answer)
{
	CHECK_FOR_INTERRUPTS();
	if (rp_monotonic_us() - answer->sent_us < RP_ANSWER_PACE_MS * INT64CONST(1000))
		return;
	if (answer->kept == NULL || !rp_exchange_is_stuck())
		reply_send(answer);
	else
		answer->sent_us = rp_monotonic_us();
}

void
rp_answer_put_vector(RpCopyAnswer *answer, const P2pVector *vector)
{
	uint8 *bytes = palloc(P2P_VECTOR_MAX_SIZE);
	P2pWriter w;

	p2p_writer_init(&w, bytes, P2P_VECTOR_MAX_SIZE);
	p2p_put_vector(&w, vector);
	Assert(!w.overflow);
	rp_answer_put(answer, bytes, w.length);
	pfree(bytes);
}
