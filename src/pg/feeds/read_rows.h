/*
 * read_rows.h
 *	  Finds the rows of a feed's table, by key or in the order of the key, and encodes them.
 */
#ifndef RP_FEEDS_READ_ROWS_H
#define RP_FEEDS_READ_ROWS_H

#include "postgres.h"

#include "feeds/table.h"

/* A piece of a comparison has at most this many keys. */
#define RP_PIECE_KEYS 10000

/* Return the sender's key of a row, or all its sent columns, as a tuple (core/p2p_feed.h). */
P2pBlock rp_feed_key_encode(const RpFeedTable *table, const RpLeaf *leaf, TupleTableSlot *row);
P2pBlock rp_feed_row_encode(const RpFeedTable *table, const RpLeaf *leaf, TupleTableSlot *row);
/* Return the hash of an encoded row, which is not 0. `digest` is that of the sender's table. */
uint64 rp_feed_row_hash(const uint8 *digest, P2pBlock row);

/*
 * Look up the row whose key is at the start of `tuple`, in table->snapshot. Returns its leaf, with
 * the row in leaf->row. Returns NULL if there is no such row, or if the filter does not cover it.
 */
RpLeaf *rp_feed_row_find(RpFeedTable *table, P2pBlock tuple);

/* Gets a row in leaf->row, and returns whether the walk goes on. What it pallocs is freed. */
typedef bool (*RpWalkVisit)(RpFeedTable *table, RpLeaf *leaf, void *arg);

/*
 * Visit the rows that the filter covers, from *cursor on, which is empty at first. Returns true if
 * there are no more rows. Otherwise *cursor is where the next call continues, also on another
 * member.
 */
bool rp_feed_rows_walk(RpFeedTable *table, P2pBlock *cursor, RpWalkVisit visit, void *arg);

#endif /* RP_FEEDS_READ_ROWS_H */
