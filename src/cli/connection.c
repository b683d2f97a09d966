/*
 * connection.c
 *	  Connection strings, and connections that never end the program.
 */
#include "postgres_fe.h"

#include <poll.h>
#include <sys/socket.h>

#include "p2p_hubs.h"

#include "connection.h"

/* The status of a result that stands for POOLER_MESSAGE. Only walsenders cause it. */
#define STATUS_POOLER PGRES_COPY_BOTH

#define CONNECT_TIMEOUT_S "3"
/* Connecting goes on while the server answers within this time. */
#define CONNECT_STEP_MS 2500
#define QUERY_TIMEOUT_MS 4000

/* As pg_monitor, even a superuser sees no text that quotes a row. */
#define READER_SETUP \
	"SET search_path = pg_catalog; SET ROLE pg_monitor; SET default_transaction_read_only = on;" \
	" SET jit = off; SET client_min_messages = error; SET statement_timeout = " CppAsString2( \
		QUERY_TIMEOUT_MS)

/* Fails without the extension. An ordinary role could then have created a schema replp2p. */
#define EXTENSION_CHECK "SELECT pg_get_object_address('extension', '{replp2p}', '{}')"

void
dsn_append(StringInfo dsn, const char *keyword, const char *value)
{
	const char *quote;

	if (value == NULL)
		return;
	quote = value[0] == '\0' || strpbrk(value, " \t\n\r\f\v") != NULL ? "'" : "";
	appendStringInfo(dsn, "%s%s=%s", dsn->len > 0 ? " " : "", keyword, quote);
	for (; *value != '\0'; value++)
	{
		if (*value == '\'' || *value == '\\')
			appendStringInfoChar(dsn, '\\');
		appendStringInfoChar(dsn, *value);
	}
	appendStringInfoString(dsn, quote);
}

/* Parse a dsn, and take out the keyword that libpq does not know. */
static PQconninfoOption *
dsn_parse(const char *dsn, P2pSplitDsn *split)
{
	return PQconninfoParse(p2p_dsn_split(dsn, split) && split->is_spoke ? split->conninfo : dsn,
						   NULL);
}

bool
dsn_is_spoke(const char *dsn)
{
	P2pSplitDsn split;

	return p2p_dsn_split(dsn, &split) && split.is_spoke;
}

bool
dsn_append_all(StringInfo dsn, const char *other)
{
	P2pSplitDsn split;
	PQconninfoOption *parts = dsn_parse(other, &split);

	if (parts == NULL)
		return false;
	for (const PQconninfoOption *part = parts; part->keyword != NULL; part++)
		dsn_append(dsn, part->keyword, part->val);
	dsn_append(dsn, "hubs", split.is_spoke ? split.hubs : NULL);
	PQconninfoFree(parts);
	return true;
}

char *
dsn_value(const char *dsn, const char *keyword)
{
	P2pSplitDsn split;
	PQconninfoOption *parts = dsn_parse(dsn, &split);
	char *value = split.is_spoke && strcmp(keyword, "hubs") == 0 ? pg_strdup(split.hubs) : NULL;

	for (const PQconninfoOption *part = parts; part != NULL && part->keyword != NULL; part++)
	{
		if (part->val != NULL && strcmp(part->keyword, keyword) == 0)
			value = pg_strdup(part->val);
	}
	PQconninfoFree(parts);
	return value;
}

/* Pass over physical standbys, but not a node that only refuses writes. */
static void
primary_require(StringInfo dsn)
{
	char *given = dsn_value(dsn->data, "options");
	const char *own = given != NULL ? given : getenv("PGOPTIONS");
	char *all = psprintf("%s -c default_transaction_read_only=off", own != NULL ? own : "");

	dsn_append(dsn, "options", all);
	dsn_append(dsn, "target_session_attrs", "primary");
	free(all);
	free(given);
}

