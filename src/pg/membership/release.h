/*
 * release.h
 *	  How the members agree to forget a former member.
 */
#ifndef RP_MEMBERSHIP_RELEASE_H
#define RP_MEMBERSHIP_RELEASE_H

#include "node/shmem.h"

/*
 * Publish that this node is done with former members, and release those with which all members are
 * done. Return whether the caller should try again soon, even if the membership does not change.
 * Only the apply worker calls this, outside of a transaction.
 */
bool rp_release_follow(RpNode *node);

#endif /* RP_MEMBERSHIP_RELEASE_H */
