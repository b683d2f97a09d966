/*
 * plan.c
 *	  Plans scans of shells, which fetch their rows from a holder (scan.h).
 *
 * A scan asks for one key if its conditions name one. Otherwise it sends a query with the
 * conditions that a holder may compute (deparse.h), and perhaps with an order and a limit. All
 * conditions are computed here, too. Rights and row security are checked only here. So where a
 * policy applies, a holder gets only leakproof conditions, and no limit.
 *
 * A client can count the rows that a holder returns, by EXPLAIN ANALYZE. If these include rows that
 * are hidden from it, the holder filters only by indexed columns. An index scan on a single server
 * tells as much about these. A client can also make a scan fetch all rows (scan.c). So wherever
 * rows can be hidden, a scan sorts only by indexed columns.
 */
#include "postgres.h"

#include "access/stratnum.h"
#include "access/sysattr.h"
#include "access/table.h"
#include "catalog/pg_am.h"
#include "catalog/pg_type.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/clauses.h"
#include "optimizer/cost.h"
#include "optimizer/optimizer.h"
#include "optimizer/paths.h"
#include "optimizer/planner.h"
#include "optimizer/prep.h"
#include "optimizer/restrictinfo.h"
#include "parser/parsetree.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/typcache.h"

#include "placement/aggregate.h"
#include "placement/deparse.h"
#include "placement/plan.h"
#include "placement/scan.h"
#include "placement/statement.h"
#include "server/compat_planner.h"
#include "server/compat_rights.h"

/* To the planner, a round trip costs as much as reading some pages. */
#define ROUND_TRIP_COST 25.0
#define ROW_COST 0.05
/* Until this node has the statistics of a table, the planner assumes that it is large. */
#define UNKNOWN_ROWS 100000.0

static Plan *scan_plan(PlannerInfo *root, RelOptInfo *rel, CustomPath *path, List *targets,
					   List *clauses, List *children);

static const CustomPathMethods path_methods = {.CustomName = "Fetch", .PlanCustomPath = scan_plan};

/* Return whether the statement changes or locks the rows of a relation. */
static bool
is_written(PlannerInfo *root, Index relid)
{
	const PlanRowMark *mark = get_plan_rowmark(root->rowMarks, relid);

	return bms_is_member((int) relid, root->all_result_relids) ||
		   (mark != NULL && RowMarkRequiresRowShareLock(mark->markType));
}

static Node *
without_relabel(Node *node)
{
	while (IsA(node, RelabelType))
		node = (Node *) ((RelabelType *) node)->arg;
	return node;
}

/*
 * Return whether a value of one type can be looked up as one of another: scan.c converts integers.
 */
static bool
is_key_type(Oid type, const RpCodec *key)
{
	if (key->form == RP_CODEC_STRING)
		return type == TEXTOID || type == VARCHAROID || type == BPCHAROID;
	if (key->type == INT2OID || key->type == INT4OID || key->type == INT8OID)
		return type == INT2OID || type == INT4OID || type == INT8OID;
	return type == key->type;
}

/* Return the value to which a condition sets column k of the key equal, or NULL. */
static Node *
key_value(const RpDeparse *deparse, const RpShell *shell, int k, Oid family,
		  const RestrictInfo *restriction)
{
	const OpExpr *equality = (OpExpr *) restriction->clause;

	if (!IsA(equality, OpExpr) || restriction->pseudoconstant || list_length(equality->args) != 2 ||
		get_op_opfamily_strategy(equality->opno, family) != BTEqualStrategyNumber ||
		(OidIsValid(equality->inputcollid) &&
		 equality->inputcollid != shell->key.equal[k].sk_collation))
		return NULL;
	for (int side = 0; side < 2; side++)
	{
		const Var *column = (Var *) without_relabel(list_nth(equality->args, side));
		Node *value = list_nth(equality->args, 1 - side);

		if (IsA(column, Var) && (Index) column->varno == deparse->varno &&
			column->varattno == shell->key.columns[k] && rp_is_scan_constant(deparse, value) &&
			is_key_type(getBaseType(exprType(without_relabel(value))),
						&shell->codecs[column->varattno - 1]))
			return value;
	}
	return NULL;
}

