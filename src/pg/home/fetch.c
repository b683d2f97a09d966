/*
 * fetch.c
 *	  Lets plans of this node read tables of which it has no copy.
 *
 * Most statements for such a table run as a whole on a node that has a copy (route.c). Others also need something that is
 * only here, or tables whose copies are on different nodes. In their plans, a scan that fetches rows takes the place of
 * the scan of the table, which is empty here.
 *
 * The scan fetches only the columns that the statement needs, and, as far as possible, only the rows that it wants. The
 * other node runs this part as the owner of the table, because this node has checked the client's rights. So a condition
 * is sent only if it consists of functions and types of the server itself, and may be computed before those of row
 * security. All conditions are computed here, too.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/sysattr.h"
#include "access/transam.h"
#include "catalog/pg_class.h"
#include "nodes/extensible.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/optimizer.h"
#include "optimizer/pathnode.h"
#include "optimizer/paths.h"
#include "optimizer/restrictinfo.h"
#include "parser/parsetree.h"
#include "rewrite/rewriteManip.h"
#include "utils/lsyscache.h"

#include "home/fetch.h"
#include "home/holder.h"
#include "home/scan.h"
#include "node/worker.h"

/* To the planner, connecting costs as much as reading some pages. */
#define CONNECT_COST 100.0
/* Cost of sending a row. */
#define ROW_COST 0.1

static set_rel_pathlist_hook_type next_set_rel_pathlist = NULL;

static Plan *fetch_plan_make(PlannerInfo *root, RelOptInfo *rel, struct CustomPath *best_path, List *targets, List *clauses,
							 List *custom_plans);

static const CustomPathMethods path_methods = {
	.CustomName = "Copy on another node",
	.PlanCustomPath = fetch_plan_make,
};

/* check_functions_in_node() callback. */
static bool
is_users_function(Oid function, void *context)
{
	(void) context;
	return function >= FirstNormalObjectId;
}

/* Return whether an expression contains something that the other node must not compute, or cannot. */
static bool
stays_here(Node *node, void *context)
{
	if (node == NULL)
		return false;
	if (IsA(node, List))		/* the arguments of COALESCE or ARRAY, for example */
		return expression_tree_walker(node, stays_here, context);
	if (IsA(node, Param) || IsA(node, CoerceToDomain) || IsA(node, SubPlan) || IsA(node, AlternativeSubPlan) ||
		(IsA(node, Var) && ((Var *) node)->varattno <= 0) || exprType(node) >= FirstNormalObjectId ||
		check_functions_in_node(node, is_users_function, NULL))
		return true;
	return expression_tree_walker(node, stays_here, context);
}

/* Return the conditions that can be computed on the other node. The table is entry 1 of their range table. */
static List *
conditions_sent(PlannerInfo *root, RelOptInfo *rel, List *restrictions)
{
	List	   *sent = NIL;
	ListCell   *cell;

	foreach(cell, restrictions)
	{
		RestrictInfo *restriction = lfirst_node(RestrictInfo, cell);
		Node	   *clause = (Node *) restriction->clause;

		if (restriction->pseudoconstant || !restriction_is_securely_promotable(restriction, rel) ||
			!bms_is_subset(pull_varnos(root, clause), rel->relids) || stays_here(clause, NULL) ||
			contain_mutable_functions(clause))
			continue;
		clause = copyObject(clause);
		ChangeVarNodes(clause, (int) rel->relid, 1, 0);
		sent = lappend(sent, clause);
	}
	return sent;
}

/* Return the numbers of the columns that are needed of a table. */
static List *
columns_needed(const RelOptInfo *rel, Oid relation, List *targets, List *clauses)
{
	Bitmapset  *needed = NULL;
	List	   *columns = NIL;
	bool		all;

	pull_varattnos((Node *) targets, rel->relid, &needed);
	pull_varattnos((Node *) clauses, rel->relid, &needed);
	all = bms_is_member(-FirstLowInvalidHeapAttributeNumber, needed);	/* the whole row */
	for (AttrNumber column = 1; column <= rel->max_attr; column++)
	{
		if ((all || bms_is_member(column - FirstLowInvalidHeapAttributeNumber, needed)) &&
			get_attname(relation, column, true) != NULL && get_atttype(relation, column) != InvalidOid)
			columns = lappend_int(columns, column);
	}
	return columns;
}

/* CustomPathMethods.PlanCustomPath */
static Plan *
fetch_plan_make(PlannerInfo *root, RelOptInfo *rel, struct CustomPath *best_path, List *targets, List *clauses,
				List *custom_plans)
{
	Oid			relation = planner_rt_fetch(rel->relid, root)->relid;
	CustomScan *scan = makeNode(CustomScan);
	List	   *conditions = extract_actual_clauses(clauses, false);
	List	   *columns = columns_needed(rel, relation, targets, conditions);

	(void) best_path;
	(void) custom_plans;
	scan->scan.plan.targetlist = targets;
	scan->scan.plan.qual = conditions;
	scan->scan.scanrelid = rel->relid;
	scan->flags = CUSTOMPATH_SUPPORT_BACKWARD_SCAN;
	return &rp_fetch_plan(scan, relation, columns, conditions_sent(root, rel, clauses))->scan.plan;
}

/*
 * set_rel_pathlist_hook: if this node has no copy of a table, let the only way to read it be to fetch its rows. Workers see
 * the table as it is here, because they make and drop the copies.
 */
static void
fetch_set_rel_pathlist(PlannerInfo *root, RelOptInfo *rel, Index index, RangeTblEntry *entry)
{
	CustomPath *path;
	RpHome		home;

	if (next_set_rel_pathlist)
		next_set_rel_pathlist(root, rel, index, entry);
	if ((rp_in_worker && !rp_worker_fetches) || entry->rtekind != RTE_RELATION || entry->relkind != RELKIND_RELATION || entry->inh ||
		entry->relid < FirstNormalObjectId || rel->pathlist == NIL || IS_DUMMY_REL(rel) || !rp_homes_exist())
		return;
	rp_home_now(rp_home_find(entry->relid), &home);
	if (home.here)
		return;
	if (entry->tablesample != NULL)
		ereport(ERROR,
				(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				 errmsg("cannot take a sample of table \"%s\" here, because this node has no copy", get_rel_name(entry->relid)),
				 errhint("Run the query on a node that has one: see replp2p.placements.")));
	path = makeNode(CustomPath);
	path->path.pathtype = T_CustomScan;
	path->path.parent = rel;
	path->path.pathtarget = rel->reltarget;
	path->path.param_info = get_baserel_parampathinfo(root, rel, rel->lateral_relids);
	path->path.rows = rel->rows;
	path->path.startup_cost = CONNECT_COST;
	path->path.total_cost = CONNECT_COST + ROW_COST * rel->rows;
	path->flags = CUSTOMPATH_SUPPORT_BACKWARD_SCAN;
	path->methods = &path_methods;
	rel->pathlist = NIL;
	rel->partial_pathlist = NIL;
	add_path(rel, &path->path);
}

void
rp_fetch_install(void)
{
	next_set_rel_pathlist = set_rel_pathlist_hook;
	set_rel_pathlist_hook = fetch_set_rel_pathlist;
}
