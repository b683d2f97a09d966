/*
 * comparison.h
 *	  The receiver's side of the comparison of a table.
 */
#ifndef RP_FEEDS_COMPARISON_H
#define RP_FEEDS_COMPARISON_H

#include "postgres.h"

#include "feeds/state.h"

/* Return the receiver's definition of a table whose columns are matched. */
RpOwnDigest rp_own_digest(const RpFeedTable *table);
/* Return whether the rows that were received under one definition are right under the other. */
bool rp_own_digests_agree(const RpOwnDigest *a, const RpOwnDigest *b);

bool rp_is_compared(const RpReceivedTable *table);
/* Return the table in a list whose comparison has the next piece, or NULL. */
RpReceivedTable *rp_feed_comparison_next(const List *tables);
/* Let a table be compared. If that has begun already, it goes on, and another one follows. */
void rp_feed_comparison_start(RpReceivedTable *state, int64 round);

/* Set the step and the piece of an ask. The piece has about a quarter of `budget` bytes. */
void rp_feed_comparison_ask(const RpReceivedTable *state, RpFeedTable *table, uint32 budget,
							P2pFeedAsk *ask);
/* Note the piece of a part, after its entries were written. ERROR if it does not fit the state. */
void rp_feed_comparison_follow(RpReceivedTable *state, RpFeedTable *table, const P2pFeedPart *part);
/* Prepare the next piece of a table, or end its comparison. */
void rp_feed_comparison_prepare(RpReceivedTable *state, RpFeedTable *table, uint32 budget,
								int64 round);

#endif /* RP_FEEDS_COMPARISON_H */
