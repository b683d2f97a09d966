/*
 * evict_cuts.h
 *	  Freezes in the membership log, and the cuts of evicted members that follow from them.
 */
#ifndef RP_EVICT_CUTS_H
#define RP_EVICT_CUTS_H

#include "p2p_evict.h"

#include "node/shmem.h"

/* Freezes as read from the membership log: 1 + frozen seq; 0 = no freeze. */
typedef struct RpFreezes
{
	int nmembers;
	uint64 *told; /* [author * nmembers + subject] */
} RpFreezes;

/*
 * Compute the cut of every evicted member, by slot, from the freezes in the membership log. Returns
 * false if the freeze of a member is missing. statuses: those of replp2p.members. Needs an open
 * catalog.
 */
bool rp_evict_cuts_read(const RpMemberStatus *statuses, int nmembers, uint64 *cuts);
/* Convert a member's status for the core's rules about evictions. */
P2pStanding rp_standing_of(RpMemberStatus status);
/* Read all freezes. Needs an open catalog. */
void rp_freezes_read(int nmembers, RpFreezes *freezes);
/*
 * Return whether `member` has published a freeze of the former member `gone`. *seq is the seq in
 * that freeze. arg: the freezes. Callback of p2p_evict_cuts().
 */
bool rp_frozen_seq(void *arg, uint32_t member, uint32_t gone, uint64_t *seq);

#endif /* RP_EVICT_CUTS_H */
