/*
 * locked_tables.c
 *	  Closes the tables from which a command locks writers out.
 *
 * The table is closed before the command locks it. So no late row waits for that lock, and a new
 * constraint is checked against the rows of all members. These commands close a table:
 *
 *	  - ALTER TABLE, if its lock conflicts with writers. That of VALIDATE CONSTRAINT does not;
 *	  - ATTACH PARTITION closes the new partition, unless it is empty;
 *	  - CREATE UNIQUE INDEX without CONCURRENTLY;
 *	  - a new foreign key closes the table that it references, also in CREATE TABLE.
 *
 * Apply takes the transactions of a member in their order. So a late row that waits for any other
 * lock of a migration also keeps the rows of the closed tables from arriving. For that reason, a
 * command that is not alone in its transaction closes more:
 *
 *	  - the table of a DROP, and of a new trigger, rule or policy;
 *	  - if the transaction has closed a table anyway, also the table of any index, and the tables
 *		that the command reaches by dependencies (reached_tables.c).
 *
 * A role closes only tables that its command could lock. The server refuses it for other tables.
 *
 * Called by publish.c.
 */
#include "postgres.h"

#include "catalog/index.h"
#include "catalog/namespace.h"
#include "commands/tablecmds.h"
#include "miscadmin.h"
#include "utils/acl.h"
#include "utils/lsyscache.h"

#include "query/catalog.h"
#include "query/constraint.h"
#include "schema/closure/own_closure.h"
#include "schema/closure/precaution.h"
#include "schema/send/backfill.h"
#include "schema/send/locked_tables.h"
#include "schema/send/reached_tables.h"
#include "server/compat_constraints.h"
#include "tables/tables.h"

static Oid locked_table(const Node *statement);
static Oid attached_table(const Node *statement);
static List *referenced_tables(Node *statement);
static List *named_tables(Node *statement);
static List *further_tables(Node *statement, Oid locked);

void
rp_locked_tables_close(const RpOutgoing *command, bool is_alone)
{
	Node *statement = command->statement;
	Oid locked;
	List *tables;

	rp_precaution_turn_follow(command->node);
	if (XactReadOnly || command->is_no_op)
		return;
	locked = locked_table(statement);
	tables = list_make2_oid(locked, attached_table(statement));
	tables = list_concat(tables, referenced_tables(statement));
	tables = list_concat(tables, is_alone ? NIL : named_tables(statement));
	(void) rp_precaution_take(command->node, tables);
	if (!is_alone && rp_own_closure_owner() != 0)
		(void) rp_precaution_take(command->node, further_tables(statement, locked));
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

/* Return the tables that are referenced by the foreign keys that a command enforces. */
static List *
enforced_references(const Node *statement)
{
	const AlterTableStmt *alter = (const AlterTableStmt *) statement;
	List *tables = NIL;
	const ListCell *cell;

	foreach(cell, IsA(alter, AlterTableStmt) ? alter->cmds : NIL)
	{
		Oid table = rp_part_demand(lfirst(cell)) == RP_DEMANDS_ENFORCED
						? owned_table(alter->relation)
						: InvalidOid;
		const FormData_pg_constraint *key =
			OidIsValid(table) ? rp_constraint_find(table, rp_part_constraint_name(lfirst(cell)))
							  : NULL;

		if (key != NULL && key->contype == CONSTRAINT_FOREIGN)
			tables = lappend_oid(tables, key->confrelid);
	}
	return tables;
}

static List *
referenced_tables(Node *statement)
{
	List *tables = enforced_references(statement);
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

/* Return the tables that a DROP names, or that get a trigger, rule or policy. */
static List *
named_tables(Node *statement)
{
	List *tables = NIL;
	const ListCell *cell;

	if (!IsA(statement, DropStmt) && !IsA(statement, CreateTrigStmt) && !IsA(statement, RuleStmt) &&
		!IsA(statement, CreatePolicyStmt) && !IsA(statement, AlterPolicyStmt))
		return NIL;
	foreach(cell, rp_command_relations(statement))
	{
		Oid relation = owned_table(lfirst(cell));
		char kind = get_rel_relkind(relation);
		bool is_index = kind == RELKIND_INDEX || kind == RELKIND_PARTITIONED_INDEX;

		tables = lappend_oid(tables, is_index ? IndexGetRelation(relation, true) : relation);
	}
	return tables;
}

static List *
further_tables(Node *statement, Oid locked)
{
	if (IsA(statement, IndexStmt))
		return list_make1_oid(owned_table(((IndexStmt *) statement)->relation));
	if (IsA(statement, DropStmt))
		return rp_tables_reached_by_drop((DropStmt *) statement);
	if (IsA(statement, AlterTableStmt) && OidIsValid(locked))
		return rp_tables_reached_by_alter((AlterTableStmt *) statement, locked);
	return NIL;
}
