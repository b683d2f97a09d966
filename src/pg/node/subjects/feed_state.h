/*
 * feed_state.h
 *	  The state of feeds in shared memory: how the last rounds with each partner have ended.
 *
 * A round notes that on the member where it runs (feeds/status.c). Gossip brings the notes to the
 * other members (gossip/feed_reports.c).
 */
#ifndef RP_NODE_FEED_STATE_H
#define RP_NODE_FEED_STATE_H

#include "postgres.h"

#include "storage/dsm.h"

#include "p2p_feed_report.h"

#include "node/shmem.h"

#define RP_MAX_PARTNERS 256
/* A round can begin with a new partner before the worker has noticed that another one is gone. */
#define RP_PARTNER_ENTRIES (RP_MAX_PARTNERS + 8)
/* In place of the id of a partner, which is odd: why the feed node can run no round at all. */
#define RP_FEED_NODE_ID 2

typedef enum RpDirection
{
	RP_SEND,
	RP_RECEIVE,
	RP_DIRECTIONS
} RpDirection;

/* One direction of one partner. */
typedef struct RpFeedStatus
{
	TimestampTz done_at;       /* when the last complete round ended; 0 = none is known */
	TimestampTz tried_at;      /* when the last round ended, in whatever way */
	P2pFeedReason reason;      /* of the last round */
	TimestampTz failing_since; /* 0 if that was FINE */
	bool quotes_rows;
	bool is_clear_text; /* although no dsn has asked for that */
	char error[RP_ERROR_TEXT_SIZE];
} RpFeedStatus;

/* What the last rounds have shown about the tables that are sent to a partner. */
typedef struct RpSentStatus
{
	uint32 tables; /* hash of the ids of their feeds; 0 = nothing is known */
	/* A bit for each feed that the request has not named, in the order of the ids. */
	uint8 unasked[P2P_FEED_UNASKED_SIZE];
	int64 large_feed;   /* id of a feed that has met a row which is too large */
	uint8 large_rounds; /* for so many more rounds, that row counts as still there */
} RpSentStatus;

/* What is a problem only if it lasts. The first two are the directions. */
typedef enum RpFeedCondition
{
	RP_EXPECTS_TO_SEND = RP_SEND,
	RP_EXPECTS_TO_RECEIVE = RP_RECEIVE,
	RP_TABLE_IS_NOT_SENT,
	RP_TABLE_IS_NOT_RECEIVED,
	RP_FEED_CONDITIONS
} RpFeedCondition;

typedef struct RpPartnerStatus
{
	int64 id; /* of the RpPartner; 0 = free */
	TimestampTz used_at;
	bool is_defined; /* the feed worker has seen the partner in the definitions */
	RpFeedStatus of[RP_DIRECTIONS];
	RpSentStatus sent;
	/* The other fields concern only this node. */
	TimestampTz since[RP_FEED_CONDITIONS];     /* 0 = it did not hold at the last look */
	TimestampTz absent_at[RP_FEED_CONDITIONS]; /* the last look at which it did not hold */
	dsm_handle delivery;                       /* that waits for the worker (feeds/inbox.c) */
} RpPartnerStatus;

/* Writers: gossip, the feed worker, the backends of partners, and the readers of the view feeds. */
typedef struct RpFeeds
{
	LWLock lock;
	ConditionVariable delivered_cv; /* the worker has finished a delivery */
	RpPartnerStatus partners[RP_PARTNER_ENTRIES];
} RpFeeds;

/* Return the entry of a partner, or NULL. The caller has locked RpFeeds. */
RpPartnerStatus *rp_partner_status_find(RpNode *node, int64 partner_id);
/* Return the entry of a partner, or a new one. The caller has locked RpFeeds for writing. */
RpPartnerStatus *rp_partner_status_enter(RpNode *node, int64 partner_id);

#endif /* RP_NODE_FEED_STATE_H */
