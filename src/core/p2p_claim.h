/*
 * p2p_claim.h
 *	  Whether a peer delivers the batches that it says it stores.
 */
#ifndef P2P_CLAIM_H
#define P2P_CLAIM_H

#include "p2p_types.h"

/* What one peer has claimed of one origin's log. Starts as zeros. Times are monotonic. */
typedef struct P2pClaim
{
	bool due;            /* its next answer must contain batches of the origin */
	uint32_t unanswered; /* consecutive requests without an answer while batches were due */
	int64_t doubt_until_us;
	int64_t doubt_us; /* duration of the next doubt; 0 = the shortest */
} P2pClaim;

/*
 * Note that the peer is asked for everything after have_seq. claimed_seq is the seq up to which the
 * peer claims to store the origin.
 */
void p2p_claim_asked(P2pClaim *claim, uint64_t claimed_seq, uint64_t have_seq);
/*
 * Note the first answer to a request. delivered: the answer contained batches of the origin.
 * complete: the peer had room for more. Return true if the peer has not delivered what it claims.
 */
bool p2p_claim_answered(P2pClaim *claim, bool delivered, bool complete, int64_t now_us);
/* Note that the link failed before an answer came. */
void p2p_claim_unanswered(P2pClaim *claim, int64_t now_us);
/* Is the peer doubted, so that all other peers are preferred for this origin? */
bool p2p_claim_is_doubted(const P2pClaim *claim, int64_t now_us);

#endif /* P2P_CLAIM_H */
