/*
 * guard.h
 *	  Keeps clients from writing received rows, and from altering the columns of a filter.
 */
#ifndef RP_FEEDS_GUARD_H
#define RP_FEEDS_GUARD_H

#include "postgres.h"

#include "catalog/objectaccess.h"

#include "feeds/definitions.h"
#include "server/compat_version.h"
#include "support/utility_call.h"

/* Return the feeds (RpFeed *) by which a table, or a partitioned table above it, is received. */
List *rp_receiving_feeds(Oid table);
/* Raise the ERROR for a client that would change received rows. `what` is a verb. */
pg_noreturn void rp_received_write_refuse(const RpFeed *feed, const char *what);
/* Before the commit of a subscription: ERROR if it has truncated a received table. */
void rp_feed_subscription_check(void);

/* Step for TRUNCATE: refuse it for a table that has received rows. */
void rp_feed_truncate_utility(RpUtilityCall *call);
/* Step for ALTER ... RENAME: refuse it for a column of a filter. */
void rp_feed_rename_utility(RpUtilityCall *call);
/* Object access hook: refuse to drop a column of a filter. */
void rp_feed_access(ObjectAccessType access, Oid class_id, Oid object_id, int sub_id, void *arg);

#endif /* RP_FEEDS_GUARD_H */
