/*
 * catalog.h
 *	  SQL statements on the extension's own tables. The statements run as the bootstrap superuser,
 *	  with a pinned search_path, whatever the caller's privileges are. If the process has become the
 *	  owner of a table (rights/owner.h), that role is suspended while the catalog is open.
 *
 * Comments elsewhere say "needs an open catalog" of functions that must be called between
 * rp_catalog_open() and rp_catalog_close().
 */
#ifndef RP_CATALOG_H
#define RP_CATALOG_H

#include "postgres.h"

#include "executor/spi.h"

#include "rights/owner.h"

/*
 * The state that rp_catalog_open() saves and rp_catalog_close() restores. After an ERROR, the abort
 * of the transaction restores it.
 */
typedef struct RpCatalog
{
	RpOwner before;
	bool pushed_snapshot;
} RpCatalog;

/* The value of one parameter ($1, $2, ...) of an SQL statement. See the functions rp_arg_*(). */
typedef struct RpArg
{
	Oid type;
	Datum value;
	bool isnull;
} RpArg;

/* Maximum number of parameters of one statement. */
#define RP_MAX_ARGS 24

/* Hint for errors about a row of our tables that the extension cannot have written. */
#define RP_DAMAGED_ROW_HINT \
	"Only the extension may write its tables. Restore the row from a backup. If there is none," \
	" save what only this node has, call replp2p.leave_group(force => true), and join again with" \
	" an empty database."

/*
 * An SQL statement on our own tables that runs often, so its plan is cached. Each statement has its
 * own static variable, initialized with {"text", SPI_OK_...}. The text and the argument types must
 * be constant.
 */
typedef struct RpStatement
{
	const char *sql;
	int expected;    /* the SPI_OK_* code that the statement must return */
	bool is_generic; /* always use the generic plan */
	SPIPlanPtr plan; /* NULL = no plan yet */
	int uses;        /* number of executions of the current plan */
	int64 made_us;   /* monotonic time at which the plan was created */
} RpStatement;

/*
 * Prepare for SQL statements on our own tables. This switches to a superuser, pins search_path, and
 * connects to SPI. rp_catalog_close() frees all memory that is palloc'd from now on.
 */
void rp_catalog_open(RpCatalog *catalog);
/*
 * Undo rp_catalog_open(): disconnect from SPI, and restore the user and the settings. This frees
 * the results of statements, and all memory that was palloc'd in SPI's context.
 */
void rp_catalog_close(RpCatalog *catalog);

/*
 * Run one SQL statement, and return the number of rows that it has processed. Its result rows are
 * in SPI_tuptable. Raises an ERROR unless SPI returns the code `expected` (SPI_OK_*). Call this
 * between rp_catalog_open() and rp_catalog_close(). In the session of a client, the statement sees
 * all commits, whatever the isolation level is.
 */
uint64 rp_catalog_run(const char *sql, int expected, const RpArg *args, int nargs);

/* Like rp_catalog_run(), but run a read-only query with the given snapshot. */
uint64 rp_catalog_run_in(Snapshot snapshot, const char *sql, int expected, const RpArg *args,
						 int nargs);

/*
 * Run a query like rp_catalog_run(), but have only some of its rows in memory at a time. visit gets
 * each row's number in SPI_tuptable. What it pallocs is freed, and it must not run statements.
 */
void rp_catalog_scan(const char *sql, void (*visit)(uint64 row, void *arg), void *arg);

/*
 * Run a statement like rp_catalog_run(), but cache its plan in *statement. The statement must not
 * run recursively.
 */
uint64 rp_statement_run(RpStatement *statement, const RpArg *args, int nargs);

/*
 * Run one SQL statement with rp_catalog_run(), and open and close the catalog around it. Returns
 * the number of rows processed. The rows themselves cannot be read.
 */
uint64 rp_catalog_execute(const char *sql, int expected, const RpArg *args, int nargs);
/*
 * Run a query that returns one text, which must not be NULL, and open and close the catalog around
 * it. Returns a copy of the text in CurrentMemoryContext.
 */
char *rp_catalog_text(const char *sql, const RpArg *args, int nargs);
/* Likewise for a query that returns OIDs. */
List *rp_catalog_oids(const char *sql);
/* Like rp_catalog_execute(), but cache the plan in *statement. */
uint64 rp_statement_execute(RpStatement *statement, const RpArg *args, int nargs);

/*
 * These functions build a statement parameter of the type in their name (bytes: bytea, time:
 * timestamptz). The value is copied. A NULL pointer gives an SQL NULL.
 */
RpArg rp_arg_bytes(const void *bytes, size_t length);
RpArg rp_arg_text(const char *text);
RpArg rp_arg_name(const char *name);
RpArg rp_arg_int4(int32 value);
RpArg rp_arg_int8(int64 value);
RpArg rp_arg_bool(bool value);
RpArg rp_arg_oid(Oid value);
RpArg rp_arg_char(char value);
RpArg rp_arg_time(TimestampTz value);

/*
 * Return a value from the result of the last statement (SPI_tuptable). Rows count from 0, and
 * columns from 1. Raises an ERROR if the value is NULL.
 */
Datum rp_column(uint64 row, int column);
/* Return a bigint from SPI_tuptable like rp_column(), but return 0 for NULL. */
int64 rp_column_int8_or_zero(uint64 row, int column);
/*
 * Return the oids in the first column of the first n rows of SPI_tuptable. The list is allocated in
 * `context`.
 */
List *rp_column_oids(uint64 n, MemoryContext context);
/*
 * Copy a bytea from SPI_tuptable to `out`. Raises an ERROR unless the value has exactly `length`
 * bytes.
 */
void rp_column_bytes(uint64 row, int column, void *out, size_t length);
/*
 * Copy a text from SPI_tuptable to `out` as a C string. Raises an ERROR unless the value is shorter
 * than `size` bytes.
 */
void rp_column_text(uint64 row, int column, char *out, size_t size);
/* Copy a name from SPI_tuptable to `out`, which must have room for NAMEDATALEN bytes. */
void rp_column_name(uint64 row, int column, char *out);

/*
 * Return the oid of schema replp2p, or InvalidOid if the extension is not installed in this
 * database. A user's schema of that name does not count. Usually costs one cache lookup.
 */
Oid rp_schema_oid(void);
/* Return the oid of a table, or InvalidOid if it does not exist. Requires no privileges. */
Oid rp_table_of(const char *schema, const char *table);
/*
 * Return the name of a relation for use in a command: with its schema, and quoted where necessary.
 */
char *rp_relation_name(Oid relation);
/* For ereport(): like the server's errtable(), but for a table that is not open. */
int rp_errtable(Oid table);
/* Return whether a write to a relation can reach the WAL. An unlogged parent can have logged
 * children. */
bool rp_relation_can_be_logged(Oid relation);
/* Return the owner of a table, or InvalidOid if it does not exist any more. */
Oid rp_table_owner(Oid table);
/* Return the owner of a schema, or InvalidOid if it does not exist. */
Oid rp_namespace_owner(Oid schema);
/* Return the owner of this database. */
Oid rp_database_owner(void);
/* Return the oid of a table of schema replp2p, or InvalidOid if it does not exist. */
Oid rp_catalog_table(const char *name);
/*
 * Return whether the table replp2p.<name> exists and has a row. This is much cheaper than an SQL
 * statement.
 */
bool rp_catalog_has_row(const char *name);
/* Likewise, for at least `count` rows. */
bool rp_catalog_has_rows(const char *name, int count);

#endif /* RP_CATALOG_H */
