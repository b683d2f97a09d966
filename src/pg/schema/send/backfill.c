/*
 * backfill.c
 *	  Closes the tables whose rows a migration updates or deletes.
 *
 * A migration moves a value in three steps, in one transaction or in three:
 *
 *	  ALTER TABLE account ADD email text;
 *	  UPDATE account SET email = lower(mail);		the backfill
 *	  ALTER TABLE account DROP mail;
 *
 * Suppose that another node updates account.seen before it has applied the backfill. Its row can
 * win as a whole, with NULL in email, and the address is gone on all nodes. So two kinds of
 * transactions close a table before they write it:
 *
 *	  - one that has changed the schema, for each update or delete;
 *	  - one that sets a column in more than one row, if its session has just added that column.
 *
 * The closure is a precaution, which can leave out a member. The session then cannot drop another
 * column of the table until the rows of that member have arrived. So the old values still exist.
 *
 * The drop of such a column makes the closure strict. Suppose that it could lapse, and the node
 * crashes after the commit, before it has sent that. Another member would then go on writing rows
 * in the old form, and these would lose both values.
 *
 * A session that has added no column pays two tests for each statement. Called by hooks.c,
 * publish.c, locked_tables.c and lock_statements.c.
 */
#include "postgres.h"

#include "access/sysattr.h"
#include "catalog/namespace.h"
#include "catalog/pg_inherits.h"
#include "miscadmin.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/snapmgr.h"

#include "rights/actor.h"
#include "schema/closure/closed_tables.h"
#include "schema/closure/drain.h"
#include "schema/closure/precaution.h"
#include "schema/closure/writers.h"
#include "schema/send/backfill.h"
#include "server/compat_executor.h"
#include "support/monotonic.h"
#include "support/settings.h"
#include "tables/tables.h"

/* For so long after its commit, a column counts as just added. */
#define NEW_COLUMN_US (60 * USECS_PER_SEC)

/* A column that this session has added. Each descendant of the table has its own entry. */
typedef struct NewColumn
{
	Oid table;
	AttrNumber attnum;
	int64 until_us;  /* when it ceases to be new, monotonic; 0 before the commit */
	uint64 rows;     /* in which this transaction has set it without a closure */
	bool is_filling; /* this transaction has closed the table, and sets the column */
	bool is_filled;  /* it or an earlier one of the session has */
	List *left_out;  /* slots of the members that the last backfill has not waited for */
} NewColumn;

static List *new_columns = NIL; /* NewColumn *; in TopMemoryContext */

static RpNode *migrating_node(void);
static List *columns_set_by(const RpTableAccess *access);
static bool expects_many_rows(const PlannedStmt *planned);
static void fill_note(RpNode *node, const List *columns);
static void left_out_add(RpNode *node, NewColumn *column);

void
rp_backfill_expect(const RpOutgoing *command)
{
	const AlterTableStmt *alter = (const AlterTableStmt *) command->statement;
	const ListCell *part;
	const ListCell *cell;

	foreach(part, IsA(alter, AlterTableStmt) ? alter->cmds : NIL)
	{
		const AlterTableCmd *add = lfirst(part);
		Oid root = add->subtype == AT_AddColumn ? RangeVarGetRelid(alter->relation, NoLock, true)
												: InvalidOid;

		foreach(cell, OidIsValid(root) ? find_all_inheritors(root, NoLock, NULL) : NIL)
		{
			AttrNumber attnum =
				get_attnum(lfirst_oid(cell), castNode(ColumnDef, add->def)->colname);
			MemoryContext caller = MemoryContextSwitchTo(TopMemoryContext);
			NewColumn *column = palloc_object(NewColumn);

			*column = (NewColumn) {lfirst_oid(cell), attnum};
			new_columns = lappend(new_columns, column);
			MemoryContextSwitchTo(caller);
		}
	}
}

/* Let the query see the commits of apply since its snapshot. It keeps its command ID. */
static void
snapshot_renew(QueryDesc *query)
{
	CommandId command = query->snapshot->curcid;

	if (IsolationUsesXactSnapshot() || !ActiveSnapshotSet() ||
		query->snapshot != GetActiveSnapshot())
		return;
	PopActiveSnapshot();
	PushCopiedSnapshot(GetTransactionSnapshot());
	GetActiveSnapshot()->curcid = command;
	UnregisterSnapshot(query->snapshot);
	query->snapshot = RegisterSnapshot(GetActiveSnapshot());
}

