/*
 * compat_sessions.h
 *	  Differences between server versions: what other sessions do.
 */
#ifndef RP_SERVER_COMPAT_SESSIONS_H
#define RP_SERVER_COMPAT_SESSIONS_H

#include "postgres.h"

#include "storage/procarray.h"
#include "utils/backend_status.h"

/*
 * Discard this process's snapshot of the activity of all sessions, so that rp_session_status()
 * returns current data.
 */
static inline void
rp_sessions_refresh(void)
{
	pgstat_clear_backend_activity_snapshot();
}

/*
 * Return one entry of this process's snapshot of the activity of all sessions. `number` counts from
 * 1. rp_sessions_refresh() renews the snapshot.
 */
static inline LocalPgBackendStatus *
rp_session_status(int number)
{
#if PG_VERSION_NUM >= 160000
	return pgstat_get_local_beentry_by_index(number);
#else
	return pgstat_fetch_stat_local_beentry(number);
#endif
}

/* Return the oldest xid that is still running in any database. */
static inline TransactionId
rp_oldest_active_xid(void)
{
#if PG_VERSION_NUM >= 190000
	return GetOldestActiveTransactionId(false, true);
#else
	return GetOldestActiveTransactionId();
#endif
}

#endif /* RP_SERVER_COMPAT_SESSIONS_H */
