/*
 * migration.c
 *	  Brings the feeds of an earlier release into the present form.
 *
 * Each role can read the definitions of release 0.2.0 (labels.c). So the feed node does not wait
 * for the next call of a user, but stores them again once all members are updated. They keep their
 * ids, so no table is compared.
 */
#include "postgres.h"

#include "miscadmin.h"
#include "utils/guc.h"

#include "feeds/feed_node.h"
#include "feeds/labels.h"
#include "feeds/migration.h"
#include "feeds/receive.h"
#include "feeds/state_tables.h"
#include "node/status/protocol.h"
#include "query/catalog.h"
#include "schema/turn/lock.h"
#include "support/monotonic.h"
#include "support/pinned_settings.h"
#include "tables/feed_label.h"

/* No round runs while the worker waits for the turn. */
#define TURN_TIMEOUT "2s"
#define RETRY_US (20 * USECS_PER_SEC)
#define LOOK_US USECS_PER_SEC

static void
definitions_store_again(void)
{
	const ListCell *cell;

	foreach(cell, rp_labels_read(RP_FEED_PROVIDER, InvalidOid).tables)
	{
		Oid table = ((RpLabeledTable *) lfirst(cell))->table;

		if (rp_labels_read(RP_FEED_PROVIDER, table).has_public)
			rp_table_feeds_publish(table, rp_table_feeds(table));
	}
	rp_partners_publish(rp_partners_read());
	Assert(!rp_feed_definitions()->has_public);
}

void
rp_feeds_migrate(RpNode *node)
{
	rp_feed_state_migrate(node);
	if (rp_labels_are_private() && rp_partners_read()->has_public)
		definitions_store_again();
}

/* Callback of rp_feed_transaction(). The new table gets an owner that all members have. */
static void
worker_migrate(void *node)
{
	const RpFeedDefinitions *definitions = rp_feed_definitions();
	int level;
	Oid user;
	int context;

	if (!definitions->has_public || definitions->partners == NIL ||
		rp_protocol_group(node) < P2P_PROTOCOL_PRIVATE_FEEDS ||
		rp_feed_node_obstacle(node, definitions) != NULL)
		return;
	level = NewGUCNestLevel();
	rp_setting_override("replp2p.ddl_lock_timeout", TURN_TIMEOUT);
	rp_schema_lock(node, RP_SCHEMA_ALL);
	rp_feed_state_owners_check();
	GetUserIdAndSecContext(&user, &context);
	SetUserIdAndSecContext(rp_table_owner(rp_table_of(RP_FEEDS_SCHEMA, "positions")), context);
	rp_feed_state_migrate(node);
	definitions_store_again();
	SetUserIdAndSecContext(user, context);
	AtEOXact_GUC(false, level);
}

void
rp_feeds_migrate_if_due(RpNode *node)
{
	static int64 due_us = 0;
	const ErrorData *error;

	if (rp_monotonic_us() < due_us)
		return;
	error = rp_feed_transaction(worker_migrate, node);
	if (error != NULL)
		ereport(LOG_SERVER_ONLY, errcode(error->sqlerrcode),
				errmsg("could not move the definitions of feeds out of pg_seclabel: %s",
					   error->message));
	due_us = rp_monotonic_us() + (error != NULL ? RETRY_US : LOOK_US);
}
