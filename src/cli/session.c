/*
 * session.c
 *	  The connection of a command that runs once.
 */
#include "postgres_fe.h"

#include <signal.h>
#include <termios.h>
#include <unistd.h>

#include "common/string.h"

#include "at_once.h"
#include "commands.h"
#include "output.h"
#include "session.h"

#define SQLSTATE_INSUFFICIENT_PRIVILEGE "42501"
/* The first characters of the codes with which a server ends or refuses a session. */
#define SQLSTATE_SHUTDOWN "57P"

#define LOOK_US 200000
#define PROGRESS_MS 250
#define CONNECT_TIMEOUT_S "5"
#define CANCEL_TIMEOUT_S 3
#define MAX_TIMEOUTS 100
#define QUERY_CANCELED "57014"

const char *volatile interrupt_hint = "Run the command again to continue.";

static volatile sig_atomic_t is_in_statement = false;
static volatile sig_atomic_t is_interrupted = false;

static volatile sig_atomic_t is_prompting = false;
static struct termios terminal; /* before the prompt has turned off the echo */

/* This may run in a signal handler. */
__attribute__((noreturn)) static void
interrupt_exit(void)
{
	const char *parts[] = {isatty(STDERR_FILENO) ? "\n" : "",
						   "replp2p: error: interrupted\nreplp2p: hint: ", interrupt_hint, "\n"};

	if (is_prompting)
		tcsetattr(STDERR_FILENO, TCSANOW, &terminal);
	if (interrupt_hint == NULL)
		_exit(EXIT_SUCCESS);
	for (size_t i = 0; i < lengthof(parts); i++)
	{
		if (write(STDERR_FILENO, parts[i], strlen(parts[i])) < 0)
			break;
	}
	_exit(EXIT_INTERRUPTED);
}

/* A second signal, or the alarm, does not wait for the server. */
static void
interrupt_handle(int number)
{
	static const char late[] = "replp2p: error: the server has not answered in time\n";

	if (number == SIGALRM && !is_interrupted)
		_exit(write(STDERR_FILENO, late, sizeof(late) - 1) < 0 ? EXIT_UNKNOWN : failure_status);
	if (!is_in_statement || is_interrupted)
		interrupt_exit();
	is_interrupted = true;
	alarm(CANCEL_TIMEOUT_S);
}

void
interrupts_catch(void)
{
	struct sigaction action = {.sa_handler = interrupt_handle};

	sigaction(SIGINT, &action, NULL);
	sigaction(SIGTERM, &action, NULL);
	sigaction(SIGALRM, &action, NULL);
}

void
interrupts_hold(bool hold)
{
	sigset_t signals;

	sigemptyset(&signals);
	sigaddset(&signals, SIGINT);
	sigaddset(&signals, SIGTERM);
	sigaddset(&signals, SIGHUP);
	sigaddset(&signals, SIGPIPE);
	sigprocmask(hold ? SIG_BLOCK : SIG_UNBLOCK, &signals, NULL);
}

char *
dsn_from_options(const char *dbname)
{
	StringInfo dsn = makeStringInfo();

	dsn_append(dsn, "host", options.host);
	dsn_append(dsn, "port", options.port);
	dsn_append(dsn, "user", options.username);
	dsn_append(dsn, "fallback_application_name", "replp2p program");
	if (dbname == NULL || (strchr(dbname, '=') == NULL && strstr(dbname, "://") == NULL))
		dsn_append(dsn, "dbname", dbname);
	else if (!dsn_append_all(dsn, dbname)) /* the message of libpq can quote the password */
		fail("Write it like \"host=berlin.example dbname=app user=postgres\".",
			 "invalid connection string");
	dsn_append(dsn, "client_encoding", "UTF8");
	return dsn->data;
}

static void
notice_print(void *arg, const PGresult *notice)
{
	message_print(PG_LOG_WARNING, notice);
}

static PGconn *
server_connect(const char *dsn)
{
	return connection_open(dsn, CONNECT_TIMEOUT_S);
}

static char *
password_ask(const Session *session)
{
	char *password;

	is_prompting = tcgetattr(STDERR_FILENO, &terminal) == 0;
	password = simple_prompt(psprintf("Password for user %s at %s: ", PQuser(session->conn),
									  session_place(session)),
							 false);
	is_prompting = false;
	return password;
}

