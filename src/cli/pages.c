/*
 * pages.c
 *	  The pages of the command serve.
 *
 * Readiness, metrics and single conflicts come from the node of the option -d, at the time of the
 * request. No other member answers for it. For the rest, the console gets what the main thread has
 * seen last, so that its visitors cause no queries.
 *
 * Anybody may ask for readiness. So these pages never quote an error, which can name a role.
 */
#include "postgres_fe.h"

#include <microhttpd.h>
#include <pthread.h>
#include <time.h>

#include "commands.h"
#include "files.h"
#include "group.h"
#include "pages.h"

#define CHART_POINTS 300
/* How long a request waits for earlier ones, if the server is slow. */
#define LOCK_TIMEOUT_S 4

#define JSON "application/json"

/* Adds the latest events to a summary. */
static const char with_events_sql[] =
	"SELECT $1::jsonb || jsonb_build_object('events', ARRAY("
	"SELECT e FROM replp2p.events e ORDER BY happened_at DESC, id DESC LIMIT 100))";

/* A connection that requests use in turn. */
typedef struct Shared
{
	pthread_mutex_t lock;
	Reader reader;
} Shared;

static Shared for_readiness = {PTHREAD_MUTEX_INITIALIZER};
static Shared for_metrics = {PTHREAD_MUTEX_INITIALIZER};
static Shared for_conflicts = {PTHREAD_MUTEX_INITIALIZER};

/* The main thread writes this. */
static struct
{
	pthread_mutex_t lock;
	Page status;
	char *points[CHART_POINTS]; /* a ring */
	int oldest;
} seen = {PTHREAD_MUTEX_INITIALIZER};

Page
page_text(unsigned int status, const char *text)
{
	return (Page) {status, "text/plain; charset=utf-8", psprintf("%s\n", text)};
}

void
pages_begin(char *dsn)
{
	for_readiness.reader.dsn = for_metrics.reader.dsn = dsn;
	for_conflicts.reader = (Reader) {dsn, .role = options.conflicts_as};
	seen.status = page_text(MHD_HTTP_SERVICE_UNAVAILABLE, "the nodes have not answered yet");
}

void
pages_update(Group *group, const PGresult *look)
{
	PGresult *full = group_failure(look) == NULL ? group_query(group, with_events_sql) : NULL;
	/* if the node has failed meanwhile, the summary is still good */
	const PGresult *summary = PQntuples(full) > 0 ? full : look;
	char *json = group_failure(look) == NULL
					 ? group_hints_translate(group, PQgetvalue(summary, 0, 0))
					 : NULL;

	pthread_mutex_lock(&seen.lock);
	free(seen.status.body);
	if (group_failure(look) != NULL)
		seen.status = page_text(MHD_HTTP_SERVICE_UNAVAILABLE, group_failure(look));
	else
	{
		seen.status = (Page) {MHD_HTTP_OK, JSON, json};
		free(seen.points[seen.oldest]);
		seen.points[seen.oldest] = pg_strdup(PQgetvalue(look, 0, 1));
		seen.oldest = (seen.oldest + 1) % CHART_POINTS;
	}
	pthread_mutex_unlock(&seen.lock);
	PQclear(full);
}

static PGresult *
shared_query(Shared *shared, const char *sql, Args args)
{
	PGresult *result;

	if (pthread_mutex_timedlock(&shared->lock, &(struct timespec) {time(NULL) + LOCK_TIMEOUT_S}) !=
		0)
		return PQmakeEmptyPGresult(NULL, PGRES_FATAL_ERROR);
	result = reader_query(&shared->reader, sql, args);
	pthread_mutex_unlock(&shared->lock);
	return result;
}

