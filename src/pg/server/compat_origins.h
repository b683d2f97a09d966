/*
 * compat_origins.h
 *	  Differences between server versions: replication origins.
 */
#ifndef RP_SERVER_COMPAT_ORIGINS_H
#define RP_SERVER_COMPAT_ORIGINS_H

#include "postgres.h"

#include "replication/origin.h"
#include "replication/slot.h"

/*
 * Provide the older names for replication origins on PostgreSQL 19. That version has renamed the
 * types, and has one struct for the session's origin.
 */
#if PG_VERSION_NUM >= 190000
#define RepOriginId ReplOriginId
#define InvalidRepOriginId InvalidReplOriginId
#define replorigin_session_origin replorigin_xact_state.origin
#define replorigin_session_origin_lsn replorigin_xact_state.origin_lsn
#define replorigin_session_origin_timestamp replorigin_xact_state.origin_timestamp
#endif

/* Set up this session to replay under a replication origin, with replorigin_session_setup(). */
static inline void
rp_origin_session_setup(RepOriginId origin)
{
#if PG_VERSION_NUM >= 160000
	replorigin_session_setup(origin, 0);
#else
	replorigin_session_setup(origin);
#endif
}

/* The name and the value of the setting that limits the number of replication origins in use. */
#if PG_VERSION_NUM >= 180000
#define RP_ORIGINS_SETTING "max_active_replication_origins"
#define rp_max_origins max_active_replication_origins
#else
#define RP_ORIGINS_SETTING "max_replication_slots"
#define rp_max_origins max_replication_slots
#endif

#endif /* RP_SERVER_COMPAT_ORIGINS_H */
