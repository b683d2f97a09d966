/*
 * request.c
 *	  The receiver's request for a round.
 *
 * A request follows from the stored state, and changes nothing. So it can be lost, and the backend
 * of a partner can make it. A table without a digest asks the sender to describe it, after which it
 * is compared. That is how a new table begins, and one whose definition has changed here.
 *
 * If the table cannot take the sender's description, the request declines it. The sender then sends
 * nothing for it until its definition changes. The other tables go on.
 *
 * The tables with the oldest comparisons come first, because the sender answers in that order.
 */
#include "postgres.h"

#include "utils/lsyscache.h"
#include "utils/snapmgr.h"
#include "utils/timestamp.h"

#include "feeds/comparison.h"
#include "feeds/feed_node.h"
#include "feeds/locks.h"
#include "feeds/request.h"
#include "support/settings.h"

#define STORE_AFTER_US USECS_PER_MINUTE
/* After so many intervals, a waiting key is asked for only in one of so many rounds. */
#define WAITING_ROUNDS 5

/* A table of the request. */
typedef struct Wanted
{
	P2pFeedAsk ask;
	const RpReceivedTable *state; /* NULL unless its rows flow */
	RpOutline outline;
} Wanted;

typedef struct Requesting
{
	const RpPartner *partner;
	const RpReceiverState *state;
	List *waiting; /* RpWaitingKey *, by their tables */
	uint32 budget;
	bool is_held_up;
	bool is_due;
	bool is_urgent;
} Requesting;

static int
key_table_compare(const RpWaitingKey *key, P2pBlock schema, P2pBlock name)
{
	int order = rp_blocks_compare(key->schema, schema);

	return order != 0 ? order : rp_blocks_compare(key->name, name);
}

static int
waiting_compare(const ListCell *a, const ListCell *b)
{
	const RpWaitingKey *second = lfirst(b);

	return key_table_compare(lfirst(a), second->schema, second->name);
}

static P2pBlock
waiting_keys(const List *waiting, const P2pFeedAsk *ask)
{
	StringInfo keys = NULL;
	int at = 0;

	for (int end = list_length(waiting); at < end;)
	{
		int middle = at + (end - at) / 2;

		if (key_table_compare(list_nth(waiting, middle), ask->schema, ask->table) < 0)
			at = middle + 1;
		else
			end = middle;
	}
	for (; at < list_length(waiting); at++)
	{
		const RpWaitingKey *key = list_nth(waiting, at);

		if (key_table_compare(key, ask->schema, ask->table) != 0)
			break;
		keys = keys != NULL ? keys : makeStringInfo();
		RP_WIRE_PUT(keys, p2p_put_feed_key, &key->key);
	}
	return keys != NULL ? rp_block_of(keys) : (P2pBlock) {NULL, 0};
}

/* A sender of release 0.2.0 needs a byte for each described column. */
static void
table_decline(const RpReceivedTable *state, P2pFeedAsk *ask)
{
	StringInfo ignored = makeStringInfo();

	for (P2pReader r = rp_block_reader(state->columns); rp_wire_continues(&r);)
	{
		p2p_get_feed_column(&r, &(P2pFeedColumn) {0});
		appendStringInfoChar(ignored, P2P_USE_DECLINED);
	}
	memcpy(ask->digest, state->digest, sizeof(ask->digest));
	ask->ignored = rp_block_of(ignored);
}

/* Fill in an ask that has its names, but not its piece. */
static void
table_ask(Requesting *requesting, const RpFeed *feed, Wanted *wanted)
{
	P2pFeedAsk *ask = &wanted->ask;
	const RpReceivedTable *state =
		rp_received_table_find(requesting->state->tables, ask->schema, ask->table);
	RpOwnDigest own;

	requesting->is_due |= state == NULL;
	if (state == NULL || state->columns.length == 0)
		return;
	if ((requesting->is_held_up || state->phase == RP_PHASE_NOT_SENT) &&
		rp_feed_table_is_locked(feed))
		wanted->outline = (RpOutline) {.fault = ERRCODE_LOCK_NOT_AVAILABLE};
	else
		wanted->outline = rp_outline(requesting->partner, feed, state->columns);
	if (state->phase == RP_PHASE_NOT_SENT && wanted->outline.fault != 0)
	{
		table_decline(state, ask);
		return;
	}
	if (state->phase == RP_PHASE_NOT_SENT || wanted->outline.fault != 0)
	{
		requesting->is_due = true;
		return;
	}
	own = rp_own_digest(&wanted->outline);
	requesting->is_due |= memcmp(&own, &state->own, sizeof(own)) != 0;
	if (!rp_own_digests_agree(&own, &state->own))
		return;
	memcpy(ask->digest, state->digest, sizeof(ask->digest));
	ask->ignored = wanted->outline.ignored;
	ask->waiting = waiting_keys(requesting->waiting, ask);
	wanted->state = state;
}

