/*
 * pending.c
 *	  Schema changes of other nodes that are set aside, so that apply can continue.
 *
 *	  failed	 The command failed here, and no row that arrives can depend on it: a view, a
 *				 comment, a privilege. It is retried.
 *	  waiting	 The command takes long: CREATE INDEX CONCURRENTLY, REFRESH. A process of its own
 *				 runs such commands one after the other (later.c). Meanwhile its state is "running".
 *				 If one takes very long, another process runs the rest. The indexes of one table
 *				 are always built one at a time.
 *	  ignored	 replp2p.apply_ddl is off.
 *
 * Commands that touch the same object run in the order of their versions: the later one waits until
 * the earlier one has succeeded. They need not wait until an index or a materialized view is
 * filled, since it is in the catalog already. Nor does a change of a table wait for a failed GRANT
 * or COMMENT, since it does not depend on one. The exception is a command that renames or moves the
 * table, because the failed command relies on the old name. Even that waits only if both commands
 * have the same role. Otherwise a role with few privileges on a table could stop replication.
 *
 * A command also waits if it names an object that a failed command was to replace (stale_names.c).
 * DROP ROLE never waits: earlier commands for its roles are void afterwards (generations.c).
 *
 * Commands of local clients never wait for a failed command. So a command that has failed can
 * succeed after later ones were run here (passed.c).
 *
 * The delay before the next attempt grows with each failure, from a second up to a minute.
 *
 * Called by receive.c and later.c, and by the apply worker between transactions.
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/pg_type.h"
#include "miscadmin.h"
#include "pgstat.h"
#include "postmaster/bgworker.h"
#include "storage/ipc.h"
#include "storage/lock.h"
#include "storage/proc.h"
#include "utils/backend_status.h"
#include "utils/builtins.h"
#include "utils/memutils.h"
#include "utils/snapmgr.h"

#include "node/names.h"
#include "node/worker.h"
#include "query/old_holders.h"
#include "schema/generations.h"
#include "schema/hindrances.h"
#include "schema/later.h"
#include "schema/passed.h"
#include "schema/pending.h"
#include "schema/raise_apply.h"
#include "schema/run.h"
#include "schema/stale_names.h"
#include "support/error_text.h"
#include "support/monotonic.h"
#include "support/texts.h"

#define LOOK_INTERVAL_MS 1000
/*
 * Apply retries failed commands for about so long at a time. Then it applies changes for at least
 * REST_FACTOR times as long, because any role can leave thousands of commands.
 */
#define RETRY_TIME_MS 500
#define REST_FACTOR 4
/* How long the process for waiting commands leaves its locks to others. */
#define YIELD_MS 5000
/* How long a retried command waits for a client's lock, while apply does nothing else. */
#define RETRY_PATIENCE_MS 1000
/* Limit of the processes for waiting commands. */
#define PROCESSES 3
/* A process that has been running one command for so long no longer delays the other commands. */
#define PATIENCE "interval '10 s'"

/*
 * The row s of schema_states, with its row f of schema_log, touches an object of the row l. An
 * index or view that only waits to be filled does not count: it exists already, and may be renamed.
 */
#define IS_IN_THE_WAY \
	"s.state NOT IN ('applied', 'ignored') AND s.to_build IS NULL AND f.subjects && l.subjects"

static const char *const state_names[] = {
	[RP_PENDING_WAITING] = "waiting",
	[RP_PENDING_FAILED] = "failed",
	[RP_PENDING_IGNORED] = "ignored",
};

static bool any = true; /* something may be set aside; true until the table was read */
static BackgroundWorkerHandle *processes[PROCESSES]; /* that run waiting commands */
static int64 start_us = 0;                           /* when they may start again, monotonic */

static bool next_find(bool later, int skip, RpSchemaLine *line);
static LOCKTAG line_tag(const RpSchemaLine *line);
static void retry_all(RpNode *node, int64 until_us);
static void retry(RpNode *node, const RpSchemaLine *line);
static bool processes_start(RpNode *node);
static BackgroundWorkerHandle **process_free(int *running);

