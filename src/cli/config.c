/*
 * config.c
 *	  The command config, which shows the settings of all nodes, or changes one on all.
 *
 * ALTER SYSTEM is not transactional. So the program checks all nodes before it changes the first,
 * and stops if the first refuses the value.
 *
 * A server can also accept a value with which nobody can log in, such as a library that does not
 * exist. Only a session that is open can then take the value back. So the program changes one node
 * at a time, and tries new logins there. If one fails, all nodes get their former values again.
 */
#include "postgres_fe.h"

#include "at_once.h"
#include "commands.h"
#include "config.h"
#include "files.h"
#include "group_settings.h"
#include "output.h"
#include "peers.h"
#include "settings.h"
#include "spokes.h"

#define LOOK_US 20000
#define MAX_LOOKS 500

/* The sources of a value that count before the configuration files. */
#define OVERRIDES "('command line', 'global', 'database', 'user', 'database user')"

/* The settings of one node as JSON: $1, or with NULL, those that matter for replication. */
static const char values_sql[] =
	"SELECT jsonb_agg(jsonb_build_object('node_name', $2::text, 'name', name,"
	" 'value', current_setting(name), 'pending_restart', pending_restart,"
	" 'override', CASE WHEN source IN " OVERRIDES " THEN source END, 'matters',"
	" $1::text IS NOT NULL OR name !~ '^replp2p' OR source <> 'default' OR pending_restart))"
	" FROM pg_settings"
	" WHERE coalesce(lower(name) = lower($1), name ~ '^replp2p\\.' OR name IN ('server_version',"
	" 'wal_level', 'shared_preload_libraries', 'max_worker_processes', 'max_replication_slots',"
	" 'max_active_replication_origins', 'max_wal_senders', 'max_slot_wal_keep_size', 'fsync',"
	" 'max_connections', 'reserved_connections', 'synchronous_commit',"
	" 'synchronous_standby_names'))";

/* The table for the result $1 of config.sql. $2: all nodes have answered. */
static const char table_sql[] =
	"SELECT CASE WHEN differs THEN '* ' ELSE '  ' END || name AS \"  setting\", concat(value,"
	" ' (' || override || ')', CASE WHEN pending_restart THEN ' (restart pending)' END) AS value,"
	" CASE WHEN differs OR NOT $2 THEN array_to_string(nodes, ', ') ELSE 'all' END AS nodes"
	" FROM jsonb_to_recordset($1) AS (name text, value text, override text, pending_restart bool,"
	" nodes text[], differs bool)";

/*
 * The command that gives the setting $1 the value $2. Each element of some lists needs its own
 * quotes, as in PostgreSQL's variable_is_guc_list_quote(). Otherwise the server would not start.
 */
static const char command_sql[] =
	"SELECT CASE WHEN $2::text IS NULL THEN format('ALTER SYSTEM RESET %I', lower($1)) ELSE"
	" format('ALTER SYSTEM SET %I = %s', lower($1), coalesce((SELECT"
	"  string_agg(quote_literal(btrim(element, ' \"')), ', ') FROM string_to_table($2, ',') element"
	"  WHERE $1 ~* '_libraries$|^(search_path|temp_tablespaces|unix_socket_directories)$'),"
	" quote_literal($2))) END";

/* What has become of the setting $1 after a reload. */
static const char effect_sql[] =
	"SELECT CASE WHEN pending_restart THEN 'needs a restart'"
	" WHEN source IN " OVERRIDES " THEN format('overridden by a %s setting', source) END"
	" FROM pg_settings WHERE lower(name) = lower($1)";

/* The command that must precede giving the setting $1 the value $2, or a reset; or no row. */
static const char harm_sql[] =
	"SELECT command FROM (VALUES ('wal_level', '^logical$', 'uninstall'),"
	" ('shared_preload_libraries', '\\mreplp2p\\M', 'uninstall'),"
	" ('synchronous_standby_names', '\\mreplp2p\\M', 'leader --off')) v (name, needed, command)"
	" WHERE name = lower($1) AND coalesce($2, '') !~* needed AND (command = 'uninstall'"
	" OR EXISTS (SELECT FROM replp2p.stat_members WHERE term IS NOT NULL))";

/* A server keeps its former TLS setup if the new one is faulty, but then it does not start again.
 */
