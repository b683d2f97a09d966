/*
 * later.c
 *	  The process that runs commands which take long: CREATE INDEX CONCURRENTLY, and REFRESH
 *	  MATERIALIZED VIEW. It also fills new materialized views.
 *
 * It runs the waiting commands of other nodes one after the other, and exits when there are none.
 * pg_stat_progress_create_index shows the progress of an index. If a command takes very long, a
 * second process runs the remaining commands (pending.c).
 *
 * Apply has already entered a new index or view into the catalog (run.c). Other commands may have
 * renamed or dropped it since, or given it to another role. So it is identified by its OID, and is
 * filled as its present owner.
 *
 * An index needs several transactions (build.c), so this process assumes that role for its whole
 * session. The command cannot switch back (rights/command_role.c). The server's own protection is
 * not enough: it covers the code that runs for an index or a materialized view, but not an event
 * trigger, for example.
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/pg_class.h"
#include "miscadmin.h"
#include "nodes/makefuncs.h"
#include "storage/ipc.h"
#include "tcop/dest.h"
#include "tcop/utility.h"
#include "utils/builtins.h"
#include "utils/guc.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/snapmgr.h"

#include "node/workers/worker.h"
#include "query/old_blockers.h"
#include "query/pinned_name.h"
#include "rights/command_role.h"
#include "schema/run/adapt.h"
#include "schema/run/build.h"
#include "schema/run/later.h"
#include "schema/run/pending.h"
#include "support/depend.h"
#include "wal/barrier.h"

/* How long readers of a materialized view wait while its refresh waits for a lock. */
#define REFRESH_TIMEOUT_MS 1000

static bool run_one(MemoryContext memory, RpSchemaEntry *entry);
static bool result_record(const RpSchemaEntry *entry, ErrorData *error);
static void command_run(RpSchemaEntry *entry);
static void index_fill(const RpSchemaEntry *entry);
static void view_refresh(const RpSchemaEntry *entry);
static Oid refresher_of(const RpSchemaEntry *entry);
static void role_assume(const RpSchemaEntry *entry, Oid role);
static void statement_process(Node *statement, const char *text);

void
rp_later_main(Datum dboid)
{
	MemoryContext memory;

	(void) rp_worker_open_helper(DatumGetObjectId(dboid), "schema");
	memory = AllocSetContextCreate(TopMemoryContext, "replp2p schema", ALLOCSET_DEFAULT_SIZES);
	/* a materialized view can read tables of which this node has no replica */
	rp_worker_fetches = true;
	for (;;)
	{
		RpSchemaEntry entry;
		bool found;

		MemoryContextReset(memory);
		StartTransactionCommand();
		found = rp_pending_take(&entry);
		CommitTransactionCommand();
		if (!found)
			proc_exit(0);
		while (!run_one(memory, &entry))
		{
			StartTransactionCommand();
			rp_old_blockers_await(RP_TASK_COMMAND, (uint32) entry.position);
			CommitTransactionCommand();
		}
	}
}

/* Run a command, and record the result. Return false if it must run again after a lock timeout. */
static bool
run_one(MemoryContext memory, RpSchemaEntry *entry)
{
	ErrorData *volatile error = NULL;
	bool is_over;

	PG_TRY();
	{
		MemoryContextSwitchTo(memory);
		command_run(entry);
	}
	PG_CATCH();
	{
		MemoryContextSwitchTo(memory);
		error = CopyErrorData();
		if (error->elevel >= FATAL || ProcDiePending)
			PG_RE_THROW();
		EmitErrorReport();
		FlushErrorState();
		AbortOutOfAnyTransaction();
	}
	PG_END_TRY();
	rp_waits_limit(0, 0);
	StartTransactionCommand();
	rp_session_role_set(InvalidOid);
	is_over = (error != NULL && !rp_pending_keep(entry)) || result_record(entry, error);
	CommitTransactionCommand();
	return is_over;
}

