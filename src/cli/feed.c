/*
 * feed.c
 *	  The command feed: shows the feeds of a group, or adds a partner on both sides.
 *
 * The group of the option -d connects to that of --via. Each such pair has a role of its own, and
 * so a password of its own, because a partner must not be able to log in at another one. The
 * password is in the password file of each member that connects, and never in the dsn.
 *
 * The command keeps no state. Both groups check their definitions before anything is stored, and
 * the files come before the role. So a second run finds the password of the first one.
 */
#include "postgres_fe.h"

#include "commands.h"
#include "group.h"
#include "output.h"
#include "password.h"
#include "peers.h"

/* The limit of a dsn: RP_MAX_HOSTS. */
#define MAX_HOSTS 8

static const char feeds_table_sql[] =
	"SELECT partner, direction, relation AS table, state, round(lag_seconds, 1) || ' s' AS lag,"
	" node_name AS node FROM jsonb_to_recordset($1::jsonb -> 'feeds') f (partner text,"
	" direction text, relation text, state text, lag_seconds numeric, node_name text)";
static const char feed_errors_sql[] =
	"SELECT DISTINCT format('%s, %s', f ->> 'partner', f ->> 'direction'), f ->> 'error_message',"
	" CASE WHEN f ->> 'error_message' LIKE '%<insufficient privilege>%' THEN"
	" 'The error quotes a row. A superuser sees it in replp2p.feeds.' ELSE '' END"
	" FROM jsonb_path_query($1, '$.feeds[*] ? (@.error_message != null)') f"
	" UNION ALL SELECT format('Could not ask %s: %s', n ->> 'node_name', n ->> 'error'), '', ''"
	" FROM jsonb_path_query($1, '$.nodes[*] ? (@.error != null)') n";

static int
feeds_show(void)
{
	Group *group = group_open();
	const char *failure = group_failure(group_look(group));
	const PGresult *rows;

	if (failure != NULL)
		fail("Connect to a node that is running.", "%s", text_clean(failure));
	rows = result_require(
		group_query(group, options.json ? "SELECT $1::jsonb -> 'feeds'" : feeds_table_sql));
	if (options.json)
		puts(PQgetvalue(rows, 0, 0));
	else if (PQntuples(rows) == 0)
		puts("This group sends and receives no tables.");
	else
	{
		table_print(rows, false);
		findings_print(result_require(group_query(group, feed_errors_sql)));
	}
	return EXIT_SUCCESS;
}

static Session *
side_open(const char *dbname)
{
	Session *node = superuser_open(dbname);

	(void) sound_node_require(node);
	return node;
}

/* Append the hosts and the ports of members. Of several addresses of a member, the first counts. */
static void
addresses_append(StringInfo dsn, const PGresult *members)
{
	StringInfo hosts = makeStringInfo();
	StringInfo ports = makeStringInfo();
	int n = 0;

	for (int i = 0; i < PQntuples(members) && n < MAX_HOSTS; i++)
	{
		const char *own = PQgetvalue(members, i, 0);
		char *host = dsn_value(own, dsn_value(own, "host") != NULL ? "host" : "hostaddr");
		char *port = dsn_value(own, "port");

		if (dsn_is_spoke(own) || host == NULL)
			continue;
		appendStringInfo(hosts, "%s%.*s", n > 0 ? "," : "", (int) strcspn(host, ","), host);
		port = port != NULL ? port : DEF_PGPORT_STR;
		appendStringInfo(ports, "%s%.*s", n++ > 0 ? "," : "", (int) strcspn(port, ","), port);
	}
	/* the ports of the members do not fit other hosts */
	if (options.peer_dsn != NULL && dsn_value(options.peer_dsn, "host") != NULL)
		ports->data[strcspn(ports->data, ",")] = '\0';
	dsn_append(dsn, "host", hosts->data);
	dsn_append(dsn, "port", ports->data);
}

static bool
sslmode_insists(const char *mode)
{
	return mode != NULL && (strcmp(mode, "require") == 0 || strncmp(mode, "verify-", 7) == 0);
}

static bool
has_tls(Session *side)
{
	return strcmp(sql_value(side, "SHOW ssl", NO_ARGS), "on") == 0;
}

/*
 * Return the sslmode that holds unless --peer-dsn has one. A partner that exists keeps its own. One
 * of release 0.2.0 may have none, and needs TLS only if the server has it.
 */
static const char *
sslmode_choose(Session *node, Session *via)
{
	const char *former = sql_value(node, "SELECT dsn FROM replp2p.partners WHERE partner = $1",
								   ARGS(options.argument));
	const char *kept = former != NULL ? dsn_value(former, "sslmode") : NULL;
	const char *of_peers = dsn_value(stored_column(via, "dsn"), "sslmode");

	if (former != NULL &&
		(sslmode_insists(kept) || (kept != NULL && strcmp(kept, "disable") == 0) || !has_tls(via)))
		return kept;
	return sslmode_insists(of_peers) ? of_peers : "require";
}

