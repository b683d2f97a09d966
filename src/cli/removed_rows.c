/*
 * removed_rows.c
 *	  Counts the rows that a database loses if it gets the rows of a member.
 *
 * The database is no node yet, so verify() cannot compare it. The program reads each table on both
 * sides, and compares hashes. It uses COPY, because the planner would run code of a table's owner
 * as a superuser.
 *
 * A plan must not take as long as a join. So the program reads the smallest tables first, and at
 * most MAX_BYTES. For the other tables, it shows how many rows the two servers estimate.
 */
#include "postgres_fe.h"

#include "common/hashfn.h"

#include "commands.h"
#include "output.h"
#include "removed_rows.h"

#define MAX_BYTES (INT64CONST(1024) * 1024 * 1024)
#define MAX_LINES 20

/* Equal values must have the same text on both sides. */
static const char settings_sql[] =
	"SET TimeZone = UTC; SET DateStyle = ISO; SET IntervalStyle = postgres; SET lc_monetary = 'C';"
	" SET extra_float_digits = 3; SET bytea_output = hex; SET lock_timeout = '10s'";

/* The tables, or only $1. The columns of the key come first. Without a key, all columns count. */
static const char tables_sql[] =
	"SELECT c.oid::regclass, string_agg(quote_ident(attname), ', ' ORDER BY NOT is_key, attname),"
	" coalesce(nullif(count(*) FILTER (WHERE is_key), 0), count(*)), pg_table_size(c.oid),"
	" CASE WHEN reltuples < 0 THEN 'an unknown number of' ELSE 'about ' || reltuples::int8 END"
	" FROM pg_class c JOIN pg_attribute ON attrelid = c.oid, LATERAL (SELECT EXISTS ("
	"  SELECT FROM pg_index WHERE indrelid = c.oid AND indisprimary AND attnum = ANY (indkey)))"
	"  k (is_key)"
	" WHERE relkind = 'r' AND relpersistence = 'p' AND c.oid >= 16384"
	" AND relnamespace::regnamespace::text <> 'replp2p' AND attnum > 0 AND NOT attisdropped"
	" AND attgenerated = '' AND ($1::text IS NULL OR c.oid = to_regclass($1))"
	" GROUP BY c.oid, reltuples ORDER BY 4, c.oid";

enum
{
	COLUMN_NAME,
	COLUMN_COLUMNS,
	COLUMN_NKEYS,
	COLUMN_BYTES,
	COLUMN_ESTIMATE
};

typedef struct Row
{
	uint64 key; /* both are hashes */
	uint64 values;
} Row;

typedef struct Rows
{
	Row *items; /* sorted by key */
	size_t n;
	size_t capacity;
} Rows;

typedef struct Count
{
	Session *node;
	Session *member;
	int64 bytes; /* that were read */
	int64 removed;
	int64 replaced;
	int uncompared; /* tables */
	int nlines;
	StringInfo lines;
} Count;

static int
row_compare(const void *a, const void *b)
{
	const Row *left = a;
	const Row *right = b;

	return (left->key > right->key) - (left->key < right->key);
}

/* Add a line of COPY, whose first nkeys fields are the key. */
static void
row_add(Rows *rows, const char *line, int length, long nkeys)
{
	int end = 0;

	while (end < length && (line[end] != '\t' || --nkeys > 0))
		end++;
	if (rows->n == rows->capacity)
	{
		rows->capacity = Max(1024, 2 * rows->capacity);
		rows->items = pg_realloc(rows->items, rows->capacity * sizeof(Row));
	}
	rows->items[rows->n++] = (Row) {hash_bytes_extended((const unsigned char *) line, end, 0),
									hash_bytes_extended((const unsigned char *) line, length, 0)};
}

/* Read the table in row i of tables_sql. Returns false if the server refuses that. */
static bool
rows_read(Session *session, const PGresult *tables, int i, Rows *rows)
{
	long nkeys = strtol(PQgetvalue(tables, i, COLUMN_NKEYS), NULL, 10);
	const char *sql = psprintf("COPY %s (%s) TO STDOUT", PQgetvalue(tables, i, COLUMN_NAME),
							   PQgetvalue(tables, i, COLUMN_COLUMNS));
	bool is_complete = true;
	PGresult *result;
	char *line;
	int length;

	if (PQresultStatus(PQexec(session->conn, sql)) != PGRES_COPY_OUT)
		return false;
	while ((length = PQgetCopyData(session->conn, &line, false)) > 0)
	{
		row_add(rows, line, length, nkeys);
		PQfreemem(line);
	}
	while ((result = PQgetResult(session->conn)) != NULL)
		is_complete = is_complete && result_is_ok(result);
	if (rows->n > 0)
		qsort(rows->items, rows->n, sizeof(Row), row_compare);
	return is_complete;
}

