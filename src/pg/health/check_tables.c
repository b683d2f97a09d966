/*
 * check_tables.c
 *	  Checks of the definitions of tables, and of data that needs an operator's decision.
 */
#include "postgres.h"

#include "miscadmin.h"
#include "utils/builtins.h"
#include "utils/timestamp.h"

#include "capture/unguarded.h"
#include "conflict/history.h"
#include "health/check_schemas.h"
#include "health/checks.h"
#include "node/lifecycle/blockers.h"
#include "node/progress/apply_status.h"
#include "node/progress/leadership.h"
#include "node/subjects/conflict_counts.h"
#include "node/subjects/stats.h"
#include "query/catalog.h"
#include "schema/send/key_types.h"
#include "schema/send/merge_limits.h"
#include "schema/turn/turn_owner.h"
#include "support/error_text.h"
#include "support/pinned_settings.h"
#include "support/settings.h"

/* Time for which a client holds the schema lock while it is idle, from which it is reported. */
#define IDLE_WARNING_US (10 * USECS_PER_SEC)

/*
 * SQL: a hash of names. Two nodes have found the same thing only if it is about the same objects.
 */
#define HASH(names) "coalesce(hashtextextended(" names ", 0)::text, '')"
/*
 * SQL: the number of rows of a query with the column "name", up to five of them, and a hash of all.
 */
#define NAMES(query) \
	"SELECT count(*), concat(string_agg(name, ', ' ORDER BY n) FILTER (WHERE n <= 5), CASE" \
	" WHEN count(*) > 5 THEN ', ...' END)," HASH( \
		"string_agg(name, ',' ORDER BY n)") " FROM (SELECT name, row_number() OVER (ORDER BY" \
											" name) AS n FROM (" query ") named) numbered"

/*
 * Run a query that returns a number, names and their hash, and report the finding if the number is
 * not 0.
 */
static void
find_some(RpHealthRun *run, P2pFindingCode code, const char *query)
{
	RpCatalog catalog;
	int64 n;

	rp_catalog_open(&catalog);
	rp_setting_override("jit", "off"); /* a recursive query only looks expensive */
	rp_catalog_run(query, SPI_OK_SELECT, NULL, 0);
	n = DatumGetInt64(rp_column(0, 1));
	if (n > 0)
		rp_found(run, code,
				 (RpFacts) {.a = TextDatumGetCString(rp_column(0, 3)),
							.number1 = n,
							.more = psprintf(" (%s)", TextDatumGetCString(rp_column(0, 2)))});
	rp_catalog_close(&catalog);
}

/*
 * If nothing else is found, name the tables that are excluded. That is no finding, because the
 * exclusion is deliberate.
 */
static void
name_excluded(RpHealthRun *run)
{
	MemoryContext memory = CurrentMemoryContext;
	RpCatalog catalog;

	rp_catalog_open(&catalog);
	rp_catalog_run(NAMES(
					   "SELECT relation::regclass::text AS name FROM replp2p.excluded_tables"
					   " WHERE EXISTS (SELECT FROM pg_catalog.pg_class c WHERE c.oid = relation)"),
				   SPI_OK_SELECT, NULL, 0);
	if (DatumGetInt64(rp_column(0, 1)) > 0)
	{
		char *names = TextDatumGetCString(rp_column(0, 2));
		MemoryContext old = MemoryContextSwitchTo(memory);

		run->fine =
			psprintf("%s, except those that are excluded on this node: %s", run->fine, names);
		MemoryContextSwitchTo(old);
	}
	rp_catalog_close(&catalog);
}

