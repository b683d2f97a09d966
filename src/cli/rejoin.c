/*
 * rejoin.c
 *	  The command rejoin, which brings back a node that has lost its state.
 *
 * The server does the work. The program logs in to another member for an invite, for the present
 * password for peers and the group's settings, and to count the rows that --discard would remove.
 */
#include "postgres_fe.h"

#include "commands.h"
#include "config.h"
#include "group_settings.h"
#include "output.h"
#include "password.h"
#include "peers.h"
#include "removed_rows.h"
#include "setup.h"
#include "spokes.h"

/*
 * Return the dsns of the members that the node remembers, and to which it connects. Relays come
 * last. NULL ends the array.
 */
static const char **
others_read(Session *node)
{
	const PGresult *rows =
		sql_rows(node,
				 "SELECT n.dsn, m.node_name, m.dsn FROM replp2p.members m, replp2p.local_node n"
				 " WHERE slot <> 0 AND m.status = 'admitted' ORDER BY role = 'relay', slot",
				 NO_ARGS);
	const char **others = pg_malloc0((PQntuples(rows) + 1) * sizeof(char *));

	for (int i = 0, n = 0; i < PQntuples(rows); i++)
	{
		if (member_is_direct(peer_dsn_override(PQgetvalue(rows, i, 0)), PQgetvalue(rows, i, 1),
							 PQgetvalue(rows, i, 2)))
			others[n++] = PQgetvalue(rows, i, 2);
	}
	return others;
}

/* Log in to a member that works. Returns NULL if there is none. */
static Session *
member_find(Session *node)
{
	static const char group[] = "encode(group_id, 'hex')";

	for (const char **other = others_read(node); *other != NULL; other++)
	{
		Session *member = session_try(dsn_for_member(node->dsn, *other), true);

		if (session_is_open(member) &&
			sql_value(member, "SELECT 1 WHERE current_setting('is_superuser')::bool", NO_ARGS) !=
				NULL &&
			node_column(member, "node_id") != NULL &&
			strcmp(stored_column(member, group), stored_column(node, group)) == 0 &&
			node_is_sound(member))
			return member;
	}
	return NULL;
}

/* Return whether a member refuses the password in the file of the node, and none accepts it. */
static bool
file_is_outdated(Session *node, Session *via)
{
	const char *only[] = {via != NULL ? stored_column(via, "dsn") : NULL, NULL};
	bool is_refused = false;

	for (const char **other = via != NULL ? only : others_read(node); *other != NULL; other++)
	{
		Login login = password_try(node, *other);

		if (login == LOGIN_WORKS)
			return false;
		is_refused |= login == LOGIN_REFUSED;
	}
	return is_refused;
}

/* A backup can be older than the password for peers. */
static void
password_update(Session *node, Session *via, Session *member, const char *dsn)
{
	Session *source = node;

	if (file_is_outdated(node, via))
		source = member;
	if (source == NULL)
		fail("Name a member in --via. The program then fetches the password from there.",
			 "the members refuse the password for peers that this server has");
	password_renew(node, source, dsn);
}

int
command_rejoin(void)
{
	Session *node = superuser_open(options.dbname);
	Session *via = options.via != NULL ? superuser_open(options.via) : NULL;
	Session *member;
	const PGresult *settings;
	const char *invite = NULL;
	const char *dsn = NULL;
	const char *sql;
	PGresult *result;

	if (extension_exists(node))
		dsn = sql_value(node,
						"SELECT dsn FROM replp2p.local_node"
						" UNION ALL SELECT dsn FROM replp2p.rejoining",
						NO_ARGS);
	if (dsn == NULL)
		fail("To add it to a group, use \"replp2p add\".", "database %s is not a node",
			 session_place(node));
	if (via != NULL)
	{
		(void) sound_node_require(via);
		hubs_check(via, peer_dsn_override(dsn));
	}
	member = via != NULL ? via : member_find(node);
	if (options.discard)
	{
		removed_rows_print(node, member);
		confirmation_require("The writes that only this node has will be lost. Continue?");
	}
	password_update(node, via, member, peer_dsn_override(dsn));
	if (member == NULL)
		pg_log_warning(
			"could not log in to a member, to fetch the settings of \"replp2p config set\"");
	settings = member != NULL ? group_settings_read(member) : NULL;
	(void) config_adopt(node, settings, false);
	if (via != NULL)
		invite = sql_change(via, "SELECT replp2p.create_invite()", NO_ARGS);
	sql = psprintf("SELECT replp2p.rejoin(%s, %s, '%s')", via != NULL ? "$1" : "NULL",
				   sql_literal(node, peer_dsn_override(dsn)),
				   options.discard ? "discard" : "publish");
	if (sql_is_printed(node, sql))
	{
		ready_await(node);
		return EXIT_SUCCESS;
	}
	result = sql_try(node, sql, (Args) {via != NULL, &invite});
	if (strstr(result_message(result), "there is nothing to do") == NULL)
		result_require(result);
	ready_await(node);
	unsent_warn(node);
	if (!config_adopt(node, settings, true))
		action_await(node, stored_column(node, "node_name"), "needs settings");
	return outcome_print(node, stored_column(node, "node_name"), "active");
}
