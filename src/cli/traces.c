/*
 * traces.c
 *	  Removes replp2p from a database that needs its group no more, and from its server.
 *
 * DROP EXTENSION cleans up the database (src/pg/guard/uninstall.c). It knows only what the node has
 * heard of other sequences, which is outdated on a clone or an evicted node. So the program adds
 * what it has read itself. The steps for the server need no extension, and can be repeated.
 */
#include "postgres_fe.h"

#include "fe_utils/simple_list.h"
#include "lib/stringinfo.h"

#include "commands.h"
#include "files.h"
#include "leader.h"
#include "output.h"
#include "peers.h"
#include "settings.h"
#include "traces.h"

#define SQLSTATE_OBJECT_IN_USE "55006"
#define SQLSTATE_LOCK_NOT_AVAILABLE "55P03"

#define OWN_DATABASE "(SELECT oid FROM pg_database WHERE datname = current_database())"
#define STATE_COLUMNS "(name text, last int8, called bool)"

/* Results of states_read(). */
static SimpleStringList positions;

/* If a query returns rows, warn with their first column. */
static void
list_warn(Session *database, const char *text, const char *sql)
{
	const char *list = sql_list(database, sql, NO_ARGS);

	if (list != NULL)
		pg_log_warning("at %s, %s: %s", session_place(database), text, text_clean(list));
}

static void
dependents_refuse(Session *database)
{
	const char *objects =
		sql_list(database, psprintf("SELECT * FROM (%s) d WHERE NOT is_handler", dependents_sql),
				 NO_ARGS);

	if (objects != NULL)
		fail("Change them so that they use nothing in schema replp2p. To do that on this node "
			 "only, first run SET replp2p.replicate_ddl = off.",
			 "objects in %s depend on replp2p: %s", session_place(database), objects);
}

void
traces_check(Session *database)
{
	if (!extension_exists(database))
		return;
	dependents_refuse(database);
	list_warn(database, "these conflict handlers will be dropped", dependents_sql);
	list_warn(database, "these tables are set aside, and lack changes of other nodes",
			  "SELECT relation FROM replp2p.aside_tables WHERE NOT placed");
	if (sql_value(database, HAS_PARTNERS_SQL, NO_ARGS) != NULL)
		list_warn(database, "the feeds of these partners will end, and received rows stay",
				  "SELECT partner FROM replp2p.partners");
	list_warn(database, "save the rows that you need of these views, which will be dropped",
			  "SELECT 'replp2p.conflicts' FROM replp2p.conflict_history"
			  " UNION SELECT 'replp2p.siblings' FROM replp2p.sibling_rows"
			  " UNION SELECT 'replp2p.failed_changes' FROM replp2p.failed_transactions");
	list_warn(database, "these functions mention replp2p, and only you can change them",
			  "SELECT oid::regprocedure FROM pg_proc WHERE concat(prosrc, proconfig) ~* 'replp2p'"
			  " AND pronamespace <> 'replp2p'::regnamespace"
			  " AND 'replp2p.conflict'::regtype <> ALL (proargtypes)");
}

/*
 * Return the states of the sequences as JSON. One that can come to its CYCLE has no order. The time
 * to plan a statement grows with the square of its subqueries, so each reads 100 sequences.
 */
static const char *
states_read(Session *database, bool only_used)
{
	const PGresult *parts = sql_rows(
		database,
		"SELECT string_agg(query, ', ') FROM (SELECT row_number() OVER () AS n,"
		" format('(SELECT to_json(s) FROM (SELECT %L AS name, last_value AS last,"
		"  is_called AS called FROM %1$s WHERE is_called OR last_value <> %s OR NOT %L) s)',"
		"  seqrelid::regclass, seqstart, $1::bool) AS query"
		" FROM pg_sequence JOIN pg_class c ON c.oid = seqrelid WHERE relpersistence = 'p'"
		" AND relnamespace::regnamespace::text <> 'replp2p'"
		" AND (NOT seqcycle OR seqmax::numeric - seqmin >= 1e11)) q GROUP BY n / 100",
		ARGS(only_used ? "true" : "false"));
	StringInfo states = makeStringInfo();

	for (int i = 0; i < PQntuples(parts); i++)
	{
		const char *part =
			sql_value(database,
					  psprintf("SELECT string_agg(s::text, ',') FROM unnest(ARRAY[%s]::json[]) s",
							   PQgetvalue(parts, i, 0)),
					  NO_ARGS);

		if (part != NULL)
			appendStringInfo(states, "%s%s", states->len > 0 ? "," : "", part);
	}
	return psprintf("[%s]", states->data);
}

void
positions_note(Session *member)
{
	simple_string_list_append(&positions, states_read(member, true));
}

/* Advance the sequences that are before those of a member. */
static void
positions_skip(Session *database, const char *states)
{
	static const char sql[] =
		"SELECT setval(seqrelid, there.last, there.called)"
		" FROM json_to_recordset($1) there " STATE_COLUMNS
		" JOIN json_to_recordset($2) here " STATE_COLUMNS " USING (name)"
		" JOIN pg_sequence ON seqrelid = to_regclass(name) WHERE there.last BETWEEN seqmin AND "
		"seqmax"
		" AND ((there.last::numeric - here.last) * seqincrement, there.called) > (0, here.called)";

	sql_change(database, sql, ARGS(states, states_read(database, false)));
}

/* The server removes the slot and the files of a node after the commit, if it knew the node. */
static void
sweep_await(Session *database)
{
	end_await(database,
			  "SELECT 'waiting until the server has removed the files of the node'"
			  " WHERE (pg_stat_file('replp2p/' || " OWN_DATABASE ", true)).isdir"
			  " AND current_setting('shared_preload_libraries') ~ 'replp2p'",
			  NO_ARGS);
	/* pg_upgrade can keep the slot, but not the files */
	sql_change(database,
			   "SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots"
			   " WHERE slot_name = 'replp2p_' || " OWN_DATABASE,
			   NO_ARGS);
}