static void
line_add(Count *count, const char *table, const char *text)
{
	if (count->nlines++ < MAX_LINES)
		appendStringInfo(count->lines, "    %s: %s\n", text_clean(table), text);
}

static void
rows_compare(Count *count, const char *table, const Rows *here, const Rows *there)
{
	long long removed = 0;
	long long replaced = 0;
	size_t at = 0;

	for (size_t i = 0; i < here->n; i++)
	{
		while (at < there->n && there->items[at].key < here->items[i].key)
			at++;
		if (at == there->n || there->items[at].key != here->items[i].key)
			removed++;
		else
			replaced += there->items[at++].values != here->items[i].values;
	}
	count->removed += removed;
	count->replaced += replaced;
	if (removed + replaced > 0)
		line_add(count, table,
				 psprintf("%lld removed and %lld replaced, of %zu", removed, replaced, here->n));
}

/* Count the table in row i of the node's result of tables_sql. */
static void
table_count(Count *count, const PGresult *tables, int i)
{
	const char *name = PQgetvalue(tables, i, COLUMN_NAME);
	const PGresult *theirs = sql_rows(count->member, tables_sql, ARGS(name));
	int64 bytes = strtoll(PQgetvalue(tables, i, COLUMN_BYTES), NULL, 10);
	bool exists = PQntuples(theirs) > 0;
	Rows here = {0};
	Rows there = {0};

	if (bytes == 0 ||
		sql_value(
			count->member,
			"SELECT 1 FROM replp2p.tables WHERE relation = to_regclass($1) AND NOT replicated",
			ARGS(name)) != NULL)
		return;
	if (exists)
		bytes = Max(bytes, strtoll(PQgetvalue(theirs, 0, COLUMN_BYTES), NULL, 10));
	progress_show(psprintf("comparing %s", name), -1);
	if (exists && count->bytes + bytes <= MAX_BYTES && rows_read(count->node, tables, i, &here) &&
		rows_read(count->member, tables, i, &there))
	{
		count->bytes += bytes;
		rows_compare(count, name, &here, &there);
	}
	else
	{
		count->uncompared++;
		line_add(count, name,
				 psprintf("not compared; %s rows here, and %s in the group",
						  PQgetvalue(tables, i, COLUMN_ESTIMATE),
						  exists ? psprintf("%s rows", PQgetvalue(theirs, 0, COLUMN_ESTIMATE))
								 : "no such table"));
	}
	free(here.items);
	free(there.items);
}

/* Open another session, so that the caller's keeps its settings. */
static Session *
session_repeat(const Session *known)
{
	Session *session = session_require(session_try(known->dsn, false));

	result_require(PQexec(session->conn, settings_sql));
	return session;
}

void
removed_rows_print(const Session *node, const Session *member)
{
	Count count = {.lines = makeStringInfo()};
	const PGresult *tables;

	if (member == NULL)
	{
		pg_log_warning("could not log in to a member, to count the rows that would be removed");
		return;
	}
	count.node = session_repeat(node);
	count.member = session_repeat(member);
	tables = sql_rows(count.node, tables_sql, ARGS(NULL));
	for (int i = 0; i < PQntuples(tables); i++)
		table_count(&count, tables, i);
	progress_clear();
	pg_log_info("this removes %lld rows of %s that the group lacks, and replaces %lld%s",
				(long long) count.removed, session_place(node), (long long) count.replaced,
				count.uncompared > 0 ? ", besides those of tables that were not compared" : "");
	fputs(count.lines->data, stderr);
	if (count.nlines > MAX_LINES)
		fprintf(stderr, "    and %d more tables\n", count.nlines - MAX_LINES);
	PQfinish(count.node->conn);
	PQfinish(count.member->conn);
}
