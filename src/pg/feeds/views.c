/*
 * views.c
 *	  The functions behind the views partners, feeds and waiting_rows.
 *
 * The definitions and the stored state are the same on all members. How the last round has ended is
 * noted where it ran: on the feed node, or for a partner that connects and receives, on the member
 * that it has asked. Gossip brings these notes to the others within seconds.
 *
 * A member of release 0.2.0 shares no notes. While there is one, each node judges only the rounds
 * that it knows of, and shows the other feeds as "elsewhere".
 */
#include "postgres.h"

#include "miscadmin.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/timestamp.h"

#include "feeds/comparison.h"
#include "feeds/feed_node.h"
#include "feeds/former_feeds.h"
#include "feeds/problems.h"
#include "feeds/status.h"
#include "feeds/views.h"
#include "node/progress/leadership.h"
#include "node/status/protocol.h"
#include "support/row_builder.h"
#include "support/settings.h"
#include "support/texts.h"
#include "tables/tables.h"

/* A feed is late after ten intervals without a round, but not before this. */
#define LATE_US (30 * USECS_PER_SEC)

PG_FUNCTION_INFO_V1(rp_get_partners);
PG_FUNCTION_INFO_V1(rp_get_feeds);
PG_FUNCTION_INFO_V1(rp_get_waiting_rows);

static const char *const state_names[] = {
	[RP_FEED_IS_STOPPED] = "stopped",     [RP_FEED_IS_BROKEN] = "broken",
	[RP_FEED_IS_FAILING] = "failing",     [RP_FEED_IS_LATE] = "late",
	[RP_FEED_IS_NOT_SENT] = "not sent",   [RP_FEED_IS_COMPARING] = "comparing",
	[RP_FEED_IS_ELSEWHERE] = "elsewhere", [RP_FEED_IS_NOT_RECEIVED] = "not received",
	[RP_FEED_IS_STARTING] = "starting",   [RP_FEED_IS_CURRENT] = "current",
};

/* What the rows of one partner and direction have in common. */
typedef struct FeedView
{
	const RpPartner *partner;
	RpPartnerStatus all;
	RpFeedStatus status;
	RpSentTables sent;
	bool is_known; /* this node learns of each round */
	bool runs_here;
	TimestampTz idle_since;       /* if it is known: no round has been complete since then */
	const RpReceiverState *state; /* NULL for a sender, and if this node hides its tables */
} FeedView;

int64
rp_feed_late_after_us(void)
{
	return Max(LATE_US, 10 * INT64CONST(1000) * rp_feed_interval_ms);
}

RpNode *
rp_feed_readable_node(void)
{
	RpNode *node = rp_shared != NULL ? rp_node_current() : NULL;

	return node != NULL && rp_node_status(node) == RP_NODE_ACTIVE && !rp_node_is_relay(node) &&
				   !rp_must_hide_tables(node, rp_election(node))
			   ? node
			   : NULL;
}

/* SQL: get_partners(). */
Datum
rp_get_partners(PG_FUNCTION_ARGS)
{
	const RpFeedDefinitions *definitions = rp_feed_definitions();
	RpNode *node = rp_shared != NULL ? rp_node_current() : NULL;
	const ListCell *cell;
	RpRow row;

	rp_row_begin(&row, fcinfo);
	foreach(cell, definitions->partners)
	{
		const RpPartner *partner = lfirst(cell);

		rp_row_name(&row, partner->name);
		rp_row_name(&row, partner->role);
		rp_row_text(&row, partner->dsn);
		rp_row_name(&row, node != NULL ? rp_feed_node_name(node, definitions) : definitions->node);
		rp_row_end(&row);
	}
	return (Datum) 0;
}

static bool
is_only_member(RpNode *node)
{
	bool is_only = true;

	LWLockAcquire(&node->lock, LW_SHARED);
	for (int slot = RP_SELF + 1; slot < node->nmembers; slot++)
		is_only &= node->members[slot].status != RP_MEMBER_ADMITTED;
	LWLockRelease(&node->lock);
	return is_only;
}