char *
dsn_for_member(const char *own, const char *member)
{
	static const char *const address[] = {"host", "hostaddr", "port", "dbname"};
	char *sslmode;
	StringInfoData dsn;

	if (dsn_is_spoke(member))
		return NULL;
	sslmode = dsn_value(member, "sslmode");
	initStringInfo(&dsn);
	/* the user's own choice counts before that of the group */
	if (getenv("PGSSLMODE") == NULL && getenv("PGSERVICE") == NULL &&
		strstr(own, "service=") == NULL)
		dsn_append(&dsn, "sslmode", sslmode);
	free(sslmode);
	appendStringInfo(&dsn, " %s", own);
	for (size_t i = 0; i < lengthof(address); i++)
	{
		char *value = dsn_value(member, address[i]);

		/* an empty value also overrides the environment */
		dsn_append(&dsn, address[i], value != NULL ? value : "");
		free(value);
	}
	primary_require(&dsn);
	return dsn.data;
}

/* Return whether the user has set a limit: in the dsn, the environment, or a service file. */
static bool
has_timeout(PGconn *conn)
{
	PQconninfoOption *parts = PQconninfo(conn);
	bool has = false;

	for (const PQconninfoOption *part = parts; part != NULL && part->keyword != NULL; part++)
		has |= part->val != NULL && strcmp(part->keyword, "connect_timeout") == 0;
	PQconninfoFree(parts);
	return has;
}

/* Connect while there is progress. Returns false if a silent server has prevented that. */
static bool
connection_continue(PGconn *conn)
{
	PostgresPollingStatusType want = PGRES_POLLING_WRITING;
	bool was_silent = false;

	while (want != PGRES_POLLING_OK && PQstatus(conn) != CONNECTION_BAD)
	{
		struct pollfd socket = {PQsocket(conn), want == PGRES_POLLING_READING ? POLLIN : POLLOUT};

		if (poll(&socket, 1, CONNECT_STEP_MS) <= 0)
		{
			/* if TCP has not connected yet, libpq then tries the next address */
			if (PQstatus(conn) != CONNECTION_STARTED || shutdown(socket.fd, SHUT_RDWR) != 0)
				return false;
			was_silent = true;
		}
		want = PQconnectPoll(conn);
	}
	return want == PGRES_POLLING_OK || !was_silent;
}

/*
 * libpq's own limit covers all round trips, of which TLS and SCRAM need seven. But only with that
 * limit does libpq pass over a server that hangs, and report a timeout. So it is the last resort.
 */
PGconn *
connection_open(const char *dsn, const char *timeout_s)
{
	const char *keywords[] = {"connect_timeout", "dbname", NULL};
	const char *values[] = {NULL, dsn, NULL};
	PGconn *conn = PQconnectStartParams(keywords, values, true);

	if (!has_timeout(conn))
	{
		if (connection_continue(conn))
			return conn;
		values[0] = timeout_s;
	}
	PQfinish(conn);
	return PQconnectdbParams(keywords, values, true);
}

const char *
result_state(const PGresult *result)
{
	const char *state = PQresultErrorField(result, PG_DIAG_SQLSTATE);

	return state != NULL ? state : "";
}

bool
result_is_ok(const PGresult *result)
{
	return PQresultStatus(result) == PGRES_TUPLES_OK || PQresultStatus(result) == PGRES_COMMAND_OK;
}

const char *
result_message(const PGresult *result)
{
	const char *message = PQresultErrorField(result, PG_DIAG_MESSAGE_PRIMARY);

	if (PQresultStatus(result) == STATUS_POOLER)
		return POOLER_MESSAGE;
	if (message == NULL)
		message = PQresultErrorMessage(result);
	return message[0] != '\0' ? message : "the server has not answered in time";
}

