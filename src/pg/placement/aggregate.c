/*
 * aggregate.c
 *	  Lets a holder compute aggregates, so that only their results are sent.
 *
 * The plan node has the ordinary plan as its child. The child runs instead if the transaction has
 * rows in the shell, or if the holder cannot compute the query.
 *
 * The partitions of a table can have different holders. Each holder then computes a partial
 * aggregate, and the local server combines them. The planner considers this only with
 * enable_partitionwise_aggregate, and requests such paths only from a foreign data wrapper. So the
 * shell gets an FdwRoutine that has only the callback GetForeignUpperPaths.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/table.h"
#include "catalog/pg_aggregate.h"
#include "commands/explain.h"
#include "executor/executor.h"
#include "foreign/fdwapi.h"
#include "miscadmin.h"
#include "nodes/extensible.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/cost.h"
#include "optimizer/optimizer.h"
#include "optimizer/planner.h"
#include "optimizer/tlist.h"
#include "parser/parsetree.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/syscache.h"

#include "placement/aggregate.h"
#include "placement/deparse.h"
#include "placement/overlay.h"
#include "placement/statement.h"
#include "query/catalog.h"
#include "rights/owner.h"
#include "server/compat_planner.h"

/* Estimated cost of the plan node, as a fraction of the cost of the ordinary plan. */
#define COST_SHARE 0.1

/* The elements of the path's custom_private. The plan keeps those from TEXT on. */
enum
{
	RESULTS, /* a target list of what the holder returns */
	PARAMS,
	TEXT,
	COLLATIONS,
	SCANNED, /* the OID of the shell, and rp_reads_once() */
};

typedef struct Aggregation
{
	CustomScanState state;
	const List *private;
	List *params; /* ExprState */
	RpCodec *codecs;
	RpView *view;
	MemoryContext pass_memory;
	bool has_begun;
	RpRequest *request; /* NULL: the child runs */
	bool has_ended;
} Aggregation;

static const CustomScanMethods plan_methods;

/* CustomPathMethods.PlanCustomPath */
static Plan *
aggregation_plan(PlannerInfo *root, RelOptInfo *rel, CustomPath *path, List *targets, List *clauses,
				 List *children)
{
	CustomScan *scan = makeNode(CustomScan);

	(void) root;
	(void) rel;
	(void) clauses;
	scan->scan.plan.targetlist = targets;
	scan->custom_plans = children;
	scan->custom_scan_tlist = list_nth(path->custom_private, RESULTS);
	scan->custom_exprs = list_nth(path->custom_private, PARAMS);
	scan->custom_private = list_copy_tail(path->custom_private, TEXT);
	scan->methods = &plan_methods;
	return &scan->scan.plan;
}

/* Return whether the state of a partial aggregate is its result, as for count() and max(). */
static bool
is_own_state(const Aggref *aggregate)
{
	HeapTuple tuple = SearchSysCache1(AGGFNOID, ObjectIdGetDatum(aggregate->aggfnoid));
	bool is_own =
		HeapTupleIsValid(tuple) && !OidIsValid(((Form_pg_aggregate) GETSTRUCT(tuple))->aggfinalfn);

	if (HeapTupleIsValid(tuple))
		ReleaseSysCache(tuple);
	return is_own;
}

/* Append a text to a list that begins with `first`. Returns false if it is NULL. */
static bool
text_add(StringInfo list, const char *first, const char *between, const char *text)
{
	if (text != NULL)
		appendStringInfo(list, "%s%s", list->len == 0 ? first : between, text);
	return text != NULL;
}

/*
 * Return what the holder must return for a target: the expressions of the groups first, then
 * aggregates.
 */
static List *
results_find(PlannerInfo *root, const PathTarget *target, const GroupPathExtraData *extra)
{
	List *results = add_to_flat_tlist(NIL, get_sortgrouplist_exprs(root->parse->groupClause,
																   extra->targetList));
	ListCell *cell;

	foreach(cell, target->exprs)
	{
		/* a column outside of an aggregate depends on the key by which the rows are grouped */
		if (tlist_member(lfirst(cell), results) == NULL)
			results = add_to_flat_tlist(results, pull_var_clause(lfirst(cell),
																 PVC_INCLUDE_AGGREGATES |
																	 PVC_INCLUDE_PLACEHOLDERS));
	}
	return results;
}