static const char tls_fault_sql[] =
	"SELECT format('file \"%s\" of setting \"%s\" does not exist', setting, name) FROM pg_settings"
	" WHERE CASE WHEN $1 ~ '^ssl' AND name ~ '^ssl_.*_(file|dir)$' AND setting <> ''"
	" THEN current_setting('ssl')::bool AND (pg_stat_file(setting, true)).size IS NULL END"
	" ORDER BY name LIMIT 1";

/* The event for that change on $3 nodes. The value of another setting than ours can be a secret. */
static const char note_sql[] =
	"SELECT replp2p.log_event(concat(CASE WHEN $2::text IS NULL THEN 're' END, 'set ', lower($1),"
	" CASE WHEN $1 ~* '^replp2p\\.' THEN ' to ' || $2 END, ' on ', $3::text, ' nodes'))";

#define IN_EFFECT "in effect"
#define NEEDS_RESTART "needs a restart"
#define NOT_RELOADED "the server has not reloaded its files"
#define REFUSED "refused"
#define SPOKE "is a spoke"

/* The change of a setting on all members. */
typedef struct Change
{
	const char *name; /* in lower case */
	const char *command;
	const MemberSession *members;
	const char **undo; /* for each member: the command for its former value; NULL if unchanged */
} Change;

static void
name_require(const MemberSession *member, const char *name)
{
	if (sql_value(member->session, "SELECT current_setting($1, true)", ARGS(name)) == NULL)
		fail("The reference in the manual lists the settings of replp2p.",
			 "node \"%s\" has no setting \"%s\"", member->name, name);
}

/* The settings of all members, for config_show(). */
typedef struct Survey
{
	const MemberSession *members;
	const char *name;
	const char **values; /* for each member: the result of values_sql, or NULL */
} Survey;

static void
values_read(int i, void *arg)
{
	Survey *survey = arg;
	const MemberSession *member = &survey->members[i];

	if (member->session != NULL)
		survey->values[i] =
			sql_value(member->session, values_sql, ARGS(survey->name, member->name));
}

static int
config_show(Session *node, const char *name)
{
	const MemberSession *members = member_sessions_open(node, false);
	int n = member_sessions_count(members);
	Survey survey = {members, name, pg_malloc0(n * sizeof(char *))};
	StringInfo all = makeStringInfo();
	const char *spokes = spokes_list(node);
	int status = EXIT_SUCCESS;
	const char *settings;

	if (name != NULL)
		name_require(members, name);
	at_once(n, values_read, &survey);
	appendStringInfoString(all, "[[]");
	for (const MemberSession *member = members; member->name != NULL; member++)
	{
		const char *values = survey.values[member - members];

		appendStringInfo(all, ",%s", values != NULL ? values : "[]");
		if (member->session != NULL || dsn_is_spoke(member->dsn))
			continue;
		pg_log_warning("node \"%s\" was not reached", member->name);
		status = EXIT_ACTION;
	}
	if (spokes != NULL)
		pg_log_info("to see their settings, run this command on these spokes: %s", spokes);
	settings = sql_value(node, config_sql, ARGS(psprintf("%s]", all->data)));
	if (options.json)
	{
		puts(settings);
		return status;
	}
	table_print(sql_rows(node, table_sql,
						 ARGS(settings, status == EXIT_SUCCESS && spokes == NULL ? "t" : "f")),
				false);
	if (strstr(settings, "\"differs\": true") != NULL)
		puts("* differs between nodes");
	if (name == NULL)
		puts("The other settings of replp2p have their defaults.");
	return status;
}

/* Reload the configuration of a node, and return the effect on a setting. */
static const char *
reload_await(Session *node, const char *name)
{
	const char *loaded = sql_value(node, "SELECT pg_conf_load_time()::text", NO_ARGS);
	const char *effect;

	sql_change(node, "SELECT pg_reload_conf()", NO_ARGS);
	if (options.dry_run)
		return IN_EFFECT;
	for (int looks = 0;
		 sql_value(node, "SELECT 1 WHERE pg_conf_load_time()::text = $1", ARGS(loaded)); looks++)
	{
		if (looks == MAX_LOOKS)
			return NOT_RELOADED;
		pg_usleep(LOOK_US);
	}
	/* a server ignores all changes while one of its files has such an error */
	if (sql_value(node,
				  "SELECT 1 FROM pg_file_settings WHERE error ~ '^(syntax|unrecognized|could)'",
				  NO_ARGS) != NULL)
		return NOT_RELOADED ": see the errors in pg_file_settings";
	effect = sql_value(node, effect_sql, ARGS(name));
	return effect != NULL ? effect : IN_EFFECT;
}

