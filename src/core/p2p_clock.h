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

/*
 * Return the median of n clock offsets, where 1 <= n <= P2P_MAX_MEMBERS. If n is even, the result
 * is the greater of the two middle offsets. Sorts the offsets in place.
 */
int64_t p2p_clock_upper_median(int64_t *offsets, uint32_t n);

/*
 * Return whether stamp is more than max_skew ahead of group_time. All values are in microseconds.
 * The sum saturates instead of overflowing.
 */
bool p2p_clock_too_far_ahead(P2pStamp stamp, P2pStamp group_time, int64_t max_skew);

/*
 * Estimate a peer's clock minus this node's clock, from one request. sent and received are this
 * node's times before the request and after the reply. peer_time is the time that the peer has
 * reported.
 */
int64_t p2p_clock_offset(int64_t sent, int64_t peer_time, int64_t received);

#endif /* P2P_CLOCK_H */
