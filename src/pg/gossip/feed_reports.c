/*
 * feed_reports.c
 *	  Brings the state of feeds from the member that runs a round to all others.
 *
 * A partner can ask any member, and a follower cannot write. So the state is not replicated. In a
 * group with partners, each member asks its peers for all that they know (core/p2p_feed_report.h),
 * and keeps the latest round of each partner and direction. That also reaches spokes, and a member
 * that starts again, and it outlives the member that has run the round.
 *
 * The age of a round is counted from the time of the question. So a report only gets older on its
 * way, and cannot replace a later one when it comes back.
 */
#include "postgres.h"

#include "mb/pg_wchar.h"
#include "utils/timestamp.h"

#include "gossip/feed_reports.h"
#include "gossip/peer_state.h"
#include "node/subjects/feed_state.h"
#include "support/monotonic.h"

/* The time between two questions to a peer grows with the peers, and with the replies. */
#define MIN_REST_US USECS_PER_SEC
#define MAX_REST_US (5 * USECS_PER_SEC)
#define REST_PER_PEER_US (USECS_PER_SEC / 4)
#define REST_PER_BYTE_US 250

#define MAX_REPORTS (RP_PARTNER_ENTRIES * RP_DIRECTIONS)

/* A relay has no definitions. It passes on the reports about any partner. */
void
rp_feed_reports_ask(RpPeers *peers)
{
	int64 now_us = rp_monotonic_us();

	if (pg_atomic_read_u32(&peers->node->has_partners) == 0 && !rp_node_is_relay(peers->node))
		return;
	for (int slot = RP_SELF + 1; slot < RP_MAX_MEMBERS; slot++)
	{
		RpPeer *peer = &peers->peers[slot];

		if (!peer->linked || !peer->heard || !rp_link_is_open(peer->control) ||
			peer->control->session.protocol < P2P_PROTOCOL_FEED_REPORTS || peer->feeds_asked_us != 0)
			continue;
		if (now_us < peer->feeds_due_us)
		{
			peers->due_us = Min(peers->due_us, peer->feeds_due_us);
			continue;
		}
		peer->feeds_asked_us = now_us;
		rp_link_queue(peer->control, &(uint8) {P2P_MSG_FEEDS}, 1,
					  rp_connect_timeout_s * INT64CONST(1000));
	}
}

static uint64
age_of(TimestampTz time, TimestampTz now)
{
	return time == 0 ? 0 : Min((uint64) Max(now - time, 0) / 1000 + 1, P2P_FEED_REPORT_MAX_AGE);
}

static TimestampTz
time_of(uint64 age_ms, TimestampTz asked_at)
{
	return age_ms == 0 ? 0 : asked_at - (int64) age_ms * 1000;
}

static P2pFeedReport
report_make(const RpPartnerStatus *entry, RpDirection direction, TimestampTz now)
{
	const RpFeedStatus *status = &entry->of[direction];
	P2pFeedReport report = {.partner = entry->id,
							.receives = direction == RP_RECEIVE,
							.quotes_rows = status->quotes_rows,
							.is_clear_text = status->is_clear_text,
							.tried_ms = age_of(status->tried_at, now),
							.done_ms = age_of(status->done_at, now),
							.reason = status->reason,
							.failing_ms = age_of(status->failing_since, now),
							.error = {(const uint8 *) status->error, strlen(status->error)}};

	if (direction == RP_RECEIVE)
		return report;
	report.tables = entry->sent.tables;
	report.unasked = (P2pBlock) {entry->sent.unasked, sizeof(entry->sent.unasked)};
	while (report.unasked.length > 0 && report.unasked.bytes[report.unasked.length - 1] == 0)
		report.unasked.length--;
	report.large_feed = entry->sent.large_feed;
	report.large_rounds = entry->sent.large_rounds;
	return report;
}

