/*
 * settings.c
 *	  The settings that the server of a node needs.
 *
 * A node that can lead connects to its own server as the synchronous standby "replp2p". If the
 * setting names that standby and the connection fails, all commits of the server wait. So the
 * program looks for obstacles first, and takes the setting back if no connection appears.
 */
#include "postgres_fe.h"

#include "commands.h"
#include "files.h"
#include "output.h"
#include "settings.h"

#define LOOK_US 50000
#define MAX_LOOKS 200

bool
settings_prepare(Session *node, bool for_leader)
{
	const PGresult *settings = sql_rows(node, settings_sql, ARGS(for_leader ? "true" : "false"));

	for (int i = 0; i < PQntuples(settings); i++)
	{
		sql_change(node, PQgetvalue(settings, i, 0), NO_ARGS);
		if (!options.dry_run)
			pg_log_info("%s", PQgetvalue(settings, i, 0));
	}
	if (PQntuples(settings) == 0)
		return true;
	if (options.dry_run)
	{
		puts("-- restart the server");
		return true;
	}
	if (sql_value(node, "SELECT 1 FROM pg_stat_replication", NO_ARGS) != NULL)
		pg_log_warning("if this server has standbys, give them the same settings first");
	pg_log_info("these settings need a restart of the server at %s:", session_place(node));
	fprintf(stderr, "\n%s\n\n",
			sql_value(node,
					  "SELECT coalesce('sudo pg_ctlcluster ' || array_to_string(regexp_match("
					  "  file, '^/etc/postgresql/([^/]+)/([^/]+)/'), ' ') || ' restart',"
					  " format('pg_ctl restart -D %L  # as the user that runs it', "
					  "current_setting('data_directory')))"
					  " FROM current_setting('config_file') file",
					  NO_ARGS));
	return false;
}

bool
standby_is_missing(Session *node)
{
	return sql_value(node,
					 "SELECT 1 FROM replp2p.stat_members WHERE self AND role = 'peer'"
					 " AND current_setting('synchronous_standby_names') !~* '\\mreplp2p\\M'",
					 NO_ARGS) != NULL;
}

bool
standby_is_possible(Session *node)
{
	const PGresult *obstacles = sql_rows(node, standby_sql, NO_ARGS);

	for (int i = 0; i < PQntuples(obstacles); i++)
	{
		pg_log_info("on the server at %s, %s:", session_place(node), PQgetvalue(obstacles, i, 0));
		fprintf(stderr, "\n%s\n\n", text_clean(PQgetvalue(obstacles, i, 1)));
	}
	return PQntuples(obstacles) == 0 || options.dry_run;
}

static void
setting_change(Session *node, const char *sql)
{
	sql_change(node, sql, NO_ARGS);
	sql_change(node, "SELECT pg_reload_conf()", NO_ARGS);
	if (!options.dry_run)
		pg_log_info("at %s: %s", session_place(node), sql);
}

bool
standby_add(Session *node)
{
	setting_change(node, "ALTER SYSTEM SET synchronous_standby_names = 'replp2p'");
	for (int i = 0; i < MAX_LOOKS; i++)
	{
		if (options.dry_run ||
			sql_value(node,
					  "SELECT 1 FROM pg_stat_replication"
					  " WHERE application_name = 'replp2p' AND sync_state = 'sync'",
					  NO_ARGS) != NULL)
			return true;
		pg_usleep(LOOK_US);
	}
	standby_remove(node);
	pg_log_error("the server at %s could not connect to itself as a standby", session_place(node));
	pg_log_error_hint("See its log.");
	return false;
}

void
standby_remove(Session *node)
{
	setting_change(node, "ALTER SYSTEM RESET synchronous_standby_names");
}
