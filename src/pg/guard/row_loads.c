/*
 * row_loads.c
 *	  Lets the guards see the rows of COPY and CREATE TABLE AS, which row_hook.c cannot reach.
 *
 * COPY gets a further condition in its WHERE clause, which is always true. The server evaluates it
 * before the triggers. CREATE TABLE AS gets a receiver that passes each row on.
 */
#include "postgres.h"

#include "commands/copy.h"
#include "executor/executor.h"
#include "nodes/makefuncs.h"

#include "guard/row_hook.h"
#include "guard/row_loads.h"
#include "node/shmem.h"
#include "node/workers/worker.h"
#include "query/catalog.h"
#include "schema/exemptions.h"
#include "schema/send/publish.h"
#include "server/copy_state.h"

PG_FUNCTION_INFO_V1(rp_check_copied_row);

/* The receiver for CREATE TABLE AS. In the memory of its statement. */
typedef struct Receiver
{
	DestReceiver methods;
	DestReceiver *table;
	RpRowTarget target;
	ExprContext *context;
} Receiver;

void
rp_row_loads_utility(RpUtilityCall *call)
{
	if (!rp_in_worker && rp_shared != NULL && rp_node_current() != NULL &&
		OidIsValid(rp_schema_oid()))
	{
		Node *check =
			(Node *) makeFuncCall(list_make2(makeString(RP_SCHEMA), makeString("check_copied_row")),
								  NIL, COERCE_EXPLICIT_CALL, -1);
		CopyStmt *copy;

		rp_exemptions_statement();
		call->planned = copyObject(call->planned);
		copy = castNode(CopyStmt, call->planned->utilityStmt);
		copy->whereClause = copy->whereClause == NULL
								? check
								: (Node *) make_andclause(list_make2(copy->whereClause, check));
	}
	rp_utility_continue(call);
}

/*
 * SQL: check_copied_row(). It takes the row from the state of COPY. An argument would copy each
 * row, and the server refuses one with generated columns.
 */
Datum
rp_check_copied_row(PG_FUNCTION_ARGS)
{
	CopyFromState copy = rp_copy_calling(fcinfo->flinfo);
	RpRowTarget *target = fcinfo->flinfo->fn_extra;

	/* a default or a constraint could call it, too, while there is no complete row */
	if (copy == NULL)
		ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				errmsg("only COPY can call replp2p.check_copied_row()"),
				errhint("Remove the call. COPY adds it automatically."));
	if (target == NULL)
	{
		target = MemoryContextAlloc(fcinfo->flinfo->fn_mcxt, sizeof(RpRowTarget));
		*target = rp_row_target(rp_copy_table(copy));
		fcinfo->flinfo->fn_extra = target;
	}
	rp_row_check(target, rp_copy_current_row(copy));
	PG_RETURN_BOOL(true);
}

static void
receiver_start(DestReceiver *self, int operation, TupleDesc columns)
{
	Receiver *receiver = (Receiver *) self;

	receiver->target.columns = columns;
	receiver->table->rStartup(receiver->table, operation, columns);
}

static bool
receiver_take(TupleTableSlot *row, DestReceiver *self)
{
	Receiver *receiver = (Receiver *) self;
	MemoryContext old = MemoryContextSwitchTo(receiver->context->ecxt_per_tuple_memory);

	rp_row_check(&receiver->target, row);
	MemoryContextSwitchTo(old);
	ResetExprContext(receiver->context);
	return receiver->table->receiveSlot(row, receiver->table);
}

static void
receiver_end(DestReceiver *self)
{
	DestReceiver *table = ((Receiver *) self)->table;

	table->rShutdown(table);
}

void
rp_row_loads_run(QueryDesc *query)
{
	const char *name = query->dest->mydest == DestIntoRel ? rp_publish_filled_table() : NULL;
	Receiver *receiver;

	if (name == NULL)
		return;
	receiver = MemoryContextAlloc(query->estate->es_query_cxt, sizeof(Receiver));
	*receiver = (Receiver) {{receiver_take, receiver_start, receiver_end, NULL, DestIntoRel},
							query->dest,
							{.new_name = name},
							CreateExprContext(query->estate)};
	query->dest = &receiver->methods;
}
