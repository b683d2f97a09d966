/*
 * p2p_clock.c
 *	  Group time, and which stamps are too far ahead of it.
 *
 * No single clock is taken as the right one. Group time is this node's clock, corrected by the
 * upper median of the members' offsets. So a minority of wrong clocks cannot move it far, even if
 * this node's own clock is among them. If the number of members is even, the upper median is the
 * greater of the two middle offsets. With two members it is that of the clock which is ahead, so
 * neither ever holds the other's changes.
 *
 * An offset is measured as in NTP: the peer's time is compared with the middle of the request. The
 * error is at most half of the round trip time.
 *
 * Called by the gossip worker for each reply of a peer, by the apply worker for each transaction
 * before it begins, and for the snapshot of a join. Times come from peers, so all sums saturate.
 */
#include "p2p_clock.h"

#include <assert.h>

static int64_t add_saturating(int64_t a, int64_t b);
static int64_t subtract_saturating(int64_t a, int64_t b);

/*
 * Return the upper median of n offsets, and sort them in place. An insertion sort is best here:
 * there are few offsets, they are mostly sorted already, and qsort may allocate memory.
 */
int64_t
p2p_clock_upper_median(int64_t *offsets, uint32_t n)
{
	assert(n >= 1 && n <= P2P_MAX_MEMBERS);

	for (uint32_t i = 1; i < n; i++)
	{
		int64_t moving = offsets[i];
		uint32_t place = i;

		for (; place > 0 && offsets[place - 1] > moving; place--)
			offsets[place] = offsets[place - 1];
		offsets[place] = moving;
	}
	return offsets[n / 2];
}

/* Is stamp more than max_skew ahead of group time? */
bool
p2p_clock_too_far_ahead(P2pStamp stamp, P2pStamp group_time, int64_t max_skew)
{
	return stamp > add_saturating(group_time, max_skew);
}

/* Return peer_time minus the midpoint of the local times `sent` and `received`. */
int64_t
p2p_clock_offset(int64_t sent, int64_t peer_time, int64_t received)
{
	int64_t middle = sent / 2 + received / 2 + (sent % 2 + received % 2) / 2;

	return subtract_saturating(peer_time, middle);
}

/* Return a + b, or the limit of int64 if the sum is beyond it. */
static int64_t
add_saturating(int64_t a, int64_t b)
{
	if (b > 0 && a > INT64_MAX - b)
		return INT64_MAX;
	if (b < 0 && a < INT64_MIN - b)
		return INT64_MIN;
	return a + b;
}

/* Return a - b, or the limit of int64 if the difference is beyond it. */
static int64_t
subtract_saturating(int64_t a, int64_t b)
{
	if (b < 0 && a > INT64_MAX + b)
		return INT64_MAX;
	if (b > 0 && a < INT64_MIN + b)
		return INT64_MIN;
	return a - b;
}
