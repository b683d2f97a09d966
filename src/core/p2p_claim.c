/*
 * p2p_claim.c
 *	  Whether a peer delivers the batches that it says it stores.
 *
 * A node asks the peer that claims to store most of an origin (p2p_plan.h). A hostile member could
 * claim more than all other peers and deliver nothing. Then the node would never get the
 * transactions of an origin that it cannot reach itself. So a peer that does not deliver what it
 * claims is distrusted for a while, and asked only if no other peer is available.
 *
 * Speed is not considered, so an honest member is never distrusted because it or its connection is
 * slow. An honest peer that stores more than it is asked for answers at once, and with at least one
 * batch of each origin of which it has more, unless the answer is full. So an answer that is not
 * full and has no batch of the origin disproves the claim:
 *
 *	  asked(claimed_seq > have_seq) -> due
 *	  due -> answered with batches		the claim is true
 *	  due -> answered, full				nothing is known; the next request asks again
 *	  due -> answered without			distrusted
 *	  due -> no answer, MAX_UNANSWERED times in a row
 *										distrusted: other peers may have a better connection
 *
 * The distrust lasts 30 seconds the first time, and twice as long each further time, up to 10
 * minutes. When the peer delivers, the duration is reset to 30 seconds.
 *
 * Called by the gossip worker (pg/gossip/pull_claims.c).
 */
#include "p2p_claim.h"

#define DISTRUST_FIRST_US ((int64_t) 30 * 1000000)
#define DISTRUST_LAST_US ((int64_t) 600 * 1000000)
/* One request may fail because the peer has just crashed or the network has failed. */
#define MAX_UNANSWERED 2

/* Distrust the peer from now on, longer than the last time. */
static void
distrust(P2pClaim *claim, int64_t now_us)
{
	if (claim->distrust_us == 0)
		claim->distrust_us = DISTRUST_FIRST_US;
	claim->distrust_until_us = now_us + claim->distrust_us;
	claim->distrust_us =
		claim->distrust_us * 2 < DISTRUST_LAST_US ? claim->distrust_us * 2 : DISTRUST_LAST_US;
	claim->unanswered = 0;
}

/* Record whether the peer's next answer must contain batches of the origin. */
void
p2p_claim_asked(P2pClaim *claim, uint64_t claimed_seq, uint64_t have_seq)
{
	claim->due = claimed_seq > have_seq;
}

/*
 * Check an answer against the peer's claim. Only the first answer to a request counts, because it
 * clears claim->due.
 */
bool
p2p_claim_answered(P2pClaim *claim, bool delivered, bool complete, int64_t now_us)
{
	bool broken = claim->due && !delivered && complete;

	claim->due = false;
	claim->unanswered = 0;
	if (delivered)
	{
		claim->distrust_us = 0;
		claim->distrust_until_us = 0;
	}
	if (broken)
		distrust(claim, now_us);
	return broken;
}

/*
 * Count a request without an answer. Distrust the peer after MAX_UNANSWERED such requests in a row.
 */
void
p2p_claim_unanswered(P2pClaim *claim, int64_t now_us)
{
	if (claim->due && ++claim->unanswered == MAX_UNANSWERED)
		distrust(claim, now_us);
	claim->due = false;
}

/* Must the peer be asked for this origin last? */
bool
p2p_claim_is_distrusted(const P2pClaim *claim, int64_t now_us)
{
	return now_us < claim->distrust_until_us;
}