/* Run a statement that precedes SET statement_timeout. The server's value may lack its unit. */
static PGresult *
first_run(PGconn *conn, const char *sql)
{
	PGresult *result = PQexec(conn, sql);

	for (int i = 0; i < MAX_TIMEOUTS && !is_interrupted; i++)
	{
		const char *code = PQresultErrorField(result, PG_DIAG_SQLSTATE);

		if (code == NULL || strcmp(code, QUERY_CANCELED) != 0)
			break;
		PQclear(result);
		result = PQexec(conn, sql);
	}
	return result_require(result);
}

Session *
session_try(const char *dsn, bool may_prompt)
{
	Session *session = pg_malloc0(sizeof(Session));
	StringInfo complete = makeStringInfo();
	PGconn *conn;

	if (dsn == NULL)
		return session;
	appendStringInfoString(complete, dsn);
	session->conn = conn = server_connect(dsn);
	if (may_prompt && !options.no_password &&
		(options.password || (!session_is_open(session) && PQconnectionNeedsPassword(conn))))
	{
		dsn_append(complete, "password", password_ask(session));
		PQfinish(conn);
		session->conn = server_connect(complete->data);
	}
	session->dsn = complete->data;
	if (!session_is_open(session))
		return session;
	PQsetNoticeReceiver(session->conn, notice_print, NULL);
	if (!backend_is_own(session->conn, first_run(session->conn, BACKEND_SQL)))
		fail("Connect to the port of the server itself.", "cannot use %s: " POOLER_MESSAGE,
			 session_place(session));
	(void) first_run(session->conn, "SET statement_timeout = 0");
	result_require(
		PQexec(session->conn,
			   "SET search_path = pg_catalog;"
			   " SET client_min_messages = warning; SET standard_conforming_strings = on;"
			   " SET default_transaction_isolation = 'read committed';"
			   " SET log_parameter_max_length_on_error = 0;"
			   " SELECT set_config(name, '0', false) FROM pg_show_all_settings()"
			   " WHERE name IN ('idle_session_timeout', 'transaction_timeout')"
			   " OR name LIKE '%log_parameter_max_length'"
			   " AND current_setting('is_superuser')::bool"));
	return session;
}

Session *
session_beside(const Session *server, const char *dbname)
{
	StringInfo dsn = makeStringInfo();

	dsn_append_all(dsn, server->dsn);
	dsn_append(dsn, "dbname", dbname);
	return session_try(dsn->data, false);
}

/* The pauses let a timeout show that lacks its unit, such as 60 for a minute. */
const char *
login_fault(const Session *session)
{
	StringInfo dsn = makeStringInfo();
	const char *fault = NULL;
	PGconn *conn;

	appendStringInfoString(dsn, session->dsn);
	dsn_append(dsn, "host", PQhost(session->conn));
	dsn_append(dsn, "hostaddr", PQhostaddr(session->conn));
	dsn_append(dsn, "port", PQport(session->conn));
	dsn_append(dsn, "target_session_attrs", "any");
	conn = server_connect(dsn->data);
	pg_usleep(LOOK_US);
	if (PQstatus(conn) != CONNECTION_OK ||
		!result_is_ok(PQexec(conn, "SELECT pg_catalog.pg_sleep(0.07)")))
		fault = pg_strdup(PQerrorMessage(conn));
	PQfinish(conn);
	return fault;
}

bool
session_is_open(const Session *session)
{
	return PQstatus(session->conn) == CONNECTION_OK;
}

bool
session_is_down(const Session *session)
{
	PGPing ping = PQping(psprintf("%s connect_timeout=2", session->dsn));

	return ping == PQPING_NO_RESPONSE || ping == PQPING_REJECT;
}

Session *
session_require(Session *session)
{
	if (!session_is_open(session))
		fail(session_is_down(session)
				 ? "Start the server, or correct its host and port."
				 : "Check the database, the user and the password, which can be in ~/.pgpass.",
			 "%s", PQerrorMessage(session->conn));
	return session;
}

Session *
session_open(const char *dbname)
{
	return session_require(session_try(dsn_from_options(dbname), true));
}

