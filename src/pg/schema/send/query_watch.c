/*
 * query_watch.c
 *	  Watches the queries that start inside a schema change.
 *
 * The command runs on each node, and so do these queries. What they write must not be sent as well.
 */
#include "postgres.h"

#include "catalog/dependency.h"
#include "catalog/namespace.h"
#include "commands/extension.h"
#include "replication/origin.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"

#include "node/names.h"
#include "node/shmem.h"
#include "query/catalog.h"
#include "schema/command.h"
#include "schema/send/query_watch.h"
#include "server/compat_origins.h"
#include "tables/tables.h"

/* What is done for each query that starts inside the running utility statement, or NULL. */
typedef void (*QueryWatch)(QueryDesc *query);

static QueryWatch query_watch = NULL;
static bool *rewrite_has_written; /* for alter_query_watch() */

static bool
is_of_script(Oid table)
{
	return creating_extension &&
		   getExtensionOfObject(RelationRelationId, table) == CurrentExtensionObject;
}

/*
 * The script's writes to the extension's own tables get a replication origin that capture skips.
 * Event triggers run for the commands of the script, too, and what they write is sent.
 */
static void
script_writes(Oid table)
{
	replorigin_session_origin = is_of_script(table) ? RP_COPY_ORIGIN : InvalidRepOriginId;
}

/* One WAL record names all permanent tables of a TRUNCATE, so they have one origin. */
static void
script_truncates(const TruncateStmt *truncate)
{
	Oid last = InvalidOid;
	ListCell *cell;

	foreach(cell, truncate->relations)
	{
		Oid table = RangeVarGetRelid(lfirst(cell), NoLock, true);

		if (!OidIsValid(table) || get_rel_persistence(table) != RELPERSISTENCE_PERMANENT)
			continue;
		if (OidIsValid(last) && is_of_script(last) != is_of_script(table))
			ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
					errmsg("cannot replicate a TRUNCATE of both an extension's tables and others"),
					errhint("Split this statement of the extension's script into two."));
		last = table;
	}
	script_writes(last);
}

/* A query starts while an extension is created or updated. */
static void
script_query_watch(QueryDesc *query)
{
	const List *written = query->estate->es_opened_result_relations;

	if (written != NIL)
		script_writes(RelationGetRelid(((ResultRelInfo *) linitial(written))->ri_RelationDesc));
	else if (creating_extension && query->dest->mydest == DestIntoRel)
		replorigin_session_origin = RP_COPY_ORIGIN; /* the new table joins the extension */
}

/* Likewise for a utility statement. Two of them write without a query. */
static void
script_utility_watch(Node *statement)
{
	if (IsA(statement, CopyStmt) && ((CopyStmt *) statement)->is_from)
		script_writes(RangeVarGetRelid(((CopyStmt *) statement)->relation, NoLock, true));
	else if (IsA(statement, TruncateStmt))
		script_truncates((TruncateStmt *) statement);
}

/*
 * A query starts while ALTER TABLE runs. ALTER TABLE can call functions of users, which can write.
 */
static void
alter_query_watch(QueryDesc *query)
{
	ListCell *cell;

	foreach(cell, query->estate->es_opened_result_relations)
	{
		Oid table = RelationGetRelid(((ResultRelInfo *) lfirst(cell))->ri_RelationDesc);

		/* the new heap that the server builds is visible to its own transaction only */
		if (!*rewrite_has_written && rp_table_is_replicated(table))
			*rewrite_has_written = rp_catalog_execute("SELECT FROM pg_class WHERE relrewrite <> 0",
													  SPI_OK_SELECT, NULL, 0) > 0;
	}
}

/* Return the QueryWatch that a statement needs while it runs, or NULL. */
static QueryWatch
query_watch_for(const Node *statement, bool is_sent)
{
	if (IsA(statement, AlterTableStmt))
		return is_sent ? alter_query_watch : NULL;
	return rp_command_runs_script(statement) && replorigin_session_origin == InvalidRepOriginId &&
				   rp_node_current() != NULL
			   ? script_query_watch
			   : NULL;
}

/* The watch of an outer statement stays in effect. */
void
rp_query_watch_run(const RpUtilityCall *call, bool *has_written)
{
	RepOriginId origin = replorigin_session_origin;

	if (query_watch == script_query_watch)
		script_utility_watch(call->planned->utilityStmt);
	if (query_watch != NULL ||
		(query_watch = query_watch_for(call->planned->utilityStmt, has_written != NULL)) == NULL)
	{
		rp_utility_continue(call);
		return;
	}
	rewrite_has_written = has_written;
	PG_TRY();
	{
		rp_utility_continue(call);
	}
	PG_FINALLY();
	{
		query_watch = NULL;
		replorigin_session_origin = origin;
	}
	PG_END_TRY();
}

void
rp_query_watch_started(QueryDesc *query)
{
	if (query_watch != NULL)
		query_watch(query);
}