/* Exit if a change would stop replication. */
static void
harm_refuse(Session *node, const char *name, const char *value)
{
	const char *command = sql_value(node, harm_sql, ARGS(name, value));

	if (command != NULL)
		fail(psprintf("Use \"replp2p %s\" first.", command),
			 "the nodes need their value of setting \"%s\"", name);
}

/* Give the members up to `last` their former values, and exit. */
static void
change_take_back(const Change *change, int last, const char *fault)
{
	const char *state = "all nodes have their former value again";

	for (int i = last; i >= 0; i--)
	{
		const MemberSession *member = &change->members[i];

		if (change->undo[i] == NULL)
			continue;
		if (result_is_ok(sql_try(member->session, change->undo[i], NO_ARGS)))
			(void) reload_await(member->session, change->name);
		else
		{
			pg_log_warning("node \"%s\" keeps the new value in postgresql.auto.conf", member->name);
			state = "the other nodes have their former value again";
		}
	}
	fail("Correct the value. To empty a list, use \"replp2p config reset\".",
		 "the trial of setting \"%s\" has failed on node \"%s\", and %s: %s", change->name,
		 change->members[last].name, state, fault);
}

/* Return why the role for peers cannot log in to a member, or NULL. It is no superuser. */
static const char *
peer_login_fault(const MemberSession *member)
{
	return sql_value(member->session, PEER_DSN_FAULT_SQL, ARGS(member->dsn));
}

/* Reload a member that has stored the value, and return the effect. Exits if a login fails. */
static const char *
value_try(const Change *change, int i, bool admitted_peers)
{
	const MemberSession *member = &change->members[i];
	const char *state = reload_await(member->session, change->name);
	const char *fault = strstr(state, NOT_RELOADED) == state ? state : login_fault(member->session);

	if (fault == NULL)
		fault = sql_value(member->session, tls_fault_sql, ARGS(change->name));
	if (fault == NULL && admitted_peers)
		fault = peer_login_fault(member);
	if (fault != NULL)
		change_take_back(change, i, fault);
	return state;
}

/* Run the command on a member, and return what has become of the setting. */
static const char *
member_change(Change *change, int i)
{
	Session *session = change->members[i].session;
	const char *undo;
	const char *state;
	bool admits_peers;
	PGresult *result;

	if (session == NULL)
		return dsn_is_spoke(change->members[i].dsn) ? SPOKE : "not reached";
	if (sql_is_printed(session, change->command))
		return reload_await(session, change->name);
	undo =
		sql_value(session, command_sql, ARGS(change->name, setting_stored(session, change->name)));
	admits_peers = change->members[i].dsn != NULL && peer_login_fault(&change->members[i]) == NULL;
	interrupts_hold(true);
	result = sql_try(session, change->command, NO_ARGS);
	if (i == 0)
		(void) result_require(result);
	change->undo[i] = result_is_ok(result) ? undo : NULL;
	state = result_is_ok(result) ? value_try(change, i, admits_peers)
								 : psprintf(REFUSED ": %s", result_message(result));
	interrupts_hold(false);
	return state;
}

/* Connect to the members, and exit if one of them lacks the setting. *n gets their number. */
static Change
change_prepare(Session *node, const char *name, const char *value, int *n)
{
	const MemberSession *members = member_sessions_open(node, true);

	harm_refuse(node, name, value);
	for (*n = 0; members[*n].name != NULL; (*n)++)
	{
		if (members[*n].session != NULL)
			name_require(&members[*n], name);
	}
	return (Change) {sql_value(node, "SELECT lower($1)", ARGS(name)),
					 sql_value(node, command_sql, ARGS(name, value)), members,
					 pg_malloc0((*n + 1) * sizeof(char *))};
}

static void
restart_warn(const char *name)
{
	pg_log_warning("the value of \"%s\" cannot be tried without a restart", name);
	pg_log_warning_hint("Restart one node first. If it does not start, correct its file "
						"postgresql.auto.conf, and run this command with the right value.");
}