/* Return the query for these results, or NULL if a holder cannot compute one of its parts. */
static char *
query_deparse(RpDeparse *deparse, const List *results, const List *restrictions, const List *having)
{
	StringInfoData parts[4];
	bool can = results != NIL && list_length(results) <= MaxTupleAttributeNumber;
	ListCell *cell;

	for (size_t i = 0; i < lengthof(parts); i++)
		initStringInfo(&parts[i]);
	foreach(cell, results)
	{
		Expr *result = lfirst_node(TargetEntry, cell)->expr;

		if (IsA(result, Aggref))
			can &= (((Aggref *) result)->aggsplit == AGGSPLIT_SIMPLE ||
					is_own_state((Aggref *) result)) &&
				   text_add(&parts[0], "SELECT ", ", ", rp_deparse(deparse, result));
		else
			can &= contain_var_clause((Node *) result) &&
				   text_add(&parts[0], "SELECT ", ", ",
							rp_deparse_compared(deparse, result, exprCollation((Node *) result),
												false)) &&
				   text_add(&parts[2], " GROUP BY ", ", ",
							psprintf("%d", foreach_current_index(cell) + 1));
	}
	foreach(cell, restrictions)
		can &= text_add(&parts[1], " WHERE ", " AND ",
						rp_deparse_condition(deparse, lfirst_node(RestrictInfo, cell)->clause));
	foreach(cell, having)
		can &=
			text_add(&parts[3], " HAVING ", " AND ", rp_deparse_condition(deparse, lfirst(cell)));
	return !can ? NULL
				: psprintf("%s FROM ONLY %s%s%s%s", parts[0].data, rp_relation_name(deparse->relid),
						   parts[1].data, parts[2].data, parts[3].data);
}

/*
 * Return the cheapest path that can be a child. A MinMaxAggPath cannot: it changes the whole plan.
 */
static Path *
child_find(const RelOptInfo *output)
{
	ListCell *cell;

	foreach(cell, output->pathlist)
	{
		if (!IsA(lfirst(cell), MinMaxAggPath) && !IsA(lfirst(cell), CustomPath))
			return lfirst(cell);
	}
	return NULL;
}

/* FdwRoutine.GetForeignUpperPaths */
static void
paths_add(PlannerInfo *root, UpperRelationKind stage, RelOptInfo *input, RelOptInfo *output,
		  void *arg)
{
	static const CustomPathMethods methods = {.CustomName = "Aggregate on a holder",
											  .PlanCustomPath = aggregation_plan};
	const GroupPathExtraData *extra = arg;
	Path *child = child_find(output);
	RpDeparse deparse = {input->relid};
	CustomPath *path;
	List *results;
	char *text;

	if ((stage != UPPERREL_GROUP_AGG && stage != UPPERREL_PARTIAL_GROUP_AGG) ||
		!IS_SIMPLE_REL(input) || child == NULL)
		return;
	deparse.relid = planner_rt_fetch(input->relid, root)->relid;
	results = results_find(root, output->reltarget, extra);
	text = query_deparse(&deparse, results, input->baserestrictinfo,
						 stage == UPPERREL_GROUP_AGG ? (List *) extra->havingQual : NIL);
	if (text == NULL)
		return;
	path = makeNode(CustomPath);
	path->path.pathtype = T_CustomScan;
	path->path.parent = output;
	path->path.pathtarget = output->reltarget;
	path->path.rows = child->rows;
	path->path.startup_cost = path->path.total_cost = COST_SHARE * child->total_cost;
	path->custom_paths = list_make1(child);
	path->custom_private = list_make5(results, deparse.params, makeString(text), deparse.collations,
									  list_make2_oid(deparse.relid, rp_reads_once(root)));
	path->methods = &methods;
	output->pathlist = list_make1(path); /* add_path() would free the child */
}

void
rp_aggregate_offer(PlannerInfo *root, RelOptInfo *rel)
{
	static FdwRoutine routine = {.type = T_FdwRoutine, .GetForeignUpperPaths = paths_add};

	if (root->parse->groupingSets != NIL || bms_membership(root->all_baserels) != BMS_SINGLETON)
		return;
	rel->fdwroutine = &routine;
	enable_partitionwise_aggregate |= IS_OTHER_REL(rel);
}

static void
aggregation_begin(CustomScanState *state, EState *estate, int eflags)
{
	Aggregation *aggregation = (Aggregation *) state;
	const CustomScan *plan = (CustomScan *) state->ss.ps.plan;
	TupleDesc desc = state->ss.ss_ScanTupleSlot->tts_tupleDescriptor;

	state->custom_ps = list_make1(ExecInitNode(linitial(plan->custom_plans), estate, eflags));
	aggregation->private = plan->custom_private;
	aggregation->params = ExecInitExprList(plan->custom_exprs, &state->ss.ps);
	aggregation->codecs = palloc_array(RpCodec, desc->natts);
	for (int i = 0; i < desc->natts; i++)
		rp_codec_init(&aggregation->codecs[i], TupleDescAttr(desc, i)->atttypid);
	aggregation->pass_memory =
		AllocSetContextCreate(CurrentMemoryContext, "replp2p aggregation", ALLOCSET_DEFAULT_SIZES);
}

