/*
 * tracked_follow.h
 *	  Checks keys of tracked tables again after local writes.
 */
#ifndef RP_CONFLICT_TRACKED_FOLLOW_H
#define RP_CONFLICT_TRACKED_FOLLOW_H

#include "postgres.h"

#include "node/shmem.h"

/*
 * Make rows again that a local write has touched. Return whether anything was done. Call between
 * transactions.
 */
bool rp_tracked_follow_up(RpNode *node);
/* Return when to call it again even if nothing happens, monotonic; 0: never. */
int64 rp_tracked_due_us(void);

#endif /* RP_CONFLICT_TRACKED_FOLLOW_H */
