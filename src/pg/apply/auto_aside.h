/*
 * auto_aside.h
 *	  Sets a table aside if one of its changes keeps failing: replp2p.set_aside_after.
 */
#ifndef RP_APPLY_AUTO_ASIDE_H
#define RP_APPLY_AUTO_ASIDE_H

#include "postgres.h"

#include "node/shmem.h"

/*
 * Set aside each table with a change that has been failing for replp2p.set_aside_after, as
 * set_aside() would. Call between transactions.
 */
void rp_auto_aside_upkeep(RpNode *node);

#endif /* RP_APPLY_AUTO_ASIDE_H */
