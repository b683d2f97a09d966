/*
 * status.h
 *	  Notes how rounds have ended, and reads these notes (node/subjects/feed_state.h).
 */
#ifndef RP_FEEDS_STATUS_H
#define RP_FEEDS_STATUS_H

#include "postgres.h"

#include "feeds/definitions.h"
#include "node/subjects/feed_state.h"

/* Let gossip exchange the state of these partners (RpPartner *), and of no others. */
void rp_partner_statuses_define(RpNode *node, const List *partners);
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
	bool is_clear_text; /* as in RpFeedStatus */
} RpFeedEnd;

RpFeedEnd rp_feed_end(const RpPartner *partner, RpDirection direction);

/* Note how a round has ended. A new problem is also written to the server's log. */
void rp_feed_status_done(RpNode *node, const RpFeedEnd *end);
void rp_feed_status_error(RpNode *node, const RpFeedEnd *end, const ErrorData *error);
void rp_feed_status_refused(RpNode *node, const RpFeedEnd *end, const P2pFeedMessage *refusal,
							bool by_partner);
/* Note the sent tables (RpFeed *) that the last request has not named. */
void rp_feed_status_unasked(RpNode *node, const RpPartner *partner, const List *feeds);
/* Note that a row of a sent table is too large. */
void rp_feed_status_large_row(RpNode *node, const RpPartner *partner, const RpFeed *feed);
/* On the feed node: note why it can run no round, or NULL. */
void rp_feed_status_obstacle(RpNode *node, const char *obstacle);

/* The feeds to a partner, in an order that is the same on all members. */
typedef struct RpSentTables
{
	int64 *ids;
	int count;
	uint32 hash; /* not 0 */
} RpSentTables;

RpSentTables rp_sent_tables(const RpPartner *partner);
/* Return whether the partner has not asked for a table. `sent` must be about these tables. */
bool rp_sent_table_is_unasked(const RpSentTables *tables, const RpSentStatus *sent,
							  const RpFeed *feed);

/* Return why a feed has stopped, for OTHER_GROUP and LOST; NULL for the other reasons. */
const char *rp_feed_stop_text(P2pFeedReason reason);

#endif /* RP_FEEDS_STATUS_H */
