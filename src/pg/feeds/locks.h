/*
 * locks.h
 *	  Decides when the rounds go on without a table that another session has locked.
 */
#ifndef RP_FEEDS_LOCKS_H
#define RP_FEEDS_LOCKS_H

#include "postgres.h"

#include "feeds/definitions.h"

/* Return whether the rounds with a partner have been failing for so long that locks matter. */
bool rp_rounds_are_held_up(const RpPartner *partner, RpDirection direction);
/* Return whether a round would have to wait for the table of a feed, or for a partition. */
bool rp_feed_table_is_locked(const RpFeed *feed);

#endif /* RP_FEEDS_LOCKS_H */
