/*
 * upkeep.h
 *	  What the feed worker of each member does about changes that no log shows.
 */
#ifndef RP_FEEDS_UPKEEP_H
#define RP_FEEDS_UPKEEP_H

#include "postgres.h"

#include "node/shmem.h"

/* Call this regularly, outside of a transaction. After an ERROR, the next call does the work. */
void rp_feed_upkeep(RpNode *node);

#endif /* RP_FEEDS_UPKEEP_H */
