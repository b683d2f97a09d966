/*
 * waits.h
 *	  The commits of this server that wait for synchronous standbys.
 */
#ifndef RP_SYNC_WAITS_H
#define RP_SYNC_WAITS_H

#include "postgres.h"

#include "node/shmem.h"
#include "node/sync_state.h"

/* Return whether a commit waits until its changes are stored, or applied, elsewhere. */
bool rp_commits_await(RpAckKind kind);

/*
 * Find out whether a waiting commit blocks apply, and publish the result in RpProgress.yields_to.
 * Return whether it has changed.
 */
bool rp_yield_look(RpNode *node);

#endif /* RP_SYNC_WAITS_H */
