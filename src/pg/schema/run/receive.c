/*
 * receive.c
 *	  Applies the schema changes of other nodes.
 *
 * A schema change arrives as an entry of the schema log: a row of replp2p.schema_log, in order with
 * the other changes of its transaction. Apply stores the row, and this file runs its command in the
 * same local transaction. So the command, the rows around it and the replication progress commit
 * together, and each command runs exactly once, even across a crash. Apply never combines this
 * transaction with others in one local commit.
 *
 *	  the command							what happens
 *	  changes no definition, as REFRESH		unordered.c runs it
 *	  has missed an earlier command			apply stops (seen.c)
 *	  succeeds								its changes of tables are recorded (late_rows/)
 *	  leaves an index or view empty			a schema worker fills that later (pending.c)
 *	  needs an index that is empty			apply waits for the build (needed.c)
 *	  fails, and its result is here			it counts as done (definitions.c)
 *	  fails otherwise						apply stops at its transaction, and retries
 *
 * Suppose that node A runs ALTER TABLE orders ADD CHECK (total > 0), while a client of this node
 * inserts an order with total = 0. The command fails here, and apply rolls its transaction back.
 * failed_note() chooses a remedy by the error. So the next attempt adds the constraint as NOT VALID
 * (relax.c), and succeeds. The other remedies displace rows (duplicates.c), or move rows to another
 * partition (partitions.c). Constraints are not relaxed for the rows of an unlogged table.
 *
 * No later transaction of the origin passes a command that has failed. The view failed_changes
 * shows the command until it succeeds, or until skip_failed() skips it.
 *
 * Called by apply/write/control.c and apply/apply.c.
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/namespace.h"
#include "miscadmin.h"
#include "pgstat.h"
#include "utils/backend_status.h"
#include "utils/memutils.h"
#include "utils/timestamp.h"

#include "node/lifecycle/blockers.h"
#include "node/progress/progress.h"
#include "node/workers/worker.h"
#include "rights/owner.h"
#include "schema/closure/gate.h"
#include "schema/entry.h"
#include "schema/late_rows/duplicates.h"
#include "schema/late_rows/partitions.h"
#include "schema/late_rows/proofs.h"
#include "schema/late_rows/relax.h"
#include "schema/late_rows/relaxed.h"
#include "schema/late_rows/rewrite.h"
#include "schema/late_rows/table_changes.h"
#include "schema/late_rows/unseen_rows.h"
#include "schema/roles/identities.h"
#include "schema/roles/roles.h"
#include "schema/run/adapt.h"
#include "schema/run/failure_cause.h"
#include "schema/run/needed.h"
#include "schema/run/pending.h"
#include "schema/run/receive.h"
#include "schema/run/reloaded.h"
#include "schema/run/run.h"
#include "schema/run/seen.h"
#include "schema/run/shared_roles.h"
#include "schema/run/unordered.h"
#include "schema/touched.h"
#include "support/crashpoint.h"
#include "support/own_lock.h"
#include "support/settings.h"
#include "tables/tables.h"
#include "wal/barrier.h"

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
	int32 number;                /* of the command in its transaction */
	Remedy remedy;               /* for the next attempt */
	bool is_lock;                /* it could not get a lock */
	TimestampTz prevented_since; /* by temporary objects, or 0 */
} Failed;

