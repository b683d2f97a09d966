/*
 * problems.h
 *	  Finds out whether a feed would do less than its definition says.
 */
#ifndef RP_FEEDS_PROBLEMS_H
#define RP_FEEDS_PROBLEMS_H

#include "postgres.h"

#include "p2p_message.h"

#include "feeds/definitions.h"

/* ERROR if a feed would leave out rows or listed columns. This locks nothing. */
void rp_feed_whole_check(const RpFeed *feed);
/*
 * Return what is wrong with a feed, and the remedy; or NULL. If its table does not flow, this also
 * opens it, and matches the columns that the sender has described, if there are any.
 */
const char *rp_feed_problem(const RpFeed *feed, bool flows, P2pBlock described);

#endif /* RP_FEEDS_PROBLEMS_H */
