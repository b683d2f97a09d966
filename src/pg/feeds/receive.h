/*
 * receive.h
 *	  The receiver's half of a round. Only the feed worker calls these functions.
 */
#ifndef RP_FEEDS_RECEIVE_H
#define RP_FEEDS_RECEIVE_H

#include "postgres.h"

#include "feeds/request.h"

/*
 * Call function(arg) in a transaction that counts as a client's, in CurrentMemoryContext. Returns
 * NULL after its commit, or else a copy of its ERROR.
 */
ErrorData *rp_feed_transaction(void (*function)(void *arg), void *arg);

/*
 * Write the reply to the request of a ticket, if rp_feed_reply_is_news() says so. An answer to a
 * request that is out of date is ignored. Call this outside of a transaction. Returns NULL, or the
 * ERROR with which it has failed, and then nothing has changed.
 */
ErrorData *rp_feed_receive(RpNode *node, const RpTicket *ticket, const P2pFeedMessage *reply);

#endif /* RP_FEEDS_RECEIVE_H */
