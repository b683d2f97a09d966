/*
 * password.c
 *	  Changes the password for peers on a server that has one already.
 *
 * The password is in two places: the role has it for the connections of others, and the password
 * file for those of the server. A backup can be older than the last rotate-password. Its role then
 * has an old password. The file is not part of a backup, so it can be old, new or missing.
 *
 * All servers of a machine can share the file, also with nodes of another group.
 */
#include "postgres_fe.h"

#include "commands.h"
#include "output.h"
#include "password.h"
#include "peers.h"

void
password_file_write(Session *server, const char *role, const char *password)
{
	sql_change(server,
			   psprintf("SELECT replp2p.set_peer_password(%s, $1, replace => true)",
						sql_literal(server, role)),
			   ARGS(password));
}

/* The commit must not wait for other nodes, because they may need the password to answer. */
void
password_role_alter(Session *server, const char *role, const char *password)
{
	sql_change(server, "BEGIN", NO_ARGS);
	sql_change(server, "SET LOCAL replp2p.replicate_roles = off", NO_ARGS);
	sql_change(server, "SET LOCAL synchronous_commit = local", NO_ARGS);
	peer_role_command(server, "ALTER ROLE", role, password);
	sql_change(server, "COMMIT", NO_ARGS);
}

const char *
password_file_read(Session *server, const char *role)
{
	if (!extension_exists(server))
		return NULL;
	return sql_value(server, "SELECT replp2p.peer_password($1)", ARGS(role));
}

/* libpq reports no SQLSTATE for a login. In other languages, its text still names the file. */
Login
password_try(Session *server, const char *dsn)
{
	const PGresult *fault = options.dry_run ? NULL : sql_try(server, PEER_DSN_FAULT_SQL, ARGS(dsn));

	if (PQntuples(fault) == 0)
		return result_is_ok(fault) ? LOGIN_WORKS : LOGIN_UNKNOWN;
	return strstr(PQgetvalue(fault, 0, 0), "passw") != NULL ||
				   strstr(PQgetvalue(fault, 0, 0), "pgpass") != NULL
			   ? LOGIN_REFUSED
			   : LOGIN_UNKNOWN;
}

/* Give a node the password that `source` has in its file for a role. Returns it, or NULL. */
static const char *
password_file_copy(Session *node, Session *source, const char *role)
{
	const char *password = password_file_read(source, role);
	const char *stored = password_file_read(node, role);

	if (password != NULL && (stored == NULL || strcmp(stored, password) != 0))
		password_file_write(node, role, password);
	return password;
}

void
partner_passwords_copy(Session *node, Session *source)
{
	const PGresult *dsns;

	if (!extension_exists(source) || sql_value(source, HAS_PARTNERS_SQL, NO_ARGS) == NULL)
		return;
	dsns = sql_rows(source, "SELECT dsn FROM replp2p.partners WHERE dsn IS NOT NULL", NO_ARGS);
	for (int i = 0; i < PQntuples(dsns); i++)
		(void) password_file_copy(node, source, dsn_value(PQgetvalue(dsns, i, 0), "user"));
}

/* A standby gets the password of the role from its primary. */
void
password_renew(Session *node, Session *source, const char *dsn)
{
	const char *role = dsn_value(dsn, "user");
	const char *password = password_file_copy(node, source, role);

	partner_passwords_copy(node, source);
	if (password != NULL && !session_is_standby(node) && password_try(node, dsn) == LOGIN_REFUSED)
		password_role_alter(node, role, password);
}

/* Return whether the password in the file of a server came with its role, and serves no node. */
static bool
password_is_left_over(Session *server, const char *dsn)
{
	return sql_value(server, "SELECT replp2p.publisher_fingerprint($1)", ARGS(dsn)) != NULL &&
		   sql_value(server,
					 "SELECT 1 FROM pg_replication_slots"
					 " WHERE plugin = 'replp2p' AND database <> current_database()",
					 NO_ARGS) == NULL;
}

void
password_adopt(Session *copy, Session *via, const char *dsn)
{
	const char *role = dsn_value(dsn, "user");
	const char *password = password_file_read(via, role);
	const char *stored = options.dry_run ? NULL : password_file_read(copy, role);

	if (password != NULL && stored != NULL && strcmp(stored, password) != 0 &&
		!password_is_left_over(copy, dsn))
		fail("If no node on that machine uses the role, remove its line from the file, and run "
			 "this command again. Groups that share a machine need different roles for peers.",
			 "the password file of the server at %s has another password for role \"%s\"",
			 session_place(copy), role);
	password_renew(copy, via, dsn);
}
