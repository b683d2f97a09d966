/*
 * serve.h
 *	  Answers VOTE.
 */
#ifndef RP_LEADER_SERVE_H
#define RP_LEADER_SERVE_H

#include "postgres.h"

#include "leader/vote.h"

/*
 * Take a request, and replace it by the reply. Returns false if this node must not vote now. `from`
 * can be this node itself, if the request has nothing but an order.
 */
bool rp_vote_message_answer(RpNode *node, const P2pOrigin *from, P2pVoteMessage *vote_message);
/* Append the answer to a member's message, which includes its kind byte. */
P2pStatus rp_serve_vote(RpNode *node, const P2pOrigin *from, P2pBlock message, StringInfo reply);

#endif /* RP_LEADER_SERVE_H */
