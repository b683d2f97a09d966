/*
 * setup.c
 *	  The commands init and add, which make a database a node.
 *
 * The program keeps no state. Each step asks the server whether it is done, so a command continues
 * where it has stopped. Bad input is refused before the first change.
 */
#include "postgres_fe.h"

#include "commands.h"
#include "config.h"
#include "files.h"
#include "from_copy.h"
#include "group_settings.h"
#include "hints.h"
#include "output.h"
#include "password.h"
#include "peers.h"
#include "remove.h"
#include "removed_rows.h"
#include "session.h"
#include "settings.h"
#include "setup.h"
#include "spokes.h"
#include "subscriber.h"

#include "query/locale.h"

/* Exit if the options ask for something else than an earlier run has created. */
static void
changes_refuse(Session *node)
{
	const char *role = stored_column(node, "(SELECT role FROM replp2p.members WHERE slot = 0)");
	StringInfo dsn = makeStringInfo();

	if (options.role != NULL && role != NULL && strcmp(role, options.role) != 0)
		fail("replp2p.set_node_role() changes that.", "the node exists, and has the role %s", role);
	if (dsn_append_all(dsn, stored_column(node, "dsn")) &&
		strcmp(dsn->data, peer_dsn_override(dsn->data)) != 0)
		fail("replp2p.set_node_dsn() changes that.", "the node exists, and has the dsn \"%s\"",
			 dsn->data);
}

/* Return whether an earlier run has created the node. Exits if the database is another node. */
static bool
is_created(Session *node, Session *via)
{
	const char *name = stored_column(node, "node_name");

	if (options.name[0] == '\0' || strlen(options.name) >= NAMEDATALEN ||
		sql_value(node, "SELECT 1 WHERE $1 ~ '[[:cntrl:]]'", ARGS(options.name)) != NULL)
		fail("Choose a name of 1 to 63 bytes, without control characters.",
			 "invalid name of a node");
	if (name != NULL && strcmp(name, options.name) != 0)
		fail("Check the option -d. It names the database of the new node.",
			 "database %s is already node \"%s\"", session_place(node), name);
	if (name != NULL && via != NULL &&
		strcmp(stored_column(node, "encode(group_id, 'hex')"),
			   stored_column(via, "encode(group_id, 'hex')")) != 0)
		fail("Check the options -d and --via.", "database %s is a node of another group",
			 session_place(node));
	if (name != NULL)
		changes_refuse(node);
	return name != NULL;
}

/* Return whether the new node gets the tables of another one. */
static bool
is_copying(const Session *via)
{
	return via != NULL && (options.role == NULL || strcmp(options.role, "relay") != 0);
}

/*
 * Print what the server says against a new node, and exit if that is CRITICAL. The check "dsn"
 * knows nothing of --copy. join_group() repeats it, and the warnings about versions.
 */
static void
preflight_run(Session *node, Session *via)
{
	const PGresult *findings = sql_rows(node,
										"SELECT status, detail, hint FROM replp2p.preflight($1)"
										" WHERE status <> 'OK' AND check_name <> 'dsn'"
										" AND (check_name, status) <> ('versions', 'WARNING')"
										" ORDER BY 1",
										ARGS(is_copying(via) ? stored_column(via, "dsn") : NULL));

	for (int i = 0; i < PQntuples(findings); i++)
	{
		if (strcmp(PQgetvalue(findings, i, 0), "CRITICAL") == 0)
			fail(PQgetvalue(findings, i, 2), "%s", PQgetvalue(findings, i, 1));
		pg_log_warning("%s", text_clean(PQgetvalue(findings, i, 1)));
		pg_log_warning_hint("%s", text_clean(hint_translate(PQgetvalue(findings, i, 2))));
	}
}

