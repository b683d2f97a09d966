/*
 * p2p_relay.h
 *	  Distribution of one origin's batches through relays, so that the origin's work does not grow
 *	  with the group; and when to ask the origin instead of a relay.
 */
#ifndef P2P_RELAY_H
#define P2P_RELAY_H

#include "p2p_types.h"

/* How many members pull from an origin, or from one relay of it, in normal operation. */
#define P2P_FANOUT 3

/*
 * Find the relay from which `self` pulls the batches of `origin`. If there is one, set *relay to
 * its index in `members` and return true. Return false if self pulls directly from the origin.
 *
 * members lists the n present members of the group, in any order. If self or origin is not among
 * them, there is no relay. The members form a tree in which each has at most `fanout` children. All
 * nodes that know the same members compute the same tree.
 */
bool p2p_relay_find(const P2pOrigin *members, uint32_t n, const P2pOrigin *self,
					const P2pOrigin *origin, uint32_t fanout, uint32_t *relay);

/*
 * Choose one of n members, and return its index. Each origin orders the members by a hash
 * (p2p_relay.c), and the result is the first member in the order of `origin`. n must be positive.
 */
uint32_t p2p_relay_first(const P2pOrigin *members, uint32_t n, const P2pOrigin *origin);

/*
 * Tracks whether the relay of one origin keeps up with that origin. Initialize the struct with
 * zeros. Times are from a monotonic clock.
 */
typedef struct P2pRelayTrust
{
	uint64_t awaited_seq;   /* the seq that the relay must deliver; 0 = none */
	int64_t since_us;       /* when awaited_seq was set, or the relay last delivered */
	int64_t avoid_until_us; /* no relay is asked until this time */
	int64_t avoid_us;       /* duration of the next avoidance; 0 = the shortest */
	int64_t asked_us;       /* like since_us, but not reset when the relay delivers */
	P2pOrigin replaced;     /* a slow relay that another member has replaced; zeros = none */
	int64_t replaced_until_us;
} P2pRelayTrust;

/*
 * Return whether this node may pull the origin's batches from a relay now. After a relay was late,
 * the result is false for a while.
 */
bool p2p_relay_is_trusted(const P2pRelayTrust *trust, int64_t now_us);

/*
 * Record that the origin has transactions up to head_seq, so that its relay is expected to deliver
 * them. The relay has delivered up to have_seq so far.
 */
void p2p_relay_expect(P2pRelayTrust *trust, uint64_t head_seq, uint64_t have_seq, int64_t now_us);

/*
 * Return whether the relay is late: it has not delivered the seq expected by p2p_relay_expect(),
 * and has delivered nothing for timeout_us. have_seq is the last delivered seq. If the relay is
 * late, all relays of this origin are avoided for a while, and for longer each time.
 */
bool p2p_relay_detect_late(P2pRelayTrust *trust, uint64_t have_seq, int64_t now_us,
						   int64_t timeout_us);

/*
 * Return whether `relay` is too slow: although it delivers, it has not delivered a transaction that
 * the origin had a minute ago. have_seq is the last delivered seq. If the result is true, the
 * caller must choose a relay again, and skip the member for which p2p_relay_is_replaced() returns
 * true.
 */
bool p2p_relay_detect_slow(P2pRelayTrust *trust, const P2pOrigin *relay, uint64_t have_seq,
						   int64_t now_us);

/*
 * Return whether `member` must not be chosen as the relay now, because p2p_relay_detect_slow() has
 * recently found it too slow.
 */
bool p2p_relay_is_replaced(const P2pRelayTrust *trust, const P2pOrigin *member, int64_t now_us);

/*
 * Record that the relay has delivered batches. This restarts the timeout of
 * p2p_relay_detect_late().
 */
void p2p_relay_advance(P2pRelayTrust *trust, int64_t now_us);

/*
 * Cancel the expectation that p2p_relay_expect() has set. Call this when another peer is asked for
 * the origin's batches.
 */
void p2p_relay_forget(P2pRelayTrust *trust);

#endif /* P2P_RELAY_H */