static bool
is_superuser(Session *session)
{
	return strcmp(sql_value(session, "SHOW is_superuser", NO_ARGS), "on") == 0;
}

Session *
superuser_require(Session *session)
{
	if (!is_superuser(session))
		fail("Connect as a superuser, for example with \"user=postgres\".",
			 "role \"%s\" is not a superuser at %s", PQuser(session->conn), session_place(session));
	return session;
}

bool
session_is_standby(Session *session)
{
	return sql_value(session, "SELECT 1 WHERE pg_is_in_recovery()", NO_ARGS) != NULL;
}

Session *
superuser_open(const char *dbname)
{
	Session *session = superuser_require(session_open(dbname));

	if (session_is_standby(session))
		fail("Connect to its primary.", "the server at %s is a standby", session_place(session));
	return session;
}

char *
session_place(const Session *session)
{
	return psprintf("%s:%s/%s", PQhost(session->conn), PQport(session->conn), PQdb(session->conn));
}

bool
extension_exists(Session *session)
{
	return sql_value(session, "SELECT 1 FROM pg_extension WHERE extname = 'replp2p'", NO_ARGS) !=
		   NULL;
}

bool
library_is_loaded(Session *session)
{
	return sql_value(session,
					 "SELECT 1 WHERE current_setting('shared_preload_libraries') ~ '\\mreplp2p\\M'",
					 NO_ARGS) != NULL;
}

static bool
is_member(Session *session, const char *id)
{
	const char *found = session_is_open(session) ? node_column(session, "node_id") : NULL;

	return found != NULL && strcmp(found, id) == 0;
}

Session *
member_open(const Session *known, const char *dsn, const char *id)
{
	Session *member = session_try(dsn_for_member(known->dsn, dsn), true);

	return is_member(member, id) ? member : NULL;
}

/* The logins to the members that a query has returned. */
typedef struct Logins
{
	Session *known;
	const PGresult *rows;
	Session **sessions;
	bool needs_superuser;
} Logins;

/* Return a value of a row, or "" if there is no such column. */
static const char *
login_value(const Logins *logins, int i, const char *column)
{
	int number = PQfnumber(logins->rows, column);

	return number < 0 ? "" : PQgetvalue(logins->rows, i, number);
}

static Session *
login_try(const Logins *logins, int i, bool may_prompt)
{
	if (login_value(logins, i, "self")[0] == 't')
		return logins->known;
	return session_try(dsn_for_member(logins->known->dsn, login_value(logins, i, "dsn")),
					   may_prompt);
}

static void
login_run(int i, void *arg)
{
	Logins *logins = arg;

	logins->sessions[i] = login_try(logins, i, false);
}

/* The prompts come afterwards, in the order of the rows. */
Session **
members_try(Session *known, const PGresult *rows, bool may_prompt)
{
	Logins logins = {known, rows, pg_malloc0(PQntuples(rows) * sizeof(Session *))};
	bool prompts = may_prompt && !options.no_password;

	if (!prompts || !options.password)
		at_once(PQntuples(rows), login_run, &logins);
	for (int i = 0; prompts && i < PQntuples(rows); i++)
	{
		const Session *tried = logins.sessions[i];

		if (tried == NULL || (!session_is_open(tried) && PQconnectionNeedsPassword(tried->conn)))
			logins.sessions[i] = login_try(&logins, i, true);
	}
	return logins.sessions;
}

/* Forget a session that has not reached its member. */
static void
login_check(int i, void *arg)
{
	Logins *logins = arg;
	Session *session = logins->sessions[i];

	if (session != logins->known && !is_member(session, login_value(logins, i, "node_id")))
		logins->sessions[i] = NULL;
	else if (logins->needs_superuser)
		(void) superuser_require(session);
}

MemberSession *
member_sessions_of(Session *node, const PGresult *rows, bool needs_superuser)
{
	Logins logins = {node, rows, members_try(node, rows, true), needs_superuser};
	MemberSession *members = pg_malloc0((PQntuples(rows) + 1) * sizeof(MemberSession));

	at_once(PQntuples(rows), login_check, &logins);
	for (int i = 0; i < PQntuples(rows); i++)
		members[i] = (MemberSession) {text_clean(login_value(&logins, i, "node_name")),
									  login_value(&logins, i, "dsn"), logins.sessions[i]};
	return members;
}

