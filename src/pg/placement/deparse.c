/*
 * deparse.c
 *	  Writes expressions as SQL that is unambiguous for a holder.
 *
 * Each function, operator and type is named with its schema, and its arguments have exactly the
 * types for which it was chosen here. Each argument has an explicit collation. Values are never
 * part of the text. serve_query.c accepts this syntax and no other.
 *
 * The server's deparsing functions are meant for statements as a client has written them. In a
 * planned expression they lose collations.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "catalog/pg_collation.h"
#include "catalog/pg_type.h"
#include "executor/executor.h"
#include "miscadmin.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/clauses.h"
#include "optimizer/optimizer.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/syscache.h"

#include "placement/builtin.h"
#include "placement/deparse.h"
#include "query/collation.h"
#include "rights/owner.h"

static char *node_text(RpDeparse *deparse, Node *node);

/* Return the schema of a collation, and *name. */
static char *
collation_names(Oid collation, char **name)
{
	HeapTuple tuple = SearchSysCache1(COLLOID, ObjectIdGetDatum(collation));
	Oid schema;

	if (!HeapTupleIsValid(tuple))
		elog(ERROR, "cache lookup failed for collation %u", collation);
	*name = pstrdup(NameStr(((Form_pg_collation) GETSTRUCT(tuple))->collname));
	schema = ((Form_pg_collation) GETSTRUCT(tuple))->collnamespace;
	ReleaseSysCache(tuple);
	return get_namespace_name(schema);
}

/* Note that the result depends on a collation. Returns false if that may differ on a holder. */
static bool
collation_note(RpDeparse *deparse, Oid collation, bool by_order)
{
	if (!OidIsValid(collation) || (!by_order && get_collation_isdeterministic(collation)))
		return true;
	deparse->collations = list_append_unique_oid(deparse->collations, collation);
	return rp_collation_order(collation) != NULL;
}

static char *
collated_text(RpDeparse *deparse, Node *node, Oid collation)
{
	char *text = node_text(deparse, node);
	char *name;
	char *schema;

	if (text == NULL || !type_is_collatable(exprType(node)))
		return text;
	if (!OidIsValid(collation))
		return NULL;
	schema = collation_names(collation, &name);
	return psprintf("(%s COLLATE %s)", text, quote_qualified_identifier(schema, name));
}

/* Return expressions, or the entries of a target list, with a text between them. */
static char *
list_text(RpDeparse *deparse, List *nodes, Oid collation, const char *between)
{
	StringInfoData all;
	ListCell *cell;

	initStringInfo(&all);
	foreach(cell, nodes)
	{
		Node *node = lfirst(cell);
		char *text =
			collated_text(deparse,
						  IsA(node, TargetEntry) ? (Node *) ((TargetEntry *) node)->expr : node,
						  collation);

		if (text == NULL)
			return NULL;
		appendStringInfo(&all, "%s%s", all.len > 0 ? between : "", text);
	}
	return all.data;
}

/* Return a text in parentheses, between two others; NULL if it is NULL. */
static char *
enclosed(const char *before, const char *text, const char *after)
{
	return text != NULL ? psprintf("(%s%s%s)", before, text, after) : NULL;
}

static char *
param_text(RpDeparse *deparse, Node *node)
{
	int n = 0;

	while (n < list_length(deparse->params) && !equal(list_nth(deparse->params, n), node))
		n++;
	if (n == list_length(deparse->params))
		deparse->params = lappend(deparse->params, node);
	return psprintf("$%d", n + 1);
}

static char *
relabel_text(RpDeparse *deparse, RelabelType *relabel)
{
	Oid type = getBaseType(relabel->resulttype);
	char *text = node_text(deparse, (Node *) relabel->arg);

	if (type == exprType((Node *) relabel->arg))
		return text;
	return type >= FirstGenbkiObjectId
			   ? NULL
			   : enclosed("", text,
						  psprintf("::%s", format_type_extended(type, -1,
																FORMAT_TYPE_TYPEMOD_GIVEN |
																	FORMAT_TYPE_FORCE_QUALIFY)));
}

/* quantifier: "", ANY or ALL. */
static char *
operator_text(RpDeparse *deparse, Oid operator, List * args, Oid collation, const char *quantifier)
{
	char *left = list_length(args) == 2 ? collated_text(deparse, linitial(args), collation) : "";
	char *right = collated_text(deparse, llast(args), collation);
	Oid type = exprType(linitial(args));
	bool is_equality =
		op_hashjoinable(operator, type) ||
		(OidIsValid(get_negator(operator)) && op_hashjoinable(get_negator(operator), type));

	if (left == NULL ||
		right == NULL ||
		operator>= FirstGenbkiObjectId || !collation_note(deparse, collation, !is_equality))
		return NULL;
	return psprintf("(%s OPERATOR(pg_catalog.%s) %s(%s))", left, get_opname(operator), quantifier,
					right);
}