void
rp_backfill_starts(QueryDesc *query, int eflags)
{
	RpNode *node = (eflags & EXEC_FLAG_EXPLAIN_ONLY) == 0 ? migrating_node() : NULL;
	bool is_migration = rp_outgoing_changes_schema();
	List *tables = NIL;
	List *filled = NIL;
	const ListCell *cell;
	const ListCell *set;

	foreach(cell, node != NULL ? rp_table_accesses(query->plannedstmt) : NIL)
	{
		const RpTableAccess *access = lfirst(cell);
		const List *columns = columns_set_by(access);
		bool closes = is_migration && (access->updated != NULL || (access->rights & ACL_DELETE));

		foreach(set, columns)
			closes |=
				((NewColumn *) lfirst(set))->rows > 0 || expects_many_rows(query->plannedstmt);
		/* the server has not checked the rights yet */
		if (!closes || !rp_table_allows(access->table, ACL_UPDATE | ACL_DELETE))
			continue;
		tables = lappend_oid(tables, access->table);
		filled = list_concat(filled, columns);
	}
	if (tables != NIL && rp_precaution_take(node, tables))
		snapshot_renew(query);
	fill_note(node, filled);
}

/* The planner can be wrong. The table is then closed late, but before the commit. */
void
rp_backfill_ran(QueryDesc *query)
{
	RpNode *node = new_columns != NIL ? migrating_node() : NULL;
	const ListCell *cell;
	const ListCell *set;

	foreach(cell, node != NULL ? rp_table_accesses(query->plannedstmt) : NIL)
	{
		foreach(set, columns_set_by(lfirst(cell)))
		{
			NewColumn *column = lfirst(set);

			column->rows += query->estate->es_processed;
			if (column->rows <= 1 || column->is_filling)
				continue;
			(void) rp_precaution_take(node, list_make1_oid(column->table));
			fill_note(node, list_make1(column));
		}
	}
}

void
rp_backfill_locks(const List *names)
{
	RpNode *node = rp_outgoing_changes_schema() ? migrating_node() : NULL;
	const ListCell *cell;

	foreach(cell, node != NULL ? names : NIL)
	{
		Oid table = RangeVarGetRelid(lfirst(cell), NoLock, true);

		if (OidIsValid(table) && rp_table_allows(table, ACL_UPDATE | ACL_DELETE | ACL_TRUNCATE))
			(void) rp_precaution_take(node, list_make1_oid(table));
	}
}

/* Return the node, if a statement of this session can belong to a migration. Otherwise NULL. */
static RpNode *
migrating_node(void)
{
	if ((new_columns == NIL && !rp_outgoing_changes_schema()) || rp_owner_is_catalog() ||
		XactReadOnly || IsInParallelMode())
		return NULL;
	return rp_node_current();
}

/* Return the columns that a statement sets, and that are new: NewColumn *. */
static List *
columns_set_by(const RpTableAccess *access)
{
	List *columns = NIL;
	const ListCell *cell;

	foreach(cell, access->updated != NULL ? new_columns : NIL)
	{
		NewColumn *column = lfirst(cell);

		if (column->table == access->table &&
			bms_is_member(column->attnum - FirstLowInvalidHeapAttributeNumber, access->updated) &&
			(column->until_us == 0 || column->is_filling || rp_monotonic_us() < column->until_us))
			columns = lappend(columns, column);
	}
	return columns;
}

/*
 * Return whether a statement is likely to write more than one row. A new column has no statistics,
 * so the planner expects few rows for "WHERE email IS NULL", although all have NULL.
 */
static bool
expects_many_rows(const PlannedStmt *planned)
{
	const ModifyTable *modify = (const ModifyTable *) planned->planTree;
	const ListCell *cell;

	foreach(cell, IsA(modify, ModifyTable) ? NIL : planned->subplans)
	{
		if (lfirst(cell) != NULL && IsA(lfirst(cell), ModifyTable))
			modify = lfirst(cell); /* in WITH */
	}
	if (!IsA(modify, ModifyTable))
		return false;
	return outerPlan(modify)->plan_rows > 1 ||
		   (IsA(outerPlan(modify), SeqScan) && list_length(outerPlan(modify)->qual) == 1 &&
			IsA(linitial(outerPlan(modify)->qual), NullTest));
}

/* Note which members the closure has left out, at the first statement that fills the columns. */
static void
fill_note(RpNode *node, const List *columns)
{
	const ListCell *cell;

	foreach(cell, columns)
	{
		NewColumn *column = lfirst(cell);

		if (column->is_filling)
			continue;
		column->is_filling = column->is_filled = true;
		list_free(column->left_out);
		column->left_out = NIL;
		left_out_add(node, column);
		if (column->left_out != NIL && rp_ddl_lock != RP_DDL_LOCK_FORCE)
			ereport(WARNING,
					errmsg("column \"%s\" of table \"%s\" is filled without the latest rows of %s",
						   get_attname(column->table, column->attnum, false),
						   get_rel_name(column->table), rp_members_quoted(node, column->left_out)),
					errdetail("A late row can empty the column, or lose against this update."),
					errhint("When all members have caught up, look at replp2p.conflicts, and fill "
							"the column again."));
	}
}

