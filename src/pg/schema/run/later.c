/*
 * later.c
 *	  The process that runs commands which take long: CREATE INDEX CONCURRENTLY, and REFRESH
 *	  MATERIALIZED VIEW. It also fills new materialized views.
 *
 * It runs the waiting commands of other nodes one after the other, and exits when there are none.
 * pg_stat_progress_create_index shows the progress of an index. If a command takes very long, a
 * second process runs the remaining commands (pending.c).
 *
 * Apply has already entered a new index or view into the catalog (run.c), and other commands may
 * have renamed or dropped it since. So it is identified by its OID. REINDEX CONCURRENTLY builds an
 * index: the server creates a second index whose name ends in "_ccnew", and swaps the two. If the
 * process is interrupted, the second index remains, and is invalid. The next attempt drops it
 * first.
 *
 * REINDEX CONCURRENTLY needs several transactions of its own, so this process assumes the command's
 * role for its whole session rather than for a transaction. The command cannot switch back
 * (rights/command_role.c). The server's own protection is not enough: it covers the code that runs
 * for an index or a materialized view, but not an event trigger, for example.
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/namespace.h"
#include "commands/defrem.h"
#include "executor/spi.h"
#include "miscadmin.h"
#include "nodes/makefuncs.h"
#include "storage/ipc.h"
#include "storage/lmgr.h"
#include "tcop/dest.h"
#include "tcop/utility.h"
#include "utils/builtins.h"
#include "utils/guc.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/snapmgr.h"

#include "node/worker.h"
#include "query/old_holders.h"
#include "query/pinned_name.h"
#include "rights/command_role.h"
#include "schema/run/adapt.h"
#include "schema/run/later.h"
#include "schema/run/pending.h"
#include "wal/barrier.h"

/* How long readers of a materialized view wait while its refresh waits for a lock. */
#define REFRESH_PATIENCE_MS 1000

static bool run_one(MemoryContext memory, RpSchemaLine *line);
static bool result_record(const RpSchemaLine *line, ErrorData *error);
static void command_run(RpSchemaLine *line);
static void view_refresh(const RpSchemaLine *line);
static RangeVar *unbuilt_find(const RpSchemaLine *line);
static RangeVar *leftover_find(const RpSchemaLine *line);
static RangeVar *index_select(const char *query, const RpArg *args, int nargs);
static Node *index_build_concurrently(RangeVar *index);
static Node *index_drop_concurrently(RangeVar *index);
static bool index_step(const RpSchemaLine *line, bool *builds);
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
		RpSchemaLine line;
		bool found;

		MemoryContextReset(memory);
		StartTransactionCommand();
		found = rp_pending_claim(&line);
		CommitTransactionCommand();
		if (!found)
			proc_exit(0);
		while (!run_one(memory, &line))
		{
			StartTransactionCommand();
			rp_old_holders_await(RP_TASK_COMMAND, (uint32) line.position);
			CommitTransactionCommand();
		}
	}
}

