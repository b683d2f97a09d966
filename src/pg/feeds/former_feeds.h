/*
 * former_feeds.h
 *	  What the group remembers of a feed that has ended, or has lost its table.
 */
#ifndef RP_FEEDS_FORMER_FEEDS_H
#define RP_FEEDS_FORMER_FEEDS_H

#include "postgres.h"

#include "access/transam.h"

#include "feeds/definitions.h"
#include "node/shmem.h"

typedef struct RpFormerFeed
{
	const RpFeed *feed;
	/* No client of this node has written its rows with an earlier xid. Invalid on other nodes. */
	FullTransactionId ended_at;
} RpFormerFeed;

/* Return the ended feeds (RpFormerFeed *) that had the table, partner and direction of `feed`. */
List *rp_former_feeds(RpNode *node, const RpFeed *feed);
/* Return feeds (RpFeed *) whose table has given its name to another one, as if that had them. */
List *rp_lost_feeds(void);

/* The others change the definitions, so the caller has the schema lock. */

/* Note that a feed ends in this transaction. */
void rp_feed_end_note(RpNode *node, const RpFeed *feed);
/* Forget the ended feeds that a new one makes needless. */
void rp_former_feeds_supersede(const RpFeed *feed);
/* Forget the lost feeds of a table, with one direction or RP_DIRECTIONS. Returns if it had any. */
bool rp_lost_feeds_forget(Oid table, const char *partner, RpDirection direction);
void rp_former_feeds_drop(const char *partner);
/* Note that a table has been renamed, or moved to another schema. */
void rp_feed_table_renamed(Oid table, const char *former_name);

#endif /* RP_FEEDS_FORMER_FEEDS_H */