static void
left_out_add(RpNode *node, NewColumn *column)
{
	const List *slots = rp_precaution_left_out(node, column->table);
	MemoryContext caller = MemoryContextSwitchTo(TopMemoryContext);

	column->left_out = list_concat_unique_oid(column->left_out, slots);
	MemoryContextSwitchTo(caller);
}

/* Return the name of a column, or NULL if it does not exist any more. */
static char *
column_name(const NewColumn *column)
{
	char *name = get_attname(column->table, column->attnum, true);

	return name != NULL && get_attnum(column->table, name) == column->attnum ? name : NULL;
}

/* Return whether a command drops any column, and keeps the named one. */
static bool
drops_other_column(const AlterTableStmt *alter, const char *kept)
{
	bool drops = false;
	const ListCell *cell;

	foreach(cell, alter->cmds)
	{
		const AlterTableCmd *part = lfirst(cell);

		if (part->subtype == AT_DropColumn && strcmp(part->name, kept) == 0)
			return false;
		drops |= part->subtype == AT_DropColumn;
	}
	return drops;
}

/* ERROR if rows of a member that the backfill has left out can still arrive. */
static void
arrival_require(RpNode *node, const NewColumn *column, const char *name)
{
	const List *arrived =
		list_difference_oid(column->left_out, rp_precaution_left_out(node, column->table));
	const List *missing = list_difference_oid(column->left_out, arrived);

	if (missing == NIL)
	{
		ereport(WARNING,
				errmsg("column \"%s\" of table \"%s\" was filled without the rows of some members",
					   name, get_rel_name(column->table)),
				errdetail("The rows of %s have arrived since, and may have emptied it.",
						  rp_members_quoted(node, column->left_out)));
		return;
	}
	rp_precaution_wait_again(node);
	ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
			errmsg("cannot drop a column of table \"%s\" before the rows of %s have arrived",
				   get_rel_name(column->table), rp_members_quoted(node, missing)),
			errdetail("This session has filled column \"%s\" without them. A late row would empty "
					  "that column, and the dropped one would be gone.",
					  name),
			errhint(
				"See replp2p.health(). When all members are active and have caught up, fill the "
				"column again, and then drop the other one."));
}

void
rp_backfill_check(RpNode *node, Oid table, const AlterTableStmt *alter)
{
	bool is_strict = false;
	const List *tables;
	const ListCell *cell;

	if (new_columns == NIL || rp_ddl_lock == RP_DDL_LOCK_FORCE || !drops_other_column(alter, ""))
		return;
	tables = find_all_inheritors(table, NoLock, NULL);
	foreach(cell, new_columns)
	{
		NewColumn *column = lfirst(cell);
		const char *name;

		if (!column->is_filled || !list_member_oid(tables, column->table) ||
			(name = column_name(column)) == NULL || !drops_other_column(alter, name))
			continue;
		if (column->is_filling)
			left_out_add(node, column);
		if (column->left_out != NIL)
			arrival_require(node, column, name);
		is_strict = true;
	}
	if (is_strict && rp_precaution_is_needed(node, table) && rp_other_writers(node) != NIL)
		rp_tables_drain(node, list_make1_oid(table));
}

/* A member may have been cut off during a long backfill. */
void
rp_backfill_before_commit(void)
{
	const ListCell *cell;

	foreach(cell, new_columns)
	{
		NewColumn *column = lfirst(cell);

		if (column->is_filling && column_name(column) != NULL && rp_node_current() != NULL)
			left_out_add(rp_node_current(), column);
	}
}

void
rp_backfill_xact_event(XactEvent event)
{
	ListCell *cell;

	if (event != XACT_EVENT_COMMIT && event != XACT_EVENT_ABORT && event != XACT_EVENT_PREPARE)
		return;
	foreach(cell, new_columns)
	{
		NewColumn *column = lfirst(cell);
		bool is_undone = column->until_us == 0 && event == XACT_EVENT_ABORT;

		if (column->until_us == 0)
			column->until_us = rp_monotonic_us() + NEW_COLUMN_US;
		column->rows = 0;
		column->is_filling = false;
		if (!is_undone && (column->is_filled || rp_monotonic_us() < column->until_us))
			continue;
		list_free(column->left_out);
		pfree(column);
		new_columns = foreach_delete_current(new_columns, cell);
	}
}
