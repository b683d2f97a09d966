/*
 * status.c
 *	  The state of feeds in shared memory: how the last rounds on this node have ended.
 *
 * No round depends on it. The view replp2p.feeds and health() show it.
 */
#include "postgres.h"

#include "feeds/status.h"
#include "feeds/wire.h"

const char *
rp_feed_stop_text(P2pFeedReason reason)
{
	if (reason == P2P_FEED_OTHER_GROUP)
		return "the sender is another group than before, or was restored";
	return reason == P2P_FEED_LOST ? "the sender has lost transactions that the receiver has seen"
								   : NULL;
}

/* The entry of a dropped partner is the one that was used least recently. */
RpPartnerStatus *
rp_partner_status_enter(RpNode *node, int64 partner_id)
{
	RpPartnerStatus *entries = node->feeds->partners;
	RpPartnerStatus *entry = entries;

	Assert(LWLockHeldByMeInMode(&node->feeds->lock, LW_EXCLUSIVE));
	for (int i = 0; i < RP_MAX_PARTNERS && entry->id != partner_id; i++)
	{
		if (entries[i].id == partner_id || entries[i].used_at < entry->used_at)
			entry = &entries[i];
	}
	if (entry->id != partner_id)
		*entry = (RpPartnerStatus) {partner_id};
	entry->used_at = GetCurrentTimestamp();
	return entry;
}

RpPartnerStatus
rp_partner_status(RpNode *node, int64 partner_id)
{
	RpPartnerStatus copy = {0};

	LWLockAcquire(&node->feeds->lock, LW_SHARED);
	for (int i = 0; i < RP_MAX_PARTNERS && copy.id == 0; i++)
	{
		if (node->feeds->partners[i].id == partner_id)
			copy = node->feeds->partners[i];
	}
	LWLockRelease(&node->feeds->lock);
	return copy;
}

TimestampTz
rp_feed_condition_note(RpNode *node, int64 partner_id, RpFeedCondition condition, bool holds)
{
	TimestampTz *stored;
	TimestampTz since;

	LWLockAcquire(&node->feeds->lock, LW_EXCLUSIVE);
	stored = &rp_partner_status_enter(node, partner_id)->since[condition];
	since = *stored = !holds ? 0 : *stored != 0 ? *stored : GetCurrentTimestamp();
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
	RpFeedStatus done = {.done_at = now, .tried_at = now};

	LWLockAcquire(&node->feeds->lock, LW_EXCLUSIVE);
	rp_partner_status_enter(node, end->partner_id)->of[end->direction] = done;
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
rp_feed_status_unasked(RpNode *node, const RpPartner *partner, const List *feeds)
{
	RpPartnerStatus *entry;

	LWLockAcquire(&node->feeds->lock, LW_EXCLUSIVE);
	entry = rp_partner_status_enter(node, partner->id);
	for (int i = 0; i < RP_MAX_UNASKED; i++)
		entry->unasked[i] =
			i < list_length(feeds) ? ((RpFeed *) list_nth(feeds, i))->table : InvalidOid;
	LWLockRelease(&node->feeds->lock);
}
