/*
 * p2p_cursor.c
 *	  Gap tracking: where the contiguous part of an origin's log ends.
 *
 * The batches of an origin arrive from several peers. They can be late, repeated or incomplete. A
 * log grows only at its end, so there is one question for each batch: is it the next one?
 *
 *	  in the log:  ... [7..9]  and parts 0, 1 of transaction 10    (seq 9, parts 2)
 *
 *	  DUPLICATE  a batch that ends at 9 or earlier; parts 0 and 1 of 10
 *	  NEXT       part 2 of 10
 *	  GAP        part 3 of 10; a batch that begins after 10; and impossible batches: one that
 *	             contains 9 and 10, a batch of whole transactions that begins with 10 although parts
 *	             of 10 are in the log, a span that contradicts itself
 *
 * An origin divides its log into batches only once, so an honest node never sends an impossible
 * batch. Calling it a gap refuses it without deciding which node lied. The caller checks whether a
 * batch continues the hash chain: once the log has started, it calls p2p_batch_continues().
 *
 * An empty log accepts any batch as its first, except one from the middle of a large transaction,
 * whose first parts would be missing forever.
 *
 * Called by every process that appends to a change log: capture for the node's own, the gossip
 * worker for the others, and recovery when it reads a log from disk. A cursor belongs to one
 * process, so there is no lock.
 */
#include "p2p_cursor.h"

#include <assert.h>
#include <string.h>

static bool span_is_sound(const P2pSpan *span);
static P2pArrival judge_part(const P2pCursor *c, const P2pSpan *span);
static P2pArrival judge_whole(const P2pCursor *c, const P2pSpan *span);

/* Make c the cursor of an empty log that may begin anywhere. */
void
p2p_cursor_init(P2pCursor *c)
{
	memset(c, 0, sizeof(*c));
}

/* Is a batch with this span the next one of the log, a duplicate, or does it leave a gap? */
P2pArrival
p2p_cursor_judge(const P2pCursor *c, const P2pSpan *span)
{
	if (!span_is_sound(span))
		return P2P_ARRIVAL_GAP;
	if (!c->started)
		return span->part == 0 ? P2P_ARRIVAL_NEXT : P2P_ARRIVAL_GAP;
	if (span->last_seq <= c->seq)
		return P2P_ARRIVAL_DUPLICATE;
	return span->partial ? judge_part(c, span) : judge_whole(c, span);
}

/* Can a batch have this span? It may come from the network. */
static bool
span_is_sound(const P2pSpan *span)
{
	if (span->first_seq == 0 || span->last_seq < span->first_seq)
		return false;
	if (!span->partial)
		return span->part == 0 && span->final;
	return span->first_seq == span->last_seq && span->part < UINT32_MAX;
}

/* Judge a part of a transaction that is not complete in the log. */
static P2pArrival
judge_part(const P2pCursor *c, const P2pSpan *span)
{
	if (span->first_seq != c->seq + 1 || span->part > c->parts)
		return P2P_ARRIVAL_GAP;
	return span->part == c->parts ? P2P_ARRIVAL_NEXT : P2P_ARRIVAL_DUPLICATE;
}

/* Judge a batch of whole transactions, at least the last of which is not in the log. */
static P2pArrival
judge_whole(const P2pCursor *c, const P2pSpan *span)
{
	if (span->first_seq != c->seq + 1 || c->parts != 0)
		return P2P_ARRIVAL_GAP;
	return P2P_ARRIVAL_NEXT;
}

/* Move the cursor past the next batch, which has this hash. */
void
p2p_cursor_advance(P2pCursor *c, const P2pSpan *span, const uint8_t hash[P2P_HASH_SIZE])
{
	assert(p2p_cursor_judge(c, span) == P2P_ARRIVAL_NEXT);

	if (span->final)
	{
		c->seq = span->last_seq;
		c->parts = 0;
	}
	else
	{
		c->seq = span->first_seq - 1;
		c->parts = span->part + 1;
	}
	c->started = true;
	memcpy(c->hash, hash, P2P_HASH_SIZE);
}
