/*
 * upgrade.c
 *	  The command upgrade, which takes a node through pg_upgrade.
 *
 * A node cannot stay the same member, because the new cluster has neither the node's key nor its
 * change logs. For example, oslo goes from PostgreSQL 16 to 17, and berlin stays on 16:
 *
 *	  1  "upgrade prepare" waits until berlin has all writes of oslo. Then oslo leaves the group.
 *	  2  The user runs pg_upgrade on oslo. Meanwhile, clients of berlin update 100 rows.
 *	  3  "upgrade finish" gets an invite from berlin. oslo joins again, and fetches these 100 rows.
 *
 * Between steps 1 and 3, the database refuses writes. The program keeps no state of its own, so a
 * command can be run again. "finish" finds one of these states in the database:
 *
 *	  prepared		replp2p.rejoining has a row. The node joins as in step 3, also if the user has
 *					not run pg_upgrade after all.
 *	  unprepared	replp2p.local_node has the system identifier of another cluster: pg_upgrade has
 *					run without step 1. The old member is evicted, and the join compares all tables.
 *	  neither		The node has begun to join, or is a member. "finish" only waits for the join.
 *
 * A node that knows no other member with tables has no sponsor. It creates the group again instead
 * of joining (pg/rejoin/restore.c).
 */
#include "postgres_fe.h"

#include "commands.h"
#include "from_copy.h"
#include "output.h"
#include "password.h"
#include "peers.h"
#include "remove.h"
#include "settings.h"
#include "setup.h"
#include "spokes.h"

/* What the database says of itself. */
typedef struct Upgrade
{
	Session *node;
	const char *dsn;
	const char *group;
	const char *unprepared_id; /* of the member, if pg_upgrade has run without a preparation */
	bool has_left;             /* or is leaving */
} Upgrade;

/* The members by which the database could join, as far as it knows them. */
static const char sponsors_sql[] =
	"SELECT dsn FROM replp2p.members WHERE slot > 0 AND status = 'admitted' AND role <> 'relay'"
	" UNION SELECT value FROM replp2p.former_node, jsonb_each_text(sponsors) ORDER BY 1";

/*
 * The lines for postgresql.conf of the new cluster, since pg_upgrade copies no settings. $1 says
 * whether the user has put replp2p into synchronous_standby_names. If the program has set that
 * value, the line is left out, because upgrade_finish() sets the value again.
 */
static const char settings_lines_sql[] =
	"SELECT string_agg(format(E'%s = %L\\n', name, current_setting(name)), '' ORDER BY name)"
	" FROM pg_settings WHERE source IN ('configuration file', 'command line')"
	" AND (name ^@ 'replp2p.' OR name IN ('shared_preload_libraries', 'wal_level',"
	"  'max_worker_processes', 'max_replication_slots', 'max_wal_senders',"
	"  'max_active_replication_origins') OR (name = 'synchronous_standby_names' AND (setting <> "
	"'replp2p' OR $1)))";

/* The columns of the query in upgrade_read(). */
enum
{
	COLUMN_NAME,
	COLUMN_DSN,
	COLUMN_GROUP,
	COLUMN_UNPREPARED_ID,
	COLUMN_REJOINING_NAME
};

/*
 * Read the state of the database, and set options.name. A member has a row in local_node, a node
 * that has left has one in rejoining, and a node that is still leaving has both.
 */
static Upgrade
upgrade_read(Session *node)
{
	const PGresult *row =
		!extension_exists(node)
			? NULL
			: sql_rows(node,
					   "SELECT coalesce(r.node_name, n.node_name), coalesce(r.dsn, n.dsn),"
					   " encode(coalesce(r.group_id, n.group_id), 'hex'),"
					   " CASE WHEN n.system_identifier <> c.system_identifier THEN encode(node_id, "
					   "'hex') END, r.node_name"
					   " FROM replp2p.local_node n FULL JOIN replp2p.rejoining r ON true, "
					   "pg_control_system() c",
					   NO_ARGS);

	if (PQntuples(row) == 0)
		fail("Name the database of a node.", "database %s is not a node", session_place(node));
	options.name = PQgetvalue(row, 0, COLUMN_NAME);
	return (Upgrade) {node, PQgetvalue(row, 0, COLUMN_DSN), PQgetvalue(row, 0, COLUMN_GROUP),
					  PQgetisnull(row, 0, COLUMN_UNPREPARED_ID)
						  ? NULL
						  : PQgetvalue(row, 0, COLUMN_UNPREPARED_ID),
					  !PQgetisnull(row, 0, COLUMN_REJOINING_NAME)};
}

