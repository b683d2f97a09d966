/*
 * duplicates.c
 *	  Rows that prevent a unique index or an exclusion constraint from being created.
 *
 * A node has created the constraint without finding a conflict, and at the same time another node
 * has written a row that conflicts with an existing one. On a node that gets the constraint first,
 * the row with the lesser version is displaced when the second row arrives (conflict/unique.c). A
 * node that gets both rows first must displace the same row before it creates the constraint.
 *
 * So this file creates the constraint without checking the rows, which the server itself never
 * does. Then it passes each row to conflict/unique.c, which uses the index to find conflicting rows
 * and displaces those with lesser versions. Finally it drops the constraint again, and the command
 * can run. If a table is attached as a partition, the constraints are those of the partitioned
 * table.
 *
 * Called by receive.c.
 */
#include "postgres.h"

#include "access/attmap.h"
#include "access/genam.h"
#include "access/relation.h"
#include "access/table.h"
#include "access/tableam.h"
#include "access/tupconvert.h"
#include "access/xact.h"
#include "catalog/dependency.h"
#include "catalog/index.h"
#include "catalog/pg_class.h"
#include "catalog/pg_constraint.h"
#include "catalog/pg_inherits.h"
#include "miscadmin.h"
#include "parser/parse_utilcmd.h"
#include "storage/lmgr.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"
#include "utils/snapmgr.h"

#include "conflict/displaced.h"
#include "conflict/unique.h"
#include "rights/owner.h"
#include "rows/triggers.h"
#include "schema/exec_context.h"
#include "schema/late_rows/duplicates.h"
#include "schema/late_rows/partitions.h"
#include "schema/late_rows/translate.h"
#include "server/compat_indexes.h"
#include "server/compat_tables.h"

static void table_displace(RpApplyTransaction *txn, const RpSchemaEntry *entry, Oid table);
static List *indexes_make(const RpSchemaEntry *entry, Oid table);
static List *indexes_read(const RpSchemaEntry *entry, Oid table);
static bool columns_exist(const IndexStmt *index, Oid table);
static Oid index_make(Oid table, IndexStmt *statement);
static void index_remove(Oid index);
static void rows_resolve(RpApplyTransaction *txn, RpOpenRelation *open);

bool
rp_duplicates_help(Node *statement, int sqlerrcode)
{
	return (sqlerrcode == ERRCODE_UNIQUE_VIOLATION || sqlerrcode == ERRCODE_EXCLUSION_VIOLATION) &&
		   (IsA(statement, IndexStmt) || IsA(statement, AlterTableStmt));
}

void
rp_duplicates_displace(RpApplyTransaction *txn, const RpSchemaEntry *entry)
{
	Oid table;
	Oid attached;
	ListCell *cell;

	rp_translate_versions(); /* an earlier command may have rewritten the table */
	table = rp_command_table(entry->raw->stmt, &entry->context, AccessExclusiveLock);
	attached = rp_partition_attached(entry);
	if (OidIsValid(attached))
		table = attached;
	if (get_rel_relkind(table) != RELKIND_PARTITIONED_TABLE)
	{
		table_displace(txn, entry, table);
		return;
	}
	/*
	 * rows that conflict are in the same partition, since the constraint contains the partition key
	 */
	foreach(cell, find_all_inheritors(table, NoLock, NULL))
	{
		Oid partition = lfirst_oid(cell);

		if (!ConditionalLockRelationOid(partition, AccessExclusiveLock))
			ereport(ERROR, errcode(ERRCODE_LOCK_NOT_AVAILABLE),
					errmsg("could not lock partition \"%s\"", get_rel_name(partition)));
		if (get_rel_relkind(partition) == RELKIND_RELATION)
			table_displace(txn, entry, partition);
	}
}

/* Displace the rows of a table that the command does not allow. */
static void
table_displace(RpApplyTransaction *txn, const RpSchemaEntry *entry, Oid table)
{
	List *indexes = indexes_make(entry, table);
	RpOpenRelation *open = rp_displaced_open_any(table);
	ListCell *cell;

	if (open != NULL) /* otherwise the table is not replicated, and the command will fail again */
	{
		rows_resolve(txn, open);
		rp_relation_close(open);
		rp_triggers_fire();
	}
	foreach(cell, indexes)
		index_remove(lfirst_oid(cell));
	CommandCounterIncrement();
}

/* Create the indexes that the command would create, as its role. Return them. */
static List *
indexes_make(const RpSchemaEntry *entry, Oid table)
{
	RpOwner before;
	int level = rp_exec_context_begin(&entry->context, entry->raw->stmt, &before);
	List *made = NIL;
	ListCell *cell;

	foreach(cell, indexes_read(entry, table))
	{
		if (columns_exist(lfirst(cell), table))
			made = lappend_oid(made, index_make(table, lfirst(cell)));
	}
	rp_exec_context_end(level, &before);
	return made;
}

/*
 * Return the unique indexes that a table will get as a partition, IndexStmt *, but no primary key.
 */
