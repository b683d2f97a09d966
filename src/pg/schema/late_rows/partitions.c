/*
 * partitions.c
 *	  Rows that belong to another partition after a schema change.
 *
 * Table orders has a default partition, rest. Node b inserts id 150, which goes into rest. At the
 * same time, a runs
 *
 *	  CREATE TABLE high PARTITION OF orders FOR VALUES FROM (100) TO (200);
 *
 * A node that gets the command first stores the row in high (apply/write/partition.c). On a node
 * that has the row first, the server refuses the command. So run/receive.c does this:
 *
 *	  1. rp_partitions_help() says that moving rows may cure the error. The command is tried again:
 *	  2. rp_partition_rows_take() deletes 150 from rest, and keeps the row in memory.
 *	  3. The command runs, and succeeds.
 *	  4. rp_partition_rows_put() inserts the row into orders, which routes it to high.
 *
 * Rows are also moved out of a table that is being attached, if they violate its new bound. For
 * example, one transaction of a splits high: it detaches high, creates top for 150 to 200, and
 * attaches high for 100 to 150. A row 170 that b has written to high moves to top.
 *
 * That is done only if the table was in the same partition tree before the transaction. The writers
 * of an unrelated table may have no right on the tree. A move would let them write to its other
 * partitions. So there the command keeps failing until a user corrects the row.
 *
 * The version of a row is found by its xmin, and a moved row gets the xid of the command. So it
 * loses its version. Its new partition is recorded as rewritten (translate.c), and the row counts
 * as older than all changes that arrive later. That is wrong only if two nodes have written the
 * same key without seeing each other: the write that arrives after the move then wins here, even if
 * the moved row is the newer one.
 *
 * Called by receive.c and duplicates.c.
 */
#include "postgres.h"

#include "access/table.h"
#include "catalog/namespace.h"
#include "catalog/partition.h"
#include "catalog/pg_inherits.h"
#include "catalog/pg_trigger.h"
#include "catalog/pg_type.h"
#include "commands/tablecmds.h"
#include "commands/trigger.h"
#include "executor/spi.h"
#include "lib/stringinfo.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "parser/parse_node.h"
#include "parser/parse_utilcmd.h"
#include "partitioning/partbounds.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"

#include "conflict/unverified.h"
#include "query/catalog.h"
#include "query/pinned_name.h"
#include "query/tree_query.h"
#include "rights/actor.h"
#include "rights/owner.h"
#include "rights/table_role.h"
#include "schema/late_rows/partitions.h"
#include "schema/late_rows/table_changes.h"
#include "support/replica_trigger.h"
#include "tables/placement_label.h"
#include "tables/tables.h"

/* Rows that were deleted from one table. */
typedef struct Rows
{
	Oid table;
	const char *columns; /* the names of those that an INSERT can set */
	Oid array_type;
	Datum array;
} Rows;

struct RpTakenRows
{
	Oid parent;
	List *tables; /* Rows * */
};

/* A new partition, as a command defines it. */
typedef struct Addition
{
	RangeVar *parent;
	RangeVar *attached; /* NULL: the partition is created */
	PartitionBoundSpec *bound;
} Addition;

/* Return whether the command adds a partition, and which. */
static bool
addition_read(Node *statement, Addition *addition)
{
	const AlterTableStmt *alter = (const AlterTableStmt *) statement;
	const AlterTableCmd *part;

	memset(addition, 0, sizeof(*addition));
	if (IsA(statement, CreateStmt))
	{
		const CreateStmt *create = (const CreateStmt *) statement;

		addition->bound = create->partbound;
		if (create->partbound != NULL)
			addition->parent = linitial(create->inhRelations);
		return create->partbound != NULL;
	}
	if (!IsA(statement, AlterTableStmt) || alter->objtype != OBJECT_TABLE ||
		list_length(alter->cmds) != 1)
		return false;
	part = linitial(alter->cmds);
	if (part->subtype != AT_AttachPartition)
		return false;
	addition->parent = alter->relation;
	addition->attached = ((PartitionCmd *) part->def)->name;
	addition->bound = ((PartitionCmd *) part->def)->bound;
	return true;
}

bool
rp_partitions_help(Node *statement, int sqlerrcode)
{
	Addition addition;

	return sqlerrcode == ERRCODE_CHECK_VIOLATION && addition_read(statement, &addition);
}

Oid
rp_partition_attached(const RpSchemaEntry *entry)
{
	Oid attached = InvalidOid;
	Addition addition;
	RpOwner before;
	int level;

	if (!addition_read(entry->raw->stmt, &addition) || addition.attached == NULL)
		return InvalidOid;
	level = rp_exec_context_begin(&entry->context, entry->raw->stmt, &before);
	attached = RangeVarGetRelidExtended(addition.attached, AccessExclusiveLock, RVR_NOWAIT,
										RangeVarCallbackOwnsRelation, NULL);
	rp_exec_context_end(level, &before);
	return attached;
}

