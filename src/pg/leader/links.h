/*
 * links.h
 *	  The leader worker's links, on which it sends vote messages.
 */
#ifndef RP_LEADER_LINKS_H
#define RP_LEADER_LINKS_H

#include "postgres.h"

#include "leader/vote.h"

/* What this node has to send. */
typedef struct RpSending
{
	P2pVoteMessage *vote_message; /* NULL if this node must not vote */
	bool keeps_links;             /* false closes all links */
	bool speaks;                  /* p2p_terms_must_send() */
	int64 lease_us;
} RpSending;

/*
 * Send this node's vote message to the members for which it is due. Returns the monotonic time at
 * which the next call is due.
 */
int64 rp_vote_messages_send(RpNode *node, const RpSending *sending);
/* Wait for replies or the latch, at most until the monotonic time until_us, and take the replies.
 */
void rp_vote_messages_receive(RpNode *node, int64 until_us);
/*
 * Return whether each member with an open link has answered since the last change of the vote
 * message.
 */
bool rp_vote_messages_are_answered(void);

#endif /* RP_LEADER_LINKS_H */
