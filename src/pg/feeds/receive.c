/*
 * receive.c
 *	  The receiver's half of a round.
 *
 * One ordinary transaction writes the rows of an answer, the waiting keys, the progress of a
 * comparison, and the new position. The other members get it like any other. It takes place only
 * if the state is still the one with which the receiver has asked, so a late or doubled answer does
 * nothing.
 */
#include "postgres.h"

#include "access/xact.h"
#include "miscadmin.h"
#include "utils/snapmgr.h"

#include "conflict/writing.h"
#include "feeds/comparison.h"
#include "feeds/feed_node.h"
#include "feeds/receive.h"
#include "feeds/references.h"
#include "feeds/unfit.h"
#include "feeds/write_rows.h"
#include "leader/statement.h"
#include "node/status/events.h"
#include "rows/triggers.h"
#include "support/crashpoint.h"

/* An honest answer has the changed keys, the waiting ones, and a piece. */
#define MAX_ENTRIES 200000
#define MAX_PARTS 10000
/* A held row can displace another one, which may be referenced in turn. */
#define MAX_ATTEMPTS 10

/* A part of the answer. The last two fields belong to one attempt. */
typedef struct ReceivedPart
{
	P2pFeedPart part;
	List *rows; /* RpReceivedRow * */
	RpFeedTable *table;
	RpReceivedTable *state;
} ReceivedPart;

typedef struct Receiving
{
	RpNode *node;
	const RpTicket *ticket;
	const P2pFeedMessage *reply;
	List *parts;      /* NIL until they are decoded */
	bool must_repeat; /* the attempt has found references */
	bool is_careful;  /* an attempt has failed, perhaps for one row */
} Receiving;

ErrorData *
rp_feed_transaction(void (*function)(void *arg), void *arg)
{
	MemoryContext memory = CurrentMemoryContext;
	ErrorData *volatile error = NULL;

	PG_TRY();
	{
		SetCurrentStatementStartTimestamp();
		rp_writing_begin();
		MemoryContextSwitchTo(memory);
		rp_leader_statement();
		function(arg);
		PopActiveSnapshot();
		CommitTransactionCommand();
	}
	PG_CATCH();
	{
		MemoryContextSwitchTo(memory);
		error = CopyErrorData();
		FlushErrorState();
		rp_writing_abort();
	}
	PG_END_TRY();
	MemoryContextSwitchTo(memory);
	return error;
}

static List *
parts_decode(P2pBlock bytes)
{
	List *parts = NIL;
	int nentries = 0;

	for (P2pReader r = rp_block_reader(bytes); rp_wire_continues(&r);)
	{
		ReceivedPart *received = palloc0_object(ReceivedPart);

		p2p_get_feed_part(&r, &received->part);
		parts = lappend(parts, received);
		if (list_length(parts) > MAX_PARTS)
			rp_wire_refuse();
		for (P2pReader e = rp_block_reader(received->part.entries); rp_wire_continues(&e);)
		{
			RpReceivedRow *row = palloc0_object(RpReceivedRow);

			p2p_get_feed_entry(&e, &row->entry);
			received->rows = lappend(received->rows, row);
			if (++nentries > MAX_ENTRIES)
				rp_wire_refuse();
		}
	}
	return parts;
}

/* An error context callback. status.c looks for its text. */
static void
table_context(void *table)
{
	errcontext("received table \"%s\"", RelationGetRelationName(((RpFeedTable *) table)->rel));
}

/* Replace the state of a table that the sender has described, or does not send. */
static void
table_restart(const RpPartner *partner, ReceivedPart *received, int64 round)
{
	const P2pFeedPart *part = &received->part;
	RpReceivedTable *state = received->state;

	if (part->outcome == P2P_PART_NOT_SENT && state->phase == RP_PHASE_NOT_SENT && !state->is_dirty)
		return;
	*state =
		(RpReceivedTable) {part->schema, part->table, .phase = RP_PHASE_NOT_SENT, .is_dirty = true};
	rp_waiting_clear(partner->id, state);
	if (part->outcome == P2P_PART_NOT_SENT)
		return;
	rp_feed_columns_match(received->table, part->columns);
	rp_waiting_follow_key(partner->id, received->table);
	memcpy(state->digest, part->digest, sizeof(state->digest));
	state->columns = part->columns;
	state->own = rp_own_digest(received->table);
	rp_feed_comparison_start(state, round);
}

