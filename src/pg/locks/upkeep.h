/*
 * upkeep.h
 *	  What the gossip worker does for advisory locks, apart from sending messages.
 */
#ifndef RP_LOCKS_UPKEEP_H
#define RP_LOCKS_UPKEEP_H

#include "postgres.h"

#include "node/shmem.h"

/*
 * Call this in each round of gossip, before messages are sent. Returns the monotonic time of the
 * next call, or RP_NO_DEADLINE. is_tick is true once in each gossip interval, and after a change of
 * the members.
 */
int64 rp_locks_upkeep(RpNode *node, bool is_tick);

#endif /* RP_LOCKS_UPKEEP_H */
