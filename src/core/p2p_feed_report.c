/*
 * p2p_feed_report.c
 *	  Encodes and decodes the reports of the message FEEDS.
 */
#include "p2p_feed_report.h"

/* ONLY APPEND. */
enum
{
	FLAG_RECEIVES = 1,
	FLAG_QUOTES_ROWS = 2,
	FLAG_CLEAR_TEXT = 4,
	FLAG_FAILS = 8,
	FLAG_TABLES = 16,
	FLAG_LARGE = 32
};

static uint8_t
flags_of(const P2pFeedReport *report)
{
	return (uint8_t) ((report->receives ? FLAG_RECEIVES : 0) |
					  (report->quotes_rows ? FLAG_QUOTES_ROWS : 0) |
					  (report->is_clear_text ? FLAG_CLEAR_TEXT : 0) |
					  (report->reason != P2P_FEED_FINE ? FLAG_FAILS : 0) |
					  (report->tables != 0 ? FLAG_TABLES : 0) |
					  (report->large_rounds > 0 ? FLAG_LARGE : 0));
}

void
p2p_put_feed_report(P2pWriter *w, const P2pFeedReport *report)
{
	uint8_t flags = flags_of(report);

	p2p_put_i64(w, report->partner);
	p2p_put_u8(w, flags);
	p2p_put_varint(w, report->tried_ms);
	p2p_put_varint(w, report->done_ms);
	if (flags & FLAG_FAILS)
	{
		p2p_put_u8(w, (uint8_t) report->reason);
		p2p_put_varint(w, report->failing_ms);
		p2p_put_block(w, report->error.bytes, report->error.length);
	}
	if (flags & FLAG_TABLES)
	{
		p2p_put_u32(w, report->tables);
		p2p_put_block(w, report->unasked.bytes, report->unasked.length);
	}
	if (flags & FLAG_LARGE)
	{
		p2p_put_i64(w, report->large_feed);
		p2p_put_u8(w, report->large_rounds);
	}
}

static uint64_t
age_get(P2pReader *r)
{
	uint64_t age = p2p_get_varint(r);

	if (age > P2P_FEED_REPORT_MAX_AGE)
		p2p_reader_fail(r);
	return age;
}

void
p2p_get_feed_report(P2pReader *r, P2pFeedReport *report)
{
	uint8_t reason = P2P_FEED_FINE;
	uint8_t flags;

	*report = (P2pFeedReport) {.partner = p2p_get_i64(r)};
	flags = p2p_get_u8(r);
	report->receives = (flags & FLAG_RECEIVES) != 0;
	report->quotes_rows = (flags & FLAG_QUOTES_ROWS) != 0;
	report->is_clear_text = (flags & FLAG_CLEAR_TEXT) != 0;
	report->tried_ms = age_get(r);
	report->done_ms = age_get(r);
	if (flags & FLAG_FAILS)
	{
		reason = p2p_get_u8(r);
		report->failing_ms = age_get(r);
		report->error.bytes = p2p_get_block(r, P2P_FEED_REPORT_MAX_ERROR, &report->error.length);
	}
	if (flags & FLAG_TABLES)
	{
		report->tables = p2p_get_u32(r);
		report->unasked.bytes = p2p_get_block(r, P2P_FEED_UNASKED_SIZE, &report->unasked.length);
	}
	if (flags & FLAG_LARGE)
	{
		report->large_feed = p2p_get_i64(r);
		report->large_rounds = p2p_get_u8(r);
	}
	report->reason = reason < P2P_FEED_REASONS ? (P2pFeedReason) reason : P2P_FEED_FINE;
	if (report->partner == 0 || report->tried_ms == 0 || flags != flags_of(report))
		p2p_reader_fail(r);
}