static char *
call_text(RpDeparse *deparse, Oid function, const char *prefix, List *args, Oid collation)
{
	char *text = list_text(deparse, args, collation, ", ");

	if (text == NULL || !collation_note(deparse, collation, true))
		return NULL;
	return psprintf("pg_catalog.%s(%s%s)", quote_identifier(get_func_name(function)), prefix, text);
}

static char *
aggregate_text(RpDeparse *deparse, Aggref *aggregate)
{
	char *call = call_text(deparse, aggregate->aggfnoid,
						   aggregate->aggstar              ? "*"
						   : aggregate->aggdistinct != NIL ? "DISTINCT "
														   : "",
						   aggregate->args, aggregate->inputcollid);

	if (call == NULL || aggregate->aggfilter == NULL)
		return call;
	return enclosed(psprintf("%s FILTER (WHERE ", call),
					node_text(deparse, (Node *) aggregate->aggfilter), ")");
}

static char *
case_text(RpDeparse *deparse, CaseExpr *expression)
{
	StringInfoData cases;
	ListCell *cell;

	if (expression->arg != NULL)
		return NULL;
	initStringInfo(&cases);
	foreach(cell, expression->args)
	{
		char *when = node_text(deparse, (Node *) lfirst_node(CaseWhen, cell)->expr);
		char *then = collated_text(deparse, (Node *) lfirst_node(CaseWhen, cell)->result,
								   expression->casecollid);

		if (when == NULL || then == NULL)
			return NULL;
		appendStringInfo(&cases, " WHEN %s THEN %s", when, then);
	}
	return enclosed(psprintf("CASE%s ELSE ", cases.data),
					collated_text(deparse, (Node *) expression->defresult, expression->casecollid),
					" END");
}

static char *
node_text(RpDeparse *deparse, Node *node)
{
	static const char *const tests[] = {
		[IS_TRUE] = " IS TRUE",       [IS_NOT_TRUE] = " IS NOT TRUE",
		[IS_FALSE] = " IS FALSE",     [IS_NOT_FALSE] = " IS NOT FALSE",
		[IS_UNKNOWN] = " IS UNKNOWN", [IS_NOT_UNKNOWN] = " IS NOT UNKNOWN"};
	FuncExpr *call = (FuncExpr *) node;
	OpExpr *operation = (OpExpr *) node;
	ScalarArrayOpExpr *any = (ScalarArrayOpExpr *) node;
	BoolExpr *logic = (BoolExpr *) node;

	check_stack_depth();
	CHECK_FOR_INTERRUPTS();
	if (list_member_ptr(deparse->params, node))
		return param_text(deparse, node);
	if (!rp_node_is_builtin(node))
		return NULL;
	switch (nodeTag(node))
	{
		case T_Var:
			if ((Index) ((Var *) node)->varno != deparse->varno)
				return param_text(deparse, node);
			return pstrdup(
				quote_identifier(get_attname(deparse->relid, ((Var *) node)->varattno, false)));
		case T_Const:
		case T_Param:
			return param_text(deparse, node);
		case T_RelabelType:
			return relabel_text(deparse, (RelabelType *) node);
		case T_FuncExpr:
			return call->funcvariadic
					   ? NULL
					   : call_text(deparse, call->funcid, "", call->args, call->inputcollid);
		case T_Aggref:
			return aggregate_text(deparse, (Aggref *) node);
		case T_OpExpr:
			return operator_text(deparse, operation->opno, operation->args, operation->inputcollid,
								 "");
		case T_ScalarArrayOpExpr:
			return operator_text(deparse, any->opno, any->args, any->inputcollid,
								 any->useOr ? "ANY " : "ALL ");
		case T_BoolExpr:
			return enclosed(logic->boolop == NOT_EXPR ? "NOT " : "",
							list_text(deparse, logic->args, InvalidOid,
									  logic->boolop == OR_EXPR ? " OR " : " AND "),
							"");
		case T_NullTest:
			return enclosed("", node_text(deparse, (Node *) ((NullTest *) node)->arg),
							((NullTest *) node)->nulltesttype == IS_NULL ? " IS NULL"
																		 : " IS NOT NULL");
		case T_BooleanTest:
			return enclosed("", node_text(deparse, (Node *) ((BooleanTest *) node)->arg),
							tests[((BooleanTest *) node)->booltesttype]);
		case T_CaseExpr:
			return case_text(deparse, (CaseExpr *) node);
		case T_CoalesceExpr:
			return enclosed("COALESCE(",
							list_text(deparse, ((CoalesceExpr *) node)->args,
									  ((CoalesceExpr *) node)->coalescecollid, ", "),
							")");
		default:
			return NULL;
	}
}

