/*
 * uninstall.c
 *	  Undoes what the extension has changed in a database, when it is dropped.
 *
 * Afterwards a dump does not mention the extension. But users can still need two things of ours:
 * next_id(), and the displaced rows. Both move to a new schema, former_group. For example:
 *
 *	  CREATE TABLE customer (id bigint PRIMARY KEY DEFAULT replp2p.next_id(), email text UNIQUE)
 *
 *	  before DROP EXTENSION					afterwards
 *	  the default calls replp2p.next_id()	it calls former_group.next_id(), which draws from an
 *											ordinary sequence that begins above all earlier ids
 *	  (7, 'ann@example.com') is displaced	the row is in the table former_group.displaced, as JSON
 *
 * The function keeps its OID, so all defaults, domains and views that call it continue to work.
 *
 * The work has two steps, which utility_steps.c nests around the server's DROP:
 *
 *	  inner		rp_uninstall_read_utility() runs before the DROP, when the workers have stopped. It
 *				reads our tables into a Remains, and takes next_id() out of the extension.
 *	  outer		rp_uninstall_utility() changes the objects of users after the DROP. Its commands
 *				bypass our hooks, so they are neither sent nor refused.
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/namespace.h"
#include "catalog/pg_constraint.h"
#include "miscadmin.h"
#include "nodes/parsenodes.h"
#include "tcop/utility.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"

#include "guard/uninstall.h"
#include "membership/adopted_roles.h"
#include "node/lifecycle/drops.h"
#include "node/local_node.h"
#include "placement/provider.h"
#include "query/catalog.h"
#include "schema/command.h"
#include "schema/send/key_index.h"
#include "sequences/alone.h"
#include "tables/feed_label.h"
#include "tables/placement_label.h"

#define KEPT_SCHEMA "former_group"

/* What the inner step has read. A text is empty if there is nothing. */
typedef struct Remains
{
	List *sequence_positions; /* where the divided sequences continue (sequences/alone.h) */
	List *keyed_tables;       /* OIDs of the tables whose replica identity we have chosen */
	char *incomplete_tables;  /* names of the shells, and of the tables that are set aside */
	char *displaced_rows;     /* as JSON */
	char *first_id;           /* of the new next_id(); empty if no object calls the function */
	char *schema;             /* name of the new schema; NULL until it is created */
} Remains;

/* Belongs to the innermost running DROP. */
static Remains *remains = NULL;

/* Run a command that no hook and no event trigger sees. */
static void
command_run(const char *text)
{
	PlannedStmt *planned = makeNode(PlannedStmt);
	RpCatalog catalog;

	planned->commandType = CMD_UTILITY;
	planned->utilityStmt = rp_command_parse(text)->stmt;
	rp_catalog_open(&catalog);
	standard_ProcessUtility(planned, text, false, PROCESS_UTILITY_SUBCOMMAND, NULL, NULL,
							None_Receiver, NULL);
	rp_catalog_close(&catalog);
	CommandCounterIncrement();
}

/*
 * Create the new schema on the first call, and return its name. Never use an existing schema, which
 * could belong to any role: try former_group_2 and so on.
 */
static const char *
schema_provide(Remains *found)
{
	if (found->schema != NULL)
		return found->schema;
	found->schema = KEPT_SCHEMA;
	for (int n = 2; OidIsValid(get_namespace_oid(found->schema, true)); n++)
		found->schema = psprintf(KEPT_SCHEMA "_%d", n);
	command_run(psprintf("CREATE SCHEMA %s", found->schema));
	command_run(psprintf("GRANT USAGE ON SCHEMA %s TO PUBLIC", found->schema));
	return found->schema;
}

static void
remains_read(Remains *found)
{
	found->sequence_positions = rp_alone_positions_find();
	/* a table in a publication keeps its replica identity, which the publication needs, too */
	found->keyed_tables = rp_catalog_oids(
		"SELECT c.oid FROM replp2p.chosen_keys JOIN pg_class c ON c.oid = relation"
		" WHERE relreplident = 'i' AND NOT EXISTS (SELECT FROM replp2p._publications_of(c.oid))");
	found->incomplete_tables =
		rp_catalog_text("SELECT concat(string_agg(relation::text, ', ' ORDER BY relation::text))"
						" FROM replp2p.aside_tables JOIN pg_class c ON c.oid = relation",
						NULL, 0);
	found->displaced_rows = rp_catalog_text(
		"SELECT concat(json_agg(json_build_object('table_name', relation, 'row_data', row_data)))"
		" FROM replp2p.displaced_rows JOIN pg_class c ON c.oid = relation",
		NULL, 0);
	/*
	 * An id has the milliseconds since 2000 above its lowest 22 bits (sequences/next_id.c). Begin a
	 * day ahead, since the clocks of other nodes can differ. The join with pg_depend leaves no row
	 * if no object calls next_id().
	 */
	found->first_id =
		rp_catalog_text("SELECT concat(max((greatest(last_value, 1000 * extract(epoch FROM"
						"  now() - '2000-01-01 UTC'::timestamptz))::bigint + 86400000) << 22))"
						" FROM replp2p.id_limit, pg_depend WHERE refclassid = 'pg_proc'::regclass"
						" AND refobjid = 'replp2p.next_id()'::regprocedure",
						NULL, 0);
}

/* The received rows stay, and become writable. The labels go with all others. */
static void
feeds_remove(void)
{
	ListCell *cell;

	/* first, because the trigger cannot be dropped while its partner exists */
	if (rp_labeled_objects(RP_PARTNER_PROVIDER) != NIL)
		command_run("DROP SCHEMA IF EXISTS " RP_FEEDS_SCHEMA " CASCADE");
	foreach(cell, rp_catalog_oids("SELECT tgrelid FROM pg_trigger WHERE tgparentid = 0"
								  " AND tgname = '" RP_RECEIVED_TRIGGER "'"
								  " AND tgfoid = to_regproc('" RP_RECEIVED_FUNCTION "')"))
		command_run(psprintf("DROP TRIGGER " RP_RECEIVED_TRIGGER " ON %s",
							 rp_relation_name(lfirst_oid(cell))));
}

