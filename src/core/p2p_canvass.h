/*
 * p2p_canvass.h
 *	  The vote requests of this node to one member: when the next is due, and which are open.
 */
#ifndef P2P_CANVASS_H
#define P2P_CANVASS_H

#include "p2p_vote_message.h"

/* The most requests that wait for their replies. */
#define P2P_CANVASS_MAX_OPEN 64
/* With a shorter round trip, a voter is near. A busy host alone can cause some milliseconds. */
#define P2P_CANVASS_DISTANT_US 10000

/* What the caller knows. Times are monotonic. */
typedef struct P2pCanvassFacts
{
	int64_t now_us;
	int64_t news_us; /* when the term or the election state has last changed */
	int64_t lease_us;
	int64_t rtt_us;         /* to the member; negative if it is not known */
	bool speaks;            /* p2p_terms_must_send() */
	const P2pOrigin *spoke; /* the member, if it is a spoke; else NULL */
	bool is_asked;          /* a client waits until a majority has answered a new request */
} P2pCanvassFacts;

/* All zeros is the state before the first request. */
typedef struct P2pCanvass
{
	int64_t open_us[P2P_CANVASS_MAX_OPEN]; /* a ring: when the open requests were sent */
	uint32_t oldest;
	uint32_t nopen;

	/* The last request. */
	int64_t sent_us;
	int64_t wait_us;
	uint64_t told_length;
	uint64_t told_chosen;
	int64_t grown_us; /* when a request has first named told_length */

	/* The last reply. */
	int64_t answered_us; /* when its request was sent */
	uint64_t voted_term; /* 0 = it had no vote, or was no vote message */
	uint64_t known_term; /* of a spoke's configuration, which its reply may have left out */
	uint64_t length;
} P2pCanvass;

/* Return when a request with this content is due. INT64_MAX: not before a reply has arrived. */
int64_t p2p_canvass_due_us(const P2pCanvass *c, const P2pCanvassFacts *facts,
						   const P2pVoteMessage *request);
/*
 * Complete a request that is due. The caller sends it, and not before facts->now_us. A request to a
 * spoke is of no use for other members afterwards.
 */
void p2p_canvass_send(P2pCanvass *c, const P2pCanvassFacts *facts, P2pVoteMessage *request);
/*
 * Note the next reply, and return when its request was sent. The caller must report each reply:
 * one that is no vote message as NULL.
 */
int64_t p2p_canvass_hear(P2pCanvass *c, const P2pVoteMessage *reply);
/* Note that the connection has ended, so that the open requests get no reply. */
void p2p_canvass_break(P2pCanvass *c);

#endif /* P2P_CANVASS_H */
