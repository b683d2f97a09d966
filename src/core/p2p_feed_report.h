/*
 * p2p_feed_report.h
 *	  FEEDS: the members of one group tell each other how the rounds with its partners have ended.
 *
 * The request is the kind alone. The reply is the kind, and then any number of reports:
 *
 *	  report	i64 partner, u8 flags, varint tried, varint done
 *				if FAILS:	u8 reason, varint failing, block error
 *				if TABLES:	u32 tables, block unasked
 *				if LARGE:	i64 large_feed, u8 large_rounds
 *
 * Times are ages in milliseconds, so the clocks of the members need not agree. 0 stands for none.
 */
#ifndef P2P_FEED_REPORT_H
#define P2P_FEED_REPORT_H

#include "p2p_feed.h"

#define P2P_FEED_REPORT_MAX_ERROR 511
/* A bit for each table that a request can name, and some more. */
#define P2P_FEED_UNASKED_SIZE 1280
/* About 300 years, so that an age in microseconds cannot overflow. */
#define P2P_FEED_REPORT_MAX_AGE UINT64_C(10000000000000)

/* The last round in one direction with one partner. pg/node/subjects/feed_state.h explains it. */
typedef struct P2pFeedReport
{
	int64_t partner;
	bool receives;
	bool quotes_rows;
	bool is_clear_text;
	uint64_t tried_ms;
	uint64_t done_ms;
	P2pFeedReason reason;
	uint64_t failing_ms;
	P2pBlock error;
	uint32_t tables;
	P2pBlock unasked;
	int64_t large_feed;
	uint8_t large_rounds;
} P2pFeedReport;

void p2p_put_feed_report(P2pWriter *w, const P2pFeedReport *report);
/* Sets r->bad if the report is malformed. Its blocks point into the bytes that were read. */
void p2p_get_feed_report(P2pReader *r, P2pFeedReport *report);

#endif /* P2P_FEED_REPORT_H */
