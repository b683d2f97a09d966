/*
 * pending.c
 *	  The work that commands of other nodes leave to processes of their own: replp2p.schema_states.
 *
 * Apply enters an index or a materialized view into the catalog at its place in the order. Filling
 * it can take hours, and no row depends on that. So the command is listed here, and a schema worker
 * does the rest (later.c):
 *
 *	  waiting ---taken---> running --done--> not listed
 *		 ^					  |
 *		 +------failed--------+		 the delay grows with each failure, up to a minute
 *
 * One worker takes the commands in their order. If one takes very long, another worker takes the
 * rest. The commands for one table or view always run one at a time.
 *
 * The table also lists the commands that a node has ignored because of its settings, and those that
 * skip_failed() has ended.
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/pg_type.h"
#include "miscadmin.h"
#include "postmaster/bgworker.h"
#include "storage/lock.h"
#include "utils/builtins.h"
#include "utils/memutils.h"

#include "node/names.h"
#include "node/workers/worker.h"
#include "query/old_blockers.h"
#include "schema/run/adapt.h"
#include "schema/run/failure_cause.h"
#include "schema/run/later.h"
#include "schema/run/pending.h"
#include "server/callbacks.h"
#include "support/error_text.h"
#include "support/monotonic.h"

#define LOOK_INTERVAL_MS 1000
/* How long the process for waiting commands leaves its locks to others. */
#define YIELD_MS 5000
/* Limit of the processes for waiting commands. */
#define PROCESSES 3
/* A process that has been running one command for so long no longer delays the other commands. */
#define RUNNING_TIMEOUT "interval '10 s'"

static bool any = true; /* something may be listed; true until the table was read */
static BackgroundWorkerHandle *processes[PROCESSES]; /* that run waiting commands */
static int64 start_us = 0;                           /* when they may start again, monotonic */

static bool next_find(int skip, RpSchemaEntry *entry);
static LOCKTAG entry_tag(const RpSchemaEntry *entry);
static bool processes_start(RpNode *node);
static BackgroundWorkerHandle **process_free(int *running);

static void
row_add(const RpSchemaEntry *entry, const char *state)
{
	RpArg args[] = {RP_SCHEMA_ENTRY_ARGS(entry), rp_arg_text(state), rp_arg_oid(entry->to_build)};

	(void) rp_catalog_execute(
		"INSERT INTO replp2p.schema_states (author_id, author_epoch, xid, number, state, to_build,"
		" built_on) VALUES ($1, $2, $3, $4, $5, nullif($6, 0::oid),"
		"  (SELECT indrelid FROM pg_index WHERE indexrelid = $6))",
		SPI_OK_INSERT, args, lengthof(args));
}

void
rp_pending_add(const RpSchemaEntry *entry)
{
	row_add(entry, "waiting");
	any = true;
}