/* Return whether an expression needs a row of the shell, or a subquery. */
static bool
needs_row(Node *node, void *deparse)
{
	if (node == NULL)
		return false;
	if (IsA(node, Var))
		return (Index) ((Var *) node)->varno == ((RpDeparse *) deparse)->varno;
	return IsA(node, Aggref) || IsA(node, SubPlan) || IsA(node, AlternativeSubPlan) ||
		   IsA(node, PlaceHolderVar) || expression_tree_walker(node, needs_row, deparse);
}

bool
rp_is_scan_constant(const RpDeparse *deparse, Node *expression)
{
	return !needs_row(expression, unconstify(RpDeparse *, deparse)) &&
		   !contain_volatile_functions(expression);
}

/* If an attempt has produced a text, keep the parameters and collations that it has noted. */
static char *
text_accept(RpDeparse *deparse, const RpDeparse *tried, char *text)
{
	if (text != NULL)
		*deparse = *tried;
	return text;
}

static RpDeparse
deparse_copy(const RpDeparse *deparse)
{
	return (RpDeparse) {deparse->varno, deparse->relid, list_copy(deparse->params),
						list_copy(deparse->collations)};
}

char *
rp_deparse(RpDeparse *deparse, Expr *expression)
{
	RpDeparse tried = deparse_copy(deparse);

	return text_accept(deparse, &tried, node_text(&tried, (Node *) expression));
}

char *
rp_deparse_condition(RpDeparse *deparse, Expr *condition)
{
	RpDeparse tried = deparse_copy(deparse);
	ListCell *cell;

	foreach(cell, IsA(condition, OpExpr)              ? ((OpExpr *) condition)->args
				  : IsA(condition, ScalarArrayOpExpr) ? ((ScalarArrayOpExpr *) condition)->args
													  : NIL)
	{
		if (rp_is_scan_constant(deparse, lfirst(cell)) &&
			rp_type_is_builtin(getBaseType(exprType(lfirst(cell)))))
			tried.params = list_append_unique_ptr(tried.params, lfirst(cell));
	}
	return text_accept(deparse, &tried, node_text(&tried, (Node *) condition));
}

char *
rp_deparse_compared(RpDeparse *deparse, Expr *expression, Oid collation, bool by_order)
{
	RpDeparse tried = deparse_copy(deparse);

	return text_accept(deparse, &tried,
					   collation_note(&tried, collation, by_order)
						   ? collated_text(&tried, (Node *) expression, collation)
						   : NULL);
}

bool
rp_request_query(RpRequest *request, const char *text, List *params, ExprContext *context,
				 const List *collations)
{
	StringInfoData values;
	StringInfoData orders;
	ListCell *cell;

	initStringInfo(&values);
	foreach(cell, params)
	{
		bool isnull;
		Datum value = ExecEvalExprSwitchContext(lfirst(cell), context, &isnull);
		RpOwner before = {0};
		RpCodec codec;

		rp_codec_init(&codec, exprType((Node *) ((ExprState *) lfirst(cell))->expr));
		rp_codec_put_type(&codec, &values);
		if (codec.form == RP_CODEC_TEXT)
			rp_client_begin_pinned(&before);
		rp_codec_put(&codec, &values, value, isnull);
		rp_owner_end(&before);
	}
	initStringInfo(&orders);
	foreach(cell, collations)
	{
		char *name;

		rp_codec_put_text(&orders, collation_names(lfirst_oid(cell), &name));
		rp_codec_put_text(&orders, name);
		rp_codec_put_text(&orders, rp_collation_order(lfirst_oid(cell)));
	}
	request->fetch.query = (P2pBytes) {(const uint8 *) text, strlen(text)};
	request->fetch.values = rp_bytes_of(&values);
	request->fetch.collations = rp_bytes_of(&orders);
	return Max(request->fetch.query.length, request->fetch.values.length) <= P2P_FETCH_MAX_BLOCK;
}