/*
 * Return the values of the whole key in these conditions, or NIL. As for an index, a condition does
 * not count if it must wait for a policy: EXPLAIN would show whether a hidden row has that key.
 */
static List *
key_values(const RpDeparse *deparse, const RpShell *shell, RelOptInfo *rel,
		   const List *restrictions)
{
	Relation index = index_open(shell->key.index, AccessShareLock);
	List *values = NIL;

	for (int k = 0; k < shell->key.n && list_length(values) == k; k++)
	{
		ListCell *cell;

		foreach(cell, restrictions)
		{
			Node *value = key_value(deparse, shell, k, index->rd_opfamily[k], lfirst(cell));

			if (value != NULL && list_length(values) == k &&
				restriction_is_securely_promotable(lfirst(cell), rel))
				values = lappend(values, value);
		}
	}
	index_close(index, NoLock);
	return list_length(values) == shell->key.n ? values : NIL;
}

/* Return whether a query may be part of a view with security_barrier. */
static bool
is_behind_barrier(const PlannerInfo *root)
{
	const ListCell *cell;

	while ((root = root->parent_root) != NULL)
	{
		foreach(cell, root->parse->rtable)
		{
			if (lfirst_node(RangeTblEntry, cell)->security_barrier)
				return true;
		}
	}
	return false;
}

/* Return whether a holder may return rows that a policy or a view hides from the client. */
static bool
fetches_hidden_rows(const RpDeparse *deparse, const PlannerInfo *root)
{
	RpDeparse trial = {deparse->varno, deparse->relid};
	bool is_view = is_behind_barrier(root);
	const ListCell *cell;

	foreach(cell, root->simple_rel_array[deparse->varno]->baserestrictinfo)
	{
		const RestrictInfo *restriction = lfirst(cell);

		if ((is_view || restriction->security_level < root->qual_security_level) &&
			!restriction->pseudoconstant &&
			(contain_leaked_vars((Node *) restriction->clause) ||
			 rp_deparse_condition(&trial, restriction->clause) == NULL))
			return true;
	}
	return false;
}

/* Return whether an expression reads only such columns of a table as are keys of a B-tree. */
static bool
is_indexed(const RelOptInfo *rel, Expr *expression)
{
	Bitmapset *columns = NULL;
	const ListCell *cell;

	pull_varattnos((Node *) expression, rel->relid, &columns);
	foreach(cell, rel->indexlist)
	{
		const IndexOptInfo *index = lfirst(cell);

		for (int k = 0; k < index->nkeycolumns; k++)
		{
			if (index->indexkeys[k] != 0 && index->indpred == NIL && index->relam == BTREE_AM_OID)
				columns = bms_del_member(columns,
										 index->indexkeys[k] - FirstLowInvalidHeapAttributeNumber);
		}
	}
	return bms_is_empty(columns);
}

/*
 * Fill in the conditions that a holder computes. Returns whether these are all that the scan has,
 * and no policy applies. A condition that is evaluated only locally may filter out rows for which
 * later conditions would raise an error.
 */
static bool
conditions_deparse(RpDeparse *deparse, const PlannerInfo *root, const List *restrictions,
				   RpScanPlan *plan)
{
	bool has_hidden = fetches_hidden_rows(deparse, root);
	bool complete = root->qual_security_level == 0 && !has_hidden;
	StringInfo all = makeStringInfo();
	StringInfo leakproof = makeStringInfo();
	ListCell *cell;

	foreach(cell, restrictions)
	{
		Expr *clause = lfirst_node(RestrictInfo, cell)->clause;
		bool is_leakproof = !contain_leaked_vars((Node *) clause);
		char *text;

		if (lfirst_node(RestrictInfo, cell)->pseudoconstant ||
			(has_hidden && !is_indexed(root->simple_rel_array[deparse->varno], clause)))
			continue;
		text = complete || is_leakproof ? rp_deparse_condition(deparse, clause) : NULL;
		complete &= text != NULL;
		if (text != NULL)
			appendStringInfo(all, " %s %s", all->len > 0 ? "AND" : "WHERE", text);
		if (text != NULL && is_leakproof)
			appendStringInfo(leakproof, " %s %s", leakproof->len > 0 ? "AND" : "WHERE", text);
	}
	plan->conditions = all->data;
	plan->leakproof = leakproof->data;
	return complete && !root->hasPseudoConstantQuals;
}

