/*
 * unlogged_rows.c
 *	  Rows of unlogged tables that prevent a command of another node.
 *
 * Each node has its own rows in such a table, so the origin could not check ours. Their writer may
 * have no right on any replicated table, and must not block replication. Nor can the command be set
 * aside, because later ones rely on it. So the table is emptied, as it would be by a crash. Its
 * rows move to the conflict history, and health() reports them.
 *
 * An error does not tell which table has caused it. So the command first runs on trial, in
 * subtransactions that are rolled back. Tables are emptied only if it fails with their rows, and
 * succeeds without them. The role of the command must have the rights of their owner.
 *
 * Called by receive.c, if relaxing the constraints does not help.
 */
#include "postgres.h"

#include "access/table.h"
#include "catalog/heap.h"
#include "catalog/namespace.h"
#include "catalog/pg_inherits.h"
#include "storage/predicate.h"
#include "utils/lsyscache.h"

#include "conflict/history.h"
#include "rows/tables.h"
#include "schema/domain_rows.h"
#include "schema/hindrances.h"
#include "schema/partitions.h"
#include "schema/proofs.h"
#include "schema/relax.h"
#include "schema/rewrite.h"
#include "schema/unlogged_rows.h"
#include "support/attempt.h"
#include "support/code_role.h"
#include "support/compat.h"
#include "support/depend.h"
#include "support/scratch.h"
#include "support/settings.h"

/* After so many trials, all tables are emptied that may still be the cause. */
#define MAX_TRIALS 32

/* A run of a command that is rolled back. */
typedef struct Trial
{
	RpSchemaLine line;
	const List *emptied;
	bool has_succeeded;
} Trial;

static List *suspects_lock(const RpSchemaLine *line);
static List *suspects_narrow(const RpSchemaLine *line, List *tables);
static ErrorData *trial_error(const RpSchemaLine *line, const List *emptied);
static void rows_save(Oid table);
static void tables_empty(const List *tables);

void
rp_unlogged_rows_remove(const RpSchemaLine *line, bool was_relaxed)
{
	List *tables = suspects_lock(line);
	ErrorData *error;
	ListCell *cell;

	rp_relax_restore(tables);
	if (tables == NIL || (error = trial_error(line, NIL)) == NULL)
		return;
	/* the last attempt had another cause, so this remedy has not been tried */
	if (!was_relaxed && !rp_partitions_help(line->raw->stmt, error->sqlerrcode) &&
		rp_relax_helps(line->raw->stmt, error->sqlerrcode))
		ReThrowError(error);
	/* the other cause is the one to be reported or removed */
	if ((error = trial_error(line, tables)) != NULL)
		ReThrowError(error);
	/* a temporary object may have been the cause. It is removed by now, unless that is forbidden */
	if ((rp_blocker_timeout_ms == 0 && rp_hindrances_are_suspected(line)) ||
		trial_error(line, NIL) == NULL)
		return;
	tables = suspects_narrow(line, tables);
	foreach(cell, tables)
		rows_save(lfirst_oid(cell));
	tables_empty(tables);
}

/* Return a table with its descendants. For a composite type, return those of its typed tables. */
static List *
tables_below(Oid relation)
{
	List *tables = NIL;
	ListCell *cell;

	if (get_rel_relkind(relation) != RELKIND_COMPOSITE_TYPE)
		return find_all_inheritors(relation, NoLock, NULL);
	foreach(cell, rp_dependents(TypeRelationId, get_rel_type_id(relation)))
	{
		const FormData_pg_depend *row = lfirst(cell);

		if (row->classid == RelationRelationId && row->objsubid == 0)
			tables = list_concat(tables, find_all_inheritors(row->objid, NoLock, NULL));
	}
	return tables;
}

/* Return the tables whose rows a command may read, also to check their foreign keys. */
static List *
tables_of(const RpSchemaLine *line)
{
	Node *statement = line->raw->stmt;
	List *tables = NIL;
	RpOwner before;
	int level = rp_circumstances_begin(&line->circumstances, NULL, &before);
	ListCell *cell;

	if (IsA(statement, AlterDomainStmt))
		tables = rp_domain_tables(
			rp_domain_find(makeTypeNameFromNameList(((AlterDomainStmt *) statement)->typeName)));
	foreach(cell, list_concat(rp_partition_relations(statement), rp_command_relations(statement)))
	{
		Oid table = RangeVarGetRelid(lfirst(cell), NoLock, true);

		if (OidIsValid(table))
			tables = list_concat_unique_oid(tables, tables_below(table));
	}
	rp_circumstances_end(level, &before);
	return list_concat(tables, heap_truncate_find_FKs(tables));
}

