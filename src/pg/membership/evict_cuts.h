/*
 * evict_cuts.h
 *	  Freezes in the membership log, and the cuts of evicted members that follow from them.
 */
#ifndef RP_EVICT_CUTS_H
#define RP_EVICT_CUTS_H

#include "p2p_evict.h"

#include "node/shmem.h"

/*
 * A table of all freezes in replp2p.membership: which member has frozen which former member, and at
 * which seq.
 */
typedef struct RpFreezes
{
	int nmembers;
	/*
	 * told[author * nmembers + subject] is the seq of the freeze plus 1, or 0 if there is no
	 * freeze. author and subject are slots.
	 */
	uint64 *told;
} RpFreezes;

/*
 * Set cuts[slot] to the cut of each evicted member, from the freezes in replp2p.membership. Return
 * false if a member has not published its freeze yet. statuses[slot] is each member's status in
 * replp2p.members. Call after rp_catalog_open().
 */
bool rp_evict_cuts_read(const RpMemberStatus *statuses, int nmembers, uint64 *cuts);
/* Convert a member's status to the corresponding value for core/p2p_evict.h. */
P2pEvictStatus rp_evict_status_of(RpMemberStatus status);
/*
 * Read all freezes from replp2p.membership into *freezes, for the first nmembers slots. Call after
 * rp_catalog_open().
 */
void rp_freezes_read(int nmembers, RpFreezes *freezes);
/*
 * Return whether `member` has published a freeze of the former member `gone`, and set *seq to the
 * seq in that freeze. Both members are given as slots. `arg` points to an RpFreezes. This is the
 * callback for p2p_evict_cuts().
 */
bool rp_frozen_seq(void *arg, uint32_t member, uint32_t gone, uint64_t *seq);

#endif /* RP_EVICT_CUTS_H */