/*
 * Add the order of a path key. Returns false if a holder cannot sort by it. An expression could
 * fail for a row that a condition here leaves out, so it needs `complete` conditions.
 */
static bool
order_deparse(RpDeparse *deparse, PlannerInfo *root, RelOptInfo *rel, const PathKey *key,
			  bool complete, RpScanPlan *plan)
{
	const EquivalenceClass *class = key->pk_eclass;
	const EquivalenceMember *member =
		class->ec_has_volatile
			? NULL
			: find_computable_ec_member(root, key->pk_eclass, rel->reltarget->exprs, rel->relids,
										false);
	const TypeCacheEntry *type;
	char *text;

	if (member == NULL || !bms_equal(member->em_relids, rel->relids) ||
		((root->qual_security_level > 0 || is_behind_barrier(root)) &&
		 !is_indexed(rel, member->em_expr)))
		return false;
	plan->order_computes |= !IsA(without_relabel((Node *) member->em_expr), Var);
	if (plan->order_computes && !complete)
		return false;
	type = lookup_type_cache(getBaseType(exprType((Node *) member->em_expr)),
							 TYPECACHE_BTREE_OPFAMILY | TYPECACHE_LT_OPR | TYPECACHE_GT_OPR);
	text = type->btree_opf != key->pk_opfamily
			   ? NULL
			   : rp_deparse_compared(deparse, member->em_expr, class->ec_collation, true);
	if (text == NULL)
		return false;
	plan->order =
		psprintf("%s%s%s%s NULLS %s", plan->order, plan->order[0] ? ", " : " ORDER BY ", text,
				 rp_path_key_descends(key) ? " DESC" : "", key->pk_nulls_first ? "FIRST" : "LAST");
	plan->sort_keys = lappend(plan->sort_keys, member->em_expr);
	plan->sorts =
		lappend(plan->sorts, list_make3_oid(rp_path_key_descends(key) ? type->gt_opr : type->lt_opr,
											class->ec_collation, key->pk_nulls_first));
	return true;
}

/* Return the numbers of the columns that a scan needs. The key columns are always included. */
static List *
columns_needed(const RpShell *shell, const Bitmapset *used, bool all)
{
	List *columns = NIL;
	ListCell *cell;

	all |= bms_is_member(-FirstLowInvalidHeapAttributeNumber, used); /* the whole row */
	foreach(cell, shell->stored)
	{
		bool is_needed =
			all || bms_is_member(lfirst_int(cell) - FirstLowInvalidHeapAttributeNumber, used);

		for (int k = 0; k < shell->key.n; k++)
			is_needed |= shell->key.columns[k] == lfirst_int(cell);
		if (is_needed)
			columns = lappend_int(columns, lfirst_int(cell));
	}
	return columns;
}

/*
 * Return the number of rows after which the statement certainly stops reading a sorted scan, or 0.
 */
static int
limit_of(const PlannerInfo *root, const CustomPath *path)
{
	const Query *query = root->parse;

	if (root->limit_tuples < 1 || root->limit_tuples > PG_INT32_MAX || root->rowMarks != NIL ||
		bms_membership(root->all_baserels) != BMS_SINGLETON ||
		query->limitOption != LIMIT_OPTION_COUNT || query->limitCount == NULL ||
		!IsA(query->limitCount, Const) ||
		(query->limitOffset != NULL && !IsA(query->limitOffset, Const)) ||
		!pathkeys_contained_in(root->query_pathkeys, path->path.pathkeys))
		return 0;
	return (int) root->limit_tuples;
}