static int
turns_compare(const ListCell *a, const ListCell *b)
{
	return rp_feed_comparisons_order(((Wanted *) lfirst(a))->state, ((Wanted *) lfirst(b))->state);
}

/* Add the pieces to the asks of the compared tables, while there is room. */
static void
pieces_ask(const List *compared, uint32 budget)
{
	Snapshot snapshot = RegisterSnapshot(GetLatestSnapshot());
	RpLockRoom locks = rp_lock_room_of_pieces();
	RpKeyRoom keys = rp_key_room(budget);
	const ListCell *cell;

	foreach(cell, compared)
	{
		Wanted *wanted = lfirst(cell);
		RpFeedTable *table = NULL;

		if (!rp_key_room_is_left(&keys) || !rp_lock_room_take(&locks, &wanted->outline))
			break;
		if (rp_feed_comparison_step(wanted->state) == P2P_STEP_CHECK)
		{
			if ((table = rp_outline_open(&wanted->outline)) == NULL)
				continue;
			table->snapshot = snapshot;
		}
		rp_feed_comparison_ask(wanted->state, table, &keys, &wanted->ask);
		if (table != NULL)
			rp_feed_table_close(table);
	}
	UnregisterSnapshot(snapshot);
}

static P2pBlock
tables_ask(Requesting *requesting)
{
	StringInfo asks = makeStringInfo();
	List *compared = NIL;
	List *others = NIL;
	const ListCell *cell;

	foreach(cell, requesting->partner->feeds[RP_RECEIVE])
	{
		const RpFeed *feed = lfirst(cell);
		const char *name = get_rel_name(feed->table);
		const char *schema = get_namespace_name(get_rel_namespace(feed->table));
		Wanted *wanted;

		if (name == NULL || schema == NULL)
			continue;
		wanted = palloc_object(Wanted);
		*wanted = (Wanted) {{rp_wire_text(schema), rp_wire_text(name)}};
		table_ask(requesting, feed, wanted);
		if (wanted->state != NULL && rp_is_compared(wanted->state))
			compared = lappend(compared, wanted);
		else
			others = lappend(others, wanted);
	}
	list_sort(compared, turns_compare);
	pieces_ask(compared, requesting->budget);
	requesting->is_urgent = compared != NIL;
	others = list_concat(compared, others);
	foreach(cell, others)
		RP_WIRE_PUT(asks, p2p_put_feed_ask, &((Wanted *) lfirst(cell))->ask);
	requesting->is_due |= list_length(others) != list_length(requesting->state->tables);
	return rp_block_of(asks);
}

P2pFeedMessage
rp_feed_request(RpNode *node, const char *name, uint32 budget, RpTicket *ticket)
{
	const RpFeedDefinitions *definitions = rp_feed_definitions();
	const RpPartner *partner = rp_partner_required(definitions, name);
	TimestampTz now = GetCurrentTimestamp();
	P2pFeedMessage request = {P2P_FEED_REQUEST, .budget = budget};
	Requesting requesting = {partner, .budget = budget,
							 .is_held_up = rp_rounds_are_held_up(partner, RP_RECEIVE)};
	const RpReceiverState *state;

	rp_feed_node_required(node, definitions);
	requesting.state = state = rp_feed_state_read(partner->id);
	if (state->stopped == P2P_FEED_LOST)
		return rp_wire_refusal(P2P_FEED_LOST, "");
	rp_outlines_begin(definitions);
	requesting.waiting =
		rp_waiting_sample(partner->id,
						  ticket->count % WAITING_ROUNDS == 0
							  ? DT_NOBEGIN
							  : now - WAITING_ROUNDS * INT64CONST(1000) * rp_feed_interval_ms,
						  budget / 4);
	list_sort(requesting.waiting, waiting_compare);
	request.position = state->position;
	request.tables = tables_ask(&requesting);
	request.is_urgent = requesting.is_urgent;

	*ticket =
		(RpTicket) {.end = rp_feed_end(partner, RP_RECEIVE),
					.round = state->round,
					.is_old = state->stored_at < now - STORE_AFTER_US && request.tables.length > 0,
					.is_due =
						requesting.is_due || request.is_urgent || state->stopped != P2P_FEED_FINE,
					.count = ticket->count + 1};
	rp_digest_add(ticket->position, state->position.bytes, state->position.length);
	return request;
}

bool
rp_feed_reply_is_news(const RpTicket *ticket, const P2pFeedMessage *reply)
{
	uint8 position[P2P_FEED_DIGEST_SIZE] = {0};

	if (reply->kind == P2P_FEED_REFUSAL)
		return rp_feed_stop_text(reply->reason) != NULL;
	rp_digest_add(position, reply->position.bytes, reply->position.length);
	return !reply->is_empty || ticket->is_due ||
		   (ticket->is_old && memcmp(position, ticket->position, sizeof(position)) != 0);
}
