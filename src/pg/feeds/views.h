/*
 * views.h
 *	  The state of each feed, for the view feeds and for health().
 */
#ifndef RP_FEEDS_VIEWS_H
#define RP_FEEDS_VIEWS_H

#include "postgres.h"

#include "datatype/timestamp.h"

#include "feeds/definitions.h"
#include "node/shmem.h"

/* The first one that applies counts. */
typedef enum RpFeedState
{
	RP_FEED_IS_STOPPED,
	RP_FEED_IS_BROKEN,
	RP_FEED_IS_FAILING,
	RP_FEED_IS_LATE,
	RP_FEED_IS_NOT_SENT,
	RP_FEED_IS_COMPARING,
	RP_FEED_IS_ELSEWHERE,
	RP_FEED_IS_NOT_RECEIVED,
	RP_FEED_IS_STARTING,
	RP_FEED_IS_CURRENT
} RpFeedState;

/* A row of the view feeds. */
typedef struct RpFeedRow
{
	const RpPartner *partner;
	const RpFeed *feed;
	const char *table_name;
	RpFeedState state;
	TimestampTz since;     /* when it became failing, late, not sent or not received; else 0 */
	TimestampTz done_at;   /* of the last round; if none is known, `since`, or 0 */
	List *missing_columns; /* char * */
	const char *error;     /* empty if there is none */
	TimestampTz failing_since;
	bool runs_here;     /* the rounds need the worker of this node */
	bool is_clear_text; /* although no dsn has asked for that */
	bool has_large_row; /* which is not sent */
} RpFeedRow;

/*
 * Return all feeds (RpFeedRow *), ordered by partner and direction. This also notes since when
 * rounds are expected, so the health worker must call it regularly.
 */
List *rp_feed_rows(void);
/* Return after how long a problem of a feed counts as lasting. */
int64 rp_feed_late_after_us(void);
/* Return the node of this database if its tables can be read, or NULL. */
RpNode *rp_feed_readable_node(void);

#endif /* RP_FEEDS_VIEWS_H */
