/*
 * auto_aside.h
 *	  Sets a table aside whose change keeps failing: replp2p.set_aside_after.
 */
#ifndef RP_APPLY_AUTO_ASIDE_H
#define RP_APPLY_AUTO_ASIDE_H

#include "postgres.h"

#include "node/shmem.h"

/* Do that if it is due. Call between transactions. */
void rp_auto_aside_upkeep(RpNode *node);

#endif /* RP_APPLY_AUTO_ASIDE_H */
