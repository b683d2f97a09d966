/*
 * p2p_hold.h
 *	  How far back in its change log a node may refer to a large value.
 *
 * An update that leaves a large value unchanged sends it once. That change is the value's anchor.
 * Later updates send a reference to it (p2p_body.h). So other nodes must keep the anchor until
 * these updates are stable. The hold is the oldest anchor that a later transaction may name, and
 * each batch states it (p2p_batch.h).
 *
 * A client chooses its anchor long before capture reads its commit. So the hold rises in two steps:
 *
 *	  expire	Clients no longer get the anchors from before the previous expiry.
 *	  raise		All transactions that were running at the expiry have ended, and are in the log.
 *
 * For example, the anchors are 5 and 9, and an expiry follows each of them. The second one takes 5
 * away from clients. The hold then rises to 6, and after the third expiry there is none.
 *
 * contrib/sim/hold is the model, with crashes. The caller is pg/capture/anchors.c.
 */
#ifndef P2P_HOLD_H
#define P2P_HOLD_H

#include <stdint.h>

/* All fields are seqs of the node's own change log. */
typedef struct P2pHold
{
	uint64_t seq;         /* the hold; 0 = no transaction may name an anchor */
	uint64_t usable_from; /* clients get no earlier anchor */
	uint64_t young_from;  /* the first transaction after the last expiry */
	uint64_t last_anchor;
} P2pHold;

/*
 * Begin after a start. `durable` is the hold of the last position, and last_seq is where the log
 * ends. This counts as an expiry of all anchors.
 */
static inline void
p2p_hold_start(P2pHold *hold, uint64_t durable, uint64_t last_seq)
{
	*hold = (P2pHold) {durable, last_seq + 1, last_seq + 1, 0};
}

/* Note that transaction seq has an anchor. Its batch must be durable before it is published. */
static inline void
p2p_hold_anchor(P2pHold *hold, uint64_t seq)
{
	if (hold->seq == 0)
		hold->seq = seq;
	hold->last_anchor = seq;
}

/* Expire anchors. The previous expiry must have had its p2p_hold_raise(). */
static inline void
p2p_hold_expire(P2pHold *hold, uint64_t last_seq)
{
	hold->usable_from = hold->young_from;
	hold->young_from = last_seq + 1;
}

/* Raise the hold. A durable position must have the new one before any batch states it. */
static inline void
p2p_hold_raise(P2pHold *hold)
{
	if (hold->last_anchor < hold->usable_from)
		hold->seq = 0;
	else if (hold->seq < hold->usable_from)
		hold->seq = hold->usable_from;
}

/* Return P2pBatch.held for a batch that begins with first_seq. */
static inline uint64_t
p2p_hold_distance(const P2pHold *hold, uint64_t first_seq)
{
	return hold->seq != 0 && hold->seq <= first_seq ? first_seq - hold->seq + 1 : 0;
}

#endif /* P2P_HOLD_H */
