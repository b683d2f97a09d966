/*
 * copy_state.c
 *	  Reads and changes the state of a running COPY FROM.
 *
 * Relies on: the struct in PostgreSQL's copyfrom_internal.h. NextCopyFrom() in
 * PostgreSQL's copyfromparse.c reads in_functions and typioparams for each row. CopyFrom() in
 * PostgreSQL's copyfrom.c evaluates its WHERE clause with the row as the scan tuple, while
 * CopyFromErrorCallback() is the innermost error context.
 *
 * If a server differs: each COPY of a client fails (guard/row_loads.c). A join fails at a value
 * that violates the condition of a domain (transfer/receive_table.c).
 *
 * Test: "copy_state" in t/server/private_state.pl.
 */
#include "postgres.h"

#include "commands/copyfrom_internal.h"
#include "executor/executor.h"
#include "utils/rel.h"

#include "server/copy_state.h"

Relation
rp_copy_table(CopyFromState copy)
{
	return copy->rel;
}

List *
rp_copy_inputs(CopyFromState copy)
{
	List *inputs = NIL;
	ListCell *cell;

	foreach(cell, copy->attnumlist)
	{
		int i = lfirst_int(cell) - 1;
		RpCopyInput *input = palloc_object(RpCopyInput);

		input->column = TupleDescAttr(RelationGetDescr(copy->rel), i);
		input->function = &copy->in_functions[i];
		input->ioparam = &copy->typioparams[i];
		input->memory = copy->copycontext;
		inputs = lappend(inputs, input);
	}
	return inputs;
}

void
rp_copy_line_set(CopyFromState copy, uint64 line)
{
	copy->line_buf_valid = false;
	copy->cur_lineno = line;
}

CopyFromState
rp_copy_calling(const FmgrInfo *function)
{
	const ErrorContextCallback *caller = error_context_stack;
	CopyFromState copy =
		caller != NULL && caller->callback == CopyFromErrorCallback ? caller->arg : NULL;

	if (copy == NULL || copy->whereClause == NULL ||
		llast((List *) copy->whereClause) != function->fn_expr)
		return NULL;
	return copy;
}

TupleTableSlot *
rp_copy_current_row(CopyFromState copy)
{
	return GetPerTupleExprContext(copy->qualexpr->parent->state)->ecxt_scantuple;
}
