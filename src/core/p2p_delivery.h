/*
 * p2p_delivery.h
 *	  Whether a peer delivers the batches that it says it stores.
 */
#ifndef P2P_DELIVERY_H
#define P2P_DELIVERY_H

#include "p2p_types.h"

/*
 * Tracks whether one peer delivers the batches of one origin that it advertises. A peer that
 * does not is distrusted for a while: all other peers are then asked first. Initialize the struct
 * with zeros. Times are from a monotonic clock.
 */
typedef struct P2pDelivery
{
	bool due;                  /* the peer's next answer must contain batches of the origin */
	uint32_t unanswered;       /* consecutive requests without an answer while batches were due */
	int64_t distrust_until_us; /* the peer is distrusted until this time */
	int64_t distrust_us;       /* duration of the next distrust; 0 = the shortest */
} P2pDelivery;

/*
 * Record that this node has asked the peer for the origin's transactions after have_seq. The peer
 * advertises the origin's transactions up to advertised_seq.
 */
void p2p_delivery_asked(P2pDelivery *delivery, uint64_t advertised_seq, uint64_t have_seq);

/*
 * Record the peer's first answer to a pull request. delivered says whether the answer contained
 * batches of the origin. complete says whether the answer had room for more. Returns true if the
 * peer has not delivered the batches that it advertises. The peer is then distrusted.
 */
bool p2p_delivery_answered(P2pDelivery *delivery, bool delivered, bool complete, int64_t now_us);

/* Record that the link to the peer failed before the answer to a pull request arrived. */
void p2p_delivery_unanswered(P2pDelivery *delivery, int64_t now_us);

/*
 * Return whether the peer has recently failed to deliver batches that it advertises. If so,
 * all other peers are preferred for this origin.
 */
bool p2p_delivery_is_distrusted(const P2pDelivery *delivery, int64_t now_us);

#endif /* P2P_DELIVERY_H */
