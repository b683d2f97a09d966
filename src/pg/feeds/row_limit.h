/*
 * row_limit.h
 *	  Puts a row into an entry of an answer, unless it is too large for a message.
 */
#ifndef RP_FEEDS_ROW_LIMIT_H
#define RP_FEEDS_ROW_LIMIT_H

#include "postgres.h"

#include "feeds/table.h"

/*
 * Let *entry have the row in leaf->row, or let its key wait. Returns the bytes that were encoded,
 * also if they are not sent.
 */
size_t rp_feed_entry_fill(const RpFeedTable *table, const RpLeaf *leaf, P2pFeedEntry *entry);

#endif /* RP_FEEDS_ROW_LIMIT_H */
