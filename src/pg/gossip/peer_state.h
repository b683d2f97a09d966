/*
 * peer_state.h
 *	  What the gossip worker remembers of each peer. Shared by peers.c, replies.c, spread.c,
 *	  push.c, lock_routes.c and feed_reports.c.
 */
#ifndef RP_GOSSIP_PEER_STATE_H
#define RP_GOSSIP_PEER_STATE_H

#include "postgres.h"

#include "gossip/events.h"
#include "gossip/peers.h"
#include "link/link.h"
#include "link/link_set.h"
#include "spokes/spoke_end.h"

#include "p2p_pace.h"
#include "p2p_spread.h"

/* Whether this node pushes its batches to a member (push.c). */
typedef enum RpPushing
{
	RP_PUSH_NONE = 0,
	RP_PUSH_ASKED, /* the member has not said yet where its log ends */
	RP_PUSH_PLACED
} RpPushing;

/* The two links to one member, and when they are used next. */
typedef struct RpPeer
{
	bool linked;
	P2pOrigin origin;
	char name[NAMEDATALEN];
	char dsn[P2P_DSN_SIZE];
	RpLink *control;
	RpLink *poll;
	bool is_hub;         /* of this node, which is a spoke */
	RpTunnel *tunnel;    /* to a hub; else NULL */
	pid_t tunnel_pid;    /* of a spoke: RpContact.tunnel_pid, as last seen */
	bool heard;          /* the control link has had a valid answer */
	bool is_asking;      /* a GOSSIP or PUSH is open. LOCKS does not wait for its reply */
	int64 asked_us;      /* when that was sent */
	int64 hurried_us;    /* when a lock message last ended the backoff of the links */
	int64 gossip_due_us; /* monotonic; PG_INT64_MAX = no full exchange is due */
	int64 awaited_us;    /* when it was last asked to hurry with acknowledgements */
	int64 feeds_asked_us; /* when the open FEEDS was sent; 0 = there is none */
	int64 feeds_due_us;
	int64 poll_due_us;
	int64 full_us;          /* when it last had a backlog for this node */
	int64 sending_us;       /* when the first of its consecutive full replies arrived */
	bool is_sending;        /* its last reply was full, so more is on its way or follows soon */
	bool has_one_answer;    /* the open PULL ends with the first reply that is not full */
	bool is_trickling;      /* most of its last batches had one transaction */
	P2pPace pace;           /* for the PULLs */
	TimestampTz sent_clock; /* own clock when the last GOSSIP was sent */
	P2pPartner *partner;    /* which states it has, and when it gets the next ones */
	RpPeerEvents events;
	int control_number; /* in the current round of the link set */
	int poll_number;

	RpPushing pushing;
	P2pPullWant push_want; /* these two are from its last reply to PUSH */
	uint32 push_max_bytes;
	uint32 push_bytes;   /* what the line carries in about a second; 0 = it takes no fragments */
	bool push_was_full;  /* the last PUSH had push_bytes */
	int64 push_after_us; /* replp2p.remote_bandwidth allows no PUSH of the member before this */
} RpPeer;

struct RpPeers
{
	MemoryContext context;
	RpNode *node;
	const RpIdentity *me;
	RpPull *pull;
	char application_name[NAMEDATALEN + 16];
	bool plan_due;
	char evicted_by[NAMEDATALEN]; /* the member that proved our eviction; '' = none */
	int64 due_us;                 /* monotonic; when an exchange or flow control is due */
	bool more;                    /* a peer has more than its reply could hold */
	int64 line_due_us;            /* monotonic; when replp2p.remote_bandwidth allows more */
	RpLinkSet *set;
	RpPeer peers[RP_MAX_MEMBERS];
};

/* Return whether the control link takes a GOSSIP or PUSH now. */
static inline bool
rp_control_is_free(const RpPeer *peer)
{
	return rp_link_is_open(peer->control) && !peer->is_asking;
}

static inline void
rp_control_ask(RpPeer *peer, const void *request, size_t length)
{
	Assert(rp_control_is_free(peer));
	rp_link_queue(peer->control, request, length, rp_connect_timeout_s * INT64CONST(1000));
	peer->is_asking = true;
	peer->asked_us = peer->control->sent_us;
}

#endif /* RP_GOSSIP_PEER_STATE_H */
