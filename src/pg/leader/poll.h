/*
 * poll.h
 *	  Asks the members for their vote messages, on behalf of an SQL function or a join.
 */
#ifndef RP_LEADER_POLL_H
#define RP_LEADER_POLL_H

#include "postgres.h"

#include "nodes/pg_list.h"

#include "link/peer_call.h"
#include "node/progress/leadership.h"

typedef struct RpPolled
{
	int slot;
	P2pOrigin origin;
	char name[NAMEDATALEN];
	RpPeerCall call;
	bool has_answered; /* in the last round */
	P2pVoteMessage vote_message;
} RpPolled;

/*
 * Connect to the members that can be reached. Returns a list of RpPolled * with this node, and then
 * all members to which it has links, except spokes that are no voters. The connections end with
 * CurrentMemoryContext, or by rp_poll_close().
 */
List *rp_poll_open(RpNode *node);
/* Ask each member for its vote message, and give it an order unless that is P2P_ORDER_NONE. */
void rp_poll_round(RpNode *node, const List *poll, P2pOrder order, const P2pOrigin *ordered);
void rp_poll_close(List *poll);

/* Learn which transactions of a sponsor's snapshot are void. Returns its term; ERROR if it is
 * silent. */
uint64 rp_configuration_learn(RpNode *node, RpPeerSession *sponsor);
/* After the admission of this node, note durably which configuration its sponsor has. */
void rp_configuration_note(RpNode *node, RpPeerSession *sponsor);
/* Wait until this node has that configuration, or a later one. Only then may it accept writes. */
void rp_configuration_await(RpNode *node);

#endif /* RP_LEADER_POLL_H */
