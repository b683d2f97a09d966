/*
 * inspect.c
 *	  The commands that print the rows of one query: check, health, conflicts, verify and repair.
 */
#include "postgres_fe.h"

#include <unistd.h>

#include "commands.h"
#include "files.h"
#include "hints.h"
#include "lost_work.h"
#include "output.h"
#include "session.h"

#include "query/publications.h"

#define HEALTH_TIMEOUT_S 10

/* Without --all, check shows so many findings. */
#define WORST_FINDINGS 10

/* The last row of queries/check.sql, and the only one with commands. */
#define PUBLICATIONS_FINDING \
	"UNION ALL SELECT 'publications', 'Publications FOR ALL TABLES', names," \
	" 'They would include the tables of replp2p, which stops their subscribers.'," \
	" '" RP_PUBLICATIONS_HINT "', commands, 0, names, NULL FROM (" RP_PUBLICATIONS_SQL ") p"

#define VERIFY_PROGRESS \
	"SELECT format('%s: %s rows compared', relation, rows_compared)," \
	" rows_compared / nullif(greatest(reltuples, rows, 0), 0)" \
	" FROM replp2p.stat_verify JOIN pg_class ON oid = relation WHERE state = 'running'"
#define REPAIR_PROGRESS \
	"SELECT format('%s: %s rows written, %s received', relation, rows_written," \
	" pg_size_pretty(bytes_received)), NULL FROM replp2p.stat_repair WHERE state = 'running'"

/* Return the rows of a query as a JSON array. With --dry-run, print the query and exit. */
static const char *
json_fetch(Session *session, const char *sql)
{
	if (sql_is_printed(session, sql))
		exit(EXIT_SUCCESS);
	return sql_value(session, psprintf("SELECT coalesce(json_agg(r), '[]') FROM (%s) r", sql),
					 NO_ARGS);
}

/* Return expressions of each element r of a JSON array. */
static PGresult *
json_select(Session *session, const char *json, const char *expressions)
{
	return sql_rows(session, psprintf("SELECT %s FROM json_array_elements($1) r", expressions),
					ARGS(json));
}

static bool
is_empty(const char *json)
{
	return strcmp(json, "[]") == 0;
}

/* Return --table as an SQL constant with its schema. Only this lookup uses the user's search_path.
 */
static const char *
table_literal(Session *node)
{
	const char *oid;

	sql_rows(node, "RESET search_path", NO_ARGS);
	oid = sql_value(node, "SELECT pg_catalog.to_regclass($1)::pg_catalog.oid", ARGS(options.table));
	sql_rows(node, "SET search_path = pg_catalog", NO_ARGS);
	if (oid == NULL && options.table != NULL)
		fail("Write its name as in SQL, with its schema.", "table \"%s\" does not exist",
			 options.table);
	return sql_literal(node, sql_value(node, "SELECT $1::oid::regclass", ARGS(oid)));
}

static Session *
node_open(void)
{
	Session *node = session_open(options.dbname);

	(void) node_require(node);
	if (node_column(node, "nullif(role, 'relay')") == NULL)
		fail("Connect to another node.", "a relay has no tables");
	return node;
}

/* Return a query if this session can run it, or else another one that has no rows. */
static const char *
query_or_empty(Session *session, const char *query, const char *empty_columns)
{
	return query != NULL && PQresultStatus(sql_try(session, psprintf("%s LIMIT 0", query),
												   NO_ARGS)) == PGRES_TUPLES_OK
			   ? query
			   : psprintf("SELECT %s WHERE false", empty_columns);
}

static const char *
check_query(Session *session)
{
	const char *statements =
		sql_value(session,
				  "SELECT format('SELECT query FROM %s.pg_stat_statements WHERE dbid = %s',"
				  " extnamespace::regnamespace, d.oid) FROM pg_extension, pg_database d"
				  " WHERE extname = 'pg_stat_statements' AND datname = current_database()",
				  NO_ARGS);
	const char *merged = "SELECT relation::oid, jsonb_object_keys(merges) FROM replp2p.tables";

	return psprintf("WITH statements (query) AS (%s), merged AS (%s), shown AS (SELECT %d)\n%s%s"
					" ORDER BY rank",
					query_or_empty(session, statements, "''"),
					query_or_empty(session, extension_exists(session) ? merged : NULL,
								   "0::oid, ''"),
					options.all || options.json ? PG_INT32_MAX : WORST_FINDINGS, check_sql,
					PUBLICATIONS_FINDING);
}