void
rp_pending_add(const RpSchemaLine *line, RpPendingState state, bool quotes_rows,
			   const char *message, const char *hint)
{
	RpCatalog catalog;

	rp_catalog_open(&catalog);
	{
		RpArg args[] = {
			RP_SCHEMA_LINE_ARGS(line), rp_arg_text(state_names[state]), rp_arg_text(message),
			rp_arg_text(hint),         rp_arg_int4(message != NULL),    rp_arg_oid(line->to_build),
			rp_arg_bool(quotes_rows),  rp_arg_int8(line->stamp),
		};

		(void) rp_catalog_run(
			"INSERT INTO replp2p.schema_states (author_id, author_epoch, xid, number, state,"
			" error_message, error_hint, attempts, to_build, built_on, error_quotes_rows,"
			" stamp)"
			" VALUES ($1, $2, $3, $4, $5, $6, $7, $8, nullif($9, 0::oid),"
			"  (SELECT indrelid FROM pg_index WHERE indexrelid = $9), $10, $11)",
			SPI_OK_INSERT, args, lengthof(args));
	}
	rp_catalog_close(&catalog);
	any = true;
}

void
rp_pending_drop(const RpSchemaLine *line)
{
	RpArg args[] = {RP_SCHEMA_LINE_ARGS(line)};

	if (any)
		(void) rp_catalog_execute(
			"DELETE FROM replp2p.schema_states s USING replp2p.schema_log f, replp2p.schema_log l"
			" WHERE (s.author_id, s.author_epoch, s.xid, s.number)"
			"  = (f.author_id, f.author_epoch, f.xid, f.number)"
			" AND (l.author_id, l.author_epoch, l.xid, l.number) = ($1, $2, $3, $4)"
			" AND s.state <> 'ignored' AND s.built_on IS NULL"
			" AND f.subjects <> '{}' AND f.subjects <@ l.subjects",
			SPI_OK_DELETE, args, lengthof(args));
}

/* Return the commands that have failed here, as a list of RpSchemaLine *. */
static List *
failed_lines(void)
{
	List *failed = rp_schema_lines_find(
		"SELECT author_id, author_epoch, xid, number FROM replp2p.schema_states"
		" WHERE state = 'failed'",
		NULL, 0);
	ListCell *cell;

	foreach(cell, failed)
		rp_schema_line_load(lfirst(cell));
	return failed;
}

/* Return whether a command grants something, and only for some of these roles. */
static bool
is_grant_for(Node *statement, const List *roles)
{
	ListCell *cell;
	ListCell *other;

	if (!IsA(statement, GrantStmt) || !((GrantStmt *) statement)->is_grant)
		return false;
	foreach(cell, ((GrantStmt *) statement)->grantees)
	{
		bool found = false;

		foreach(other, roles)
			found |= equal(lfirst(cell), lfirst(other));
		if (!found)
			return false;
	}
	return true;
}

void
rp_pending_drop_owned(const RpSchemaLine *line)
{
	ListCell *cell;

	foreach(cell, any ? failed_lines() : NIL)
	{
		RpSchemaLine *other = lfirst(cell);

		if (is_grant_for(other->raw->stmt, castNode(DropOwnedStmt, line->raw->stmt)->roles))
			rp_pending_done(other);
	}
}

bool
rp_pending_may_exist(void)
{
	return any;
}

/* CONCURRENTLY needs a populated view, so it cannot replace a plain REFRESH. */
static bool
refresh_replaces(const Node *later, const Node *earlier)
{
	return IsA(later, RefreshMatViewStmt) && IsA(earlier, RefreshMatViewStmt) &&
		   (!((const RefreshMatViewStmt *) later)->concurrent ||
			((const RefreshMatViewStmt *) earlier)->concurrent);
}

/*
 * Forget the waiting commands of the same view that a REFRESH makes needless. Otherwise a node that
 * was down for a day would repeat each periodic REFRESH of that day, and lock the view meanwhile.
 */
static void
refreshes_forget(const RpSchemaLine *line)
{
	RpArg args[] = {rp_arg_oid(line->to_build), rp_arg_name(line->circumstances.role)};
	List *waiting = rp_schema_lines_find(
		"SELECT author_id, author_epoch, xid, number FROM replp2p.schema_states s"
		" JOIN replp2p.schema_log USING (author_id, author_epoch, xid, number)"
		" WHERE state = 'waiting' AND coalesce(to_build, 0::oid) = $1 AND role_name = $2"
		" FOR UPDATE OF s",
		args, lengthof(args));
	ListCell *cell;

	foreach(cell, waiting)
	{
		RpSchemaLine *earlier = lfirst(cell);

		rp_schema_line_load(earlier);
		if (refresh_replaces(line->raw->stmt, earlier->raw->stmt) &&
			rp_schema_line_covers(line, earlier))
			rp_pending_done(earlier);
	}
}