/* Do all that comes before create_group() or join_group(), and return the node's dsn. */
static const char *
server_prepare(Session *node, Session *via)
{
	const char *dsn =
		peer_dsn_choose(node,
						via != NULL ? dsn_value(stored_column(via, "dsn"), "user") : PEER_ROLE);

	if (sql_value(node, "SELECT 1 FROM pg_available_extensions WHERE name = 'replp2p'", NO_ARGS) ==
		NULL)
		fail("Install its package on that machine, or run \"make install\" there.",
			 "replp2p is not installed for the server at %s", session_place(node));
	publications_check(node);
	settings_require(node, via, dsn);
	sql_change(node, "CREATE EXTENSION IF NOT EXISTS replp2p", NO_ARGS);
	if (via != NULL && strcmp(options.copy, "differences") == 0 &&
		sql_value(node, "SELECT to_regrole(quote_ident($1))", ARGS(dsn_value(dsn, "user"))) != NULL)
		password_adopt(node, via, dsn);
	peer_role_prepare(node, via, dsn);
	if (via != NULL)
		partner_passwords_copy(node, via);
	if (options.dry_run)
		return dsn;
	links_require(node, via, dsn);
	preflight_run(node, via);
	if (dsn_is_spoke(dsn))
		pg_log_info("the node will connect only to its hubs, and to itself by \"%s\"", dsn);
	else
		pg_log_info("other nodes will connect by \"%s\"", dsn);
	return dsn;
}

void
candidate_prepare(Session *node)
{
	if (options.hubs != NULL || node_is_spoke(node))
		return;
	if (options.dry_run ? options.role != NULL && strcmp(options.role, "peer") != 0
						: !standby_is_missing(node))
		return;
	if (!standby_is_possible(node))
	{
		pg_log_info("then run this command again; the node is active, but cannot lead yet");
		action_await(node, options.name, "needs settings");
	}
	if (!standby_add(node))
		exit(failure_status);
}

void
ready_await(Session *node)
{
	interrupt_hint =
		"The server continues in the background. Run the command again to wait for it.";
	node->progress = join_progress_sql;
	sql_change(node, "SELECT replp2p.wait_for_ready('20 days')", NO_ARGS);
	node->progress = NULL;
}

/* Print the roles that are adopted, or those that are not, each with the command that changes it.
 */
static void
roles_print(Session *node, bool adopted, const char *heading)
{
	const PGresult *commands = sql_rows(
		node,
		"SELECT format('ALTER ROLE %I IN DATABASE %I %s;', rolname, current_database(),"
		"  CASE WHEN $1 THEN 'SET replp2p.adopted = off' ELSE 'SET replp2p.adopted = on' END)"
		" FROM pg_roles WHERE oid >= 16384 AND NOT replp2p._is_peer_role(oid)"
		" AND (oid IN (SELECT role FROM replp2p._adopted_roles())) = $1"
		" AND current_setting('replp2p.replicate_roles')::boolean ORDER BY rolname",
		ARGS(adopted ? "true" : "false"));

	if (PQntuples(commands) > 0)
		pg_log_info("%s", heading);
	for (int i = 0; i < PQntuples(commands); i++)
		fprintf(stderr, "    %s\n", text_clean(PQgetvalue(commands, i, 0)));
}

static void
roles_report(Session *node)
{
	if (options.dry_run)
		return;
	roles_print(node, true, "these roles belong to the group; to leave one out, run its command:");
	roles_print(node, false,
				"these roles stay on this server alone, and block commands of the group for a role "
				"of the same name; to adopt one, run its command:");
}

int
command_init(void)
{
	Session *node = superuser_open(options.dbname);

	if (!is_created(node, NULL))
		sql_change(node,
				   psprintf("SELECT replp2p.create_group(%s, %s)", sql_literal(node, options.name),
							sql_literal(node, server_prepare(node, NULL))),
				   NO_ARGS);
	ready_await(node);
	roles_report(node);
	return outcome_print(node, options.name, "active");
}

/* Exit unless the database has the encoding of the group, and its locale if it gets tables. */
static void
locale_check(Session *node, Session *via)
{
	const PGresult *here = sql_rows(node, RP_LOCALE_SQL, NO_ARGS);
	const PGresult *there = sql_rows(via, RP_LOCALE_SQL, NO_ARGS);
	const char *hint =
		"Create a new database for the node: CREATE DATABASE name TEMPLATE template0";
	const char *different = NULL;

	for (int i = 0; i < PQntuples(there); i++)
	{
		const char *option = PQgetvalue(there, i, 0);

		if (!PQgetisnull(there, i, 1))
			hint = psprintf("%s %s %s", hint, option, sql_literal(node, PQgetvalue(there, i, 1)));
		/* only the server knows all spellings of this one, so join_group() compares it */
		if (strcmp(option, "ICU_LOCALE") == 0)
			continue;
		if (different == NULL && strcmp(PQgetvalue(here, i, 2), PQgetvalue(there, i, 2)) != 0 &&
			(is_copying(via) || strcmp(option, "ENCODING") == 0))
			different = option;
	}
	if (different != NULL)
		fail(hint, "database %s does not have the %s of the group", session_place(node), different);
}

