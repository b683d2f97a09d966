/*
 * script_settings.c
 *	  Lets the script of an extension extend the search_path of clients, if a worker runs it.
 *
 * Some scripts of PostGIS do that. They read pg_settings.reset_val, store the longer path by ALTER
 * DATABASE, and set it for the session. So the pinned path of a worker must not reach a script, and
 * the script's settings must not stay in the worker.
 *
 * A script runs as a superuser, and ordinary roles may control schemas in the path of clients. So
 * it sees a placeholder, and the schemas of the extensions that it requires. The server puts these
 * into the path of each script anyway. ALTER DATABASE then stores the real path in their place.
 */
#include "postgres.h"

#include "catalog/namespace.h"
#include "catalog/pg_database.h"
#include "commands/dbcommands.h"
#include "commands/extension.h"
#include "miscadmin.h"
#include "utils/builtins.h"
#include "utils/guc.h"
#include "utils/memutils.h"
#include "utils/varlena.h"

#include "query/catalog.h"
#include "schema/command.h"
#include "schema/run/script_settings.h"
#include "schema/stored_settings.h"
#include "support/pinned_settings.h"

/* No user can create a schema of this name. */
#define PLACEHOLDER "pg_path_of_clients"

static const char *path_at_start; /* of the server */
static bool is_running = false;   /* CREATE or ALTER EXTENSION, in a worker */
static Oid shown_to = InvalidOid; /* the extension whose requirements are in the default path */

void
rp_script_settings_install(void)
{
	path_at_start = MemoryContextStrdup(TopMemoryContext, namespace_search_path);
}

/* Return the search_path that is stored for a database, or for all with InvalidOid; or `usual`. */
static char *
stored_path(Oid database, const char *usual)
{
	RpArg args[] = {rp_arg_oid(database), rp_arg_text(usual)};

	return rp_catalog_text(
		"SELECT coalesce(max(substr(s, 13)), $2) FROM pg_db_role_setting, unnest(setconfig) s"
		" WHERE (setdatabase, setrole) = ($1, 0) AND s ^@ 'search_path='",
		args, lengthof(args));
}

static char *
server_path(void)
{
	RpArg at_start = rp_arg_text(path_at_start);

	return stored_path(
		InvalidOid,
		rp_catalog_text("SELECT coalesce((SELECT setting FROM pg_show_all_file_settings()"
						" WHERE lower(name) = 'search_path' ORDER BY seqno DESC LIMIT 1), $1)",
						&at_start, 1));
}

static void
default_set(const char *path)
{
	SetConfigOption("search_path", path, PGC_SUSET, PGC_S_OVERRIDE);
}

static void
requirements_show(Oid extension)
{
	RpArg arg = rp_arg_oid(extension);

	shown_to = extension;
	default_set(rp_catalog_text(
		"SELECT concat_ws(', ', '" PLACEHOLDER "',"
		"  string_agg(extnamespace::regnamespace::text, ', ' ORDER BY extname))"
		" FROM pg_extension e JOIN pg_depend ON (refclassid, refobjid) = (e.tableoid, e.oid)"
		" WHERE (classid, objid) = ('pg_extension'::regclass, $1)"
		" AND extnamespace <> 'pg_catalog'::regnamespace",
		&arg, 1));
}

static void
script_run(const RpUtilityCall *call)
{
	int level = NewGUCNestLevel();

	/* a value of the session does not follow the default */
	(void) set_config_option("search_path", namespace_search_path, PGC_USERSET, PGC_S_SESSION,
							 GUC_ACTION_SAVE, true, 0, false);
	PG_TRY();
	{
		is_running = true;
		shown_to = InvalidOid;
		default_set(PLACEHOLDER);
		rp_utility_continue(call);
	}
	PG_FINALLY();
	{
		is_running = false;
		default_set(RP_PINNED_SEARCH_PATH);
	}
	PG_END_TRY();
	AtEOXact_GUC(false, level);
}

/* Return the schemas of a valid path, as String *. */
static List *
path_split(const char *path)
{
	List *schemas;
	ListCell *cell;

	(void) SplitIdentifierString(pstrdup(path), ',', &schemas);
	foreach(cell, schemas)
		lfirst(cell) = makeString(lfirst(cell));
	return schemas;
}

/* Replace the default path of the script in a SET clause by the path of clients. */
static void
placeholder_replace(VariableSetStmt *set)
{
	List *shown = path_split(GetConfigOptionResetString("search_path"));
	List *wanted = path_split(ExtractSetVariableArgs(set));
	List *schemas = NIL;
	StringInfo path = makeStringInfo();
	ListCell *cell;

	foreach(cell, wanted)
	{
		if (strcmp(strVal(lfirst(cell)), PLACEHOLDER) == 0)
			schemas = list_union(schemas, path_split(stored_path(MyDatabaseId, server_path())));
		else if (list_member(shown, lfirst(cell)))
			shown = list_delete(shown, lfirst(cell)); /* the script has added a second one */
		else
			schemas = list_append_unique(schemas, lfirst(cell));
	}
	foreach(cell, schemas)
		appendStringInfo(path, "%s%s", path->len > 0 ? ", " : "",
						 quote_identifier(strVal(lfirst(cell))));
	rp_stored_value_put(set, path->data);
}

static bool
stores_placeholder(Node *statement)
{
	ListCell *cell;

	foreach(cell, rp_stored_settings(statement))
	{
		VariableSetStmt *set = lfirst(cell);

		if ((set->kind == VAR_SET_VALUE || set->kind == VAR_SET_CURRENT) &&
			pg_strcasecmp(set->name, "search_path") == 0 &&
			list_member(path_split(ExtractSetVariableArgs(set)), makeString(PLACEHOLDER)))
			return true;
	}
	return false;
}

/* ERROR unless a statement sets a setting of this database. Its owner may have chosen the path. */
static void
destination_check(const Node *statement)
{
	const AlterDatabaseSetStmt *alter = (const AlterDatabaseSetStmt *) statement;

	if (!IsA(alter, AlterDatabaseSetStmt) || get_database_oid(alter->dbname, true) != MyDatabaseId)
		ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				errmsg("the script of an extension stores the default search_path for a role, a "
					   "function or another database"),
				errhint("Create or update the extension on this node yourself, after SET "
						"replp2p.replicate_ddl = off."));
}

void
rp_script_settings_utility(RpUtilityCall *call)
{
	Node *statement = call->planned->utilityStmt;

	if (is_running && stores_placeholder(statement))
	{
		destination_check(statement);
		call->planned = copyObject(call->planned);
		placeholder_replace(castNode(AlterDatabaseSetStmt, call->planned->utilityStmt)->setstmt);
	}
	/* with CASCADE, one command runs several scripts */
	if (is_running && creating_extension && shown_to != CurrentExtensionObject)
		requirements_show(CurrentExtensionObject);
	if (rp_settings_are_pinned && !is_running && rp_command_runs_script(statement))
		script_run(call);
	else
		rp_utility_continue(call);
}