void
rp_pending_refresh(RpSchemaLine *line)
{
	RpArg args[] = {RP_SCHEMA_LINE_ARGS(line)};
	RpCatalog catalog;

	rp_catalog_open(&catalog);
	(void) rp_catalog_run("SELECT coalesce(to_regclass(subjects[1])::oid, 0::oid) FROM "
						  "replp2p.schema_log" RP_SCHEMA_LINE_WHERE,
						  SPI_OK_SELECT, args, lengthof(args));
	line->to_build = DatumGetObjectId(rp_column(0, 1));
	rp_catalog_close(&catalog);
	if (any)
		refreshes_forget(line);
}

bool
rp_pending_overlaps(const RpSchemaLine *line)
{
	RpArg args[] = {
		RP_SCHEMA_LINE_ARGS(line),
		rp_arg_bool(line->kind == RP_COMMAND_LOOSE),
		rp_arg_bool(IsA(line->raw->stmt, RenameStmt) ||
					IsA(line->raw->stmt, AlterObjectSchemaStmt)),
		rp_arg_int8(line->stamp),
	};

	return any && !IsA(line->raw->stmt, DropRoleStmt) &&
		   rp_catalog_execute(
			   "SELECT FROM replp2p.schema_log l, replp2p.schema_states s"
			   " JOIN replp2p.schema_log f USING (author_id, author_epoch, xid, number)"
			   " WHERE (l.author_id, l.author_epoch, l.xid, l.number) = ($1, $2, $3, $4)"
			   " AND " IS_IN_THE_WAY " AND s.stamp <= $7 AND NOT (f.is_raise AND l.is_raise)"
			   " AND ($5 OR ($6 AND f.role_name = l.role_name)) LIMIT 1",
			   SPI_OK_SELECT, args, lengthof(args)) > 0;
}

bool
rp_pending_has_failed(const List *subjects)
{
	RpArg args[] = {{TEXTARRAYOID, rp_texts_array(subjects), false}};

	return rp_catalog_execute(
			   "SELECT FROM replp2p.schema_states JOIN replp2p.schema_log USING (author_id,"
			   " author_epoch, xid, number)"
			   " WHERE state = 'failed' AND subjects && $1 LIMIT 1",
			   SPI_OK_SELECT, args, lengthof(args)) > 0;
}

/*
 * Find the next command to try now, skipping the first `skip` candidates. It is either a failed
 * command, or one for a separate process.
 */
static bool
next_find(bool later, int skip, RpSchemaLine *line)
{
	RpCatalog catalog;
	RpArg args[] = {rp_arg_bool(later), rp_arg_int4(skip)};
	bool found;

	memset(line, 0, sizeof(*line));
	rp_catalog_open(&catalog);
	found = rp_catalog_run("SELECT * FROM replp2p._next_command($1, $2)", SPI_OK_SELECT, args,
						   lengthof(args)) > 0;
	if (found)
	{
		rp_schema_line_identify(line, 0);
		line->position = DatumGetInt64(rp_column(0, 5));
		line->to_build = DatumGetObjectId(rp_column(0, 6));
		line->built_on = DatumGetObjectId(rp_column(0, 7));
		line->stamp = DatumGetInt64(rp_column(0, 8));
	}
	rp_catalog_close(&catalog);
	return found;
}

/*
 * Return a lock that stands for the command. The process holds it across all transactions of the
 * command. All indexes of a table have the same one: two builds would wait for each other.
 */
static LOCKTAG
line_tag(const RpSchemaLine *line)
{
	bool is_index = OidIsValid(line->built_on);
	LOCKTAG tag;

	SET_LOCKTAG_OBJECT(tag, MyDatabaseId, rp_catalog_table("schema_states"),
					   is_index ? line->built_on : (uint32) line->position, is_index);
	return tag;
}

