/*
 * check_leader.h
 *	  The health check of the election.
 */
#ifndef RP_HEALTH_CHECK_LEADER_H
#define RP_HEALTH_CHECK_LEADER_H

#include "postgres.h"

#include "health/found.h"

/* Does a node lead, and could this one take over? */
void rp_check_leader(RpHealthRun *run);

#endif /* RP_HEALTH_CHECK_LEADER_H */