/* Match the columns as in the request. ERROR if the table has been altered since. */
static void
table_resume(ReceivedPart *received)
{
	RpReceivedTable *state = received->state;
	RpOwnDigest own;

	if (state->phase == RP_PHASE_NOT_SENT ||
		memcmp(received->part.digest, state->digest, sizeof(state->digest)) != 0)
		rp_wire_refuse();
	rp_feed_columns_match(received->table, state->columns);
	own = rp_own_digest(received->table);
	if (!rp_own_digests_agree(&own, &state->own))
		ereport(ERROR, errcode(RP_FEED_ELSEWHERE), errmsg("a table was altered during the round"));
	state->is_dirty |= memcmp(&own, &state->own, sizeof(own)) != 0;
	state->own = own;
}

/* Returns whether the table of waiting keys has changed. */
static bool
waiting_update(const RpPartner *partner, const ReceivedPart *received)
{
	List *settled = NIL;
	bool has_changed = false;
	const ListCell *cell;

	foreach(cell, received->rows)
	{
		RpReceivedRow *row = lfirst(cell);

		if (row->wait.cause == RP_WAITS_NOT)
			settled = lappend(settled, &row->entry.key);
	}
	has_changed = rp_waiting_remove(partner->id, received->table, settled);
	foreach(cell, received->rows)
	{
		const RpReceivedRow *row = lfirst(cell);

		if (row->wait.cause != RP_WAITS_NOT)
			has_changed |= rp_waiting_add(partner, received->table, row->entry.key, &row->wait);
	}
	return has_changed;
}

static void
part_write(RpRoundWrites *writes, ReceivedPart *received, int64 round)
{
	ErrorContextCallback context = {error_context_stack, table_context, received->table};

	error_context_stack = &context;
	received->table->snapshot = SnapshotSelf;
	if (received->part.outcome != P2P_PART_ROWS)
		table_restart(writes->partner, received, round);
	else
	{
		table_resume(received);
		if (received->rows != NIL)
			rp_received_rows_write(writes, received->table, received->rows);
		writes->has_written |= waiting_update(writes->partner, received);
		rp_feed_comparison_follow(received->state, received->table, &received->part);
		if (received->part.compares)
			rp_feed_comparison_start(received->state, round);
	}
	error_context_stack = context.previous;
}

/*
 * Open the tables that are still received, and leave only their states in state->tables.
 * Returns the other states. A table that an answer leaves out has missed its changes.
 */
static List *
parts_open(const RpPartner *partner, const List *parts, RpReceiverState *state)
{
	List *feeds = list_copy(partner->feeds[RP_RECEIVE]);
	List *others = state->tables;
	const ListCell *cell;

	state->tables = NIL;
	foreach(cell, parts)
	{
		ReceivedPart *received = lfirst(cell);
		const P2pFeedPart *part = &received->part;
		const RpFeed *feed = rp_feed_find(feeds, part->schema, part->table);

		received->table = feed != NULL ? rp_feed_table_open(feed, AccessShareLock) : NULL;
		received->state = NULL;
		if (received->table == NULL)
			continue;
		feeds = list_delete_ptr(feeds, unconstify(RpFeed *, feed));
		received->state = rp_received_table_find(others, part->schema, part->table);
		others = list_delete_ptr(others, received->state);
		if (received->state == NULL)
		{
			received->state = palloc_object(RpReceivedTable);
			*received->state = (RpReceivedTable) {.phase = RP_PHASE_NOT_SENT, .is_dirty = true};
		}
		state->tables = lappend(state->tables, received->state);
	}
	return others;
}

/* Prepare the next piece. A comparison that has ended makes way for the next one. */
static void
comparisons_prepare(const Receiving *receiving, const RpReceiverState *state)
{
	RpReceivedTable *prepared = NULL;
	RpReceivedTable *next;
	const ListCell *cell;

	while ((next = rp_feed_comparison_next(state->tables)) != NULL && next != prepared)
	{
		foreach(cell, receiving->parts)
		{
			ReceivedPart *received = lfirst(cell);

			if (received->state == next)
				rp_feed_comparison_prepare(next, received->table, receiving->reply->budget,
										   state->round);
		}
		prepared = next;
	}
}