/* Which tables are not replicated completely, and has that already cost changes? */
void
rp_check_tables(RpHealthRun *run)
{
	int64 skipped = (int64) pg_atomic_read_u64(&run->node->stats->skipped_changes);

	name_excluded(run);
	find_some(run, P2P_FOUND_TABLES,
			  NAMES("SELECT relation::text AS name FROM replp2p.tables WHERE warning IS NOT NULL"));
	if (rp_catalog_has_row("table_handlers"))
		find_some(
			run, P2P_FOUND_MERGE_LIMITED,
			psprintf(NAMES("SELECT DISTINCT relation::regclass || '.' || quote_ident(column_name)"
						   " AS name FROM (%s) l"),
					 rp_merge_limits_sql));
	find_some(run, P2P_FOUND_KEY_TYPES,
			  psprintf(NAMES("SELECT DISTINCT relation::regclass::text AS name FROM (%s) k"),
					   rp_key_types_sql("true")));
	find_some(run, P2P_FOUND_ASIDE,
			  NAMES("SELECT relation::text AS name FROM replp2p.aside_tables"
					" WHERE NOT placed AND EXISTS (SELECT FROM pg_catalog.pg_class c"
					" WHERE c.oid = relation)"));
	find_some(run, P2P_FOUND_DUMP_SETTINGS,
			  NAMES("SELECT DISTINCT table_name AS name FROM replp2p.restored_settings"));
	if (skipped > 0)
		rp_found(run, P2P_FOUND_UNREPLICATED, (RpFacts) {.number1 = skipped});
}

/* Which triggers have failed for rows of other nodes, since stat_reset()? */
void
rp_check_triggers(RpHealthRun *run)
{
	RpArg args[] = {rp_arg_bool(rp_user_may_see_error_rows())};
	RpCatalog catalog;
	uint64 n;

	rp_catalog_open(&catalog);
	n = rp_catalog_run("SELECT trigger_name::text, relation::text, failures, first_failure,"
					   " CASE WHEN error_quotes_rows AND NOT $1 THEN '" RP_HIDDEN_ERROR
					   "' ELSE error_message END"
					   " FROM replp2p.failed_triggers WHERE EXISTS (SELECT FROM pg_catalog.pg_class"
					   " WHERE oid = relation) ORDER BY first_failure",
					   SPI_OK_SELECT, args, lengthof(args));
	for (uint64 i = 0; i < n; i++)
		rp_found(run, P2P_FOUND_TRIGGER_FAILS,
				 (RpFacts) {.a = TextDatumGetCString(rp_column(i, 1)),
							.b = TextDatumGetCString(rp_column(i, 2)),
							.number1 = DatumGetInt64(rp_column(i, 3)),
							.since = DatumGetTimestampTz(rp_column(i, 4)),
							.more = rp_because(TextDatumGetCString(rp_column(i, 5)))});
	rp_catalog_close(&catalog);
}

/* Report what keeps this node from changing the schema until somebody acts. */
static void
find_turn_obstacles(RpHealthRun *run)
{
	int slot = rp_turn_lost_owner(run->node);

	if (slot >= 0 && slot < run->view->nmembers &&
		rp_election(run->node).state == P2P_ELECTION_FREE)
		rp_found(run, P2P_FOUND_TURN_LOST, (RpFacts) {.a = run->view->members[slot].m.name});
	if (rp_catalog_has_row("skipped_commands"))
		rp_found(run, P2P_FOUND_COMMAND_SKIPPED, (RpFacts) {0});
}

/* Report a client that holds the schema lock while it is idle. */
static void
find_schema_lock(RpHealthRun *run)
{
	RpBlocker session;
	int64 idle_us;

	if (!rp_blockers_schema_lock(run->node, &session) || !session.idle)
		return;
	idle_us = GetCurrentTimestamp() - session.state_since;
	if (idle_us >= IDLE_WARNING_US)
		rp_found(run, P2P_FOUND_SCHEMA_LOCKED,
				 (RpFacts) {.a = GetUserNameFromId(session.role, false),
							.number1 = idle_us,
							.number2 = session.pid,
							.since = session.state_since});
}

/*
 * Report a query's rows (number, microseconds, text, name): schema changes that have been running
 * for long.
 */
static void
find_long_commands(RpHealthRun *run, P2pFindingCode code, const char *query)
{
	RpCatalog catalog;
	uint64 n;

	rp_catalog_open(&catalog);
	n = rp_catalog_run(query, SPI_OK_SELECT, NULL, 0);
	for (uint64 i = 0; i < n; i++)
	{
		int64 running_us = DatumGetInt64(rp_column(i, 2));

		rp_found(run, code,
				 (RpFacts) {.a = TextDatumGetCString(rp_column(i, 4)),
							.number1 = running_us,
							.number2 = DatumGetInt64(rp_column(i, 1)),
							.since = GetCurrentTimestamp() - running_us,
							.more = TextDatumGetCString(rp_column(i, 3))});
	}
	rp_catalog_close(&catalog);
}

