/*
 * unnamed_operators.c
 *	  Finds the comparisons whose text does not name the schema of their operator.
 *
 * The server writes such a clause as it was typed. So its text has another meaning with another
 * search_path: citext is then compared as text, without an error.
 *
 * Called by transfer/misread.c and schema/late_rows/using.c.
 */
#include "postgres.h"

#include "catalog/pg_namespace.h"
#include "catalog/pg_operator.h"
#include "nodes/primnodes.h"

#include "query/unnamed_operators.h"
#include "support/depend.h"

/* Return the operators of the comparisons that the parser has made for one clause. */
static List *
comparisons_of(Node *node)
{
	List *operators = NIL;
	const ListCell *cell;

	if (node == NULL)
		return NIL;
	if (IsA(node, OpExpr))
		return list_make1_oid(((OpExpr *) node)->opno);
	if (IsA(node, CaseWhen))
		return comparisons_of((Node *) ((CaseWhen *) node)->expr);
	if (IsA(node, BoolExpr))
		return comparisons_of((Node *) ((BoolExpr *) node)->args);
	foreach(cell, IsA(node, List) ? (List *) node : NIL)
		operators = list_concat(operators, comparisons_of(lfirst(cell)));
	return operators;
}

static RpClause
plain_clause(const char *syntax, List *operators)
{
	return (RpClause) {syntax, operators, PG_CATALOG_NAMESPACE};
}

/* The text of a comparison of rows names the first operator. */
static RpClause
row_clause(List *operators)
{
	RpClause clause = plain_clause("ROW", operators);

	if (operators != NIL)
		clause.schema = rp_object_schema(OperatorRelationId, linitial_oid(operators));
	return clause;
}

RpClause
rp_clause_of(Node *node)
{
	if (IsA(node, DistinctExpr))
		return plain_clause("IS DISTINCT FROM", list_make1_oid(((OpExpr *) node)->opno));
	if (IsA(node, NullIfExpr))
		return plain_clause("NULLIF", list_make1_oid(((OpExpr *) node)->opno));
	if (IsA(node, CaseExpr) && ((CaseExpr *) node)->arg != NULL)
		return plain_clause("CASE", comparisons_of((Node *) ((CaseExpr *) node)->args));
	if (IsA(node, JoinExpr) && ((JoinExpr *) node)->usingClause != NIL)
		return plain_clause("USING", comparisons_of(((JoinExpr *) node)->quals));
	if (IsA(node, RowCompareExpr))
		return row_clause(((RowCompareExpr *) node)->opnos);
	if (IsA(node, SubLink))
		return row_clause(comparisons_of(((SubLink *) node)->testexpr));
	return plain_clause(NULL, NIL);
}

bool
rp_clause_finds(const RpClause *clause, Oid operator)
{
	return rp_object_schema(OperatorRelationId, operator) == clause->schema;
}
