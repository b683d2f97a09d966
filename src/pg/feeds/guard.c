/*
 * guard.c
 *	  Keeps clients from writing received rows.
 *
 * Each row has one group that writes it. receive_table() gives the table an ordinary trigger, which
 * checks the old and the new row of each change. Like a foreign key, it does not fire for the feed
 * worker, for apply, or for the rows of a dump, which are restored before the triggers.
 */
#include "postgres.h"

#include "catalog/namespace.h"
#include "catalog/partition.h"
#include "catalog/pg_class.h"
#include "commands/trigger.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"

#include "feeds/filter.h"
#include "feeds/guard.h"
#include "guard/writes.h"
#include "node/workers/worker.h"
#include "tables/feed_label.h"

/* The rows that one partner writes. */
typedef struct ReceivedRows
{
	const RpFeed *feed;
	List *filter;
} ReceivedRows;

/* What the trigger keeps during a statement. */
typedef struct GuardedTable
{
	Oid table;
	List *received;
} GuardedTable;

PG_FUNCTION_INFO_V1(rp_guard_received_rows);

/* Return the feeds (RpFeed *) by which a table, or a partitioned table above it, is received. */
static List *
receiving_feeds(Oid table)
{
	List *tree = get_rel_relispartition(table) ? get_partition_ancestors(table) : NIL;
	List *feeds = NIL;
	const ListCell *cell;

	foreach(cell, rp_feed_definitions()->feeds)
	{
		RpFeed *feed = lfirst(cell);

		if (feed->direction == RP_RECEIVE &&
			(feed->table == table || list_member_oid(tree, feed->table)))
			feeds = lappend(feeds, feed);
	}
	return feeds;
}

pg_noreturn static void
write_refuse(const RpFeed *feed, const char *what)
{
	ereport(ERROR, errcode(ERRCODE_READ_ONLY_SQL_TRANSACTION),
			errmsg("cannot %s rows of table \"%s\" that are received from partner \"%s\"", what,
				   get_rel_name(feed->table), feed->partner),
			errdetail("Each row has one group that writes it."),
			errhint("Change the rows in that group, or end the feed by replp2p.stop_table()."));
}

static const GuardedTable *
guarded_table(FmgrInfo *function, Oid table)
{
	GuardedTable *guarded = function->fn_extra;
	MemoryContext old;
	const ListCell *cell;

	if (guarded != NULL && guarded->table == table)
		return guarded;
	old = MemoryContextSwitchTo(function->fn_mcxt);
	guarded = palloc0_object(GuardedTable);
	guarded->table = table;
	foreach(cell, receiving_feeds(table))
	{
		ReceivedRows *rows = palloc_object(ReceivedRows);

		rows->feed = lfirst(cell);
		rows->filter = rp_filter_make(rows->feed->filter, table);
		guarded->received = lappend(guarded->received, rows);
	}
	MemoryContextSwitchTo(old);
	return function->fn_extra = guarded;
}

/* SQL: the function of the trigger RP_RECEIVED_TRIGGER. */
Datum
rp_guard_received_rows(PG_FUNCTION_ARGS)
{
	const TriggerData *trigger = (TriggerData *) fcinfo->context;
	const ListCell *cell;

	if (!CALLED_AS_TRIGGER(fcinfo) || !TRIGGER_FIRED_AFTER(trigger->tg_event) ||
		!TRIGGER_FIRED_FOR_ROW(trigger->tg_event))
		ereport(ERROR, errcode(ERRCODE_E_R_I_E_TRIGGER_PROTOCOL_VIOLATED),
				errmsg("this function is only for the trigger of a received table"),
				errhint("Call replp2p.receive_table()."));
	if (rp_in_worker)
		return PointerGetDatum(NULL);
	foreach(cell, guarded_table(fcinfo->flinfo, RelationGetRelid(trigger->tg_relation))->received)
	{
		const ReceivedRows *rows = lfirst(cell);

		if (rp_filter_covers(rows->filter, trigger->tg_trigslot) ||
			(TRIGGER_FIRED_BY_UPDATE(trigger->tg_event) &&
			 rp_filter_covers(rows->filter, trigger->tg_newslot)))
			write_refuse(rows->feed, "write");
	}
	return PointerGetDatum(NULL);
}

/* A restore empties a table that it has just created, before the table has its trigger. */
static bool
is_guarded(Oid table)
{
	return OidIsValid(get_trigger_oid(table, RP_RECEIVED_TRIGGER, true));
}

void
rp_feed_truncate_utility(RpUtilityCall *call)
{
	const ListCell *cell;

	foreach(cell, rp_in_worker
					  ? NIL
					  : rp_truncated_tables(castNode(TruncateStmt, call->planned->utilityStmt)))
	{
		const List *feeds = is_guarded(lfirst_oid(cell)) ? receiving_feeds(lfirst_oid(cell)) : NIL;

		if (feeds != NIL)
			write_refuse(linitial(feeds), "truncate");
	}
	rp_utility_continue(call);
}
