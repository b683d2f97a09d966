/*
 * store_rows.c
 *	  Stores copied rows as the donor has them.
 *
 * COPY FROM would fire the triggers that are enabled for replicas, and these can change or drop a
 * row. It would also evaluate CHECK constraints, which a stored row need not satisfy: it can be
 * merged, or older than the constraint. So this file checks only what the server relies on, as
 * apply does: NOT NULL, the partition bound, and the indexes that are not deferrable.
 *
 * Called by receive_table.c, with the rights of the table's owner.
 */
#include "postgres.h"

#include "access/heapam.h"
#include "access/htup_details.h"
#include "access/tableam.h"
#include "access/xact.h"
#include "commands/progress.h"
#include "executor/executor.h"
#include "executor/nodeModifyTable.h"
#include "miscadmin.h"
#include "pgstat.h"
#include "utils/rel.h"

#include "server/compat_executor.h"
#include "server/compat_indexes.h"
#include "server/compat_values.h"
#include "server/copy_state.h"
#include "tables/repack.h"
#include "transfer/store_rows.h"

/* Rows are written together, up to these limits. */
#define BATCH_ROWS 1000
#define BATCH_BYTES (64 * 1024)

typedef struct Store
{
	CopyFromState state;
	Relation rel;
	EState *estate;
	ResultRelInfo *result;
	BulkInsertState bulk;
	TupleTableSlot *rows[BATCH_ROWS]; /* created on first use */
	int n;
} Store;

static Store *
store_begin(CopyFromState state)
{
	Store *store = palloc0_object(Store);

	store->state = state;
	store->rel = rp_copy_table(state);
	store->estate = CreateExecutorState();
	store->result = rp_result_relation_make(store->estate, store->rel);
	store->estate->es_output_cid = GetCurrentCommandId(true);
	store->bulk = GetBulkInsertState();
	if (store->rel->rd_rel->relkind != RELKIND_MATVIEW)
		ExecOpenIndices(store->result, false);
	return store;
}

static void
store_end(Store *store)
{
	FreeBulkInsertState(store->bulk);
	table_finish_bulk_insert(store->rel, 0);
	ExecResetTupleTable(store->estate->es_tupleTable, false);
	ExecCloseIndices(store->result);
	FreeExecutorState(store->estate);
	pfree(store);
}

static void
nulls_check(Relation rel, const TupleTableSlot *row)
{
	for (int a = 0; a < RelationGetDescr(rel)->natts; a++)
	{
		Form_pg_attribute att = TupleDescAttr(RelationGetDescr(rel), a);

		if (row->tts_isnull[a] && rp_column_is_never_null(RelationGetDescr(rel), a))
			ereport(
				ERROR, errcode(ERRCODE_NOT_NULL_VIOLATION),
				errmsg(
					"null value in column \"%s\" of relation \"%s\" violates not-null constraint",
					NameStr(att->attname), RelationGetRelationName(rel)),
				errtablecol(rel, a + 1));
	}
}

/* Read and check the next row. Returns false at the end. */
static bool
row_read(Store *store, TupleTableSlot *row)
{
	Relation rel = store->rel;
	const TupleConstr *constraints = RelationGetDescr(rel)->constr;

	if (!NextCopyFrom(store->state, GetPerTupleExprContext(store->estate), row->tts_values,
					  row->tts_isnull))
		return false;
	ExecStoreVirtualTuple(row);
	row->tts_tableOid = RelationGetRelid(rel);
	if (constraints != NULL && constraints->has_generated_stored)
		ExecComputeStoredGenerated(store->result, store->estate, row, CMD_INSERT);
	slot_getallattrs(row);
	nulls_check(rel, row);
	if (rel->rd_rel->relispartition)
		(void) ExecPartitionCheck(store->result, row, store->estate, true);
	return true;
}

/* Read rows until the batch is full. Returns false if they were the last ones. */
static bool
batch_read(Store *store)
{
	size_t bytes = 0;

	for (store->n = 0; store->n < BATCH_ROWS && bytes < BATCH_BYTES; store->n++)
	{
		TupleTableSlot **row = &store->rows[store->n];

		CHECK_FOR_INTERRUPTS();
		if (*row == NULL)
		{
			MemoryContext old = MemoryContextSwitchTo(store->estate->es_query_cxt);

			*row = table_slot_create(store->rel, &store->estate->es_tupleTable);
			MemoryContextSwitchTo(old);
		}
		if (!row_read(store, *row))
			return false;
		bytes += heap_compute_data_size((*row)->tts_tupleDescriptor, (*row)->tts_values,
										(*row)->tts_isnull);
		ExecMaterializeSlot(*row);
		ResetPerTupleExprContext(store->estate);
	}
	return true;
}

/* Write the batch, which follows `done` rows. */
static void
batch_write(Store *store, uint64 done)
{
	table_multi_insert(store->rel, store->rows, store->n, store->estate->es_output_cid, 0,
					   store->bulk);
	for (int i = 0; i < store->n; i++)
	{
		rp_copy_line_set(store->state, done + i + 1);
		if (store->result->ri_NumIndices > 0)
			(void) rp_index_tuples_insert(store->result, store->rows[i], store->estate, false,
										  false, NULL, NIL, 0);
		ExecClearTuple(store->rows[i]);
		ResetPerTupleExprContext(store->estate);
	}
}

uint64
rp_copied_rows_store(CopyFromState state)
{
	ErrorContextCallback context = {error_context_stack, CopyFromErrorCallback, state};
	Store *store = store_begin(state);
	MemoryContext old;
	uint64 done = 0;

	/* pg_repack would miss these rows */
	if (rp_repack_trigger(store->rel) >= 0)
		rp_repack_absent_required();
	old = MemoryContextSwitchTo(GetPerTupleMemoryContext(store->estate));
	error_context_stack = &context;
	for (bool has_more = true; has_more;)
	{
		has_more = batch_read(store);
		if (store->n > 0)
			batch_write(store, done);
		done += store->n;
		pgstat_progress_update_param(PROGRESS_COPY_TUPLES_PROCESSED, (int64) done);
	}
	error_context_stack = context.previous;
	MemoryContextSwitchTo(old);
	store_end(store);
	return done;
}
