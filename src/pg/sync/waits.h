/*
 * waits.h
 *	  The commits of this server that wait for synchronous standbys.
 */
#ifndef RP_SYNC_WAITS_H
#define RP_SYNC_WAITS_H

#include "postgres.h"

#include "node/shmem.h"
#include "node/sync_state.h"

/*
 * Return the least LSN for which a commit of this server waits, or Invalid. With
 * RP_ACK_APPLIED, only commits that wait for apply count. Otherwise only commits that wait for
 * write or flush count.
 */
XLogRecPtr rp_commits_awaited_lsn(RpAckKind kind);

/*
 * Find out whether the node's apply worker is blocked by the locks of a synchronous commit that
 * waits for other members. Stores the stamp of that commit, or 0, in RpProgress.yields_to. Returns
 * whether the stored value has changed.
 */
bool rp_yield_look(RpNode *node);

#endif /* RP_SYNC_WAITS_H */