/* Exit if the join would fail. The server checks again, but only after a restart. */
static void
join_check(Session *node, Session *via)
{
	const char *relation = sql_value(
		node,
		"SELECT min(oid::regclass::text) FROM pg_class c"
		" WHERE oid >= 16384 AND relkind IN ('r', 'p', 'v', 'm') AND relpersistence <> 't'"
		" AND NOT EXISTS (SELECT FROM pg_depend"
		"  WHERE (classid, objid, deptype) = (c.tableoid, c.oid, 'e'))",
		NO_ARGS);

	if (sql_value(node,
				  "SELECT 1 WHERE coalesce($1, 'peer') IN ('peer', 'read_only', 'relay')"
				  " AND $2 IN ('everything', 'differences')",
				  ARGS(options.role, options.copy)) == NULL)
		fail("Try \"replp2p add --help\" for more information.",
			 "invalid value of --role or --copy");
	if (node_column(via, "nullif(role, 'relay')") == NULL)
		fail("Name a member with tables in --via.", "no node can join by a relay");
	if (relation != NULL && strcmp(options.copy, "everything") == 0 && backup_accept(node, via))
		options.copy = "differences";
	if (relation != NULL && strcmp(options.copy, "everything") == 0)
		fail("Create a new database for the node. If this one was a member of the group, or is a "
			 "copy of a member, use --copy=differences.",
			 "database %s is not empty: it contains %s", session_place(node), relation);
	locale_check(node, via);
}

static void
join_begin(Session *node, Session *via)
{
	const char *dsn;
	const char *invite;
	bool is_subscriber = is_copying(via) && subscriber_is_found(node, via);
	const char *replaced;

	/* the other ways to that value have a plan, which counts */
	if (!is_subscriber && is_copying(via) && strcmp(options.copy, "differences") == 0)
		removed_rows_print(node, via);
	if (is_subscriber && strcmp(options.copy, "everything") == 0)
		options.copy = "differences";
	join_check(node, via);
	replaced = replacement_offer(via);
	if (is_subscriber)
		subscriber_confirm(node, via);
	dsn = server_prepare(node, via);
	if (is_subscriber)
		subscriber_detach(node, via);
	if (replaced != NULL)
		member_evict(via, replaced);
	invite = sql_change(via, "SELECT replp2p.create_invite()", NO_ARGS);
	sql_change(node,
			   psprintf("SELECT replp2p.join_group(%s, %s, $1, %s, %s)",
						sql_literal(node, options.name), sql_literal(node, dsn),
						sql_literal(node, options.role ? options.role : "peer"),
						sql_literal(node, options.copy)),
			   ARGS(invite));
}

/* The session of via can end during the join, if that node stops leading. */
int
command_add(void)
{
	Session *node = superuser_require(session_open(options.dbname));
	Session *via = superuser_open(options.via);
	const PGresult *settings;

	(void) sound_node_require(via);
	settings = group_settings_read(via);
	hubs_check(via, peer_dsn_override(""));
	if (!copy_adopt(node, via) && !is_created(node, via))
		join_begin(node, via);
	(void) config_adopt(node, settings, false);
	ready_await(node);
	subscriber_finish(node, via);
	if (!config_adopt(node, settings, true))
		action_await(node, options.name, "needs settings");
	if (node_column(options.dry_run ? via : node, "term") != NULL)
		candidate_prepare(node);
	roles_report(node);
	return outcome_print(node, options.name, "active");
}

void
unsent_warn(Session *node)
{
	if (sql_value(node,
				  "SELECT 1 FROM replp2p.conflict_history WHERE unsent IS NOT NULL"
				  " AND conflict_type = 'replaced' LIMIT 1",
				  NO_ARGS) != NULL)
		pg_log_warning("some writes of this node were taken back: see \"replp2p conflicts\"");
}
