/*
 * table_maker.c
 *	  A module that creates relations from C, as TimescaleDB and pg_ivm do (undeclared.pl).
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/pg_class.h"
#include "commands/tablecmds.h"
#include "fmgr.h"
#include "miscadmin.h"
#include "parser/parser.h"
#include "postmaster/bgworker.h"
#include "tcop/utility.h"
#include "utils/builtins.h"
#include "utils/guc.h"
#include "utils/snapmgr.h"

PG_MODULE_MAGIC;

PG_FUNCTION_INFO_V1(make_table);
PG_FUNCTION_INFO_V1(make_as_part);
PG_FUNCTION_INFO_V1(make_in_worker);

PGDLLEXPORT void _PG_init(void);
PGDLLEXPORT void maker_main(Datum database);

static ProcessUtility_hook_type previous;
static char *with_each_table; /* maker.with_each_table: a command */

static Node *
parsed(const char *command)
{
	return linitial_node(RawStmt, raw_parser(command, RAW_PARSE_DEFAULT))->stmt;
}

static void
table_define(const char *command)
{
	DefineRelation((CreateStmt *) parsed(command), RELKIND_RELATION, InvalidOid, NULL, NULL);
	CommandCounterIncrement();
}

/* SQL: make_table(command text): run CREATE TABLE without any hook for statements. */
Datum
make_table(PG_FUNCTION_ARGS)
{
	table_define(text_to_cstring(PG_GETARG_TEXT_PP(0)));
	PG_RETURN_VOID();
}

/* SQL: make_as_part(command text): run any command as if it were a part of another one. */
Datum
make_as_part(PG_FUNCTION_ARGS)
{
	char *command = text_to_cstring(PG_GETARG_TEXT_PP(0));
	PlannedStmt *planned = makeNode(PlannedStmt);

	planned->commandType = CMD_UTILITY;
	planned->utilityStmt = parsed(command);
	ProcessUtility(planned, command, false, PROCESS_UTILITY_SUBCOMMAND, NULL, NULL, None_Receiver,
				   NULL);
	PG_RETURN_VOID();
}

/* SQL: make_in_worker(library text, command text): like make_table(), in a background worker. */
Datum
make_in_worker(PG_FUNCTION_ARGS)
{
	BackgroundWorkerHandle *handle;
	BackgroundWorker worker = {
		.bgw_name = "table maker",
		.bgw_flags = BGWORKER_SHMEM_ACCESS | BGWORKER_BACKEND_DATABASE_CONNECTION,
		.bgw_start_time = BgWorkerStart_RecoveryFinished,
		.bgw_restart_time = BGW_NEVER_RESTART,
		.bgw_function_name = "maker_main",
		.bgw_main_arg = ObjectIdGetDatum(MyDatabaseId),
		.bgw_notify_pid = MyProcPid,
	};

	text_to_cstring_buffer(PG_GETARG_TEXT_PP(0), worker.bgw_library_name,
						   sizeof(worker.bgw_library_name));
	text_to_cstring_buffer(PG_GETARG_TEXT_PP(1), worker.bgw_extra, sizeof(worker.bgw_extra));
	if (!RegisterDynamicBackgroundWorker(&worker, &handle))
		elog(ERROR, "no free slot");
	(void) WaitForBackgroundWorkerShutdown(handle);
	PG_RETURN_VOID();
}

void
maker_main(Datum database)
{
	BackgroundWorkerUnblockSignals();
	BackgroundWorkerInitializeConnectionByOid(DatumGetObjectId(database), InvalidOid, 0);
	StartTransactionCommand();
	PushActiveSnapshot(GetTransactionSnapshot());
	table_define(MyBgworkerEntry->bgw_extra);
	PopActiveSnapshot();
	CommitTransactionCommand();
}

static void
process_utility(PlannedStmt *planned, const char *query, bool read_only_tree,
				ProcessUtilityContext context, ParamListInfo params, QueryEnvironment *environment,
				DestReceiver *dest, QueryCompletion *completion)
{
	if (IsA(planned->utilityStmt, CreateStmt) && with_each_table[0] != '\0')
		table_define(with_each_table);
	previous(planned, query, read_only_tree, context, params, environment, dest, completion);
}

void
_PG_init(void)
{
	DefineCustomStringVariable("maker.with_each_table", "", NULL, &with_each_table, "", PGC_USERSET,
							   0, NULL, NULL, NULL);
	previous = ProcessUtility_hook != NULL ? ProcessUtility_hook : standard_ProcessUtility;
	ProcessUtility_hook = process_utility;
}