/* CustomPathMethods.PlanCustomPath */
static Plan *
scan_plan(PlannerInfo *root, RelOptInfo *rel, CustomPath *path, List *targets, List *clauses,
		  List *children)
{
	RpDeparse deparse = {rel->relid, planner_rt_fetch(rel->relid, root)->relid};
	Relation table = table_open(deparse.relid, NoLock);
	const RpShell *shell = rp_shell(table);
	CustomScan *scan = makeNode(CustomScan);
	RpScanPlan plan = {.order = "", .conditions = "", .leakproof = ""};
	Bitmapset *used = NULL;
	ListCell *cell;

	(void) children;
	scan->scan.scanrelid = rel->relid;
	scan->scan.plan.targetlist = targets;
	scan->flags = path->flags;
	foreach(cell, extract_actual_clauses(clauses, false))
	{
		if (IsA(lfirst(cell), CurrentOfExpr))
			plan.current_of = lfirst(cell);
		else
			scan->scan.plan.qual = lappend(scan->scan.plan.qual, lfirst(cell));
	}
	plan.key = plan.current_of == NULL ? key_values(&deparse, shell, rel, clauses) : NIL;
	if (plan.key == NIL && plan.current_of == NULL)
	{
		plan.is_complete = conditions_deparse(&deparse, root, clauses, &plan);
		foreach(cell, path->path.pathkeys)
		{
			if (!order_deparse(&deparse, root, rel, lfirst(cell), plan.is_complete, &plan))
				elog(ERROR, "the order of a scan cannot be sent");
		}
		plan.limit = plan.is_complete ? limit_of(root, path) : 0;
	}
	pull_varattnos((Node *) path->path.pathtarget->exprs, rel->relid, &used);
	pull_varattnos((Node *) scan->scan.plan.qual, rel->relid, &used);
	pull_varattnos((Node *) plan.sort_keys, rel->relid, &used);
	plan.is_written = is_written(root, rel->relid);
	plan.keeps_rows = plan.is_written || get_plan_rowmark(root->rowMarks, rel->relid) != NULL;
	plan.columns = columns_needed(shell, used, plan.is_written);
	plan.layout = rp_shell_layout(shell);
	plan.is_alone = rp_reads_once(root);
	plan.first_rows = root->limit_tuples > 0     ? (int) Min(root->limit_tuples, PG_INT32_MAX)
					  : root->tuple_fraction > 0 ? 100
												 : 0;
	plan.params = deparse.params;
	plan.collations = deparse.collations;
	rp_scan_plan_store(scan, &plan);
	table_close(table, NoLock);
	return &scan->scan.plan;
}

/* ERROR if a statement names a system column. Its values on a holder mean nothing here. */
static void
system_columns_refuse(PlannerInfo *root, RelOptInfo *rel, const RpShell *shell)
{
	Index named = rel->top_parent_relids != NULL
					  ? (Index) bms_singleton_member(rel->top_parent_relids)
					  : rel->relid;
	Bitmapset *used =
		bms_copy(rp_selected_columns(root->parse, planner_rt_fetch(rel->relid, root)));

	used = bms_add_members(used, rp_selected_columns(root->parse, planner_rt_fetch(named, root)));
	pull_varattnos((Node *) extract_actual_clauses(rel->baserestrictinfo, false), rel->relid,
				   &used);
	for (AttrNumber column = SelfItemPointerAttributeNumber; column > TableOidAttributeNumber;
		 column--)
	{
		if (bms_is_member(column - FirstLowInvalidHeapAttributeNumber, used))
			rp_shell_refuse(shell, psprintf("use the system column %s of",
											get_attname(shell->relid, column, false)));
	}
}

