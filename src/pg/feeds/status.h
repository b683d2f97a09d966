/*
 * status.h
 *	  The state of feeds in shared memory: how the last rounds on this node have ended.
 */
#ifndef RP_FEEDS_STATUS_H
#define RP_FEEDS_STATUS_H

#include "postgres.h"

#include "storage/dsm.h"

#include "p2p_feed.h"

#include "feeds/definitions.h"
#include "node/shmem.h"

#define RP_MAX_UNASKED 16

/* One direction of one partner. */
typedef struct RpFeedStatus
{
	TimestampTz done_at;       /* when the last complete round ended; 0 = none on this node */
	TimestampTz tried_at;      /* when the last round ended, in whatever way */
	P2pFeedReason reason;      /* of the last round */
	TimestampTz failing_since; /* 0 if that was FINE */
	bool quotes_rows;
	char error[RP_ERROR_TEXT_SIZE];
} RpFeedStatus;

/* What is a problem only if it lasts. The first two are the directions. */
typedef enum RpFeedCondition
{
	RP_SENDS_HERE = RP_SEND,
	RP_RECEIVES_HERE = RP_RECEIVE,
	RP_TABLE_IS_NOT_SENT,
	RP_FEED_CONDITIONS
} RpFeedCondition;

typedef struct RpPartnerStatus
{
	int64 id; /* of the RpPartner; 0 = free */
	TimestampTz used_at;
	RpFeedStatus of[RP_DIRECTIONS];
	TimestampTz since[RP_FEED_CONDITIONS]; /* 0 = it did not hold at the last look */
	Oid unasked[RP_MAX_UNASKED]; /* the first sent tables that the partner does not receive */
	dsm_handle delivery;         /* that waits for the worker (inbox.c) */
} RpPartnerStatus;

/* Writers: the feed worker, the backends of partners, and the readers of the view feeds. */
typedef struct RpFeeds
{
	LWLock lock;
	ConditionVariable delivered_cv; /* the worker has finished a delivery */
	RpPartnerStatus partners[RP_MAX_PARTNERS];
} RpFeeds;

/* Return the entry of a partner, or a new one. The caller has locked RpFeeds for writing. */
RpPartnerStatus *rp_partner_status_enter(RpNode *node, int64 partner_id);
/* Return a copy of the entry of a partner, or zeros. */
RpPartnerStatus rp_partner_status(RpNode *node, int64 partner_id);

/* Note whether a condition holds now, and return since when it has; or 0. */
TimestampTz rp_feed_condition_note(RpNode *node, int64 partner_id, RpFeedCondition condition,
								   bool holds);

/* Who a note is about. */
typedef struct RpFeedEnd
{
	char partner[NAMEDATALEN];
	int64 partner_id;
	RpDirection direction;
} RpFeedEnd;

RpFeedEnd rp_feed_end(const RpPartner *partner, RpDirection direction);

/* Note how a round has ended. A new problem is also written to the server's log. */
void rp_feed_status_done(RpNode *node, const RpFeedEnd *end);
void rp_feed_status_error(RpNode *node, const RpFeedEnd *end, const ErrorData *error);
void rp_feed_status_refused(RpNode *node, const RpFeedEnd *end, const P2pFeedMessage *refusal,
							bool by_partner);
/* Note the sent tables (RpFeed *) that the last request has not named. */
void rp_feed_status_unasked(RpNode *node, const RpPartner *partner, const List *feeds);

/* Return why a feed has stopped, for OTHER_GROUP and LOST; NULL for the other reasons. */
const char *rp_feed_stop_text(P2pFeedReason reason);

#endif /* RP_FEEDS_STATUS_H */