/* Run a command, and record the result. Return false if it must run again after a lock timeout. */
static bool
run_one(MemoryContext memory, RpSchemaLine *line)
{
	ErrorData *volatile error = NULL;
	bool is_over;

	PG_TRY();
	{
		MemoryContextSwitchTo(memory);
		command_run(line);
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
	is_over = (error != NULL && !rp_pending_keep(line)) || result_record(line, error);
	CommitTransactionCommand();
	return is_over;
}

/* Record the result of a claimed command. Release it and return true, unless it must run again. */
static bool
result_record(const RpSchemaLine *line, ErrorData *error)
{
	if (error != NULL && rp_old_holders_note(RP_TASK_COMMAND, (uint32) line->position, error))
	{
		rp_pending_blocked(line, error);
		return false;
	}
	if (error == NULL)
		rp_pending_done(line);
	else
		rp_pending_failed(line, error);
	rp_pending_release(line);
	return true;
}

/*
 * Run a command outside of any transaction block. The line and its command are in the caller's
 * memory.
 */
static void
command_run(RpSchemaLine *line)
{
	MemoryContext memory = CurrentMemoryContext;
	bool builds = false;

	Assert(!IsTransactionOrTransactionBlock());
	StartTransactionCommand();
	MemoryContextSwitchTo(memory);
	rp_schema_line_load(line);
	rp_session_role_set(rp_circumstances_role(&line->circumstances));
	rp_circumstances_set(&line->circumstances, line->raw->stmt, true);
	CommitTransactionCommand();

	MemoryContextSwitchTo(memory);
	if (!OidIsValid(line->built_on))
	{
		view_refresh(line);
		return;
	}
	while (index_step(line, &builds))
		;
}

/* Fill a materialized view, unless it was dropped. */
static void
view_refresh(const RpSchemaLine *line)
{
	MemoryContext memory = CurrentMemoryContext;
	RefreshMatViewStmt *refresh = makeNode(RefreshMatViewStmt);

	if (IsA(line->raw->stmt, RefreshMatViewStmt))
		refresh = copyObject((RefreshMatViewStmt *) line->raw->stmt);
	else
		refresh->relation = castNode(CreateTableAsStmt, line->raw->stmt)->into->rel;
	SetCurrentStatementStartTimestamp();
	StartTransactionCommand();
	if (!refresh->concurrent)
		rp_waits_limit(rp_old_holders_timeout_ms(REFRESH_PATIENCE_MS), 0);
	MemoryContextSwitchTo(memory);
	if (OidIsValid(line->to_build))
	{
		if (rp_name_pin(line->to_build) && get_rel_relkind(line->to_build) == RELKIND_MATVIEW)
			refresh->relation = makeRangeVar(get_namespace_name(get_rel_namespace(line->to_build)),
											 get_rel_name(line->to_build), -1);
		else
			refresh = NULL;
	}
	if (refresh != NULL)
		statement_process((Node *) refresh, line->command);
	CommitTransactionCommand();
}

/*
 * Return the index that is still to be built, or NULL if it was dropped, or built in another way.
 */
static RangeVar *
unbuilt_find(const RpSchemaLine *line)
{
	RpArg args[] = {rp_arg_oid(line->to_build)};

	return index_select(
		"SELECT n.nspname, c.relname FROM pg_index i JOIN pg_class c ON c.oid = i.indexrelid"
		" JOIN pg_namespace n ON n.oid = c.relnamespace"
		" WHERE i.indexrelid = $1 AND NOT i.indisvalid",
		args, lengthof(args));
}

/* Return an index that an earlier attempt has left behind, or NULL. */
static RangeVar *
leftover_find(const RpSchemaLine *line)
{
	RpArg args[] = {rp_arg_oid(line->built_on), rp_arg_oid(line->to_build),
					rp_arg_text(line->index_name)};

	return index_select("SELECT * FROM replp2p._leftover_indexes($1, $2, $3) LIMIT 1", args,
						lengthof(args));
}

/* Return the index that a query finds, in the caller's memory. */
static RangeVar *
index_select(const char *query, const RpArg *args, int nargs)
{
	MemoryContext memory = CurrentMemoryContext;
	RangeVar *index = NULL;
	RpCatalog catalog;

	rp_catalog_open(&catalog);
	if (rp_catalog_run(query, SPI_OK_SELECT, args, nargs) > 0)
	{
		MemoryContextSwitchTo(memory);
		index = makeRangeVar(pstrdup(NameStr(*DatumGetName(rp_column(0, 1)))),
							 pstrdup(NameStr(*DatumGetName(rp_column(0, 2)))), -1);
	}
	rp_catalog_close(&catalog);
	MemoryContextSwitchTo(memory);
	return index;
}

static Node *
index_build_concurrently(RangeVar *index)
{
	ReindexStmt *reindex = makeNode(ReindexStmt);

	reindex->kind = REINDEX_OBJECT_INDEX;
	reindex->relation = index;
	reindex->params = list_make1(makeDefElem("concurrently", (Node *) makeString("on"), -1));
	return (Node *) reindex;
}

static Node *
index_drop_concurrently(RangeVar *index)
{
	DropStmt *drop = makeNode(DropStmt);

	drop->removeType = OBJECT_INDEX;
	drop->objects =
		list_make1(list_make2(makeString(index->schemaname), makeString(index->relname)));
	drop->behavior = DROP_RESTRICT;
	drop->missing_ok = true;
	drop->concurrent = true;
	return (Node *) drop;
}

/*
 * Drop one leftover. If none is left, build the index, and set *builds. Returns false if nothing
 * was to be done. The index is built once, unless its name is given to another index concurrently.
 */
static bool
index_step(const RpSchemaLine *line, bool *builds)
{
	MemoryContext memory = CurrentMemoryContext;
	RangeVar *index;

	StartTransactionCommand();
	MemoryContextSwitchTo(memory);
	(void) rp_name_pin(line->built_on);
	if (!*builds && (index = leftover_find(line)) != NULL)
		statement_process(index_drop_concurrently(index), "DROP INDEX CONCURRENTLY");
	else if ((index = unbuilt_find(line)) != NULL)
	{
		*builds = true;
		statement_process(index_build_concurrently(index), "REINDEX INDEX CONCURRENTLY");
	}
	CommitTransactionCommand();
	MemoryContextSwitchTo(memory);
	return index != NULL;
}

/*
 * Run a statement in the present transaction. The statement may commit and start new transactions.
 */
static void
statement_process(Node *statement, const char *text)
{
	PlannedStmt *planned = makeNode(PlannedStmt);

	Assert(IsTransactionState() && !IsTransactionBlock());
	planned->commandType = CMD_UTILITY;
	planned->canSetTag = true;
	planned->utilityStmt = statement;
	PushActiveSnapshot(GetTransactionSnapshot());
	ProcessUtility(planned, text, false, PROCESS_UTILITY_TOPLEVEL, NULL, NULL, None_Receiver, NULL);
	if (ActiveSnapshotSet()) /* REINDEX CONCURRENTLY has ended the transaction that had it */
		PopActiveSnapshot();
}
