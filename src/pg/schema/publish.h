/*
 * publish.h
 *	  Sends the schema changes of this node to the others.
 */
#ifndef RP_SCHEMA_PUBLISH_H
#define RP_SCHEMA_PUBLISH_H

#include "postgres.h"

#include "access/xact.h"
#include "executor/execdesc.h"

#include "schema/columns.h"
#include "support/utility_call.h"

/*
 * Return whether this process is running a schema change that it will send. If so, set *command,
 * except for its relations and schemas.
 */
bool rp_publish_current(RpTableCommand *command);
/* Run one command in this session, and send it even if commands of its kind are not sent. */
void rp_publish_command(const char *text);

/*
 * setval() has raised a sequence of this node: let the other nodes continue after this value, too,
 * unless they are further already.
 */
void rp_publish_sequence(Oid sequence, int64 value);

/* Run a statement, and send it to the other nodes if it is a schema change. */
void rp_publish_utility(RpUtilityCall *call);

/*
 * Count the schema changes that have committed, and refuse PREPARE TRANSACTION after a schema
 * change.
 */
void rp_publish_xact_event(XactEvent event);

/* After ExecutorStart: check a query that runs inside ALTER TABLE or the script of an extension. */
void rp_publish_query_started(QueryDesc *query);

#endif /* RP_SCHEMA_PUBLISH_H */