static void
fetch_path_add(RelOptInfo *rel, ParamPathInfo *outer, List *pathkeys, Cost holder_cost)
{
	CustomPath *path = makeNode(CustomPath);

	path->path.pathtype = T_CustomScan;
	path->path.parent = rel;
	path->path.pathtarget = rel->reltarget;
	path->path.param_info = outer;
	path->path.pathkeys = pathkeys;
	path->path.rows = outer != NULL ? outer->ppi_rows : rel->rows;
	path->path.startup_cost = ROUND_TRIP_COST;
	path->path.total_cost = ROUND_TRIP_COST + holder_cost + ROW_COST * path->path.rows;
	path->flags = CUSTOMPATH_SUPPORT_BACKWARD_SCAN;
	path->methods = &path_methods;
	add_path(rel, &path->path);
}

/*
 * Return whether a holder can return the rows in the order of a query that needs only its first
 * rows.
 */
static bool
can_sort(PlannerInfo *root, RelOptInfo *rel, const RpShell *shell)
{
	RpDeparse deparse = {rel->relid, shell->relid};
	RpScanPlan plan = {.order = ""};
	bool complete;
	ListCell *cell;

	if (root->query_pathkeys == NIL || root->tuple_fraction <= 0 || rel->lateral_relids != NULL ||
		key_values(&deparse, shell, rel, rel->baserestrictinfo) != NIL)
		return false;
	complete = conditions_deparse(&deparse, root, rel->baserestrictinfo, &plan);
	foreach(cell, root->query_pathkeys)
	{
		if (!order_deparse(&deparse, root, rel, lfirst(cell), complete, &plan))
			return false;
	}
	return true;
}

/*
 * Replace the paths of a shell. The holder has the indexes for which the planner has found join
 * conditions.
 */
static void
paths_replace(PlannerInfo *root, RelOptInfo *rel, const RpShell *shell)
{
	ParamPathInfo *lateral = get_baserel_parampathinfo(root, rel, rel->lateral_relids);
	ListCell *cell;

	rel->pathlist = rel->partial_pathlist = NIL;
	rel->consider_parallel = false;
	fetch_path_add(rel, lateral, NIL, 0);
	if (can_sort(root, rel, shell))
		fetch_path_add(rel, NULL, root->query_pathkeys, cpu_operator_cost * rel->rows);
	foreach(cell, list_copy(rel->ppilist))
	{
		if (lfirst(cell) != lateral)
			fetch_path_add(rel, lfirst(cell), NIL, 0);
	}
}

void
rp_shell_paths_set(PlannerInfo *root, RelOptInfo *rel, RangeTblEntry *entry)
{
	Relation table;
	RpDeparse deparse = {rel->relid, entry->relid};
	RpScanPlan plan;

	if (entry->rtekind != RTE_RELATION || entry->relkind != RELKIND_RELATION || entry->inh ||
		!rp_table_is_fetched(entry->relid) || IS_DUMMY_REL(rel))
		return;
	table = table_open(entry->relid, NoLock);
	if (entry->tablesample != NULL)
		rp_shell_refuse(rp_shell(table), "take a sample of");
	system_columns_refuse(root, rel, rp_shell(table));
	paths_replace(root, rel, rp_shell(table));
	if ((root->parse->hasAggs || root->parse->groupClause != NIL) && rel->lateral_relids == NULL &&
		conditions_deparse(&deparse, root, rel->baserestrictinfo, &plan))
		rp_aggregate_offer(root, rel);
	table_close(table, NoLock);
}

void
rp_shell_size_set(PlannerInfo *root, RelOptInfo *rel)
{
	const RangeTblEntry *entry = planner_rt_fetch(rel->relid, root);

	if (entry->rtekind != RTE_RELATION || entry->relkind != RELKIND_RELATION ||
		!rp_is_shell(entry->relid))
		return;
	if (entry->rellockmode > AccessShareLock)
		rp_replica_await(entry->relid);
	if (rp_is_shell(entry->relid))
	{
		Relation table = table_open(entry->relid, NoLock);

		rel->tuples = rp_shell(table)->tuples > 0 ? rp_shell(table)->tuples : UNKNOWN_ROWS;
		table_close(table, NoLock);
	}
}
