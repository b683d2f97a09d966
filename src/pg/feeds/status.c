/*
 * status.c
 *	  Notes how rounds have ended, and reads these notes (node/subjects/feed_state.h).
 *
 * No round depends on them. The view replp2p.feeds and health() show them.
 */
#include "postgres.h"

#include "common/hashfn.h"
#include "utils/syscache.h"

#include "feeds/status.h"
#include "feeds/wire.h"

/* A receiver asks for a waiting key in one of five rounds (request.c). */
#define LARGE_ROW_ROUNDS 20

const char *
rp_feed_stop_text(P2pFeedReason reason)
{
	if (reason == P2P_FEED_OTHER_GROUP)
		return "the sender is another group than before, or was restored";
	return reason == P2P_FEED_LOST ? "the sender has lost transactions that the receiver has seen"
								   : NULL;
}

void
rp_partner_statuses_define(RpNode *node, const List *partners)
{
	const ListCell *cell;

	LWLockAcquire(&node->feeds->lock, LW_EXCLUSIVE);
	for (int i = 0; i < RP_PARTNER_ENTRIES; i++)
		node->feeds->partners[i].is_defined = false;
	/* first those that have an entry, so that no new one replaces them */
	foreach(cell, partners)
	{
		RpPartnerStatus *entry = rp_partner_status_find(node, ((RpPartner *) lfirst(cell))->id);

		if (entry != NULL)
			entry->is_defined = true;
	}
	rp_partner_status_enter(node, RP_FEED_NODE_ID)->is_defined = partners != NIL;
	foreach(cell, partners)
		rp_partner_status_enter(node, ((RpPartner *) lfirst(cell))->id)->is_defined = true;
	LWLockRelease(&node->feeds->lock);
}

RpPartnerStatus
rp_partner_status(RpNode *node, int64 partner_id)
{
	const RpPartnerStatus *entry;
	RpPartnerStatus copy = {0};

	LWLockAcquire(&node->feeds->lock, LW_SHARED);
	if ((entry = rp_partner_status_find(node, partner_id)) != NULL)
		copy = *entry;
	LWLockRelease(&node->feeds->lock);
	return copy;
}

TimestampTz
rp_feed_condition_note(RpNode *node, int64 partner_id, RpFeedCondition condition, bool holds)
{
	TimestampTz now = GetCurrentTimestamp();
	RpPartnerStatus *entry;
	TimestampTz since;

	LWLockAcquire(&node->feeds->lock, LW_EXCLUSIVE);
	entry = rp_partner_status_enter(node, partner_id);
	since = !holds ? 0 : entry->since[condition] != 0 ? entry->since[condition] : now;
	entry->since[condition] = since;
	if (!holds)
		entry->absent_at[condition] = now;
	LWLockRelease(&node->feeds->lock);
	return since;
}

RpFeedEnd
rp_feed_end(const RpPartner *partner, RpDirection direction)
{
	RpFeedEnd end = {.partner_id = partner->id, .direction = direction};

	strlcpy(end.partner, partner->name, sizeof(end.partner));
	return end;
}

void
rp_feed_status_done(RpNode *node, const RpFeedEnd *end)
{
	TimestampTz now = GetCurrentTimestamp();
	RpFeedStatus done = {.done_at = now, .tried_at = now, .is_clear_text = end->is_clear_text};
	RpPartnerStatus *entry;

	LWLockAcquire(&node->feeds->lock, LW_EXCLUSIVE);
	entry = rp_partner_status_enter(node, end->partner_id);
	entry->of[end->direction] = done;
	if (end->direction == RP_SEND && entry->sent.large_rounds > 0)
		entry->sent.large_rounds--;
	LWLockRelease(&node->feeds->lock);
}

/* Store a problem, and return whether it should be logged. That is so once for each reason. */
static bool
problem_store(RpNode *node, const RpFeedEnd *end, P2pFeedReason reason, const char *text,
			  bool quotes_rows)
{
	RpFeedStatus *status;
	bool is_new;

	LWLockAcquire(&node->feeds->lock, LW_EXCLUSIVE);
	status = &rp_partner_status_enter(node, end->partner_id)->of[end->direction];
	is_new = reason > status->reason || (reason == P2P_FEED_FAILED && status->error[0] == '\0');
	if (status->reason == P2P_FEED_FINE)
		status->failing_since = GetCurrentTimestamp();
	status->tried_at = GetCurrentTimestamp();
	status->reason = reason;
	status->quotes_rows = quotes_rows;
	status->is_clear_text = end->is_clear_text;
	rp_text_store(status->error, sizeof(status->error), text);
	LWLockRelease(&node->feeds->lock);
	return is_new && reason != P2P_FEED_ELSEWHERE;
}

static const char *
feed_name(const RpFeedEnd *end)
{
	return psprintf("feed %s partner \"%s\"", end->direction == RP_SEND ? "to" : "from",
					end->partner);
}

