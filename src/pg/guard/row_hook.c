/*
 * row_hook.c
 *	  Lets the guards see each row before a statement stores it.
 *
 * The server has no hook for that. But the executor evaluates the check options of a table just
 * before it stores a row, after all triggers that can change the row. This file adds options that
 * are always true, and call the guards. They exist only in the state of the running statement.
 * Both guards concern large values, so a table without a TOAST table gets no option.
 *
 * COPY and subscriptions evaluate no options. Nor has a partition any if it is not in the plan of
 * the UPDATE or MERGE that inserts into it.
 */
#include "postgres.h"

#include "executor/execPartition.h"
#include "executor/executor.h"
#include "lib/ilist.h"
#include "utils/rel.h"

#include "guard/row_hook.h"
#include "guard/row_size.h"
#include "guard/unchanged_values.h"
#include "node/shmem.h"

/* An INSERT into a partitioned table. In the memory of its statement. */
typedef struct Routing
{
	dlist_node link;
	ModifyTableState *modify;
	ExecProcNodeMtd next_row; /* of the plan that returns the rows to insert */
	MemoryContextCallback end;
} Routing;

static dlist_head routings = DLIST_STATIC_INIT(routings);

static WithCheckOption insert_option = {.type = T_WithCheckOption, .kind = WCO_RLS_INSERT_CHECK};
static WithCheckOption update_option = {.type = T_WithCheckOption, .kind = WCO_RLS_UPDATE_CHECK};

/* The functions of our options. The new row is the scan tuple. */
static Datum
before_insert(ExprState *state, ExprContext *context, bool *isnull)
{
	rp_row_size_check(state->evalfunc_private, context->ecxt_scantuple);
	*isnull = false;
	return BoolGetDatum(true);
}

static Datum
before_update(ExprState *state, ExprContext *context, bool *isnull)
{
	rp_row_size_check(state->evalfunc_private, context->ecxt_scantuple);
	rp_unchanged_values_note(state->evalfunc_private, context->ecxt_scantuple);
	*isnull = false;
	return BoolGetDatum(true);
}

static void
option_add(ResultRelInfo *target, WithCheckOption *option, ExprStateEvalFunc function)
{
	ExprState *state = makeNode(ExprState);

	state->flags = EEO_FLAG_IS_QUAL;
	state->evalfunc = function;
	state->evalfunc_private = target->ri_RelationDesc;
	target->ri_WithCheckOptions = lappend(target->ri_WithCheckOptions, option);
	target->ri_WithCheckOptionExprs = lappend(target->ri_WithCheckOptionExprs, state);
}

/* Add our options to a table of a statement. They come after those of row security. */
static void
options_add(EState *estate, ResultRelInfo *target)
{
	MemoryContext old;

	if (!OidIsValid(target->ri_RelationDesc->rd_rel->reltoastrelid) ||
		list_member_ptr(target->ri_WithCheckOptions, &insert_option))
		return;
	old = MemoryContextSwitchTo(estate->es_query_cxt);
	/* this list belongs to the plan */
	target->ri_WithCheckOptions = list_copy(target->ri_WithCheckOptions);
	option_add(target, &insert_option, before_insert);
	option_add(target, &update_option, before_update);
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

	if (!TupIsNull(row))
		options_add(source->state,
					ExecFindPartition(modify, modify->rootResultRelInfo,
									  modify->mt_partition_tuple_routing, row, source->state));
	return row;
}

static void
routing_end(void *routing)
{
	dlist_delete(&((Routing *) routing)->link);
}

static void
routing_begin(ModifyTableState *modify)
{
	MemoryContext memory = modify->ps.state->es_query_cxt;
	Routing *routing = MemoryContextAlloc(memory, sizeof(Routing));

	routing->modify = modify;
	routing->next_row = outerPlanState(modify)->ExecProcNodeReal;
	routing->end = (MemoryContextCallback) {routing_end, routing};
	MemoryContextRegisterResetCallback(memory, &routing->end);
	dlist_push_head(&routings, &routing->link);
	ExecSetExecProcNode(outerPlanState(modify), routing_next_row);
}

static void
modify_prepare(ModifyTableState *modify)
{
	if (modify->operation == CMD_DELETE || rp_shared == NULL || rp_node_current() == NULL)
		return;
	if (modify->operation == CMD_INSERT && modify->mt_partition_tuple_routing != NULL)
		routing_begin(modify);
	/* MERGE inserts there if the table has children */
	options_add(modify->ps.state, modify->rootResultRelInfo);
	for (int i = 0; i < modify->mt_nrels; i++)
		options_add(modify->ps.state, &modify->resultRelInfo[i]);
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
