/*
 * views.c
 *	  The functions behind the views partners, feeds and waiting_rows.
 *
 * The definitions and the stored state are the same on all members. How the last round has ended is
 * known only where it ran: on the feed node, or for a partner that connects and receives, on the
 * member that it has asked.
 */
#include "postgres.h"

#include "miscadmin.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/timestamp.h"

#include "feeds/comparison.h"
#include "feeds/feed_node.h"
#include "feeds/status.h"
#include "node/progress/leadership.h"
#include "support/row_builder.h"
#include "support/settings.h"
#include "support/texts.h"
#include "tables/tables.h"

/* A feed is late after ten intervals without a round, but not before this. */
#define LATE_US (30 * USECS_PER_SEC)

PG_FUNCTION_INFO_V1(rp_get_partners);
PG_FUNCTION_INFO_V1(rp_get_feeds);
PG_FUNCTION_INFO_V1(rp_get_waiting_rows);

/* What the rows of one partner and direction have in common. */
typedef struct FeedView
{
	const RpPartner *partner;
	RpPartnerStatus all;
	RpFeedStatus status;
	bool runs_here;
	const RpReceiverState *state; /* NULL for a sender, and if this node hides its tables */
} FeedView;

/* Return the node of this database if its tables can be read, or NULL. */
static RpNode *
readable_node(void)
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

static FeedView
view_make(RpNode *node, const RpFeedDefinitions *definitions, const RpPartner *partner,
		  RpDirection direction)
{
	FeedView view = {partner};
	const char *chosen;
	const char *obstacle;

	if (node == NULL)
		return view;
	view.all = rp_partner_status(node, partner->id);
	view.status = view.all.of[direction];
	view.state = direction == RP_RECEIVE ? rp_feed_state_read(partner->id) : NULL;
	if (direction == RP_SEND && partner->dsn == NULL)
	{
		view.runs_here = view.status.done_at != 0 || view.status.reason != P2P_FEED_FINE;
		return view;
	}
	chosen = rp_feed_node_name(node, definitions);
	view.runs_here = chosen != NULL && strcmp(chosen, rp_member_name(node, RP_SELF)) == 0;
	if (view.runs_here && (obstacle = rp_feed_node_obstacle(node, definitions)) != NULL)
	{
		view.status.reason = P2P_FEED_ELSEWHERE;
		view.status.quotes_rows = false;
		rp_text_store(view.status.error, sizeof(view.status.error), obstacle);
	}
	return view;
}

static bool
is_unasked(const FeedView *view, Oid table)
{
	for (int i = 0; i < RP_MAX_UNASKED; i++)
	{
		if (view->all.unasked[i] == table)
			return true;
	}
	return false;
}

static const char *
state_name(const FeedView *view, const RpFeed *feed, const RpReceivedTable *table)
{
	const RpFeedStatus *status = &view->status;

	if ((view->state != NULL && view->state->stopped != P2P_FEED_FINE) ||
		(view->runs_here && rp_feed_stop_text(status->reason) != NULL))
		return "stopped";
	if (view->runs_here && status->reason != P2P_FEED_FINE)
		return "failing";
	if (view->runs_here && status->done_at != 0 &&
		GetCurrentTimestamp() - status->done_at >
			Max(LATE_US, 10 * INT64CONST(1000) * rp_feed_interval_ms))
		return "late";
	if (table != NULL && table->phase == RP_PHASE_NOT_SENT)
		return "not sent";
	if (table != NULL && rp_is_compared(table))
		return "comparing";
	if (!view->runs_here)
		return "elsewhere";
	if (feed->direction == RP_SEND && is_unasked(view, feed->table))
		return "not received";
	return status->done_at == 0 || (feed->direction == RP_RECEIVE && table == NULL) ? "starting"
																					: "current";
}

/* Return the columns that only the sender has. This takes no lock on the table. */
static List *
columns_missing(Oid relid, const RpReceivedTable *table)
{
	List *names = NIL;

	for (P2pReader r = rp_block_reader(table->columns); rp_wire_continues(&r);)
	{
		P2pFeedColumn column;

		p2p_get_feed_column(&r, &column);
		if (!column.is_key && get_attnum(relid, rp_wire_string(column.name)) == InvalidAttrNumber)
			names = lappend(names, rp_wire_string(column.name));
	}
	return names;
}

static void
texts_add(RpRow *row, const List *texts)
{
	rp_row_datum(row, texts != NIL ? rp_texts_array(texts) : (Datum) 0, texts == NIL);
}

static void
feed_add(RpRow *row, const FeedView *view, const RpFeed *feed)
{
	const char *name = get_rel_name(feed->table);
	const RpReceivedTable *table = NULL;
	RpFeedStatus status = view->runs_here ? view->status : (RpFeedStatus) {0};

	if (name == NULL)
		return;
	if (view->state != NULL)
		table = rp_received_table_find(view->state->tables,
									rp_wire_text(get_namespace_name(get_rel_namespace(feed->table))),
									rp_wire_text(name));
	if (view->state != NULL && view->state->stopped != P2P_FEED_FINE)
		rp_text_store(status.error, sizeof(status.error), rp_feed_stop_text(view->state->stopped));
	else
		rp_error_hide_rows(status.error, status.quotes_rows);
	rp_row_name(row, feed->partner);
	rp_row_text(row, rp_direction_names[feed->direction]);
	rp_row_oid(row, feed->table);
	rp_row_datum(row, PointerGetDatum(feed->filter), feed->filter == NULL);
	texts_add(row, feed->columns);
	rp_row_text(row, state_name(view, feed, table));
	if (status.done_at != 0)
		rp_row_interval(row, Max(GetCurrentTimestamp() - status.done_at, 0));
	else
		rp_row_null(row);
	texts_add(row, table != NULL ? columns_missing(feed->table, table) : NIL);
	rp_row_text(row, status.error);
	rp_row_time(row, status.failing_since);
	rp_row_end(row);
}

/* SQL: get_feeds(). */
Datum
rp_get_feeds(PG_FUNCTION_ARGS)
{
	const RpFeedDefinitions *definitions = rp_feed_definitions();
	RpNode *node = readable_node();
	const ListCell *partner;
	const ListCell *feed;
	RpRow row;

	rp_row_begin(&row, fcinfo);
	foreach(partner, definitions->partners)
	{
		for (int direction = 0; direction < RP_DIRECTIONS; direction++)
		{
			FeedView view = view_make(node, definitions, lfirst(partner), direction);

			foreach(feed, view.partner->feeds[direction])
				feed_add(&row, &view, lfirst(feed));
		}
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
	n = rp_catalog_run("SELECT key_values, reason, since FROM " RP_FEEDS_SCHEMA ".waiting"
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
	foreach(partner, readable_node() != NULL ? rp_feed_definitions()->partners : NIL)
		foreach(feed, ((RpPartner *) lfirst(partner))->feeds[RP_RECEIVE])
			waiting_add(&row, lfirst(feed), ((RpPartner *) lfirst(partner))->id);
	return (Datum) 0;
}