void
rp_feed_status_error(RpNode *node, const RpFeedEnd *end, const ErrorData *error)
{
	P2pFeedReason reason =
		error->sqlerrcode == RP_FEED_ELSEWHERE ? P2P_FEED_ELSEWHERE : P2P_FEED_FAILED;
	/* the outermost context names the table */
	const char *context = error->context != NULL ? strstr(error->context, "received table") : NULL;
	const char *text =
		psprintf("%s%s%s%s%s", context != NULL ? context : "", context != NULL ? ": " : "",
				 error->message, error->hint != NULL ? ". " : "",
				 error->hint != NULL ? error->hint : "");

	if (problem_store(node, end, reason, text, rp_error_quotes_rows(error->sqlerrcode)))
		ereport(LOG_SERVER_ONLY, errcode(error->sqlerrcode),
				errmsg("%s has failed: %s", feed_name(end), text),
				error->detail != NULL ? errdetail_internal("%s", error->detail) : 0);
}

void
rp_feed_status_refused(RpNode *node, const RpFeedEnd *end, const P2pFeedMessage *refusal,
					   bool by_partner)
{
	const char *text = rp_feed_stop_text(refusal->reason);

	if (text == NULL)
	{
		const char *sent = (const char *) refusal->text.bytes;
		P2pBlock plain = rp_wire_refusal(refusal->reason,
										 pnstrdup(sent != NULL ? sent : "", refusal->text.length))
							 .text;

		text = psprintf("%s%s", by_partner ? "the partner says: " : "", (const char *) plain.bytes);
	}
	if (problem_store(node, end, refusal->reason, text, false))
		ereport(LOG_SERVER_ONLY, errmsg("%s has failed: %s", feed_name(end), text));
}

void
rp_feed_status_obstacle(RpNode *node, const char *obstacle)
{
	RpFeedEnd end = {.partner_id = RP_FEED_NODE_ID, .direction = RP_RECEIVE};

	if (obstacle != NULL)
		(void) problem_store(node, &end, P2P_FEED_ELSEWHERE, obstacle, false);
	else
		rp_feed_status_done(node, &end);
}

void
rp_feed_status_large_row(RpNode *node, const RpPartner *partner, const RpFeed *feed)
{
	RpSentStatus *sent;

	LWLockAcquire(&node->feeds->lock, LW_EXCLUSIVE);
	sent = &rp_partner_status_enter(node, partner->id)->sent;
	sent->large_feed = feed->id;
	sent->large_rounds = LARGE_ROW_ROUNDS;
	LWLockRelease(&node->feeds->lock);
}

static int
ids_compare(const void *a, const void *b)
{
	return (*(const int64 *) a > *(const int64 *) b) - (*(const int64 *) a < *(const int64 *) b);
}

/* The definitions that a process has cached can still have a table that was dropped. */
RpSentTables
rp_sent_tables(const RpPartner *partner)
{
	RpSentTables tables = {palloc_array(int64, list_length(partner->feeds[RP_SEND]) + 1)};
	const ListCell *cell;

	foreach(cell, partner->feeds[RP_SEND])
	{
		const RpFeed *feed = lfirst(cell);

		if (!SearchSysCacheExists1(RELOID, ObjectIdGetDatum(feed->table)))
			continue;
		tables.ids[tables.count++] = feed->id;
		tables.hash += murmurhash32((uint32) (feed->id >> 1));
	}
	qsort(tables.ids, tables.count, sizeof(int64), ids_compare);
	tables.hash |= 1;
	return tables;
}

/* Return the number of the bit of a feed, or -1. The last bit stands for all further feeds. */
static int
bit_of(const RpSentTables *tables, const RpFeed *feed)
{
	const int64 *found = bsearch(&feed->id, tables->ids, tables->count, sizeof(int64), ids_compare);

	return found != NULL ? (int) Min(found - tables->ids, P2P_FEED_UNASKED_SIZE * 8 - 1) : -1;
}

bool
rp_sent_table_is_unasked(const RpSentTables *tables, const RpSentStatus *sent, const RpFeed *feed)
{
	int bit = bit_of(tables, feed);

	Assert(tables->hash == sent->tables);
	return bit >= 0 && (sent->unasked[bit / 8] & 1 << bit % 8) != 0;
}

void
rp_feed_status_unasked(RpNode *node, const RpPartner *partner, const List *feeds)
{
	RpSentTables tables = rp_sent_tables(partner);
	uint8 unasked[P2P_FEED_UNASKED_SIZE] = {0};
	RpSentStatus *sent;
	const ListCell *cell;

	foreach(cell, feeds)
	{
		int bit = bit_of(&tables, lfirst(cell));

		if (bit >= 0)
			unasked[bit / 8] |= 1 << bit % 8;
	}
	LWLockAcquire(&node->feeds->lock, LW_EXCLUSIVE);
	sent = &rp_partner_status_enter(node, partner->id)->sent;
	sent->tables = tables.hash;
	memcpy(sent->unasked, unasked, sizeof(unasked));
	LWLockRelease(&node->feeds->lock);
}
