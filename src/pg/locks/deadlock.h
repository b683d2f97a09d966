/*
 * deadlock.h
 *	  Finds the deadlocks that contain a wait for the advisory lock of another node.
 */
#ifndef RP_LOCKS_DEADLOCK_H
#define RP_LOCKS_DEADLOCK_H

#include "postgres.h"

#include "node/subjects/lock_state.h"

/*
 * Begin a search at the request of this session. If the request is in a deadlock, it gets the mark
 * is_deadlocked now or later. `round` counts the calls for one request.
 */
void rp_deadlock_search(RpNode *node, RpLockSession *session, uint32 round);
/* Continue a search that has reached this node. The caller holds no lock. */
void rp_deadlock_probe_hear(RpNode *node, int slot, const P2pLockMessage *message);

#endif /* RP_LOCKS_DEADLOCK_H */