/* Return the names of the columns that an INSERT can set. */
static const char *
columns_list(Relation rel)
{
	StringInfoData list;

	initStringInfo(&list);
	for (int a = 0; a < RelationGetDescr(rel)->natts; a++)
	{
		Form_pg_attribute att = TupleDescAttr(RelationGetDescr(rel), a);

		if (!att->attisdropped && !att->attgenerated)
			appendStringInfo(&list, "%s%s", list.len > 0 ? ", " : "",
							 quote_identifier(NameStr(att->attname)));
	}
	return list.data;
}

/* Make the collation of a partition key explicit, since the parser assigns collations again. */
static Node *
collations_keep(Node *node, void *arg)
{
	Node *copy = expression_tree_mutator(node, collations_keep, arg);
	CollateExpr *collated;

	if (copy == NULL || !IsA(copy, RelabelType) ||
		!OidIsValid(exprCollation((Node *) ((RelabelType *) copy)->arg)) ||
		!OidIsValid(exprCollation(copy)) ||
		exprCollation(copy) == exprCollation((Node *) ((RelabelType *) copy)->arg))
		return copy;
	collated = makeNode(CollateExpr);
	collated->arg = (Expr *) copy;
	collated->collOid = exprCollation(copy);
	collated->location = -1;
	return (Node *) collated;
}

/*
 * Delete rows of a table, and add them to `taken`. condition is a partition bound, on the parent's
 * columns. is_true says whether to take the rows that satisfy it, or all the others.
 *
 * $1 in the statement is no value: rp_tree_query_run() puts the analyzed condition in its place.
 * COALESCE(t.*) yields the whole row as one value of the table's row type. A plain t.* would expand
 * to the columns, and a plain t could be the name of a column.
 */
static void
rows_take(RpTakenRows *taken, Oid table, Relation parent, List *condition, bool is_true)
{
	MemoryContext caller = CurrentMemoryContext;
	Relation rel = table_open(table, AccessExclusiveLock);
	Node *own_condition =
		(Node *) make_ands_explicit(map_partition_varattnos(condition, 1, rel, parent));
	Rows *rows = palloc0_object(Rows);
	const char *sql = psprintf("WITH gone AS (DELETE FROM %s t WHERE $1 IS %s TRUE"
							   " RETURNING COALESCE(t.*) AS r)"
							   " SELECT pg_catalog.array_agg(r) FROM gone",
							   rp_pinned_name(table), is_true ? "" : "NOT");
	RpOwner before;
	bool isnull;
	Datum array;

	rows->table = table;
	rows->columns = columns_list(rel);
	rows->array_type = get_array_type(rel->rd_rel->reltype);
	SPI_connect();
	rp_owner_begin_statement(rp_table_role(table, NULL), &before);
	rp_owner_statement_declare(sql, table);
	rp_tree_query_run(sql, list_make1(collations_keep(own_condition, NULL)));
	rp_owner_end(&before);
	if (SPI_gettypeid(SPI_tuptable->tupdesc, 1) != rows->array_type)
		elog(ERROR, "the rows of a partition have an unexpected type");
	array = SPI_getbinval(SPI_tuptable->vals[0], SPI_tuptable->tupdesc, 1, &isnull);
	if (!isnull)
	{
		MemoryContext old = MemoryContextSwitchTo(caller);

		rows->array = PointerGetDatum(DatumGetArrayTypePCopy(array));
		taken->tables = lappend(taken->tables, rows);
		MemoryContextSwitchTo(old);
	}
	SPI_finish();
	table_close(rel, NoLock);
}

/* Like rows_take(), for a table that may be partitioned itself. */
static void
leaves_take(RpTakenRows *taken, Oid table, Relation parent, List *condition, bool is_true)
{
	ListCell *cell;

	foreach(cell, find_all_inheritors(table, AccessExclusiveLock, NULL))
	{
		if (get_rel_relkind(lfirst_oid(cell)) == RELKIND_RELATION)
			rows_take(taken, lfirst_oid(cell), parent, condition, is_true);
	}
}

/*
 * Raise an ERROR if a trigger in this partition tree could change or drop a row that moves. Other
 * nodes would not fire the trigger for the row, and so would differ.
 */
