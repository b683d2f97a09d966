/*
 * locked_tables.c
 *	  Closes the tables from which a command locks writers out.
 *
 * The table is closed before the command locks it. So no late row waits for that lock, and a new
 * constraint is checked against the rows of all members. These commands close a table:
 *
 *	  ALTER TABLE			 if its lock conflicts with writers. That of VALIDATE CONSTRAINT does
 *not ATTACH PARTITION		 the new partition, unless it is empty CREATE UNIQUE INDEX	 without
 *CONCURRENTLY a new foreign key		 the table that it references, also in CREATE TABLE
 *
 * Only the names in the text count, and not the tables that CASCADE reaches. A role closes only
 * tables that its command could lock. For other tables, the server refuses the command.
 *
 * Called by publish.c.
 */
#include "postgres.h"

#include "catalog/namespace.h"
#include "catalog/pg_inherits.h"
#include "commands/tablecmds.h"
#include "miscadmin.h"
#include "utils/acl.h"

#include "query/catalog.h"
#include "schema/closure/precaution.h"
#include "schema/send/backfill.h"
#include "schema/send/locked_tables.h"
#include "tables/tables.h"

static Oid locked_table(const Node *statement);
static Oid attached_table(const Node *statement);
static List *referenced_tables(Node *statement);

void
rp_locked_tables_close(const RpOutgoing *command)
{
	Node *statement = command->statement;
	Oid locked = InvalidOid;
	List *tables = NIL;

	if (!XactReadOnly && !command->is_no_op)
	{
		locked = locked_table(statement);
		tables = list_concat(list_make2_oid(locked, attached_table(statement)),
							 referenced_tables(statement));
	}
	(void) rp_precaution_take(command->node,
							  list_difference_oid(tables, list_make1_oid(InvalidOid)));
	if (OidIsValid(locked) && IsA(statement, AlterTableStmt))
		rp_backfill_check(command->node, locked, (AlterTableStmt *) statement);
}

/* Return the table of a name if the current role owns it. Otherwise InvalidOid. */
static Oid
owned_table(const RangeVar *name)
{
	Oid table = name != NULL ? RangeVarGetRelid(name, NoLock, true) : InvalidOid;

	return OidIsValid(table) && has_privs_of_role(GetUserId(), rp_table_owner(table)) ? table
																					  : InvalidOid;
}

/* Return the table that the command is about, if it locks writers out. Otherwise InvalidOid. */
static Oid
locked_table(const Node *statement)
{
	const AlterTableStmt *alter = (const AlterTableStmt *) statement;
	const IndexStmt *index = (const IndexStmt *) statement;

	switch (nodeTag(statement))
	{
		case T_AlterTableStmt:
			return AlterTableGetLockLevel(alter->cmds) >= ShareLock ? owned_table(alter->relation)
																	: InvalidOid;
		case T_RenameStmt:
			return owned_table(((const RenameStmt *) statement)->relation);
		case T_AlterObjectSchemaStmt:
			return owned_table(((const AlterObjectSchemaStmt *) statement)->relation);
		case T_IndexStmt:
			return index->unique && !index->concurrent ? owned_table(index->relation) : InvalidOid;
		default:
			return InvalidOid;
	}
}

/* Return the table that ATTACH PARTITION attaches, if it may have rows. Otherwise InvalidOid. */
static Oid
attached_table(const Node *statement)
{
	const AlterTableCmd *part = IsA(statement, AlterTableStmt)
									? linitial(((const AlterTableStmt *) statement)->cmds)
									: NULL;
	Oid table;

	if (part == NULL || part->subtype != AT_AttachPartition)
		return InvalidOid;
	table = owned_table(castNode(PartitionCmd, part->def)->name);
	return rp_table_is_replicated(table) && rp_table_has_rows(table) ? table : InvalidOid;
}

static List *
referenced_tables(Node *statement)
{
	List *tables = NIL;
	const ListCell *cell;

	foreach(cell, rp_command_constraints(statement))
	{
		const Constraint *constraint = lfirst_node(Constraint, cell);
		Oid table = constraint->contype == CONSTR_FOREIGN
						? RangeVarGetRelid(constraint->pktable, NoLock, true)
						: InvalidOid;

		if (OidIsValid(table) && rp_table_allows(table, ACL_REFERENCES))
			tables = lappend_oid(tables, table);
	}
	return tables;
}
