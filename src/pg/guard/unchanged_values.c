/*
 * unchanged_values.c
 *	  Lets an update write the TOAST values that it leaves unchanged to the WAL.
 *
 * The server logs only a pointer to such a value. But a node that has changed or deleted the row
 * meanwhile needs the value itself. Capture cannot rely on the TOAST table, because VACUUM, REINDEX
 * or a rewrite can come first. So each value goes into a note (capture/decode_toast.c).
 *
 * The executor evaluates the check options of a table just before it updates a row, after all
 * triggers that can change the row. This file adds an option that is always true, and writes the
 * notes. The option exists only in the state of the running statement.
 *
 * A writer that does not use the executor, such as a subscription, is not covered.
 */
#include "postgres.h"

#include "access/detoast.h"
#include "executor/execPartition.h"
#include "executor/executor.h"
#include "lib/ilist.h"
#include "utils/rel.h"

#include "guard/unchanged_values.h"
#include "node/shmem.h"
#include "rows/tables.h"
#include "support/compat.h"
#include "wal/wal_note.h"

/* An INSERT ... ON CONFLICT DO UPDATE of a partitioned table. In the memory of its statement. */
typedef struct Upsert
{
	dlist_node link;
	ModifyTableState *modify;
	ExecProcNodeMtd next_row; /* of the plan that returns the rows to insert */
	MemoryContextCallback end;
} Upsert;

static dlist_head upserts = DLIST_STATIC_INIT(upserts);

static WithCheckOption option = {.type = T_WithCheckOption, .kind = WCO_RLS_UPDATE_CHECK};

/* Write a note for a value that stays in the TOAST table of rel. */
static void
value_note(Relation rel, AttrNumber column, struct varlena *value)
{
	struct varatt_external pointer;

	VARATT_EXTERNAL_GET_POINTER(pointer, value);
	/* capture reports a row with a larger value as too large */
	if (pointer.va_toastrelid != rel->rd_rel->reltoastrelid ||
		VARATT_EXTERNAL_GET_EXTSIZE(pointer) > P2P_BATCH_MAX_BODY)
		return;
	value = detoast_external_attr(value);
	rp_wal_note_value(&(RpToastId) {pointer.va_toastrelid, pointer.va_valueid, column}, value);
	pfree(value);
}

/* The function of our check option. The new row is the scan tuple. */
static Datum
row_note(ExprState *state, ExprContext *context, bool *isnull)
{
	Relation rel = state->evalfunc_private;
	TupleTableSlot *row = context->ecxt_scantuple;

	*isnull = false;
	/* with FULL, the server logs the values in the old row */
	if (rel->rd_rel->relreplident == REPLICA_IDENTITY_FULL ||
		!HeapTupleHasExternal(ExecFetchSlotHeapTuple(row, false, NULL)) ||
		!rp_table_is_replicated(RelationGetRelid(rel)))
		return BoolGetDatum(true);
	slot_getallattrs(row);
	for (int a = 0; a < RelationGetDescr(rel)->natts; a++)
	{
		Form_pg_attribute att = TupleDescAttr(RelationGetDescr(rel), a);

		if (att->attlen == -1 && !att->attgenerated && !row->tts_isnull[a] &&
			VARATT_IS_EXTERNAL_ONDISK(DatumGetPointer(row->tts_values[a])))
			value_note(rel, a + 1, (struct varlena *) DatumGetPointer(row->tts_values[a]));
	}
	return BoolGetDatum(true);
}

/* Add our check option to a table of a statement. It comes after those of row security. */
static void
option_add(EState *estate, ResultRelInfo *target)
{
	MemoryContext old;
	ExprState *state;

	if (!OidIsValid(target->ri_RelationDesc->rd_rel->reltoastrelid) ||
		list_member_ptr(target->ri_WithCheckOptions, &option))
		return;
	old = MemoryContextSwitchTo(estate->es_query_cxt);
	state = makeNode(ExprState);
	state->flags = EEO_FLAG_IS_QUAL;
	state->evalfunc = row_note;
	state->evalfunc_private = target->ri_RelationDesc;
	/* the first list belongs to the plan */
	target->ri_WithCheckOptions = lappend(list_copy(target->ri_WithCheckOptions), &option);
	target->ri_WithCheckOptionExprs = lappend(target->ri_WithCheckOptionExprs, state);
	MemoryContextSwitchTo(old);
}

static const Upsert *
upsert_of(const PlanState *source)
{
	dlist_iter iter;

	dlist_foreach(iter, &upserts)
	{
		const Upsert *upsert = dlist_container(Upsert, link, iter.cur);

		if (outerPlanState(upsert->modify) == source)
			return upsert;
	}
	elog(ERROR, "a plan belongs to no INSERT");
}

/* An INSERT opens a partition only when a row goes there. So route each row before it does. */
static TupleTableSlot *
upsert_next_row(PlanState *source)
{
	const Upsert *upsert = upsert_of(source);
	ModifyTableState *modify = upsert->modify;
	TupleTableSlot *row = upsert->next_row(source);

	if (!TupIsNull(row))
		option_add(source->state,
				   ExecFindPartition(modify, modify->rootResultRelInfo,
									 modify->mt_partition_tuple_routing, row, source->state));
	return row;
}

static void
upsert_end(void *upsert)
{
	dlist_delete(&((Upsert *) upsert)->link);
}

static void
upsert_begin(ModifyTableState *modify)
{
	MemoryContext memory = modify->ps.state->es_query_cxt;
	Upsert *upsert = MemoryContextAlloc(memory, sizeof(Upsert));

	upsert->modify = modify;
	upsert->next_row = outerPlanState(modify)->ExecProcNodeReal;
	upsert->end = (MemoryContextCallback) {upsert_end, upsert};
	MemoryContextRegisterResetCallback(memory, &upsert->end);
	dlist_push_head(&upserts, &upsert->link);
	ExecSetExecProcNode(outerPlanState(modify), upsert_next_row);
}

static void
modify_prepare(ModifyTableState *modify)
{
	bool is_upsert = ((ModifyTable *) modify->ps.plan)->onConflictAction == ONCONFLICT_UPDATE;

	if ((modify->operation != CMD_UPDATE && modify->operation != CMD_MERGE && !is_upsert) ||
		rp_shared == NULL || rp_node_current() == NULL)
		return;
	if (is_upsert && modify->mt_partition_tuple_routing != NULL)
		upsert_begin(modify);
	for (int i = 0; i < modify->mt_nrels; i++)
		option_add(modify->ps.state, &modify->resultRelInfo[i]);
}

void
rp_unchanged_values_started(QueryDesc *query, int eflags)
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