/* Report the commands that have failed in the background, with the error of the first one. */
static void
find_failed_commands(RpHealthRun *run)
{
	RpArg args[] = {rp_arg_bool(rp_user_may_see_error_rows())};
	RpCatalog catalog;
	uint64 n;

	rp_catalog_open(&catalog);
	n = rp_catalog_run(
		"SELECT CASE WHEN error_quotes_rows AND NOT $1 THEN '" RP_HIDDEN_ERROR
		"' ELSE error_message END,"
		" coalesce(CASE WHEN NOT error_quotes_rows OR $1 THEN error_hint END,"
		" 'Remove the cause. They are retried automatically.')"
		" FROM replp2p.schema_states WHERE state <> 'ignored' AND error_message IS NOT NULL"
		" ORDER BY position",
		SPI_OK_SELECT, args, lengthof(args));
	if (n > 0)
		rp_found(run, P2P_FOUND_SCHEMA_FAILS,
				 (RpFacts) {.number1 = (int64) n,
							.more = psprintf(" (%s)", TextDatumGetCString(rp_column(0, 1))),
							.hint = psprintf("%s See replp2p.schema_changes.",
											 TextDatumGetCString(rp_column(0, 2)))});
	rp_catalog_close(&catalog);
}

/* Find the roles that schema/roles/dropped_roles.c has disabled. */
static void
find_dropped_roles(RpHealthRun *run)
{
	const char *roles = rp_catalog_text(
		"SELECT coalesce(string_agg(setrole::regrole || coalesce(' (in ' || ("
		"  SELECT string_agg(DISTINCT quote_ident(d.datname), ', ') FROM pg_shdepend"
		"  JOIN pg_database d ON d.oid = CASE dbid WHEN 0 THEN objid ELSE dbid END"
		"  WHERE refclassid = 'pg_authid'::regclass AND refobjid = setrole) || ')', ''),"
		" ', ' ORDER BY setrole), '')"
		" FROM replp2p._dropped_roles() r (setrole)",
		NULL, 0);

	if (roles[0] != '\0')
		rp_finding(
			&run->out, WARNING_STATUS,
			"They can no longer log in. In each of these databases, run REASSIGN OWNED to "
			"keep their objects, and then DROP OWNED for their privileges. Then run DROP "
			"ROLE on this server.",
			"the group has dropped roles that other databases of this server have needed: %s",
			roles);
}

/*
 * Which schema changes of other nodes have failed here, or take long? Does a client keep others
 * from changing the schema? Which constraints do old rows violate?
 */
void
rp_check_schema(RpHealthRun *run)
{
	find_schema_lock(run);
	find_turn_obstacles(run);
	find_long_commands(
		run, P2P_FOUND_TABLES_CLOSED,
		"SELECT count(DISTINCT relation), (extract(epoch FROM clock_timestamp() - min(since)) *"
		" 1000000)::bigint, ' (' || string_agg(DISTINCT relation::text, ', ') || ')', "
		"node_name::text"
		" FROM replp2p.closed_tables"
		" JOIN replp2p.members ON substr(holder, 1, 20) = node_id || int4send(epoch)"
		" GROUP BY node_name HAVING min(since) < clock_timestamp() - interval '10 s'"
		" ORDER BY min(since)");
	/* apply runs it itself, and everything else waits. Its query_start is a time of the origin */
	find_long_commands(
		run, P2P_FOUND_SLOW_COMMAND,
		"SELECT pid::bigint, (extract(epoch FROM clock_timestamp() - state_change) *"
		" 1000000)::bigint,"
		" ': ' || left(query, 100), '' FROM pg_stat_activity WHERE backend_type = 'replp2p apply'"
		" AND datname = current_database() AND state = 'active' AND query <> ''"
		" AND clock_timestamp() - state_change > interval '10 s'");
	find_failed_commands(run);
	find_dropped_roles(run);
	rp_schemas_find(run);
	/* a process of its own runs it */
	find_long_commands(
		run, P2P_FOUND_LONG_COMMAND,
		"SELECT s.position, (extract(epoch FROM clock_timestamp() - s.since) * 1000000)::bigint,"
		" format(' by PID %s: %s', s.pid, left(l.command, 100)), m.node_name::text"
		" FROM replp2p.schema_states s JOIN replp2p.schema_log l USING (author_id, author_epoch,"
		" xid, number)"
		" JOIN replp2p.member_names m ON m.node_id = l.author_id AND m.epoch = l.author_epoch"
		" WHERE s.state = 'running' AND s.since < clock_timestamp() - interval '10 min'"
		" ORDER BY position");
	find_some(run, P2P_FOUND_NOT_VALID,
			  NAMES("SELECT relation::text || '.' || constraint_name AS name"
					" FROM replp2p.relaxed_constraints r"
					" WHERE EXISTS (SELECT FROM pg_catalog.pg_class c WHERE c.oid = r.relation)"
					"  AND NOT EXISTS (SELECT FROM pg_catalog.pg_constraint f"
					"   WHERE f.conrelid = r.relation AND f.conname = r.constraint_name"
					" AND f.contype = 'f')"));
}