/* Return why the feed node can run no round, or NULL. */
static const char *
obstacle_find(RpNode *node, const RpFeedDefinitions *definitions, bool is_here)
{
	RpFeedStatus reported;

	if (is_here || rp_feed_node_name(node, definitions) == NULL)
		return rp_feed_node_obstacle(node, definitions);
	reported = rp_partner_status(node, RP_FEED_NODE_ID).of[RP_RECEIVE];
	return reported.reason != P2P_FEED_FINE ? pstrdup(reported.error) : NULL;
}

static FeedView
view_make(RpNode *node, const RpFeedDefinitions *definitions, const RpPartner *partner,
		  RpDirection direction)
{
	FeedView view = {partner};
	bool is_asked = direction == RP_SEND && partner->dsn == NULL;
	const char *chosen;
	const char *obstacle;

	if (node == NULL)
		return view;
	view.all = rp_partner_status(node, partner->id);
	view.status = view.all.of[direction];
	if (direction == RP_RECEIVE)
		view.state = rp_feed_state_read(partner->id);
	else
		view.sent = rp_sent_tables(partner);
	chosen = rp_feed_node_name(node, definitions);
	view.runs_here =
		!is_asked && chosen != NULL && strcmp(chosen, rp_member_name(node, RP_SELF)) == 0;
	view.is_known =
		view.runs_here || rp_protocol_group(node) >= P2P_PROTOCOL_FEED_REPORTS ||
		(is_asked && (is_only_member(node) ||
					  view.status.tried_at > GetCurrentTimestamp() - rp_feed_late_after_us()));
	view.idle_since = rp_feed_condition_note(node, partner->id, (RpFeedCondition) direction,
											 view.is_known && partner->feeds[direction] != NIL);
	/* a round before the start of this node counts, but not one before a time without feeds */
	if (view.status.done_at != 0 && view.status.done_at > view.all.absent_at[direction])
		view.idle_since = view.status.done_at;
	if (view.is_known && !is_asked &&
		(obstacle = obstacle_find(node, definitions, view.runs_here)) != NULL)
	{
		view.status.reason = P2P_FEED_ELSEWHERE;
		view.status.quotes_rows = false;
		rp_text_store(view.status.error, sizeof(view.status.error), obstacle);
	}
	return view;
}

/* Return the state of a sent table whose partner has regular rounds. */
static RpFeedState
sent_state_find(const FeedView *view, const RpFeed *feed)
{
	if (view->status.done_at == 0 || view->sent.hash != view->all.sent.tables)
		return RP_FEED_IS_STARTING;
	return rp_sent_table_is_unasked(&view->sent, &view->all.sent, feed) ? RP_FEED_IS_NOT_RECEIVED
																		: RP_FEED_IS_CURRENT;
}

static RpFeedState
state_find(const FeedView *view, const RpFeed *feed, const RpReceivedTable *table)
{
	const RpFeedStatus *status = &view->status;

	if ((view->state != NULL && view->state->stopped != P2P_FEED_FINE) ||
		(view->is_known && rp_feed_stop_text(status->reason) != NULL))
		return RP_FEED_IS_STOPPED;
	if (view->is_known && status->reason != P2P_FEED_FINE)
		return RP_FEED_IS_FAILING;
	if (view->is_known && GetCurrentTimestamp() - view->idle_since > rp_feed_late_after_us())
		return RP_FEED_IS_LATE;
	if (table != NULL && table->phase == RP_PHASE_NOT_SENT)
		return RP_FEED_IS_NOT_SENT;
	if (table != NULL && rp_is_compared(table))
		return RP_FEED_IS_COMPARING;
	if (!view->is_known)
		return RP_FEED_IS_ELSEWHERE;
	if (feed->direction == RP_SEND)
		return sent_state_find(view, feed);
	return status->done_at == 0 || table == NULL ? RP_FEED_IS_STARTING : RP_FEED_IS_CURRENT;
}

/*
 * Return the columns that only the sender has. They do not matter if all that the receiver has
 * listed arrive. This takes no lock on the table.
 */