/* One attempt to run a command. */
typedef struct Attempt
{
	RpApplyTransaction *txn;
	RpSchemaEntry *entry;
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

static void ordered_apply(RpApplyTransaction *txn, RpSchemaEntry *entry);
static void list_apply(RpApplyTransaction *txn, RpSchemaEntry *entry);
static Failed *failed_find(const RpApplyTransaction *txn, int32 number);
static void failed_note(const RpApplyTransaction *txn, const RpSchemaEntry *entry);
static void hint_add(void);
static Remedy remedy_for(const Failed *failed, const RpSchemaEntry *entry, int sqlerrcode);
static void command_try(RpApplyTransaction *txn, RpSchemaEntry *entry, Remedy remedy);
static void command_apply(RpApplyTransaction *txn, RpSchemaEntry *entry, Remedy remedy);

void
rp_schema_receive(RpApplyTransaction *txn, TupleTableSlot *row)
{
	RpSchemaEntry entry;

	Assert(rp_worker_is(RP_WORKER_APPLY) && IsTransactionState());
	Assert(txn->opened == NIL);
	rp_schema_entry_read(row, &entry);
	if (!p2p_origin_equal(&entry.author, &txn->version.dot.origin))
		ereport(ERROR, errcode(ERRCODE_DATA_CORRUPTED), errmsg("rejected a schema change"),
				errdetail("Its author is not the node that published it."),
				errhint("Check whether replp2p.schema_log was modified manually on the node that "
						"published the change."));
	/* a relay does not have the users' tables */
	if (rp_node_is_relay(txn->node))
		return;
	rp_progress_write_begin(txn->node);
	txn->node->progress->origins[txn->slot_version.slot].applied_schema_seq = txn->version.dot.seq;
	rp_progress_write_end(txn->node);
	if (entry.kind == RP_COMMAND_ORDERED)
		ordered_apply(txn, &entry);
	else if (entry.kind == RP_COMMAND_LIST)
		list_apply(txn, &entry);
	else if (rp_apply_ddl)
		rp_unordered_apply(txn, &entry);
	else
		rp_pending_ignore(&entry);
	RP_CRASH_POINT("schema_after_command");
}

/* Run a schema change, unless the settings of this node exclude it. */
static void
ordered_apply(RpApplyTransaction *txn, RpSchemaEntry *entry)
{
	Node *statement = entry->raw->stmt;
	const Failed *failed = failed_find(txn, entry->number);

	if (!rp_apply_ddl || (!entry->on_request && rp_roles_are_switched_off(statement)))
	{
		rp_pending_ignore(entry);
		return;
	}
	/* a client can be in a forced turn, and its commit would count as having seen this command */
	rp_own_lock(RP_LOCK_SCHEMA, RP_EXCLUSIVE);
	rp_commands_seen_required(txn, entry);
	/* the nodes of one server share their roles, so only one of them runs the command */
	if (rp_roles_concern_server(statement) && !rp_shared_roles_take(txn, entry))
		return;
	command_try(txn, entry, failed != NULL ? failed->remedy : NO_REMEDY);
	if (OidIsValid(entry->to_build))
		rp_pending_add(entry);
}

/*
 * Set a list of replicas. A failure is noted as that of a schema change, so that an index build
 * which holds the table's lock is interrupted.
 */
static void
list_apply(RpApplyTransaction *txn, RpSchemaEntry *entry)
{
	rp_commands_seen_required(txn, entry);
	PG_TRY();
	{
		rp_unordered_apply(txn, entry);
	}
	PG_CATCH();
	{
		failed_note(txn, entry);
		PG_RE_THROW();
	}
	PG_END_TRY();
}

bool
rp_schema_failure_handle(ErrorData *error)
{
	MemoryContext caller = CurrentMemoryContext;
	Failed *failed = last.aborting;
	RpFailureCause cause;
	ListCell *cell;

	last.aborting = NULL;
	/* the command waits for an index, so builds that were interrupted must go on */
	if (rp_needed_take_failure())
	{
		rp_pending_resume();
		return true;
	}
	/* the error was not that of a command */
	if (failed == NULL)
		return false;
	/* a schema worker may hold the lock for a long build */
	if (failed->is_lock)
		rp_pending_yield(last.slot);
	StartTransactionCommand();
	cause = rp_failure_cause_find(error);
	if (cause.hint != NULL)
		error->hint = MemoryContextStrdup(GetMemoryChunkContext(error), cause.hint);
	/* for unlogged rows, relax nothing: later commands that rely on the constraint would fail */
	if (cause.kind == RP_CAUSE_ROWS && failed->remedy != MOVE)
		failed->remedy = NO_REMEDY;
	if (cause.kind == RP_CAUSE_TEMPORARY && failed->prevented_since == 0)
		failed->prevented_since = GetCurrentTimestamp();
	foreach(cell, cause.sessions)
		rp_blockers_temporary_wanted(lfirst_int(cell), failed->prevented_since);
	CommitTransactionCommand();
	MemoryContextSwitchTo(caller);
	return cause.kind != RP_CAUSE_NONE;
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

/* Remember the current error of a command for the next attempt. */
static void
failed_note(const RpApplyTransaction *txn, const RpSchemaEntry *entry)
{
	MemoryContext old = MemoryContextSwitchTo(TopMemoryContext);
	int sqlerrcode = geterrcode();
	Failed *failed = failed_find(txn, entry->number);

	/* only the failures of one transaction are kept */
	if (last.slot != txn->slot_version.slot || last.seq != txn->slot_version.seq)
	{
		list_free_deep(last.commands);
		last.commands = NIL;
	}
	last.slot = txn->slot_version.slot;
	last.seq = txn->slot_version.seq;
	if (failed == NULL)
	{
		failed = palloc0_object(Failed);
		failed->number = entry->number;
		last.commands = lappend(last.commands, failed);
	}
	failed->is_lock =
		sqlerrcode == ERRCODE_LOCK_NOT_AVAILABLE || sqlerrcode == ERRCODE_T_R_DEADLOCK_DETECTED;
	if (!failed->is_lock) /* after a lock timeout, the remedy has yet to be tried */
		failed->remedy = remedy_for(failed, entry, sqlerrcode);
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
	error->hint = pstrdup(rp_command_hint(error));
	ReThrowError(error);
}

/* Choose what the next attempt does. A remedy that was tried does not help a second time. */
static Remedy
remedy_for(const Failed *failed, const RpSchemaEntry *entry, int sqlerrcode)
{
	if (failed->remedy != NO_REMEDY)
		return NO_REMEDY;
	if (rp_duplicates_help(entry->raw->stmt, sqlerrcode))
		return DISPLACE;
	if (rp_partitions_help(entry->raw->stmt, sqlerrcode))
		return MOVE;
	return rp_relax_helps(entry->raw->stmt, sqlerrcode) ? RELAX : NO_REMEDY;
}

/* Check the roles of a command, and run it. Callback of rp_schema_entry_ensure_done(). */
static void
attempt_run(void *arg)
{
	const Attempt *attempt = arg;
	const List *unbuilt = rp_unbuilt_indexes();

	rp_identities_require(attempt->entry);
	PG_TRY();
	{
		command_apply(attempt->txn, attempt->entry, attempt->remedy);
		rp_needed_check(unbuilt);
	}
	PG_CATCH();
	{
		rp_needed_note(attempt->entry, unbuilt);
		PG_RE_THROW();
	}
	PG_END_TRY();
}

/* Run a command. If it fails, remember the error for the next attempt. */
static void
command_try(RpApplyTransaction *txn, RpSchemaEntry *entry, Remedy remedy)
{
	Attempt attempt = {txn, entry, remedy};

	rp_needed_built_required(entry);
	pgstat_report_activity(STATE_RUNNING, entry->command); /* for health() */
	PG_TRY();
	{
		rp_schema_entry_ensure_done(entry, attempt_run, &attempt);
	}
	PG_CATCH();
	{
		pgstat_report_activity(STATE_RUNNING, "");
		/* a timeout in a wait for capture says nothing about the command */
		if (geterrcode() != RP_CAPTURE_IS_LATE)
		{
			failed_note(txn, entry);
			hint_add();
		}
		PG_RE_THROW();
	}
	PG_END_TRY();
	pgstat_report_activity(STATE_RUNNING, "");
}

/* Error context callback: name the command. */
static void
command_context(void *arg)
{
	errcontext("schema change \"%s\"", ((const RpSchemaEntry *) arg)->command);
}

/* Note that this node owes values for the rows that it has written without these columns. */
static void
owed_values_note(RpApplyTransaction *txn, const List *columns)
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

/*
 * Find the tables whose displaced rows a command constrains. The names in ALTER TABLE and ALTER
 * DOMAIN depend on the execution context of the command.
 */
static RpUnseenRows
unseen_rows_find(const RpSchemaEntry *entry, const List *narrowed)
{
	const Node *statement = entry->raw->stmt;
	bool has_names = IsA(statement, AlterTableStmt) || IsA(statement, AlterDomainStmt);
	RpOwner before;
	int level = has_names ? rp_exec_context_begin(&entry->context, NULL, &before) : 0;
	RpUnseenRows unseen = rp_unseen_rows_find(statement, narrowed);

	if (has_names)
		rp_exec_context_end(level, &before);
	return unseen;
}

/*
 * Run a command, and check its constraints for the rows that the server does not check, such as
 * displaced rows. Returns the tables that remain to be checked.
 */
static RpUnseenRows
command_run_checked(RpSchemaEntry *entry, RpTouched *touched, List **narrowed)
{
	CommandId before = GetCurrentCommandId(false);
	RpUnseenRows unseen;

	rp_schema_entry_run(entry, touched);
	*narrowed = rp_narrowed_partitions(touched->inheriting);
	unseen = unseen_rows_find(entry, *narrowed);
	rp_unseen_rows_check_conditions(entry->raw->stmt, unseen.by_check);
	rp_proofs_check_bounds(*narrowed);
	if (IsA(entry->raw->stmt, AlterTableStmt))
		rp_proofs_check_not_null(touched->relations, before);
	rp_rewrite_refuse_local_rows(touched->unlogged);
	return unseen;
}

/* Prepare an ALTER TABLE for rows that it does not allow. Returns as rp_relax_command() does. */
static List *
command_relax(RpApplyTransaction *txn, RpSchemaEntry *entry, Oid *table)
{
	AlterTableStmt *statement = castNode(AlterTableStmt, entry->raw->stmt);
	const AlterTableCmd *first = linitial(statement->cmds);

	*table = rp_command_table(entry->raw->stmt, &entry->context, AccessExclusiveLock);
	if (first->subtype == AT_DetachPartition)
	{
		RpOwner before;
		int level = rp_exec_context_begin(&entry->context, NULL, &before);
		Oid partition = RangeVarGetRelid(castNode(PartitionCmd, first->def)->name, NoLock, false);

		rp_exec_context_end(level, &before);
		rp_detached_children_displace(txn, *table, partition);
	}
	return rp_relax_command(statement, *table);
}

/*
 * Run the command with a remedy, and record its changes of tables, by which late rows are
 * converted.
 */
static void
command_apply(RpApplyTransaction *txn, RpSchemaEntry *entry, Remedy remedy)
{
	ErrorContextCallback callback = {error_context_stack, command_context, entry};
	RpTableCommand done = {entry->raw->stmt, rp_exec_context_role(&entry->context),
						   entry->context.settings, GetCurrentCommandId(false)};
	List *volatile_columns;
	RpTouched touched;
	RpUnseenRows unseen;
	RpTakenRows *taken = NULL;
	List *keys = NIL;
	Oid relaxed = InvalidOid;
	RpCatalog catalog;

	error_context_stack = &callback;
	rp_closure_gate_overtake_for(txn->node, txn->slot_version.slot);
	entry->emptied = rp_reloaded_tables(entry);
	done.reloaded = rp_tables_named(entry->reloaded);
	if (remedy == DISPLACE)
	{
		rp_duplicates_displace(txn, entry);
		/* the other constraints of the command cannot be validated for the displaced rows */
		unseen = unseen_rows_find(entry, NIL);
		if (IsA(entry->raw->stmt, AlterTableStmt) &&
			(unseen.by_check != NIL || unseen.by_value != NIL))
			remedy = RELAX;
	}
	if (remedy == MOVE)
		taken = rp_partition_rows_take(entry);
	if (remedy == RELAX)
		keys = command_relax(txn, entry, &relaxed);
	unseen = command_run_checked(entry, &touched, &done.narrowed);
	rp_relax_end(entry->raw->stmt, &touched);
	if (remedy == RELAX)
		rp_relax_note(&touched, keys);
	if (remedy == MOVE)
		rp_partition_rows_put(txn, taken);
	rp_catalog_open(&catalog);
	done.relations = touched.relations;
	done.schemas = touched.schemas;
	done.began_at = entry->context.began_at;
	(void) rp_table_changes_note(txn->node, &done, &txn->slot_version, &entry->added_values,
								 &volatile_columns);
	owed_values_note(txn, volatile_columns);
	rp_catalog_close(&catalog);
	if (remedy == RELAX)
		rp_relaxed_keys_enforce(txn, relaxed);
	rp_unseen_rows_check(unseen.by_value);
	error_context_stack = callback.previous;
}
