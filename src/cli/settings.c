/*
 * settings.c
 *	  The settings that the server of a node needs.
 *
 * A node that can lead connects to its own server as the synchronous standby "replp2p". If the
 * setting names that standby and the connection fails, all commits of the server wait. So the
 * program looks for obstacles first, and takes the setting back if no connection appears.
 *
 * A later run, on any machine, must tell the program's settings from the user's own. So each has
 * a note beside it in postgresql.auto.conf: a custom setting with the former value. The server
 * reads the note of synchronous_standby_names, too (pg/sync/demand.c).
 */
#include "postgres_fe.h"

#include "commands.h"
#include "files.h"
#include "group_settings.h"
#include "output.h"
#include "peers.h"
#include "settings.h"

#define LOOK_US 50000
#define MAX_LOOKS 200

#define NOTE_PREFIX "replp2p_before."
/* Begins the names of the notes of init and add, which outlast a leader. */
#define FOR_NODE "node_"
#define NOTE_UNSET "unset"
/* As in queries/settings.sql. */
#define NEEDED_WORKERS "9"
#define AMPLE_WORKERS "24"
#define RESERVED_CONNECTIONS "12"

#define LIBRARIES "shared_preload_libraries"
#define OTHER_REPLICATION \
	"(SELECT FROM pg_replication_slots WHERE slot_name !~ '^replp2p_' UNION ALL" \
	" SELECT FROM pg_stat_replication WHERE application_name <> 'replp2p' UNION ALL" \
	" SELECT FROM pg_publication) u"