static void
triggers_refuse(Oid root)
{
	ListCell *cell;

	foreach(cell, find_all_inheritors(root, AccessShareLock, NULL))
	{
		Relation rel = table_open(lfirst_oid(cell), NoLock);

		for (int i = 0; rel->trigdesc != NULL && i < rel->trigdesc->numtriggers; i++)
		{
			const Trigger *trigger = &rel->trigdesc->triggers[i];

			if (TRIGGER_TYPE_MATCHES(trigger->tgtype, TRIGGER_TYPE_ROW, TRIGGER_TYPE_BEFORE,
									 TRIGGER_TYPE_INSERT) &&
				rp_trigger_fires_on_replica(trigger))
				ereport(ERROR, errcode(ERRCODE_CHECK_VIOLATION),
						errmsg("cannot move rows to a new partition, because trigger \"%s\" on "
							   "table \"%s\" could change them",
							   trigger->tgname, RelationGetRelationName(rel)),
						errhint(
							"Make it an ordinary trigger until the command is applied: run ALTER "
							"TABLE ... ENABLE TRIGGER with replp2p.replicate_ddl = off."));
		}
		table_close(rel, NoLock);
	}
}

RpTakenRows *
rp_partition_rows_take(const RpSchemaEntry *entry)
{
	RpTakenRows *taken = palloc0_object(RpTakenRows);
	Oid attached = rp_partition_attached(entry);
	Addition addition;
	Relation parent;
	List *condition;
	Oid default_partition;
	RpOwner before;
	int level;

	if (!addition_read(entry->raw->stmt, &addition))
		elog(ERROR, "the command adds no partition");
	level = rp_exec_context_begin(&entry->context, entry->raw->stmt, &before);
	taken->parent = RangeVarGetRelidExtended(addition.parent, AccessExclusiveLock, RVR_NOWAIT,
											 RangeVarCallbackOwnsRelation, NULL);
	parent = table_open(taken->parent, NoLock);
	condition = get_qual_from_partbound(parent, transformPartitionBound(make_parsestate(NULL),
																		parent, addition.bound));
	rp_exec_context_end(level, &before);
	default_partition = get_default_partition_oid(taken->parent);
	if (OidIsValid(default_partition) && condition != NIL)
		leaves_take(taken, default_partition, parent, condition, true);
	/* only if the table was in this tree when the transaction began: see the head of the file */
	if (OidIsValid(attached) && condition != NIL &&
		!rp_was_outside_of_tree(attached, taken->parent))
		leaves_take(taken, attached, parent, condition, false);
	table_close(parent, NoLock);
	CommandCounterIncrement();
	return taken;
}

void
rp_partition_rows_put(RpApplyTransaction *txn, const RpTakenRows *taken)
{
	const char *parent = rp_pinned_name(taken->parent);
	/* the statement checks the constraints of partitions, which can belong to other roles */
	Oid role = rp_tree_role(taken->parent, false);
	ListCell *cell;

	triggers_refuse(taken->parent);
	foreach(cell, taken->tables)
	{
		Rows *rows = lfirst(cell);
		List *partitions = NIL;
		ListCell *partition;
		MemoryContext caller = CurrentMemoryContext;
		const char *sql =
			psprintf("WITH new AS (INSERT INTO %s (%s) OVERRIDING SYSTEM VALUE SELECT %s"
					 " FROM pg_catalog.unnest($1)"
					 " RETURNING tableoid AS t) SELECT DISTINCT t FROM new",
					 parent, rows->columns, rows->columns);
		RpOwner before;

		SPI_connect();
		rp_owner_begin_statement(role, &before);
		rp_owner_statement_declare(sql, taken->parent);
		if (SPI_execute_with_args(sql, 1, &rows->array_type, &rows->array, NULL, false, 0) !=
			SPI_OK_SELECT)
			elog(ERROR, "could not move rows to another partition");
		rp_owner_end(&before);
		partitions = rp_column_oids(SPI_processed, caller);
		SPI_finish();
		foreach(partition, partitions)
		{
			if (!rp_table_is_replicated(rows->table) &&
				rp_table_is_replicated(lfirst_oid(partition)))
				ereport(
					ERROR, errcode(ERRCODE_CHECK_VIOLATION),
					errmsg("rows of table \"%s\" belong to a replicated partition, but exist on "
						   "this node only",
						   get_rel_name(rows->table)),
					errhint(
						"Move them to another table, and insert them again after this command."),
					rp_errtable(rows->table));

			/*
			 * Only some nodes store the rows of a placed table. The others have had nothing to
			 * move, so their partition may lack these rows.
			 */
			if (rp_table_is_placed(rows->table))
				rp_unverified_add(lfirst_oid(partition));
			rp_table_rewritten_note(txn->node, &txn->slot_version, lfirst_oid(partition));
		}
	}
}
