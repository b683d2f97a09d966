/*
 * origins.h
 *	  Drops the replication origins of former members, and creates them again if necessary.
 */
#ifndef RP_MEMBERSHIP_ORIGINS_H
#define RP_MEMBERSHIP_ORIGINS_H

#include "node/shmem.h"

/*
 * Make sure that the member in `slot` has a replication origin. The apply worker calls this before
 * it begins a transaction under that origin.
 */
void rp_origin_require(RpNode *node, int slot);
/*
 * Drop the replication origins that former members no longer need. Return whether some are left, so
 * that the caller should try again soon. Only the apply worker calls this, outside of a
 * transaction.
 */
bool rp_origins_drop_unused(RpNode *node);

#endif /* RP_MEMBERSHIP_ORIGINS_H */