/* The plan has said what becomes of the membership, so the server's warning would mislead. */
static void
notice_filter(void *arg, const PGresult *notice)
{
	/* the server would go on, and nothing could restore that sequence later */
	if (strcmp(result_state(notice), SQLSTATE_LOCK_NOT_AVAILABLE) == 0)
		fail("Run the command again when the transactions that use it have ended.", "%s",
			 result_message(notice));
	if (strcmp(result_state(notice), SQLSTATE_OBJECT_IN_USE) != 0)
		message_print(PG_LOG_WARNING, notice);
}

static void
extension_drop(Session *database)
{
	bool has_handlers = PQntuples(sql_rows(database, dependents_sql, NO_ARGS)) > 0;
	/* the server refuses that, too, but the user has agreed */
	bool is_member =
		sql_value(database, "SELECT 1 FROM replp2p.members WHERE slot > 0 AND status = 'admitted'",
				  NO_ARGS) != NULL;

	dependents_refuse(database);
	PQsetNoticeReceiver(database->conn, notice_filter, NULL);
	sql_change(database, "BEGIN", NO_ARGS);
	sql_change(database,
			   psprintf("DROP EXTENSION replp2p%s", has_handlers || is_member ? " CASCADE" : ""),
			   NO_ARGS);
	for (const SimpleStringListCell *cell = positions.head; cell != NULL; cell = cell->next)
		positions_skip(database, cell->val);
	sql_change(database, "COMMIT", NO_ARGS);
}

/* Drop the roles for peers and partners that nothing else on the server uses. */
static void
roles_drop(Session *database)
{
	const PGresult *roles = sql_rows(
		database,
		"SELECT oid::regrole, quote_ident(current_database()), EXISTS (SELECT FROM pg_shdepend"
		"  WHERE (classid, objid, refobjid) = ('pg_database'::regclass, " OWN_DATABASE ", r.oid))"
		" FROM pg_roles r WHERE NOT rolsuper AND (rolname = '" PEER_ROLE "'"
		"  OR shobj_description(oid, 'pg_authid') = '" PEER_ROLE_COMMENT "'"
		"  OR " PARTNER_ROLE_SQL ")",
		NO_ARGS);

	for (int i = 0; i < PQntuples(roles); i++)
	{
		const char *role = PQgetvalue(roles, i, 0);
		const char *sql = psprintf("DROP ROLE %s", role);
		const PGresult *result;

		if (PQgetvalue(roles, i, 2)[0] == 't')
			sql_change(database,
					   psprintf("REVOKE CONNECT ON DATABASE %s FROM %s", PQgetvalue(roles, i, 1),
								role),
					   NO_ARGS);
		if (sql_is_printed(database, sql))
			continue;
		result = sql_try(database, sql, NO_ARGS);
		pg_log_info("at %s: %s", session_place(database),
					text_clean(result_is_ok(result) ? sql : result_message(result)));
	}
}

/* Return the name of another database of the server that has the extension, or NULL. */
static const char *
other_user(Session *database)
{
	const PGresult *others =
		sql_rows(database,
				 "SELECT datname, (pg_stat_file('replp2p/' || oid, true)).isdir"
				 " FROM pg_database WHERE datname <> current_database()",
				 NO_ARGS);

	for (int i = 0; i < PQntuples(others); i++)
	{
		Session *other = session_beside(database, PQgetvalue(others, i, 0));
		bool uses = session_is_open(other) ? extension_exists(other) : !PQgetisnull(others, i, 1);

		PQfinish(other->conn);
		if (uses)
			return PQgetvalue(others, i, 0);
	}
	return NULL;
}

/* Print what only the operator can remove. roles: those that could connect as peers, or NULL. */
static void
rest_print(Session *database, const char *roles)
{
	const PGresult *lines = sql_rows(
		database,
		"SELECT format('line %s of %s', line_number, current_setting('hba_file'))"
		" FROM pg_hba_file_rules WHERE user_name && ($1::text[] || '{" PEER_ROLE "}')"
		" UNION ALL SELECT format('replp2p in line %s of %s (%s)', sourceline, sourcefile, name)"
		" FROM pg_file_settings WHERE name ~* '^replp2p[.]'"
		"  OR (name ~* '_libraries$|standby_names$' AND setting ~* '\\mreplp2p\\M')"
		" UNION ALL SELECT format('the role %I, if only peers have used it', rolname)"
		" FROM pg_roles WHERE rolname = ANY ($1)"
		" UNION ALL VALUES ('the password for peers in ~/.pgpass of the server''s user, unless"
		" another server of that user has a node'), ('the package, after the next restart')",
		ARGS(roles));

	pg_log_info("on the server at %s, only you can remove:", session_place(database));
	for (int i = 0; i < PQntuples(lines); i++)
		fprintf(stderr, "    %s\n", text_clean(PQgetvalue(lines, i, 0)));
}

void
traces_remove(Session *database)
{
	const char *roles = NULL;
	const char *other;

	if (extension_exists(database))
	{
		roles = sql_value(database,
						  "SELECT array_agg(rolname) FROM pg_roles"
						  " WHERE replp2p._is_peer_role(oid)",
						  NO_ARGS);
		extension_drop(database);
	}
	sweep_await(database);
	roles_drop(database);
	other = other_user(database);
	if (other != NULL)
	{
		server_release(database);
		pg_log_info("the server at %s keeps replp2p for database \"%s\"", session_place(database),
					text_clean(other));
		return;
	}
	settings_remove(database);
	if (!options.dry_run)
		rest_print(database, roles);
}