Page
page_ready(Readiness kind, const char *max_lag)
{
	PGresult *result =
		shared_query(&for_readiness,
					 "SELECT WHERE replp2p.is_ready($1, $2) AND NOT ($3 AND replp2p.is_leader())",
					 ARGS(kind == READY_FOR_WRITES ? "true" : "false", max_lag,
						  kind == READY_AS_REPLICA ? "true" : "false"));
	Page page;

	if (PQntuples(result) > 0)
		page = page_text(MHD_HTTP_OK, "ready");
	else if (strncmp(result_state(result), "22", 2) == 0) /* data exception */
		page = page_text(MHD_HTTP_BAD_REQUEST, "max_lag must be a time, such as 500ms or 10s");
	else
		page = page_text(MHD_HTTP_SERVICE_UNAVAILABLE, "not ready");
	PQclear(result);
	return page;
}

Page
page_leader(void)
{
	PGresult *result = shared_query(&for_readiness, "SELECT WHERE replp2p.is_leader()", NO_ARGS);
	Page page;

	if (PQntuples(result) > 0)
		page = page_text(MHD_HTTP_OK, "leader");
	else
		page = page_text(MHD_HTTP_SERVICE_UNAVAILABLE, "not the leader");
	PQclear(result);
	return page;
}

/* Run the queries for the metrics. A server that does not answer is asked only once. */
static PGresult *
metrics_query(void)
{
	PGresult *feeds = shared_query(&for_metrics, HAS_PARTNERS_SQL, NO_ARGS);
	PGresult *metrics;

	if (!result_is_ok(feeds))
		return feeds;
	if (PQntuples(feeds) > 0)
	{
		PQclear(feeds);
		feeds = shared_query(&for_metrics, feeds_sql, NO_ARGS);
	}
	metrics = shared_query(&for_metrics, metrics_sql,
						   ARGS(PQntuples(feeds) > 0 ? PQgetvalue(feeds, 0, 0) : "[]"));
	PQclear(feeds);
	return metrics;
}

/* pg_up has the meaning that prometheus-postgres-exporter gives it. */
Page
page_metrics(void)
{
	PGresult *result = metrics_query();
	char *body =
		psprintf("# HELP pg_up Whether the server answers\n# TYPE pg_up gauge\npg_up %d\n%s",
				 result_is_ok(result) || result_state(result)[0] != '\0',
				 PQntuples(result) > 0 ? PQgetvalue(result, 0, 0) : "");

	PQclear(result);
	return (Page) {MHD_HTTP_OK, "text/plain; version=0.0.4; charset=utf-8", body};
}

/* Return the result of a query that shows values of rows. */
static Page
page_with_rows(const char *sql)
{
	PGresult *result;
	Page page;

	if (options.conflicts_as == NULL)
		return page_text(MHD_HTTP_NOT_FOUND,
						 "to list them with their rows, run replp2p serve with --conflicts-as");
	result = shared_query(&for_conflicts, sql, NO_ARGS);
	if (PQntuples(result) > 0)
		page = (Page) {MHD_HTTP_OK, JSON, pg_strdup(PQgetvalue(result, 0, 0))};
	else
		page = page_text(MHD_HTTP_SERVICE_UNAVAILABLE, result_message(result));
	PQclear(result);
	return page;
}

Page
page_conflicts(void)
{
	return page_with_rows(conflicts_sql);
}

Page
page_lost_work(void)
{
	return page_with_rows(lost_work_sql);
}

Page
page_status(void)
{
	Page page;

	pthread_mutex_lock(&seen.lock);
	page = seen.status;
	page.body = pg_strdup(page.body);
	pthread_mutex_unlock(&seen.lock);
	return page;
}

Page
page_chart_points(void)
{
	StringInfoData array;

	initStringInfo(&array);
	appendStringInfoChar(&array, '[');
	pthread_mutex_lock(&seen.lock);
	for (int i = 0; i < CHART_POINTS; i++)
	{
		const char *point = seen.points[(seen.oldest + i) % CHART_POINTS];

		if (point != NULL)
			appendStringInfo(&array, "%s%s", array.len > 1 ? "," : "", point);
	}
	pthread_mutex_unlock(&seen.lock);
	appendStringInfoChar(&array, ']');
	return (Page) {MHD_HTTP_OK, JSON, array.data};
}
