/*
 * upkeep.h
 *	  The periodic work of the apply worker.
 */
#ifndef RP_APPLY_UPKEEP_H
#define RP_APPLY_UPKEEP_H

#include "postgres.h"

#include "node/shmem.h"

/*
 * Do those periodic tasks of the apply worker that are due, such as dropping stable versions and
 * pruning the conflict history. Call outside of a transaction.
 */
void rp_apply_upkeep(RpNode *node);

#endif /* RP_APPLY_UPKEEP_H */