void
rp_pending_ignore(const RpSchemaEntry *entry)
{
	row_add(entry, "ignored");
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
 * Without the replacing, a node that was down for a day would repeat each periodic REFRESH of that
 * day, and lock the view meanwhile.
 */
void
rp_pending_refresh(const RpSchemaEntry *entry)
{
	RpArg args[] = {rp_arg_oid(entry->to_build)};
	ListCell *cell;

	foreach(cell, rp_schema_entries_find("SELECT author_id, author_epoch, xid, number"
										 " FROM replp2p.schema_states"
										 " WHERE state = 'waiting' AND to_build = $1 FOR UPDATE",
										 args, lengthof(args)))
	{
		RpSchemaEntry *earlier = lfirst(cell);

		rp_schema_entry_load(earlier);
		if (refresh_replaces(entry->raw->stmt, earlier->raw->stmt))
			rp_pending_done(earlier);
	}
	rp_pending_add(entry);
}

/* Find the next command that is due, after `skip` candidates. */
static bool
next_find(int skip, RpSchemaEntry *entry)
{
	RpCatalog catalog;
	RpArg args[] = {rp_arg_int4(skip)};
	bool found;

	memset(entry, 0, sizeof(*entry));
	rp_catalog_open(&catalog);
	found = rp_catalog_run("SELECT * FROM replp2p._next_command($1)", SPI_OK_SELECT, args,
						   lengthof(args)) > 0;
	if (found)
	{
		rp_schema_entry_identify(entry, 0);
		entry->position = DatumGetInt64(rp_column(0, 5));
		entry->to_build = DatumGetObjectId(rp_column(0, 6));
		entry->built_on = DatumGetObjectId(rp_column(0, 7));
	}
	rp_catalog_close(&catalog);
	return found;
}

/*
 * Return a lock that stands for the command. The process holds it across all transactions of the
 * command. All commands for a relation have the same one: a build waits for the snapshot of
 * another command, which would wait for the lock of the build.
 */
static LOCKTAG
entry_tag(const RpSchemaEntry *entry)
{
	LOCKTAG tag;

	SET_LOCKTAG_OBJECT(tag, MyDatabaseId, rp_catalog_table("schema_states"),
					   OidIsValid(entry->built_on) ? entry->built_on : entry->to_build, 0);
	return tag;
}

bool
rp_pending_take(RpSchemaEntry *entry)
{
	Assert(!rp_worker_is(RP_WORKER_APPLY) && IsTransactionState());
	for (int skip = 0; next_find(skip, entry); skip++)
	{
		LOCKTAG tag = entry_tag(entry);
		RpArg args[] = {RP_SCHEMA_ENTRY_ARGS(entry)};

		if (LockAcquire(&tag, ExclusiveLock, true, true) == LOCKACQUIRE_NOT_AVAIL)
			continue;
		/* another process may have finished it since */
		if (rp_catalog_execute(
				"UPDATE replp2p.schema_states SET state = 'running', pid = pg_backend_pid(),"
				" since = clock_timestamp()" RP_SCHEMA_ENTRY_WHERE " AND state <> 'ignored'",
				SPI_OK_UPDATE, args, lengthof(args)) > 0)
			return true;
		rp_pending_release(entry);
	}
	return false;
}

bool
rp_pending_keep(const RpSchemaEntry *entry)
{
	LOCKTAG tag = entry_tag(entry);

	return LockAcquire(&tag, ExclusiveLock, true, true) != LOCKACQUIRE_NOT_AVAIL;
}

void
rp_pending_release(const RpSchemaEntry *entry)
{
	LOCKTAG tag = entry_tag(entry);

	(void) LockRelease(&tag, ExclusiveLock, true);
}

void
rp_pending_done(const RpSchemaEntry *entry)
{
	RpCatalog catalog;

	rp_catalog_open(&catalog);
	{
		RpArg args[] = {RP_SCHEMA_ENTRY_ARGS(entry)};

		(void) rp_catalog_run("DELETE FROM replp2p.schema_states" RP_SCHEMA_ENTRY_WHERE,
							  SPI_OK_DELETE, args, lengthof(args));
	}
	rp_catalog_close(&catalog);
}

/* Return the message of an error. That of a violated constraint includes the row. */
static const char *
error_text(const ErrorData *error)
{
	return error->detail != NULL &&
				   ERRCODE_TO_CATEGORY(error->sqlerrcode) == ERRCODE_INTEGRITY_CONSTRAINT_VIOLATION
			   ? psprintf("%s: %s", error->message, error->detail)
			   : error->message;
}

void
rp_pending_failed(const RpSchemaEntry *entry, const ErrorData *error)
{
	const char *cause = rp_failure_cause_find(error).hint;
	RpArg args[] = {RP_SCHEMA_ENTRY_ARGS(entry), rp_arg_text(error_text(error)),
					rp_arg_text(cause != NULL ? cause : rp_command_hint(error)),
					rp_arg_bool(rp_error_quotes_rows(error->sqlerrcode))};

	(void) rp_catalog_execute(
		"UPDATE replp2p.schema_states SET state = 'waiting', error_message = $5, error_hint = $6,"
		" error_quotes_rows = $7, attempts = attempts + 1, next_attempt = clock_timestamp()"
		"  + least(interval '1 s' * 2 ^ least(attempts, 6), '1 min')" RP_SCHEMA_ENTRY_WHERE
		" AND state <> 'ignored'",
		SPI_OK_UPDATE, args, lengthof(args));
}

void
rp_pending_blocked(const RpSchemaEntry *entry, const ErrorData *error)
{
	RpArg args[] = {RP_SCHEMA_ENTRY_ARGS(entry), rp_arg_text(error->message),
					rp_arg_text(rp_command_hint(error))};

	(void)
		rp_catalog_execute("UPDATE replp2p.schema_states SET error_message = $5, error_hint = $6,"
						   " error_quotes_rows = false" RP_SCHEMA_ENTRY_WHERE,
						   SPI_OK_UPDATE, args, lengthof(args));
}

void
rp_pending_yield(int slot)
{
	Assert(rp_worker_is(RP_WORKER_APPLY));
	for (int i = 0; i < PROCESSES; i++)
	{
		pid_t pid;

		if (processes[i] == NULL || GetBackgroundWorkerPid(processes[i], &pid) != BGWH_STARTED ||
			rp_old_blockers_exclude(RP_TASK_APPLY, slot, pid))
			continue;
		TerminateBackgroundWorker(processes[i]);
		start_us = rp_monotonic_us() + YIELD_MS * INT64CONST(1000);
	}
}

void
rp_pending_resume(void)
{
	start_us = 0;
}

int64
rp_pending_upkeep(RpNode *node)
{
	static int64 next_us = 0;

	Assert(rp_worker_is(RP_WORKER_APPLY) && !IsTransactionOrTransactionBlock());
	if (!any)
		return 0;
	if (rp_monotonic_us() < next_us)
		return next_us;
	any = processes_start(node);
	next_us = rp_monotonic_us() + LOOK_INTERVAL_MS * INT64CONST(1000);
	return any ? next_us : 0;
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
 * soon. Return whether any work is left.
 */
static bool
processes_start(RpNode *node)
{
	BackgroundWorkerHandle **free_one;
	RpCatalog catalog;
	int running;
	int64 waiting;
	int64 stuck;
	int64 all;

	StartTransactionCommand();
	rp_catalog_open(&catalog);
	(void) rp_catalog_run(
		"SELECT count(DISTINCT coalesce(s.built_on, s.to_build::oid))"
		"  FILTER (WHERE s.state IN ('waiting', 'running') AND replp2p._is_due(s.next_attempt)),"
		" count(*) FILTER (WHERE s.state = 'running' AND s.since < clock_timestamp() "
		"- " RUNNING_TIMEOUT "),"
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
	rp_before_exit(processes_end, (Datum) 0);
	if (!rp_worker_start(node->dboid, "schema", "rp_later_main", 0, free_one))
		*free_one = NULL; /* no free worker slot: retried */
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
