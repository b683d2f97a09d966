/*
 * replaced_calls.c
 *	  Lets the planner call functions of the extension in place of setval(), pg_notify() and the
 *	  functions for advisory locks.
 *
 * The server has no hook for the arguments of a built-in function. The replacements are in
 * sql/set_sequence.c, sql/notify.c and locks/calls.c. They decide everything when they run, so a
 * cached plan stays valid when a setting or the state of the node changes.
 *
 * The limits that a query returns from pg_sequence also pass through a function of ours
 * (sequences/first_held.c).
 *
 * Called by hooks.c.
 */
#include "postgres.h"

#include <ctype.h>

#include "access/htup_details.h"
#include "catalog/pg_language.h"
#include "catalog/pg_proc.h"
#include "catalog/pg_sequence.h"
#include "catalog/pg_type.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/optimizer.h"
#include "parser/parsetree.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/syscache.h"

#include "query/advisory_functions.h"
#include "query/catalog.h"
#include "query/replaced_calls.h"

typedef struct Replaced
{
	Oid function;
	const char *name;
	const char *node_text; /* how a stored parse tree names it */
	const char *replacement;
	int nargs; /* of the replacement */
	Oid types[3];
} Replaced;

#define BUILT_IN(oid, name) oid, name, ":funcid " CppAsString2(oid) " "

static const Replaced replaced[] = {
	{BUILT_IN(F_SETVAL_REGCLASS_INT8, "setval"),
	 "set_sequence",
	 3,
	 {REGCLASSOID, INT8OID, BOOLOID}},
	{BUILT_IN(F_SETVAL_REGCLASS_INT8_BOOL, "setval"),
	 "set_sequence",
	 3,
	 {REGCLASSOID, INT8OID, BOOLOID}},
	{BUILT_IN(F_PG_NOTIFY, "pg_notify"), "send_notification", 2, {TEXTOID, TEXTOID}},
};

static Oid
replacement_find(const char *name, int nargs, const Oid *types)
{
	if (!OidIsValid(rp_schema_oid()))
		return InvalidOid;
	return GetSysCacheOid3(PROCNAMEARGSNSP, Anum_pg_proc_oid, CStringGetDatum(name),
						   PointerGetDatum(buildoidvector(types, nargs)),
						   ObjectIdGetDatum(rp_schema_oid()));
}

Oid
rp_call_replacement(Oid function)
{
	const RpAdvisoryFunction *advisory = rp_advisory_function_find(function);

	if (advisory != NULL)
	{
		const char *name =
			advisory->action == RP_ADVISORY_LOCK ? "advisory_call" : "try_advisory_call";

		return advisory->is_pair
				   ? replacement_find(name, 4, (Oid[]) {INT4OID, INT4OID, OIDOID, BOOLOID})
				   : replacement_find(name, 3, (Oid[]) {INT8OID, OIDOID, BOOLOID});
	}
	for (const Replaced *row = replaced; row < replaced + lengthof(replaced); row++)
	{
		if (row->function == function)
			return replacement_find(row->replacement, row->nargs, row->types);
	}
	return InvalidOid;
}

static bool
has_table(Node *node, void *context)
{
	if (node == NULL)
		return false;
	if (IsA(node, RangeTblEntry))
		return ((RangeTblEntry *) node)->rtekind == RTE_RELATION;
	if (IsA(node, Query))
		return query_tree_walker((Query *) node, has_table, context, QTW_EXAMINE_RTES_BEFORE);
	return expression_tree_walker(node, has_table, context);
}

/* Add which function a call stands for, and whether its key comes from the rows of a table. */
static void
advisory_arguments_add(FuncExpr *call, Node *query)
{
	bool is_for_row = contain_vars_of_level((Node *) call->args, 0) && has_table(query, NULL);

	call->args = lappend(call->args, makeConst(OIDOID, -1, InvalidOid, sizeof(Oid),
											   ObjectIdGetDatum(call->funcid), false, true));
	call->args = lappend(call->args, makeBoolConst(is_for_row, false));
}

