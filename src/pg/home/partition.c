/*
 * partition.c
 *	  Finds the partitions into which an INSERT writes, if they have different homes.
 *
 * For each row and partition, the constraint of the partition is computed with the values of the row, or their defaults. The
 * result is known if these are constants, or depend only on the time of the transaction, which the home takes over. It is not
 * if a key is computed by a volatile function, such as nextval(), or comes from a query.
 */
#include "postgres.h"

#include "access/table.h"
#include "access/transam.h"
#include "catalog/pg_class.h"
#include "catalog/pg_inherits.h"
#include "catalog/pg_proc.h"
#include "miscadmin.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/optimizer.h"
#include "rewrite/rewriteHandler.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/partcache.h"
#include "utils/rel.h"

#include "home/partition.h"

/* A row that is compared with a partition. */
typedef struct Row
{
	const Query *query;
	const List *values;			/* of VALUES with several rows; else NIL */
	Oid			table;
	Oid			partition;
} Row;

/* Return the default of a column. */
static Node *
default_of(Oid table, AttrNumber column)
{
	Relation	rel = table_open(table, AccessShareLock);
	Form_pg_attribute att = TupleDescAttr(RelationGetDescr(rel), column - 1);
	Node	   *value = build_column_default(rel, column);

	if (value == NULL)
		value = (Node *) makeNullConst(att->atttypid, att->atttypmod, att->attcollation);
	table_close(rel, AccessShareLock);
	return value;
}

/*
 * Replace functions of the server that depend only on the time of the transaction, and on settings that the home takes over, by
 * their results.
 */
static Node *
time_fix(Node *node, void *arg)
{
	FuncExpr   *call;
	OpExpr	   *operation;
	ListCell   *cell;

	if (node == NULL)
		return NULL;
	if (IsA(node, Query))
		return (Node *) query_tree_mutator((Query *) node, time_fix, arg, 0);
	if (IsA(node, SQLValueFunction) && ((SQLValueFunction *) node)->op <= SVFOP_LOCALTIMESTAMP_N)
		return (Node *) evaluate_expr((Expr *) node, exprType(node), exprTypmod(node), exprCollation(node));
	node = expression_tree_mutator(node, time_fix, arg);
	/* now() - interval '1 day'; the planner itself computes what is immutable */
	operation = IsA(node, OpExpr) ? (OpExpr *) node : NULL;
	if (operation != NULL && list_length(operation->args) == 2 && IsA(linitial(operation->args), Const) &&
		IsA(lsecond(operation->args), Const) && !operation->opretset && operation->opno < FirstNormalObjectId &&
		func_volatile(get_opcode(operation->opno)) == PROVOLATILE_STABLE)
		return (Node *) evaluate_expr((Expr *) node, exprType(node), exprTypmod(node), exprCollation(node));
	if (!IsA(node, FuncExpr))
		return node;
	call = (FuncExpr *) node;
	if (call->funcid >= FirstNormalObjectId || func_volatile(call->funcid) == PROVOLATILE_VOLATILE || call->funcretset)
		return node;
	if (call->args == NIL && call->funcid != F_NOW && call->funcid != F_TRANSACTION_TIMESTAMP &&
		call->funcid != F_STATEMENT_TIMESTAMP)
		return node;
	foreach(cell, call->args)
	{
		if (!IsA(lfirst(cell), Const))
			return node;
	}
	return (Node *) evaluate_expr((Expr *) node, exprType(node), exprTypmod(node), exprCollation(node));
}

Query *
rp_query_at_present(Query *query)
{
	return query_tree_mutator(query, time_fix, NULL, 0);
}

/* Replace a column of the partition by the value in the row. */
static Node *
column_replace(Node *node, void *arg)
{
	const Row  *row = arg;
	ListCell   *cell;
	AttrNumber	column;

	if (node == NULL || !IsA(node, Var))
		return node == NULL ? NULL : expression_tree_mutator(node, column_replace, arg);
	/* the columns of a partition can have another order */
	column = get_attnum(row->table, get_attname(row->partition, ((Var *) node)->varattno, false));
	foreach(cell, row->query->targetList)
	{
		const TargetEntry *target = lfirst(cell);

		if (target->resno != column)
			continue;
		if (IsA(target->expr, Var) && row->values != NIL)
			node = list_nth(row->values, ((Var *) target->expr)->varattno - 1);
		else
			node = (Node *) target->expr;
		return IsA(node, SetToDefault) ? default_of(row->table, column) : copyObject(node);
	}
	return default_of(row->table, column);
}

/* Return whether a row belongs to its partition. *known becomes false if that cannot be computed yet. */
static bool
row_fits(Row *row, bool *known)
{
	Relation	partition = table_open(row->partition, AccessShareLock);
	Node	   *constraint = (Node *) make_ands_explicit(RelationGetPartitionQual(partition));
	Node	   *result = eval_const_expressions(NULL, time_fix(eval_const_expressions(NULL, column_replace(constraint, row)), NULL));

	table_close(partition, AccessShareLock);
	if (IsA(result, Const))
		return !((Const *) result)->constisnull && DatumGetBool(((Const *) result)->constvalue);
	*known = false;
	return false;
}

/* Set row->partition to the one that the row belongs to. Returns false if there is none, or it is not known. */
static bool
partition_find(Row *row, const List *partitions, bool *known)
{
	ListCell   *cell;

	foreach(cell, partitions)
	{
		CHECK_FOR_INTERRUPTS();
		row->partition = lfirst_oid(cell);
		if (get_rel_relkind(row->partition) != RELKIND_PARTITIONED_TABLE && row_fits(row, known))
			return true;
		if (!*known)
			return false;
	}
	return false;
}

List *
rp_insert_partitions(const Query *query)
{
	const RangeTblEntry *target = list_nth(query->rtable, query->resultRelation - 1);
	List	   *partitions = find_all_inheritors(target->relid, NoLock, NULL);
	List	   *found = NIL;
	List	   *rows = list_make1(NIL);
	/* another INSERT in the same statement has rows of its own; OVERRIDING USER VALUE replaces values */
	bool		known = query->commandType == CMD_INSERT && target->relkind == RELKIND_PARTITIONED_TABLE &&
		!query->hasModifyingCTE && query->override != OVERRIDING_USER_VALUE;
	MemoryContext memory = AllocSetContextCreate(CurrentMemoryContext, "replp2p row of a partition", ALLOCSET_DEFAULT_SIZES);
	ListCell   *cell;

	foreach(cell, query->rtable)
	{
		const RangeTblEntry *entry = lfirst(cell);

		if (entry->rtekind == RTE_VALUES)
			rows = entry->values_lists;
	}
	foreach(cell, rows)
	{
		Row			row = {query, lfirst(cell), target->relid, InvalidOid};
		MemoryContext old = MemoryContextSwitchTo(memory);
		bool		fits = known && partition_find(&row, partitions, &known);

		MemoryContextSwitchTo(old);
		MemoryContextReset(memory);
		if (fits)
			found = list_append_unique_oid(found, row.partition);
	}
	MemoryContextDelete(memory);
	return known ? found : NIL;
}