static void
checks_print(Session *session, const char *findings)
{
	const PGresult *rows = sql_rows(
		session,
		"SELECT format('%s (%s)', title, cardinality(objects)), concat(array_to_string(shown, ', "
		"'),"
		" ', and ' || nullif(cardinality(objects) - cardinality(shown), 0) || ' more', E'\\n', "
		"detail),"
		" hint, remedies FROM json_to_recordset($1) r (title text, objects text[], shown text[],"
		" detail text, hint text, remedies text) WHERE shown IS NOT NULL",
		ARGS(findings));
	const char *hidden =
		sql_value(session,
				  "SELECT nullif(sum(cardinality(objects) - coalesce(cardinality(shown), 0)), 0)"
				  " FROM json_to_recordset($1) r (objects text[], shown text[])",
				  ARGS(findings));

	findings_print(rows);
	if (hidden != NULL)
		printf("\nThese are the worst findings. --all also shows %s further objects.\n", hidden);
}

int
command_check(void)
{
	Session *session = session_open(options.dbname);
	const char *findings = json_fetch(session, check_query(session));
	const char *commands =
		sql_value(session, "SELECT max(r ->> 'commands') FROM json_array_elements($1) r",
				  ARGS(findings));

	if (options.json)
		puts(findings);
	else if (is_empty(findings))
		puts("Nothing in this schema needs special care.");
	else
		checks_print(session, findings);
	if (commands != NULL && !options.json)
		printf("\n%s\n", text_clean(commands));
	return commands != NULL ? EXIT_ACTION : EXIT_SUCCESS;
}

/* The first line and the exit status are those of a monitoring plugin. */
int
command_health(void)
{
	static const char *const statuses[] = {"OK", "WARNING", "CRITICAL"};
	Session *node = session_open(options.dbname);
	const char *findings;
	const char *worst;
	int status = 0;

	alarm(HEALTH_TIMEOUT_S);
	/* health() also describes a node that has no workers, such as a restored one */
	if (!extension_exists(node))
		(void) node_require(node);
	findings =
		json_fetch(node, "SELECT * FROM replp2p.health() WHERE status <> 'OK' ORDER BY"
						 " array_position('{CRITICAL,WARNING}', status), node_name, check_name");
	findings = psprintf("{\"findings\": %s}", findings);
	findings =
		sql_value(node, psprintf("SELECT (%s) -> 'findings'", hints_write_sql),
				  ARGS(findings, hints_translate(sql_rows(node, hints_read_sql, ARGS(findings)))));
	alarm(0);
	worst = sql_value(node, "SELECT coalesce($1::json -> 0 ->> 'status', 'OK')", ARGS(findings));
	if (options.json)
		puts(findings);
	else
	{
		const PGresult *rows = json_select(
			node, findings,
			"concat(r ->> 'status', ' on ' || (r ->> 'node_name'), ': ', r ->> 'check_name',"
			" ', since ' || (r ->> 'since')::timestamptz(0)), r ->> 'detail', r ->> 'hint'");

		printf("REPLP2P %s - findings: %d\n", worst, PQntuples(rows));
		findings_print(rows);
	}
	while (status < EXIT_UNKNOWN && strcmp(worst, statuses[status]) != 0)
		status++;
	return status;
}

int
command_conflicts(void)
{
	Session *node = node_open();
	const char *conflicts =
		json_fetch(node,
				   psprintf("SELECT * FROM replp2p.conflicts%s ORDER BY id DESC LIMIT %d",
							options.table
								? psprintf(" WHERE CASE conflict_type WHEN 'table_dropped' THEN"
										   " to_regclass(message) ELSE relation END = %s::regclass",
										   table_literal(node))
								: "",
							options.limit));

	if (options.json)
	{
		puts(conflicts);
		return EXIT_SUCCESS;
	}
	lost_work_print(node, table_literal(node));
	if (is_empty(conflicts))
		puts("There are no conflicts in the tables that you may read.");
	else
		table_print(
			json_select(node, conflicts,
						"r ->> 'id' AS id, (r ->> 'detected_at')::timestamptz(0) AS time,"
						" CASE r ->> 'conflict_type' WHEN 'table_dropped' THEN r ->> 'message'"
						" ELSE r ->> 'relation' END AS table,"
						" concat_ws(', ', r ->> 'conflict_type',"
						" r ->> 'resolution', r ->> 'message') AS conflict, r ->> 'key' AS key,"
						" r ->> 'kept_row' AS kept, r ->> 'lost_row' AS lost,"
						" r ->> 'lost_origin' AS \"lost by\""),
			true);
	return EXIT_SUCCESS;
}

