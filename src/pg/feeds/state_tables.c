/*
 * state_tables.c
 *	  Creates and migrates the tables that have the state of feeds (state.c).
 *
 * These tables are replicated and dumped like those of users, so ALTER EXTENSION cannot change
 * them. A list of steps builds them, and each step is a schema change of the whole group. A step
 * has run if its column exists. So tables of any release, also from a dump, show what they lack.
 *
 * Each function that defines a feed runs the missing steps, since it has the turn anyway. Until
 * then, existing feeds must work without the columns of later steps. A step with a protocol version
 * also waits until all members are updated.
 */
#include "postgres.h"

#include "access/xact.h"
#include "miscadmin.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"

#include "feeds/state_tables.h"
#include "node/status/protocol.h"
#include "query/catalog.h"
#include "schema/send/publish.h"
#include "support/settings.h"

typedef struct Step
{
	const char *table;
	const char *column; /* one that the step adds */
	const char *command;
	uint8 protocol; /* that the group must have reached */
} Step;

/* ONLY APPEND steps that add a column with a default, because existing feeds do not write it. */
static const Step steps[] = {
	{"positions", "partner_id",
	 "CREATE TABLE " RP_FEEDS_SCHEMA ".positions (partner_id bigint PRIMARY KEY,"
	 " round bigint NOT NULL, position bytea NOT NULL, stopped integer NOT NULL,"
	 " stored_at timestamptz NOT NULL)"},
	{"tables", "partner_id",
	 "CREATE TABLE " RP_FEEDS_SCHEMA ".tables (partner_id bigint, schema_name name,"
	 " table_name name, digest bytea NOT NULL, columns bytea NOT NULL, own_digest bytea NOT NULL,"
	 " phase \"char\" NOT NULL, repeats boolean NOT NULL, started bigint NOT NULL,"
	 " cursor bytea NOT NULL, keys bytea NOT NULL,"
	 " PRIMARY KEY (partner_id, schema_name, table_name))"},
	{"waiting", "partner_id",
	 "CREATE TABLE " RP_FEEDS_SCHEMA ".waiting (partner_id bigint, schema_name name,"
	 " table_name name, key_hash bytea, key bytea NOT NULL, key_values jsonb NOT NULL,"
	 " reason text NOT NULL, since timestamptz NOT NULL,"
	 " PRIMARY KEY (partner_id, schema_name, table_name, key_hash))"},
	{"handovers", "node_name",
	 "CREATE TABLE " RP_FEEDS_SCHEMA ".handovers (node_name name PRIMARY KEY,"
	 " handover bigint NOT NULL)"},
	{"definitions", "id",
	 "CREATE TABLE " RP_FEEDS_SCHEMA ".definitions (id bigint PRIMARY KEY,"
	 " definition jsonb NOT NULL, names text[] NOT NULL, ended_on bytea, ended_at bigint)",
	 P2P_PROTOCOL_PRIVATE_FEEDS},
};

/* Return the roles that a new object can have privileges for, as a list for REVOKE. */
static const char *
default_grantees(void)
{
	return rp_catalog_text(
		"SELECT concat_ws(', ', 'PUBLIC', string_agg(DISTINCT quote_ident(rolname), ', '))"
		" FROM pg_default_acl, aclexplode(defaclacl) a JOIN pg_roles r ON r.oid = a.grantee"
		" WHERE NOT rolsuper",
		NULL, 0);
}

void
rp_feed_state_create(RpNode *node)
{
	rp_publish_command("CREATE SCHEMA " RP_FEEDS_SCHEMA);
	rp_publish_command("COMMENT ON SCHEMA " RP_FEEDS_SCHEMA " IS 'state of the feeds of replp2p; "
					   "internal, see the views replp2p.feeds and replp2p.waiting_rows'");
	rp_publish_command(
		psprintf("REVOKE ALL ON SCHEMA " RP_FEEDS_SCHEMA " FROM %s", default_grantees()));
	/* for pg_dump */
	rp_publish_command("GRANT USAGE ON SCHEMA " RP_FEEDS_SCHEMA " TO pg_database_owner");
	rp_feed_state_migrate(node);
}

void
rp_feed_state_migrate(RpNode *node)
{
	bool has_changed = false;

	for (const Step *step = steps; step < steps + lengthof(steps); step++)
	{
		if (get_attnum(rp_table_of(RP_FEEDS_SCHEMA, step->table), step->column) !=
				InvalidAttrNumber ||
			(step->protocol != 0 && !rp_protocol_reached(node, step->protocol)))
			continue;
		rp_publish_command(step->command);
		CommandCounterIncrement();
		Assert(get_attnum(rp_table_of(RP_FEEDS_SCHEMA, step->table), step->column) > 0);
		has_changed = true;
	}
	if (!has_changed)
		return;
	rp_publish_command(psprintf("REVOKE ALL ON ALL TABLES IN SCHEMA " RP_FEEDS_SCHEMA " FROM %s",
								default_grantees()));
	rp_publish_command("GRANT SELECT ON ALL TABLES IN SCHEMA " RP_FEEDS_SCHEMA
					   " TO pg_database_owner");
	CommandCounterIncrement();
}

void
rp_feed_state_drop(void)
{
	for (const Step *step = steps; step < steps + lengthof(steps); step++)
	{
		if (!OidIsValid(rp_table_of(RP_FEEDS_SCHEMA, step->table)))
			continue;
		rp_publish_command(psprintf("DROP TABLE " RP_FEEDS_SCHEMA ".%s", step->table));
		CommandCounterIncrement();
	}
	rp_publish_command("DROP SCHEMA " RP_FEEDS_SCHEMA);
	CommandCounterIncrement();
}

/* Our statements run as a superuser, and the owner of a table could make them run its code. */
void
rp_feed_state_owner_check(const char *name)
{
	Oid table = rp_table_of(RP_FEEDS_SCHEMA, name);

	if (!OidIsValid(table) || !superuser_arg(rp_table_owner(table)) ||
		!superuser_arg(rp_namespace_owner(get_rel_namespace(table))))
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("table " RP_FEEDS_SCHEMA ".%s is missing, or belongs to no superuser", name),
				errhint("Give the schema and its tables to a superuser. replp2p.add_partner() "
						"creates a missing table."));
}

void
rp_feed_state_owners_check(void)
{
	for (const Step *step = steps; step < steps + lengthof(steps); step++)
	{
		if (step->protocol == 0 || OidIsValid(rp_table_of(RP_FEEDS_SCHEMA, step->table)))
			rp_feed_state_owner_check(step->table);
	}
}
