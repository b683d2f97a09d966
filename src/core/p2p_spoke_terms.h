/*
 * p2p_spoke_terms.h
 *	  What hubs and spokes add to vote messages, and what they leave out.
 */
#ifndef P2P_SPOKE_TERMS_H
#define P2P_SPOKE_TERMS_H

#include "p2p_elector.h"

/* What a reply needs to contain. */
typedef enum P2pReplyForm
{
	P2P_REPLY_PLAIN,
	P2P_REPLY_BRIEF,      /* of a spoke: a report on itself in place of the configuration */
	P2P_REPLY_WITH_SPOKES /* the reports on the spokes that have recently answered this node */
} P2pReplyForm;

/* Return whether a member, which can be this node, is a spoke. */
bool p2p_member_is_spoke(const P2pElector *e, const P2pOrigin *member);

/* Return the form of the reply to a request. */
P2pReplyForm p2p_reply_form(const P2pElector *e, const P2pVoteMessage *request);
/* Give that form to the result of p2p_terms_tell(). */
void p2p_reply_shape(const P2pElector *e, P2pReplyForm form, P2pVoteMessage *reply);
/* Remove the configuration from a message, because its receiver has it. What is chosen remains. */
void p2p_vote_message_shorten(P2pVoteMessage *vote_message);
/* Enter a report into the entry of its spoke, unless the entry is more recent. */
void p2p_report_take(P2pTermPeer *spoke, const P2pSpokeReport *report);

/* Return whether this hub has to send requests to its spokes. */
bool p2p_hub_must_tell(const P2pElector *e);
/* Return whether this spoke has to ask its hubs, because none has recently told it of a leader. */
bool p2p_spoke_must_ask(const P2pElector *e);

#endif /* P2P_SPOKE_TERMS_H */