/* Exit if the dsn needs TLS, and the partner lacks it. Another address can be a proxy that has it. */
static void
tls_check(Session *node, Session *via, const char *dsn)
{
	const char *given = options.peer_dsn != NULL ? options.peer_dsn : "";
	bool is_direct = dsn_value(given, "host") == NULL && dsn_value(given, "hostaddr") == NULL &&
					 dsn_value(given, "port") == NULL;

	if (!sslmode_insists(dsn_value(dsn, "sslmode")))
		return;
	if ((is_direct && !has_tls(via)) ||
		sql_value(node, PEER_DSN_FAULT_SQL " AND detail LIKE '%server does not support SSL%'",
				  ARGS(dsn)) != NULL)
		fail("Give each of its servers a certificate, and set ssl = on. Or, to send the rows in "
			 "clear text, add sslmode=disable to --peer-dsn.",
			 "a server of partner \"%s\" has no TLS", text_clean(options.argument));
}

/* Return the dsn by which this group reaches the members of the partner. Voters come first. */
static char *
partner_dsn_choose(Session *node, Session *via)
{
	StringInfo dsn = makeStringInfo();

	addresses_append(dsn, sql_rows(via,
								   "SELECT dsn FROM replp2p.stat_members WHERE role <> 'relay'"
								   " AND state NOT IN ('left', 'evicted')"
								   " ORDER BY voter IS NOT TRUE, role <> 'peer', node_name",
								   NO_ARGS));
	dsn_append(dsn, "dbname", PQdb(via->conn));
	dsn_append(dsn, "user", psprintf("replp2p_%s_at_%s", options.name, options.argument));
	dsn_append(dsn, "sslmode", sslmode_choose(node, via));
	return peer_dsn_override(dsn->data);
}

/* Exit if a group has a partner of this name that is not the one of an earlier run. */
static void
name_check(Session *side, const char *name, const char *role, bool connects)
{
	const PGresult *row =
		sql_rows(side, "SELECT role, dsn FROM replp2p.partners WHERE partner = $1", ARGS(name));
	const char *stored;

	if (PQntuples(row) == 0)
		return;
	stored = connects ? dsn_value(PQgetvalue(row, 0, 1), "user") : PQgetvalue(row, 0, 0);
	if (stored == NULL || strcmp(stored, role) != 0)
		fail("Choose another name, or call replp2p.drop_partner() there. To keep its role, name "
			 "that with \"user=\" in --peer-dsn.",
			 "the group of %s has a partner \"%s\" with another role or direction",
			 session_place(side), text_clean(name));
}

/* Return the password that an earlier run has given to a member, or NULL. */
static const char *
password_find(const MemberSession *members, const char *role)
{
	const char *password = NULL;

	for (const MemberSession *member = members; member->name != NULL && password == NULL; member++)
	{
		if (member->session != NULL)
			password = password_file_read(member->session, role);
	}
	return password;
}

/* Return the command that gives the role its password. NULL: it is the user's, and keeps its own.
 */
static const char *
role_command_choose(Session *via, const char *role)
{
	const char *is_ours =
		sql_value(via, "SELECT " PARTNER_ROLE_SQL " FROM pg_roles WHERE rolname = $1", ARGS(role));

	return is_ours == NULL ? "CREATE ROLE" : is_ours[0] == 't' ? "ALTER ROLE" : NULL;
}

static void
partner_add(Session *side, const char *name, const char *argument, const char *value)
{
	sql_change(side,
			   psprintf("SELECT replp2p.add_partner(%s, %s => %s)", sql_literal(side, name),
						argument, sql_literal(side, value)),
			   NO_ARGS);
}

/* Give the password to the members. Returns whether all were reached. */
static bool
password_spread(const MemberSession *members, const char *role, const char *password)
{
	bool all = true;

	for (const MemberSession *member = members; member->name != NULL; member++)
	{
		if (member->session != NULL)
			password_file_write(member->session, role, password);
		else
			pg_log_warning("node \"%s\" was not reached: before it can be the feed node, %s",
						   member->name,
						   dsn_is_spoke(member->dsn) ? "run this command there"
													 : "run this command again");
		all &= member->session != NULL || dsn_is_spoke(member->dsn);
	}
	return all;
}

