/*
 * stability.h
 *	  Determines which transactions are stable, and drops data that is therefore no longer needed.
 *	  Only the gossip worker calls this.
 */
#ifndef RP_STABILITY_H
#define RP_STABILITY_H

#include "postgres.h"

#include "node/shmem.h"

/* The acks of all members, from which the gossip worker computes which transactions are stable. */
typedef struct RpStability RpStability;

/* Create an RpStability that has no acks yet, in a child of CurrentMemoryContext. */
RpStability *rp_stability_make(RpNode *node);
/* Record an ack of the member in slot, from its signed state. */
void rp_stability_hear(RpStability *stability, int slot, const P2pOrigin *member,
					   const P2pVector *ack);
/*
 * Compute from the members' mature acks which transactions are stable now, and raise each origin's
 * stable_seq in shared memory.
 */
void rp_stability_step(RpStability *stability);
/* Remove stable transactions from the change logs and the version index, if a trim is due. */
void rp_stability_trim(RpStability *stability);

#endif /* RP_STABILITY_H */
