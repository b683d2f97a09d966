/*
 * rotate.c
 *	  The command rotate-password.
 *
 * A server checks a password only when a connection begins, so no link is lost. But a role has one
 * password. New connections can fail between the first change and the last one, and are retried. So
 * all that is likely to fail is tried before.
 *
 * The command keeps no state. Each run makes another password, and gives it to all nodes, whatever
 * an earlier run has left. But it cannot reach spokes. So on a spoke, it makes no password, and
 * takes that of a hub.
 */
#include "postgres_fe.h"

#include "at_once.h"
#include "commands.h"
#include "output.h"
#include "password.h"
#include "peers.h"
#include "spokes.h"

#define AGAIN_HINT "Run this command again. Until then, nodes may be unable to connect again."

/* Return the role for peers. Exits unless all members have the same. */
static const char *
role_find(const MemberSession *members)
{
	const char *role = dsn_value(members[0].dsn, "user");

	for (const MemberSession *member = members; member->name != NULL; member++)
	{
		const char *own = dsn_value(member->dsn, "user");

		if (role == NULL || own == NULL || strcmp(own, role) != 0)
			fail("Change the password of each role, and the password files, by hand.",
				 "the dsns of the nodes do not name one role");
	}
	return role;
}

/* Warn of each member that was not reached, except for spokes. Returns whether there is none. */
static bool
all_are_reached(const MemberSession *members)
{
	bool all = true;

	for (const MemberSession *member = members; member->name != NULL; member++)
	{
		if (member->session == NULL && !dsn_is_spoke(member->dsn))
			pg_log_warning("could not log in to node \"%s\"", member->name);
		all &= member->session != NULL || dsn_is_spoke(member->dsn);
	}
	return all;
}

/* Exit unless the password file of a member has a line for the role, and can be written. */
static void
file_try(const MemberSession *member, const char *role)
{
	const char *old = sql_value(member->session, "SELECT replp2p.peer_password($1)", ARGS(role));

	if (old == NULL)
		fail("If its lines name hosts, change the password by hand. Certificates need no password.",
			 "the password file of node \"%s\" has no line for role \"%s\" on all hosts",
			 member->name, text_clean(role));
	if (!options.dry_run)
		password_file_write(member->session, role, old);
}

/* New connections between all members that have a link. */
typedef struct Trials
{
	const MemberSession *members;
	int n;
	const char **faults; /* at from * n + to: why that connection has failed, or NULL */
} Trials;

/* Let a member connect again. Each begins with another target, which spreads the connections. */
static void
member_links_try(int from, void *arg)
{
	Trials *trials = arg;
	Session *session = trials->members[from].session;

	for (int i = 1; i < trials->n && session != NULL; i++)
	{
		int to = (from + i) % trials->n;
		const MemberSession *target = &trials->members[to];

		if (target->session != NULL &&
			sql_value(session,
					  "SELECT 1 FROM replp2p.stat_links WHERE node_name = $1 AND connected",
					  ARGS(target->name)) != NULL)
			trials->faults[from * trials->n + to] =
				sql_value(session, PEER_DSN_FAULT_SQL, ARGS(target->dsn));
	}
}

/* Let all members connect again to those with which they have a link. Returns whether that works.
 */
static bool
links_try(const MemberSession *members)
{
	int n = member_sessions_count(members);
	Trials trials = {members, n, pg_malloc0(sizeof(char *) * n * n)};
	bool all = true;

	at_once(n, member_links_try, &trials);
	for (int i = 0; i < n * n; i++)
	{
		if (trials.faults[i] == NULL)
			continue;
		pg_log_warning("node \"%s\" cannot connect to node \"%s\": %s", members[i / n].name,
					   members[i % n].name, text_clean(trials.faults[i]));
		pg_log_warning_hint("Remove other lines for the role from its password file.");
		all = false;
	}
	return all;
}