static List *
columns_missing(const RpFeed *feed, const RpReceivedTable *table)
{
	List *names = NIL;
	int nlisted = 0;

	for (P2pReader r = rp_block_reader(table->columns); rp_wire_continues(&r);)
	{
		P2pFeedColumn column;
		char *name;

		p2p_get_feed_column(&r, &column);
		name = rp_wire_string(column.name);
		nlisted += rp_texts_contain(feed->columns, name);
		if (!column.is_key && !column.is_withdrawn &&
			get_attnum(feed->table, name) == InvalidAttrNumber)
			names = lappend(names, name);
	}
	return feed->columns != NIL && nlisted == list_length(feed->columns) ? NIL : names;
}

static void
problem_note(RpFeedRow *row, const RpReceivedTable *table)
{
	bool flows = row->state != RP_FEED_IS_NOT_SENT && row->state != RP_FEED_IS_NOT_RECEIVED;
	const char *problem =
		rp_feed_problem(row->feed, flows, table != NULL ? table->columns : (P2pBlock) {NULL, 0});

	if (problem == NULL || row->state == RP_FEED_IS_STOPPED)
		return;
	row->state = RP_FEED_IS_BROKEN;
	row->error = problem;
}

static RpFeedRow *
lost_row_make(const RpPartner *partner, const RpFeed *feed)
{
	RpFeedRow *row = palloc_object(RpFeedRow);

	*row = (RpFeedRow) {partner, feed, get_rel_name(feed->table), RP_FEED_IS_BROKEN,
						.error = psprintf("the feed belongs to a former table of this name. Call "
										  "replp2p.%s_table() or stop_table() for this one.",
										  rp_direction_names[feed->direction])};
	return row;
}

/* Return NULL if the table has been dropped. */
static RpFeedRow *
row_make(const FeedView *view, const RpFeed *feed)
{
	const char *name = get_rel_name(feed->table);
	const RpReceivedTable *table = NULL;
	RpFeedStatus status = view->is_known ? view->status : (RpFeedStatus) {0};
	RpFeedRow *row;

	if (name == NULL)
		return NULL;
	if (view->state != NULL)
		table =
			rp_received_table_find(view->state->tables,
								   rp_wire_text(get_namespace_name(get_rel_namespace(feed->table))),
								   rp_wire_text(name));
	if (view->state != NULL && view->state->stopped != P2P_FEED_FINE)
		rp_text_store(status.error, sizeof(status.error), rp_feed_stop_text(view->state->stopped));
	else
		rp_error_hide_rows(status.error, status.quotes_rows);
	row = palloc_object(RpFeedRow);
	*row = (RpFeedRow) {.partner = view->partner,
						.feed = feed,
						.table_name = name,
						.state = state_find(view, feed, table),
						.done_at = status.done_at,
						.missing_columns = table != NULL ? columns_missing(feed, table) : NIL,
						.error = pstrdup(status.error),
						.failing_since = status.failing_since,
						.runs_here = view->runs_here,
						.is_clear_text = status.is_clear_text,
						.has_large_row = view->all.sent.large_rounds > 0 &&
										 view->all.sent.large_feed == feed->id};
	if (row->state == RP_FEED_IS_FAILING || row->state == RP_FEED_IS_LATE)
		row->since = view->idle_since;
	if (row->done_at == 0)
		row->done_at = row->since;
	problem_note(row, table);
	return row;
}

/* Tell the rows with this state since when the partner has had any such row. */
static void
rows_date(RpNode *node, const RpPartner *partner, const List *rows, RpFeedState state,
		  RpFeedCondition condition)
{
	bool holds = false;
	TimestampTz since;
	const ListCell *cell;

	foreach(cell, rows)
		holds |= ((RpFeedRow *) lfirst(cell))->state == state;
	since = rp_feed_condition_note(node, partner->id, condition, holds);
	foreach(cell, rows)
	{
		if (((RpFeedRow *) lfirst(cell))->state == state)
			((RpFeedRow *) lfirst(cell))->since = since;
	}
}

static List *
partner_rows(RpNode *node, const RpFeedDefinitions *definitions, const RpPartner *partner)
{
	List *rows = NIL;
	const ListCell *cell;

	for (int direction = 0; direction < RP_DIRECTIONS; direction++)
	{
		FeedView view = view_make(node, definitions, partner, direction);

		foreach(cell, partner->feeds[direction])
		{
			RpFeedRow *row = row_make(&view, lfirst(cell));

			if (row != NULL)
				rows = lappend(rows, row);
		}
	}
	if (node == NULL)
		return rows;
	rows_date(node, partner, rows, RP_FEED_IS_NOT_SENT, RP_TABLE_IS_NOT_SENT);
	rows_date(node, partner, rows, RP_FEED_IS_NOT_RECEIVED, RP_TABLE_IS_NOT_RECEIVED);
	return rows;
}