/* Set a setting on all nodes, or with a NULL value, reset it. */
static int
config_change(Session *node, const char *name, const char *value)
{
	int n, stored = 0, in_effect = 0, untried = 0, spokes = 0;
	Change change = change_prepare(node, name, value, &n);
	const char *states = "[]";

	for (int i = 0; i < n; i++)
	{
		const MemberSession *member = &change.members[i];
		const char *state = member_change(&change, i);

		stored += change.undo[i] != NULL;
		in_effect += strcmp(state, IN_EFFECT) == 0;
		spokes += strcmp(state, SPOKE) == 0;
		untried += strcmp(state, NEEDS_RESTART) == 0;
		states = sql_value(
			node,
			"SELECT $1::jsonb || jsonb_build_object('node_name', $2::text, 'state', $3::text)",
			ARGS(states, member->name, state));
		if (!options.json && !options.dry_run)
			printf("%s: %s\n", member->name, text_clean(state));
	}
	if (options.dry_run)
		return EXIT_SUCCESS;
	for (int i = 0; i < n; i++)
	{
		if (change.undo[i] != NULL)
			group_setting_note(change.members[i].session, group_key(node), change.name);
	}
	sql_change(node, note_sql, ARGS(name, value, psprintf("%d of %d", stored, n)));
	if (options.json)
		puts(states);
	if (untried > 0 || strncmp(change.name, "ssl", strlen("ssl")) == 0)
		restart_warn(change.name);
	if (spokes > 0)
		pg_log_info("also run this command on these spokes: %s", spokes_list(node));
	if (stored + spokes < n)
		pg_log_info("some nodes lack the change, so run this command again later");
	return in_effect == n ? EXIT_SUCCESS : EXIT_ACTION;
}

/* Return whether a result of effect_sql needs no action. An override is the choice of a user. */
static bool
is_settled(const char *effect)
{
	return effect == NULL || strcmp(effect, IN_EFFECT) == 0 ||
		   strstr(effect, "overridden") == effect;
}

/* Give one node a setting, or reset it if value is NULL. Returns whether that needs no action. */
static bool
setting_adopt(Session *node, const char *name, const char *value)
{
	const char *undo = NULL;
	MemberSession member = {session_place(node), NULL, node};
	Change change = {name, sql_value(node, command_sql, ARGS(name, value)), &member, &undo};
	const char *state;

	/* the server can be of another major version */
	if (!options.dry_run && sql_value(node, "SELECT current_setting($1, true)", ARGS(name)) == NULL)
	{
		pg_log_warning("the server at %s lacks the group's setting \"%s\"", member.name, name);
		return true;
	}
	state = member_change(&change, 0);
	if (!options.dry_run)
		pg_log_info("setting \"%s\" of the group: %s", name, text_clean(state));
	return is_settled(state);
}

bool
config_adopt(Session *node, const PGresult *settings, bool is_active)
{
	bool is_complete = true;

	for (int i = 0; i < PQntuples(settings); i++)
	{
		const char *name = PQgetvalue(settings, i, GROUP_SETTING_NAME);
		const char *value = PQgetisnull(settings, i, GROUP_SETTING_VALUE)
								? NULL
								: PQgetvalue(settings, i, GROUP_SETTING_VALUE);
		const char *key = PQgetvalue(settings, i, GROUP_SETTING_KEY);
		const char *stored = setting_stored(node, name);
		bool names_standby = value != NULL && strcmp(name, "synchronous_standby_names") == 0;

		if (names_standby && !is_active)
			continue;
		/* a value that the group has not set belongs to the user of that server */
		if (value == NULL ? stored == NULL || !group_setting_is_noted(node, key, name)
						  : stored != NULL && strcmp(stored, value) == 0)
			is_complete &= value == NULL || is_settled(sql_value(node, effect_sql, ARGS(name)));
		else if (names_standby && strstr(value, "replp2p") != NULL && !standby_is_named(node) &&
				 !standby_is_possible(node))
			is_complete = false;
		else
			is_complete &= setting_adopt(node, name, value);
		if (!options.dry_run)
			group_setting_note(node, key, name);
	}
	if (is_active && !is_complete)
		pg_log_info("the node is active, but not all settings of the group are in effect: see "
					"\"replp2p config\"; mend that, and run this command again");
	return is_complete;
}

int
command_config(void)
{
	Session *node = session_open(options.dbname);

	(void) node_require(node);
	if (options.setting == NULL)
		return config_show(node, options.argument);
	(void) sound_node_require(superuser_require(node));
	return config_change(node, options.setting, options.value);
}
