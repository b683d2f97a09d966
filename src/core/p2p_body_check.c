/*
 * p2p_body_check.c
 *	  Whether the body of a batch is well-formed, and agrees with the header.
 *
 * A valid signature proves which node wrote a batch, but not that the batch is well-formed. If a
 * malformed body got into the change logs, no node could ever apply it, nor any later transaction
 * of its origin. An eviction of the origin would then wait forever. So each node checks a batch
 * before it stores it. All nodes come to the same result, because it depends on nothing but the
 * bytes.
 *
 * Besides the rules of the reader (p2p_body.c):
 *
 *	  - The body has exactly the transactions of the header's span. The last one ends with COMMIT,
 *		unless this is a part that is not the final one. A part begins with BEGIN and has no second
 *		BEGIN.
 *	  - Stamps increase from one transaction to the next, and do not exceed MAX_STAMP. The last
 *		stamp equals the stamp in the header.
 *
 * Whether a change fits the tables here is decided when it is applied, since tables may be altered.
 *
 * Called by the gossip worker for each batch of another node (pg/gossip/pull.c).
 */
#include "p2p_body_check.h"

#include "p2p_body.h"

/*
 * No stamp is greater than this, which is about the year 148000. A node that has accepted a stamp
 * gives greater ones to its own transactions, and they must not overflow.
 */
#define MAX_STAMP ((P2pStamp) 1 << 62)

/* Is this the BEGIN that the span and the transactions before it require? */
static bool
begin_fits(const P2pBatch *batch, const P2pBegin *begin, uint64_t next_seq, P2pStamp after_stamp)
{
	return begin->seq == next_seq && begin->seq <= batch->span.last_seq &&
		   begin->stamp > after_stamp && begin->stamp <= batch->last_stamp &&
		   begin->stamp <= MAX_STAMP;
}

/* Check that an uncompressed body follows the rules at the head of this file. */
P2pStatus
p2p_body_check(const P2pBatch *batch, const void *body, size_t length, P2pStamp after_stamp,
			   void *memory)
{
	P2pBodyReader reader;
	P2pItem item;
	P2pStatus status;
	uint64_t next_seq = batch->span.first_seq;

	p2p_body_reader_init(&reader, memory, body, length, &batch->deps);
	while ((status = p2p_body_next(&reader, &item)) == P2P_OK)
	{
		if (item.tag != P2P_TAG_BEGIN)
			continue;
		if (!begin_fits(batch, &item.begin, next_seq, after_stamp))
			return P2P_CORRUPT;
		next_seq++;
		after_stamp = item.begin.stamp;
	}
	if (status != P2P_END)
		return status;
	return next_seq == batch->span.last_seq + 1 && after_stamp == batch->last_stamp &&
				   reader.in_transaction != batch->span.final
			   ? P2P_OK
			   : P2P_CORRUPT;
}
