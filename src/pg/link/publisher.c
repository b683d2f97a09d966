/*
 * publisher.c
 *	  Queries on the database from which a subscription gets its rows.
 *
 * An address does not tell which database answers, so this connects with the subscription's own
 * connection string. The same line of pg_hba.conf admits an ordinary connection, which needs no
 * free walsender. The queries need no privilege, and the publisher need not have replp2p.
 */
#include "postgres.h"

#include "fmgr.h"
#include "mb/pg_wchar.h"
#include "utils/builtins.h"

#include "link/connect.h"
#include "link/dsn.h"
#include "link/publisher.h"
#include "query/subscriptions.h"
#include "server/compat_subscriptions.h"
#include "support/attempt.h"
#include "support/error_text.h"
#include "support/monotonic.h"
#include "support/settings.h"

/* An older server cannot have replp2p. It may also lack the functions that we call. */
#define OLDEST_SERVER 150000

PG_FUNCTION_INFO_V1(rp_publisher_fingerprint);

struct RpPublisher
{
	char *conninfo;
	int timeout_s;
	RpTransport transport;
	char error[RP_DSN_DETAIL_SIZE];
	MemoryContextCallback at_reset;
};

static void
publisher_forget(void *publisher)
{
	rp_publisher_close(publisher);
}

RpPublisher *
rp_publisher_make(const char *conninfo, int timeout_s)
{
	RpPublisher *publisher = palloc0_object(RpPublisher);

	publisher->conninfo = pstrdup(conninfo);
	publisher->timeout_s = timeout_s;
	publisher->at_reset = (MemoryContextCallback) {.func = publisher_forget, .arg = publisher};
	MemoryContextRegisterResetCallback(CurrentMemoryContext, &publisher->at_reset);
	return publisher;
}

void
rp_publisher_close(RpPublisher *publisher)
{
	rp_transport_close(&publisher->transport);
}

const char *
rp_publisher_error(const RpPublisher *publisher)
{
	return publisher->error[0] != '\0' ? publisher->error : "It has not answered in time.";
}

static int64
deadline_us(const RpPublisher *publisher)
{
	return rp_monotonic_us() + publisher->timeout_s * INT64CONST(1000000);
}

static char *
value_fetch(RpPublisher *publisher, const char *sql)
{
	PGresult *result = rp_dsn_query_until(publisher->transport.conn, sql, deadline_us(publisher));
	char *value = NULL;

	if (PQntuples(result) == 1 && PQnfields(result) == 1)
		value = pstrdup(PQgetvalue(result, 0, 0));
	PQclear(result);
	if (value != NULL)
		(void) pg_verifymbstr(value, (int) strlen(value), false);
	return value;
}

typedef struct ServerLookup
{
	Oid server;
	Oid owner;
	const char *conninfo;
} ServerLookup;

static void
server_look_up(void *arg)
{
	ServerLookup *lookup = arg;

	lookup->conninfo = rp_foreign_server_conninfo(lookup->server, lookup->owner);
}

/* Return the connection string, or store why there is none: a user mapping may be missing. */
static const char *
conninfo_resolve(RpPublisher *publisher)
{
	ServerLookup lookup = {0};
	const ErrorData *error;

	if (sscanf(publisher->conninfo, RP_SERVER_OF_OWNER("%u"), &lookup.server, &lookup.owner) != 2)
		return publisher->conninfo;
	if ((error = rp_attempt_if(server_look_up, &lookup, rp_is_no_cancellation)) != NULL)
		rp_text_store(publisher->error, sizeof(publisher->error), error->message);
	return lookup.conninfo;
}

static bool
publisher_connect(RpPublisher *publisher)
{
	RpConnectTarget target = {.dsn = conninfo_resolve(publisher),
							  .application_name = "replp2p subscriber",
							  .verbosity = PQERRORS_DEFAULT,
							  .is_conninfo = true,
							  .timeout_s = publisher->timeout_s};
	char *error;

	rp_publisher_close(publisher);
	return target.dsn != NULL && rp_connect(&publisher->transport, &target, &error) &&
		   value_fetch(publisher, "SELECT pg_catalog.set_config('search_path', '', false)") != NULL;
}

/* The publisher may have ended an idle connection, so that gets a second attempt. */
char *
rp_publisher_value(RpPublisher *publisher, const char *sql)
{
	char *value = publisher->transport.conn != NULL ? value_fetch(publisher, sql) : NULL;

	publisher->error[0] = '\0';
	if (value == NULL && publisher_connect(publisher))
		value = value_fetch(publisher, sql);
	if (value != NULL)
		return value;
	if (publisher->error[0] == '\0')
		rp_text_store(publisher->error, sizeof(publisher->error),
					  pchomp(PQerrorMessage(publisher->transport.conn)));
	rp_publisher_close(publisher);
	return NULL;
}

/* The position is read before the group, so it precedes a join that the answer does not show. */
bool
rp_publisher_identify(RpPublisher *publisher, RpPublisherFacts *facts)
{
	char *answer;

	*facts = (RpPublisherFacts) {false, "", RP_UNTIL_RESTART};
	if (publisher->transport.conn == NULL && rp_publisher_value(publisher, "SELECT 1") == NULL)
		return false;
	if (PQserverVersion(publisher->transport.conn) < OLDEST_SERVER)
		return true;
	answer = rp_publisher_value(
		publisher,
		"SELECT CASE WHEN has OR current_setting('replp2p.max_databases', true) IS NOT NULL"
		" THEN concat(has, CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn()"
		"  ELSE pg_current_wal_flush_lsn() END - '0/0'::pg_lsn) END"
		" FROM (SELECT count(*) > 0 FROM pg_extension WHERE extname = 'replp2p') e (has)");
	if (answer == NULL || answer[0] == '\0')
		return answer != NULL;
	facts->until = strtou64(answer + 1, NULL, 10);
	facts->has_extension = answer[0] == 't';
	if (facts->has_extension)
		facts->group = rp_publisher_value(publisher, "SELECT replp2p.group_fingerprint()");
	return facts->group != NULL;
}

/* SQL: publisher_fingerprint(conninfo text) -> text. */
Datum
rp_publisher_fingerprint(PG_FUNCTION_ARGS)
{
	RpPublisher *publisher =
		rp_publisher_make(text_to_cstring(PG_GETARG_TEXT_PP(0)), rp_connect_timeout_s);
	RpPublisherFacts facts;
	const char *fingerprint = NULL;

	if (rp_publisher_identify(publisher, &facts))
		fingerprint = facts.has_extension
						  ? rp_publisher_value(publisher, "SELECT replp2p.node_fingerprint()")
						  : "";
	if (fingerprint == NULL)
		PG_RETURN_NULL();
	PG_RETURN_TEXT_P(cstring_to_text(fingerprint));
}
