/*
 * catalog.h
 *	  SQL statements on the extension's own tables. The statements run as the extension's owner,
 *	  with a pinned search_path, whatever the caller's privileges are. If the process has become the
 *	  owner of a table (owner.h), that identity is suspended while the catalog is open.
 *
 * Comments elsewhere say "needs an open catalog" of functions that must be called between
 * rp_catalog_open() and rp_catalog_close().
 */
#ifndef RP_CATALOG_H
#define RP_CATALOG_H

#include "postgres.h"

#include "executor/spi.h"

#include "support/owner.h"

/*
 * The state that rp_catalog_close() restores. After an ERROR the abort of the transaction restores
 * it.
 */
typedef struct RpCatalog
{
	RpOwner before;
	bool pushed_snapshot;
} RpCatalog;

/* One argument of a statement. */
typedef struct RpArg
{
	Oid type;
	Datum value;
	bool isnull;
} RpArg;

#define RP_MAX_ARGS 24

/* Hint for errors about a row of our tables that the extension cannot have written. */
#define RP_DAMAGED_ROW_HINT \
	"Only the extension may write its tables. Restore the row from a backup. If there is none," \
	" save what only this node has, call replp2p.leave_group(force => true), and join again with" \
	" an empty database."

/*
 * A statement that runs often and keeps its plan. Each has its own static variable, initialized
 * with {"text", SPI_OK_...}. Text and argument types must be constant.
 */
typedef struct RpStatement
{
	const char *sql;
	int expected;
	bool is_generic; /* always use the generic plan */
	SPIPlanPtr plan; /* NULL = no plan yet */
	int uses;
	int64 made_us;
} RpStatement;

/*
 * Connect to SPI as the extension's owner. rp_catalog_close() frees all memory that was palloc'd
 * since then.
 */
void rp_catalog_open(RpCatalog *catalog);
void rp_catalog_close(RpCatalog *catalog);

/*
 * Run one statement. expected: SPI_OK_... Returns the number of rows that it has processed; rows
 * that it returns are in SPI_tuptable. Needs an open catalog.
 */
uint64 rp_catalog_run(const char *sql, int expected, const RpArg *args, int nargs);

/* Like rp_catalog_run(), but run a read-only query with the given snapshot. */
uint64 rp_catalog_run_in(Snapshot snapshot, const char *sql, int expected, const RpArg *args,
						 int nargs);

/* Like rp_catalog_run(), but cache the plan. The statement must not run recursively. */
uint64 rp_statement_run(RpStatement *statement, const RpArg *args, int nargs);

/*
 * Open the catalog, run one statement and close. Returns the number of rows processed; the rows
 * themselves cannot be read.
 */
uint64 rp_catalog_execute(const char *sql, int expected, const RpArg *args, int nargs);
uint64 rp_statement_execute(RpStatement *statement, const RpArg *args, int nargs);

/* Build an argument. The value is copied. A NULL pointer gives a NULL argument. */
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
 * Return a column of SPI_tuptable; the first column is 1. A NULL is an ERROR, except in functions
 * with "or" in their name.
 */
Datum rp_column(uint64 row, int column);
int64 rp_column_int8_or_zero(uint64 row, int column);
/* Return the oids in the first column of all n rows, as a list in a memory context. */
List *rp_column_oids(uint64 n, MemoryContext context);
/*
 * Copy a column: a bytea of exactly length bytes, a text of less than size bytes, or a name
 * (NAMEDATALEN bytes). ERROR if the length is wrong.
 */
void rp_column_bytes(uint64 row, int column, void *out, size_t length);
void rp_column_text(uint64 row, int column, char *out, size_t size);
void rp_column_name(uint64 row, int column, char *out);

/* Return the oid of a table, or InvalidOid if it does not exist. Requires no privileges. */
Oid rp_table_of(const char *schema, const char *table);
/*
 * Return the name of a relation for use in a command: with its schema, and quoted where necessary.
 */
char *rp_relation_name(Oid relation);
/* Return the owner of a table, or InvalidOid if it does not exist any more. */
Oid rp_table_owner(Oid table);
/* Return the oid of a table of schema replp2p, or InvalidOid if it does not exist. */
Oid rp_catalog_table(const char *name);
/* Return whether a table of schema replp2p exists and has a row. Much cheaper than a statement. */
bool rp_catalog_has_row(const char *name);

#endif /* RP_CATALOG_H */