/*
 * Which foreign keys have orphans in their tables, and so are not enforced? Apply finds these
 * (apply/orphan_search.c), and so does fk_violations().
 */
void
rp_check_orphans(RpHealthRun *run)
{
	find_some(run, P2P_FOUND_ORPHANS,
			  NAMES("SELECT relation::text || '.' || constraint_name AS name"
					" FROM (SELECT relation, constraint_name FROM replp2p.relaxed_constraints"
					"  UNION SELECT relation, constraint_name FROM replp2p.violated_keys) r"
					" WHERE EXISTS (SELECT FROM pg_catalog.pg_constraint f"
					"  WHERE f.conrelid = r.relation AND f.conname = r.constraint_name"
					" AND f.contype = 'f')"));
}

/* Which sequences can cause conflicts, or will end? Their warnings are in the view sequences. */
void
rp_check_sequences(RpHealthRun *run)
{
	RpCatalog catalog;
	uint64 n;

	rp_catalog_open(&catalog);
	n = rp_catalog_run(
		"SELECT collide, count(*), concat(string_agg(name, ', ' ORDER BY n) FILTER (WHERE n <= 5),"
		"  CASE WHEN count(*) > 5 THEN ', ...' END)," HASH("string_agg(name, ',' ORDER BY name)")
		" FROM (SELECT warning LIKE 'all nodes%' AS collide, relation::text AS name,"
		"  row_number() OVER (PARTITION BY warning ORDER BY relation::text) AS n"
		"  FROM replp2p.sequences WHERE warning IS NOT NULL) s"
		" GROUP BY collide ORDER BY collide DESC",
		SPI_OK_SELECT, NULL, 0);
	for (uint64 i = 0; i < n; i++)
		rp_found(run,
				 DatumGetBool(rp_column(i, 1)) ? P2P_FOUND_SEQUENCES_COLLIDE
											   : P2P_FOUND_SEQUENCES_END,
				 (RpFacts) {.a = TextDatumGetCString(rp_column(i, 4)),
							.number1 = DatumGetInt64(rp_column(i, 2)),
							.more = psprintf(" (%s)", TextDatumGetCString(rp_column(i, 3)))});
	rp_catalog_close(&catalog);
}

/* Report the entries of the conflict history that wait for acknowledge_conflicts(). */
static void
unacknowledged_find(RpHealthRun *run)
{
	int64 lost_inserts = 0;
	RpCatalog catalog;
	uint64 n;

	rp_catalog_open(&catalog);
	n = rp_catalog_run("SELECT count(*), CASE WHEN conflict_type <> 'replaced' THEN message"
					   " ELSE '' END, conflict_type = 'insert_exists' FROM replp2p.conflict_history"
					   " WHERE unsent IS NOT NULL GROUP BY 2, 3 ORDER BY 2, 3",
					   SPI_OK_SELECT, NULL, 0);
	for (uint64 i = 0; i < n; i++)
	{
		RpFacts facts = {.a = TextDatumGetCString(rp_column(i, 2)),
						 .number1 = DatumGetInt64(rp_column(i, 1))};

		if (DatumGetBool(rp_column(i, 3)))
		{
			rp_found(run, P2P_FOUND_LOST_INSERTS, facts);
			lost_inserts += facts.number1;
		}
		else
			rp_found(run, facts.a[0] == '\0' ? P2P_FOUND_UNSENT : P2P_FOUND_LOST_ROWS, facts);
	}
	rp_catalog_close(&catalog);
	if (lost_inserts >= rp_lost_inserts_limit())
		rp_found(run, P2P_FOUND_LOST_INSERTS_PRUNED,
				 (RpFacts) {.number1 = rp_lost_inserts_limit()});
}

