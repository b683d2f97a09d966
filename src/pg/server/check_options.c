/*
 * check_options.c
 *	  Shows a function each row just before a statement stores it.
 *
 * The executor evaluates the check options of a table after all triggers that can change the row.
 * This file adds options that are always true, and call our functions. They exist only in the state
 * of the running statement.
 *
 * Relies on: ExecInsert() and ExecUpdateAct() in PostgreSQL's nodeModifyTable.c evaluate the
 * options of row security if ri_WithCheckOptions has any. ExecWithCheckOptions() in
 * PostgreSQL's execMain.c passes the row as the scan tuple to the evalfunc of an ExprState. At that
 * time, the old row of an update is in one of three slots: see rp_check_options_old_row().
 *
 * If a server differs: a client can commit a row that other nodes cannot get (guard/row_hook.c).
 * Apply can miss that a client has changed a key (wal/local_deletes.c).
 *
 * Test: "check_options" in t/server/private_state.pl.
 */
#include "postgres.h"

#include "executor/tuptable.h"
#include "nodes/parsenodes.h"
#include "utils/reltrigger.h"

#include "server/check_options.h"

/* The expression of one of our options. In the memory of its statement. */
typedef struct Check
{
	ExprState state;
	RpRowVisitor visit;
} Check;

static WithCheckOption insert_option = {.type = T_WithCheckOption, .kind = WCO_RLS_INSERT_CHECK};
static WithCheckOption update_option = {.type = T_WithCheckOption, .kind = WCO_RLS_UPDATE_CHECK};

static Datum
check_evaluate(ExprState *state, ExprContext *context, bool *isnull)
{
	((Check *) state)->visit(state->evalfunc_private, context->ecxt_scantuple);
	*isnull = false;
	return BoolGetDatum(true);
}

static void
option_add(EState *estate, ResultRelInfo *table, WithCheckOption *option, RpRowVisitor visit,
		   void *arg)
{
	MemoryContext old = MemoryContextSwitchTo(estate->es_query_cxt);
	Check *check = palloc0_object(Check);

	check->state.type = T_ExprState;
	check->state.flags = EEO_FLAG_IS_QUAL;
	check->state.evalfunc = check_evaluate;
	check->state.evalfunc_private = arg;
	check->visit = visit;
	/* the list of options can belong to the plan */
	table->ri_WithCheckOptions = lappend(list_copy(table->ri_WithCheckOptions), option);
	table->ri_WithCheckOptionExprs = lappend(table->ri_WithCheckOptionExprs, &check->state);
	MemoryContextSwitchTo(old);
}

bool
rp_check_options_exist(const ResultRelInfo *table)
{
	return list_member_ptr(table->ri_WithCheckOptions, &insert_option);
}

void
rp_check_options_add(EState *estate, ResultRelInfo *table, RpRowVisitor before_insert,
					 RpRowVisitor before_update, void *arg)
{
	option_add(estate, table, &insert_option, before_insert, arg);
	option_add(estate, table, &update_option, before_update, arg);
}

void
rp_check_options_add_update(EState *estate, ResultRelInfo *table, RpRowVisitor before_update,
							void *arg)
{
	option_add(estate, table, &update_option, before_update, arg);
}

TupleTableSlot *
rp_check_options_old_row(const ResultRelInfo *table)
{
	TupleTableSlot *row = table->ri_oldTupleSlot;

	/* before a trigger, the server locks the row, and can find a newer version than the scan did */
	if (table->ri_TrigDesc != NULL && table->ri_TrigDesc->trig_update_before_row)
		row = table->ri_TrigOldSlot;
	else if (table->ri_onConflict != NULL)
		row = table->ri_onConflict->oc_Existing;
	return TupIsNull(row) ? NULL : row;
}
