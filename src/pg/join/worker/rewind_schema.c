/*
 * rewind_schema.c
 *	  Gives a node that rewinds the sponsor's schema, and keeps the rows of its tables.
 *
 * There are three ways. A way that fails is rolled back, and the next one is tried:
 *
 *	  commands	Take back each void command (rewind/take_back.c), and run the missed ones
 *				(differences/replay.c). Even a table that they alter keeps its rows.
 *	  objects	Compare the schemas, and replace what differs (differences/replace_objects.c).
 *	  database	Copy everything (rewind/full_resync.c). The caller does that.
 *
 * Each way can drop or empty a table. So it commits only together with the new rows.
 *
 * Called by copy.c.
 */
#include "postgres.h"

#include "join/differences/replace_objects.h"
#include "join/differences/replay.h"
#include "join/plan/plan.h"
#include "join/progress.h"
#include "join/rewind/rewind.h"
#include "join/rewind/take_back.h"
#include "join/schema/roles.h"
#include "join/tables/extensions.h"
#include "join/worker/rewind_schema.h"
#include "join/write.h"
#include "support/attempt.h"
#include "support/settings.h"

/* The first way. No schemas are compared, so both nodes can have local objects. */
static void
commands_follow(RpRewindSchema *schema)
{
	rp_take_back_commands(schema->commands);
	rp_join_pending_finish(schema->join);
	if (rp_apply_ddl)
		(void) rp_join_replay(schema->join, "This node has missed it.");
}

/* The second way. */
static void
objects_replace(RpRewindSchema *schema)
{
	rp_join_pending_finish(schema->join);
	schema->tables =
		rp_objects_replace(schema->join, schema->commands, schema->tables, schema->rights);
	rp_join_extensions_compare(schema->join);
}

/* A lost sponsor or a lock says nothing about the way, so the next attempt tries it again. */
static bool
is_fault_of_way(int sqlerrcode)
{
	return rp_error_is_lasting(sqlerrcode) &&
		   ERRCODE_TO_CATEGORY(sqlerrcode) != ERRCODE_CONNECTION_EXCEPTION;
}

/*
 * Try a way. Returns NULL and leaves the write open, or returns why the way has failed. This uses
 * no subtransaction, which could not release spare locks (query/spare_locks.c).
 */
static const char *
way_try(void (*way)(RpRewindSchema *schema), RpRewindSchema *schema)
{
	const ErrorData *volatile error = NULL;

	rp_join_one_write_begin(schema->join);
	PG_TRY();
	{
		way(schema);
	}
	PG_CATCH();
	{
		if (!is_fault_of_way(geterrcode()))
			PG_RE_THROW();
		MemoryContextSwitchTo(schema->join->memory);
		error = CopyErrorData();
		FlushErrorState();
	}
	PG_END_TRY();
	if (error == NULL)
		return NULL;
	rp_join_one_write_abort(schema->join);
	rp_join_answer_skip(schema->join);
	return psprintf("The error was: %s. %s", error->message, error->detail ? error->detail : "");
}

/* Return NULL if the first way has succeeded. The missed commands need the roles of their time. */
static const char *
commands_try(RpRewindSchema *schema)
{
	const char *failure = way_try(commands_follow, schema);

	if (failure != NULL)
		return failure;
	rp_join_roles_copy(schema->join);
	if (rp_catalog_execute("SELECT FROM replp2p.former_node WHERE has_void_grants", SPI_OK_SELECT,
						   NULL, 0) > 0)
		rp_take_back_privileges(schema->join);
	schema->tables = rp_rewind_tables(schema->tables, false);
	return NULL;
}

static const char *
objects_try(RpRewindSchema *schema, const char *reason)
{
	if (!rp_apply_ddl)
		return reason;
	if (schema->commands->hidden != NULL)
		return psprintf("No comparison shows the effect of: %s", schema->commands->hidden);
	ereport(LOG, errmsg("this node compares its schema with the sponsor's"),
			errdetail_internal("%s", reason));
	rp_join_roles_copy(schema->join);
	rp_join_owners_check(schema->join);
	schema->has_replaced = true;
	return way_try(objects_replace, schema);
}

bool
rp_rewind_schema_match(RpRewindSchema *schema)
{
	const char *failure = schema->commands->gap;

	rp_join_phase_set(schema->join->node, "schema", NULL);
	schema->tables =
		rp_join_tables(schema->join); /* first, because it keeps further commands away */
	if (failure == NULL && (failure = commands_try(schema)) != NULL)
		failure = objects_try(schema, failure);
	if (failure != NULL)
		ereport(LOG, errmsg("this node copies the database afresh"),
				errdetail_internal("%s", failure));
	return failure == NULL;
}