List *
rp_feed_rows(void)
{
	const RpFeedDefinitions *definitions = rp_feed_definitions();
	RpNode *node = rp_feed_readable_node();
	List *rows = NIL;
	const ListCell *cell;

	foreach(cell, definitions->partners)
		rows = list_concat(rows, partner_rows(node, definitions, lfirst(cell)));
	foreach(cell, node != NULL ? rp_lost_feeds() : NIL)
	{
		const RpPartner *partner = rp_partner_find(definitions, ((RpFeed *) lfirst(cell))->partner);

		if (partner != NULL)
			rows = lappend(rows, lost_row_make(partner, lfirst(cell)));
	}
	return rows;
}

static void
texts_add(RpRow *row, const List *texts)
{
	rp_row_datum(row, texts != NIL ? rp_texts_array(texts) : (Datum) 0, texts == NIL);
}

/* SQL: get_feeds(). */
Datum
rp_get_feeds(PG_FUNCTION_ARGS)
{
	const ListCell *cell;
	RpRow out;

	rp_row_begin(&out, fcinfo);
	foreach(cell, rp_feed_rows())
	{
		const RpFeedRow *row = lfirst(cell);
		const RpFeed *feed = row->feed;

		rp_row_name(&out, feed->partner);
		rp_row_text(&out, rp_direction_names[feed->direction]);
		rp_row_oid(&out, feed->table);
		rp_row_datum(&out, PointerGetDatum(feed->filter), feed->filter == NULL);
		texts_add(&out, feed->columns);
		rp_row_text(&out, state_names[row->state]);
		if (row->done_at != 0)
			rp_row_interval(&out, Max(GetCurrentTimestamp() - row->done_at, 0));
		else
			rp_row_null(&out);
		texts_add(&out, row->missing_columns);
		rp_row_text(&out, row->error);
		rp_row_time(&out, row->failing_since);
		rp_row_end(&out);
	}
	return (Datum) 0;
}

static void
waiting_add(RpRow *row, const RpFeed *feed, int64 partner_id)
{
	const char *name = get_rel_name(feed->table);
	bool shows_key;
	RpCatalog catalog;
	uint64 n;

	if (name == NULL)
		return;
	shows_key = rp_table_is_readable(feed->table);
	rp_feed_state_open(&catalog);
	n = rp_catalog_run("SELECT key_values - '', reason, since FROM " RP_FEEDS_SCHEMA ".waiting"
					   " WHERE partner_id = $1 AND schema_name = $2 AND table_name = $3",
					   SPI_OK_SELECT,
					   (RpArg[]) {rp_arg_int8(partner_id),
								  rp_arg_name(get_namespace_name(get_rel_namespace(feed->table))),
								  rp_arg_name(name)},
					   3);
	for (uint64 i = 0; i < n; i++)
	{
		rp_row_name(row, feed->partner);
		rp_row_oid(row, feed->table);
		rp_row_datum(row, PointerGetDatum(DatumGetJsonbP(rp_column(i, 1))), !shows_key);
		rp_row_datum(row, rp_column(i, 2), false);
		rp_row_time(row, DatumGetTimestampTz(rp_column(i, 3)));
		rp_row_end(row);
	}
	rp_catalog_close(&catalog);
}

/* SQL: get_waiting_rows(). */
Datum
rp_get_waiting_rows(PG_FUNCTION_ARGS)
{
	const ListCell *partner;
	const ListCell *feed;
	RpRow row;

	rp_row_begin(&row, fcinfo);
	foreach(partner, rp_feed_readable_node() != NULL ? rp_feed_definitions()->partners : NIL)
		foreach(feed, ((RpPartner *) lfirst(partner))->feeds[RP_RECEIVE])
			waiting_add(&row, lfirst(feed), ((RpPartner *) lfirst(partner))->id);
	return (Datum) 0;
}
