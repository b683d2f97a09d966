/*
 * answer.h
 *	  Splits an answer to COPY into sealed replies, and sends them while the answer is produced.
 */
#ifndef RP_LINK_ANSWER_H
#define RP_LINK_ANSWER_H

#include "postgres.h"

#include "lib/stringinfo.h"

#include "node/shmem.h"

typedef struct RpCopyAnswer
{
	RpNode *node;
	StringInfo reply; /* the reply that is being filled */
	int64 sent_us;    /* monotonic: when the last reply was sent */
	StringInfo kept;  /* rp_answer_keep(): what is to be sent later; else NULL */
	size_t max_kept;
} RpCopyAnswer;

/* Begin an answer. reply must be empty, and is reused for each reply. */
void rp_answer_begin(RpCopyAnswer *answer, RpNode *node, StringInfo reply);
/* Mark the reply that is being filled as the last one. The procedure returns it. */
void rp_answer_end(RpCopyAnswer *answer);
/*
 * Between these two calls, buffer what is added to the answer, at most max bytes. So the backend
 * can release its snapshot and locks before it waits for the peer.
 */
void rp_answer_keep(RpCopyAnswer *answer, size_t max);
void rp_answer_send_kept(RpCopyAnswer *answer);
/* Add bytes of any length, and send each reply that is full. */
void rp_answer_put(RpCopyAnswer *answer, const void *bytes, size_t length);
/* Add one value of a list. text may be NULL. */
void rp_answer_put_value(RpCopyAnswer *answer, const char *text);
void rp_answer_put_u32(RpCopyAnswer *answer, uint32 value);
void rp_answer_put_u64(RpCopyAnswer *answer, uint64 value);
void rp_answer_put_vector(RpCopyAnswer *answer, const P2pVector *vector);
/*
 * Call this at least every few seconds while nothing is added to the answer. It sends a reply when
 * RP_ANSWER_PACE_MS have passed since the last one, so that the peer does not time out. It also
 * checks for interrupts.
 */
void rp_answer_continue(RpCopyAnswer *answer);

#define RP_ANSWER_PACE_MS 5000

#endif /* RP_LINK_ANSWER_H */
