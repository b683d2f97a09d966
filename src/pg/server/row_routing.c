/*
 * row_routing.c
 *	  Shows a function the rows that a statement routes to partitions.
 *
 * The server opens a partition only when a row goes there, and tells no hook. So this file replaces
 * the step before the routing: the plan below an INSERT, the bound of a partition, or the
 * projection of MERGE.
 *
 * Relies on, in PostgreSQL's nodeModifyTable.c: ExecInsert() gets the same ResultRelInfo from
 * ExecFindPartition() as we did. ExecUpdateAct() evaluates ri_PartitionCheckExpr before it moves a
 * row. ExecMergeNotMatched() makes its row with mas_proj.
 *
 * If a server differs: a client can commit a row in a partition that other nodes cannot get
 * (guard/row_hook.c).
 *
 * Test: "row_routing" in t/server/private_state.pl.
 */
#include "postgres.h"

#include "executor/execPartition.h"
#include "executor/executor.h"
#include "lib/ilist.h"
#include "nodes/nodeFuncs.h"
#include "utils/rel.h"

#include "server/compat_executor.h"
#include "server/row_routing.h"

/* An INSERT into a partitioned table. In the memory of its statement. */
typedef struct Routing
{
	dlist_node link;
	ModifyTableState *modify;
	ExecProcNodeMtd next_row; /* of the plan that returns the rows to insert */
	RpPartitionVisitor visit;
	MemoryContextCallback end;
} Routing;

/* Takes the place of an expression whose row is routed next. In the memory of its statement. */
typedef struct Detour
{
	ProjectionInfo ours; /* for a partition bound, only its ExprState is used */
	RpRowVisitor visit;
	void *arg;
	ProjectionInfo *projection; /* that makes the row of an INSERT in MERGE */
	ResultRelInfo *partition;   /* from which UPDATE can move the row */
	ExprState *bound;           /* of that partition, after the first row */
} Detour;

static dlist_head routings = DLIST_STATIC_INIT(routings);

static const Routing *
routing_of(const PlanState *source)
{
	dlist_iter iter;

	dlist_foreach(iter, &routings)
	{
		const Routing *routing = dlist_container(Routing, link, iter.cur);

		if (outerPlanState(routing->modify) == source)
			return routing;
	}
	elog(ERROR, "a plan belongs to no INSERT");
}

/* Return the next row for an INSERT. Route it before the INSERT does. */
static TupleTableSlot *
routing_next_row(PlanState *source)
{
	const Routing *routing = routing_of(source);
	ModifyTableState *modify = routing->modify;
	TupleTableSlot *row = routing->next_row(source);
	ResultRelInfo *partition;

	if (TupIsNull(row))
		return row;
	partition = ExecFindPartition(modify, modify->rootResultRelInfo,
								  modify->mt_partition_tuple_routing, row, source->state);
	routing->visit(modify, partition);
	return row;
}

static void
routing_end(void *routing)
{
	dlist_delete(&((Routing *) routing)->link);
}

/* Return whether an expression of a plan can be the value of a column, as the server decides it. */
static bool
value_fits(const Node *value, Form_pg_attribute column)
{
	if (column->attisdropped || column->attgenerated)
		return IsA(value, Const) && ((const Const *) value)->constisnull;
	return exprType(value) == column->atttypid;
}

/*
 * ERROR unless the rows of a plan have the columns of the table. A function can alter the table
 * while the statement is planned, and the server checks that only after we have routed a row.
 */
static void
columns_check(const ModifyTableState *modify)
{
	TupleDesc table = RelationGetDescr(modify->rootResultRelInfo->ri_RelationDesc);
	const List *values = outerPlanState(modify)->plan->targetlist;

	for (int i = 0; i < table->natts; i++)
	{
		if (i >= list_length(values) ||
			!value_fits((Node *) list_nth_node(TargetEntry, values, i)->expr,
						TupleDescAttr(table, i)))
			ereport(ERROR, errcode(ERRCODE_DATATYPE_MISMATCH),
					errmsg("table row type and query-specified row type do not match"),
					errhint("Do not alter a table in a function that its INSERT calls."));
	}
}

void
rp_routing_watch_insert(ModifyTableState *modify, RpPartitionVisitor visit)
{
	MemoryContext memory = modify->ps.state->es_query_cxt;
	Routing *routing = MemoryContextAlloc(memory, sizeof(Routing));

	columns_check(modify);
	routing->modify = modify;
	routing->next_row = outerPlanState(modify)->ExecProcNodeReal;
	routing->visit = visit;
	routing->end = (MemoryContextCallback) {routing_end, routing};
	MemoryContextRegisterResetCallback(memory, &routing->end);
	dlist_push_head(&routings, &routing->link);
	ExecSetExecProcNode(outerPlanState(modify), routing_next_row);
}

/* Evaluate the bound of a partition. A row that violates it moves to another one. */
static Datum
bound_evaluate(ExprState *state, ExprContext *context, bool *isnull)
{
	Detour *detour = state->evalfunc_private;
	bool stays;

	/* let the server prepare its own expression */
	detour->partition->ri_PartitionCheckExpr = detour->bound;
	stays =
		ExecPartitionCheck(detour->partition, context->ecxt_scantuple, context->ecxt_estate, false);
	detour->bound = detour->partition->ri_PartitionCheckExpr;
	detour->partition->ri_PartitionCheckExpr = state;
	if (!stays)
		detour->visit(detour->arg, context->ecxt_scantuple);
	*isnull = false;
	return BoolGetDatum(stays);
}

/* A projection has no result but its slot. Since PostgreSQL 18, isnull is NULL. */
static Datum
projection_evaluate(ExprState *state, ExprContext *context, bool *isnull)
{
	Detour *detour = state->evalfunc_private;

	detour->visit(detour->arg, ExecProject(detour->projection));
	return (Datum) 0;
}

static Detour *
detour_make(EState *estate, ExprStateEvalFunc function, RpRowVisitor visit, void *arg)
{
	Detour *detour = MemoryContextAllocZero(estate->es_query_cxt, sizeof(Detour));

	detour->ours.type = T_ProjectionInfo;
	detour->ours.pi_state =
		(ExprState) {.type = T_ExprState, .evalfunc = function, .evalfunc_private = detour};
	detour->visit = visit;
	detour->arg = arg;
	return detour;
}

void
rp_routing_watch_moves(EState *estate, ResultRelInfo *partition, RpRowVisitor visit, void *arg)
{
	Detour *detour = detour_make(estate, bound_evaluate, visit, arg);

	detour->partition = partition;
	detour->bound = partition->ri_PartitionCheckExpr; /* that of an earlier call, or NULL */
	partition->ri_PartitionCheckExpr = &detour->ours.pi_state;
}

void
rp_routing_watch_merge(EState *estate, ResultRelInfo *partition, RpRowVisitor visit, void *arg)
{
	ListCell *cell;

	foreach(cell, rp_merge_actions_not_matched(partition))
	{
		MergeActionState *action = lfirst(cell);
		Detour *detour;

		if (action->mas_action->commandType != CMD_INSERT)
			continue;
		detour = detour_make(estate, projection_evaluate, visit, arg);
		detour->projection = action->mas_proj;
		detour->ours.pi_exprContext = action->mas_proj->pi_exprContext;
		detour->ours.pi_state.resultslot = action->mas_proj->pi_state.resultslot;
		action->mas_proj = &detour->ours;
	}
}