bool
rp_pending_claim(RpSchemaLine *line)
{
	Assert(!rp_worker_is(RP_WORKER_APPLY) && IsTransactionState());
	for (int skip = 0; next_find(true, skip, line); skip++)
	{
		LOCKTAG tag = line_tag(line);
		RpArg args[] = {RP_SCHEMA_LINE_ARGS(line)};

		if (LockAcquire(&tag, ExclusiveLock, true, true) == LOCKACQUIRE_NOT_AVAIL)
			continue;
		/* another process may have finished it since */
		if (rp_catalog_execute(
				"UPDATE replp2p.schema_states SET state = 'running', pid = pg_backend_pid(),"
				" since = clock_timestamp()" RP_SCHEMA_LINE_WHERE " AND state <> 'ignored'",
				SPI_OK_UPDATE, args, lengthof(args)) > 0)
			return true;
		rp_pending_release(line);
	}
	return false;
}

bool
rp_pending_keep(const RpSchemaLine *line)
{
	LOCKTAG tag = line_tag(line);

	return LockAcquire(&tag, ExclusiveLock, true, true) != LOCKACQUIRE_NOT_AVAIL;
}

void
rp_pending_release(const RpSchemaLine *line)
{
	LOCKTAG tag = line_tag(line);

	(void) LockRelease(&tag, ExclusiveLock, true);
}

void
rp_pending_done(const RpSchemaLine *line)
{
	RpCatalog catalog;

	rp_catalog_open(&catalog);
	{
		RpArg args[] = {RP_SCHEMA_LINE_ARGS(line)};

		(void) rp_catalog_run("DELETE FROM replp2p.schema_states" RP_SCHEMA_LINE_WHERE,
							  SPI_OK_DELETE, args, lengthof(args));
	}
	rp_catalog_close(&catalog);
}

void
rp_pending_failed(const RpSchemaLine *line, RpPendingState state, const ErrorData *error)
{
	RpCatalog catalog;

	Assert(state != RP_PENDING_IGNORED);
	rp_catalog_open(&catalog);
	{
		RpArg args[] = {
			RP_SCHEMA_LINE_ARGS(line),
			rp_arg_text(state_names[state]),
			rp_arg_text(error ? rp_pending_message(error) : NULL),
			rp_arg_text(error ? rp_pending_hint_with_cause(error) : NULL),
			rp_arg_int4(error != NULL),
			rp_arg_bool(error && rp_error_quotes_rows(error->sqlerrcode)),
		};

		(void) rp_catalog_run(
			"UPDATE replp2p.schema_states SET state = $5, error_message = $6, error_hint = $7,"
			" error_quotes_rows = $9,"
			" attempts = attempts + $8, next_attempt = clock_timestamp()"
			"  + $8 * least(interval '1 s' * 2 ^ least(attempts, 6), '1 min')" RP_SCHEMA_LINE_WHERE
			" AND state <> 'ignored'",
			SPI_OK_UPDATE, args, lengthof(args));
	}
	rp_catalog_close(&catalog);
}

void
rp_pending_blocked(const RpSchemaLine *line, const ErrorData *error)
{
	RpArg args[] = {RP_SCHEMA_LINE_ARGS(line), rp_arg_text(error->message),
					rp_arg_text(rp_pending_hint(error))};

	(void)
		rp_catalog_execute("UPDATE replp2p.schema_states SET error_message = $5, error_hint = $6,"
						   " error_quotes_rows = false" RP_SCHEMA_LINE_WHERE,
						   SPI_OK_UPDATE, args, lengthof(args));
}

static bool
is_held_role(const ErrorData *error)
{
	return error->message_id != NULL &&
		   strcmp(error->message_id,
				  "role \"%s\" cannot be dropped because some objects depend on it") == 0;
}

const char *
rp_pending_message(const ErrorData *error)
{
	bool is_violation =
		ERRCODE_TO_CATEGORY(error->sqlerrcode) == ERRCODE_INTEGRITY_CONSTRAINT_VIOLATION;

	if (error->detail == NULL || !(is_violation || is_held_role(error)))
		return error->message;
	return psprintf("%s: %s", error->message, error->detail);
}

