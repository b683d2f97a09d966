/*
 * inbox.h
 *	  Takes an answer from the backend of a partner to the feed worker, which writes it.
 */
#ifndef RP_FEEDS_INBOX_H
#define RP_FEEDS_INBOX_H

#include "postgres.h"

#include "feeds/request.h"

/*
 * Let the worker write an encoded reply, and wait for that. Returns false and sets *refusal if it
 * has failed. The worker has then noted its error. ERROR if the worker does not run.
 */
bool rp_inbox_deliver(RpNode *node, const RpTicket *ticket, P2pBlock reply,
					  P2pFeedMessage *refusal);
/* In the worker, outside of a transaction: write all replies that are waiting. */
void rp_inbox_serve(RpNode *node);

#endif /* RP_FEEDS_INBOX_H */
