/*
 * outline.h
 *	  What a round must know about a table that it does not open.
 */
#ifndef RP_FEEDS_OUTLINE_H
#define RP_FEEDS_OUTLINE_H

#include "postgres.h"

#include "utils/hsearch.h"

#include "feeds/table.h"

/* Hashes of a table as it is on this node. */
typedef struct RpTableHashes
{
	uint8 digest[P2P_FEED_DIGEST_SIZE];  /* of rp_feed_table_digest() */
	uint8 storage[P2P_FEED_DIGEST_SIZE]; /* changes if a command rewrites the table */
	uint8 indexes[P2P_FEED_DIGEST_SIZE]; /* changes if the index of its key is built again */
} RpTableHashes;

typedef struct RpOutline
{
	const RpFeed *feed;
	int64 partner_id;
	P2pBlock columns; /* as the sender describes them */
	/* The SQLSTATE with which the table cannot flow. Unless it is 0, the other fields are empty. */
	int fault;
	RpTableHashes hashes;
	P2pBlock ignored; /* as in P2pFeedAsk */
	List *leaves;     /* OIDs, in the order of RpFeedTable.leaves */
} RpOutline;

/* Call this before the other functions, in each transaction. */
void rp_outlines_begin(const RpFeedDefinitions *definitions);
/*
 * Return the outline of a table, and keep no lock on it. A receiver gives the sender's columns in
 * `described`. The result is valid until the transaction ends. ERROR only if another member or a
 * later attempt may succeed.
 */
RpOutline rp_outline(const RpPartner *partner, const RpFeed *feed, P2pBlock described);
/* Return whether a table still is as in an outline, which has no fault. */
bool rp_outline_holds(const RpOutline *outline);
/* Lock and open such a table, with its columns. Returns NULL if it has changed since. */
RpFeedTable *rp_outline_open(const RpOutline *outline);

/* The locks that one kind of work may still take in a round. A table is added while any are left.
 */
typedef struct RpLockRoom
{
	int left;
} RpLockRoom;

/* Return the room for the tables with changed keys, or for those with pieces and waiting keys. */
RpLockRoom rp_lock_room_of_changes(void);
RpLockRoom rp_lock_room_of_pieces(void);
/* Count the locks of a table. Returns false if there is no room for it. */
bool rp_lock_room_take(RpLockRoom *room, const RpOutline *outline);

/* Return an index of some feeds (RpFeed *) by their tables, in CurrentMemoryContext. */
HTAB *rp_feeds_index(const List *feeds);
/* Remove the feed whose table has these names on the wire from an index. Returns it, or NULL. */
const RpFeed *rp_feeds_take(HTAB *index, P2pBlock schema, P2pBlock name);
/* Return the feeds (RpFeed *) that were not removed. */
List *rp_feeds_left(HTAB *index);

#endif /* RP_FEEDS_OUTLINE_H */