static List *
indexes_inherited(const AlterTableStmt *statement, Oid table)
{
	Relation parent = relation_openrv(statement->relation, AccessShareLock);
	Relation rel = table_open(table, NoLock);
	TupleConversionMap *conversion =
		convert_tuples_by_name(RelationGetDescr(rel), RelationGetDescr(parent));
	AttrMap *columns =
		conversion != NULL ? conversion->attrMap : make_attrmap(RelationGetDescr(parent)->natts);
	List *indexes = NIL;
	ListCell *cell;

	for (int a = 0; conversion == NULL && a < columns->maplen; a++)
		columns->attnums[a] = (AttrNumber) (a + 1);
	foreach(cell, RelationGetIndexList(parent))
	{
		Relation index = index_open(lfirst_oid(cell), AccessShareLock);

		if (index->rd_index->indisunique && !index->rd_index->indisprimary)
			indexes = lappend(indexes, generateClonedIndexStmt(NULL, index, columns, NULL));
		index_close(index, NoLock);
	}
	table_close(rel, NoLock);
	relation_close(parent, NoLock);
	return indexes;
}

/*
 * Return the unique indexes and exclusion constraints that a command defines, IndexStmt *, but no
 * primary key.
 */
static List *
indexes_read(const RpSchemaEntry *entry, Oid table)
{
	Node *statement = copyObject(entry->raw->stmt);
	List *indexes = NIL;
	List *earlier;
	List *later;
	ListCell *cell;

	if (IsA(statement, IndexStmt))
		return list_make1(transformIndexStmt(table, (IndexStmt *) statement, entry->command));
	if (linitial_node(AlterTableCmd, ((AlterTableStmt *) statement)->cmds)->subtype ==
		AT_AttachPartition)
		return indexes_inherited((AlterTableStmt *) statement, table);
	statement = (Node *) transformAlterTableStmt(table, (AlterTableStmt *) statement,
												 entry->command, &earlier, &later);
	foreach(cell, ((AlterTableStmt *) statement)->cmds)
	{
		const AlterTableCmd *part = lfirst(cell);

		if (part->subtype == AT_AddIndex && !castNode(IndexStmt, part->def)->primary)
			indexes = lappend(indexes, part->def);
	}
	return indexes;
}

/* Return whether the table has the columns of an index already. The same command can add them. */
static bool
columns_exist(const IndexStmt *index, Oid table)
{
	ListCell *cell;

	foreach(cell, index->indexParams)
	{
		const IndexElem *part = lfirst(cell);

		if (part->name != NULL && get_attnum(table, part->name) == InvalidAttrNumber)
			return false;
	}
	return true;
}

/* Create an index that has all rows, whether or not they conflict. */
static Oid
index_make(Oid table, IndexStmt *statement)
{
	Relation rel;
	Relation index;
	IndexInfo *info;
	Oid id;

	statement->idxname = NULL; /* each partition needs another name */
	statement->if_not_exists = false;
	statement->concurrent = false;
	id = rp_index_define_empty(table, statement).objectId;
	CommandCounterIncrement();
	rel = table_open(table, NoLock);
	index = index_open(id, AccessExclusiveLock);
	info = BuildIndexInfo(index);
	info->ii_Unique = false;
	info->ii_ExclusionOps = NULL;
	rp_index_fill(rel, index, info);
	index_close(index, NoLock);
	table_close(rel, NoLock);
	CommandCounterIncrement();
	return id;
}

static void
index_remove(Oid index)
{
	Oid constraint = get_index_constraint(index);
	ObjectAddress object = {RelationRelationId, index, 0};

	if (OidIsValid(constraint))
		object = (ObjectAddress) {ConstraintRelationId, constraint, 0};
	performDeletion(&object, DROP_RESTRICT, PERFORM_DELETION_INTERNAL);
}

/* Let conflict/unique.c check each row of the table, as the table's owner. */
static void
rows_resolve(RpApplyTransaction *txn, RpOpenRelation *open)
{
	MemoryContext memory =
		AllocSetContextCreate(CurrentMemoryContext, "replp2p duplicates", ALLOCSET_DEFAULT_SIZES);
	TupleTableSlot *row = table_slot_create(open->rel, NULL);
	Snapshot snapshot = RegisterSnapshot(GetLatestSnapshot());
	TableScanDesc scan = rp_table_scan_begin(open->rel, snapshot);
	MemoryContext old = MemoryContextSwitchTo(memory);
	RpOwner before;

	rp_owner_begin(open->map->role, &before);
	txn->complete = true; /* deferrable constraints count, too */
	while (table_scan_getnextslot(scan, ForwardScanDirection, row))
	{
		CHECK_FOR_INTERRUPTS();
		rp_owner_next();
		rp_unique_resolve_row(txn, open, row->tts_tid);
		ResetPerTupleExprContext(open->estate);
		MemoryContextReset(memory);
	}
	txn->complete = false;
	rp_owner_end(&before);
	MemoryContextSwitchTo(old);
	table_endscan(scan);
	UnregisterSnapshot(snapshot);
	ExecDropSingleTupleTableSlot(row);
	MemoryContextDelete(memory);
}