MemberSession *
member_sessions_open(Session *node, bool needs_superuser)
{
	const PGresult *rows = sql_rows(node,
									"SELECT node_name, node_id, dsn, self FROM replp2p.stat_members"
									" WHERE state NOT IN ('left', 'evicted') ORDER BY NOT self, 1",
									NO_ARGS);

	return member_sessions_of(node, rows, needs_superuser);
}

int
member_sessions_count(const MemberSession *members)
{
	int n = 0;

	while (members[n].name != NULL)
		n++;
	return n;
}

const char *
node_column(Session *session, const char *column)
{
	if (!extension_exists(session))
		return NULL;
	return sql_value(session, psprintf("SELECT %s FROM replp2p.stat_members WHERE self", column),
					 NO_ARGS);
}

const char *
stored_column(Session *session, const char *column)
{
	if (!extension_exists(session))
		return NULL;
	return sql_value(session, psprintf("SELECT %s FROM replp2p.local_node", column), NO_ARGS);
}

const char *
node_require(Session *session)
{
	const char *name = node_column(session, "node_name");

	/* other roles cannot read these tables */
	if (name == NULL && extension_exists(session) && is_superuser(session) &&
		sql_value(session,
				  "SELECT 1 FROM replp2p.local_node l, pg_control_system() c WHERE "
				  "l.system_identifier <> c.system_identifier"
				  " UNION ALL SELECT 1 FROM replp2p.rejoining WHERE is_upgrade",
				  NO_ARGS) != NULL)
		fail("Run \"replp2p upgrade finish\", or \"replp2p uninstall\".",
			 "database %s is out of its group, for pg_upgrade", session_place(session));
	if (name == NULL)
		fail("Name the database of a node, or make this one a node with \"replp2p init\" or "
			 "\"replp2p add\".",
			 "database %s is not a node", session_place(session));
	return name;
}

bool
node_has_double(Session *node)
{
	static const char sql[] = "replp2p.node_fingerprint()";
	Session *other = session_try(dsn_for_member(node->dsn, stored_column(node, "dsn")), false);
	const char *id = session_is_open(other) ? node_column(other, "node_id") : NULL;
	bool is_double = id != NULL && strcmp(id, node_column(node, "node_id")) == 0 &&
					 strcmp(node_column(other, sql), node_column(node, sql)) != 0;

	PQfinish(other->conn);
	return is_double;
}

/* The server may not know yet that it is a clone, or an operator has confirmed it by mistake. */
bool
node_is_sound(Session *node)
{
	/* a node that stops leading is cut off for a moment */
	rows_await(
		node,
		"SELECT 'waiting for the election' FROM replp2p.stat_members WHERE self"
		" AND term IS NOT NULL AND replp2p._is_cut_off() AND now() < to_timestamp($1) + '10 s'",
		ARGS(sql_value(node, "SELECT extract(epoch FROM now())", NO_ARGS)));
	return node_column(node, "nullif(replp2p._is_cut_off(), true)") != NULL &&
		   !node_has_double(node);
}

const char *
sound_node_require(Session *session)
{
	const char *name = node_require(session);

	if (!node_is_sound(session))
		fail("Connect to a member that works. \"replp2p health\" says what is wrong with this one.",
			 "database %s is a clone of node \"%s\", or is cut off from its group",
			 session_place(session), name);
	return name;
}

static void
progress_update(const Session *session, Reader *reader)
{
	PGresult *rows = reader_query(reader, session->progress, NO_ARGS);

	if (PQntuples(rows) > 0)
		progress_show(PQgetvalue(rows, 0, 0),
					  PQgetisnull(rows, 0, 1) ? -1 : strtod(PQgetvalue(rows, 0, 1), NULL));
	PQclear(rows);
}

