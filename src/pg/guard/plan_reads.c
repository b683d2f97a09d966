/*
 * plan_reads.c
 *	  Finds the columns that a statement reads from the table which it updates.
 *
 * The server's list for checking rights has too many: those of RETURNING, and all columns of a
 * view. But each column that a condition or a new value uses is named in a scan of the plan. Only
 * ON CONFLICT and MERGE read the old row themselves.
 *
 * Any scan of the table counts, because a subquery can read the row that is updated.
 *
 * Called by shapes.c.
 */
#include "postgres.h"

#include "executor/executor.h"
#include "miscadmin.h"
#include "nodes/nodeFuncs.h"
#include "rewrite/rewriteHandler.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"

#include "guard/plan_reads.h"

typedef struct Search
{
	ModifyTableState *modify;
	Relation root;
	Bitmapset *reads;
} Search;

static bool expression_search(Node *node, void *arg);

/* Callback of expression_tree_walker(), for the expression of a generated column. */
static bool
sources_search(Node *node, void *arg)
{
	Search *search = arg;

	if (node != NULL && IsA(node, Var) && ((Var *) node)->varattno > 0)
		search->reads = bms_add_member(search->reads, ((Var *) node)->varattno);
	return expression_tree_walker(node, sources_search, search);
}

/* Return whether a table is a partition or a child of the root. It may be one of another table. */
static bool
is_descendant(const Search *search, Oid relid)
{
	if (search->root->rd_rel->relkind == RELKIND_PARTITIONED_TABLE)
		return get_rel_relispartition(relid);
	return ExecLookupResultRelByOid(search->modify, relid, true, false) != NULL;
}

static void
column_add(Search *search, const Var *var)
{
	Oid relid = exec_rt_fetch(var->varno, search->modify->ps.state)->relid;
	Oid root = RelationGetRelid(search->root);
	AttrNumber attno = var->varattno;

	if (relid != root && !(OidIsValid(relid) && is_descendant(search, relid)))
		return;
	if (relid != root && attno > 0)
		attno = get_attnum(root, get_attname(relid, attno, false));
	search->reads = bms_add_member(search->reads, attno);
	if (attno > 0 && TupleDescAttr(RelationGetDescr(search->root), attno - 1)->attgenerated)
		(void) sources_search(build_column_default(search->root, attno), search);
}

/* A condition on xmin means that no column has changed. */
static void
var_add(Search *search, const Var *var)
{
	if (IS_SPECIAL_VARNO(var->varno))
		return;
	if (var->varattno >= 0)
		column_add(search, var);
	else if (var->varattno == MinTransactionIdAttributeNumber)
		column_add(search, &(Var) {.varno = var->varno});
}

static void
list_search(const List *nodes, Search *search)
{
	for (int i = 0; i < list_length(nodes); i++)
		(void) expression_search(list_nth(nodes, i), search);
}

/* Callback of expression_tree_walker(). That would take as long for the usual nodes as all else. */
static bool
expression_search(Node *node, void *arg)
{
	if (node != NULL && IsA(node, TargetEntry))
		node = (Node *) ((TargetEntry *) node)->expr;
	if (node == NULL || IsA(node, Const) || IsA(node, Param))
		return false;
	if (IsA(node, Var))
		var_add(arg, (Var *) node);
	else if (IsA(node, OpExpr))
	{
		check_stack_depth();
		list_search(((OpExpr *) node)->args, arg);
	}
	else
		(void) expression_tree_walker(node, expression_search, arg);
	return false;
}

/* Return the expressions in which a node can name columns, besides its target list and its qual. */
static List *
further_expressions(const Plan *plan)
{
	if (IsA(plan, IndexScan))
		return ((const IndexScan *) plan)->indexorderbyorig == NIL
				   ? ((const IndexScan *) plan)->indexqualorig
				   : list_make2(((const IndexScan *) plan)->indexqualorig,
								((const IndexScan *) plan)->indexorderbyorig);
	if (IsA(plan, IndexOnlyScan))
		return ((const IndexOnlyScan *) plan)->indextlist;
	if (IsA(plan, BitmapHeapScan))
		return ((const BitmapHeapScan *) plan)->bitmapqualorig;
	if (IsA(plan, CustomScan))
		return list_make2(((const CustomScan *) plan)->custom_exprs,
						  ((const CustomScan *) plan)->custom_scan_tlist);
	return NIL;
}

/* Callback of planstate_tree_walker(). The target list of ModifyTable is that of RETURNING. */
static bool
plan_search(PlanState *state, void *arg)
{
	if (state == NULL)
		return false;
	if (!IsA(state, ModifyTableState))
	{
		list_search(state->plan->targetlist, arg);
		list_search(state->plan->qual, arg);
		list_search(further_expressions(state->plan), arg);
	}
	return planstate_tree_walker(state, plan_search, arg);
}

Bitmapset *
rp_plan_reads(ModifyTableState *modify)
{
	const ModifyTable *plan = (ModifyTable *) modify->ps.plan;
	Search search = {modify, modify->rootResultRelInfo->ri_RelationDesc};
	const ListCell *cell;

	(void) plan_search(outerPlanState(modify), &search);
	foreach(cell, modify->ps.state->es_subplanstates)
		(void) plan_search(lfirst(cell), &search);
	if (modify->operation != CMD_UPDATE)
		(void) expression_search((Node *) list_make3(plan->onConflictSet, plan->onConflictWhere,
													 plan->mergeActionLists),
								 &search);
	return search.reads;
}
