/*
 * serve_query.c
 *	  Checks the query in a FETCH, and plans it.
 *
 * The sender has checked its client's rights and row security, and proves only that it is a member.
 * So nothing in the query may run code of a user. There are two checks:
 *
 *	  - Before analysis, only the syntax that placement/deparse.c writes is allowed. It has no
 *		literals, because analysis would call their input functions, which check the constraints of
 *		domains.
 *	  - After analysis, each node must be built-in. Names are resolved in pg_catalog alone, but
 *		analysis can add a user's cast.
 *
 * The query is not rewritten, so no policy and no rule applies. The planner runs as the owner of
 * the table, because it simplifies the expressions of the table's indexes.
 */
#include "postgres.h"

#include "catalog/namespace.h"
#include "mb/pg_wchar.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "parser/analyze.h"
#include "storage/lmgr.h"
#include "tcop/tcopprot.h"
#include "utils/rel.h"

#include "placement/builtin.h"
#include "placement/serve_query.h"
#include "query/collation.h"
#include "rights/actor.h"
#include "rights/owner.h"
#include "server/compat_planner.h"
#include "server/compat_rights.h"
#include "server/compat_version.h"
#include "values/codec.h"

pg_noreturn static void
query_refuse(void)
{
	ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
			errmsg("only built-in immutable expressions are computed for another node"));
}

/* raw_expression_tree_walker() callback: is there syntax that no node sends? */
static bool
has_other_syntax(Node *node, void *context)
{
	const P2pFetch *fetch = context;
	const RangeVar *table = (RangeVar *) node;
	const TypeName *type = (TypeName *) node;

	if (node == NULL)
		return false;
	switch (nodeTag(node))
	{
		case T_RangeVar:
			return table->inh || table->schemaname == NULL ||
				   strcmp(table->schemaname, fetch->schema) != 0 ||
				   strcmp(table->relname, fetch->table) != 0;
		case T_TypeName:
			return type->typmods != NIL;
		case T_A_Const: /* the number of a column */
			return ((A_Const *) node)->isnull || !IsA(&((A_Const *) node)->val, Integer);
		case T_SelectStmt:
		case T_List:
		case T_ResTarget:
		case T_SortBy:
		case T_ColumnRef:
		case T_ParamRef:
		case T_A_Expr:
		case T_BoolExpr:
		case T_NullTest:
		case T_BooleanTest:
		case T_FuncCall:
		case T_TypeCast:
		case T_CollateClause:
		case T_CaseExpr:
		case T_CoalesceExpr:
			return raw_expression_tree_walker(node, has_other_syntax, context);
		default:
			return true;
	}
}

/*
 * query_tree_walker() callback: is there anything that is not built-in? A result may be any column.
 */
static bool
has_other_node(Node *node, void *context)
{
	if (node == NULL)
		return false;
	if (IsA(node, TargetEntry) && context != NULL && ((TargetEntry *) node)->ressortgroupref == 0 &&
		IsA(((TargetEntry *) node)->expr, Var))
		return ((Var *) ((TargetEntry *) node)->expr)->varattno <= 0;
	if (IsA(node, List) || IsA(node, TargetEntry) || IsA(node, SortGroupClause))
		return expression_tree_walker(node, has_other_node, context);
	return !rp_node_is_builtin(node) || expression_tree_walker(node, has_other_node, NULL);
}

/* ERROR unless each collation of a request has the same order here. */
static void
collations_check(const P2pFetch *fetch)
{
	P2pReader r;

	p2p_reader_init(&r, fetch->collations.bytes, fetch->collations.length);
	while (p2p_reader_left(&r) > 0)
	{
		char *schema = rp_codec_get_name(&r);
		char *name = rp_codec_get_name(&r);
		Oid collation = get_collation_oid(list_make2(makeString(schema), makeString(name)), false);
		const char *order = rp_collation_order(collation);

		if (order == NULL || strcmp(order, rp_codec_get_name(&r)) != 0)
			ereport(ERROR, errcode(ERRCODE_COLLATION_MISMATCH),
					errmsg("collation \"%s\" sorts differently on this node", name));
	}
}

