/*
 * from_copy.c
 *	  Turns a standby or a restored backup of a member into a further node, for the command add.
 *
 * A physical copy knows which transactions its tables contain. So rejoin() under a new name fetches
 * only the later changes. The member from which the copy was made, its source, is the best sponsor:
 * it has all transactions of the copy, and its change logs go back far enough.
 *
 * A promotion cannot be taken back, so it is the first change that the source could notice. A
 * promoted copy refuses writes until it is a node.
 */
#include "postgres_fe.h"

#include "commands.h"
#include "from_copy.h"
#include "output.h"
#include "password.h"
#include "peers.h"
#include "removed_rows.h"
#include "settings.h"
#include "spokes.h"

#define LOOK_US 100000
#define MAX_LOOKS 100

#define RECOVERY_CONFLICT "40001"
#define SYSTEM_SQL "SELECT system_identifier FROM pg_control_system()"
#define START_SQL "SELECT extract(epoch FROM pg_postmaster_start_time())"

typedef struct Copy
{
	Session *node;
	const char *source_name; /* NULL if an earlier run has come as far as to forget it */
	const char *source_dsn;  /* NULL if the group has forgotten it */
	Session *source;         /* NULL unless it runs as that member */
	bool is_standby;
	Session *upstream; /* the server that sends it WAL, or NULL */
	const char *slot;  /* for that WAL, or NULL */
} Copy;

static bool
answers_agree(Session *one, Session *other, const char *sql)
{
	return strcmp(sql_value(one, sql, NO_ARGS), sql_value(other, sql, NO_ARGS)) == 0;
}

/* Connect to the source, if it is a running member. */
static void
source_open(Copy *copy, Session *via, const char *id)
{
	copy->source_dsn =
		sql_value(via, "SELECT dsn FROM replp2p.stat_members WHERE node_id = $1", ARGS(id));
	if (copy->source_dsn != NULL)
		copy->source = strcmp(node_column(via, "node_id"), id) == 0
						   ? via
						   : member_open(via, copy->source_dsn, id);
}

/* Find the member from which the database was copied. Returns false if it is no such copy. */
static bool
source_find(Copy *copy, Session *via)
{
	const char *group = stored_column(via, "encode(group_id, 'hex')");
	const PGresult *row;

	if (!extension_exists(copy->node))
		return false;
	if (sql_value(
			copy->node,
			"SELECT 1 FROM replp2p.rejoining WHERE (node_name, encode(group_id, 'hex')) = ($1, $2)"
			" AND NOT is_upgrade",
			ARGS(options.name, group)) != NULL)
	{
		source_open(copy, via,
					sql_value(copy->node, "SELECT encode(node_id, 'hex') FROM replp2p.former_node",
							  NO_ARGS));
		return true;
	}
	row =
		sql_rows(copy->node,
				 "SELECT node_name, encode(node_id, 'hex') FROM replp2p.local_node"
				 " WHERE (node_name <> $1 OR pg_is_in_recovery()) AND encode(group_id, 'hex') = $2"
				 " AND status <> 'joining'",
				 ARGS(options.name, group));
	if (PQntuples(row) == 0)
		return false;
	copy->source_name = PQgetvalue(row, 0, 0);
	source_open(copy, via, PQgetvalue(row, 0, 1));
	if (copy->source != NULL)
		return !answers_agree(copy->node, copy->source, START_SQL);
	return copy->is_standby || !library_is_loaded(copy->node) ||
		   sql_value(copy->node, "SELECT 1 WHERE replp2p.is_ready()", NO_ARGS) == NULL;
}

/* Connect to the server that sends WAL to a standby. Exits if its commits wait for that standby. */
static void
upstream_find(Copy *copy, Session *via)
{
	const PGresult *row = sql_rows(copy->node,
								   "SELECT format('host=%L port=%s dbname=%L', sender_host, "
								   "sender_port, current_database()), slot_name,"
								   " coalesce(substring(conninfo, '\\mapplication_name=(\\S+)'),"
								   "  substring(conninfo, 'fallback_application_name=(\\S+)'))"
								   " FROM pg_stat_wal_receiver WHERE status = 'streaming'",
								   NO_ARGS);
	Session *upstream;

	if (PQntuples(row) == 0)
		return;
	upstream = session_try(dsn_for_member(via->dsn, PQgetvalue(row, 0, 0)), false);
	if (!session_is_open(upstream) || !answers_agree(upstream, copy->node, SYSTEM_SQL))
		upstream = copy->source;
	else if (!PQgetisnull(row, 0, 1))
	{
		copy->upstream = upstream;
		copy->slot = PQgetvalue(row, 0, 1);
	}
	if (upstream != NULL &&
		sql_value(upstream,
				  "SELECT 1 FROM pg_stat_replication WHERE application_name = $1"
				  " AND sync_state IN ('sync', 'quorum')",
				  ARGS(PQgetvalue(row, 0, 2))) != NULL)
		fail("Take it out of synchronous_standby_names there first.",
			 "commits at %s wait for this standby", session_place(upstream));
}

