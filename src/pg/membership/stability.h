/*
 * stability.h
 *	  Determines which transactions are stable, and drops data that is therefore no longer needed.
 *	  Only the gossip worker calls this.
 */
#ifndef RP_STABILITY_H
#define RP_STABILITY_H

#include "postgres.h"

#include "node/shmem.h"

typedef struct RpStability RpStability;

/* Start with no acks. The result is allocated in a child of CurrentMemoryContext. */
RpStability *rp_stability_make(RpNode *node);
/* Record an ack of the member in slot, from its signed state. */
void rp_stability_hear(RpStability *stability, int slot, const P2pOrigin *member,
					   const P2pVector *ack);
/* Let acks mature, and publish what is stable now. */
void rp_stability_step(RpStability *stability);
/* Trim the change logs and the version index, if that is due. */
void rp_stability_trim(RpStability *stability);

#endif /* RP_STABILITY_H */
