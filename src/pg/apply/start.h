/*
 * start.h
 *	  Loads what apply must know before it can apply anything.
 */
#ifndef RP_APPLY_START_H
#define RP_APPLY_START_H

#include "postgres.h"

#include "node/shmem.h"

/*
 * First wait until the versions of all rows can be known; then load everything that must be known
 * of them.
 */
void rp_apply_wait_until_ready(RpNode *node);
void rp_apply_load(RpNode *node);

#endif /* RP_APPLY_START_H */
