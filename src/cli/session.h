/*
 * session.h
 *	  The connection of a command that runs once. An error or Ctrl-C ends the program.
 */
#ifndef CLI_SESSION_H
#define CLI_SESSION_H

#include "connection.h"

/* Results and texts of these functions need not be freed, because the program ends soon. */
typedef struct Session
{
	PGconn *conn;
	char *dsn;            /* with the password, if the user has typed one */
	const char *progress; /* NULL, or a query for progress_show() while a statement runs */
} Session;

/* A member of the group. */
typedef struct MemberSession
{
	const char *name; /* NULL ends an array */
	const char *dsn;
	Session *session; /* NULL: not reached */
} MemberSession;

/* What to tell the user after Ctrl-C. With NULL, that is the normal way to end the command. */
extern const char *volatile interrupt_hint;
/* Let SIGINT and SIGTERM cancel the running statement, and end the program. alarm() fails it. */
void interrupts_catch(void);
/* Hold Ctrl-C and a hangup back during steps that belong together, or let them take effect. */
void interrupts_hold(bool hold);

/* Return a dsn from a database name or connection string, which may be NULL, and from -h, -p, -U.
 */
char *dsn_from_options(const char *dbname);
/*
 * Try to connect; see session_is_open(). may_prompt allows to ask for a password. Exits if
 * the connection leads through a pooler. A dsn that is NULL, for a spoke, fails at once.
 */
Session *session_try(const char *dsn, bool may_prompt);
/* Try to connect to another database of the same server. */
Session *session_beside(const Session *server, const char *dbname);
/* Log in to the server of a session again, and run a query. Returns the error, or NULL. */
const char *login_fault(const Session *session);
bool session_is_open(const Session *session);
/* Return whether the server of a failed attempt is down, rather than refusing this client. */
bool session_is_down(const Session *session);
/* Exit with a hint unless the attempt has succeeded. Returns its argument. */
Session *session_require(Session *session);
/* Connect by dsn_from_options(). */
Session *session_open(const char *dbname);
/* Likewise, and exit unless this is a superuser on a primary. */
Session *superuser_open(const char *dbname);
/* Exit unless this is a superuser. Returns its argument. */
Session *superuser_require(Session *session);
/* Connect to the member with this dsn and id, as the user of a known session. NULL if that fails.
 */
Session *member_open(const Session *known, const char *dsn, const char *id);
/* Connect to all members, with this node first. needs_superuser: exit unless the role is one. */
MemberSession *member_sessions_open(Session *node, bool needs_superuser);
/* Likewise for rows with the columns node_name, node_id, dsn and self. */
MemberSession *member_sessions_of(Session *node, const PGresult *rows, bool needs_superuser);
int member_sessions_count(const MemberSession *members);
/*
 * Call session_try() at once for the column dsn of all rows, as the user of a known session.
 * Returns a session for each row. That is `known` itself if the row has a column self that is true.
 */
Session **members_try(Session *known, const PGresult *rows, bool may_prompt);
bool session_is_standby(Session *session);
/* Return whether the server has preloaded replp2p. */
bool library_is_loaded(Session *session);
/* Return "host:port/database", for messages. */
char *session_place(const Session *session);

/* Use no name in schema replp2p unless this is true. Any other schema of that name can be a trap.
 */
bool extension_exists(Session *session);
/* Return a column of stat_members for the database itself, or NULL if it is no node. */
const char *node_column(Session *session, const char *column);
/* Likewise for replp2p.local_node. Unlike the views, it needs no workers, and works in a clone. */
const char *stored_column(Session *session, const char *column);
/* Return the name of the node. Exits if the database is none. */
const char *node_require(Session *session);

/* Return whether the dsn of a node leads to another server that runs as this node. */
bool node_has_double(Session *node);
/*
 * Return whether a node may speak for its group. A clone knows the addresses of the real members,
 * so a command must check this before it changes one of them.
 */
bool node_is_sound(Session *node);
/* Like node_require(), and exit unless the node is sound. */
const char *sound_node_require(Session *session);

/* Run a statement, and return its result, which can be an error. */
PGresult *sql_try(Session *session, const char *sql, Args args);
/* Exit if a result is an error. Returns its argument. */
PGresult *result_require(PGresult *result);
/* Run a query, also with --dry-run. */
PGresult *sql_rows(Session *session, const char *sql, Args args);
/* Likewise; return the first value, or NULL. */
const char *sql_value(Session *session, const char *sql, Args args);
/* Likewise; return the different values of the first column with commas between them, or NULL. */
const char *sql_list(Session *session, const char *sql, Args args);
/* Show the text that a query returns, until it returns none. */
void rows_await(Session *session, const char *sql, Args args);
/* Likewise for the effect of a change, so not with --dry-run. */
void end_await(Session *session, const char *sql, Args args);
/* With --dry-run, print a statement, and return true. */
bool sql_is_printed(const Session *session, const char *sql);
/* Run a statement, or print it. Secrets belong into args, which are neither printed nor logged. */
const char *sql_change(Session *session, const char *sql, Args args);
/* Likewise for each statement that a query returns. */
void sql_change_each(Session *session, const char *sql, Args args);
/* Return a text, or NULL, as an SQL constant. */
const char *sql_literal(const Session *session, const char *text);

/* Print the final message of a command, or with --json, an object. Returns EXIT_SUCCESS. */
int outcome_print(Session *session, const char *node, const char *state);
/* Exit with EXIT_ACTION, because the user must do what was printed. */
__attribute__((noreturn)) void action_await(Session *session, const char *node, const char *state);

#endif /* CLI_SESSION_H */