bool
result_await(PGconn *conn, int timeout_ms)
{
	for (;;)
	{
		int unsent = PQflush(conn);
		struct pollfd socket = {PQsocket(conn), unsent > 0 ? POLLIN | POLLOUT : POLLIN};

		if (unsent < 0 || !PQconsumeInput(conn) || !PQisBusy(conn))
			return true;
		if (poll(&socket, 1, timeout_ms) <= 0)
			return false;
	}
}

bool
backend_is_own(const PGconn *conn, const PGresult *backend)
{
	return PQntuples(backend) == 1 &&
		   strtol(PQgetvalue(backend, 0, 0), NULL, 10) == PQbackendPID(conn);
}

/* Close the connection, and return its error. */
static PGresult *
reader_close(Reader *reader)
{
	PGresult *error = PQmakeEmptyPGresult(reader->conn, PGRES_FATAL_ERROR);

	PQfinish(reader->conn);
	reader->conn = NULL;
	return error;
}

/* Return the last result of what was sent. */
static PGresult *
reader_receive(Reader *reader)
{
	PGresult *last = NULL;

	while (result_await(reader->conn, QUERY_TIMEOUT_MS) && PQstatus(reader->conn) == CONNECTION_OK)
	{
		PGresult *next = PQgetResult(reader->conn);

		if (next == NULL)
			return last;
		PQclear(last);
		last = next;
	}
	PQclear(last);
	reader->was_closed = PQstatus(reader->conn) != CONNECTION_OK;
	return reader_close(reader);
}

static PGresult *
reader_run(Reader *reader, const char *sql, Args args)
{
	if (!PQsendQueryParams(reader->conn, sql, args.n, NULL, args.values, NULL, NULL, 0))
		return reader_close(reader);
	return reader_receive(reader);
}

/* Give a new session its settings, unless it belongs to a pooler. Returns the last result. */
static PGresult *
reader_prepare(Reader *reader)
{
	PGresult *backend = reader_run(reader, BACKEND_SQL, NO_ARGS);
	bool is_own;

	if (!result_is_ok(backend))
		return backend;
	is_own = backend_is_own(reader->conn, backend);
	PQclear(backend);
	if (!is_own)
		return PQmakeEmptyPGresult(NULL, STATUS_POOLER);
	return PQsendQuery(reader->conn, READER_SETUP) ? reader_receive(reader) : reader_close(reader);
}

/* Connect. Returns NULL, or an error. */
static PGresult *
reader_open(Reader *reader)
{
	PGresult *result;

	reader->conn = connection_open(reader->dsn, CONNECT_TIMEOUT_S);
	if (PQstatus(reader->conn) != CONNECTION_OK || PQsetnonblocking(reader->conn, true) != 0)
		return reader_close(reader);
	result = reader_prepare(reader);
	if (result_is_ok(result) && reader->role != NULL)
	{
		PQclear(result);
		result = reader_run(reader, "SELECT set_config('role', $1, false)", ARGS(reader->role));
	}
	if (result_is_ok(result))
	{
		PQclear(result);
		return NULL;
	}
	PQclear(reader_close(reader));
	return result;
}

static PGresult *
reader_try(Reader *reader, const char *sql, Args args)
{
	PGresult *result;

	reader->was_closed = false;
	/* a server sends something to an idle client when it closes the connection */
	if (reader->conn != NULL && poll(&(struct pollfd) {PQsocket(reader->conn), POLLIN}, 1, 0) != 0)
		PQclear(reader_close(reader));
	if (reader->conn == NULL && (result = reader_open(reader)) != NULL)
		return result;
	result = reader_run(reader, EXTENSION_CHECK, NO_ARGS);
	if (!result_is_ok(result))
		return result;
	PQclear(result);
	return reader_run(reader, sql, args);
}

/* A node ends its sessions when it stops leading, and accepts new ones at once. */
PGresult *
reader_query(Reader *reader, const char *sql, Args args)
{
	PGresult *result = reader_try(reader, sql, args);

	if (!reader->was_closed)
		return result;
	PQclear(result);
	return reader_try(reader, sql, args);
}
