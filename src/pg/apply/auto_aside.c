/*
 * auto_aside.c
 *	  Sets a table aside if one of its changes keeps failing: replp2p.set_aside_after.
 *
 * The effect is that of set_aside(): the node skips the changes of the table, refuses writes to it,
 * and applies everything else.
 *
 * Setting a table aside helps only if the table is the cause. So it is not done for a schema
 * change, for a TRUNCATE of tables of several owners, or if the server lacks a resource, such as
 * disk space.
 *
 * Called by upkeep.c.
 */
#include "postgres.h"

#include "access/xact.h"

#include "apply/auto_aside.h"
#include "apply/ready.h"
#include "node/apply_status.h"
#include "node/at_commit.h"
#include "support/catalog.h"
#include "support/monotonic.h"
#include "support/settings.h"

#define LOOK_INTERVAL_US 1000000

static bool some_origin_fails(const RpNode *node);
static void tables_set_aside(RpNode *node);

void
rp_auto_aside_upkeep(RpNode *node)
{
	static int64 next_us = 0;

	if (rp_set_aside_after_s == 0 || !some_origin_fails(node))
		return;
	if (rp_monotonic_us() >= next_us)
	{
		StartTransactionCommand();
		tables_set_aside(node);
		CommitTransactionCommand();
		next_us = rp_monotonic_us() + LOOK_INTERVAL_US;
	}
	rp_apply_wake_by(next_us);
}

/* Only this process writes the states, so it needs no lock. */
static bool
some_origin_fails(const RpNode *node)
{
	for (int slot = RP_SELF + 1; slot < node->nmembers; slot++)
	{
		if (node->applying->origins[slot].state == RP_APPLY_ERROR)
			return true;
	}
	return false;
}

/* Set the tables aside that have failed for long enough. */
static void
tables_set_aside(RpNode *node)
{
	RpArg args[] = {rp_arg_int4(rp_set_aside_after_s)};
	RpCatalog catalog;
	uint64 n;

	rp_catalog_open(&catalog);
	n = rp_catalog_run(
		"INSERT INTO replp2p.aside_tables (relation)"
		" SELECT unnest(t.tables) FROM replp2p.failed_transactions f,"
		" LATERAL (SELECT array_agg(oid) AS tables FROM pg_class"
		"  WHERE oid = ANY (f.relation || f.more_relations) AND relkind = 'r'"
		"  HAVING count(DISTINCT relowner) = 1 AND count(*) > cardinality(f.more_relations)) t"
		" WHERE f.schema_name <> 'replp2p' AND NOT f.blames_server"
		" AND f.first_attempt <= clock_timestamp() - $1 * interval '1 s'"
		" EXCEPT SELECT relation::oid FROM replp2p.aside_tables RETURNING relation::text",
		SPI_OK_INSERT_RETURNING, args, lengthof(args));
	for (uint64 i = 0; i < n; i++)
		ereport(WARNING,
				errmsg("table %s was set aside, because a change of it keeps failing",
					   SPI_getvalue(SPI_tuptable->vals[i], SPI_tuptable->tupdesc, 1)),
				errdetail("It is read-only here, and lacks the changes of other nodes "
						  "(replp2p.set_aside_after)."),
				errhint("Remove the cause, which the server log shows. "
						"Then call replp2p.sync_table()."));
	rp_catalog_close(&catalog);
	if (n > 0)
		rp_members_changed(node);
}