/* Send the query. Returns NULL if the child must run. */
static RpRequest *
query_send(Aggregation *aggregation, Relation rel)
{
	PlanState *state = &aggregation->state.ss.ps;
	RpRequest *request;
	StringInfoData columns;

	if (rp_overlay(rel, false) != NULL)
		return NULL;
	request = rp_request_make(rp_shell(rel), P2P_FETCH_QUERY, NIL);
	initStringInfo(&columns);
	for (int i = 0; i < aggregation->state.ss.ss_ScanTupleSlot->tts_tupleDescriptor->natts; i++)
	{
		rp_codec_put_text(&columns, "");
		rp_codec_put_type(&aggregation->codecs[i], &columns);
	}
	if (aggregation->view == NULL)
		aggregation->view =
			rp_statement_view(state->state,
							  lsecond_oid(list_nth(aggregation->private, SCANNED - TEXT)) != 0);
	request->view = aggregation->view;
	request->reader = rp_statement_reader(state->state);
	request->needed = rp_order_table_lsn(rp_shell_node(request->shell), RelationGetRelid(rel));
	request->fetch.columns = rp_bytes_of(&columns);
	request->fetch.max_rows = PG_UINT32_MAX;
	return rp_request_query(request, strVal(linitial(aggregation->private)), aggregation->params,
							state->ps_ExprContext,
							list_nth(aggregation->private, COLLATIONS - TEXT)) &&
				   rp_request_send(request, true)
			   ? request
			   : NULL;
}

/* Read the next row of the holder. */
static TupleTableSlot *
row_next(ScanState *state)
{
	Aggregation *aggregation = (Aggregation *) state;
	TupleTableSlot *slot = ExecClearTuple(state->ss_ScanTupleSlot);
	MemoryContext old = MemoryContextSwitchTo(state->ps.ps_ExprContext->ecxt_per_tuple_memory);
	P2pFetchTag tag = P2P_FETCH_TAG_END;
	RpOwner before = {0};

	while (!aggregation->has_ended &&
		   (tag = rp_request_tag(aggregation->request)) == P2P_FETCH_TAG_MORE)
		rp_request_continue(aggregation->request);
	aggregation->has_ended = tag == P2P_FETCH_TAG_END;
	for (int i = 0; i < slot->tts_tupleDescriptor->natts && !aggregation->has_ended; i++)
	{
		if (aggregation->codecs[i].form == RP_CODEC_TEXT && !before.changed)
			rp_client_begin_pinned(&before);
		slot->tts_values[i] =
			rp_codec_get(&aggregation->codecs[i], &aggregation->request->r, &slot->tts_isnull[i]);
	}
	rp_owner_end(&before);
	MemoryContextSwitchTo(old);
	return aggregation->has_ended ? slot : ExecStoreVirtualTuple(slot);
}

/*
 * While the executor rechecks a row of another table, older minor releases call this in place of
 * row_next().
 */
static bool
row_recheck(ScanState *state, TupleTableSlot *slot)
{
	(void) row_next(state);
	return !TTS_EMPTY(slot);
}

static TupleTableSlot *
aggregation_exec(CustomScanState *state)
{
	Aggregation *aggregation = (Aggregation *) state;
	TupleTableSlot *row;

	if (!aggregation->has_begun)
	{
		MemoryContext old = MemoryContextSwitchTo(aggregation->pass_memory);
		Relation rel =
			table_open(linitial_oid(list_nth(aggregation->private, SCANNED - TEXT)), NoLock);

		aggregation->request = query_send(aggregation, rel);
		aggregation->has_begun = true;
		table_close(rel, NoLock);
		MemoryContextSwitchTo(old);
	}
	if (aggregation->request != NULL)
		return ExecScan(&state->ss, row_next, row_recheck);
	row = ExecProcNode(linitial(state->custom_ps));
	return TupIsNull(row) ? NULL : ExecCopySlot(state->ss.ps.ps_ResultTupleSlot, row);
}

static void
aggregation_rescan(CustomScanState *state)
{
	Aggregation *aggregation = (Aggregation *) state;
	PlanState *child = linitial(state->custom_ps);

	aggregation->has_begun = aggregation->has_ended = false;
	MemoryContextReset(aggregation->pass_memory);
	if (state->ss.ps.chgParam != NULL)
		UpdateChangedParamSet(child, state->ss.ps.chgParam);
	if (child->chgParam == NULL)
		ExecReScan(child);
}

static void
aggregation_end(CustomScanState *state)
{
	ExecEndNode(linitial(state->custom_ps));
}

static void
aggregation_explain(CustomScanState *state, List *ancestors, ExplainState *explain)
{
	(void) ancestors;
	ExplainPropertyText("Remote", strVal(linitial(((Aggregation *) state)->private)), explain);
}

static Node *
aggregation_create(CustomScan *plan)
{
	static const CustomExecMethods methods = {
		.CustomName = "Aggregate on a holder",
		.BeginCustomScan = aggregation_begin,
		.ExecCustomScan = aggregation_exec,
		.EndCustomScan = aggregation_end,
		.ReScanCustomScan = aggregation_rescan,
		.ExplainCustomScan = aggregation_explain,
	};
	Aggregation *aggregation = palloc0_object(Aggregation);

	(void) plan;
	NodeSetTag(aggregation, T_CustomScanState);
	aggregation->state.methods = &methods;
	return (Node *) aggregation;
}

static const CustomScanMethods plan_methods = {.CustomName = "Aggregate on a holder",
											   .CreateCustomScanState = aggregation_create};

void
rp_aggregate_install(void)
{
	RegisterCustomScanMethods(&plan_methods);
}
