/*
 * start.h
 *	  Loads what apply must know before it can apply anything.
 */
#ifndef RP_APPLY_START_H
#define RP_APPLY_START_H

#include "postgres.h"

#include "node/shmem.h"

/*
 * Call these in order. The first waits until the logs have the versions of all rows. The second
 * loads the conflict handlers and the indexes in memory.
 */
void rp_apply_wait_until_ready(RpNode *node);
void rp_apply_load(RpNode *node);

#endif /* RP_APPLY_START_H */