static void
references_check(Receiving *receiving, const RpRoundWrites *writes)
{
	const ListCell *cell;

	foreach(cell, writes->references)
		receiving->must_repeat |= rp_feed_references_check(lfirst(cell));
	if (receiving->must_repeat)
		ereport(ERROR, errcode(ERRCODE_FOREIGN_KEY_VIOLATION),
				errmsg("the round would remove rows that others reference"));
}

static void
answer_write(Receiving *receiving, const RpPartner *partner, RpReceiverState *state)
{
	const P2pFeedMessage *answer = receiving->reply;
	RpRoundWrites writes = {partner, receiving->is_careful};
	const List *dropped;
	const ListCell *cell;
	bool is_news;

	if (receiving->parts == NIL)
		receiving->parts = parts_decode(answer->tables);
	dropped = parts_open(partner, receiving->parts, state);
	foreach(cell, receiving->parts)
	{
		if (((ReceivedPart *) lfirst(cell))->table != NULL)
			part_write(&writes, lfirst(cell), state->round);
	}
	references_check(receiving, &writes);
	rp_triggers_end();
	comparisons_prepare(receiving, state);
	is_news = writes.has_written || answer->has_changes || receiving->ticket->is_old ||
			  dropped != NIL || state->stopped != P2P_FEED_FINE;
	foreach(cell, receiving->parts)
	{
		ReceivedPart *received = lfirst(cell);

		if (received->table == NULL)
			continue;
		is_news |= received->state->is_dirty;
		rp_feed_table_close(received->table);
	}
	state->position = answer->position;
	state->stopped = P2P_FEED_FINE;
	if (is_news)
		rp_feed_state_store(partner->id, state, dropped);
}

/* LOST is stored for good, because the sender cannot tell it any more once its logs are trimmed. */
static void
stop_write(const Receiving *receiving, const RpPartner *partner, RpReceiverState *state)
{
	if (state->stopped == receiving->reply->reason)
		return;
	state->stopped = receiving->reply->reason;
	rp_feed_state_store(partner->id, state, NIL);
	rp_event_report_at_commit(receiving->node, (RpEvent) {RP_EVENT_FEED},
							  "the feed from partner \"%s\" has stopped: %s", partner->name,
							  rp_feed_stop_text(state->stopped));
}

/* Callback of rp_feed_transaction(). */
static void
reply_write(void *arg)
{
	Receiving *receiving = arg;
	const RpTicket *ticket = receiving->ticket;
	const RpFeedDefinitions *definitions = rp_feed_definitions();
	const RpPartner *partner = rp_partner_find(definitions, ticket->end.partner);
	RpReceiverState *state;

	rp_feed_node_required(receiving->node, definitions);
	if (partner == NULL || partner->id != ticket->end.partner_id ||
		partner->feeds[RP_RECEIVE] == NIL)
		return;
	state = rp_feed_state_read(partner->id);
	if (state->round != ticket->round)
		return;
	if (receiving->reply->kind == P2P_FEED_ANSWER)
		answer_write(receiving, partner, state);
	else
		stop_write(receiving, partner, state);
	/* the round may have waited for the lock of stop_table(), whose caller now owns the rows */
	if (rp_feed_definitions()->hash != definitions->hash)
		ereport(ERROR, errcode(RP_FEED_ELSEWHERE), errmsg("a feed was changed during the round"));
	RP_CRASH_POINT("feed_before_commit");
}

ErrorData *
rp_feed_receive(RpNode *node, const RpTicket *ticket, const P2pFeedMessage *reply)
{
	Receiving receiving = {node, ticket, reply, .must_repeat = true};
	ErrorData *error = NULL;

	for (int i = 0; i < MAX_ATTEMPTS && receiving.must_repeat; i++)
	{
		receiving.must_repeat = false;
		error = rp_feed_transaction(reply_write, &receiving);
		if (error != NULL && !receiving.must_repeat && !receiving.is_careful)
			receiving.must_repeat = receiving.is_careful = rp_error_is_of_row(error->sqlerrcode);
	}
	return error;
}
