/*
 * p2p_claim.h
 *	  Whether a peer delivers the batches that it says it stores.
 */
#ifndef P2P_CLAIM_H
#define P2P_CLAIM_H

#include "p2p_types.h"

/*
 * Tracks whether one peer delivers the batches of one origin that it claims to store. A peer that
 * does not is distrusted for a while: all other peers are then asked first. Initialize the struct
 * with zeros. Times are from a monotonic clock.
 */
typedef struct P2pClaim
{
	bool due;                  /* the peer's next answer must contain batches of the origin */
	uint32_t unanswered;       /* consecutive requests without an answer while batches were due */
	int64_t distrust_until_us; /* the peer is distrusted until this time */
	int64_t distrust_us;       /* duration of the next distrust; 0 = the shortest */
} P2pClaim;

/*
 * Record that this node has asked the peer for the origin's transactions after have_seq. The peer
 * claims to store the origin's transactions up to claimed_seq.
 */
void p2p_claim_asked(P2pClaim *claim, uint64_t claimed_seq, uint64_t have_seq);

/*
 * Record the peer's first answer to a pull request. delivered says whether the answer contained
 * batches of the origin. complete says whether the answer had room for more. Returns true if the
 * peer has not delivered the batches that it claims to store. The peer is then distrusted.
 */
bool p2p_claim_answered(P2pClaim *claim, bool delivered, bool complete, int64_t now_us);

/* Record that the link to the peer failed before the answer to a pull request arrived. */
void p2p_claim_unanswered(P2pClaim *claim, int64_t now_us);

/*
 * Return whether the peer has recently failed to deliver batches that it claims to store. If so,
 * all other peers are preferred for this origin.
 */
bool p2p_claim_is_distrusted(const P2pClaim *claim, int64_t now_us);

#endif /* P2P_CLAIM_H */
