/*
 * p2p_clock.h
 *	  Group time, and which stamps are too far ahead of it.
 *
 * Group time = this node's clock + the upper median of all members' offsets. An offset is the
 * member's clock minus this node's clock, in microseconds; this node's own offset, 0, is included.
 * With two members, the upper median ensures that neither member holds the changes of the other.
 */
#ifndef P2P_CLOCK_H
#define P2P_CLOCK_H

#include "p2p_types.h"

/* Return the upper median of n offsets (1 <= n <= P2P_MAX_MEMBERS). Sorts them in place. */
int64_t p2p_clock_upper_median(int64_t *offsets, uint32_t n);

/* Is stamp more than max_skew ahead of group time? All in microseconds. Sums saturate. */
bool p2p_clock_too_far_ahead(P2pStamp stamp, P2pStamp group_time, int64_t max_skew);

/* Return the offset of a peer's clock, from its time and ours before and after one request. */
int64_t p2p_clock_offset(int64_t sent, int64_t peer_time, int64_t received);

#endif /* P2P_CLOCK_H */
