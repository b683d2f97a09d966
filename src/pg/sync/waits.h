/*
 * waits.h
 *	  Finds a synchronous commit that blocks the apply worker, to break a deadlock between nodes.
 */
#ifndef RP_SYNC_WAITS_H
#define RP_SYNC_WAITS_H

#include "postgres.h"

#include "node/shmem.h"

/*
 * Find out whether the node's apply worker is blocked by the locks of a synchronous commit that
 * waits for other members. Stores the stamp of that commit, or 0, in RpProgress.yields_to. Returns
 * whether the stored value has changed.
 */
bool rp_yields_to_update(RpNode *node);

#endif /* RP_SYNC_WAITS_H */
