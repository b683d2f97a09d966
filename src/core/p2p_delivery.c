/*
 * p2p_delivery.c
 *	  Whether a peer delivers the batches that it says it stores.
 *
 * A node asks the peer that advertises the greatest seq of an origin (p2p_plan.h). A hostile member
 * could advertise more than all other peers and deliver nothing. Then the node would never get the
 * transactions of an origin that it cannot reach itself. So a peer that does not deliver what it
 * advertises is distrusted for a while, and asked only if no other peer is available.
 *
 * Speed is not considered, so an honest member is never distrusted because it or its connection is
 * slow. An honest peer that stores more than it is asked for answers at once, and with at least one
 * batch of each origin of which it has more, unless the answer is full. So an answer that is not
 * full and has no batch of the origin disproves the advertised seq:
 *
 *	  asked(advertised_seq > have_seq) -> due
 *	  due -> answered with batches		the peer delivers
 *	  due -> answered, full				nothing is known; the next request asks again
 *	  due -> answered without			distrusted
 *	  due -> no answer, MAX_UNANSWERED times in a row
 *										distrusted: other peers may have a better connection
 *
 * The distrust lasts 30 seconds the first time, and twice as long each further time, up to 10
 * minutes. When the peer delivers, the duration is reset to 30 seconds.
 *
 * Called by the gossip worker (pg/gossip/pull_delivery.c).
 */
#include "p2p_delivery.h"

#define DISTRUST_FIRST_US ((int64_t) 30 * 1000000)
#define DISTRUST_LAST_US ((int64_t) 600 * 1000000)
/* One request may fail because the peer has just crashed or the network has failed. */
#define MAX_UNANSWERED 2

/* Distrust the peer from now on, longer than the last time. */
static void
distrust(P2pDelivery *delivery, int64_t now_us)
{
	if (delivery->distrust_us == 0)
		delivery->distrust_us = DISTRUST_FIRST_US;
	delivery->distrust_until_us = now_us + delivery->distrust_us;
	delivery->distrust_us =
		delivery->distrust_us * 2 < DISTRUST_LAST_US ? delivery->distrust_us * 2 : DISTRUST_LAST_US;
	delivery->unanswered = 0;
}

/* Record whether the peer's next answer must contain batches of the origin. */
void
p2p_delivery_asked(P2pDelivery *delivery, uint64_t advertised_seq, uint64_t have_seq)
{
	delivery->due = advertised_seq > have_seq;
}

/*
 * Check an answer against the peer's advertised seq. Only the first answer to a request counts,
 * because it clears delivery->due.
 */
bool
p2p_delivery_answered(P2pDelivery *delivery, bool delivered, bool complete, int64_t now_us)
{
	bool broken = delivery->due && !delivered && complete;

	delivery->due = false;
	delivery->unanswered = 0;
	if (delivered)
	{
		delivery->distrust_us = 0;
		delivery->distrust_until_us = 0;
	}
	if (broken)
		distrust(delivery, now_us);
	return broken;
}

/*
 * Count a request without an answer. Distrust the peer after MAX_UNANSWERED such requests in a row.
 */
void
p2p_delivery_unanswered(P2pDelivery *delivery, int64_t now_us)
{
	if (delivery->due && ++delivery->unanswered == MAX_UNANSWERED)
		distrust(delivery, now_us);
	delivery->due = false;
}

/* Must the peer be asked for this origin last? */
bool
p2p_delivery_is_distrusted(const P2pDelivery *delivery, int64_t now_us)
{
	return now_us < delivery->distrust_until_us;
}