/* Print the result of verify() or repair(). Returns it as JSON, or NULL if it is empty. */
static const char *
differences_print(Session *node, const char *sql)
{
	const char *differences;

	node->progress = VERIFY_PROGRESS;
	differences = json_fetch(node, sql);
	if (options.json)
		puts(differences);
	else if (is_empty(differences))
		puts("No differences were found.");
	else
		table_print(
			json_select(
				node, differences,
				"r ->> 'relation' AS table, r ->> 'key' AS key, r ->> 'node_name' AS node,"
				" coalesce(r ->> 'row', '(missing)')"
				" || CASE r ->> 'displaced' WHEN 'true' THEN ' (displaced)' ELSE '' END AS row"),
			false);
	return is_empty(differences) ? NULL : differences;
}

int
command_verify(void)
{
	Session *node = node_open();
	const char *unlinked =
		sql_list(node,
				 "SELECT node_name FROM replp2p.stat_members"
				 " WHERE NOT self AND role <> 'relay' AND state NOT IN ('left', 'evicted')"
				 " EXCEPT SELECT node_name FROM replp2p.stat_links",
				 NO_ARGS);

	if (unlinked != NULL)
		pg_log_info("a spoke is compared only with its hubs, so these nodes are left out: %s",
					text_clean(unlinked));
	if (!differences_print(node, psprintf("SELECT * FROM replp2p.verify(%s)", table_literal(node))))
		return EXIT_SUCCESS;
	pg_log_warning("the nodes are not equal");
	pg_log_warning_hint("Decide which node is right. \"replp2p repair\" gives its rows to another "
						"one. For a materialized view, run REFRESH instead.");
	return EXIT_ACTION;
}

/* Only a superuser can tell. For other roles, repair() then reports an error. */
static bool
is_set_aside(Session *node, const char *table)
{
	return PQntuples(
			   sql_try(node,
					   psprintf("SELECT FROM replp2p.aside_tables WHERE relation = %s::regclass",
								table),
					   NO_ARGS)) > 0;
}

/* Print what a repair would change. Returns false if that is nothing. */
static bool
preview_print(Session *node, const char *sql, const char *from)
{
	const char *differences = differences_print(node, sql);

	if (differences != NULL)
		pg_log_info("this removes %s rows that node \"%s\" lacks",
					sql_value(node,
							  "SELECT count(*) FROM json_array_elements($1) r"
							  " WHERE r ->> 'row' IS NULL AND r ->> 'node_name' <> $2",
							  ARGS(differences, node_require(node))),
					text_clean(from));
	return differences != NULL;
}

int
command_repair(void)
{
	Session *node = node_open();
	const char *name = node_require(node);
	const char *table = table_literal(node);
	const char *from = options.from;
	const char *arguments;
	const char *preview;
	const char *nrows;

	if (from == NULL)
		from = sql_value(
			node,
			"SELECT min(node_name) FROM replp2p.stat_members WHERE NOT self"
			" AND role <> 'relay' AND state NOT IN ('left', 'evicted') HAVING count(*) = 1",
			NO_ARGS);
	if (from == NULL)
		fail("Name it with --from.", "it is not clear which node has the right rows");
	arguments = psprintf("%s, %s", table, sql_literal(node, from));
	preview = psprintf("SELECT * FROM replp2p.repair(%s, dry_run => true)", arguments);
	if (is_set_aside(node, table))
		pg_log_warning("the table was set aside, so its differences cannot be shown");
	else if (!sql_is_printed(node, preview) && !preview_print(node, preview, from))
		return EXIT_SUCCESS;
	confirmation_require(
		psprintf("Replace the rows of %s on node \"%s\" with those of node \"%s\"?", table, name,
				 from));
	node->progress = REPAIR_PROGRESS;
	nrows = sql_change(node, psprintf("SELECT replp2p.sync_table(%s)", arguments), NO_ARGS);
	if (nrows != NULL)
		pg_log_info("rows that were written or deleted: %s", nrows);
	return EXIT_SUCCESS;
}
