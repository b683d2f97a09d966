/*
 * p2p_cursor.h
 *	  Gap tracking: where the contiguous part of an origin's log ends, and whether a batch is the
 *	  next one, a duplicate, or leaves a gap.
 */
#ifndef P2P_CURSOR_H
#define P2P_CURSOR_H

#include "p2p_types.h"

/*
 * The position at which an origin's change log ends. The log can end between two parts of a large
 * transaction.
 */
typedef struct P2pCursor
{
	uint64_t seq;                /* last complete transaction; 0 = none */
	uint32_t parts;              /* number of parts of transaction seq + 1 in the log */
	bool started;                /* false: the log is empty and may begin anywhere */
	uint8_t hash[P2P_HASH_SIZE]; /* hash of the last batch in the log; zeros if there is none */
	bool is_placeholder;         /* that batch is one; set by p2p_batch_append() */
	uint64_t tenure;             /* of that batch; likewise */
} P2pCursor;

/* How a batch relates to the end of its origin's change log. */
typedef enum P2pArrival
{
	P2P_ARRIVAL_NEXT,      /* it continues the log */
	P2P_ARRIVAL_DUPLICATE, /* it is not after the end of the log */
	P2P_ARRIVAL_GAP        /* it would leave a gap, or cannot belong to this log */
} P2pArrival;

/*
 * The position of a batch in its origin's change log. A batch contains the whole transactions
 * first_seq to last_seq, or one part of a transaction that is too large for a batch. For a part,
 * first_seq equals last_seq.
 */
typedef struct P2pSpan
{
	uint64_t first_seq;
	uint64_t last_seq;
	uint32_t part; /* number of the part, from 0 */
	bool partial;  /* the batch is one part of a large transaction */
	bool final;    /* the batch is the last part; always true if not partial */
} P2pSpan;

void p2p_cursor_init(P2pCursor *c);
P2pArrival p2p_cursor_judge(const P2pCursor *c, const P2pSpan *span);

/*
 * Move the cursor past a batch that is appended to the log. span and hash are those of the batch.
 * Asserts that p2p_cursor_judge() returns P2P_ARRIVAL_NEXT for it.
 */
void p2p_cursor_advance(P2pCursor *c, const P2pSpan *span, const uint8_t hash[P2P_HASH_SIZE]);

#endif /* P2P_CURSOR_H */