/*
 * Record the result of a command that this worker has taken. Release it and return true, unless it
 * must run again.
 */
static bool
result_record(const RpSchemaEntry *entry, ErrorData *error)
{
	if (error != NULL && rp_old_blockers_note(RP_TASK_COMMAND, (uint32) entry->position, error))
	{
		rp_pending_blocked(entry, error);
		return false;
	}
	if (error == NULL)
		rp_pending_done(entry);
	else
		rp_pending_failed(entry, error);
	rp_pending_release(entry);
	return true;
}

/*
 * Run a command outside of any transaction block. The entry and its command are in the caller's
 * memory.
 */
static void
command_run(RpSchemaEntry *entry)
{
	MemoryContext memory = CurrentMemoryContext;

	Assert(!IsTransactionOrTransactionBlock());
	StartTransactionCommand();
	MemoryContextSwitchTo(memory);
	rp_schema_entry_load(entry);
	CommitTransactionCommand();

	SetCurrentStatementStartTimestamp();
	StartTransactionCommand();
	if (OidIsValid(entry->built_on))
		index_fill(entry);
	else
		view_refresh(entry);
	CommitTransactionCommand();
	MemoryContextSwitchTo(memory);
}

static void
index_fill(const RpSchemaEntry *entry)
{
	Oid owner;

	rp_index_build_lock(entry->built_on);
	owner = rp_object_owner(RelationRelationId, entry->built_on);
	if (OidIsValid(owner))
		role_assume(entry, owner);
	rp_index_build(entry->built_on, entry->to_build);
}

/* Fill a materialized view, unless it was dropped. */
static void
view_refresh(const RpSchemaEntry *entry)
{
	RefreshMatViewStmt *refresh = makeNode(RefreshMatViewStmt);

	if (IsA(entry->raw->stmt, RefreshMatViewStmt))
		refresh = copyObject((RefreshMatViewStmt *) entry->raw->stmt);
	/* a concurrent refresh keeps no reader waiting, but it could deadlock with a migration */
	rp_waits_limit(rp_old_blockers_timeout_ms(refresh->concurrent ? RP_LOCK_TIMEOUT_MS
																  : REFRESH_TIMEOUT_MS),
				   0);
	if (!rp_name_pin(entry->to_build) || get_rel_relkind(entry->to_build) != RELKIND_MATVIEW)
		return;
	refresh->relation = makeRangeVar(get_namespace_name(get_rel_namespace(entry->to_build)),
									 get_rel_name(entry->to_build), -1);
	role_assume(entry, refresher_of(entry));
	statement_process((Node *) refresh, entry->command);
}

/* Return the owner of a view. If that may not use its schema, only another role can name it. */
static Oid
refresher_of(const RpSchemaEntry *entry)
{
	Oid owner = rp_object_owner(RelationRelationId, entry->to_build);
	Datum may_name = DirectFunctionCall3(has_schema_privilege_id_id, ObjectIdGetDatum(owner),
										 ObjectIdGetDatum(get_rel_namespace(entry->to_build)),
										 CStringGetTextDatum("USAGE"));

	return DatumGetBool(may_name) ? owner : rp_exec_context_role(&entry->context);
}

/* Let the session have a role, and the settings of a command. */
static void
role_assume(const RpSchemaEntry *entry, Oid role)
{
	rp_session_role_set(role);
	rp_exec_context_set(&entry->context, entry->raw->stmt, true);
}

static void
statement_process(Node *statement, const char *text)
{
	PlannedStmt *planned = makeNode(PlannedStmt);

	planned->commandType = CMD_UTILITY;
	planned->canSetTag = true;
	planned->utilityStmt = statement;
	PushActiveSnapshot(GetTransactionSnapshot());
	ProcessUtility(planned, text, false, PROCESS_UTILITY_TOPLEVEL, NULL, NULL, None_Receiver, NULL);
	PopActiveSnapshot();
}
