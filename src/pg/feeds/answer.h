/*
 * answer.h
 *	  The sender's half of a round.
 */
#ifndef RP_FEEDS_ANSWER_H
#define RP_FEEDS_ANSWER_H

#include "postgres.h"

#include "p2p_feed.h"

#include "node/shmem.h"

/*
 * What a process remembers of its last answer to one partner. It only saves work, and is zero at
 * first. A receiver stores a position without rows only once a minute, and asks with the former one
 * meanwhile.
 */
typedef struct RpLastAnswer
{
	P2pFeedPosition position;
	bool has_changes;
	uint8 asked[P2P_FEED_DIGEST_SIZE]; /* hash of the position and the tables in the request */
	bool is_quiet;                     /* it had no changes, and nothing was waiting or compared */
} RpLastAnswer;

/*
 * Return the ANSWER to a partner's request, or a REFUSAL, in CurrentMemoryContext. Call this in a
 * transaction with the settings of rp_settings_pin(). A table that cannot flow is NOT_SENT.
 */
P2pFeedMessage rp_feed_answer(RpNode *node, const char *partner, const P2pFeedMessage *request,
							  RpLastAnswer *last);

#endif /* RP_FEEDS_ANSWER_H */
