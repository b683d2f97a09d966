/*
 * guard.h
 *	  Keeps clients from writing received rows, and from altering the columns of a filter.
 */
#ifndef RP_FEEDS_GUARD_H
#define RP_FEEDS_GUARD_H

#include "postgres.h"

#include "catalog/objectaccess.h"

#include "support/utility_call.h"

/* Step for TRUNCATE: refuse it for a table that has received rows. */
void rp_feed_truncate_utility(RpUtilityCall *call);
/* Step for ALTER ... RENAME: refuse it for a column of a filter. */
void rp_feed_rename_utility(RpUtilityCall *call);
/* Object access hook: refuse to drop a column of a filter. */
void rp_feed_access(ObjectAccessType access, Oid class_id, Oid object_id, int sub_id, void *arg);

#endif /* RP_FEEDS_GUARD_H */
