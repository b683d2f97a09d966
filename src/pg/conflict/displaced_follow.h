/*
 * displaced_follow.h
 *	  Brings displaced rows back to their tables.
 */
#ifndef RP_CONFLICT_DISPLACED_FOLLOW_H
#define RP_CONFLICT_DISPLACED_FOLLOW_H

#include "postgres.h"

#include "node/shmem.h"

/*
 * Put displaced rows back into their tables if their unique values are free again. Return whether
 * any row was put back. Call between transactions.
 */
bool rp_displaced_follow_up(RpNode *node);
/*
 * Return the monotonic time at which rp_displaced_follow_up() must be called again, even if nothing
 * happens until then. Return 0 if no such call is needed.
 */
int64 rp_displaced_due_us(void);

/*
 * Report that tracked_follow.c has checked all touched keys. The last complete check of the
 * displaced rows may have been waiting for that. If so, this publishes the seqs up to which
 * versions may be dropped as stable.
 */
void rp_displaced_keys_followed(void);

#endif /* RP_CONFLICT_DISPLACED_FOLLOW_H */
