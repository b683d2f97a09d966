/*
 * former_feeds.c
 *	  What the group remembers of a feed that has ended, or has lost its table.
 *
 * The row of a definition (labels.c) outlives its label. It has each name that its table has had,
 * with the present one last:
 *
 *	  - An ended feed tells a later one which columns the partner has got, and which rows have come
 *		from the partner. It stays until a later feed supersedes it, or the partner is dropped.
 *	  - A feed is lost if one of its names now belongs to a table without that feed. For example, a
 *		migration copies price to price_new, drops price, and renames price_new to price.
 */
#include "postgres.h"

#include "access/xact.h"
#include "utils/builtins.h"
#include "utils/snapmgr.h"
#include "utils/varlena.h"

#include "feeds/former_feeds.h"
#include "feeds/labels.h"
#include "feeds/state.h"
#include "feeds/state_tables.h"
#include "support/settings.h"
#include "wal/local_deletes.h"

#define DEFINITIONS RP_FEEDS_SCHEMA ".definitions"
#define OF_FEED " definition ->> 'partner' = $2 AND definition ->> 'direction' = $3"

static RpArg
node_arg(RpNode *node)
{
	return rp_arg_bytes(&node->members[RP_SELF].origin.id, sizeof(P2pId));
}

static uint64
rows_change(const char *sql, int expected, const RpArg *args, int nargs)
{
	uint64 n;

	if (!rp_labels_are_private())
		return 0;
	rp_feed_state_owner_check("definitions");
	n = rp_catalog_execute(sql, expected, args, nargs);
	if (n > 0 && expected == SPI_OK_DELETE)
		rp_deletes_announce(rp_table_of(RP_FEEDS_SCHEMA, "definitions"));
	return n;
}

static RpFeed *
feed_of_row(uint64 row, Oid table)
{
	return rp_feed_parse(table, &DatumGetJsonbPCopy(rp_column(row, 1))->root);
}

List *
rp_former_feeds(RpNode *node, const RpFeed *feed)
{
	RpArg args[] = {rp_arg_text(rp_relation_name(feed->table)), rp_arg_text(feed->partner),
					rp_arg_text(rp_direction_names[feed->direction]), node_arg(node)};
	MemoryContext memory = CurrentMemoryContext;
	List *feeds = NIL;
	RpCatalog catalog;
	uint64 n;

	if (!rp_labels_are_private())
		return NIL;
	rp_feed_state_open(&catalog);
	n = rp_catalog_run(
		"SELECT definition, CASE ended_on WHEN $4 THEN ended_at END FROM " DEFINITIONS
		" WHERE ended_on IS NOT NULL AND $1 = ANY (names) AND" OF_FEED,
		SPI_OK_SELECT, args, lengthof(args));
	MemoryContextSwitchTo(memory);
	for (uint64 row = 0; row < n; row++)
	{
		RpFormerFeed *former = palloc_object(RpFormerFeed);

		*former = (RpFormerFeed) {feed_of_row(row, feed->table),
								  FullTransactionIdFromU64(rp_column_int8_or_zero(row, 2))};
		feeds = lappend(feeds, former);
	}
	rp_catalog_close(&catalog);
	return feeds;
}

List *
rp_lost_feeds(void)
{
	static RpStatement query = {
		"SELECT DISTINCT ON (c.oid, definition ->> 'partner', definition ->> 'direction')"
		" definition, c.oid FROM " DEFINITIONS ", unnest(names) name"
		" JOIN pg_class c ON c.oid = to_regclass(name) AND relkind IN ('r', 'p')"
		" WHERE ended_on IS NULL AND NOT EXISTS (SELECT FROM pg_seclabel"
		"  WHERE (objoid, classoid, objsubid) = (c.oid, c.tableoid, 0)"
		"  AND strpos(label, '\"' || id || '\"') > 0)",
		SPI_OK_SELECT};
	MemoryContext memory = CurrentMemoryContext;
	List *feeds = NIL;
	RpCatalog catalog;
	uint64 n;

	if (!rp_labels_are_private())
		return NIL;
	rp_feed_state_open(&catalog);
	n = rp_statement_run(&query, NULL, 0);
	MemoryContextSwitchTo(memory);
	for (uint64 row = 0; row < n; row++)
	{
		RpFeed *feed = feed_of_row(row, DatumGetObjectId(rp_column(row, 2)));

		/* two tables with feeds can swap their names */
		if (rp_table_feed(feed->table, feed->partner, feed->direction) == NULL)
			feeds = lappend(feeds, feed);
	}
	rp_catalog_close(&catalog);
	return feeds;
}

