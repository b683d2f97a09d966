/*
 * answer.h
 *	  Splits an answer to COPY into sealed replies, and sends them while the answer is produced.
 */
#ifndef RP_LINK_ANSWER_H
#define RP_LINK_ANSWER_H

#include "postgres.h"

#include "lib/stringinfo.h"
#include "port/pg_crc32c.h"

#include "node/shmem.h"

/*
 * The answer to a peer's COPY request while it is being produced. An answer is a stream of bytes,
 * which is sent in as many replies as it needs.
 */
typedef struct RpCopyAnswer
{
	RpNode *node;
	StringInfo reply; /* the reply that is being filled */
	int64 sent_us;    /* monotonic: when the last reply was sent */
	StringInfo kept;  /* bytes buffered since rp_answer_keep(); else NULL */
	size_t max_kept;
	int reply_bytes;    /* the reply is sent when it has this size */
	bool is_resumable;  /* see rp_answer_resume() */
	uint64 omitted;     /* so many more bytes are not sent; PG_UINT64_MAX = all */
	pg_crc32c crc;      /* of the bytes that were omitted so far */
	pg_crc32c peer_crc; /* of the bytes that the peer has */
} RpCopyAnswer;

/*
 * Initialize *answer for a new answer to a COPY request. `reply` must be empty, and is the buffer
 * for each reply in turn.
 */
void rp_answer_begin(RpCopyAnswer *answer, RpNode *node, StringInfo reply);
/*
 * Finish the answer by marking answer->reply as its last reply. This does not send that reply: the
 * procedure replp2p.exchange() returns it.
 */
void rp_answer_end(RpCopyAnswer *answer);
/*
 * Omit the first `length` bytes of a new answer, which the peer has from an earlier session. crc is
 * their checksum. core/p2p_copy.h has the format. Since the peer can keep each reply, the replies
 * are small until this session has sent much.
 */
void rp_answer_resume(RpCopyAnswer *answer, uint64 length, uint32 crc);
/* Finish the answer, send its last reply, and begin another answer. */
void rp_answer_next(RpCopyAnswer *answer);
/* Put the next `length` bytes into the current reply, if a reply of the greatest size has room. */
void rp_answer_reserve(RpCopyAnswer *answer, size_t length);
/*
 * Buffer everything that is added to the answer from now on, until rp_answer_send_kept(). So the
 * backend can release its snapshot and locks before it waits for the peer. Adding more than `max`
 * bytes raises an ERROR.
 */
void rp_answer_keep(RpCopyAnswer *answer, size_t max);

/* Stop buffering, and pass the bytes buffered since rp_answer_keep() to rp_answer_put(). */
void rp_answer_send_kept(RpCopyAnswer *answer);
/* Add any number of bytes to the answer, and send each reply that becomes full. */
void rp_answer_put(RpCopyAnswer *answer, const void *bytes, size_t length);
/* Add a text value to the answer, for rp_peer_answer_value() to read. `text` may be NULL. */
void rp_answer_put_value(RpCopyAnswer *answer, const char *text);

/* Add an integer or a vector to the answer, in the format of the protocol. */
void rp_answer_put_u32(RpCopyAnswer *answer, uint32 value);
void rp_answer_put_u64(RpCopyAnswer *answer, uint64 value);
void rp_answer_put_vector(RpCopyAnswer *answer, const P2pVector *vector);
/*
 * Keep the peer from timing out: send a reply if RP_ANSWER_PACE_MS have passed since the last one.
 * Also check for interrupts. Call this at least every few seconds while nothing is added to the
 * answer.
 */
void rp_answer_continue(RpCopyAnswer *answer);

#define RP_ANSWER_PACE_MS 5000

#endif /* RP_LINK_ANSWER_H */
