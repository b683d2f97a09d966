/*
 * script_settings.c
 *	  Gives the script of an extension the default search_path of clients, if a worker runs it.
 *
 * A script can add its schema to that path, as those of PostGIS do. It reads pg_settings.reset_val,
 * stores the longer path by ALTER DATABASE, and sets it for the session. So the pinned path of a
 * worker must not reach the script, and the script's settings must not stay in the worker.
 *
 * The script runs as a superuser. So it gets no path that an ordinary role can have stored.
 */
#include "postgres.h"

#include "catalog/namespace.h"
#include "catalog/pg_database.h"
#include "commands/extension.h"
#include "miscadmin.h"
#include "utils/guc.h"
#include "utils/memutils.h"

#include "schema/script_settings.h"
#include "support/catalog.h"
#include "support/depend.h"
#include "support/pinned_settings.h"

static const char *path_at_start; /* of the server */
static bool is_withheld = false;  /* the running script has the pinned path as its default */

void
rp_script_settings_install(void)
{
	path_at_start = MemoryContextStrdup(TopMemoryContext, namespace_search_path);
}

/* Return the search_path of a new session. NULL if an ordinary role can have chosen it. */
static const char *
clients_path(void)
{
	RpArg args[] = {rp_arg_oid(MyDatabaseId), rp_arg_text(path_at_start)};

	if (!superuser_arg(rp_object_owner(DatabaseRelationId, MyDatabaseId)) &&
		rp_catalog_execute("SELECT FROM pg_db_role_setting, unnest(setconfig) s"
						   " WHERE (setdatabase, setrole) = ($1, 0) AND s ^@ 'search_path='",
						   SPI_OK_SELECT, args, 1) > 0)
		return NULL;
	return rp_catalog_text(
		"SELECT coalesce((SELECT substr(s, 13) FROM pg_db_role_setting, unnest(setconfig) s"
		"  WHERE setdatabase IN ($1, 0) AND setrole = 0 AND s ^@ 'search_path='"
		"  ORDER BY setdatabase DESC LIMIT 1),"
		" (SELECT setting FROM pg_show_all_file_settings() WHERE lower(name) = 'search_path'"
		"  ORDER BY seqno DESC LIMIT 1), $2)",
		args, lengthof(args));
}

static void
script_run(const RpUtilityCall *call)
{
	const char *path = clients_path();
	int level = NewGUCNestLevel();

	/* a value of the session does not follow the default */
	(void) set_config_option("search_path", namespace_search_path, PGC_USERSET, PGC_S_SESSION,
							 GUC_ACTION_SAVE, true, 0, false);
	PG_TRY();
	{
		is_withheld = path == NULL;
		if (!is_withheld)
			SetConfigOption("search_path", path, PGC_SUSET, PGC_S_OVERRIDE);
		rp_utility_continue(call);
	}
	PG_FINALLY();
	{
		SetConfigOption("search_path", RP_PINNED_SEARCH_PATH, PGC_SUSET, PGC_S_OVERRIDE);
		is_withheld = false;
	}
	PG_END_TRY();
	AtEOXact_GUC(false, level);
}

static bool
stores_path(const Node *statement)
{
	const char *name = IsA(statement, AlterDatabaseSetStmt)
						   ? ((const AlterDatabaseSetStmt *) statement)->setstmt->name
						   : NULL;

	return name != NULL && pg_strcasecmp(name, "search_path") == 0;
}

void
rp_script_settings_utility(RpUtilityCall *call)
{
	const Node *statement = call->planned->utilityStmt;

	if (is_withheld && stores_path(statement))
		ereport(ERROR, errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				errmsg("an extension cannot change the search_path that is stored for the database "
					   "of an ordinary role"),
				errhint(
					"Check that setting, because the script will use it as a superuser. Then let "
					"a superuser own the database until the script has run. For a join, do that "
					"at the sponsor, and call replp2p.wait_for_ready()."));
	if (rp_settings_are_pinned && !creating_extension &&
		(IsA(statement, CreateExtensionStmt) || IsA(statement, AlterExtensionStmt)))
		script_run(call);
	else
		rp_utility_continue(call);
}