const char *
rp_pending_hint(const ErrorData *error)
{
	if (error->hint != NULL)
		return error->hint;
	if (error->sqlerrcode == ERRCODE_UNIQUE_VIOLATION ||
		error->sqlerrcode == ERRCODE_EXCLUSION_VIOLATION)
		return "Give one of the rows another value on this node, or delete it. "
			   "The command is then run automatically.";
	if (error->sqlerrcode == ERRCODE_LOCK_NOT_AVAILABLE)
		return "A client has a lock that the command needs. replp2p.health() names it. "
			   "The command is retried automatically.";
	if (error->message_id != NULL && strcmp(error->message_id, "role \"%s\" does not exist") == 0)
		return "Run CREATE ROLE on this node, with replp2p.replicate_roles set to \"off\". "
			   "The command is then run automatically.";
	if (is_held_role(error))
		return "The role can no longer log in here. In each database that has objects of it, run "
			   "SET replp2p.replicate_ddl = off, then REASSIGN OWNED to keep the objects, and then "
			   "DROP OWNED for the privileges. The role is then dropped automatically.";
	if (error->sqlerrcode == ERRCODE_INSUFFICIENT_PRIVILEGE)
		return "Grant the missing privilege on this node, with replp2p.replicate_ddl set to "
			   "\"off\". The command is then run automatically.";
	return "Remove the cause on this node, or run the command here in another way, with "
		   "replp2p.replicate_ddl set to \"off\". Replication then continues automatically.";
}

const char *
rp_pending_hint_with_cause(const ErrorData *error)
{
	const char *hint = rp_hindrance_find(error).hint;

	return hint != NULL ? hint : rp_pending_hint(error);
}

void
rp_pending_yield(int slot)
{
	Assert(rp_worker_is(RP_WORKER_APPLY));
	for (int i = 0; i < PROCESSES; i++)
	{
		pid_t pid;

		if (processes[i] == NULL || GetBackgroundWorkerPid(processes[i], &pid) != BGWH_STARTED ||
			rp_old_holders_exclude(RP_TASK_APPLY, slot, pid))
			continue;
		TerminateBackgroundWorker(processes[i]);
		start_us = rp_monotonic_us() + YIELD_MS * INT64CONST(1000);
	}
}

int64
rp_pending_upkeep(RpNode *node)
{
	static int64 next_us = 0;
	int64 began_us;
	int64 took_us;

	Assert(rp_worker_is(RP_WORKER_APPLY) && !IsTransactionOrTransactionBlock());
	if (!any)
		return 0;
	if (rp_monotonic_us() < next_us)
		return next_us;
	began_us = rp_monotonic_us();
	retry_all(node, began_us + RETRY_TIME_MS * INT64CONST(1000));
	took_us = rp_monotonic_us() - began_us;
	any = processes_start(node);
	next_us = rp_monotonic_us() + Max(LOOK_INTERVAL_MS * INT64CONST(1000), REST_FACTOR * took_us);
	return any ? next_us : 0;
}

/* Retry the commands that have failed and are due, in their order, until a monotonic time. */
static void
retry_all(RpNode *node, int64 until_us)
{
	MemoryContext caller = CurrentMemoryContext;
	RpSchemaLine line;
	bool found;

	do
	{
		StartTransactionCommand();
		rp_passed_forget();
		found = next_find(false, 0, &line);
		if (found)
			rp_passed_note(node);
		CommitTransactionCommand();
		MemoryContextSwitchTo(caller);
		if (found)
			retry(node, &line);
		MemoryContextSwitchTo(caller);
	} while (found && rp_monotonic_us() < until_us);
}

/* A command that has failed, and runs again. */
typedef struct Retry
{
	RpNode *node;
	RpSchemaLine line;
} Retry;

/* Callback of rp_schema_line_complete(): run it, unless a later one overrules it. */
static void
retry_run(void *arg)
{
	Retry *again = arg;
	RpOverlap overlap;
	RpTouched touched;

	if (!rp_generations_prune(&again->line))
		return;
	overlap = rp_passed_find(again->node, &again->line);
	if (overlap.overruled)
		return;
	if (again->line.is_raise)
	{
		rp_raise_apply(&again->line);
		return;
	}
	rp_generations_check(&again->line);
	rp_schema_line_run(&again->line, &touched);
	rp_failed_objects_check(&again->line, &touched);
	rp_overlap_resolve(&again->line, &overlap);
}

