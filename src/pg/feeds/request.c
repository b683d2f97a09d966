/*
 * request.c
 *	  The receiver's request for a round.
 *
 * A request follows from the stored state, and changes nothing. So it can be lost, and the backend
 * of a partner can make it. A table without a digest asks the sender to describe it, after which it
 * is compared. That is how a new table begins, and one whose definition has changed here.
 */
#include "postgres.h"

#include "utils/snapmgr.h"
#include "utils/timestamp.h"

#include "feeds/comparison.h"
#include "feeds/feed_node.h"
#include "feeds/request.h"
#include "support/attempt.h"
#include "support/settings.h"

#define STORE_AFTER_US USECS_PER_MINUTE
/* After so many intervals, a waiting key is asked for only in one of so many rounds. */
#define WAITING_ROUNDS 5

typedef struct Requesting
{
	const RpReceiverState *state;
	const RpReceivedTable *compared; /* that has the piece of this round */
	List *waiting;
	uint32 budget;
	Snapshot snapshot;
	bool is_due;
} Requesting;

/* The argument of columns_match(). */
typedef struct Matching
{
	RpFeedTable *table;
	P2pBlock columns;
} Matching;

/* Callback of rp_attempt_catch_lasting(). The sender's next description may fit again. */
static void
columns_match(void *arg)
{
	rp_feed_columns_match(((Matching *) arg)->table, ((Matching *) arg)->columns);
}

static P2pBlock
waiting_keys(const Requesting *requesting, const RpFeedTable *table)
{
	StringInfo keys = makeStringInfo();
	const ListCell *cell;

	foreach(cell, requesting->waiting)
	{
		const RpWaitingKey *key = lfirst(cell);

		if (rp_blocks_are_equal(key->name, table->name) &&
			rp_blocks_are_equal(key->schema, table->schema))
			RP_WIRE_PUT(keys, p2p_put_feed_key, &key->key);
	}
	return rp_block_of(keys);
}

static P2pFeedAsk
table_ask(Requesting *requesting, RpFeedTable *table)
{
	const RpReceivedTable *state =
		rp_received_table_find(requesting->state->tables, table->schema, table->name);
	P2pFeedAsk ask = {table->schema, table->name};
	uint8 *ignored;
	RpOwnDigest own;

	requesting->is_due |= state == NULL;
	if (state == NULL || state->phase == RP_PHASE_NOT_SENT ||
		!rp_attempt_catch_lasting(columns_match, &(Matching) {table, state->columns}))
		return ask;
	own = rp_own_digest(table);
	requesting->is_due |= memcmp(&own, &state->own, sizeof(own)) != 0;
	if (!rp_own_digests_agree(&own, &state->own))
		return ask;
	memcpy(ask.digest, state->digest, sizeof(ask.digest));
	ignored = palloc(table->nsent);
	for (int i = 0; i < table->nsent; i++)
		ignored[i] = table->columns[i].is_ignored;
	ask.ignored = (P2pBlock) {ignored, (size_t) table->nsent};
	ask.waiting = waiting_keys(requesting, table);
	table->snapshot = requesting->snapshot;
	if (state == requesting->compared)
		rp_feed_comparison_ask(state, table, requesting->budget, &ask);
	return ask;
}

static P2pBlock
tables_ask(Requesting *requesting, const RpPartner *partner)
{
	StringInfo asks = makeStringInfo();
	const ListCell *cell;
	int n = 0;

	requesting->snapshot = RegisterSnapshot(GetLatestSnapshot());
	foreach(cell, partner->feeds[RP_RECEIVE])
	{
		RpFeedTable *table = rp_feed_table_open(lfirst(cell), AccessShareLock);
		P2pFeedAsk ask;

		if (table == NULL)
			continue;
		ask = table_ask(requesting, table);
		RP_WIRE_PUT(asks, p2p_put_feed_ask, &ask);
		rp_feed_table_close(table);
		n++;
	}
	UnregisterSnapshot(requesting->snapshot);
	requesting->is_due |= n != list_length(requesting->state->tables);
	return rp_block_of(asks);
}

P2pFeedMessage
rp_feed_request(RpNode *node, const char *name, uint32 budget, RpTicket *ticket)
{
	const RpFeedDefinitions *definitions = rp_feed_definitions();
	const RpPartner *partner = rp_partner_required(definitions, name);
	TimestampTz now = GetCurrentTimestamp();
	P2pFeedMessage request = {P2P_FEED_REQUEST, .budget = budget};
	Requesting requesting = {.budget = budget};
	const RpReceiverState *state;

	rp_feed_node_required(node, definitions);
	requesting.state = state = rp_feed_state_read(partner->id);
	if (state->stopped == P2P_FEED_LOST)
		return rp_wire_refusal(P2P_FEED_LOST, "");
	requesting.compared = rp_feed_comparison_next(state->tables);
	requesting.waiting =
		rp_waiting_sample(partner->id,
						  ticket->count % WAITING_ROUNDS == 0
							  ? DT_NOBEGIN
							  : now - WAITING_ROUNDS * INT64CONST(1000) * rp_feed_interval_ms,
						  budget / 4);
	request.position = state->position;
	request.tables = tables_ask(&requesting, partner);
	request.is_urgent = requesting.compared != NULL;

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
