/*
 * wait.h
 *	  A session waits until the other members have granted an advisory lock.
 */
#ifndef RP_LOCKS_WAIT_H
#define RP_LOCKS_WAIT_H

#include "postgres.h"

#include "fmgr.h"

#include "node/subjects/lock_state.h"
#include "server/compat_version.h"

/* A call of one of the server's functions for advisory locks. */
typedef struct RpLockCall
{
	P2pLockWish wish; /* `since` is ignored */
	bool is_for_session;
	bool is_try;
	/* By slot: what the statement sees, if it tries a lock for each row. Otherwise NULL. */
	const uint64 *seen_seqs;
	FunctionCallInfo fcinfo;
} RpLockCall;

/* Return the monotonic time at which a wait that begins now is over, or RP_NO_DEADLINE. */
int64 rp_lock_wait_deadline(bool is_try);
/* Raise the server's ERROR for lock_timeout. */
pg_noreturn void rp_lock_timeout_raise(const char *detail);

/*
 * The session has entered a request, and has the lock of its server. Return true when it has the
 * lock for the group; the request has then ended. Return false if a try has failed.
 */
bool rp_lock_grants_await(RpNode *node, RpLockSession *session, const RpLockCall *call,
						  int64 deadline_us);

#endif /* RP_LOCKS_WAIT_H */
