/*
 * tracked_follow.h
 *	  Checks keys of tracked tables again after local writes.
 */
#ifndef RP_CONFLICT_TRACKED_FOLLOW_H
#define RP_CONFLICT_TRACKED_FOLLOW_H

#include "postgres.h"

#include "node/shmem.h"

/*
 * Recompute the rows that a local write has touched. Return whether anything was done. Call between
 * transactions.
 */
bool rp_tracked_follow_up(RpNode *node);
/* Return when to call rp_tracked_follow_up() again even if nothing happens, monotonic; 0: never. */
int64 rp_tracked_due_us(void);

#endif /* RP_CONFLICT_TRACKED_FOLLOW_H */
