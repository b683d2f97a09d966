/*
 * reloaded.c
 *	  Prepares a command whose origin sends the resulting rows (send/reload.c).
 *
 * Suppose that node A runs ALTER TABLE orders ALTER code TYPE int USING pg_temp.decode(code). No
 * other node has that function. So A sends the command, and then all rows of orders with their new
 * values. This node empties orders, runs the command with USING NULL, and then applies A's rows. On
 * an empty table, the command computes no value, and no row can make it fail.
 *
 * Two kinds of tables get no rows from A, and are not emptied. The command converts their own rows:
 *
 *	  - a table that is set aside: apply skips its changes until sync_table() copies it again
 *		(tables/excluded.h);
 *	  - an unlogged table, whose rows only an operator may remove.
 *
 * Called by receive.c and run.c, and by join/differences/replay.c.
 */
#include "postgres.h"

#include "catalog/namespace.h"
#include "catalog/pg_class.h"
#include "catalog/pg_inherits.h"
#include "commands/tablecmds.h"
#include "utils/lsyscache.h"
#include "utils/snapmgr.h"

#include "schema/run/reloaded.h"
#include "server/table_files.h"
#include "tables/excluded.h"
#include "tables/tables.h"

List *
rp_reloaded_tables(const RpSchemaEntry *entry)
{
	List *tables = NIL;
	const ListCell *cell;

	foreach(cell, rp_tables_named(entry->reloaded))
	{
		Oid table = lfirst_oid(cell);

		/* a partitioned table stores no rows itself */
		if (get_rel_relkind(table) != RELKIND_RELATION)
			continue;
		if (rp_table_is_excluded(table) && rp_table_has_pages(table))
			ereport(
				ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("cannot replace the rows of table \"%s\", which is excluded on this node",
					   get_rel_name(table)),
				errdetail("Another node has rewritten it, and lacks what was written here."),
				errhint("Copy its rows to another table, and then empty it with TRUNCATE. The "
						"command is then applied automatically."));
		if (rp_table_is_replicated(table) && rp_table_aside(table) != RP_ASIDE)
			tables = lappend_oid(tables, table);
	}
	return tables;
}

/* Lock the table of a command and its descendants, and return whether one of them has a row. */
static bool
table_tree_has_rows(AlterTableStmt *statement)
{
	Oid table = AlterTableLookupRelation(statement, AccessExclusiveLock);
	bool has_rows;

	if (!OidIsValid(table))
		return false;
	(void) find_all_inheritors(table, AccessExclusiveLock, NULL);
	PushActiveSnapshot(GetLatestSnapshot());
	has_rows = rp_table_has_rows(table);
	PopActiveSnapshot();
	return has_rows;
}

RawStmt *
rp_reloaded_prepare(const RpSchemaEntry *entry)
{
	RawStmt *raw;
	const ListCell *cell;

	if (rp_tables_named(entry->reloaded) == NIL || !IsA(entry->raw->stmt, AlterTableStmt))
		return entry->raw;
	/* lock the parent before its partitions, as clients do, to avoid a deadlock */
	(void) AlterTableLookupRelation((AlterTableStmt *) entry->raw->stmt, AccessExclusiveLock);
	foreach(cell, entry->emptied)
		rp_table_files_renew(lfirst_oid(cell));
	/* rows that were kept need the real USING expression */
	if (table_tree_has_rows((AlterTableStmt *) entry->raw->stmt))
		return entry->raw;
	/* replace each USING by NULL, because it may name what only the origin has */
	raw = copyObject(entry->raw);
	foreach(cell, castNode(AlterTableStmt, raw->stmt)->cmds)
	{
		const AlterTableCmd *part = lfirst(cell);
		A_Const *null = makeNode(A_Const);

		null->isnull = true;
		null->location = -1;
		if (part->subtype == AT_AlterColumnType && castNode(ColumnDef, part->def)->raw_default)
			castNode(ColumnDef, part->def)->raw_default = (Node *) null;
	}
	return raw;
}
