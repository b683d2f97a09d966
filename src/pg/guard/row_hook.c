/*
 * row_hook.c
 *	  Lets the guards see each row before a statement stores it.
 *
 * The server has no hook for that. But the executor evaluates the check options of a table just
 * before it stores a row, after all triggers that can change the row. This file adds options that
 * are always true, and call the guards. They exist only in the state of the running statement.
 *
 * If UPDATE or MERGE inserts a row into a partition, it opens that partition too late for us. So
 * such a row is checked before it is routed, and before the triggers of that partition.
 *
 * keyless.c also learns here to which partitions an upsert goes.
 *
 * For COPY and CREATE TABLE AS, see row_loads.c. Subscriptions are not checked.
 */
#include "postgres.h"

#include "executor/execPartition.h"
#include "executor/executor.h"
#include "lib/ilist.h"
#include "nodes/nodeFuncs.h"
#include "utils/rel.h"

#include "guard/keyless.h"
#include "guard/row_hook.h"
#include "guard/row_size.h"
#include "guard/row_values.h"
#include "guard/unchanged_values.h"
#include "node/shmem.h"
#include "node/worker.h"
#include "server/compat_executor.h"
#include "support/settings.h"

/* An INSERT into a partitioned table. In the memory of its statement. */
typedef struct Routing
{
	dlist_node link;
	ModifyTableState *modify;
	ExecProcNodeMtd next_row; /* of the plan that returns the rows to insert */
	MemoryContextCallback end;
} Routing;

/* Takes the place of an expression whose row is routed next. In the memory of its statement. */
typedef struct Detour
{
	ProjectionInfo ours; /* for a partition bound, only its ExprState is used */
	RpRowTarget target;
	ProjectionInfo *projection; /* that makes the row of an INSERT in MERGE */
	ResultRelInfo *partition;   /* from which UPDATE can move the row */
	ExprState *bound;           /* of that partition, after the first row */
} Detour;

static dlist_head routings = DLIST_STATIC_INIT(routings);

static WithCheckOption insert_option = {.type = T_WithCheckOption, .kind = WCO_RLS_INSERT_CHECK};
static WithCheckOption update_option = {.type = T_WithCheckOption, .kind = WCO_RLS_UPDATE_CHECK};

void
rp_row_check(RpRowTarget *target, TupleTableSlot *row)
{
	slot_getallattrs(row);
	rp_row_size_check(target, row);
	/* a worker only moves or restores rows that exist already */
	if (!rp_in_worker && !rp_unchecked_values)
		rp_row_values_check(target, row);
}

/* The functions of our options. The new row is the scan tuple. */
static Datum
before_insert(ExprState *state, ExprContext *context, bool *isnull)
{
	rp_row_check(state->evalfunc_private, context->ecxt_scantuple);
	*isnull = false;
	return BoolGetDatum(true);
}

static Datum
before_update(ExprState *state, ExprContext *context, bool *isnull)
{
	RpRowTarget *target = state->evalfunc_private;

	rp_row_check(target, context->ecxt_scantuple);
	if (OidIsValid(target->rel->rd_rel->reltoastrelid))
		rp_unchanged_values_note(target->rel, context->ecxt_scantuple);
	*isnull = false;
	return BoolGetDatum(true);
}

static void
option_add(ResultRelInfo *table, WithCheckOption *option, ExprStateEvalFunc function,
		   RpRowTarget *target)
{
	ExprState *state = makeNode(ExprState);

	state->flags = EEO_FLAG_IS_QUAL;
	state->evalfunc = function;
	state->evalfunc_private = target;
	table->ri_WithCheckOptions = lappend(table->ri_WithCheckOptions, option);
	table->ri_WithCheckOptionExprs = lappend(table->ri_WithCheckOptionExprs, state);
}

/* Add our options to a table of a statement. They come after those of row security. */
static void
options_add(EState *estate, ResultRelInfo *table)
{
	Relation rel = table->ri_RelationDesc;
	RpRowTarget *target;
	MemoryContext old;

	if (rel->rd_rel->relkind != RELKIND_RELATION ||
		list_member_ptr(table->ri_WithCheckOptions, &insert_option) ||
		(!OidIsValid(rel->rd_rel->reltoastrelid) && !rp_row_values_need_check(rel->rd_att)))
		return;
	old = MemoryContextSwitchTo(estate->es_query_cxt);
	target = palloc_object(RpRowTarget);
	*target = rp_row_target(rel);
	/* this list belongs to the plan */
	table->ri_WithCheckOptions = list_copy(table->ri_WithCheckOptions);
	option_add(table, &insert_option, before_insert, target);
	option_add(table, &update_option, before_update, target);
	MemoryContextSwitchTo(old);
}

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

