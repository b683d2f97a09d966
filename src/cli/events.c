/*
 * events.c
 *	  The command events: prints the event log of the group, follows it, and runs a command for each
 *	  new event.
 *
 * The ids of events differ between nodes, and a connection string can name several. So after each
 * new connection the program reads all events, and tells the new ones by their keys.
 */
#include "postgres_fe.h"

#include <sys/wait.h>
#include <unistd.h>

#include "commands.h"
#include "output.h"
#include "session.h"

#define LOOK_US 250000
/* More than an event log holds. */
#define MAX_SEEN 4096
#define KEY_SIZE 17

/*
 * $1 is the last id that the server $2 has returned. Without a new event, there is one row without
 * an id. The columns from COLUMN_EVENT on are the variables for --exec.
 */
static const char events_sql[] =
	"SELECT e.id, server, event_key,"
	" format('%s  %-14s %s', to_char(happened_at, 'YYYY-MM-DD HH24:MI:SS.FF1OF'), event, message),"
	" event AS \"REPLP2P_EVENT\", to_jsonb(e) - 'id' AS \"REPLP2P_JSON\","
	" e.node_name AS \"REPLP2P_NODE\", e.term AS \"REPLP2P_TERM\", message AS \"REPLP2P_MESSAGE\","
	" to_json(happened_at) #>> '{}' AS \"REPLP2P_TIME\", reported_by AS \"REPLP2P_REPORTED_BY\","
	" self AS \"REPLP2P_SELF\", leader AS \"REPLP2P_LEADER\""
	" FROM (SELECT min(node_name) FILTER (WHERE self) AS self,"
	"  min(node_name) FILTER (WHERE leader) AS leader,"
	"  concat(pg_backend_pid(), min(node_id) FILTER (WHERE self)) AS server"
	"  FROM replp2p.stat_members) m"
	" LEFT JOIN replp2p.events e ON e.id > $1::int8 OR server <> $2"
	" ORDER BY happened_at, event_key";

enum
{
	COLUMN_ID,
	COLUMN_SERVER,
	COLUMN_KEY,
	COLUMN_LINE,
	COLUMN_EVENT,
	COLUMN_JSON,
	COLUMN_NODE,
	COLUMN_TERM,
	COLUMN_MESSAGE,
	COLUMN_TIME,
	COLUMN_REPORTED_BY,
	COLUMN_SELF,
	COLUMN_LEADER,
	COLUMNS
};

typedef struct Follower
{
	Reader reader;
	char server[128]; /* the session and node that last_id refers to */
	int64 last_id;
	char seen[MAX_SEEN][KEY_SIZE]; /* a ring */
	uint64 nseen;
} Follower;

/* Remember the key of an event. Returns false if it is known. */
static bool
key_note(Follower *follower, const char *key)
{
	for (uint64 i = 0; i < Min(follower->nseen, MAX_SEEN); i++)
	{
		if (strcmp(follower->seen[i], key) == 0)
			return false;
	}
	strlcpy(follower->seen[follower->nseen++ % MAX_SEEN], key, KEY_SIZE);
	return true;
}

/* Run the user's command, and wait for it. It gets the event only in its environment. */
static void
command_run(const char *event)
{
	char *failure;
	int status;

	setenv("REPLP2P_EVENT", event, true);
	status = system(options.exec); /* NOLINT(cert-env33-c) */
	if (status == 0)
		return;
	if (wait_result_is_signal(status, SIGINT))
		exit(EXIT_SUCCESS); /* system() has ignored Ctrl-C in this process */
	failure = wait_result_to_str(status);
	pg_log_warning("the command has failed for the event \"%s\": %s", event, failure);
	free(failure);
}

/* Set the variables of a row. Those before the column `first` become empty. */
static void
variables_set(const PGresult *events, int row, int first)
{
	for (int column = COLUMN_EVENT; column < COLUMNS; column++)
		setenv(PQfname(events, column), column < first ? "" : PQgetvalue(events, row, column),
			   true);
}

/* Return the events since the last call, or an error. */
static PGresult *
events_fetch(Follower *follower)
{
	char last_id[32];

	snprintf(last_id, sizeof(last_id), INT64_FORMAT, follower->last_id);
	return reader_query(&follower->reader, events_sql, ARGS(last_id, follower->server));
}

/* Note the events of a result. If they are wanted, print the new ones, and run the command. */
static void
events_handle(Follower *follower, const PGresult *events, bool are_wanted)
{
	if (strcmp(follower->server, PQgetvalue(events, 0, COLUMN_SERVER)) != 0)
		follower->last_id = 0;
	strlcpy(follower->server, PQgetvalue(events, 0, COLUMN_SERVER), sizeof(follower->server));
	for (int row = 0; row < PQntuples(events) && !PQgetisnull(events, row, COLUMN_ID); row++)
	{
		int64 id = strtoll(PQgetvalue(events, row, COLUMN_ID), NULL, 10);

		follower->last_id = Max(follower->last_id, id);
		if (!key_note(follower, PQgetvalue(events, row, COLUMN_KEY)) || !are_wanted)
			continue;
		/* the server allows only printable ASCII in an event */
		puts(PQgetvalue(events, row, options.json ? COLUMN_JSON : COLUMN_LINE));
		if (fflush(stdout) != 0)
			fail(NULL, "could not write the result: %m");
		if (options.exec == NULL)
			continue;
		variables_set(events, row, COLUMN_EVENT);
		command_run(PQgetvalue(events, row, COLUMN_EVENT));
	}
}

/*
 * Tell the user and the command that the node answers, or has stopped answering. A command that
 * holds an address for the leader would otherwise keep it while its server is down. `first` is any
 * result with rows.
 */
static void
contact_announce(const PGresult *events, const PGresult *first)
{
	bool is_connected = result_is_ok(events);
	char *failure = is_connected ? NULL : text_clean(result_message(events));

	if (is_connected)
		pg_log_info("waiting for new events");
	else
		pg_log_warning("could not read the events, and will try again: %s", failure);
	free(failure);
	if (options.exec == NULL)
		return;
	variables_set(is_connected ? events : first, 0, is_connected ? COLUMN_SELF : COLUMNS);
	command_run(is_connected ? "connected" : "disconnected");
}

int
command_events(void)
{
	Session *node = session_open(options.dbname);
	Follower *follower = pg_malloc0(sizeof(Follower));
	const PGresult *first;
	bool is_connected = false;

	sql_rows(node, "SET ROLE pg_monitor", NO_ARGS);
	(void) node_require(node);
	follower->reader.dsn = node->dsn;
	PQfinish(node->conn);
	first = result_require(events_fetch(follower));
	events_handle(follower, first, options.exec == NULL);
	if (!options.follow && options.exec == NULL)
		return EXIT_SUCCESS;
	interrupt_hint = NULL;
	for (;;)
	{
		PGresult *events = events_fetch(follower);

		if (result_is_ok(events))
			events_handle(follower, events, true);
		if (result_is_ok(events) != is_connected)
			contact_announce(events, first);
		is_connected = result_is_ok(events);
		PQclear(events);
		pg_usleep(LOOK_US);
	}
}
