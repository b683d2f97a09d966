/*
 * p2p_awaited.c
 *	  Recent batches of this node, for commits that wait until other members acknowledge them.
 *
 * The server releases a waiting commit when a WAL position at or after its end is reported
 * (pg/sync). So this file translates the seqs that members acknowledge into WAL positions. Each
 * batch that capture publishes is remembered with the position before its first commit record.
 *
 * Yielding. A commit that waits keeps its locks, and is invisible on its own node. Two nodes that
 * write the same row would wait for each other forever: neither can apply the other's transaction
 * before its own commit has returned. So waiting commits are ordered by the stamps of their
 * batches. If a waiting commit W blocks the apply worker of its node, that member announces that it
 * yields to W. The member then acknowledges every batch that it stores and whose stamp is not
 * greater than W's, without having applied the batch. Such a batch can be applied only after W has
 * returned, and W may in turn be waiting for locks that the batch holds on its origin.
 *
 * This suffices: consider the waiting batch B with the least stamp. Everything that B depends on
 * has a lesser stamp, and has returned. So only a commit with a greater stamp can block B. The
 * member then yields to that commit, so B returns. contrib/sim/await tries this in every order of
 * events, also with locks that wait for other locks.
 *
 * Batches are compared as a whole, because a member acknowledges them as a whole. With the stamps
 * of single transactions, the first transaction of a batch could block W while the last transaction
 * waits for W.
 */
#include "p2p_awaited.h"

#include <assert.h>

static const P2pAwaitedBatch *
batch_at(const P2pAwaited *awaited, uint32_t i)
{
	assert(i < awaited->n);
	return &awaited->batches[(awaited->first + i) % P2P_AWAITED_BATCHES];
}

void
p2p_awaited_add(P2pAwaited *awaited, uint64_t last_seq, P2pStamp stamp, uint64_t begin)
{
	if (last_seq <= awaited->last_seq)
		return;
	if (begin == 0)
	{
		awaited->before_seq = last_seq;
		awaited->n = 0;
	}
	else
	{
		/* after a restart of capture, some of its first transactions may be known already */
		if (awaited->n > 0 && begin < batch_at(awaited, awaited->n - 1)->begin)
			begin = batch_at(awaited, awaited->n - 1)->begin;
		if (awaited->n == P2P_AWAITED_BATCHES)
		{
			awaited->before_seq = batch_at(awaited, 0)->last_seq;
			awaited->first = (awaited->first + 1) % P2P_AWAITED_BATCHES;
			awaited->n--;
		}
		awaited->batches[(awaited->first + awaited->n++) % P2P_AWAITED_BATCHES] =
			(P2pAwaitedBatch) {last_seq, stamp, begin};
	}
	awaited->last_seq = last_seq;
}

/*
 * Count the batches that begin before the WAL position `before`, and whose last seq and stamp are
 * at most seq and stamp. These are the oldest batches, because all three values increase from one
 * batch to the next.
 */
static uint32_t
batches_within(const P2pAwaited *awaited, uint64_t before, uint64_t seq, P2pStamp stamp)
{
	uint32_t low = 0;
	uint32_t high = awaited->n;

	while (low < high)
	{
		uint32_t middle = (low + high) / 2;
		const P2pAwaitedBatch *batch = batch_at(awaited, middle);

		if (batch->begin < before && batch->last_seq <= seq && batch->stamp <= stamp)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

uint64_t
p2p_awaited_position(const P2pAwaited *awaited, uint64_t acked_seq, uint64_t captured)
{
	if (acked_seq >= awaited->last_seq)
		return captured;
	if (acked_seq < awaited->before_seq)
		return 0;
	return batch_at(awaited, batches_within(awaited, UINT64_MAX, acked_seq, INT64_MAX))->begin;
}

uint64_t
p2p_awaited_reached(const P2pAwaited *awaited, P2pAwaitedTarget *target, uint64_t acked_seq,
					uint64_t captured)
{
	uint64_t position = p2p_awaited_position(awaited, acked_seq, captured);

	if (acked_seq >= target->seq && target->position > position)
		position = target->position;
	if (position > target->reached)
		target->reached = position;
	/* a target beyond last_seq is left over from another node */
	if (acked_seq >= target->seq || awaited->last_seq < target->seq)
	{
		target->seq = awaited->last_seq;
		target->position = captured;
	}
	return target->reached;
}

P2pStamp
p2p_awaited_stamp(const P2pAwaited *awaited, uint64_t position)
{
	uint32_t n = batches_within(awaited, position, UINT64_MAX, INT64_MAX);

	if (n > 0)
		return batch_at(awaited, n - 1)->stamp;
	/*
	 * the commit may be older than all batches here: its stamp is not greater than that of the
	 * first batch
	 */
	return awaited->n > 0 && awaited->before_seq > 0 ? batch_at(awaited, 0)->stamp : 0;
}

uint64_t
p2p_awaited_yielded(const P2pAwaited *awaited, P2pStamp yields_to, uint64_t stored_seq)
{
	uint32_t n = batches_within(awaited, UINT64_MAX, stored_seq, yields_to);

	return n > 0 ? batch_at(awaited, n - 1)->last_seq : 0;
}

uint64_t
p2p_awaited_quorum(uint64_t *seqs, uint32_t n, uint32_t needed)
{
	if (needed == 0)
		return UINT64_MAX;
	if (needed > n)
		return 0;
	for (uint32_t i = 1; i < n; i++)
	{
		uint64_t seq = seqs[i];
		uint32_t at = i;

		for (; at > 0 && seqs[at - 1] < seq; at--)
			seqs[at] = seqs[at - 1];
		seqs[at] = seq;
	}
	return seqs[needed - 1];
}
