/*
 * orphan_search.h
 *	  Searches the foreign keys in replp2p.exemptions for orphans, a few blocks at a time.
 */
#ifndef RP_APPLY_ORPHAN_SEARCH_H
#define RP_APPLY_ORPHAN_SEARCH_H

#include "postgres.h"

#include "node/shmem.h"

/* Take the next step, if one is due. Return whether that was so. Call between transactions. */
bool rp_orphan_search_follow_up(RpNode *node);

#endif /* RP_APPLY_ORPHAN_SEARCH_H */
