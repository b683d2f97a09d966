/*
 * receive.c
 *	  Applies the schema changes of other nodes.
 *
 * A schema change is a row of replp2p.schema_log in order with the other changes of its
 * transaction. Apply stores the row, and this file runs its command in the same local transaction.
 * So the command, the rows around it and the replication progress commit together, and each command
 * runs exactly once, even across a crash. Apply never combines this transaction with others in one
 * local commit.
 *
 *	  it names a former role					 generations.c
 *	  another command concerns the same object	 overlap.c
 *	  it takes long								 it is noted for a process of its own (later.c)
 *	  it succeeds								 what it did to tables is recorded (table_changes.c)
 *	  it fails, and its result is here			 it counts as done (definitions.c)
 *	  it fails otherwise						 see below
 *
 * If no row can depend on a failed command, it is set aside, and apply continues (pending.c). A
 * command is not set aside merely because it could not get a lock, since the following commands may
 * rely on it. The same holds if temporary objects prevent it (hindrances.c). Only DROP ROLE is set
 * aside then, and its roles lose their logins.
 *
 * Any other failure aborts the whole local transaction. The error is remembered for the next
 * attempt, which follows soon. If older rows violate the command's constraints, that attempt
 * relaxes the constraints (relax.c), displaces rows (duplicates.c), or moves rows to another
 * partition (partitions.c). That is not done for rows of unlogged tables. Otherwise the
 * changes of the origin wait until the command succeeds. The view failed_changes shows the command,
 * and skip_failed() skips it.
 *
 * Called by apply/change.c and apply/apply.c.
 */
#include "postgres.h"

#include "access/xact.h"
#include "miscadmin.h"
#include "pgstat.h"
#include "utils/backend_status.h"
#include "utils/memutils.h"
#include "utils/timestamp.h"

#include "membership/adopted_roles.h"
#include "node/blockers.h"
#include "node/progress.h"
#include "node/worker.h"
#include "rights/owner.h"
#include "schema/duplicates.h"
#include "schema/generations.h"
#include "schema/hindrances.h"
#include "schema/line.h"
#include "schema/overlap.h"
#include "schema/partitions.h"
#include "schema/pending.h"
#include "schema/proofs.h"
#include "schema/raise_apply.h"
#include "schema/receive.h"
#include "schema/relax.h"
#include "schema/rewrite.h"
#include "schema/roles.h"
#include "schema/schema_renames.h"
#include "schema/stale_names.h"
#include "schema/table_changes.h"
#include "schema/touched.h"
#include "schema/twins.h"
#include "schema/unseen_rows.h"
#include "support/attempt.h"
#include "support/crashpoint.h"
#include "support/error_text.h"
#include "support/settings.h"
#include "tables/placement_label.h"
#include "wal/barrier.h"

/*
 * Number of failures before a command is set aside, since the cause may be transient. This does not
 * apply if the error shows that the command will fail again.
 */
#define ATTEMPTS 3

/* How to make a command succeed that older rows do not allow. */
typedef enum Remedy
{
	NO_REMEDY = 0,
	RELAX,    /* let its constraints hold for new rows only (relax.c) */
	DISPLACE, /* displace rows that conflict (duplicates.c) */
	MOVE      /* move rows to another partition (partitions.c) */
} Remedy;

/* A command that has failed in the last attempt of its transaction. */
typedef struct Failed
{
	int32 number; /* of the command in its transaction */
	ErrorData *error;
	Remedy remedy; /* for the next attempt */
	bool is_lock;  /* it could not get a lock */
	int attempts;
	TimestampTz hindered_since; /* by temporary objects, or 0 */
} Failed;

/* One attempt to run a command. */
typedef struct Attempt
{
	RpApplyTransaction *txn;
	RpSchemaLine *line;
	Remedy remedy;
} Attempt;

/* The failed commands of the transaction that apply is retrying. In TopMemoryContext. */
static struct
{
	uint16 slot;
	uint64 seq;
	List *commands;
	Failed *aborting; /* the one whose error has aborted the transaction, or NULL */
} last;