static bool
may_be_emptied(Oid table, Oid role)
{
	return get_rel_relkind(table) == RELKIND_RELATION &&
		   get_rel_persistence(table) == RELPERSISTENCE_UNLOGGED &&
		   has_privs_of_role(role, rp_table_owner(table));
}

/* Lock the unlogged tables of a command, and return those that may have rows. */
static List *
suspects_lock(const RpSchemaLine *line)
{
	Oid role = rp_circumstances_role(&line->circumstances);
	List *suspects = NIL;
	ListCell *cell;

	foreach(cell, tables_of(line))
	{
		Oid table = lfirst_oid(cell);

		if (!may_be_emptied(table, role))
			continue;
		rp_command_lock(table);
		if (may_be_emptied(table, role) && rp_table_has_pages(table))
			suspects = lappend_oid(suspects, table);
	}
	return suspects;
}

/*
 * Return the tables that must be emptied. It tries to spare halves of them, then quarters, and so
 * on (Zeller and Hildebrandt, "Simplifying and Isolating Failure-Inducing Input", 2002).
 */
static List *
suspects_narrow(const RpSchemaLine *line, List *tables)
{
	int trials = 0;

	for (int size = list_length(tables) / 2; size > 0; size /= 2)
	{
		for (int first = 0; first < list_length(tables) && trials < MAX_TRIALS; trials++)
		{
			List *rest = list_concat(list_truncate(list_copy(tables), first),
									 list_copy_tail(tables, first + size));

			if (rest != NIL && trial_error(line, rest) == NULL)
				tables = rest;
			else
				first += size;
		}
	}
	return tables;
}

static void
trial_run(void *arg)
{
	Trial *trial = arg;
	RpTouched touched;
	CommandId before;

	tables_empty(trial->emptied);
	before = GetCurrentCommandId(false);
	trial->line.raw = copyObject(trial->line.raw);
	rp_schema_line_run(&trial->line, &touched);
	rp_proofs_check_bounds(rp_narrowed_partitions(touched.inheriting));
	if (IsA(trial->line.raw->stmt, AlterTableStmt))
		rp_proofs_check_not_null(touched.relations, before);
	rp_rewrite_refuse_local_rows(touched.unlogged);
	trial->has_succeeded = true;
	elog(ERROR, "the trial of a schema change is rolled back");
}

/* Return the error of a command if these tables were empty, or NULL. Changes nothing. */
static ErrorData *
trial_error(const RpSchemaLine *line, const List *emptied)
{
	Trial trial = {*line, emptied};
	ErrorData *error = rp_attempt_if(trial_run, &trial, rp_error_is_lasting);

	/* such an error is caught only after the time limit */
	if (!rp_error_is_lasting(error->sqlerrcode))
		rp_time_limit_explain_command(error);
	error->elevel = ERROR;
	return trial.has_succeeded ? NULL : error;
}

static void
rows_save(Oid table)
{
	Relation rel = table_open(table, NoLock);
	Snapshot snapshot = RegisterSnapshot(GetLatestSnapshot());
	TableScanDesc scan = rp_table_scan_begin(rel, snapshot);
	TupleTableSlot *row = table_slot_create(rel, NULL);

	while (table_scan_getnextslot(scan, ForwardScanDirection, row))
	{
		RpScratch scratch = rp_scratch_begin();

		CHECK_FOR_INTERRUPTS();
		rp_conflict_keep_emptied(rel, row);
		rp_scratch_end(scratch);
	}
	ExecDropSingleTupleTableSlot(row);
	table_endscan(scan);
	UnregisterSnapshot(snapshot);
	table_close(rel, NoLock);
}

/*
 * Give a table new files. An index build would still see deleted rows. TRUNCATE would fire
 * triggers, and fail for a foreign key.
 */
static void
table_empty(Oid table)
{
	Relation rel = table_open(table, NoLock);
	RpOwner before;

	CheckTableNotInUse(rel, "TRUNCATE");
	CheckTableForSerializableConflictIn(rel);
	rp_relation_new_file(rel);
	if (OidIsValid(rel->rd_rel->reltoastrelid))
	{
		Relation toast = table_open(rel->rd_rel->reltoastrelid, AccessExclusiveLock);

		rp_relation_new_file(toast);
		table_close(toast, NoLock);
	}
	rp_owner_begin_statement(rel->rd_rel->relowner, &before);
	rp_code_role_reindex(rel);
	rp_table_reindex(table);
	rp_owner_end(&before);
	table_close(rel, NoLock);
}

static void
tables_empty(const List *tables)
{
	const ListCell *cell;

	foreach(cell, tables)
		table_empty(lfirst_oid(cell));
	/* the command may rely on constraints that were relaxed for these rows */
	rp_relax_restore(tables);
	CommandCounterIncrement();
}
