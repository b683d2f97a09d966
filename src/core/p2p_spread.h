/*
 * p2p_spread.h
 *	  Which states a node sends to which member, and when. p2p_spread.c has the rules.
 *
 * Times are microseconds of one monotonic clock.
 */
#ifndef P2P_SPREAD_H
#define P2P_SPREAD_H

#include "p2p_message.h"

/* States that a partner lacks are sent after this delay, so that several share a message. */
#define P2P_SPREAD_DELAY_US 100000

/* The newest state that this node has of one member. */
typedef struct P2pHeldState
{
	P2pDigestEntry entry;
	const P2pRenewal *renewal;
	P2pBlock bytes;
} P2pHeldState;

/* All states that this node passes on, and what it knows of itself. */
typedef struct P2pHeld
{
	P2pOrigin self;
	uint32_t n;
	P2pHeldState states[P2P_MAX_MEMBERS];
} P2pHeld;

/* Why states may be urgent, for the exchanges with one partner. */
typedef struct P2pUrgency
{
	bool needs_relays;  /* this node has no link to some member that may be alive */
	bool is_awaited;    /* a client of this node waits for states */
	bool is_wanted;     /* a client of another member does */
	bool partner_waits; /* the partner needs relays, and has asked for states at once */
	bool has_vote;      /* the members vote on a turn, so each needs the states of all */
} P2pUrgency;

/* What this node knows of a member to which it has a link. It begins as zeros. */
typedef struct P2pPartner
{
	int64_t due_us;   /* when the next request is due; 0 = the partner lacks nothing */
	P2pRelays relays; /* from its last reply */

	/* Private. */
	bool is_asked;       /* a request is open */
	bool lacks;          /* its last reply shows that it lacks the state of another member */
	int64_t compared_us; /* when the last full request was sent */
	int64_t relayed_us;  /* when it last got what it lacked */
	uint32_t ndigest;    /* the states that it has reported, or has been sent since */
	P2pDigestEntry digest[P2P_MAX_MEMBERS];
} P2pPartner;

/* Make a request due at this time, if not earlier. */
void p2p_spread_schedule(P2pPartner *partner, int64_t due_us);

/* Make a request due if the partner is to get a state. Call this when states have changed. */
void p2p_spread_plan(P2pPartner *partner, const P2pHeld *held, const P2pUrgency *urgency,
					 int64_t now_us);

/*
 * Choose the partner that a node which needs relays asks for new states. partners has n elements,
 * with NULL for a member that has no link or has not answered on it. Returns the index of a partner
 * that must get a full request now, or -1. Sets *due_us to the time of the next call.
 */
int p2p_spread_source(P2pPartner *const *partners, int n, int64_t interval_us, int64_t now_us,
					  int64_t *due_us);

/*
 * Fill in the digest, states and renewals of a request. The caller sets request->is_brief, unless
 * it wants a full exchange. The states point to those in `held`.
 */
void p2p_spread_request(P2pPartner *partner, const P2pHeld *held, const P2pUrgency *urgency,
						int64_t now_us, P2pGossip *request);

/* Do the same for the reply to a client, once its states are held. The caller sets reply->relays.
 */
void p2p_spread_answer(const P2pHeld *held, const P2pOrigin *client, const P2pGossip *request,
					   P2pGossip *reply);

/* Take over the digest of a reply, and plan the next request. */
void p2p_spread_replied(P2pPartner *partner, const P2pHeld *held, const P2pUrgency *urgency,
						int64_t now_us, const P2pGossip *reply);

#endif /* P2P_SPREAD_H */