static Failed *failed_find(const RpApplyTransaction *txn, int32 number);
static bool has_failed_enough(const Failed *failed);
static void failed_note(const RpApplyTransaction *txn, const RpSchemaLine *line);
static void hint_add(void);
static Remedy remedy_for(const Failed *failed, const RpSchemaLine *line, int sqlerrcode);
static bool loose_try(RpApplyTransaction *txn, RpSchemaLine *line);
static void set_aside(const RpApplyTransaction *txn, const RpSchemaLine *line);
static void failed_store(const RpSchemaLine *line, const ErrorData *error);
static void command_try(RpApplyTransaction *txn, RpSchemaLine *line, Remedy remedy);
static List *command_apply(RpApplyTransaction *txn, RpSchemaLine *line, Remedy remedy);

/*
 * Return whether a command changes a list of replicas. Every node applies these commands, even if
 * replp2p.apply_ddl is off.
 */
static bool
is_placement(const Node *statement)
{
	const SecLabelStmt *label = (const SecLabelStmt *) statement;

	return IsA(label, SecLabelStmt) && label->provider != NULL &&
		   strcmp(label->provider, RP_LABEL_PROVIDER) == 0;
}

/* Raise the ERROR of a command on which rows depend, and which must follow a pending one. */
static void
wait_report(const RpSchemaLine *line)
{
	const char *cause = rp_blockers_builds_wanted();

	ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
			errmsg("a schema change waits for an earlier one of the same object%s", cause),
			errdetail("The command is: %s", line->command),
			errhint("See replp2p.schema_changes. Replication continues automatically."));
}

void
rp_schema_receive(RpApplyTransaction *txn, TupleTableSlot *row)
{
	RpSchemaLine line;
	Failed *failed;

	Assert(rp_worker_is(RP_WORKER_APPLY) && IsTransactionState());
	Assert(txn->opened == NIL);
	rp_schema_line_read(row, &line);
	line.stamp = txn->slot_version.stamp;
	if (!p2p_origin_equal(&line.author, &txn->version.dot.origin))
		ereport(ERROR, errcode(ERRCODE_DATA_CORRUPTED), errmsg("rejected a schema change"),
				errdetail("Its author is not the node that published it."),
				errhint("Check whether replp2p.schema_log was modified manually on the node that "
						"published the change."));
	if (rp_node_is_relay(txn->node))
		return;
	rp_progress_write_begin(txn->node);
	txn->node->progress->origins[txn->slot_version.slot].applied_schema_seq = txn->version.dot.seq;
	rp_progress_write_end(txn->node);
	rp_generations_note(&line);
	rp_schema_renames_receive(&line);
	if (rp_roles_concern_server(line.raw->stmt) && !rp_roles_are_our_task(txn->node, &line.author))
		return;
	if ((!rp_apply_ddl && !is_placement(line.raw->stmt)) ||
		(!rp_replicate_roles && !line.on_request && rp_command_is_about_roles(line.raw->stmt)))
	{
		rp_pending_add(&line, RP_PENDING_IGNORED, false, NULL, NULL);
		return;
	}
	if (!rp_generations_prune(&line))
		return;
	if (rp_command_drops(line.raw->stmt))
		rp_pending_drop(&line);
	/* DROP OWNED revokes only what its author may revoke */
	if (IsA(line.raw->stmt, DropOwnedStmt) && line.circumstances.power == RP_POWER_SUPERUSER)
		rp_pending_drop_owned(&line);
	rp_overlap_leave_out(txn, &line);

	failed = failed_find(txn, line.number);
	if (line.kind == RP_COMMAND_LATER)
	{
		rp_pending_refresh(&line);
		rp_pending_add(&line, RP_PENDING_WAITING, false, NULL, NULL);
	}
	else if (rp_pending_overlaps(&line))
	{
		if (line.kind != RP_COMMAND_LOOSE)
			wait_report(&line);
		/*
		 * REVOKE must take effect although an earlier command fails. It runs again after that one
		 */
		if ((failed == NULL || failed->attempts < ATTEMPTS) &&
			rp_command_may_revoke(line.raw->stmt))
			(void) loose_try(txn, &line);
		rp_pending_add(&line, RP_PENDING_FAILED, false,
					   "an earlier schema change of the same object has not succeeded yet", NULL);
	}
	else if (line.kind == RP_COMMAND_LOOSE && has_failed_enough(failed))
		failed_store(&line, failed->error);
	else
	{
		if (line.kind != RP_COMMAND_LOOSE)
			command_try(txn, &line, failed != NULL ? failed->remedy : NO_REMEDY);
		else if (!loose_try(txn, &line))
			set_aside(txn, &line);
		if (OidIsValid(line.to_build))
			rp_pending_add(&line, RP_PENDING_WAITING, false, NULL, NULL);
	}
	rp_twins_store(&line);
	last.aborting = NULL;
	RP_CRASH_POINT("schema_after_command");
}

