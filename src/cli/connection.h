/*
 * connection.h
 *	  Connection strings, and connections that never end the program. Any thread may use these.
 */
#ifndef CLI_CONNECTION_H
#define CLI_CONNECTION_H

#include "lib/stringinfo.h"
#include "libpq-fe.h"

#include "tables/feed_label.h"

/* Arguments of a query: texts, of which any may be NULL. */
typedef struct Args
{
	int n;
	const char *const *values;
} Args;

#define ARGS(...) \
	((Args) {lengthof(((const char *[]) {__VA_ARGS__})), (const char *[]) {__VA_ARGS__}})
#define NO_ARGS ((Args) {0})

/* Append a keyword to a connection string, unless value is NULL. The last occurrence counts. */
void dsn_append(StringInfo dsn, const char *keyword, const char *value);
/* Append all keywords of a connection string or URI. Returns false if it is invalid. */
bool dsn_append_all(StringInfo dsn, const char *other);
/* Return the value of a keyword, malloc'd; or NULL. */
char *dsn_value(const char *dsn, const char *keyword);
/* Return whether a dsn has the keyword "hubs", which the functions above know, too. */
bool dsn_is_spoke(const char *dsn);
/*
 * Return a malloc'd dsn with the credentials of `own`, and the address that a member has for peers.
 * Returns NULL for a spoke, which has no address.
 */
char *dsn_for_member(const char *own, const char *member);

/*
 * Connect like PQconnectdb(). Unless the user has set connect_timeout, a slow server gets the time
 * that it needs. A silent one gets a second attempt of timeout_s.
 */
PGconn *connection_open(const char *dsn, const char *timeout_s);

/* Return the SQLSTATE of a result, or "". */
const char *result_state(const PGresult *result);
/* Return whether a statement has succeeded. */
bool result_is_ok(const PGresult *result);
/* Wait at most timeout_ms for the server. Returns whether PQgetResult() would return at once. */
bool result_await(PGconn *conn, int timeout_ms);

/*
 * A pooler passes our session on to its other clients, with all settings. So each connection first
 * runs BACKEND_SQL. A pooler has told libpq another process id than that query returns.
 */
#define BACKEND_SQL "SELECT pg_catalog.pg_backend_pid()"
#define POOLER_MESSAGE "the connection leads through a pooler"
bool backend_is_own(const PGconn *conn, const PGresult *backend);

/* Returns a row if the group has partners. Unlike the views, it works in all releases. */
#define HAS_PARTNERS_SQL "SELECT 1 FROM pg_seclabel WHERE provider = '" RP_PARTNER_PROVIDER "'"

/* A connection that only reads, as pg_monitor. It is opened again when it is lost. */
typedef struct Reader
{
	char *dsn;
	PGconn *conn;
	bool was_closed;  /* by the server, during the last query */
	const char *role; /* in place of pg_monitor, or NULL */
} Reader;

/* Run a query, and give up after a few seconds. Returns rows, or an error for result_message(). */
PGresult *reader_query(Reader *reader, const char *sql, Args args);
/* Return why a statement has failed. The text belongs to the result. */
const char *result_message(const PGresult *result);

#endif /* CLI_CONNECTION_H */
