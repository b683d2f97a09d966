/*
 * leader.c
 *	  The command leader, which shows, sets or moves the leader, or switches it off.
 *
 * To switch it on, the program prepares the servers of all members, and for a move that of the new
 * leader. synchronous_standby_names lets commits wait even without a leader. So it is set last, and
 * taken back if the group refuses the leader, or when the leader is switched off.
 */
#include "postgres_fe.h"

#include "commands.h"
#include "group.h"
#include "leader.h"
#include "output.h"
#include "settings.h"

#define MIN_VOTERS 3

/* The name of the leader, the state, and both as JSON. $1 is the result of summary.sql. */
static const char leader_sql[] =
	"SELECT node_name, state, to_jsonb(r) FROM ("
	" SELECT (array_agg(node_name ORDER BY term DESC) FILTER (WHERE leader))[1] AS node_name,"
	"  CASE bool_or(leader) WHEN true THEN 'leading' WHEN false THEN 'electing' ELSE 'off' END"
	"  AS state, max(term) AS term"
	" FROM jsonb_to_recordset($1::jsonb -> 'nodes') AS (node_name text, leader bool, term int8)) r";

typedef struct Server
{
	Session *session; /* NULL ends an array */
	bool is_changed;  /* by standby_add() */
} Server;

static int
leader_show(void)
{
	Group *group = group_open();
	const char *failure = group_failure(group_look(group));
	const PGresult *row;
	bool is_electing;

	if (failure != NULL)
		fail("Connect to a node that is running.", "%s", failure);
	row = result_require(group_query(group, leader_sql));
	is_electing = strcmp(PQgetvalue(row, 0, 1), "electing") == 0;
	if (options.json)
		puts(PQgetvalue(row, 0, 2));
	else if (!PQgetisnull(row, 0, 0))
		puts(text_clean(PQgetvalue(row, 0, 0)));
	else if (is_electing)
		pg_log_warning("no node leads at the moment: see \"replp2p health\"");
	else
		pg_log_info("the leader is switched off");
	return is_electing ? EXIT_ACTION : EXIT_SUCCESS;
}

/* Exit if no setting could help. The server checks again, but only after the changes. */
static void
candidate_check(Session *node, const char *name)
{
	const PGresult *found = sql_rows(
		node,
		"SELECT min(role) FILTER (WHERE $1::text IN (node_name, node_id)), count(*), max(term)"
		" FROM replp2p.stat_members WHERE state NOT IN ('left', 'evicted')",
		ARGS(name));

	if (PQgetisnull(found, 0, 0))
		fail("See \"replp2p status\".", "the group has no node \"%s\"", name);
	if (strcmp(PQgetvalue(found, 0, 0), "peer") != 0)
		fail("Choose a node with the role peer.", "node \"%s\" cannot lead: its role is %s", name,
			 PQgetvalue(found, 0, 0));
	if (PQgetisnull(found, 0, 2) && strtol(PQgetvalue(found, 0, 1), NULL, 10) < MIN_VOTERS)
		fail("Add a node. \"replp2p add --role=relay\" is enough.",
			 "a leader needs at least %d nodes", MIN_VOTERS);
}

/* Connect to the servers that may need settings, or without a name, to all that answer. */
static Server *
servers_open(Session *node, const char *name)
{
	const PGresult *members =
		sql_rows(node,
				 "SELECT node_name, node_id, dsn, self FROM replp2p.stat_members"
				 " WHERE state NOT IN ('left', 'evicted')"
				 " AND (term IS NULL OR $1::text IS NULL OR $1 IN (node_name, node_id)) ORDER BY 1",
				 ARGS(name));
	Server *servers = pg_malloc0((PQntuples(members) + 1) * sizeof(Server));
	int n = 0;

	for (const MemberSession *member = member_sessions_of(node, members, false);
		 member->name != NULL; member++)
	{
		/* a spoke neither votes nor leads */
		if (dsn_is_spoke(member->dsn) && (name != NULL || member->session == NULL))
			continue;
		if (member->session != NULL)
			servers[n++].session = member->session;
		else
		{
			pg_log_warning("could not log in to node \"%s\", to check its settings", member->name);
			if (name == NULL)
				pg_log_warning_hint("Run this command again on that node.");
		}
	}
	return servers;
}

