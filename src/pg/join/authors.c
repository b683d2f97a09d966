/*
 * authors.c
 *	  Whose code the server may run for a statement of the copied schema.
 *
 * A join runs the statements as a superuser. For many of them, the server simplifies constraints,
 * generated columns or partition keys, and so calls IMMUTABLE functions. These calls get only the
 * rights of the least role that can have written them.
 */
#include "postgres.h"

#include "catalog/namespace.h"
#include "catalog/partition.h"
#include "utils/acl.h"

#include "join/authors.h"
#include "join/schema.h"
#include "schema/command.h"
#include "support/catalog.h"
#include "support/code_role.h"

/*
 * Return the role to which a statement gives a table, or InvalidOid if it does something else. For
 * a missing role, return RP_PUBLIC_ONLY; the statement itself reports that.
 */
static Oid
new_owner(const Node *tree)
{
	const AlterTableCmd *part =
		IsA(tree, AlterTableStmt) ? linitial(((AlterTableStmt *) tree)->cmds) : NULL;
	Oid role;

	if (part == NULL || part->subtype != AT_ChangeOwner)
		return InvalidOid;
	role = get_rolespec_oid(part->newowner, true);
	return OidIsValid(role) ? role : RP_PUBLIC_ONLY;
}

/* Return the table that a statement creates or changes, or NULL. */
static RangeVar *
table_name(Node *tree)
{
	if (IsA(tree, CreateStmt) || IsA(tree, CreateForeignTableStmt))
		return ((CreateStmt *) tree)->relation;
	if (IsA(tree, CreateStatsStmt))
		return linitial_node(RangeVar, ((CreateStatsStmt *) tree)->relations);
	return rp_command_relations(tree) != NIL && !rp_command_is_beside(tree)
			   ? linitial(rp_command_relations(tree))
			   : NULL;
}

/* Return the owner that the next statements give to a table, or InvalidOid. */
static Oid
future_owner(const List *statements, int position, const RangeVar *table)
{
	const ListCell *cell;

	for_each_from(cell, statements, position)
	{
		Node *tree = ((RpJoinStatement *) lfirst(cell))->tree;
		const RangeVar *name = table_name(tree);

		if (name != NULL &&
			(strcmp(name->relname, table->relname) != 0 || name->schemaname == NULL ||
			 table->schemaname == NULL || strcmp(name->schemaname, table->schemaname) != 0))
			break;
		if (OidIsValid(new_owner(tree)))
			return new_owner(tree);
	}
	return InvalidOid;
}

/* Return the lesser of a role and that for a table, if any, with its partitions. */
static Oid
tree_count(Oid role, Oid table)
{
	return OidIsValid(table) ? rp_role_lesser(role, rp_code_role_of_tree(table)) : role;
}

/* Count the further tables whose constraints or partition keys a statement loads. */
static Oid
others_count(Oid role, Node *tree, Oid table)
{
	const AlterTableCmd *part =
		IsA(tree, AlterTableStmt) ? linitial(((AlterTableStmt *) tree)->cmds) : NULL;
	ListCell *cell;

	if (IsA(tree, CreateTrigStmt))
		return tree_count(role, table);
	if (part != NULL && part->subtype == AT_AttachPartition)
		return tree_count(tree_count(role, get_default_partition_oid(table)),
						  RangeVarGetRelid(((PartitionCmd *) part->def)->name, NoLock, true));
	if (part != NULL && part->subtype == AT_AddConstraint &&
		((Constraint *) part->def)->pktable != NULL)
		return tree_count(tree_count(role, table),
						  RangeVarGetRelid(((Constraint *) part->def)->pktable, NoLock, true));
	foreach(cell, IsA(tree, CreateStmt) ? ((CreateStmt *) tree)->inhRelations : NIL)
		role =
			rp_role_lesser(role, rp_code_role(RangeVarGetRelid(lfirst(cell), NoLock, true), NULL));
	return role;
}

/* Count the owners of default arguments that a new expression in a text may use, also indirectly.
 */
static Oid
defaults_count(Oid role, const char *text)
{
	static RpStatement owners = {
		"WITH RECURSIVE called (function) AS (SELECT oid FROM pg_proc"
		"  WHERE oid >= 16384 AND pronargdefaults > 0 AND strpos($1, '.' || quote_ident(proname) "
		"|| '(') > 0"
		" UNION SELECT refobjid FROM called JOIN pg_depend ON objid = function"
		"  WHERE classid = 'pg_proc'::regclass AND refclassid = classid)"
		" SELECT proowner FROM called JOIN pg_proc ON oid = function WHERE pronargdefaults > 0",
		SPI_OK_SELECT, .is_generic = true};
	RpArg arg = rp_arg_text(text);
	RpCatalog catalog;

	rp_catalog_open(&catalog);
	for (uint64 n = rp_statement_run(&owners, &arg, 1); n > 0; n--)
		role = rp_role_lesser(role, DatumGetObjectId(rp_column(n - 1, 1)));
	rp_catalog_close(&catalog);
	return role;
}

Oid
rp_join_author(const List *statements, int position)
{
	const RpJoinStatement *statement = list_nth(statements, position);
	const RangeVar *name = table_name(statement->tree);
	Oid table;
	Oid role;

	if (name == NULL)
		return InvalidOid;
	table = RangeVarGetRelid(name, NoLock, true);
	role = future_owner(statements, position, name);
	if (!OidIsValid(role))
		role = rp_code_role(table, NULL);
	else if (OidIsValid(table))
		role = rp_role_lesser(role, rp_code_role(table, NULL));
	return defaults_count(others_count(role, statement->tree, table), statement->text);
}
