/*
 * query_watch.h
 *	  Watches the queries that start inside a schema change.
 */
#ifndef RP_SCHEMA_SEND_QUERY_WATCH_H
#define RP_SCHEMA_SEND_QUERY_WATCH_H

#include "postgres.h"

#include "executor/execdesc.h"

#include "support/utility_call.h"

/*
 * Pass a utility statement on. has_written is NULL unless it is, or is part of, a command that
 * other nodes get. It is set if a function writes to a replicated table during a rewrite.
 */
void rp_query_watch_run(const RpUtilityCall *call, bool *has_written);
/* Called from the hook of ExecutorStart, after the query has started. */
void rp_query_watch_started(QueryDesc *query);

#endif /* RP_SCHEMA_SEND_QUERY_WATCH_H */