bool
rp_schema_failure_explain(ErrorData *error)
{
	MemoryContext caller = CurrentMemoryContext;
	Failed *failed = last.aborting;
	RpHindrance hindrance;
	ListCell *cell;

	last.aborting = NULL;
	if (failed == NULL)
		return false;
	if (failed->is_lock)
		rp_pending_yield(last.slot);
	StartTransactionCommand();
	hindrance = rp_hindrance_find(error);
	if (hindrance.hint != NULL)
		error->hint = MemoryContextStrdup(GetMemoryChunkContext(error), hindrance.hint);
	/* a relaxed constraint would make later commands fail that rely on it */
	if (hindrance.kind == RP_HINDRANCE_ROWS && failed->remedy != MOVE)
		failed->remedy = NO_REMEDY;
	if (hindrance.kind == RP_HINDRANCE_TEMPORARY && failed->hindered_since == 0)
		failed->hindered_since = GetCurrentTimestamp();
	foreach(cell, hindrance.sessions)
		rp_blockers_temporary_wanted(lfirst_int(cell), failed->hindered_since);
	CommitTransactionCommand();
	MemoryContextSwitchTo(caller);
	return hindrance.kind != RP_HINDRANCE_NONE;
}

/* Return what is remembered of a command's last attempt, or NULL. */
static Failed *
failed_find(const RpApplyTransaction *txn, int32 number)
{
	ListCell *cell;

	if (last.slot != txn->slot_version.slot || last.seq != txn->slot_version.seq)
		return NULL;
	foreach(cell, last.commands)
	{
		if (((Failed *) lfirst(cell))->number == number)
			return lfirst(cell);
	}
	return NULL;
}

/* Return whether a command on which no row depends is set aside without a further attempt. */
static bool
has_failed_enough(const Failed *failed)
{
	return failed != NULL && failed->remedy == NO_REMEDY && !failed->is_lock &&
		   failed->attempts >= ATTEMPTS;
}

/*
 * A command may wait for one that its own transaction has set aside. Give each of those another
 * attempt, since nothing else retries them before the transaction has committed.
 */
static void
earlier_commands_retry(void)
{
	ListCell *cell;

	foreach(cell, last.commands)
	{
		Failed *failed = lfirst(cell);

		failed->attempts = Min(failed->attempts, ATTEMPTS - 1);
	}
}

/* Remember the current error of a command for the next attempt. */
static void
failed_note(const RpApplyTransaction *txn, const RpSchemaLine *line)
{
	MemoryContext old = MemoryContextSwitchTo(TopMemoryContext);
	ErrorData *error = CopyErrorData();
	Failed *failed = failed_find(txn, line->number);

	if (last.slot != txn->slot_version.slot || last.seq != txn->slot_version.seq)
		last.commands = NIL;
	last.slot = txn->slot_version.slot;
	last.seq = txn->slot_version.seq;
	if (failed == NULL)
	{
		failed = palloc0_object(Failed);
		failed->number = line->number;
		last.commands = lappend(last.commands, failed);
	}
	if (line->kind == RP_COMMAND_STRICT &&
		error->sqlerrcode == ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE)
		earlier_commands_retry();
	failed->attempts++;
	failed->is_lock = error->sqlerrcode == ERRCODE_LOCK_NOT_AVAILABLE ||
					  error->sqlerrcode == ERRCODE_T_R_DEADLOCK_DETECTED;
	if (!failed->is_lock) /* otherwise the remedy has not been tried yet */
		failed->remedy = remedy_for(failed, line, error->sqlerrcode);
	if (failed->error != NULL)
		FreeErrorData(failed->error);
	failed->error = error;
	last.aborting = failed;
	MemoryContextSwitchTo(old);
}

/* Throw the current error with a hint, unless it has one. */
static void
hint_add(void)
{
	ErrorData *error;

	MemoryContextSwitchTo(TopTransactionContext);
	error = CopyErrorData();
	if (error->hint != NULL || error->elevel != ERROR)
		return;
	FlushErrorState();
	error->hint = pstrdup(rp_pending_hint(error));
	ReThrowError(error);
}

