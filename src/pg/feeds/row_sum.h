/*
 * row_sum.h
 *	  Sums up the hashes of many rows, so that two groups can tell that a piece is equal.
 */
#ifndef RP_FEEDS_ROW_SUM_H
#define RP_FEEDS_ROW_SUM_H

#include "postgres.h"

#include "feeds/table.h"

/* The sums of one round cover at most so many rows. */
#define RP_SUMMED_ROWS 160000

typedef struct RpRowSum
{
	int64 rows;
	int64 bytes; /* that were hashed */
	uint64 sum;
	bool is_last; /* the table has no more rows */
} RpRowSum;

/*
 * Sum up the rows after *cursor, and advance it as rp_feed_rows_walk() does. The sum ends with the
 * row that reaches most.rows or most.bytes. `digest` is that of the sender's table.
 */
RpRowSum rp_feed_rows_sum(RpFeedTable *table, const uint8 *digest, P2pBlock *cursor, RpRowSum most);

#endif /* RP_FEEDS_ROW_SUM_H */