/* An INSERT opens a partition only when a row goes there. So route each row before it does. */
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
	options_add(source->state, partition);
	if (((ModifyTable *) modify->ps.plan)->onConflictAction == ONCONFLICT_UPDATE)
		rp_keyless_partition_mark(source->state, partition->ri_RelationDesc);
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

static void
routing_begin(ModifyTableState *modify)
{
	MemoryContext memory = modify->ps.state->es_query_cxt;
	Routing *routing = MemoryContextAlloc(memory, sizeof(Routing));

	columns_check(modify);
	routing->modify = modify;
	routing->next_row = outerPlanState(modify)->ExecProcNodeReal;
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
		rp_row_check(&detour->target, context->ecxt_scantuple);
	*isnull = false;
	return BoolGetDatum(stays);
}

/* A projection has no result but its slot. Since PostgreSQL 18, isnull is NULL. */
static Datum
projection_evaluate(ExprState *state, ExprContext *context, bool *isnull)
{
	Detour *detour = state->evalfunc_private;

	rp_row_check(&detour->target, ExecProject(detour->projection));
	return (Datum) 0;
}

static Detour *
detour_make(const ModifyTableState *modify, ExprStateEvalFunc function)
{
	Detour *detour = MemoryContextAllocZero(modify->ps.state->es_query_cxt, sizeof(Detour));

	detour->ours.type = T_ProjectionInfo;
	detour->ours.pi_state =
		(ExprState) {.type = T_ExprState, .evalfunc = function, .evalfunc_private = detour};
	detour->target = rp_row_target(modify->rootResultRelInfo->ri_RelationDesc);
	return detour;
}

/* Check the rows that UPDATE or MERGE routes while it works on this partition. */
static void
detours_add(const ModifyTableState *modify, ResultRelInfo *partition)
{
	Detour *detour = detour_make(modify, bound_evaluate);
	ListCell *cell;

	detour->target.columns = RelationGetDescr(partition->ri_RelationDesc);
	detour->partition = partition;
	partition->ri_PartitionCheckExpr = &detour->ours.pi_state;
	foreach(cell, rp_merge_actions_not_matched(partition))
	{
		MergeActionState *action = lfirst(cell);

		if (action->mas_action->commandType != CMD_INSERT)
			continue;
		detour = detour_make(modify, projection_evaluate);
		detour->projection = action->mas_proj;
		detour->ours.pi_exprContext = action->mas_proj->pi_exprContext;
		detour->ours.pi_state.resultslot = action->mas_proj->pi_state.resultslot;
		action->mas_proj = &detour->ours;
	}
}

static void
modify_prepare(ModifyTableState *modify)
{
	bool is_partitioned =
		modify->rootResultRelInfo->ri_RelationDesc->rd_rel->relkind == RELKIND_PARTITIONED_TABLE;

	if (modify->operation == CMD_DELETE || rp_shared == NULL || rp_node_current() == NULL)
		return;
	if (modify->operation == CMD_INSERT && modify->mt_partition_tuple_routing != NULL)
		routing_begin(modify);
	/* MERGE inserts there if the table has children */
	options_add(modify->ps.state, modify->rootResultRelInfo);
	for (int i = 0; i < modify->mt_nrels; i++)
	{
		options_add(modify->ps.state, &modify->resultRelInfo[i]);
		if (is_partitioned && modify->operation != CMD_INSERT)
			detours_add(modify, &modify->resultRelInfo[i]);
	}
}

void
rp_row_hook_started(QueryDesc *query, int eflags)
{
	ListCell *cell;

	if ((eflags & EXEC_FLAG_EXPLAIN_ONLY) != 0)
		return;
	/* the list has all others: those of WITH, and those that a rule adds */
	if (IsA(query->planstate, ModifyTableState) &&
		((ModifyTableState *) query->planstate)->canSetTag)
		modify_prepare((ModifyTableState *) query->planstate);
	foreach(cell, query->estate->es_auxmodifytables)
		modify_prepare(lfirst(cell));
}
