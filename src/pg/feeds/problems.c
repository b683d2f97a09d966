/*
 * problems.c
 *	  Finds out whether a feed would do less than its definition says.
 *
 * A new definition with such a problem is refused. But a schema change can bring one later, so the
 * view feeds and health() look again. They need only the catalogs, so each member says the same.
 */
#include "postgres.h"

#include "catalog/pg_class.h"
#include "catalog/pg_inherits.h"
#include "storage/lock.h"
#include "utils/lsyscache.h"

#include "feeds/locks.h"
#include "feeds/problems.h"
#include "feeds/table.h"
#include "query/catalog.h"
#include "support/attempt.h"

typedef struct Trial
{
	const RpFeed *feed;
	bool flows;
	P2pBlock described;
} Trial;

static void
columns_check(const RpFeed *feed)
{
	const ListCell *cell;

	if (feed->lost_column != NULL)
		ereport(ERROR, errcode(ERRCODE_UNDEFINED_COLUMN),
				errmsg("column \"%s\" of the feed was dropped or replaced", feed->lost_column),
				errhint("Call replp2p.%s_table() again, with the columns that it should have now.",
						rp_direction_names[feed->direction]));
	foreach(cell, feed->columns)
	{
		const char *name = lfirst(cell);
		AttrNumber attnum = strlen(name) < NAMEDATALEN ? get_attnum(feed->table, name) : 0;
		char generated = attnum > 0 ? get_attgenerated(feed->table, attnum) : '\0';

		if (attnum <= 0)
			ereport(ERROR, errcode(ERRCODE_UNDEFINED_COLUMN),
					errmsg("table \"%s\" has no column \"%s\"", get_rel_name(feed->table), name),
					errhint("Give the names without quotes, as in ARRAY['id', 'name']."));
		if (feed->direction == RP_SEND && generated != '\0' &&
			generated != ATTRIBUTE_GENERATED_STORED)
			ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
					errmsg("virtual column \"%s\" cannot be sent", name),
					errhint("Make it a stored column, or let the receiver generate it."));
	}
}

/* A query of the table shows the rows of its children, but these have their own keys and columns.
 */
static void
children_check(const RpFeed *feed)
{
	const ListCell *cell;

	if (feed->direction != RP_SEND || get_rel_relkind(feed->table) != RELKIND_RELATION)
		return;
	foreach(cell, find_inheritance_children(feed->table, NoLock))
	{
		if (get_rel_persistence(lfirst_oid(cell)) != RELPERSISTENCE_TEMP &&
			rp_table_feed(lfirst_oid(cell), feed->partner, RP_SEND) == NULL)
			ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
					errmsg("table \"%s\" has the child %s, whose rows are not sent",
						   get_rel_name(feed->table), rp_relation_name(lfirst_oid(cell))),
					errhint("First call replp2p.send_table() for each child. The receiver needs "
							"the same tables."));
	}
}

void
rp_feed_whole_check(const RpFeed *feed)
{
	columns_check(feed);
	children_check(feed);
}

/* Callback of rp_attempt_if(). A monitor must not wait for a migration. */
static void
feed_try(void *arg)
{
	const Trial *trial = arg;
	RpFeedTable *table;

	rp_feed_whole_check(trial->feed);
	if (trial->flows)
		return;
	if (rp_feed_table_is_locked(trial->feed))
		ereport(ERROR, errcode(ERRCODE_OBJECT_IN_USE),
				errmsg("table \"%s\" is locked by another session",
					   get_rel_name(trial->feed->table)),
				errhint("The feed continues when that has ended; see pg_locks."));
	table = rp_feed_table_open(trial->feed, AccessShareLock);
	if (table == NULL)
		return;
	if (trial->feed->direction == RP_SEND)
		rp_feed_columns_choose(table);
	else if (trial->described.length > 0)
		rp_feed_columns_match(table, trial->described);
	rp_feed_table_close(table);
	/* the locks of thousands of tables would not fit into the lock table */
	LockReleaseCurrentOwner(NULL, 0);
}

const char *
rp_feed_problem(const RpFeed *feed, bool flows, P2pBlock described)
{
	const ErrorData *error =
		rp_attempt_if(feed_try, &(Trial) {feed, flows, described}, rp_is_no_cancellation);

	if (error == NULL || !rp_error_is_lasting(error->sqlerrcode) ||
		error->sqlerrcode == RP_FEED_ELSEWHERE)
		return NULL;
	return error->hint != NULL ? psprintf("%s. %s", error->message, error->hint) : error->message;
}