/* Exit if the copy cannot become the node that the options ask for. */
static void
copy_check(const Copy *copy, Session *via)
{
	if (sql_value(via,
				  "SELECT 1 FROM replp2p.stat_members WHERE node_name = $1 AND state NOT IN "
				  "('left', 'evicted')",
				  ARGS(options.name)) != NULL)
		fail("Choose another name. To replace that node, promote this server, and use \"replp2p "
			 "rejoin\".",
			 "the group already has a node \"%s\"", options.name);
	if (sql_value(copy->node,
				  "SELECT 1 WHERE coalesce($1, 'peer') NOT IN ('peer', 'read_only')"
				  " OR EXISTS (SELECT FROM replp2p.members WHERE slot = 0 AND role = 'relay')",
				  ARGS(options.role)) != NULL)
		fail("A relay neither needs tables nor has any. Use an empty database.",
			 "a copy must have the tables of the group, and get the role peer or read_only");
	if (sql_value(
			copy->node,
			"SELECT 1 WHERE current_setting('synchronous_standby_names') !~* '^$|\\mreplp2p\\M'"
			" AND NOT EXISTS (SELECT FROM pg_stat_replication)",
			NO_ARGS) != NULL)
		fail("Clear that setting on this server, and reload it.",
			 "commits at %s would wait forever, because of synchronous_standby_names",
			 session_place(copy->node));
}

/* Return the commands that keep the copy from competing with its source for slots elsewhere. */
static const PGresult *
subscriptions_find(Session *node)
{
	return sql_rows(
		node,
		"SELECT format('ALTER SUBSCRIPTION %I DISABLE', subname) FROM pg_subscription"
		" JOIN pg_database d ON d.oid = subdbid WHERE subenabled AND datname = current_database()",
		NO_ARGS);
}

static void
plan_print(const Copy *copy)
{
	const char *source = text_clean(copy->source_name);
	const char *hosts = copy->source_dsn != NULL ? dsn_value(copy->source_dsn, "host") : NULL;

	pg_log_info("database %s is a %s of node \"%s\"; this is the plan:", session_place(copy->node),
				copy->is_standby ? "standby" : "copy", source);
	if (copy->is_standby)
		fprintf(stderr, "  - promote its server, with all databases; that cannot be undone\n");
	if (copy->slot != NULL)
		fprintf(stderr, "  - drop its replication slot \"%s\" at %s\n", copy->slot,
				session_place(copy->upstream));
	if (PQntuples(subscriptions_find(copy->node)) > 0)
		fprintf(stderr, "  - disable its copies of the subscriptions of node \"%s\"\n", source);
	fprintf(
		stderr,
		"  - join as node \"%s\", and fetch what has changed since; node \"%s\" stays as it is\n",
		options.name, source);
	if (copy->source != NULL)
		fprintf(stderr, "  - discard what was written to the copy itself\n");
	if (hosts != NULL && strchr(hosts, ',') != NULL)
		pg_log_warning("the dsn of node \"%s\" must no longer name this server: %s", source,
					   text_clean(hosts));
	if (strcmp(sql_value(copy->node, "SHOW archive_mode", NO_ARGS), "off") != 0)
		pg_log_warning("this server must not archive its WAL in the same place as node \"%s\"",
					   source);
}

static void
slot_drop(const Copy *copy)
{
	for (int i = 0; i < MAX_LOOKS && !options.dry_run &&
					sql_value(copy->upstream,
							  "SELECT 1 FROM pg_replication_slots WHERE slot_name = $1 AND active",
							  ARGS(copy->slot)) != NULL;
		 i++)
		pg_usleep(LOOK_US);
	sql_change(copy->upstream,
			   psprintf("SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots "
						"WHERE slot_name = %s",
						sql_literal(copy->upstream, copy->slot)),
			   NO_ARGS);
}

