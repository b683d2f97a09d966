/*
 * start.h
 *	  Loads what apply must know before it can apply anything.
 */
#ifndef RP_APPLY_START_H
#define RP_APPLY_START_H

#include "postgres.h"

#include "node/shmem.h"

/*
 * Wait until the change logs contain every unstable change that is in the local tables. Only then
 * are the versions of all rows known. The process exits if the node is evicted meanwhile.
 */
void rp_apply_wait_until_ready(RpNode *node);
/*
 * Load the conflict handlers, and build the indexes that apply keeps in memory. Call once, after
 * rp_apply_wait_until_ready().
 */
void rp_apply_load(RpNode *node);

#endif /* RP_APPLY_START_H */
