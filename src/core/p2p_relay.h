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
 * Is there a relay between self and origin? If so, *relay is its index in members.
 *
 * members: the present members of the group, in any order. If self or origin is not among them,
 * there is no relay. All nodes that know the same members compute the same tree.
 */
bool p2p_relay_find(const P2pOrigin *members, uint32_t n, const P2pOrigin *self,
					const P2pOrigin *origin, uint32_t fanout, uint32_t *relay);

/*
 * Return the index of the member that comes first in the origin's order (p2p_relay.c). n must be
 * positive.
 */
uint32_t p2p_relay_first(const P2pOrigin *members, uint32_t n, const P2pOrigin *origin);

/* How far the relays of one origin can be trusted. Starts as zeros. Times are monotonic. */
typedef struct P2pRelayTrust
{
	uint64_t awaited_seq; /* the relay must deliver this; 0 = nothing */
	int64_t since_us;     /* when the origin had awaited_seq */
	int64_t avoid_until_us;
	int64_t avoid_us;   /* duration of the next avoidance; 0 = the shortest */
	int64_t asked_us;   /* like since_us, but deliveries do not change it */
	P2pOrigin replaced; /* a slow relay that another member has replaced; zeros = none */
	int64_t replaced_until_us;
} P2pRelayTrust;

/* May relays be asked now? */
bool p2p_relay_is_trusted(const P2pRelayTrust *trust, int64_t now_us);
/* Note that the origin has head_seq, while its relay has delivered up to have_seq. */
void p2p_relay_expect(P2pRelayTrust *trust, uint64_t head_seq, uint64_t have_seq, int64_t now_us);
/*
 * Does the relay still lack something that the origin had patience_us ago? If so, relays of this
 * origin are avoided for a while, and for longer each time.
 */
bool p2p_relay_is_late(P2pRelayTrust *trust, uint64_t have_seq, int64_t now_us,
					   int64_t patience_us);
/*
 * Does the relay lack something that the origin had a minute ago, although it delivers? If so, the
 * caller has to choose the relay again, without the member that p2p_relay_is_replaced() names.
 */
bool p2p_relay_is_slow(P2pRelayTrust *trust, const P2pOrigin *relay, uint64_t have_seq,
					   int64_t now_us);
bool p2p_relay_is_replaced(const P2pRelayTrust *trust, const P2pOrigin *member, int64_t now_us);
/*
 * Note that the relay has delivered something, which restarts the timeout of p2p_relay_is_late().
 */
void p2p_relay_advance(P2pRelayTrust *trust, int64_t now_us);
/* Expect nothing from a relay, because another source is asked now. */
void p2p_relay_forget(P2pRelayTrust *trust);

#endif /* P2P_RELAY_H */
