/*
 * upkeep.c
 *	  What the feed worker of each member does about changes that no log shows.
 *
 * It announces the silent changes of its node (tables/silent_changes.c), and stores the landmark of
 * the server's start (transfer/landmarks.c). On the feed node, it lets the received tables be
 * compared that have changed silently on any member.
 */
#include "postgres.h"

#include "catalog/partition.h"
#include "utils/lsyscache.h"

#include "feeds/feed_node.h"
#include "feeds/position.h"
#include "feeds/receive.h"
#include "feeds/state.h"
#include "feeds/upkeep.h"
#include "membership/start_check.h"
#include "support/settings.h"
#include "tables/silent_changes.h"
#include "transfer/landmarks.h"

/* Let the feeds that write the rows of a table or partition compare it. */
static void
table_doubt(const RpFeedDefinitions *definitions, Oid relid)
{
	const ListCell *table;
	const ListCell *cell;

	foreach(table,
			lcons_oid(relid, get_rel_relispartition(relid) ? get_partition_ancestors(relid) : NIL))
		foreach(cell, rp_table_feeds(lfirst_oid(table)))
		{
			const RpFeed *feed = lfirst(cell);
			const RpPartner *partner = rp_partner_find(definitions, feed->partner);

			if (partner != NULL && feed->direction == RP_RECEIVE)
				rp_feed_state_doubt(partner->id, feed->table);
		}
}

static void
received_doubt(const RpFeedDefinitions *definitions, const List *tables)
{
	Oid state_schema = get_rel_namespace(rp_table_of(RP_FEEDS_SCHEMA, "positions"));
	bool doubts_all = false;
	const ListCell *cell;

	/* a repaired position may be ahead of the rows */
	foreach(cell, tables)
		doubts_all |=
			!OidIsValid(lfirst_oid(cell)) || get_rel_namespace(lfirst_oid(cell)) == state_schema;
	foreach(cell, doubts_all ? definitions->partners : NIL)
		rp_feed_state_doubt(((RpPartner *) lfirst(cell))->id, InvalidOid);
	foreach(cell, doubts_all ? NIL : tables)
		table_doubt(definitions, lfirst_oid(cell));
}

/* Callback of rp_feed_transaction(). */
static void
upkeep_run(void *arg)
{
	RpNode *node = arg;
	const RpFeedDefinitions *definitions = rp_feed_definitions();

	/* a restored node must not use a seq again */
	if (definitions->partners == NIL || rp_confirmation_is_due(node))
		return;
	rp_sender_required(node);
	rp_landmark_start_store(node);
	rp_silent_changes_announce();
	if (rp_feed_node_obstacle(node, definitions) == NULL)
		received_doubt(definitions, rp_silent_changes_take());
}

void
rp_feed_upkeep(RpNode *node)
{
	const ErrorData *error = rp_feed_transaction(upkeep_run, node);

	if (error != NULL)
		elog(DEBUG1, "the upkeep of feeds has failed: %s", error->message);
}
