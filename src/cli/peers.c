/*
 * peers.c
 *	  What nodes need to connect to one another: a dsn, a role, a password, and pg_hba.conf.
 *
 * All nodes of a group share one random password. Each server has it in its own password file, and
 * a new node gets it from the member that invites it. A role that exists keeps its password.
 */
#include "postgres_fe.h"

#include <arpa/inet.h>
#include <unistd.h>

#include "commands.h"
#include "files.h"
#include "output.h"
#include "peers.h"

#define ADDRESS_CHARACTERS "0123456789abcdef.:"

char *
peer_dsn_override(const char *dsn)
{
	StringInfo both = makeStringInfo();
	StringInfo merged = makeStringInfo();
	bool is_valid;

	if (options.peer_dsn == NULL && options.hubs == NULL)
		return pg_strdup(dsn);
	is_valid = dsn_append_all(both, dsn) &&
			   (options.peer_dsn == NULL || dsn_append_all(both, options.peer_dsn));
	dsn_append(both, "hubs", options.hubs);
	if (!is_valid || !dsn_append_all(merged, both->data) ||
		dsn_value(merged->data, "password") != NULL)
		fail("Write it like \"host=berlin.example port=5432\", without a password.",
			 "invalid value of --peer-dsn");
	return merged->data;
}

/* Return a host on which a server of this machine listens. */
static const char *
local_host(Session *node)
{
	static char name[256];
	const char *host = sql_value(
		node,
		"SELECT trim(host) FROM string_to_table(current_setting('listen_addresses'), ',') host"
		" ORDER BY trim(host) ~ '^(localhost$|127[.]|::1$)' LIMIT 1",
		NO_ARGS);

	if (host == NULL)
		fail("Set listen_addresses to an address that the other nodes reach, and restart it.",
			 "the server does not accept TCP connections");
	if (strspn(host, "*0.:") < strlen(host))
		return host;
	if (gethostname(name, sizeof(name) - 1) != 0)
		fail("Connect with --host.", "could not get the name of this machine: %m");
	return name;
}

/* Return a host by which a spoke reaches its own server. */
static const char *
spoke_host(Session *node)
{
	const char *host = sql_value(
		node,
		"SELECT trim(host) FROM string_to_table(current_setting('listen_addresses'), ',') host"
		" ORDER BY trim(host) !~ '^(localhost$|127[.]|::1$|[*0.:]+$)' LIMIT 1",
		NO_ARGS);

	if (host == NULL)
		fail("Set listen_addresses to localhost, and restart it. A spoke connects to itself.",
			 "the server does not accept TCP connections");
	return strspn(host, "*0.:") < strlen(host) ? host : "localhost";
}

char *
peer_dsn_choose(Session *node, const char *role)
{
	const char *hosts = dsn_value(node->dsn, "host");
	bool has_several = hosts != NULL && strchr(hosts, ',') != NULL;
	const char *host = has_several ? hosts : PQhost(node->conn);
	const char *ports = has_several ? dsn_value(node->dsn, "port") : NULL;
	StringInfo dsn = makeStringInfo();

	/* the user can have come through a tunnel */
	if (dsn_is_spoke(peer_dsn_override("")))
	{
		host = spoke_host(node);
		ports = sql_value(node, "SHOW port", NO_ARGS);
	}
	dsn_append(dsn, "host", host[0] == '/' || host[0] == '@' ? local_host(node) : host);
	dsn_append(dsn, "port", ports != NULL ? ports : PQport(node->conn));
	dsn_append(dsn, "dbname", sql_value(node, "SELECT current_database()", NO_ARGS));
	dsn_append(dsn, "user", role);
	dsn_append(dsn, "sslmode",
			   sql_value(node, "SELECT 'require' WHERE current_setting('ssl')::bool", NO_ARGS));
	return peer_dsn_override(dsn->data);
}

static const char *
password_read(Session *node, const char *role)
{
	if (options.dry_run)
		return "";
	return sql_value(node, "SELECT replp2p.peer_password($1)", ARGS(role));
}

const char *
peer_password_make(Session *node)
{
	return sql_value(node, "SELECT concat(gen_random_uuid(), gen_random_uuid())", NO_ARGS);
}

/* Give a server the password of the group for a role, and return it. NULL: there is none. */
static const char *
password_provide(Session *node, Session *via, const char *role, bool role_exists)
{
	const char *password = password_read(via != NULL ? via : node, role);

	if (password == NULL && via == NULL && !role_exists)
		password = peer_password_make(node);
	if (password != NULL)
		sql_change(node,
				   psprintf("SELECT replp2p.set_peer_password(%s, $1)", sql_literal(node, role)),
				   ARGS(password));
	return password;
}