/* Report the tables without a key in which an update has not found its row, and has added one. */
static void
doubled_rows_find(RpHealthRun *run)
{
	RpCatalog catalog;
	uint64 n;

	rp_catalog_open(&catalog);
	n = rp_catalog_run(
		"SELECT count, relation::text FROM replp2p.get_stat_conflicts()"
		" WHERE conflict_type = 'update_missing' AND NOT EXISTS (SELECT FROM pg_index"
		" WHERE indrelid = relation AND (indisprimary OR indisreplident))"
		" AND relation IN (SELECT oid FROM pg_class) ORDER BY 2",
		SPI_OK_SELECT, NULL, 0);
	for (uint64 i = 0; i < n; i++)
		rp_found(run, P2P_FOUND_DOUBLED_ROWS,
				 (RpFacts) {.a = TextDatumGetCString(rp_column(i, 2)),
							.number1 = DatumGetInt64(rp_column(i, 1))});
	rp_catalog_close(&catalog);
}

/* Were writes lost, or do several nodes write the same rows all the time? */
void
rp_check_conflicts(RpHealthRun *run)
{
	int64 conflicts = run->view->health.conflicts;

	unacknowledged_find(run);
	doubled_rows_find(run);
	if (rp_conflict_warning > 0 && conflicts > rp_conflict_warning)
		rp_found(run, P2P_FOUND_CONFLICTS,
				 (RpFacts) {.number1 = conflicts, .number2 = rp_conflict_warning});
}

/* Has somebody skipped changes, so that this node may differ from the others? */
void
rp_check_skipped(RpHealthRun *run)
{
	int64 skipped = rp_conflicts_skipped(run->node);

	if (skipped > 0)
		rp_found(run, P2P_FOUND_SKIPPED, (RpFacts) {.number1 = skipped});
}

/* May rows differ between the nodes, or has verify() found such rows? */
void
rp_check_equality(RpHealthRun *run)
{
	RpCatalog catalog;

	find_some(
		run, P2P_FOUND_UNVERIFIED,
		psprintf(
			NAMES("SELECT DISTINCT k.relation::text AS name"
				  " FROM (SELECT relation, doubted_at FROM replp2p.doubted_tables UNION ALL %s) k"
				  " JOIN pg_catalog.pg_class c ON c.oid = k.relation"
				  " LEFT JOIN replp2p.verified_tables v ON v.relation = k.relation"
				  " WHERE doubted_at > coalesce(verified_at, '-infinity')"),
			rp_unguarded_tables_sql()));
	rp_catalog_open(&catalog);
	rp_catalog_run(
		"SELECT coalesce(sum(differences), 0)::bigint, coalesce(min(verified_at), now()),"
		" string_agg(relation::text, ', ' ORDER BY relation::text) FROM replp2p.stat_verify"
		" WHERE differences > 0 AND relation IN"
		" (SELECT t.relation FROM replp2p.tables t WHERE t.replicated"
		"  UNION ALL SELECT oid FROM pg_catalog.pg_class WHERE relkind = 'm')"
		" AND relation NOT IN (SELECT a.relation FROM replp2p.aside_tables a WHERE a.placed)",
		SPI_OK_SELECT, NULL, 0);
	if (DatumGetInt64(rp_column(0, 1)) > 0)
		rp_found(run, P2P_FOUND_DIFFERENCES,
				 (RpFacts) {.number1 = DatumGetInt64(rp_column(0, 1)),
							.since = DatumGetTimestampTz(rp_column(0, 2)),
							.more = psprintf(" (in %s)", TextDatumGetCString(rp_column(0, 3)))});
	rp_catalog_close(&catalog);
}
