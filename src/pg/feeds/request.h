/*
 * request.h
 *	  The receiver's request for a round.
 */
#ifndef RP_FEEDS_REQUEST_H
#define RP_FEEDS_REQUEST_H

#include "postgres.h"

#include "feeds/status.h"

/* What the receiver remembers of a request until its answer arrives. */
typedef struct RpTicket
{
	RpFeedEnd end;
	int64 round;                          /* of the state with which it has asked */
	uint8 position[P2P_FEED_DIGEST_SIZE]; /* hash of that position */
	bool is_old;                          /* that was stored more than a minute ago */
	bool is_due;                          /* the state changes even if the answer is empty */
	uint32 count;                         /* of the requests that have used this ticket */
} RpTicket;

/*
 * Return the next REQUEST for a partner in CurrentMemoryContext, and renew *ticket, which is zero
 * at first. Returns the REFUSAL LOST if the feed has stopped. Call this in a transaction with the
 * settings of rp_settings_pin(). ERROR unless this is the feed node.
 */
P2pFeedMessage rp_feed_request(RpNode *node, const char *partner, uint32 budget, RpTicket *ticket);
/* Return whether the reply to a request must be written, by rp_feed_receive(). */
bool rp_feed_reply_is_news(const RpTicket *ticket, const P2pFeedMessage *reply);

#endif /* RP_FEEDS_REQUEST_H */
