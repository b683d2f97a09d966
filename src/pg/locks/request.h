/*
 * request.h
 *	  A session takes or releases an advisory lock.
 */
#ifndef RP_LOCKS_REQUEST_H
#define RP_LOCKS_REQUEST_H

#include "postgres.h"

#include "locks/wait.h"

/*
 * Take a lock, and return whether that has succeeded. Unless the call is a try, a wait ends with an
 * ERROR after lock_timeout, or in a deadlock.
 */
bool rp_advisory_take(const RpLockCall *call);
/* Release a lock of the session, and return whether it had that. */
bool rp_advisory_release(const P2pLockWish *wish);
/* Return whether a lock of this session would need the grants of other members now. */
bool rp_advisory_needs_group(void);

#endif /* RP_LOCKS_REQUEST_H */
