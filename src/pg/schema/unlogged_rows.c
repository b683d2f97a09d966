/*
 * unlogged_rows.c
 *	  Rows of unlogged tables that prevent a command of another node.
 *
 * Each node has its own rows in such a table, so the origin could not check ours. Their writer may
 * have no right on any replicated table, and must not block replication. Nor can the command be set
 * aside, because later ones rely on it. So the table is emptied, as it would be by a crash. Its
 * rows move to the conflict history, and health() reports them.
 *
 * Constraints are not relaxed for such rows. The schema would differ for as long as their writer
 * likes, and later commands that rely on the constraint would fail.
 *
 * An error does not tell which table has caused it. So the command first runs on trial, in
 * subtransactions that are rolled back. Tables are emptied only if it fails with their rows, and
 * succeeds without them. The role of the command must have the rights of their owner.
 *
 * Called by receive.c.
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
#include "schema/unlogged_rows.h"
#include "support/attempt.h"
#include "support/compat.h"
#include "support/depend.h"
#include "support/owner.h"
#include "support/scratch.h"
#include "support/settings.h"

/* A run of a command that is rolled back. */
typedef struct Trial
{
	RpSchemaLine line;
	RpTrialRun run;
	const List *emptied;
	bool has_succeeded;
} Trial;

static List *suspects_lock(const RpSchemaLine *line);
static List *suspects_narrow(const Trial *command, List *tables);
static ErrorData *trial_error(const Trial *command, const List *emptied);
static void rows_save(Oid table);
static void tables_empty(const List *tables);

bool
rp_unlogged_rows_remove(const RpSchemaLine *line, RpTrialRun run, ErrorData **other)
{
	const Trial command = {*line, run};
	List *tables = suspects_lock(line);
	ListCell *cell;

	*other = NULL;
	if (tables == NIL || trial_error(&command, NIL) == NULL ||
		(*other = trial_error(&command, tables)) != NULL)
		return false;
	/* a temporary object may have been the cause. It is removed by now, unless that is forbidden */
	if ((rp_blocker_timeout_ms == 0 && rp_hindrances_are_suspected(line)) ||
		trial_error(&command, NIL) == NULL)
		return false;
	tables = suspects_narrow(&command, tables);
	foreach(cell, tables)
		rows_save(lfirst_oid(cell));
	tables_empty(tables);
	return true;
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
 * on (Zeller and Hildebrandt, "Simplifying and Isolating Failure-Inducing Input", 2002). That takes
 * about two trials for each table at worst. A lower limit would empty tables without need.
 */
static List *
suspects_narrow(const Trial *command, List *tables)
{
	for (int size = list_length(tables) / 2; size > 0; size /= 2)
	{
		int first = 0;

		while (first < list_length(tables))
		{
			List *rest = list_concat(list_truncate(list_copy(tables), first),
									 list_copy_tail(tables, first + size));

			if (rest != NIL && trial_error(command, rest) == NULL)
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

	tables_empty(trial->emptied);
	trial->line.raw = copyObject(trial->line.raw);
	trial->run(&trial->line);
	trial->has_succeeded = true;
	elog(ERROR, "the trial of a schema change is rolled back");
}

/* Return the error of a command if these tables were empty, or NULL. Changes nothing. */
static ErrorData *
trial_error(const Trial *command, const List *emptied)
{
	Trial trial = {command->line, command->run, emptied};
	ErrorData *error = rp_attempt_if(trial_run, &trial, rp_error_is_lasting);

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
	CommandCounterIncrement();
}