/* Ask the user for a restart. Returns whether the command can go on. */
static bool
restart_ask(Session *node)
{
	if (options.dry_run)
	{
		puts("-- restart the server");
		return true;
	}
	if (sql_value(node, "SELECT 1 FROM pg_stat_replication", NO_ARGS) != NULL)
		pg_log_warning("first give its physical standbys the same settings, and restart them; "
					   "otherwise they stop replaying");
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

const char *
setting_stored(Session *node, const char *name)
{
	return sql_value(node,
					 "SELECT setting FROM pg_file_settings WHERE lower(name) = $1"
					 " AND sourcefile LIKE '%/postgresql.auto.conf' ORDER BY seqno DESC",
					 ARGS(name));
}

/* Before PostgreSQL 17, ALTER SYSTEM accepts only a custom setting that the session knows. */
void
custom_setting_store(Session *node, const char *name, const char *value_sql)
{
	sql_change(node, psprintf("SET %s = ''", name), NO_ARGS);
	sql_change(node, psprintf("ALTER SYSTEM SET %s = %s", name, value_sql), NO_ARGS);
}

static void
note_write(Session *node, const char *name, const char *value_sql)
{
	custom_setting_store(node, psprintf(NOTE_PREFIX "%s", name), value_sql);
}

static void
setting_replace(Session *node, const char *name, const char *value)
{
	const char *before = setting_stored(node, name);

	note_write(node, name, sql_literal(node, before != NULL ? before : NOTE_UNSET));
	setting_change(node, psprintf("ALTER SYSTEM SET %s = '%s'", name, value));
}

/* Give a setting the value in a note, if it still has ours. Returns whether that was so. */
static bool
setting_restore(Session *node, const char *note_kind, const char *name, const char *value)
{
	const char *note = psprintf("%s%s", note_kind, name);
	const char *before = setting_stored(node, psprintf(NOTE_PREFIX "%s", note));
	const char *now = setting_stored(node, name);
	bool is_ours = before != NULL && now != NULL && strcmp(now, value) == 0;

	if (is_ours)
		setting_change(node,
					   strcmp(before, NOTE_UNSET) == 0
						   ? psprintf("ALTER SYSTEM RESET %s", name)
						   : psprintf("ALTER SYSTEM SET %s = %s", name, sql_literal(node, before)));
	if (before != NULL)
		note_write(node, note, "DEFAULT");
	return is_ours;
}

/* After workers_remove(), the server has enough workers only until its next start. */
bool
workers_add(Session *node)
{
	const PGresult *lacks =
		sql_rows(node,
				 "SELECT setting::int < $1, coalesce((SELECT f.setting FROM pg_file_settings f"
				 "  WHERE lower(f.name) = s.name ORDER BY seqno DESC LIMIT 1),"
				 " CASE source WHEN 'configuration file' THEN boot_val ELSE setting END)::int < $1"
				 " FROM pg_settings s WHERE name = 'max_worker_processes'",
				 ARGS(NEEDED_WORKERS));

	if (PQgetvalue(lacks, 0, 1)[0] == 't')
		setting_replace(node, "max_worker_processes", AMPLE_WORKERS);
	return PQgetvalue(lacks, 0, 0)[0] == 'f' || restart_ask(node);
}

void
workers_remove(Session *node)
{
	(void) setting_restore(node, "", "max_worker_processes", AMPLE_WORKERS);
}

bool
standby_add(Session *node)
{
	setting_replace(node, "synchronous_standby_names", "replp2p");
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

bool
standby_is_named(Session *node)
{
	return sql_value(
			   node,
			   "SELECT 1 WHERE current_setting('synchronous_standby_names') ~* '\\mreplp2p\\M'",
			   NO_ARGS) != NULL;
}

bool
standby_is_of_user(Session *node)
{
	return setting_stored(node, NOTE_PREFIX "synchronous_standby_names") == NULL &&
		   sql_value(
			   node,
			   "SELECT 1 FROM pg_file_settings WHERE lower(name) = 'synchronous_standby_names'"
			   " AND applied AND setting ~* '\\mreplp2p\\M'",
			   NO_ARGS) != NULL;
}

bool
standby_remove(Session *node)
{
	return setting_restore(node, "", "synchronous_standby_names", "replp2p");
}

void
settings_require(Session *node, Session *via, const char *dsn)
{
	bool for_leader = via != NULL && node_column(via, "term") != NULL;
	const PGresult *settings = sql_rows(node, settings_sql, ARGS(for_leader ? "true" : "false"));

	for (int i = 0; i < PQntuples(settings); i++)
	{
		const char *name = PQgetvalue(settings, i, 0);
		const char *sql = psprintf("ALTER SYSTEM SET %s = %s", name, PQgetvalue(settings, i, 1));
		const char *before = setting_stored(node, name);

		if (setting_stored(node, psprintf(NOTE_PREFIX FOR_NODE "%s", name)) == NULL)
			note_write(node, psprintf(FOR_NODE "%s", name),
					   sql_literal(node, before != NULL ? before : NOTE_UNSET));
		sql_change(node, sql, NO_ARGS);
		if (!options.dry_run)
			pg_log_info("%s", sql);
	}
	if (PQntuples(settings) == 0 || PQgetvalue(settings, 0, 2)[0] == 'f')
		return;
	access_print(node, dsn);
	if (restart_ask(node))
		return;
	pg_log_info("then run this command again");
	action_await(node, options.name, "needs restart");
}

/* The values of queries/settings.sql, and what else may need them. Without them, a start can fail.
 */
static const struct
{
	const char *name;
	const char *value;
	const char *users;
} node_settings[] = {
	{"max_worker_processes", AMPLE_WORKERS, "pg_subscription"},
	{"max_replication_slots", "64",
	 "(SELECT FROM pg_replication_slots WHERE slot_name !~ '^replp2p_'"
	 " UNION ALL SELECT FROM pg_replication_origin WHERE roname !~ '^replp2p_') u"},
	{"max_active_replication_origins", "64", "pg_replication_origin WHERE roname !~ '^replp2p_'"},
	{"max_wal_senders", "10", OTHER_REPLICATION},
	{"wal_level", "logical", OTHER_REPLICATION},
};

/* Other libraries may have been added since. ALTER SYSTEM cannot store an empty list. */
static void
library_remove(Session *server)
{
	const char *stored = setting_stored(server, LIBRARIES);
	const char *others = sql_value(
		server,
		"SELECT string_agg(quote_literal(library), ', ') FROM string_to_table($1, ',') item,"
		" btrim(item, ' \"') library WHERE library !~ '\\mreplp2p\\M'"
		" HAVING string_agg(library, ',') IS DISTINCT FROM (SELECT translate(setting, ' \"', '')"
		"  FROM pg_file_settings WHERE lower(name) = '" LIBRARIES "'"
		"  AND sourcefile NOT LIKE '%/postgresql.auto.conf' ORDER BY seqno DESC LIMIT 1)",
		ARGS(stored));

	if (stored != NULL && strstr(stored, "replp2p") != NULL)
		setting_change(server, psprintf("ALTER SYSTEM SET " LIBRARIES " = %s",
										others != NULL ? others : "DEFAULT"));
	if (setting_stored(server, NOTE_PREFIX FOR_NODE LIBRARIES) != NULL)
		note_write(server, FOR_NODE LIBRARIES, "DEFAULT");
}

/* Take back the connections for peers. max_connections had that many more than before. */
static void
reservation_remove(Session *server)
{
	const char *raised = sql_value(
		server,
		"SELECT coalesce(nullif($1, '" NOTE_UNSET "'), (SELECT f.setting FROM pg_file_settings f"
		"  WHERE lower(f.name) = s.name AND f.sourcefile NOT LIKE '%/postgresql.auto.conf'"
		"  ORDER BY seqno DESC LIMIT 1), boot_val)::int + " RESERVED_CONNECTIONS
		" FROM pg_settings s WHERE name = 'max_connections'",
		ARGS(setting_stored(server, NOTE_PREFIX FOR_NODE "max_connections")));

	(void) setting_restore(server, FOR_NODE, "reserved_connections", RESERVED_CONNECTIONS);
	(void) setting_restore(server, FOR_NODE, "max_connections", raised);
}

void
settings_remove(Session *server)
{
	bool was_ours = standby_remove(server);

	workers_remove(server);
	group_settings_forget(server);
	sql_change_each(
		server,
		"SELECT format('ALTER ROLE %s RESET %I', coalesce(nullif(setrole, "
		"0)::regrole::text, 'ALL'),"
		"  split_part(setting, '=', 1)) FROM pg_db_role_setting, unnest(setconfig) setting"
		" WHERE setdatabase = 0 AND setting ILIKE 'replp2p.%'",
		NO_ARGS);
	if (!was_ours && standby_is_named(server))
	{
		pg_log_warning("the server at %s must keep the library, or all its commits would wait",
					   session_place(server));
		pg_log_warning_hint("Take replp2p out of synchronous_standby_names, reload, and run "
							"\"replp2p uninstall\" there again.");
		return;
	}
	sql_change_each(server,
					"SELECT format('ALTER SYSTEM RESET %I', name) FROM pg_file_settings f"
					" JOIN pg_settings USING (name)"
					" WHERE name ^@ 'replp2p.' AND f.sourcefile LIKE '%/postgresql.auto.conf'",
					NO_ARGS);
	library_remove(server);
	reservation_remove(server);
	for (size_t i = 0; i < lengthof(node_settings); i++)
	{
		const char *name = node_settings[i].name;

		if (setting_stored(server, psprintf(NOTE_PREFIX FOR_NODE "%s", name)) == NULL)
			continue;
		if (sql_value(server, psprintf("SELECT 1 FROM %s", node_settings[i].users), NO_ARGS) ==
			NULL)
			(void) setting_restore(server, FOR_NODE, name, node_settings[i].value);
		else
		{
			pg_log_info("at %s: %s stays, because other replication may need it",
						session_place(server), name);
			note_write(server, psprintf(FOR_NODE "%s", name), "DEFAULT");
		}
	}
}