/* A node can join by a member whose major version is not newer, and to which it connects. */
static bool
can_sponsor(const Upgrade *upgrade, Session *member)
{
	return session_is_open(member) &&
		   PQserverVersion(member->conn) / 10000 <= PQserverVersion(upgrade->node->conn) / 10000 &&
		   extension_exists(member) &&
		   sql_value(
			   member,
			   "SELECT 1 FROM replp2p.local_node JOIN pg_control_system() USING (system_identifier)"
			   " WHERE status = 'active' AND encode(group_id, 'hex') = $1 AND node_name <> $2",
			   ARGS(upgrade->group, options.name)) != NULL &&
		   node_column(member, "nullif(role, 'relay')") != NULL &&
		   member_is_direct(peer_dsn_override(upgrade->dsn), stored_column(member, "node_name"),
							stored_column(member, "dsn"));
}

/* Connect to a member that can invite the database. Returns NULL if there is none. */
static Session *
sponsor_find(const Upgrade *upgrade)
{
	const PGresult *known = sql_rows(upgrade->node, sponsors_sql, NO_ARGS);

	for (int i = 0; i < (options.via != NULL ? 1 : PQntuples(known)); i++)
	{
		Session *member =
			options.via != NULL
				? superuser_open(options.via)
				: session_try(dsn_for_member(upgrade->node->dsn, PQgetvalue(known, i, 0)), true);

		if (can_sponsor(upgrade, member))
			return member;
	}
	return NULL;
}

/* Return false if no other member has tables, as far as the database and the user know. */
static bool
needs_sponsor(const Upgrade *upgrade)
{
	return options.via != NULL || PQntuples(sql_rows(upgrade->node, sponsors_sql, NO_ARGS)) > 0;
}

/* Exit if the node could not leave promptly, or not come back. */
static void
departure_check(Session *node)
{
	const char *absent = sql_value(node,
								   "SELECT min(node_name::text) FROM replp2p.stat_members"
								   " WHERE state NOT IN ('active', 'left', 'evicted')",
								   NO_ARGS);

	follower_require(node, options.name);
	if (absent != NULL)
		fail("Upgrade only while all nodes are active. See \"replp2p status\".",
			 "node \"%s\" is not active", absent);
	pg_log_info("waiting until all members have the writes of this node");
	sql_change(node, "SELECT replp2p.wait_for_replication(timeout => '1 minute')", NO_ARGS);
}

/*
 * Wait until the node has left. pg_upgrade refuses our replication slot, which is the last thing
 * that a node removes.
 */
static void
departure_await(Session *node)
{
	interrupt_hint = "Run the command again to continue.";
	end_await(node,
			  "SELECT 'waiting for open transactions, and for the other members' FROM "
			  "replp2p.local_node"
			  " UNION ALL SELECT 'removing the slot' FROM pg_replication_slots"
			  " WHERE plugin = 'replp2p' AND database = current_database()",
			  NO_ARGS);
}

static int
upgrade_prepare(const Upgrade *upgrade)
{
	Session *node = upgrade->node;
	const char *others;

	if (upgrade->unprepared_id != NULL)
		fail("Run \"replp2p upgrade finish\".", "pg_upgrade has already run");
	if (!upgrade->has_left)
	{
		departure_check(node);
		if (needs_sponsor(upgrade) && sponsor_find(upgrade) == NULL)
			pg_log_warning("found no other member with this major version; without one, this node "
						   "can come back only after pg_upgrade");
		sql_change(node, "SELECT replp2p.prepare_upgrade()", NO_ARGS);
	}
	departure_await(node);
	others = sql_value(node,
					   "SELECT string_agg(database, ', ') FROM pg_replication_slots"
					   " WHERE plugin = 'replp2p' AND database <> current_database()",
					   NO_ARGS);
	if (others != NULL)
		pg_log_warning("also prepare these databases of the server: %s", text_clean(others));
	pg_log_info("give the new cluster the pg_hba.conf of this one, and these settings:");
	fprintf(options.json || options.dry_run ? stderr : stdout, "\n%s\n",
			text_clean(sql_value(node, settings_lines_sql,
								 ARGS(standby_is_of_user(node) ? "true" : "false"))));
	fflush(stdout);
	pg_log_info("then run pg_upgrade, start the new server, and run \"replp2p upgrade finish\"");
	return outcome_print(node, options.name, "prepared");
}

