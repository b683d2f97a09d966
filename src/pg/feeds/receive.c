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

#include "access/htup_details.h"
#include "access/xact.h"
#include "miscadmin.h"
#include "storage/lmgr.h"
#include "utils/snapmgr.h"

#include "conflict/writing.h"
#include "feeds/comparison.h"
#include "feeds/feed_node.h"
#include "feeds/locks.h"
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

/* A part of the answer. The fields from `feed` on belong to one attempt. */
typedef struct ReceivedPart
{
	P2pFeedPart part;
	List *rows;         /* RpReceivedRow * */
	const RpFeed *feed; /* NULL if the table is not received */
	RpReceivedTable *state;
	RpOutline outline;
	RpFeedTable *table; /* NULL until the round needs it */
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

pg_noreturn static void
alteration_refuse(void)
{
	ereport(ERROR, errcode(RP_FEED_ELSEWHERE), errmsg("a table was altered during the round"));
}

static void
received_open(ReceivedPart *received)
{
	/* with a weaker lock first, the round could deadlock with stop_table() */
	LockRelationOid(received->feed->table, RowExclusiveLock);
	if (received->table == NULL && (received->table = rp_outline_open(&received->outline)) == NULL)
		alteration_refuse();
	received->table->snapshot = SnapshotSelf;
}

/* ERROR unless a description can be stored, and be read by the views. */
static void
description_check(P2pBlock columns)
{
	int n = 0;

	for (P2pReader r = rp_block_reader(columns); rp_wire_continues(&r); n++)
	{
		P2pFeedColumn column;

		p2p_get_feed_column(&r, &column);
		pfree(rp_wire_string(column.name));
		if (n == MaxHeapAttributeNumber)
			rp_wire_refuse();
	}
	if (n == 0)
		rp_wire_refuse();
}

/*
 * Replace the state of a table that the sender has described, or does not send. If the description
 * does not fit, the table keeps it in the phase NOT_SENT.
 */
static void
table_restart(const RpPartner *partner, ReceivedPart *received, int64 round)
{
	const P2pFeedPart *part = &received->part;
	RpReceivedTable *state = received->state;

	if (part->outcome == P2P_PART_NOT_SENT && state->columns.length == 0 && !state->is_dirty)
		return;
	if (state->phase != RP_PHASE_NOT_SENT)
		rp_waiting_clear(partner->id, state);
	*state = (RpReceivedTable) {part->schema, part->table, .phase = RP_PHASE_NOT_SENT,
								.is_dirty = true, .is_answered = true};
	if (part->outcome == P2P_PART_NOT_SENT)
		return;
	description_check(part->columns);
	memcpy(state->digest, part->digest, sizeof(state->digest));
	state->columns = part->columns;
	if (rp_feed_table_is_locked(received->feed))
		return;
	received->outline = rp_outline(partner, received->feed, part->columns);
	if (received->outline.fault == ERRCODE_PROTOCOL_VIOLATION)
		rp_wire_refuse();
	if (received->outline.fault != 0)
		return;
	rp_waiting_follow_key(partner->id, state);
	state->own = rp_own_digest(&received->outline);
	rp_feed_comparison_start(state, round);
}

/* Returns false if the request has declined the table. ERROR if it has been altered since. */
static bool
table_resume(const RpPartner *partner, ReceivedPart *received)
{
	RpReceivedTable *state = received->state;
	RpOwnDigest own;

	if (state->columns.length == 0 ||
		memcmp(received->part.digest, state->digest, sizeof(state->digest)) != 0)
		rp_wire_refuse();
	if (state->phase == RP_PHASE_NOT_SENT)
		return false;
	received->outline = rp_outline(partner, received->feed, state->columns);
	if (received->outline.fault != 0)
		alteration_refuse();
	own = rp_own_digest(&received->outline);
	if (!rp_own_digests_agree(&own, &state->own))
		alteration_refuse();
	state->is_dirty |= memcmp(&own, &state->own, sizeof(own)) != 0;
	state->own = own;
	return true;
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
entries_write(RpRoundWrites *writes, ReceivedPart *received)
{
	ErrorContextCallback context = {error_context_stack, table_context};

	received_open(received);
	context.arg = received->table;
	error_context_stack = &context;
	if (received->rows != NIL)
		rp_received_rows_write(writes, received->table, received->rows);
	writes->has_written |= waiting_update(writes->partner, received);
	rp_feed_comparison_follow(received->state, received->table, &received->part);
	error_context_stack = context.previous;
}

/* The sender can have a larger lock table. A table without room for its locks misses its changes.
 */
static void
part_write(RpRoundWrites *writes, ReceivedPart *received, RpLockRoom *room, int64 round)
{
	const P2pFeedPart *part = &received->part;
	bool has_work = received->rows != NIL || part->step != P2P_STEP_NONE;
	bool is_written;

	if (part->outcome != P2P_PART_ROWS)
	{
		table_restart(writes->partner, received, round);
		return;
	}
	if (!table_resume(writes->partner, received))
		return;
	is_written = has_work && rp_lock_room_take(room, &received->outline);
	if (is_written)
		entries_write(writes, received);
	if (part->compares || (received->rows != NIL && !is_written))
		rp_feed_comparison_start(received->state, round);
}

/*
 * Find the feeds of the parts, and leave only their states in state->tables. Returns the other
 * states. A table that an answer leaves out has missed its changes.
 */
static List *
parts_match(const RpPartner *partner, const List *parts, RpReceiverState *state)
{
	HTAB *feeds = rp_feeds_index(partner->feeds[RP_RECEIVE]);
	const List *stored = state->tables;
	List *others = NIL;
	const ListCell *cell;

	state->tables = NIL;
	foreach(cell, parts)
	{
		ReceivedPart *received = lfirst(cell);
		const P2pFeedPart *part = &received->part;

		received->table = NULL;
		received->feed = rp_feeds_take(feeds, part->schema, part->table);
		if (received->feed == NULL)
			continue;
		received->state = rp_received_table_find(stored, part->schema, part->table);
		if (received->state == NULL)
		{
			received->state = palloc_object(RpReceivedTable);
			*received->state = (RpReceivedTable) {.phase = RP_PHASE_NOT_SENT, .is_dirty = true};
		}
		received->state->is_answered = true;
		state->tables = lappend(state->tables, received->state);
	}
	foreach(cell, stored)
	{
		if (!((RpReceivedTable *) lfirst(cell))->is_answered)
			others = lappend(others, lfirst(cell));
	}
	return others;
}

static int
turns_compare(const ListCell *a, const ListCell *b)
{
	return rp_feed_comparisons_order(((ReceivedPart *) lfirst(a))->state,
									 ((ReceivedPart *) lfirst(b))->state);
}

/* End the comparisons that are complete, and prepare the pieces that the next round has room for.
 */
static void
comparisons_prepare(const Receiving *receiving, int64 round)
{
	RpLockRoom locks = rp_lock_room_of_pieces();
	RpKeyRoom keys = rp_key_room(receiving->reply->budget);
	List *compared = NIL;
	const ListCell *cell;

	foreach(cell, receiving->parts)
	{
		ReceivedPart *received = lfirst(cell);

		if (received->feed == NULL)
			continue;
		rp_feed_comparison_finish(received->state, round);
		if (rp_is_compared(received->state))
			compared = lappend(compared, received);
	}
	list_sort(compared, turns_compare);
	foreach(cell, compared)
	{
		ReceivedPart *received = lfirst(cell);
		RpReceivedTable *state = received->state;

		if (!rp_key_room_is_left(&keys) || !rp_lock_room_take(&locks, &received->outline))
			break;
		keys.bytes -= (int64) state->keys.length;
		if (rp_feed_comparison_step(state) != P2P_STEP_NONE)
			continue;
		received_open(received);
		rp_feed_comparison_prepare(state, received->table, &keys);
		rp_feed_comparison_finish(state, round);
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
	RpLockRoom room = {rp_lock_room_of_changes().left + 2 * rp_lock_room_of_pieces().left};
	const List *dropped;
	const ListCell *cell;
	bool is_news;

	if (receiving->parts == NIL)
		receiving->parts = parts_decode(answer->tables);
	dropped = parts_match(partner, receiving->parts, state);
	foreach(cell, receiving->parts)
	{
		if (((ReceivedPart *) lfirst(cell))->feed != NULL)
			part_write(&writes, lfirst(cell), &room, state->round);
	}
	references_check(receiving, &writes);
	rp_triggers_end();
	comparisons_prepare(receiving, state->round);
	is_news = writes.has_written || answer->has_changes || receiving->ticket->is_old ||
			  dropped != NIL || state->stopped != P2P_FEED_FINE;
	foreach(cell, receiving->parts)
	{
		ReceivedPart *received = lfirst(cell);

		is_news |= received->feed != NULL && received->state->is_dirty;
		if (received->table != NULL)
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
	if (state->round == 0)
		rp_waiting_inherit(partner);
	rp_outlines_begin(definitions);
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
