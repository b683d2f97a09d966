/*
 * comparison.h
 *	  The receiver's side of the comparison of a table.
 */
#ifndef RP_FEEDS_COMPARISON_H
#define RP_FEEDS_COMPARISON_H

#include "postgres.h"

#include "feeds/outline.h"
#include "feeds/state.h"

/* The keys that the tables of a round may still ask for, or prepare. */
typedef struct RpKeyRoom
{
	int keys;
	int64 bytes;
} RpKeyRoom;

/* Return the receiver's definition of a table, whose outline has no fault. */
RpOwnDigest rp_own_digest(const RpOutline *outline);
/* Return whether the rows that were received under one definition are right under the other. */
bool rp_own_digests_agree(const RpOwnDigest *a, const RpOwnDigest *b);

bool rp_is_compared(const RpReceivedTable *table);
/* Return a number below 0 if the first table gets its piece before the second one. */
int rp_feed_comparisons_order(const RpReceivedTable *a, const RpReceivedTable *b);
/* Let a table be compared. If that has begun already, it goes on, and another one follows. */
void rp_feed_comparison_start(RpReceivedTable *state, int64 round);

/* Return the room of a round: about a quarter of `budget` bytes. */
RpKeyRoom rp_key_room(uint32 budget);
bool rp_key_room_is_left(const RpKeyRoom *room);
/* Return the step that a table needs next. NONE if it has no comparison, or must be prepared. */
P2pFeedStep rp_feed_comparison_step(const RpReceivedTable *state);
/* Set the step and the piece of an ask. Only the step CHECK needs `table`, and takes room. */
void rp_feed_comparison_ask(const RpReceivedTable *state, RpFeedTable *table, RpKeyRoom *room,
							P2pFeedAsk *ask);
/* Note the piece of a part, after its entries were written. ERROR if it does not fit the state. */
void rp_feed_comparison_follow(RpReceivedTable *state, RpFeedTable *table, const P2pFeedPart *part);
/* End a comparison that has checked its last keys. If another one must follow, start that. */
void rp_feed_comparison_finish(RpReceivedTable *state, int64 round);
/* Prepare the next piece of a compared table that has no step. */
void rp_feed_comparison_prepare(RpReceivedTable *state, RpFeedTable *table, RpKeyRoom *room);

#endif /* RP_FEEDS_COMPARISON_H */