/*
 * Return whether the group still counts the member that an unprepared database was. Exit if the old
 * server of that member still runs: the user may have tried pg_upgrade on a copy of its files, and
 * the eviction would remove a working node. `via` is the sponsor, or NULL.
 */
static bool
eviction_is_due(const Upgrade *upgrade, Session *via)
{
	if (via == NULL || sql_value(via,
								 "SELECT 1 FROM replp2p.stat_members WHERE node_id = $1"
								 " AND state NOT IN ('left', 'evicted')",
								 ARGS(upgrade->unprepared_id)) == NULL)
		return false;
	if (!member_is_silent(via, upgrade->unprepared_id))
		fail("Stop the old server first. If this database is a trial, \"replp2p uninstall\" lets "
			 "you write to it.",
			 "node \"%s\" still runs on another server", options.name);
	return true;
}

/* Without a preparation, the group cannot tell that it has all that its partners have seen. */
static void
partners_warn(Session *node)
{
	const char *partners =
		sql_value(node, HAS_PARTNERS_SQL, NO_ARGS) == NULL
			? NULL
			: sql_list(node, "SELECT partner FROM replp2p.feeds WHERE direction = 'send'", NO_ARGS);

	if (partners != NULL)
		pg_log_warning(
			"the feeds to these partners stop until they call replp2p.refresh_feed(): %s",
			text_clean(partners));
}

/* Make a prepared or unprepared database a member again. Does not wait for the join. */
static void
group_enter(const Upgrade *upgrade)
{
	Session *node = upgrade->node;
	Session *via = sponsor_find(upgrade);
	const char *dsn = peer_dsn_override(upgrade->dsn);
	bool evicts = eviction_is_due(upgrade, via);

	if (via == NULL && needs_sponsor(upgrade))
		fail("If all members are newer, run pg_upgrade first. Otherwise name one with --via. If no "
			 "node is a member any more, see \"Upgrades\" in the manual.",
			 "found no active member with the same or an older major version of PostgreSQL");
	if (evicts)
		confirmation_require(
			psprintf("Node \"%s\" was upgraded without a preparation. It must be evicted, "
					 "join again, and compare all tables. Continue?",
					 options.name));

	/*
	 * Only our library refuses writes. If the new server runs without it, clients may have changed
	 * any row, and the join must compare all tables. Check this first, because settings_require()
	 * makes the server load the library.
	 */
	unguarded_rows_distrust(node);
	settings_require(node, via, dsn);
	/* "prepare" may have been interrupted while the node was still leaving */
	if (upgrade->unprepared_id == NULL)
		departure_await(node);
	if (via == NULL)
	{
		/* no other member has tables, so the group begins again with those of this node */
		sql_change(node, psprintf("SELECT replp2p.restore_group(%s)", sql_literal(node, dsn)),
				   NO_ARGS);
		if (upgrade->unprepared_id != NULL)
			partners_warn(node);
		return;
	}
	password_renew(node, via, dsn);
	links_require(node, via, dsn);
	if (evicts)
		member_evict(via, upgrade->unprepared_id);
	sql_change(node, psprintf("SELECT replp2p.rejoin($1, %s)", sql_literal(node, dsn)),
			   ARGS(sql_change(via, "SELECT replp2p.create_invite()", NO_ARGS)));
}

static int
upgrade_finish(const Upgrade *upgrade)
{
	if (upgrade->has_left || upgrade->unprepared_id != NULL)
		group_enter(upgrade);
	ready_await(upgrade->node);
	if (options.dry_run)
		return EXIT_SUCCESS;
	/* only a group with a leader has a term; to lead, a node needs synchronous_standby_names */
	if (node_column(upgrade->node, "term") != NULL)
		candidate_prepare(upgrade->node);
	unsent_warn(upgrade->node);
	return outcome_print(upgrade->node, options.name, "active");
}

int
command_upgrade(void)
{
	bool prepares = strcmp(options.argument, "prepare") == 0;
	Upgrade upgrade;

	if (!prepares && strcmp(options.argument, "finish") != 0)
		fail("Use \"prepare\" before pg_upgrade, and \"finish\" after it.",
			 "invalid argument of command upgrade");
	upgrade = upgrade_read(superuser_open(options.dbname));
	return prepares ? upgrade_prepare(&upgrade) : upgrade_finish(&upgrade);
}