/* Print all that the user must do first, and exit if there is anything. */
static void
servers_check(const Server *servers, Session *node, const char *name)
{
	const char *state = NULL;

	for (const Server *server = servers; server->session != NULL; server++)
	{
		if (!workers_add(server->session) && state == NULL)
			state = "needs restart";
		if (standby_is_missing(server->session) && !standby_is_possible(server->session))
			state = "needs settings";
	}
	if (state == NULL)
		return;
	pg_log_info("then run this command again");
	action_await(node, name, state);
}

static void
servers_restore(const Server *servers)
{
	for (const Server *server = servers; server->session != NULL; server++)
	{
		/* despite an error, the group can have a leader, which needs the setting */
		if (server->is_changed && node_column(server->session, "term") == NULL)
			standby_remove(server->session);
	}
}

static bool
servers_change(Server *servers)
{
	for (Server *server = servers; server->session != NULL; server++)
	{
		if (!standby_is_missing(server->session))
			continue;
		if (!standby_add(server->session))
			return false;
		server->is_changed = true;
	}
	return true;
}

static int
leader_set(Session *node, const char *name)
{
	const char *sql = psprintf("SELECT replp2p.set_leader(%s)", sql_literal(node, name));
	const PGresult *result;
	Server *servers;

	candidate_check(node, name);
	servers = servers_open(node, name);
	servers_check(servers, node, name);
	if (servers_change(servers))
	{
		if (sql_is_printed(node, sql))
			return EXIT_SUCCESS;
		result = sql_try(node, sql, NO_ARGS);
		/* a former leader ends the session after its answer */
		if (result_is_ok(result))
			return outcome_print(session_try(node->dsn, false), name, "leading");
		message_print(PG_LOG_ERROR, result);
	}
	servers_restore(servers);
	return EXIT_FAILURE;
}

/* Return whether another database of a server may be in a group with a leader. */
static bool
database_has_leader(const Session *server, const char *dbname)
{
	Session *other = session_beside(server, dbname);

	return !session_is_open(other) || node_column(other, "term") != NULL;
}

void
server_release(Session *server)
{
	const PGresult *others =
		sql_rows(server,
				 "SELECT DISTINCT datname FROM pg_stat_activity"
				 " WHERE backend_type LIKE 'replp2p %' AND datname <> current_database()",
				 NO_ARGS);
	bool has_leader = !options.dry_run && node_column(server, "term") != NULL;

	for (int i = 0; i < PQntuples(others); i++)
		has_leader |= database_has_leader(server, PQgetvalue(others, i, 0));
	if (has_leader)
	{
		pg_log_warning(
			"the server at %s keeps its settings, because a node there still has a leader",
			session_place(server));
		return;
	}
	if (PQntuples(others) == 0)
		workers_remove(server);
	if (!standby_remove(server) && standby_is_named(server))
	{
		pg_log_warning("commits still wait for another node at %s", session_place(server));
		pg_log_warning_hint("To end that, clear your setting of synchronous_standby_names.");
	}
}

static int
leader_switch_off(Session *node)
{
	sql_change(node, "SELECT replp2p.set_leader()", NO_ARGS);
	if (!options.dry_run)
		pg_log_info("the leader is switched off");
	for (const Server *server = servers_open(node, NULL); server->session != NULL; server++)
		server_release(server->session);
	if (options.dry_run)
		return EXIT_SUCCESS;
	return outcome_print(node, NULL, "off");
}

int
command_leader(void)
{
	Session *node;

	if (options.off && options.argument != NULL)
		fail("Leave out one of them.", "command leader takes either a name or --off");
	if (!options.off && options.argument == NULL)
		return leader_show();
	node = superuser_open(options.dbname);
	(void) sound_node_require(node);
	return options.off ? leader_switch_off(node) : leader_set(node, options.argument);
}
