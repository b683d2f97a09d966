/*
 * script_settings.c
 *	  Lets the script of an extension extend the search_path of clients, if a worker runs it.
 *
 * Some scripts of PostGIS do that. They read pg_settings.reset_val, store the longer path by ALTER
 * DATABASE, and set it for the session. So the pinned path of a worker must not reach a script, and
 * the script's settings must not stay in the worker.
 *
 * A script runs as a superuser, and an ordinary role may have stored the path of the database. So
 * the script sees the path of the server. What it appends to that is appended to the stored path.
 */
#include "postgres.h"

#include "catalog/namespace.h"
#include "catalog/pg_database.h"
#include "commands/dbcommands.h"
#include "miscadmin.h"
#include "utils/builtins.h"
#include "utils/guc.h"
#include "utils/memutils.h"
#include "utils/varlena.h"

#include "schema/script_settings.h"
#include "schema/stored_settings.h"
#include "support/catalog.h"
#include "support/pinned_settings.h"

static const char *path_at_start;     /* of the server */
static const char *shown_path = NULL; /* the default of the running script */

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
script_run(const RpUtilityCall *call)
{
	const char *path = server_path();
	int level = NewGUCNestLevel();

	/* a value of the session does not follow the default */
	(void) set_config_option("search_path", namespace_search_path, PGC_USERSET, PGC_S_SESSION,
							 GUC_ACTION_SAVE, true, 0, false);
	PG_TRY();
	{
		shown_path = path;
		SetConfigOption("search_path", path, PGC_SUSET, PGC_S_OVERRIDE);
		rp_utility_continue(call);
	}
	PG_FINALLY();
	{
		shown_path = NULL;
		SetConfigOption("search_path", RP_PINNED_SEARCH_PATH, PGC_SUSET, PGC_S_OVERRIDE);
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

/* If a SET clause extends the shown path, let it extend that of the database instead. */
static void
path_rebase(VariableSetStmt *set)
{
	List *shown = path_split(shown_path);
	List *wanted = path_split(ExtractSetVariableArgs(set));
	List *added = list_copy_tail(wanted, list_length(shown));
	StringInfo path = makeStringInfo();
	ListCell *cell;

	if (!equal(list_truncate(wanted, list_length(shown)), shown))
		return;
	foreach(cell, list_union(path_split(stored_path(MyDatabaseId, shown_path)), added))
		appendStringInfo(path, "%s%s", path->len > 0 ? ", " : "",
						 quote_identifier(strVal(lfirst(cell))));
	rp_stored_value_put(set, path->data);
}

static bool
stores_path(const Node *statement)
{
	const AlterDatabaseSetStmt *alter = (const AlterDatabaseSetStmt *) statement;

	return IsA(alter, AlterDatabaseSetStmt) && alter->setstmt->kind == VAR_SET_VALUE &&
		   pg_strcasecmp(alter->setstmt->name, "search_path") == 0 &&
		   get_database_oid(alter->dbname, true) == MyDatabaseId;
}

void
rp_script_settings_utility(RpUtilityCall *call)
{
	const Node *statement = call->planned->utilityStmt;

	if (shown_path != NULL && stores_path(statement))
	{
		call->planned = copyObject(call->planned);
		path_rebase(castNode(AlterDatabaseSetStmt, call->planned->utilityStmt)->setstmt);
	}
	if (rp_settings_are_pinned && shown_path == NULL &&
		(IsA(statement, CreateExtensionStmt) || IsA(statement, AlterExtensionStmt)))
		script_run(call);
	else
		rp_utility_continue(call);
}
