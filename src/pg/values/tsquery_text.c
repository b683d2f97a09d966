/*
 * tsquery_text.c
 *	  Returns a text of a tsquery from which the server reads an equal one.
 *
 * tsqueryout() omits the parentheses of a & (b & c), although a & b & c is another key. It also
 * omits those of !(!a), and the server cannot read more than 32 negations in a row.
 */
#include "postgres.h"

#include "lib/stringinfo.h"
#include "miscadmin.h"
#include "tsearch/ts_utils.h"
#include "utils/builtins.h"

#include "values/tsquery_text.h"

static void
lexeme_append(StringInfo out, TSQuery query, QueryItem *item)
{
	QTNode node = {.valnode = item, .word = GETOPERAND(query) + item->qoperand.distance};
	TSQuery alone = QTN2QT(&node);
	char *text = DatumGetCString(DirectFunctionCall1(tsqueryout, TSQueryGetDatum(alone)));

	appendStringInfoString(out, text);
	pfree(text);
	pfree(alone);
}

static void
operator_append(StringInfo out, const QueryOperator *op)
{
	if (op->oper == OP_NOT)
		appendStringInfoChar(out, '!');
	else if (op->oper != OP_PHRASE)
		appendStringInfoString(out, op->oper == OP_AND ? " & " : " | ");
	else if (op->distance == 1)
		appendStringInfoString(out, " <-> ");
	else
		appendStringInfo(out, " <%d> ", op->distance);
}

/* Append a subtree. It gets parentheses if the priority of its operator is below `least`. */
static void
tree_append(StringInfo out, TSQuery query, QueryItem *item, int least)
{
	int priority;

	check_stack_depth();
	if (item->type == QI_VAL)
	{
		lexeme_append(out, query, item);
		return;
	}
	priority = QO_PRIORITY(item);
	if (priority < least)
		appendStringInfoString(out, "( ");
	if (item->qoperator.oper != OP_NOT)
		tree_append(out, query, item + item->qoperator.left, priority);
	operator_append(out, &item->qoperator);
	tree_append(out, query, item + 1, priority + 1);
	if (priority < least)
		appendStringInfoString(out, " )");
}

char *
rp_tsquery_text(Datum value)
{
	TSQuery query = DatumGetTSQuery(value);
	StringInfoData out;

	initStringInfo(&out);
	if (query->size > 0)
		tree_append(&out, query, GETQUERY(query), 0);
	return out.data;
}