/* A transaction that is running now can write the rows as soon as this one has committed. */
static FullTransactionId
oldest_running(void)
{
	FullTransactionId own = GetTopFullTransactionId();
	TransactionId oldest = GetLatestSnapshot()->xmin;

	if (TransactionIdFollows(oldest, XidFromFullTransactionId(own)))
		return own;
	return FullTransactionIdFromU64(U64FromFullTransactionId(own) -
									(uint32) (XidFromFullTransactionId(own) - oldest));
}

void
rp_feed_end_note(RpNode *node, const RpFeed *feed)
{
	RpArg args[] = {rp_arg_int8(feed->id), rp_arg_text(rp_feed_json(feed)),
					rp_arg_text(rp_relation_name(feed->table)), node_arg(node),
					rp_arg_int8((int64) U64FromFullTransactionId(oldest_running()))};

	(void) rows_change("UPDATE " DEFINITIONS " SET definition = $2::text::jsonb,"
					   " names = ARRAY[$3::text], ended_on = $4, ended_at = $5 WHERE id = $1",
					   SPI_OK_UPDATE, args, lengthof(args));
}

/* A new sender has the columns of the former ones, and a new receiver the rows of its filter. */
void
rp_former_feeds_supersede(const RpFeed *feed)
{
	RpArg args[] = {rp_arg_text(rp_relation_name(feed->table)), rp_arg_text(feed->partner),
					rp_arg_text(rp_direction_names[feed->direction]),
					rp_arg_text(rp_feed_json(feed))};

	(void) rows_change("DELETE FROM " DEFINITIONS
					   " WHERE ended_on IS NOT NULL AND $1 = ANY (names) AND" OF_FEED
					   " AND ($3 = 'send' OR coalesce($4::text::jsonb -> 'filter'"
					   "  = definition -> 'filter', NOT $4::text::jsonb ? 'filter'))",
					   SPI_OK_DELETE, args, lengthof(args));
}

bool
rp_lost_feeds_forget(Oid table, const char *partner, RpDirection direction)
{
	const RpFeed *present;
	RpArg args[4];

	if (direction == RP_DIRECTIONS)
	{
		bool has_sent = rp_lost_feeds_forget(table, partner, RP_SEND);

		return rp_lost_feeds_forget(table, partner, RP_RECEIVE) || has_sent;
	}
	present = rp_table_feed(table, partner, direction);
	args[0] = rp_arg_text(rp_relation_name(table));
	args[1] = rp_arg_text(partner);
	args[2] = rp_arg_text(rp_direction_names[direction]);
	args[3] = rp_arg_int8(present != NULL ? present->id : 0);
	return rows_change("UPDATE " DEFINITIONS " SET names = array_remove(names, $1::text)"
					   " WHERE ended_on IS NULL AND $1 = ANY (names) AND id <> $4 AND" OF_FEED,
					   SPI_OK_UPDATE, args, lengthof(args)) > 0;
}

void
rp_former_feeds_drop(const char *partner)
{
	(void) rows_change("DELETE FROM " DEFINITIONS " WHERE definition ->> 'partner' = $1",
					   SPI_OK_DELETE, (RpArg[]) {rp_arg_text(partner)}, 1);
}

void
rp_feed_table_renamed(Oid table, const char *former_name)
{
	RpArg args[] = {rp_arg_text(former_name), rp_arg_text(rp_relation_name(table))};

	(void) rows_change("UPDATE " DEFINITIONS
					   " SET names = array_remove(names, $2::text) || $2::text"
					   " WHERE names[cardinality(names)] = $1",
					   SPI_OK_UPDATE, args, lengthof(args));
}