/* Choose what the next attempt does. A remedy that was tried does not help a second time. */
static Remedy
remedy_for(const Failed *failed, const RpSchemaLine *line, int sqlerrcode)
{
	if (failed->remedy != NO_REMEDY)
		return NO_REMEDY;
	if (rp_duplicates_help(line->raw->stmt, sqlerrcode))
		return DISPLACE;
	if (rp_partitions_help(line->raw->stmt, sqlerrcode))
		return MOVE;
	return rp_relax_helps(line->raw->stmt, sqlerrcode) ? RELAX : NO_REMEDY;
}

static void
attempt_run(void *arg)
{
	command_try(((Attempt *) arg)->txn, ((Attempt *) arg)->line, NO_REMEDY);
}

/*
 * Run a command on which no row depends. Return false if it has failed, and must be set aside.
 * ERROR if it must wait for temporary objects.
 */
static bool
loose_try(RpApplyTransaction *txn, RpSchemaLine *line)
{
	Attempt attempt = {txn, line, NO_REMEDY};
	bool succeeded;
	Failed *failed;

	Assert(line->kind == RP_COMMAND_LOOSE);
	succeeded = rp_attempt(attempt_run, &attempt);
	/* this failure has not aborted the transaction; if it is retried, so is the command */
	if ((failed = failed_find(txn, line->number)) != NULL)
		failed->attempts = 0;
	if (!succeeded && !IsA(line->raw->stmt, DropRoleStmt) &&
		rp_hindrance_find(failed->error).kind == RP_HINDRANCE_TEMPORARY)
		ReThrowError(failed->error);
	return succeeded;
}

/* Set aside a command that has just failed. */
static void
set_aside(const RpApplyTransaction *txn, const RpSchemaLine *line)
{
	const ErrorData *error = failed_find(txn, line->number)->error;

	Assert(line->kind == RP_COMMAND_LOOSE);
	ereport(LOG,
			errmsg("a schema change of node \"%s\" has failed, and is retried while others are "
				   "applied: %s",
				   txn->node->members[txn->slot_version.slot].name, rp_pending_message(error)),
			errdetail("The command is: %s", line->command), errhint("%s", rp_pending_hint(error)));
	failed_store(line, error);
}

/* List a command as failed, so that pending.c retries it. */
static void
failed_store(const RpSchemaLine *line, const ErrorData *error)
{
	rp_pending_add(line, RP_PENDING_FAILED, rp_error_quotes_rows(error->sqlerrcode),
				   rp_pending_message(error), rp_pending_hint_with_cause(error));
	rp_schema_line_revoke_logins(line);
}

/* Callback of rp_schema_line_complete(): run a command unless another one overrules it. */
static void
command_place(void *arg)
{
	const Attempt *attempt = arg;
	RpOverlap overlap = rp_overlap_find(attempt->txn, attempt->line);

	if (overlap.overruled)
		return;
	rp_generations_check(attempt->line);
	if (attempt->line->is_raise)
		rp_raise_apply(attempt->line);
	else
	{
		const List *named = command_apply(attempt->txn, attempt->line, attempt->remedy);

		rp_overlap_narrow(attempt->line, named, &overlap);
	}
	rp_overlap_resolve(attempt->line, &overlap);
}

/* Run a command. If it fails, remember that for the next attempt. */
static void
command_try(RpApplyTransaction *txn, RpSchemaLine *line, Remedy remedy)
{
	Attempt attempt = {txn, line, remedy};

	pgstat_report_activity(STATE_RUNNING, line->command); /* for health() */
	PG_TRY();
	{
		rp_schema_line_complete(line, command_place, &attempt);
	}
	PG_CATCH();
	{
		pgstat_report_activity(STATE_IDLE, "");
		if (geterrcode() != RP_CAPTURE_IS_LATE)
		{
			failed_note(txn, line);
			hint_add();
		}
		PG_RE_THROW();
	}
	PG_END_TRY();
	pgstat_report_activity(STATE_IDLE, "");
}

/* Error context callback: name the command. */
static void
command_context(void *arg)
{
	errcontext("schema change \"%s\"", ((const RpSchemaLine *) arg)->command);
}