/* Read the parameters, and return their types in *types. */
static ParamListInfo
parameters_read(const P2pFetch *fetch, Oid **types)
{
	List *found = NIL;
	ParamListInfo params;
	P2pReader r;

	p2p_reader_init(&r, fetch->values.bytes, fetch->values.length);
	while (p2p_reader_left(&r) > 0)
	{
		ParamExternData *param = palloc_object(ParamExternData);
		RpCodec codec;

		param->ptype = rp_codec_get_type(&r);
		if (!OidIsValid(param->ptype) || !rp_type_is_builtin(param->ptype))
			query_refuse();
		rp_codec_init(&codec, param->ptype);
		param->value = rp_codec_get(&codec, &r, &param->isnull);
		param->pflags = PARAM_FLAG_CONST;
		found = lappend(found, param);
	}
	params = makeParamList(list_length(found));
	*types = palloc_array(Oid, params->numParams);
	for (int i = 0; i < params->numParams; i++)
	{
		params->params[i] = *(ParamExternData *) list_nth(found, i);
		(*types)[i] = params->params[i].ptype;
	}
	return params;
}

/* Return the only statement of a text. */
static RawStmt *
text_parse(const P2pFetch *fetch, const char *text)
{
	List *parsed;
	SelectStmt *select;

	(void) pg_verify_mbstr(GetDatabaseEncoding(), text, (int) strlen(text), false);
	parsed = pg_parse_query(text);
	select = list_length(parsed) == 1 ? (SelectStmt *) linitial_node(RawStmt, parsed)->stmt : NULL;
	if (select == NULL || !IsA(select, SelectStmt) || list_length(select->fromClause) != 1 ||
		select->distinctClause != NIL ||
		has_other_syntax((Node *) select, unconstify(P2pFetch *, fetch)))
		query_refuse();
	return linitial(parsed);
}

/* ERROR unless a query sorts and groups by built-in operators only. */
static void
orders_check(const List *clauses)
{
	ListCell *cell;

	foreach(cell, clauses)
	{
		if (lfirst_node(SortGroupClause, cell)->sortop >= FirstGenbkiObjectId)
			query_refuse();
	}
}

RpFetchPlan
rp_fetch_plan(const P2pFetch *fetch, Relation rel)
{
	char *text = pnstrdup((const char *) fetch->query.bytes, fetch->query.length);
	RawStmt *raw = text_parse(fetch, text);
	Oid *types;
	ParamListInfo params = parameters_read(fetch, &types);
	PlannedStmt *plan;
	Query *query;
	RpOwner before;

	Assert(CheckRelationLockedByMe(rel, AccessShareLock, true));
	rp_owner_leave_for_catalog(&before); /* the owner need not have a right on the schema */
	collations_check(fetch);
	query = parse_analyze_fixedparams(raw, text, types, params->numParams, NULL);
	rp_owner_end(&before);
	if (linitial_node(RangeTblEntry, query->rtable)->relid != RelationGetRelid(rel) ||
		has_other_node((Node *) list_make5(query->targetList, query->jointree->quals,
										   query->havingQual, query->limitCount,
										   query->limitOffset),
					   query))
		query_refuse();
	orders_check(query->sortClause);
	rp_query_privilege_checks_skip(query);

	/* an order is asked for when the client may need only the first rows */
	plan = rp_query_plan(query, text, query->sortClause != NIL ? CURSOR_OPT_FAST_PLAN : 0, params);
	return (RpFetchPlan) {plan, text, params};
}

void
rp_fetch_indexes_limit(RelOptInfo *rel)
{
	ListCell *cell;

	foreach(cell, rp_session_is_of_peer() ? rel->indexlist : NIL)
	{
		if (has_other_node((Node *) lfirst_node(IndexOptInfo, cell)->indpred, NULL))
			rel->indexlist = foreach_delete_current(rel->indexlist, cell);
	}
}
