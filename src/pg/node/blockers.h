/*
 * blockers.h
 *	  Finds the sessions whose locks block apply or other nodes, and terminates those that are idle.
 */
#ifndef RP_NODE_BLOCKERS_H
#define RP_NODE_BLOCKERS_H

#include "node/apply_status.h"
#include "node/shmem.h"

/*
 * Called by the launcher. Returns the monotonic time of the next call, or PG_INT64_MAX if nothing
 * is blocked and no table is being copied.
 */
int64 rp_blockers_watch(RpNode *node);

/*
 * Find the session that holds the schema lock. If there are several, choose the one that has been
 * idle longest. Return false if there is none.
 */
bool rp_blockers_schema_lock(RpNode *node, RpBlocker *holder);
/*
 * The member in this slot waits for the schema lock. Terminate the lock holder if it has been idle
 * for too long.
 */
void rp_blockers_schema_lock_wanted(RpNode *node, int slot);

#endif /* RP_NODE_BLOCKERS_H */
