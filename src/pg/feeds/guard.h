/*
 * guard.h
 *	  Keeps clients from writing received rows.
 */
#ifndef RP_FEEDS_GUARD_H
#define RP_FEEDS_GUARD_H

#include "postgres.h"

#include "support/utility_call.h"

/* Step for TRUNCATE: refuse it for a table that has received rows. */
void rp_feed_truncate_utility(RpUtilityCall *call);

#endif /* RP_FEEDS_GUARD_H */