PGresult *
sql_try(Session *session, const char *sql, Args args)
{
	Reader reader = {session->dsn};
	PGresult *result;
	PGresult *further;
	char error[256];

	if (!is_at_once())
		is_in_statement = true;
	if (!PQsendQueryParams(session->conn, sql, args.n, NULL, args.values, NULL, NULL, 0))
		fail(NULL, "%s", PQerrorMessage(session->conn));
	while (!result_await(session->conn, PROGRESS_MS))
	{
		if (is_interrupted && !PQcancel(PQgetCancel(session->conn), error, sizeof(error)))
			interrupt_exit();
		if (!is_interrupted && session->progress != NULL)
			progress_update(session, &reader);
	}
	result = PQgetResult(session->conn);
	while ((further = PQgetResult(session->conn)) != NULL)
		PQclear(further);
	if (!is_at_once())
		is_in_statement = false;
	PQfinish(reader.conn);
	if (is_interrupted)
		interrupt_exit();
	if (session->progress != NULL)
		progress_clear();
	return result;
}

PGresult *
result_require(PGresult *result)
{
	const char *state = result_state(result);

	if (result_is_ok(result))
		return result;
	failure_begin();
	message_print(PG_LOG_ERROR, result);
	if (strcmp(state, SQLSTATE_INSUFFICIENT_PRIVILEGE) == 0 &&
		PQresultErrorField(result, PG_DIAG_MESSAGE_HINT) == NULL)
		pg_log_error_hint(
			"Connect as a superuser. To watch a group, a member of pg_monitor suffices.");
	else if (state[0] == '\0' || strncmp(state, SQLSTATE_SHUTDOWN, strlen(SQLSTATE_SHUTDOWN)) == 0)
		pg_log_error_hint(
			"Run the command again when the server is back, or the leader has changed.");
	failure_end(failure_status);
}

PGresult *
sql_rows(Session *session, const char *sql, Args args)
{
	return result_require(sql_try(session, sql, args));
}

const char *
sql_value(Session *session, const char *sql, Args args)
{
	const PGresult *rows = sql_rows(session, sql, args);

	return PQntuples(rows) > 0 && !PQgetisnull(rows, 0, 0) ? PQgetvalue(rows, 0, 0) : NULL;
}

const char *
sql_list(Session *session, const char *sql, Args args)
{
	return sql_value(session,
					 psprintf("SELECT string_agg(DISTINCT item::text, ', ') FROM (%s) r (item)",
							  sql),
					 args);
}

void
end_await(Session *session, const char *sql, Args args)
{
	if (!options.dry_run)
		rows_await(session, sql, args);
}

void
rows_await(Session *session, const char *sql, Args args)
{
	PGresult *rows;

	while (PQntuples(rows = sql_rows(session, sql, args)) > 0)
	{
		progress_show(PQgetvalue(rows, 0, 0), -1);
		PQclear(rows);
		pg_usleep(LOOK_US);
	}
	progress_clear();
}

bool
sql_is_printed(const Session *session, const char *sql)
{
	static const Session *last = NULL;

	if (!options.dry_run)
		return false;
	if (session != last)
		printf("-- on %s\n", session_place(session));
	last = session;
	printf("%s;\n", sql);
	return true;
}

const char *
sql_change(Session *session, const char *sql, Args args)
{
	return sql_is_printed(session, sql) ? NULL : sql_value(session, sql, args);
}

void
sql_change_each(Session *session, const char *sql, Args args)
{
	const PGresult *statements = sql_rows(session, sql, args);

	for (int i = 0; i < PQntuples(statements); i++)
		sql_change(session, PQgetvalue(statements, i, 0), NO_ARGS);
}

const char *
sql_literal(const Session *session, const char *text)
{
	const char *literal =
		text == NULL ? "NULL" : PQescapeLiteral(session->conn, text, strlen(text));

	if (literal == NULL)
		fail("Give all arguments in UTF-8.", "%s", PQerrorMessage(session->conn));
	return literal;
}

int
outcome_print(Session *session, const char *node, const char *state)
{
	if (options.dry_run)
		return EXIT_SUCCESS;
	if (options.json)
		puts(sql_value(session,
					   "SELECT jsonb_build_object('node_name', $1::text, 'state', $2::text)",
					   ARGS(node, state)));
	else if (node != NULL)
		pg_log_info("node \"%s\" is %s", text_clean(node), state);
	return EXIT_SUCCESS;
}

void
action_await(Session *session, const char *node, const char *state)
{
	if (options.json)
		(void) outcome_print(session, node, state);
	exit(EXIT_ACTION);
}
