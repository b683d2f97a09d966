/*
 * tracked_follow.h
 *	  Checks keys of tracked tables again after local writes.
 */
#ifndef RP_CONFLICT_TRACKED_FOLLOW_H
#define RP_CONFLICT_TRACKED_FOLLOW_H

#include "postgres.h"

#include "node/shmem.h"

/*
 * Check the touched keys, whose rows may not match their key sets after a local write, and correct
 * their rows and siblings. Return whether anything was done. Call between transactions.
 */
bool rp_tracked_follow_up(RpNode *node);
/*
 * Return the monotonic time at which rp_tracked_follow_up() must be called again, even if nothing
 * happens until then. Return 0 if no such call is needed.
 */
int64 rp_tracked_due_us(void);

#endif /* RP_CONFLICT_TRACKED_FOLLOW_H */