void
rp_feed_reports_serve(RpNode *node, StringInfo reply)
{
	bool is_relay = rp_node_is_relay(node);
	TimestampTz now;

	appendStringInfoChar(reply, (char) P2P_MSG_FEEDS);
	LWLockAcquire(&node->feeds->lock, LW_SHARED);
	now = GetCurrentTimestamp();
	for (int i = 0; i < MAX_REPORTS; i++)
	{
		const RpPartnerStatus *entry = &node->feeds->partners[i / RP_DIRECTIONS];
		RpDirection direction = i % RP_DIRECTIONS;
		uint8 bytes[sizeof(RpFeedStatus) + sizeof(RpSentStatus) + 64];
		P2pFeedReport report;
		P2pWriter w;

		if (entry->of[direction].tried_at == 0 || !(entry->is_defined || is_relay))
			continue;
		report = report_make(entry, direction, now);
		p2p_writer_init(&w, bytes, sizeof(bytes));
		p2p_put_feed_report(&w, &report);
		Assert(!w.overflow);
		appendBinaryStringInfo(reply, (const char *) bytes, (int) w.length);
	}
	LWLockRelease(&node->feeds->lock);
}

static void
sent_take(RpSentStatus *sent, const P2pFeedReport *report)
{
	*sent = (RpSentStatus) {.tables = report->tables,
							.large_feed = report->large_feed,
							.large_rounds = report->large_rounds};
	if (report->unasked.length > 0)
		memcpy(sent->unasked, report->unasked.bytes, report->unasked.length);
}

static void
report_merge(RpPartnerStatus *entry, const P2pFeedReport *report, TimestampTz asked_at)
{
	RpFeedStatus *status = &entry->of[report->receives ? RP_RECEIVE : RP_SEND];
	TimestampTz tried_at = time_of(report->tried_ms, asked_at);
	TimestampTz done_at = Max(status->done_at, time_of(report->done_ms, asked_at));
	const char *error = (const char *) report->error.bytes;

	if (tried_at > status->tried_at)
	{
		*status = (RpFeedStatus) {.tried_at = tried_at,
								  .reason = report->reason,
								  .failing_since = time_of(report->failing_ms, asked_at),
								  .quotes_rows = report->quotes_rows,
								  .is_clear_text = report->is_clear_text};
		if (report->error.length > 0 && pg_verifymbstr(error, (int) report->error.length, true))
			memcpy(status->error, error, report->error.length);
		if (!report->receives && report->tables != 0)
			sent_take(&entry->sent, report);
	}
	/* the member of the latest round may not have known the last complete one */
	status->done_at = done_at;
	if (status->reason != P2P_FEED_FINE)
		status->failing_since = Max(status->failing_since, done_at);
}

static int64
rest_us(const RpPeers *peers, int length)
{
	int64 rest = 0;

	if (length == 1 && rp_node_is_relay(peers->node))
		return MAX_REST_US;
	for (int slot = RP_SELF + 1; slot < RP_MAX_MEMBERS; slot++)
		rest += peers->peers[slot].heard ? Max(REST_PER_PEER_US, (int64) length * REST_PER_BYTE_US)
										 : 0;
	return Min(Max(rest, MIN_REST_US), MAX_REST_US);
}

bool
rp_feed_reports_hear(RpPeers *peers, int slot)
{
	RpNode *node = peers->node;
	RpPeer *peer = &peers->peers[slot];
	const StringInfoData *reply = &peer->control->reply;
	bool is_relay = rp_node_is_relay(node);
	TimestampTz asked_at = GetCurrentTimestamp();
	P2pReader r;

	asked_at -= rp_monotonic_us() - peer->feeds_asked_us;
	p2p_reader_init(&r, reply->data + 1, reply->len - 1);
	if (peer->feeds_asked_us == 0)
		p2p_reader_fail(&r);
	LWLockAcquire(&node->feeds->lock, LW_EXCLUSIVE);
	for (int i = 0; i < MAX_REPORTS && !r.bad && p2p_reader_left(&r) > 0; i++)
	{
		RpPartnerStatus *entry;
		P2pFeedReport report;

		p2p_get_feed_report(&r, &report);
		if (r.bad)
			break;
		entry = (is_relay ? rp_partner_status_enter : rp_partner_status_find)(node, report.partner);
		if (entry != NULL)
			report_merge(entry, &report, asked_at);
	}
	LWLockRelease(&node->feeds->lock);
	peer->feeds_asked_us = 0;
	peer->feeds_due_us = rp_monotonic_us() + rest_us(peers, reply->len);
	if (!r.bad && p2p_reader_left(&r) == 0)
		return true;
	rp_link_fail(peer->control, "malformed answer to FEEDS");
	return false;
}
