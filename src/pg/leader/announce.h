/*
 * announce.h
 *	  Reports the events of the election, with their reasons.
 */
#ifndef RP_LEADER_ANNOUNCE_H
#define RP_LEADER_ANNOUNCE_H

#include "postgres.h"

#include "node/progress/leadership.h"

/* Report how the elector differs from what was last published. Needs vote_lock. */
void rp_election_announce(RpNode *node);

#endif /* RP_LEADER_ANNOUNCE_H */