/* Retry a failed command, in a transaction of its own. */
static void
retry(RpNode *node, const RpSchemaLine *failed)
{
	MemoryContext caller = CurrentMemoryContext;
	ErrorData *error;

	LockTimeout = RETRY_PATIENCE_MS; /* also where only definitions are read */
	SetCurrentStatementStartTimestamp();
	PG_TRY();
	{
		Retry again = {node, *failed};

		StartTransactionCommand();
		rp_old_holders_await(RP_TASK_COMMAND, (uint32) failed->position);
		PushActiveSnapshot(GetTransactionSnapshot());
		rp_schema_line_load(&again.line);
		pgstat_report_activity(STATE_RUNNING, again.line.command); /* for health() */
		rp_schema_line_complete(&again.line, retry_run, &again);
		rp_pending_done(&again.line);
		if (OidIsValid(again.line.to_build))
			rp_pending_add(&again.line, RP_PENDING_WAITING, false, NULL, NULL);
		else /* the version index may have forgotten its stamp */
			(void) rp_passed_add(&again.line);
		PopActiveSnapshot();
		CommitTransactionCommand();
	}
	PG_CATCH();
	{
		MemoryContextSwitchTo(caller);
		error = CopyErrorData();
		if (error->elevel >= FATAL || ProcDiePending)
			PG_RE_THROW();
		FlushErrorState();
		AbortOutOfAnyTransaction();
		MemoryContextSwitchTo(caller);
		StartTransactionCommand();
		(void) rp_old_holders_note(RP_TASK_COMMAND, (uint32) failed->position, error);
		rp_pending_failed(failed, RP_PENDING_FAILED, error);
		if (is_held_role(error)) /* its first attempt may have failed for another reason */
		{
			RpSchemaLine drop = *failed;

			rp_schema_line_load(&drop);
			rp_schema_line_revoke_logins(&drop);
		}
		CommitTransactionCommand();
	}
	PG_END_TRY();
	pgstat_report_activity(STATE_IDLE, "");
	LockTimeout = 0;
}

/* Exit callback: terminate the processes that run waiting commands. */
static void
processes_end(int code, Datum arg)
{
	(void) code;
	(void) arg;
	for (int i = 0; i < PROCESSES; i++)
	{
		if (processes[i] != NULL)
			TerminateBackgroundWorker(processes[i]);
	}
}

/*
 * Start a process for waiting commands, unless there are none or a running process will take them
 * soon. Return whether anything is set aside.
 */
static bool
processes_start(RpNode *node)
{
	static bool registered = false;
	BackgroundWorkerHandle **free_one;
	RpCatalog catalog;
	int running;
	int64 waiting;
	int64 stuck;
	int64 all;

	StartTransactionCommand();
	rp_catalog_open(&catalog);
	(void) rp_catalog_run(
		"SELECT count(DISTINCT coalesce(s.built_on::bigint, -s.position))"
		"  FILTER (WHERE s.state IN ('waiting', 'running') AND replp2p._is_due(s.next_attempt)),"
		" count(*) FILTER (WHERE s.state = 'running' AND s.since < clock_timestamp() - " PATIENCE
		"),"
		" count(*) FROM replp2p.schema_states s WHERE s.state <> 'ignored'",
		SPI_OK_SELECT, NULL, 0);
	waiting = DatumGetInt64(rp_column(0, 1));
	stuck = DatumGetInt64(rp_column(0, 2));
	all = DatumGetInt64(rp_column(0, 3));
	rp_catalog_close(&catalog);
	CommitTransactionCommand();
	free_one = process_free(&running);
	if (free_one == NULL || waiting <= running || running > stuck || rp_monotonic_us() < start_us)
		return all > 0;
	if (!registered)
		before_shmem_exit(processes_end, (Datum) 0);
	registered = true;
	if (!rp_worker_start(node->dboid, "schema", "rp_later_main", 0, free_one))
		*free_one = NULL; /* no free slot: retried */
	return true;
}

/*
 * Forget the processes that have exited, and count the rest. Return a free entry of the array, or
 * NULL.
 */
static BackgroundWorkerHandle **
process_free(int *running)
{
	BackgroundWorkerHandle **found = NULL;
	pid_t pid;

	*running = 0;
	for (int i = 0; i < PROCESSES; i++)
	{
		if (processes[i] != NULL && GetBackgroundWorkerPid(processes[i], &pid) == BGWH_STOPPED)
		{
			pfree(processes[i]);
			processes[i] = NULL;
		}
		if (processes[i] == NULL)
			found = &processes[i];
		else
			(*running)++;
	}
	return found;
}
