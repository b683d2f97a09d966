/*
 * column_order.c
 *	  Creates an inheritance child with the column order that it has on the sponsor.
 *
 * CREATE TABLE puts the inherited columns first. But a column that is added to a parent later
 * becomes the last column of its children, and pg_dump does not preserve that order. Values of the
 * child's row type are sent as text, in the order of the columns, so they would be mixed up here.
 *
 * The first parent decides the order. So the table temporarily gets an additional first parent,
 * which has the columns in the sponsor's order.
 *
 * Called by schema.c.
 */
#include "postgres.h"

#include "access/relation.h"
#include "access/toast_compression.h"
#include "access/xact.h"
#include "catalog/namespace.h"
#include "executor/spi.h"
#include "nodes/makefuncs.h"
#include "tcop/dest.h"
#include "tcop/utility.h"
#include "utils/builtins.h"
#include "utils/rel.h"

#include "join/schema/column_order.h"
#include "server/compat_statements.h"
#include "support/settings.h"
#include "transfer/list_columns.h"

#define MODEL_NAME "column_order"

static List *columns_as_created(const CreateStmt *create);
static ColumnDef *column_find(const List *columns, const char *name);
static List *columns_misplaced(const CreateStmt *create, const RpJoinRows *orders);
static void tree_run(const char *text, Node *tree);

bool
rp_join_create_ordered(const char *text, const Node *statement, const RpJoinRows *orders)
{
	Node *copy;
	CreateStmt *create;
	CreateStmt *model;
	char *cleanup;

	if ((!IsA(statement, CreateStmt) && !IsA(statement, CreateForeignTableStmt)) ||
		((const CreateStmt *) statement)->inhRelations == NIL)
		return false;
	copy = copyObjectImpl(statement);
	create = (CreateStmt *) copy;
	model = makeNode(CreateStmt);
	model->relation = makeRangeVar(RP_SCHEMA, MODEL_NAME, -1);
	model->tableElts = columns_misplaced(create, orders);
	if (model->tableElts == NIL)
		return false;
	tree_run(text, (Node *) model);
	create->inhRelations = lcons(makeRangeVar(RP_SCHEMA, MODEL_NAME, -1), create->inhRelations);
	cleanup = psprintf("ALTER TABLE %s NO INHERIT " RP_SCHEMA "." MODEL_NAME ";"
					   " DROP TABLE " RP_SCHEMA "." MODEL_NAME,
					   quote_qualified_identifier(create->relation->schemaname,
												  create->relation->relname));
	tree_run(text, copy);
	if (SPI_execute(cleanup, false, 0) != SPI_OK_UTILITY)
		elog(ERROR, "could not execute \"%s\"", cleanup);
	return true;
}

/*
 * Return the leading columns that the temporary parent needs, in the sponsor's order. The remaining
 * columns get the right order automatically.
 */
static List *
columns_misplaced(const CreateStmt *create, const RpJoinRows *orders)
{
	List *rest = columns_as_created(create);
	List *wanted = NIL;
	int needed = 0;

	for (int i = 0; i < orders->nrows && create->relation->schemaname != NULL; i++)
	{
		ColumnDef *column = column_find(rest, rp_join_text(orders, i, RP_LIST_ORDER_COLUMN));

		if (column == NULL ||
			strcmp(rp_join_text(orders, i, RP_LIST_ORDER_SCHEMA), create->relation->schemaname) !=
				0 ||
			strcmp(rp_join_text(orders, i, RP_LIST_ORDER_TABLE), create->relation->relname) != 0)
			continue;
		wanted = lappend(wanted, column);
		if (column != linitial(rest))
			needed = list_length(wanted);
		rest = list_delete_ptr(rest, column);
	}
	return list_truncate(wanted, needed);
}

/*
 * Return the columns that the statement gives its table, with only the properties on which parents
 * must agree.
 */
static List *
columns_as_created(const CreateStmt *create)
{
	List *columns = NIL;
	ListCell *cell;

	foreach(cell, create->inhRelations)
	{
		Relation parent = relation_openrv(lfirst(cell), AccessShareLock);

		for (int i = 0; i < RelationGetNumberOfAttributes(parent); i++)
		{
			Form_pg_attribute att = TupleDescAttr(RelationGetDescr(parent), i);
			ColumnDef *column;

			if (att->attisdropped || column_find(columns, NameStr(att->attname)) != NULL)
				continue;
			column = makeColumnDef(NameStr(att->attname), att->atttypid, att->atttypmod,
								   att->attcollation);
			column->storage = att->attstorage;
			column->generated = att->attgenerated;
			if (CompressionMethodIsValid(att->attcompression))
				column->compression = pstrdup(GetCompressionMethodName(att->attcompression));
			columns = lappend(columns, column);
		}
		relation_close(parent, NoLock);
	}
	foreach(cell, create->tableElts)
	{
		ColumnDef *column = copyObjectImpl(lfirst(cell));
		ListCell *constraint;

		if (!IsA(column, ColumnDef) || column_find(columns, column->colname) != NULL)
			continue;
		foreach(constraint, column->constraints)
		{
			if (lfirst_node(Constraint, constraint)->contype == CONSTR_GENERATED &&
				RP_PARENT_GENERATES_TOO)
				column->generated = rp_generated_kind(lfirst(constraint));
		}
		column->constraints = NIL;
		columns = lappend(columns, column);
	}
	return columns;
}

static ColumnDef *
column_find(const List *columns, const char *name)
{
	const ListCell *cell;

	foreach(cell, columns)
	{
		if (strcmp(lfirst_node(ColumnDef, cell)->colname, name) == 0)
			return lfirst(cell);
	}
	return NULL;
}

static void
tree_run(const char *text, Node *tree)
{
	PlannedStmt *statement = makeNode(PlannedStmt);

	statement->commandType = CMD_UTILITY;
	statement->canSetTag = true;
	statement->utilityStmt = tree;
	statement->stmt_location = -1;
	ProcessUtility(statement, text, true, PROCESS_UTILITY_QUERY, NULL, NULL, None_Receiver, NULL);
	CommandCounterIncrement();
}
