/*
 * start_check.h
 *	  Whether a node has been checked since the start of its server.
 */
#ifndef RP_MEMBERSHIP_START_CHECK_H
#define RP_MEMBERSHIP_START_CHECK_H

#include "postgres.h"

#include "node/shmem.h"

/* Return whether writers must wait for a member's confirmation. Takes no lock. node may be NULL. */
bool rp_confirmation_is_due(RpNode *node);

/*
 * Wait until the workers have loaded and checked this database's node, and no confirmation is due.
 * A fault ends the wait, too. Return false at deadline_us (monotonic). This takes no snapshot.
 */
bool rp_start_check_await(int64 deadline_us);

/*
 * Let the gossip worker judge what it has heard. If may_doubt is false, it does not count that a
 * member is ahead. Return the monotonic time at which the next call is due.
 */
int64 rp_start_check_step(RpNode *node, bool may_doubt);

#endif /* RP_MEMBERSHIP_START_CHECK_H */