void
rp_uninstall_read_utility(RpUtilityCall *call)
{
	if (rp_command_drops_extension(call->planned->utilityStmt))
	{
		remains_read(remains);
		feeds_remove();
		/* otherwise the DROP would fail, or remove the defaults that call next_id() */
		if (remains->first_id[0] != '\0')
		{
			command_run("ALTER EXTENSION replp2p DROP FUNCTION replp2p.next_id()");
			command_run(psprintf("ALTER FUNCTION replp2p.next_id() SET SCHEMA %s",
								 schema_provide(remains)));
		}
	}
	rp_utility_continue(call);
}

/* Give the moved next_id() a body that needs no extension. */
static void
next_id_replace(const char *schema, const char *first_id)
{
	command_run(psprintf("CREATE SEQUENCE %s.ids START %s", schema, first_id));
	command_run(psprintf("GRANT USAGE ON SEQUENCE %s.ids TO PUBLIC", schema));
	command_run(psprintf("CREATE OR REPLACE FUNCTION %s.next_id() RETURNS bigint"
						 " RETURN nextval('%s.ids')",
						 schema, schema));
	command_run(psprintf("COMMENT ON FUNCTION %s.next_id() IS NULL", schema));
	ereport(WARNING, errcode(ERRCODE_WARNING),
			errmsg("function %s.next_id() replaces replp2p.next_id()", schema),
			errhint("Change the code that calls it by its name."));
}

static void
displaced_keep(const char *schema, const char *rows)
{
	RpArg arg = rp_arg_text(rows);

	command_run(psprintf("CREATE TABLE %s.displaced (table_name text, row_data jsonb)", schema));
	(void) rp_catalog_execute(psprintf("INSERT INTO %s.displaced SELECT * FROM"
									   " json_populate_recordset(NULL::%s.displaced, $1::json)",
									   schema, schema),
							  SPI_OK_INSERT, &arg, 1);
	ereport(WARNING, errcode(ERRCODE_WARNING),
			errmsg("displaced rows are now in table %s.displaced", schema),
			errdetail("Other rows have their unique values, or their parents are missing."),
			errhint("Insert those that you need with other values."));
}

/* Rename the checks that stand in for NOT NULL (schema/late_rows/relax.c). */
static void
stand_ins_rename(void)
{
	ListCell *cell;

	foreach(cell, rp_catalog_oids("SELECT oid FROM pg_constraint"
								  " WHERE contype = 'c' AND conname ~ '_replp2p_not_null$'"))
	{
		const char *name = get_constraint_name(lfirst_oid(cell));
		int kept = (int) (strlen(name) - strlen("replp2p_not_null"));

		RenameConstraintById(lfirst_oid(cell), psprintf("%.*srelaxed_not_null", kept, name));
	}
}

/* Reset our settings for this database, and for roles in it. */
static void
settings_reset(void)
{
	RpArg arg = rp_arg_oid(MyDatabaseId);
	RpCatalog catalog;
	uint64 n;

	rp_catalog_open(&catalog);
	n = rp_catalog_run("SELECT setrole, split_part(setting, '=', 1)"
					   " FROM pg_db_role_setting, unnest(setconfig) setting"
					   " WHERE setdatabase = $1 AND setting ~* '^replp2p[.]'",
					   SPI_OK_SELECT, &arg, 1);
	for (uint64 i = 0; i < n; i++)
		rp_role_setting_store(NULL, DatumGetObjectId(rp_column(i, 1)),
							  TextDatumGetCString(rp_column(i, 2)), NULL);
	rp_catalog_close(&catalog);
}

/* The outer step, after the extension is dropped. */
static void
traces_remove(Remains *found)
{
	ListCell *cell;

	rp_alone_continue(found->sequence_positions);
	rp_placements_forget();
	(void) rp_catalog_execute("DELETE FROM pg_seclabel WHERE provider ^@ 'replp2p_'", SPI_OK_DELETE,
							  NULL, 0);
	foreach(cell, found->keyed_tables)
	{
		/* set REPLICA IDENTITY DEFAULT again, unless the DROP has removed the table, too */
		if (get_rel_name(lfirst_oid(cell)) != NULL)
			command_run(rp_key_choice_command(&(RpKeyChoice) {lfirst_oid(cell)}));
	}
	stand_ins_rename();
	settings_reset();
	if (found->first_id[0] != '\0')
		next_id_replace(found->schema, found->first_id);
	if (found->displaced_rows[0] != '\0')
		displaced_keep(schema_provide(found), found->displaced_rows);
	if (found->incomplete_tables[0] != '\0')
		ereport(WARNING, errcode(ERRCODE_WARNING),
				errmsg("these tables lack rows in this database: %s", found->incomplete_tables),
				errdetail("They were placed on other nodes, or set aside."),
				errhint("Keep a database that has their rows, or copy them from there."));
}

void
rp_uninstall_utility(RpUtilityCall *call)
{
	bool existed = rp_extension_exists();
	Remains found = {.incomplete_tables = "", .displaced_rows = "", .first_id = ""};
	Remains *outer = remains;

	/* an event trigger of this DROP can run another DROP */
	remains = &found;
	PG_TRY();
	{
		rp_utility_continue(call);
	}
	PG_FINALLY();
	{
		remains = outer;
	}
	PG_END_TRY();
	if (existed && !rp_extension_exists())
		traces_remove(&found);
}
