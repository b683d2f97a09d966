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
#include "catalog/pg_type.h"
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

/* check_functions_in_node() callback: can the function have another result at the home? */
static bool
function_varies(Oid function, void *context)
{
	(void) context;
	if (function >= FirstNormalObjectId || func_volatile(function) == PROVOLATILE_VOLATILE || get_func_retset(function) ||
		get_func_rettype(function) == RECORDOID)
		return true;
	return get_func_nargs(function) == 0 && function != F_NOW && function != F_TRANSACTION_TIMESTAMP &&
		function != F_STATEMENT_TIMESTAMP;
}

/* Return whether an expression depends on more than the time of the transaction, and settings that the home takes over. */
static bool
varies(Node *node, void *context)
{
	if (node == NULL)
		return false;
	switch (nodeTag(node))
	{
		case T_Const:
			return false;
		case T_SQLValueFunction:
			return ((SQLValueFunction *) node)->op > SVFOP_LOCALTIMESTAMP_N;
		case T_List:
		case T_FuncExpr:
		case T_OpExpr:
		case T_NullIfExpr:
		case T_BoolExpr:
		case T_RelabelType:
		case T_CoerceViaIO:
		case T_CaseExpr:
		case T_CoalesceExpr:
		case T_MinMaxExpr:
			return check_functions_in_node(node, function_varies, NULL) || expression_tree_walker(node, varies, context);
		default:
			return true;
	}
}

/*
 * Replace the largest parts of a simplified expression that do not vary by their results: now() - interval '1 day', for example.
 * Parts that the server may never compute stay, because they could raise an error.
 */
static Node *
time_fix(Node *node, void *arg)
{
	if (node == NULL || IsA(node, Const))
		return node;
	if (!IsA(node, List) && !varies(node, NULL))
		return (Node *) evaluate_expr((Expr *) node, exprType(node), exprTypmod(node), exprCollation(node));
	if (IsA(node, CaseExpr) || IsA(node, CoalesceExpr))
		return node;
	return expression_tree_mutator(node, time_fix, arg);
}

/* Compute as much of an expression as is known now. Simplifying also gives functions their default arguments. */
static Node *
at_present(Node *expression)
{
	return eval_const_expressions(NULL, time_fix(eval_const_expressions(NULL, expression), NULL));
}

/* query_tree_walker() callback: do that for all conditions of WHERE and ON. */
static bool
conditions_compute(Node *node, void *context)
{
	if (node == NULL)
		return false;
	if (IsA(node, Query))
		return query_tree_walker((Query *) node, conditions_compute, context, 0);
	if (IsA(node, FromExpr))
		((FromExpr *) node)->quals = at_present(((FromExpr *) node)->quals);
	else if (IsA(node, JoinExpr))
		((JoinExpr *) node)->quals = at_present(((JoinExpr *) node)->quals);
	return expression_tree_walker(node, conditions_compute, context);
}

Query *
rp_query_at_present(Query *query)
{
	(void) conditions_compute((Node *) query, NULL);
	return query;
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
	Node	   *result = at_present(column_replace(constraint, row));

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
