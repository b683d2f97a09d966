/*
 * query_watch.h
 *	  Watches the queries that start inside a schema change.
 */
#ifndef RP_SCHEMA_SEND_QUERY_WATCH_H
#define RP_SCHEMA_SEND_QUERY_WATCH_H

#include "postgres.h"

#include "executor/execdesc.h"

#include "support/utility_call.h"

/* Pass a utility statement on. is_sent: it is, or is part of, a command that other nodes get. */
void rp_query_watch_run(const RpUtilityCall *call, bool is_sent);
/* Called from the hook of ExecutorStart, after the query has started. */
void rp_query_watch_started(QueryDesc *query);

#endif /* RP_SCHEMA_SEND_QUERY_WATCH_H */
