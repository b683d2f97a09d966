/*
 * guard.h
 *	  Keeps clients from writing received rows.
 */
#ifndef RP_FEEDS_GUARD_H
#define RP_FEEDS_GUARD_H

#include "postgres.h"

#include "access/xact.h"

#include "feeds/definitions.h"
#include "server/compat_version.h"
#include "support/utility_call.h"

/* Return the feeds (RpFeed *) by which a table, or a partitioned table above it, is received. */
List *rp_receiving_feeds(Oid table);
/* Raise the ERROR for a client that would change received rows. `what` is a verb. */
pg_noreturn void rp_received_write_refuse(const RpFeed *feed, const char *what);
/* Before the commit of a subscription: ERROR if it has truncated a received table. */
void rp_feed_guard_xact_event(XactEvent event);

/* Step for TRUNCATE: refuse it for a table that has received rows. */
void rp_feed_truncate_utility(RpUtilityCall *call);

#endif /* RP_FEEDS_GUARD_H */