/* These commands take no parameters. */
void
peer_role_command(Session *node, const char *command, const char *role, const char *password)
{
	const char *verifier = options.dry_run ? "..." : NULL;

	if (password != NULL && verifier == NULL &&
		(verifier = PQencryptPasswordConn(node->conn, password, role, "scram-sha-256")) == NULL)
		fail(NULL, "%s", PQerrorMessage(node->conn));
	sql_rows(node,
			 "SELECT set_config('log_statement', 'none', true),"
			 " set_config('log_min_duration_statement', '-1', true),"
			 " set_config('log_min_duration_sample', '-1', true),"
			 " set_config('log_min_error_statement', 'panic', true)",
			 NO_ARGS);
	sql_change(node,
			   psprintf("%s %s LOGIN PASSWORD %s", command,
						sql_value(node, "SELECT quote_ident($1)", ARGS(role)),
						sql_literal(node, verifier)),
			   NO_ARGS);
}

void
connect_grant(Session *node, const char *role)
{
	if (sql_value(node,
				  "SELECT 1 WHERE has_database_privilege('public', current_database(), 'CONNECT')",
				  NO_ARGS) == NULL)
		sql_change(
			node,
			sql_value(
				node,
				"SELECT format('GRANT CONNECT ON DATABASE %I TO %I', current_database(), $1::text)",
				ARGS(role)),
			NO_ARGS);
}

/* The file comes first, so that a second run finds the password of the role there. */
void
peer_role_prepare(Session *node, Session *via, const char *dsn)
{
	const char *role = dsn_value(dsn, "user");
	const char *quoted = sql_value(node, "SELECT quote_ident($1)", ARGS(role));
	bool exists = sql_value(node, "SELECT to_regrole($1)", ARGS(quoted)) != NULL;
	const char *password = password_provide(node, via, role, exists);

	sql_change(node, "BEGIN", NO_ARGS);
	if (!exists)
	{
		peer_role_command(node, "CREATE ROLE", role, password);
		sql_change(node, psprintf("COMMENT ON ROLE %s IS '" PEER_ROLE_COMMENT "'", quoted),
				   NO_ARGS);
	}
	sql_change(node, psprintf("GRANT EXECUTE ON PROCEDURE replp2p.exchange(bytea) TO %s", quoted),
			   NO_ARGS);
	if (sql_value(node, "SELECT to_regrole('pg_use_reserved_connections')", NO_ARGS) != NULL &&
		sql_value(
			node,
			"SELECT 1 WHERE pg_has_role(to_regrole($1), 'pg_use_reserved_connections', 'USAGE')",
			ARGS(quoted)) == NULL)
		sql_change(node, psprintf("GRANT pg_use_reserved_connections TO %s", quoted), NO_ARGS);
	connect_grant(node, role);
	sql_change(node, "COMMIT", NO_ARGS);
}

/* Return the client's address in a refusal by pg_hba.conf, in any language, as CIDR; or NULL. */
static char *
refused_address(const char *error)
{
	for (const char *at = strstr(error, "pg_hba.conf"); at != NULL && *at != '\0'; at++)
	{
		char *word = pnstrdup(at, strspn(at, ADDRESS_CHARACTERS));
		struct in6_addr address;

		if (inet_pton(AF_INET, word, &address) == 1)
			return psprintf("%s/32", word);
		if (inet_pton(AF_INET6, word, &address) == 1)
			return psprintf("%s/128", word);
	}
	return NULL;
}

const char *
refusal_line(Session *any, const char *fault, const char *dsn)
{
	const char *address = refused_address(fault);

	if (address == NULL)
		return NULL;
	return sql_value(any,
					 "SELECT format(E'%s  %I  %I  %s  scram-sha-256\\n',"
					 " CASE WHEN $1 ~ '^(require|verify)' THEN 'hostssl' ELSE 'host' END,"
					 " $2::text, $3::text, $4::text)",
					 ARGS(dsn_value(dsn, "sslmode"), dsn_value(dsn, "dbname"),
						  dsn_value(dsn, "user"), address));
}

/* One end of a connection between nodes. */
typedef struct End
{
	Session *session; /* not open, if this program cannot connect there */
	const char *name;
	const char *dsn;
	StringInfo lines; /* that its pg_hba.conf lacks */
} End;

/* Add the line of queries/hba.sql for a purpose. Returns false if there is none. */
static bool
line_foresee(const End *end, const char *purpose)
{
	const char *line = NULL;

	if (session_is_open(end->session))
		line =
			sql_value(end->session, psprintf("SELECT line FROM (%s) l WHERE purpose = $5", hba_sql),
					  ARGS(dsn_value(end->dsn, "user"), dsn_value(end->dsn, "host"),
						   dsn_value(end->dsn, "sslmode"),
						   dsn_is_spoke(end->dsn) ? "true" : "false", purpose));
	if (line != NULL && strstr(end->lines->data, line) == NULL)
		appendStringInfoString(end->lines, line);
	return line != NULL;
}

