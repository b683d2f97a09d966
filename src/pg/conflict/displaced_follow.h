/*
 * displaced_follow.h
 *	  Brings displaced rows back to their tables.
 */
#ifndef RP_CONFLICT_DISPLACED_FOLLOW_H
#define RP_CONFLICT_DISPLACED_FOLLOW_H

#include "postgres.h"

#include "node/shmem.h"

/*
 * Bring back displaced rows whose unique values are free again. Return whether anything was done.
 * Call between transactions.
 */
bool rp_displaced_follow_up(RpNode *node);
/*
 * Return when to call rp_displaced_follow_up() again even if nothing happens, monotonic; 0: never.
 */
int64 rp_displaced_due_us(void);

/*
 * Call when tracked_follow.c has checked all touched keys. If a finished walk was waiting for that,
 * publish the seqs up to which versions may be dropped as stable.
 */
void rp_displaced_keys_followed(void);

#endif /* RP_CONFLICT_DISPLACED_FOLLOW_H */