/* A standby gets the role by the WAL, but has a password file of its own. */
static void
standbys_warn(const MemberSession *member)
{
	if (sql_value(member->session,
				  "SELECT 1 FROM pg_stat_replication JOIN pg_stat_activity a USING (pid)"
				  " WHERE datid IS NULL AND a.application_name !~ '^replp2p'",
				  NO_ARGS) != NULL)
		pg_log_warning("copy the password file of node \"%s\" to its standbys", member->name);
}

/* Give a spoke the password of the first hub that answers. */
static int
password_fetch(Session *node)
{
	const MemberSession self = {text_clean(node_require(node)), node_column(node, "dsn"), node};
	const char *role = dsn_value(self.dsn, "user");
	const PGresult *hubs = sql_rows(node,
									"SELECT m.node_id, m.dsn, node_name FROM replp2p.stat_members m"
									" JOIN replp2p.stat_links USING (node_name)"
									" WHERE m.state NOT IN ('left', 'evicted') ORDER BY 3",
									NO_ARGS);

	file_try(&self, role);
	for (int i = 0; i < PQntuples(hubs); i++)
	{
		Session *hub = member_open(node, PQgetvalue(hubs, i, 1), PQgetvalue(hubs, i, 0));
		const char *password =
			hub != NULL ? sql_value(hub, "SELECT replp2p.peer_password($1)", ARGS(role)) : NULL;

		if (password == NULL)
			continue;
		interrupt_hint = AGAIN_HINT;
		password_file_write(node, role, password);
		password_role_alter(node, role, password);
		standbys_warn(&self);
		if (options.json || options.dry_run)
			return outcome_print(node, self.name, "changed");
		pg_log_info("this spoke has the password of its hub \"%s\"",
					text_clean(PQgetvalue(hubs, i, 2)));
		return EXIT_SUCCESS;
	}
	fail("Let this role log in to a hub.", "could not get the password of a hub");
}

static int
password_rotate(Session *node)
{
	const char *name = sound_node_require(node);
	const char *spokes = spokes_list(node);
	const MemberSession *members = member_sessions_open(node, true);
	const char *role = role_find(members);
	const char *password = peer_password_make(node);
	bool is_complete = all_are_reached(members);
	const MemberSession *member;

	if (!is_complete && !options.force)
	{
		pg_log_info("nothing was changed: start or remove these nodes, or use --force");
		action_await(node, name, "unchanged");
	}
	if (spokes != NULL && !options.force)
	{
		pg_log_info(
			"nothing was changed: use --force, and then run this command on these spokes: %s",
			spokes);
		action_await(node, name, "unchanged");
	}
	for (member = members; member->name != NULL; member++)
	{
		if (member->session != NULL)
			file_try(member, role);
	}
	interrupt_hint = AGAIN_HINT;
	for (member = members; member->name != NULL; member++)
	{
		if (member->session == NULL)
			continue;
		password_file_write(member->session, role, password);
		password_role_alter(member->session, role, password);
	}
	if (options.dry_run)
		return EXIT_SUCCESS;
	sql_change(node, "SELECT replp2p.log_event($1)",
			   ARGS(psprintf("changed the password for peers on %s nodes",
							 is_complete && spokes == NULL ? "all" : "some")));
	if (!is_complete)
		pg_log_info("these nodes keep the old password, and cannot connect to the others again "
					"until you repeat this command");
	for (member = members; member->name != NULL; member++)
	{
		if (member->session != NULL)
			standbys_warn(member);
	}
	is_complete &= links_try(members);
	if (spokes != NULL)
		pg_log_info("these spokes cannot connect again until you run this command on each: %s",
					spokes);
	if (!is_complete || spokes != NULL)
		action_await(node, name, "changed in part");
	if (options.json)
		return outcome_print(node, name, "changed");
	pg_log_info("all nodes have a new password for role \"%s\"", text_clean(role));
	return EXIT_SUCCESS;
}

int
command_rotate_password(void)
{
	Session *node = superuser_open(options.dbname);

	return node_is_spoke(node) ? password_fetch(node) : password_rotate(node);
}