/* Let one server connect to another. If it is_needed, only pg_hba.conf may prevent that. */
static void
link_try(const End *from, const End *to, bool is_needed)
{
	const PGresult *fault = sql_rows(from->session, PEER_DSN_FAULT_SQL, ARGS(to->dsn));
	const char *text;

	if (PQntuples(fault) == 0)
		return;
	/* a standby is checked before its promotion */
	if (strstr(PQgetvalue(fault, 0, 0), "leads to a standby") != NULL &&
		session_is_open(to->session) && session_is_standby(to->session))
		return;
	text = refusal_line(from->session, PQgetvalue(fault, 0, 0), to->dsn);
	if (text != NULL && line_foresee(to, "peers"))
		return;
	if (text != NULL)
	{
		if (strstr(to->lines->data, text) == NULL)
			appendStringInfoString(to->lines, text);
		return;
	}
	text = psprintf("node \"%s\" cannot use \"%s\" to reach node \"%s\": %s", from->name, to->dsn,
					to->name, PQgetvalue(fault, 0, 0));
	if (is_needed)
		fail(psprintf("%s The option --peer-dsn sets the address of a new node.",
					  PQgetvalue(fault, 0, 1)),
			 "%s", text);
	pg_log_warning("%s", text_clean(text));
}

/* A node runs pg_dump for those that join by it, also in a failover. */
static void
dump_try(const End *end)
{
	const char *line = sql_value(
		end->session,
		"SELECT format(E'local  %I  %s  peer\\n', current_database(), 10::regrole) FROM "
		"replp2p.preflight()"
		" WHERE check_name = 'pg_dump' AND detail ~ '[.]s[.]PGSQL.*(fe_sendauth|pg_hba[.]conf)'",
		NO_ARGS);

	if (line != NULL)
		appendStringInfoString(end->lines, line);
}

/* Print the lines that a server lacks. Returns true if there are none. */
static bool
lines_print(const End *end)
{
	if (end->lines->len == 0)
		return true;
	(void) line_foresee(end, "leader");
	pg_log_info("on the server of node \"%s\", add this at the top of %s:", text_clean(end->name),
				session_is_open(end->session) ? sql_value(end->session, "SHOW hba_file", NO_ARGS)
											  : "pg_hba.conf");
	fprintf(stderr, "\n%s\n", text_clean(end->lines->data));
	if (strstr(end->lines->data, "  all  scram") != NULL)
		pg_log_info("in place of \"all\", you can write a network that has all future nodes");
	return false;
}

void
access_print(Session *node, const char *dsn)
{
	End self = {node, options.name, dsn, makeStringInfo()};
	const char *host = dsn_value(dsn, "host");

	(void) line_foresee(&self, "peers");
	(void) line_foresee(&self, "pg_dump");
	(void) line_foresee(&self, "leader");
	(void) lines_print(&self);
	if (sql_value(node, "SELECT 1 WHERE current_setting('listen_addresses') ~ $1 AND $2 !~ $1",
				  ARGS("^(localhost|127[.0-9]+|::1|[, ])*$", host)) != NULL)
		pg_log_info("the server listens only on loopback: in %s, let listen_addresses include %s",
					sql_value(node, "SHOW config_file", NO_ARGS), host);
}

/*
 * Try all connections of a new node, and print the lines that pg_hba.conf lacks. A spoke only
 * connects to its hubs, and nobody to it.
 */
static bool
peers_can_connect(Session *node, Session *via, const char *dsn)
{
	End self = {node, options.name, dsn, makeStringInfo()};
	const PGresult *members =
		via == NULL ? NULL
					: sql_rows(via,
							   "SELECT node_name, dsn, self FROM replp2p.stat_members"
							   " WHERE state = 'active' AND ($1::text IS NULL OR node_name IN"
							   "  (SELECT trim(string_to_table($1, ',')))) ORDER BY 1",
							   ARGS(dsn_value(dsn, "hubs")));
	Session **sessions = members_try(via, members, false);
	bool can_connect = true;

	link_try(&self, &self, true);
	dump_try(&self);
	for (int i = 0; i < PQntuples(members); i++)
	{
		End member = {sessions[i], PQgetvalue(members, i, 0), PQgetvalue(members, i, 1),
					  makeStringInfo()};
		bool is_via = PQgetvalue(members, i, 2)[0] == 't';

		if (dsn_is_spoke(member.dsn))
			continue;
		if (is_via)
			dump_try(&member);
		link_try(&self, &member, is_via);
		if (!dsn_is_spoke(dsn) && session_is_open(member.session))
			link_try(&member, &self, is_via);
		else if (!dsn_is_spoke(dsn))
			pg_log_warning("could not log in to node \"%s\", to check that it reaches the new node",
						   text_clean(member.name));
		can_connect &= lines_print(&member);
	}
	return lines_print(&self) && can_connect;
}

void
links_require(Session *node, Session *via, const char *dsn)
{
	if (options.dry_run || peers_can_connect(node, via, dsn))
		return;
	pg_log_info("then run \"SELECT pg_reload_conf()\" there, and this command again");
	action_await(node, options.name, "needs pg_hba.conf");
}