/* Wrap seqmin and seqmax in an expression of the query `context`, but not in its subqueries. */
static Node *
limits_wrap(Node *node, void *context)
{
	const Var *limit = (Var *) node;
	Var *sequence;
	Oid function;

	if (node == NULL || IsA(node, Query))
		return node;
	if (!IsA(node, Var))
		return expression_tree_mutator(node, limits_wrap, context);
	if (limit->varlevelsup != 0 ||
		rt_fetch(limit->varno, ((Query *) context)->rtable)->relid != SequenceRelationId ||
		(limit->varattno != Anum_pg_sequence_seqmin && limit->varattno != Anum_pg_sequence_seqmax))
		return node;
	function = replacement_find("get_sequence_limit", 2, (Oid[]) {OIDOID, INT8OID});
	if (!OidIsValid(function))
		return node;
	sequence = (Var *) copyObjectImpl(limit);
	sequence->varattno = sequence->varattnosyn = Anum_pg_sequence_seqrelid;
	sequence->varnosyn = sequence->varno;
	sequence->vartype = OIDOID;
	return (Node *) makeFuncExpr(function, INT8OID, list_make2(sequence, node), InvalidOid,
								 InvalidOid, COERCE_EXPLICIT_CALL);
}

static void
limits_replace(Query *query)
{
	const ListCell *cell;

	foreach(cell, query->rtable)
	{
		if (unlikely(lfirst_node(RangeTblEntry, cell)->relid == SequenceRelationId) &&
			query->commandType == CMD_SELECT && query->groupClause == NIL)
		{
			query->targetList = (List *) limits_wrap((Node *) query->targetList, query);
			return;
		}
	}
}

/* `context` is the whole tree. */
static bool
calls_replace(Node *node, void *context)
{
	/* each query that is planned pays for this walk, and most of its nodes are leaves */
	if (node == NULL || IsA(node, Var) || IsA(node, Const) || IsA(node, RangeTblRef))
		return false;
	if (IsA(node, Query))
	{
		limits_replace((Query *) node);
		return query_tree_walker((Query *) node, calls_replace, context, 0);
	}
	if (IsA(node, FuncExpr))
	{
		FuncExpr *call = (FuncExpr *) node;
		Oid function = rp_call_replacement(call->funcid);

		if (OidIsValid(function) && call->funcid == F_SETVAL_REGCLASS_INT8)
			call->args = lappend(call->args, makeBoolConst(true, false));
		if (OidIsValid(function) && rp_advisory_function_find(call->funcid) != NULL)
			advisory_arguments_add(call, context);
		if (OidIsValid(function))
			call->funcid = function;
	}
	return expression_tree_walker(node, calls_replace, context);
}

void
rp_calls_replace(Node *expression)
{
	(void) calls_replace(expression, expression);
}

static bool
has_word(const char *text, const char *word)
{
	for (const char *at = text; (at = strcasestr(at, word)) != NULL; at++)
	{
		if ((at == text || !isalpha((unsigned char) at[-1])) &&
			!isalpha((unsigned char) at[strlen(word)]))
			return true;
	}
	return false;
}

/* Return whether the text or the parse tree of a body may call a function for advisory locks. */
static bool
may_call_advisory(const char *source)
{
	static const char field[] = ":funcid ";
	bool may_call = has_word(source, "advisory");

	for (const char *at = source; !may_call && (at = strstr(at, field)) != NULL; at++)
		may_call = rp_advisory_function_find(atooid(at + strlen(field))) != NULL;
	return may_call && OidIsValid(rp_call_replacement(F_PG_ADVISORY_LOCK_INT8));
}

bool
rp_calls_forbid_inlining(Oid function)
{
	HeapTuple tuple = SearchSysCache1(PROCOID, ObjectIdGetDatum(function));
	bool may_call = false;

	if (!HeapTupleIsValid(tuple))
		return false;
	if (((Form_pg_proc) GETSTRUCT(tuple))->prolang == SQLlanguageId)
	{
		bool is_null;
		Datum body = SysCacheGetAttr(PROCOID, tuple, Anum_pg_proc_prosqlbody, &is_null);
		char *source = TextDatumGetCString(
			is_null ? SysCacheGetAttr(PROCOID, tuple, Anum_pg_proc_prosrc, &is_null) : body);

		/* the body is either a text, or a parse tree */
		may_call = may_call_advisory(source);
		for (const Replaced *row = replaced; row < replaced + lengthof(replaced); row++)
			may_call |= (has_word(source, row->name) || strstr(source, row->node_text) != NULL) &&
						OidIsValid(rp_call_replacement(row->function));
		pfree(source);
	}
	ReleaseSysCache(tuple);
	return may_call;
}
