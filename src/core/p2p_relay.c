/*
 * p2p_relay.c
 *	  Distribution of one origin's batches through relays.
 *
 * Each origin has its own order of the other members, by a hash of the origin's id and the member's
 * id. The first `fanout` members pull from the origin itself. Each remaining member pulls from a
 * member that is earlier in the order. At most `fanout` members pull from any one member:
 *
 *	  origin <- 0, 1, 2		0 <- 3, 4, 5	1 <- 6, 7, 8	...
 *
 * So the depth of the tree grows with the logarithm of the group. A group of fanout + 1 members has
 * no relays. Because each origin has a different order, all members relay about the same amount.
 *
 * Nodes that know the same members compute the same tree, without exchanging a message. But nodes
 * that know different members for a moment may create a cycle. And a relay that has lost its own
 * source may pull from a node that pulls from it. So a relay is trusted only while it keeps up with
 * what the origin itself says that it has. If it does not, the node avoids relays and asks the
 * origin: for 30 seconds the first time, and twice as long each further time, up to 10 minutes. The
 * next time that a relay keeps up, the duration starts again at 30 seconds.
 *
 * A relay can also deliver steadily but too slowly. If the origin is at another location, the
 * network between the locations may be the cause. Then it would only make things worse if all
 * members at this location asked the origin. So another member at this location replaces the relay
 * for 10 minutes. If the replacement is just as slow, the network is the cause, and the first relay
 * is asked again. So at most two members pull across locations.
 *
 * Called by the gossip worker (pg/gossip/pull.c) and by the simulator.
 */
#include "p2p_mix.h"
#include "p2p_relay.h"

#include <string.h>

#define AVOID_FIRST_US ((int64_t) 30 * 1000000)
#define AVOID_LAST_US ((int64_t) 600 * 1000000)
#define SLOW_AFTER_US ((int64_t) 60 * 1000000)
#define REPLACED_US ((int64_t) 600 * 1000000)

/* Return the first 8 bytes of an id as a number that does not depend on the byte order. */
static uint64_t
id_bits(const P2pId *id)
{
	uint64_t bits = 0;

	for (int i = 0; i < 8; i++)
		bits = bits << 8 | id->bytes[i];
	return bits;
}

/* Return the key by which a member is sorted in the order of an origin. */
static uint64_t
place_key(const P2pOrigin *origin, const P2pOrigin *member)
{
	return p2p_mix(p2p_mix(id_bits(&origin->id)) + id_bits(&member->id));
}

/* Is a before b in the order of an origin? */
static bool
stands_before(const P2pOrigin *origin, const P2pOrigin *a, const P2pOrigin *b)
{
	uint64_t a_key = place_key(origin, a);
	uint64_t b_key = place_key(origin, b);

	return a_key != b_key ? a_key < b_key : p2p_origin_compare(a, b) < 0;
}

/* Return the place of a member in the order of an origin, from 0. */
static uint32_t
place_of(const P2pOrigin *members, uint32_t n, const P2pOrigin *origin, const P2pOrigin *member)
{
	uint32_t place = 0;

	for (uint32_t i = 0; i < n; i++)
	{
		if (!p2p_origin_equal(&members[i], origin) && stands_before(origin, &members[i], member))
			place++;
	}
	return place;
}

static bool
is_member(const P2pOrigin *members, uint32_t n, const P2pOrigin *wanted)
{
	for (uint32_t i = 0; i < n; i++)
	{
		if (p2p_origin_equal(&members[i], wanted))
			return true;
	}
	return false;
}

/*
 * Find the relay between self and origin. Takes n steps if self asks the origin, else up to n * n.
 */
bool
p2p_relay_find(const P2pOrigin *members, uint32_t n, const P2pOrigin *self, const P2pOrigin *origin,
			   uint32_t fanout, uint32_t *relay)
{
	uint32_t place;

	if (fanout == 0 || p2p_origin_equal(self, origin) || !is_member(members, n, self) ||
		!is_member(members, n, origin))
		return false;
	place = place_of(members, n, origin, self);
	if (place < fanout)
		return false;
	for (uint32_t i = 0; i < n; i++)
	{
		if (p2p_origin_equal(&members[i], origin) ||
			place_of(members, n, origin, &members[i]) != (place - fanout) / fanout)
			continue;
		*relay = i;
		return true;
	}
	return false;
}

uint32_t
p2p_relay_first(const P2pOrigin *members, uint32_t n, const P2pOrigin *origin)
{
	uint32_t first = 0;

	for (uint32_t i = 1; i < n; i++)
	{
		if (stands_before(origin, &members[i], &members[first]))
			first = i;
	}
	return first;
}

/* Return whether the period in which relays are avoided is over. */
bool
p2p_relay_is_trusted(const P2pRelayTrust *trust, int64_t now_us)
{
	return now_us >= trust->avoid_until_us;
}

/*
 * Expect the relay to deliver up to head_seq. Does nothing while an earlier expectation is not met.
 */
void
p2p_relay_expect(P2pRelayTrust *trust, uint64_t head_seq, uint64_t have_seq, int64_t now_us)
{
	if (trust->awaited_seq > have_seq)
		return;
	if (trust->awaited_seq > 0)
		trust->avoid_us = 0; /* the relay has delivered in time */
	trust->awaited_seq = head_seq > have_seq ? head_seq : 0;
	trust->since_us = trust->asked_us = now_us;
}

/* Is the relay late? If so, avoid relays for a while. */
bool
p2p_relay_detect_late(P2pRelayTrust *trust, uint64_t have_seq, int64_t now_us, int64_t timeout_us)
{
	if (trust->awaited_seq <= have_seq || now_us - trust->since_us < timeout_us)
		return false;
	if (trust->avoid_us == 0)
		trust->avoid_us = AVOID_FIRST_US;
	trust->avoid_until_us = now_us + trust->avoid_us;
	trust->avoid_us = trust->avoid_us * 2 < AVOID_LAST_US ? trust->avoid_us * 2 : AVOID_LAST_US;
	trust->awaited_seq = 0;
	return true;
}

/* Is the relay slow? If so, replace it, or return to the first relay if it was the replacement. */
bool
p2p_relay_detect_slow(P2pRelayTrust *trust, const P2pOrigin *relay, uint64_t have_seq,
					  int64_t now_us)
{
	if (trust->awaited_seq <= have_seq || now_us - trust->asked_us < SLOW_AFTER_US)
		return false;
	if (now_us < trust->replaced_until_us)
		memset(&trust->replaced, 0, sizeof(trust->replaced)); /* the replacement is slow, too */
	else
		trust->replaced = *relay;
	trust->replaced_until_us = now_us + REPLACED_US;
	trust->asked_us = now_us;
	return true;
}

bool
p2p_relay_is_replaced(const P2pRelayTrust *trust, const P2pOrigin *member, int64_t now_us)
{
	return now_us < trust->replaced_until_us && p2p_origin_equal(&trust->replaced, member);
}

/* Restart the timeout of a relay. */
void
p2p_relay_advance(P2pRelayTrust *trust, int64_t now_us)
{
	trust->since_us = now_us;
}

/* Stop expecting transactions from the relay. */
void
p2p_relay_forget(P2pRelayTrust *trust)
{
	trust->awaited_seq = 0;
}
