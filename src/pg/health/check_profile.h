/*
 * check_profile.h
 *	  The health worker looks for what a client would notice on the next leader.
 */
#ifndef RP_HEALTH_CHECK_PROFILE_H
#define RP_HEALTH_CHECK_PROFILE_H

#include "postgres.h"

#include "health/found.h"

/*
 * Compare the profile with that of another member, if that is due. Returns true if the function
 * should be called again soon. Call this in a transaction of the health worker.
 */
bool rp_profile_watch(RpNode *node, const RpNodeView *view);

/* Add a finding if the profiles differ, or could not be compared. */
void rp_profile_find(RpHealthRun *run);

#endif /* RP_HEALTH_CHECK_PROFILE_H */
