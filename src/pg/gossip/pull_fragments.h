/*
 * pull_fragments.h
 *	  Assembles batches that arrive in fragments. Used by pull.c.
 */
#ifndef RP_GOSSIP_PULL_FRAGMENTS_H
#define RP_GOSSIP_PULL_FRAGMENTS_H

#include "postgres.h"

#include "gossip/pull_store.h"

/* What rp_fragment_add() has done with a fragment. */
typedef enum RpFragmentFate
{
	RP_FRAGMENT_IGNORED,
	RP_FRAGMENT_MISPLACED, /* it leaves a gap, so another peer should be asked */
	RP_FRAGMENT_KEPT,
	RP_FRAGMENT_COMPLETES
} RpFragmentFate;

/*
 * Add a fragment from `peer` to the next batch of the origin in `slot`, which is -1 if the origin
 * is unknown. If that completes the batch, *batch gets its bytes, which belong to
 * CurrentMemoryContext. The caller must verify them.
 */
RpFragmentFate rp_fragment_add(RpPull *pull, int peer, int slot, const P2pFragment *fragment,
							   P2pBlock *batch);
/* Return how many bytes of a log's next batch have arrived. */
uint32 rp_fragments_length(const PulledLog *log);
/*
 * Free the fragments of batches that have arrived in another way, and publish how much of each
 * origin's next transaction has arrived.
 */
void rp_fragments_publish(RpPull *pull);

#endif /* RP_GOSSIP_PULL_FRAGMENTS_H */