/* Let a member connect by the dsn, and say what is in the way. Returns whether nothing is. */
static bool
login_check(const MemberSession *member, const char *dsn)
{
	/* unlike the role for peers, that of a partner must not call exchange() */
	const char *fault =
		sql_value(member->session, PEER_DSN_FAULT_SQL " AND detail NOT LIKE '%replp2p.exchange%'",
				  ARGS(dsn));
	const char *line = fault != NULL ? refusal_line(member->session, fault, dsn) : NULL;

	if (line != NULL)
	{
		pg_log_info("on each server of partner \"%s\", add this at the top of pg_hba.conf, and "
					"reload:",
					text_clean(options.argument));
		fprintf(stderr, "\n%s\n", text_clean(line));
	}
	else if (fault != NULL)
	{
		pg_log_warning("node \"%s\" cannot reach the partner by \"%s\": %s", member->name,
					   text_clean(dsn), text_clean(fault));
		pg_log_warning_hint("The option --peer-dsn sets the address of the partner.");
	}
	return fault == NULL;
}

/* Store the definitions in both groups. Returns whether all members have got the password. */
static bool
partners_define(const MemberSession *members, Session *via, const char *dsn)
{
	Session *node = members[0].session;
	const char *role = dsn_value(dsn, "user");
	const char *command = role_command_choose(via, role);
	const char *password = password_find(members, role);
	bool is_complete;

	if (password == NULL && command != NULL)
	{
		if (strcmp(command, "ALTER ROLE") == 0)
			confirmation_require(psprintf("Role \"%s\" exists, and this group lacks its password. "
										  "Replace that, and lock out any group that uses it?",
										  text_clean(role)));
		password = peer_password_make(node);
	}
	sql_change(node, "BEGIN", NO_ARGS);
	partner_add(node, options.argument, "dsn", dsn);
	sql_change(via, "BEGIN", NO_ARGS);
	if (command != NULL)
	{
		peer_role_command(via, command, role, password);
		sql_change(via,
				   psprintf("ALTER ROLE %s SET application_name = '" PARTNER_ROLE_MARK "'",
							sql_value(via, "SELECT quote_ident($1)", ARGS(role))),
				   NO_ARGS);
	}
	connect_grant(via, role);
	partner_add(via, options.name, "role", role);
	is_complete = password == NULL || password_spread(members, role, password);
	interrupts_hold(true);
	sql_change(via, "COMMIT", NO_ARGS);
	sql_change(node, "COMMIT", NO_ARGS);
	interrupts_hold(false);
	return is_complete;
}

static int
partners_connect(void)
{
	static const char group_sql[] = "SELECT replp2p.group_fingerprint()";
	Session *node = side_open(options.dbname);
	Session *via = side_open(options.via);
	const char *dsn = partner_dsn_choose(node, via);
	const char *role = dsn_value(dsn, "user");
	const MemberSession *members;
	bool is_complete;

	if (strcmp(sql_value(node, group_sql, NO_ARGS), sql_value(via, group_sql, NO_ARGS)) == 0)
		fail("In --via, name a node of the other group.", "a group cannot be its own partner");
	if (strlen(role) >= NAMEDATALEN)
		fail("Choose shorter names, or name a role with \"user=\" in --peer-dsn.",
			 "the name of role \"%s\" is too long", text_clean(role));
	if (strcmp(role, dsn_value(stored_column(node, "dsn"), "user")) == 0)
		fail("Name another role.", "a partner must not get the password for peers");
	name_check(node, options.argument, role, true);
	name_check(via, options.name, role, false);
	tls_check(node, via, dsn);
	members = member_sessions_of(
		node,
		sql_rows(node,
				 "SELECT node_name, node_id, dsn, self FROM replp2p.stat_members WHERE self"
				 " OR (state NOT IN ('left', 'evicted') AND role <> 'relay') ORDER BY NOT self, 1",
				 NO_ARGS),
		true);
	is_complete = partners_define(members, via, dsn);
	if (options.dry_run)
		return EXIT_SUCCESS;
	/* the dsn can lead to any member, which needs the role */
	(void) sql_try(via, "SELECT replp2p.wait_for_replication(timeout => '5 s')", NO_ARGS);
	for (const MemberSession *member = members; member->name != NULL; member++)
		is_complete &= member->session == NULL || login_check(member, dsn);
	if (!is_complete)
	{
		pg_log_info("both groups have the partner; to check the rest, run this command again");
		action_await(node, node_require(node), "connected in part");
	}
	if (options.json)
		return outcome_print(node, node_require(node), "connected");
	pg_log_info("this group connects to partner \"%s\" by \"%s\"", text_clean(options.argument),
				text_clean(dsn));
	pg_log_info("choose the tables with replp2p.send_table() and replp2p.receive_table()");
	return EXIT_SUCCESS;
}

int
command_feed(void)
{
	if (options.argument == NULL && options.name == NULL && options.via == NULL &&
		options.peer_dsn == NULL)
		return feeds_show();
	if (options.argument == NULL || options.name == NULL || options.via == NULL)
		fail("Write it like \"replp2p feed hq --name shop7 --via host=hq1.example\".",
			 "to add a partner, command feed needs its name, --name and --via");
	return partners_connect();
}