/* The slot that a backup names can be that of another standby, so only the user may drop it. */
static void
slot_warn(const Copy *copy)
{
	const char *slot =
		sql_value(copy->node, "SELECT nullif(current_setting('primary_slot_name'), '')", NO_ARGS);

	if (slot == NULL ||
		(copy->source != NULL &&
		 sql_value(copy->source, "SELECT 1 FROM pg_replication_slots WHERE slot_name = $1",
				   ARGS(slot)) == NULL))
		return;
	pg_log_warning(
		"replication slot \"%s\" may still keep WAL on the former primary of this server", slot);
	pg_log_warning_hint(
		"If no other standby uses it, drop it there with pg_drop_replication_slot().");
}

/*
 * pg_promote() must not wait itself, because its snapshot would hold up the rest of the replay. The
 * replay can also cancel one of our queries.
 */
static void
standby_promote(Session *node)
{
	sql_change(node, "SELECT pg_promote(wait => false)", NO_ARGS);
	while (!options.dry_run)
	{
		PGresult *result = sql_try(node, "SELECT 1 WHERE pg_is_in_recovery()", NO_ARGS);
		const char *code = PQresultErrorField(result, PG_DIAG_SQLSTATE);

		if ((code == NULL || strcmp(code, RECOVERY_CONFLICT) != 0) &&
			PQntuples(result_require(result)) == 0)
			break;
		PQclear(result);
		progress_show("the standby replays the rest of its WAL", -1);
		pg_usleep(LOOK_US);
	}
	progress_clear();
}

/* End all that ties the copy to its source. */
static void
copy_detach(const Copy *copy)
{
	const PGresult *subscriptions = subscriptions_find(copy->node);

	if (copy->is_standby)
		standby_promote(copy->node);
	for (int i = 0; i < PQntuples(subscriptions); i++)
		sql_change(copy->node, PQgetvalue(subscriptions, i, 0), NO_ARGS);
	if (copy->slot != NULL)
		slot_drop(copy);
	else
		slot_warn(copy);
}

bool
copy_adopt(Session *node, Session *via)
{
	Copy copy = {node, .is_standby = session_is_standby(node)};
	const char *dsn;

	if (!source_find(&copy, via))
	{
		if (copy.is_standby)
			fail("If its primary is a member, let the standby catch up. It stops replaying until "
				 "it has the max_worker_processes of its primary: see its log.",
				 "the server at %s is a standby, and has no copy of a member", session_place(node));
		return false;
	}
	copy_check(&copy, via);
	upstream_find(&copy, via);
	dsn = peer_dsn_choose(node, dsn_value(node_column(via, "dsn"), "user"));
	if (copy.source_name != NULL)
	{
		plan_print(&copy);
		/* nobody can have written to a standby */
		if (!copy.is_standby)
			removed_rows_print(node, via);
		confirmation_require("Continue?");
	}
	if (copy.source != NULL && member_is_direct(dsn, node_require(copy.source), copy.source_dsn))
		via = copy.source;
	unguarded_rows_distrust(node);
	settings_require(node, via, dsn);
	password_adopt(node, via, dsn);
	links_require(node, via, dsn);
	copy_detach(&copy);
	sql_change(node,
			   psprintf("SELECT replp2p.rejoin($1, %s, '%s', %s, %s)", sql_literal(node, dsn),
						copy.source != NULL ? "discard" : "publish",
						sql_literal(node, options.name),
						sql_literal(node, options.role != NULL ? options.role : "peer")),
			   ARGS(sql_change(via, "SELECT replp2p.create_invite()", NO_ARGS)));
	return true;
}

bool
backup_accept(Session *node, Session *via)
{
	if (!extension_exists(node) && (!answers_agree(node, via, SYSTEM_SQL) ||
									!answers_agree(node, via, "SELECT current_database()")))
		return false;
	pg_log_info(
		"database %s looks like a restored dump or an early backup of a member; this is the plan:",
		session_place(node));
	fprintf(stderr,
			"  - join as node \"%s\", and compare all tables with those of the group\n"
			"  - replace the rows that differ, and keep the old ones in replp2p.conflicts\n",
			options.name);
	removed_rows_print(node, via);
	confirmation_require("Continue?");
	return true;
}

void
unguarded_rows_distrust(Session *node)
{
	if (library_is_loaded(node) || session_is_standby(node))
		return;
	pg_log_warning("the server runs without replp2p, and may have accepted writes, so all tables "
				   "will be compared");
	sql_change(node, "SELECT replp2p._distrust_rows()", NO_ARGS);
}