/* Note that this node owes values for the rows that it has written without these columns. */
static void
values_owe(RpApplyTransaction *txn, const List *columns)
{
	uint64 seen = p2p_vector_get(txn->deps, &txn->node->members[RP_SELF].origin);
	const ListCell *cell;

	foreach(cell, columns)
	{
		const RpColumn *column = lfirst(cell);
		RpArg args[] = {rp_arg_oid(column->relation), rp_arg_int4(column->number),
						rp_arg_int8((int64) seen)};

		(void) rp_catalog_run("INSERT INTO replp2p.owed_values VALUES ($1, $2, $3)", SPI_OK_INSERT,
							  args, lengthof(args));
	}
}

/* The names in ALTER TABLE and ALTER DOMAIN depend on the settings of the command. */
static RpUnseenRows
unseen_rows_find(const RpSchemaLine *line, const List *narrowed)
{
	const Node *statement = line->raw->stmt;
	bool has_names = IsA(statement, AlterTableStmt) || IsA(statement, AlterDomainStmt);
	RpOwner before;
	int level = has_names ? rp_circumstances_begin(&line->circumstances, NULL, &before) : 0;
	RpUnseenRows unseen = rp_unseen_rows_find(statement, narrowed);

	if (has_names)
		rp_circumstances_end(level, &before);
	return unseen;
}

/* Run a command, and check the rows that the server has not. Returns what remains to be checked. */
static RpUnseenRows
command_run_checked(RpSchemaLine *line, RpTouched *touched, List **narrowed)
{
	CommandId before = GetCurrentCommandId(false);
	RpUnseenRows unseen;

	rp_schema_line_run(line, touched);
	*narrowed = rp_narrowed_partitions(touched->inheriting);
	unseen = unseen_rows_find(line, *narrowed);
	rp_unseen_rows_refuse(unseen.by_check);
	rp_proofs_check_bounds(*narrowed);
	if (IsA(line->raw->stmt, AlterTableStmt))
		rp_proofs_check_not_null(touched->relations, before);
	rp_rewrite_refuse_local_rows(touched->unlogged);
	return unseen;
}

/* Run the command, and record what it does to tables. Returns the objects that it names. */
static List *
command_apply(RpApplyTransaction *txn, RpSchemaLine *line, Remedy remedy)
{
	ErrorContextCallback callback = {error_context_stack, command_context, line};
	RpTableCommand done = {line->raw->stmt, rp_circumstances_role(&line->circumstances),
						   line->circumstances.settings, GetCurrentCommandId(false)};
	List *volatile_columns;
	RpTouched touched;
	RpUnseenRows unseen;
	RpTakenRows *taken = NULL;
	List *keys = NIL;
	RpCatalog catalog;

	Assert(line->kind == RP_COMMAND_STRICT || line->kind == RP_COMMAND_LOOSE);
	error_context_stack = &callback;
	if (remedy == DISPLACE)
	{
		rp_duplicates_displace(txn, line);
		/* its other constraints would miss these rows */
		unseen = unseen_rows_find(line, NIL);
		if (IsA(line->raw->stmt, AlterTableStmt) &&
			(unseen.by_check != NIL || unseen.by_value != NIL))
			remedy = RELAX;
	}
	if (remedy == MOVE)
		taken = rp_partition_rows_take(line);
	if (remedy == RELAX)
		keys = rp_relax_command(castNode(AlterTableStmt, line->raw->stmt),
								rp_command_table(line->raw->stmt, &line->circumstances,
												 AccessExclusiveLock));
	unseen = command_run_checked(line, &touched, &done.narrowed);
	if (rp_pending_may_exist())
		rp_failed_objects_check(line, &touched);
	rp_overlap_revoke(txn, line, touched.targets);
	rp_relax_end(line->raw->stmt, &touched);
	if (remedy == RELAX)
		rp_relax_note(&touched, keys);
	if (remedy == MOVE)
		rp_partition_rows_put(txn, taken);
	rp_catalog_open(&catalog);
	done.relations = touched.relations;
	done.schemas = touched.schemas;
	done.began_at = line->circumstances.began_at;
	(void) rp_table_changes_note(txn->node, &done, &txn->slot_version, &line->added_values,
								 &volatile_columns);
	values_owe(txn, volatile_columns);
	rp_catalog_close(&catalog);
	rp_unseen_rows_check(unseen.by_value);
	error_context_stack = callback.previous;
	return touched.targets;
}
