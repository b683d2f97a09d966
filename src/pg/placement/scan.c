/*
 * scan.c
 *	  The scan of a shell: merges the rows of a holder with the changes of this transaction.
 *
 * A row of the holder is left out if the overlay has its key (overlay.h). The rows of the overlay
 * come first, or, in a sorted scan, at their place in the order.
 *
 * The holder's rows arrive in portions, as the executor reads them. If the holder cannot compute
 * the query, it is asked for all rows, and they are sorted here. That happens if it has another
 * version of the server or of a collation.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/tableam.h"
#include "access/xact.h"
#include "commands/explain.h"
#include "executor/executor.h"
#include "miscadmin.h"
#include "nodes/nodeFuncs.h"
#include "utils/builtins.h"
#include "utils/datum.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/rel.h"
#include "utils/snapmgr.h"
#include "utils/sortsupport.h"

#include "placement/deparse.h"
#include "placement/fetched.h"
#include "placement/overlay.h"
#include "placement/scan.h"
#include "placement/statement.h"
#include "rights/owner.h"
#include "server/compat_planner.h"

/* Factor by which the row limit grows from one portion to the next. */
#define GROWTH 4

/* A row that is returned out of the holder's order. */
typedef struct Listed
{
	ItemPointerData ctid;
	NullableDatum *keys; /* by which it is sorted */
} Listed;

/* One pass over the rows. It is in the memory of `pass_memory`. */
typedef struct Pass
{
	RpOverlay *overlay; /* NULL: the transaction has nothing in the shell */
	RpRequest *request; /* NULL: the holder has no further rows */
	uint32 next;        /* number of the next fetched row */
	Listed *listed;
	size_t nlisted;
	size_t next_listed;

	/* If the scan can go backward: the rows so far, and the number of the present one, from 1. */
	ItemPointer returned;
	size_t nreturned;
	size_t position;
} Pass;

typedef struct ShellScan
{
	CustomScanState state;
	RpScanPlan plan; /* its expressions are ExprState here */
	SortSupport sorts;
	RpShell *shell;
	Relation key_index;
	RpFetched *fetched;
	RpView *view;
	bool goes_back;
	TupleTableSlot *own_row;
	MemoryContext pass_memory;
	MemoryContext row_memory; /* reset before each row */
	Pass *pass;               /* NULL: it has not begun */
} ShellScan;

static const CustomScanMethods plan_methods;

void
rp_scan_plan_store(CustomScan *scan, const RpScanPlan *plan)
{
	List *numbers = list_make5_int(plan->is_written, plan->keeps_rows, plan->is_alone,
								   plan->is_complete, plan->order_computes);

	scan->methods = &plan_methods;
	scan->custom_exprs = list_make4(plan->current_of, plan->key, plan->params, plan->sort_keys);
	scan->custom_private =
		list_make5(lappend_int(lappend_int(numbers, plan->limit), plan->first_rows),
				   list_make3(makeString(plan->conditions), makeString(plan->leakproof),
							  makeString(plan->order)),
				   list_make2(plan->columns, plan->layout), plan->collations, plan->sorts);
}

static void
plan_load(ShellScan *scan, const CustomScan *node)
{
	const List *numbers = linitial(node->custom_private);
	const List *texts = lsecond(node->custom_private);

	scan->plan =
		(RpScanPlan) {.is_written = list_nth_int(numbers, 0),
					  .keeps_rows = list_nth_int(numbers, 1),
					  .is_alone = list_nth_int(numbers, 2),
					  .is_complete = list_nth_int(numbers, 3),
					  .order_computes = list_nth_int(numbers, 4),
					  .limit = list_nth_int(numbers, 5),
					  .first_rows = list_nth_int(numbers, 6),
					  .conditions = strVal(linitial(texts)),
					  .leakproof = strVal(lsecond(texts)),
					  .order = strVal(lthird(texts)),
					  .columns = linitial(lthird(node->custom_private)),
					  .layout = lsecond(lthird(node->custom_private)),
					  .collations = lfourth(node->custom_private),
					  .sorts = llast(node->custom_private),
					  .current_of = linitial(node->custom_exprs),
					  .key = ExecInitExprList(lsecond(node->custom_exprs), &scan->state.ss.ps),
					  .params = ExecInitExprList(lthird(node->custom_exprs), &scan->state.ss.ps),
					  .sort_keys =
						  ExecInitExprList(lfourth(node->custom_exprs), &scan->state.ss.ps)};
}

static void
scan_begin(CustomScanState *state, EState *estate, int eflags)
{
	ShellScan *scan = (ShellScan *) state;
	ListCell *cell;

	plan_load(scan, (CustomScan *) state->ss.ps.plan);
	scan->shell = rp_shell(state->ss.ss_currentRelation);
	/* a function can alter the table while the statement is planned; an open index prevents more */
	if (!equal(scan->plan.layout, rp_shell_layout(scan->shell)))
		rp_shell_refuse(scan->shell, "change the schema during a statement for");
	scan->key_index = index_open(scan->shell->key.index, AccessShareLock);
	if ((eflags & EXEC_FLAG_EXPLAIN_ONLY) != 0)
		return;
	scan->sorts = palloc0_array(SortSupportData, list_length(scan->plan.sorts));
	foreach(cell, scan->plan.sorts)
	{
		SortSupport sort = &scan->sorts[foreach_current_index(cell)];

		sort->ssup_cxt = CurrentMemoryContext;
		sort->ssup_collation = lsecond_oid(lfirst(cell));
		sort->ssup_nulls_first = lthird_oid(lfirst(cell)) != 0;
		PrepareSortSupportFromOrderingOp(linitial_oid(lfirst(cell)), sort);
	}
	scan->goes_back = (eflags & EXEC_FLAG_BACKWARD) != 0;
	scan->fetched = rp_fetched_make(scan->shell);
	scan->own_row = table_slot_create(state->ss.ss_currentRelation, &estate->es_tupleTable);
	scan->pass_memory =
		AllocSetContextCreate(CurrentMemoryContext, "replp2p scan", ALLOCSET_DEFAULT_SIZES);
	scan->row_memory =
		AllocSetContextCreate(CurrentMemoryContext, "replp2p scanned row", ALLOCSET_DEFAULT_SIZES);
	rp_statement_scan_note(estate, state->ss.ss_currentRelation, scan->plan.is_written);
}

/* Put a row into the scan's slot. Its values last until the next row is loaded. */
static TupleTableSlot *
row_load(ShellScan *scan, ItemPointerData ctid)
{
	TupleTableSlot *slot = ExecClearTuple(scan->state.ss.ss_ScanTupleSlot);
	uint32 number;
	HeapTuple row;

	MemoryContextReset(scan->row_memory);
	if (rp_fetched_find(&ctid, &number) != NULL)
	{
		MemoryContext old = MemoryContextSwitchTo(scan->row_memory);

		row = rp_fetched_row(scan->fetched, number);
		MemoryContextSwitchTo(old);
	}
	else if (table_tuple_fetch_row_version(scan->state.ss.ss_currentRelation, &ctid, SnapshotAny,
										   scan->own_row))
		row = ExecFetchSlotHeapTuple(scan->own_row, false, NULL);
	else
		elog(ERROR, "a row of this transaction is missing in a shell");
	heap_deform_tuple(row, slot->tts_tupleDescriptor, slot->tts_values, slot->tts_isnull);
	slot->tts_tid = ctid;
	slot->tts_tableOid = scan->shell->relid;
	scan->state.ss.ps.ps_ExprContext->ecxt_scantuple = slot;
	return ExecStoreVirtualTuple(slot);
}

/* Compute the sort keys of the row in the scan's slot, in CurrentMemoryContext. */
static NullableDatum *
sort_keys_compute(ShellScan *scan)
{
	NullableDatum *keys = palloc_array(NullableDatum, list_length(scan->plan.sort_keys));
	ListCell *cell;

	foreach(cell, scan->plan.sort_keys)
	{
		NullableDatum *key = &keys[foreach_current_index(cell)];
		int16 length;
		bool by_value;

		key->value = ExecEvalExpr(lfirst(cell), scan->state.ss.ps.ps_ExprContext, &key->isnull);
		get_typlenbyval(exprType((Node *) ((ExprState *) lfirst(cell))->expr), &length, &by_value);
		if (!key->isnull)
			key->value = datumCopy(key->value, by_value, length);
	}
	return keys;
}

/* qsort_arg() callback. */
static int
listed_compare(const void *a, const void *b, void *arg)
{
	const ShellScan *scan = arg;
	const NullableDatum *first = ((const Listed *) a)->keys;
	const NullableDatum *second = ((const Listed *) b)->keys;
	int order = 0;

	for (int i = 0; i < list_length(scan->plan.sorts) && order == 0; i++)
		order = ApplySortComparator(first[i].value, first[i].isnull, second[i].value,
									second[i].isnull, &scan->sorts[i]);
	return order;
}

/* Make room for element n of an array that grows in powers of two. */
static void *
room_make(void *array, size_t n, size_t size)
{
	if (n == 0)
		return palloc(size);
	return (n & (n - 1)) == 0 ? repalloc_huge(array, 2 * n * size) : array;
}

static void
listed_add(ShellScan *scan, ItemPointerData ctid)
{
	Pass *pass = scan->pass;
	Listed listed = {ctid};

	if (scan->plan.sorts != NIL)
	{
		(void) row_load(scan, ctid);
		ResetExprContext(scan->state.ss.ps.ps_ExprContext);
		if (scan->plan.is_complete &&
			!ExecQual(scan->state.ss.ps.qual, scan->state.ss.ps.ps_ExprContext))
			return;
		listed.keys = sort_keys_compute(scan);
	}
	pass->listed = room_make(pass->listed, pass->nlisted, sizeof(Listed));
	pass->listed[pass->nlisted++] = listed;
}

/* Keep the rows of the answer that has arrived. */
static void
portion_read(ShellScan *scan)
{
	RpRequest *request = scan->pass->request;
	MemoryContext old = MemoryContextSwitchTo(scan->row_memory);
	RpOwner before = {0};
	P2pFetchTag tag;

	if (scan->shell->has_text)
		rp_client_begin_pinned(&before);
	while ((tag = rp_request_tag(request)) == P2P_FETCH_TAG_ROW)
	{
		MemoryContextReset(scan->row_memory);
		rp_fetched_add(scan->fetched, rp_request_row(request, scan->plan.columns));
	}
	rp_owner_end(&before);
	MemoryContextSwitchTo(old);
	if (tag == P2P_FETCH_TAG_END)
		scan->pass->request = NULL;
}

/*
 * Find the holder's next row that the overlay does not hide, without consuming it. `keeps`: the
 * earlier rows are still needed.
 */
static bool
fetched_peek(ShellScan *scan, bool keeps, ItemPointer ctid)
{
	Pass *pass = scan->pass;

	for (;; pass->next++)
	{
		RpKeyState state = {0};

		while (pass->next == scan->fetched->count && pass->request != NULL)
		{
			if (!keeps)
				rp_fetched_forget(scan->fetched);
			pass->request->fetch.max_rows =
				(uint32) Min((uint64) pass->request->fetch.max_rows * GROWTH, PG_UINT32_MAX);
			rp_request_continue(pass->request);
			portion_read(scan);
		}
		if (pass->next == scan->fetched->count)
			return false;
		if (pass->overlay != NULL)
		{
			MemoryContext old = MemoryContextSwitchTo(scan->row_memory);
			Datum key[INDEX_MAX_KEYS];

			MemoryContextReset(scan->row_memory);
			rp_shell_key(scan->shell, rp_fetched_row(scan->fetched, pass->next), key);
			rp_overlay_lookup(pass->overlay, scan->state.ss.ss_currentRelation, key,
							  scan->state.ss.ps.state->es_snapshot, &state);
			MemoryContextSwitchTo(old);
			CHECK_FOR_INTERRUPTS();
		}
		*ctid = rp_fetched_ctid(scan->fetched, pass->next);
		if (!state.hides)
			return true;
	}
}

static RpRequest *
request_make(ShellScan *scan, P2pFetchStep step)
{
	RpRequest *request = rp_request_make(scan->shell, step, scan->plan.columns);

	if (scan->view == NULL)
		scan->view = rp_statement_view(scan->state.ss.ps.state, scan->plan.is_alone);
	request->view = scan->view;
	request->reader = rp_statement_reader(scan->state.ss.ps.state);
	return request;
}

static char *
query_text(const ShellScan *scan, const char *conditions, const char *order, int limit)
{
	StringInfoData text;
	ListCell *cell;

	initStringInfo(&text);
	foreach(cell, scan->plan.columns)
		appendStringInfo(&text, "%s%s", text.len == 0 ? "SELECT " : ", ",
						 quote_identifier(NameStr(
							 TupleDescAttr(scan->shell->desc, lfirst_int(cell) - 1)->attname)));
	appendStringInfo(&text, " FROM ONLY %s%s%s",
					 quote_qualified_identifier(scan->shell->schema, scan->shell->name), conditions,
					 order);
	if (limit > 0)
		appendStringInfo(&text, " LIMIT %d", limit);
	return text.data;
}

/*
 * Send the query. The holder still has rows that this transaction has changed or deleted. So it
 * gets no limit then, and no condition or order that could fail for such a row.
 */
static void
query_begin(ShellScan *scan)
{
	const RpScanPlan *plan = &scan->plan;
	ExprContext *context = scan->state.ss.ps.ps_ExprContext;
	Pass *pass = scan->pass;
	RpRequest *request = pass->request = request_make(scan, P2P_FETCH_QUERY);
	int limit = pass->overlay == NULL ? plan->limit : 0;
	bool is_sorted = pass->overlay == NULL || !plan->order_computes;
	char *text = query_text(scan, pass->overlay == NULL ? plan->conditions : plan->leakproof,
							is_sorted ? plan->order : "", limit);
	ItemPointerData ctid;
	bool fits;

	request->needed = rp_order_table_lsn(rp_shell_node(scan->shell), scan->shell->relid);
	request->fetch.max_rows =
		limit > 0 || plan->first_rows == 0 ? PG_UINT32_MAX : (uint32) plan->first_rows;
	fits = rp_request_query(request, text, plan->params, context, plan->collations) &&
		   rp_request_send(request, true);
	if (!fits)
	{
		(void) rp_request_query(request, query_text(scan, "", "", 0), NIL, context, NIL);
		(void) rp_request_send(request, false);
	}
	scan->fetched->reading = request->reading;
	portion_read(scan);
	for (; !(fits && is_sorted) && plan->sorts != NIL && fetched_peek(scan, true, &ctid);
		 pass->next++)
		listed_add(scan, ctid);
}

/* Find the row of a key: in the overlay, or else on a holder. */
static void
key_begin(ShellScan *scan, const Datum *key)
{
	RpKeyState state = {0};
	RpRequest *request;
	HeapTuple row;

	if (scan->pass->overlay != NULL)
		rp_overlay_lookup(scan->pass->overlay, scan->state.ss.ss_currentRelation, key,
						  scan->state.ss.ps.state->es_snapshot, &state);
	if (ItemPointerIsValid(&state.visible))
		listed_add(scan, state.visible);
	if (state.hides || rp_overlay_is_whole_table(scan->pass->overlay))
		return;
	request = request_make(scan, P2P_FETCH_KEYS);
	(void) rp_request_keys(request, scan->plan.columns, key, 1, &row);
	scan->fetched->reading = request->reading;
	if (row != NULL)
		rp_fetched_add(scan->fetched, row);
}

/* Compute the key that the conditions name. Returns false if no row can have it. */
static bool
key_compute(ShellScan *scan, Datum *key)
{
	ListCell *cell;

	foreach(cell, scan->plan.key)
	{
		int k = foreach_current_index(cell);
		Oid from = getBaseType(exprType((Node *) ((ExprState *) lfirst(cell))->expr));
		Oid to = scan->shell->codecs[scan->shell->key.columns[k] - 1].type;
		bool isnull;
		int64 number;

		key[k] = ExecEvalExpr(lfirst(cell), scan->state.ss.ps.ps_ExprContext, &isnull);
		if (isnull)
			return false;
		if (from == to || (to != INT2OID && to != INT4OID && to != INT8OID))
			continue;
		number = from == INT2OID   ? DatumGetInt16(key[k])
				 : from == INT4OID ? DatumGetInt32(key[k])
								   : DatumGetInt64(key[k]);
		if (number != (to == INT2OID ? (int16) number : to == INT4OID ? (int32) number : number))
			return false;
		key[k] = to == INT8OID ? Int64GetDatum(number) : Int32GetDatum((int32) number);
	}
	return true;
}

/* WHERE CURRENT OF: find the version that the cursor's row has now. */
static void
current_begin(ShellScan *scan)
{
	Relation rel = scan->state.ss.ss_currentRelation;
	Snapshot snapshot = scan->state.ss.ps.state->es_snapshot;
	RpKeyState state = {0};
	Datum key[INDEX_MAX_KEYS];
	RpFetched *fetched;
	uint32 number;
	HeapTuple row;
	TableScanDesc versions;

	if (!execCurrentOf(scan->plan.current_of, scan->state.ss.ps.ps_ExprContext, scan->shell->relid,
					   &state.base))
		return;
	fetched = rp_fetched_find(&state.base, &number);
	row = fetched != NULL ? rp_fetched_row(fetched, number)
						  : rp_overlay_version_required(rel, &state.base);
	/* a rollback to a savepoint can have undone the base row, which the cursor still pins */
	if (fetched != NULL ||
		!TransactionIdIsCurrentTransactionId(HeapTupleHeaderGetXmin(row->t_data)))
	{
		rp_shell_key(scan->shell, row, key);
		rp_overlay_lookup(scan->pass->overlay, rel, key, snapshot, &state);
		if (!state.hides)
			key_begin(scan, key);
		if (!state.hides || !ItemPointerIsValid(&state.base))
			return;
	}
	versions = table_beginscan_tid(rel, snapshot);
	table_tuple_get_latest_tid(versions, &state.base);
	table_endscan(versions);
	if (table_tuple_fetch_row_version(rel, &state.base, snapshot, scan->own_row))
		listed_add(scan, state.base);
}

static void
pass_begin(ShellScan *scan)
{
	Relation rel = scan->state.ss.ss_currentRelation;
	Pass *pass = scan->pass = palloc0_object(Pass);
	Datum key[INDEX_MAX_KEYS];
	ItemPointer own = NULL;
	size_t nown = 0;

	pass->overlay = rp_overlay(rel, false);
	pass->next = scan->fetched->count;
	if (scan->plan.current_of != NULL)
		current_begin(scan);
	else if (scan->plan.key != NIL && key_compute(scan, key))
		key_begin(scan, key);
	if (scan->plan.current_of != NULL || scan->plan.key != NIL)
		return;
	if (pass->overlay != NULL)
		own = rp_overlay_rows(pass->overlay, rel, scan->state.ss.ps.state->es_snapshot, &nown);
	for (size_t i = 0; i < nown; i++)
		listed_add(scan, own[i]);
	if (!rp_overlay_is_whole_table(pass->overlay))
		query_begin(scan);
	if (scan->plan.sorts != NIL && pass->nlisted > 1)
		qsort_arg(pass->listed, pass->nlisted, sizeof(Listed), listed_compare, scan);
}

/* Advance to the next row, in the order of the scan. Returns false at the end. */
static bool
pass_advance(ShellScan *scan, ItemPointer ctid)
{
	Pass *pass = scan->pass;
	const Listed *listed =
		pass->next_listed < pass->nlisted ? &pass->listed[pass->next_listed] : NULL;
	bool takes_fetched = (listed == NULL || scan->plan.sorts != NIL) &&
						 fetched_peek(scan, scan->plan.keeps_rows || scan->goes_back, ctid);

	if (takes_fetched && listed != NULL)
	{
		MemoryContext old = MemoryContextSwitchTo(scan->row_memory);

		(void) row_load(scan, *ctid);
		takes_fetched =
			(scan->plan.is_complete &&
			 !ExecQual(scan->state.ss.ps.qual, scan->state.ss.ps.ps_ExprContext)) ||
			listed_compare(&(Listed) {.keys = sort_keys_compute(scan)}, listed, scan) < 0;
		MemoryContextSwitchTo(old);
	}
	if (takes_fetched)
		pass->next++;
	else if (listed != NULL)
		*ctid = pass->listed[pass->next_listed++].ctid;
	return takes_fetched || listed != NULL;
}

/* Move one row in a direction. Returns false at either end. */
static bool
pass_move(ShellScan *scan, ScanDirection direction, ItemPointer ctid)
{
	Pass *pass = scan->pass;

	Assert(pass->position <= pass->nreturned + 1);
	if (!scan->goes_back)
		return pass_advance(scan, ctid);
	if (ScanDirectionIsBackward(direction))
		pass->position -= pass->position > 0;
	else if (pass->position++ == pass->nreturned && pass_advance(scan, ctid))
	{
		pass->returned = room_make(pass->returned, pass->nreturned, sizeof(ItemPointerData));
		pass->returned[pass->nreturned++] = *ctid;
	}
	pass->position = Min(pass->position, pass->nreturned + 1);
	if (pass->position == 0 || pass->position > pass->nreturned)
		return false;
	*ctid = pass->returned[pass->position - 1];
	return true;
}

static TupleTableSlot *
row_next(ScanState *state)
{
	ShellScan *scan = (ShellScan *) state;
	MemoryContext old = MemoryContextSwitchTo(scan->pass_memory);
	ItemPointerData ctid;
	bool found;

	if (scan->pass == NULL)
		pass_begin(scan);
	found = pass_move(scan, state->ps.state->es_direction, &ctid);
	MemoryContextSwitchTo(old);
	return found ? row_load(scan, ctid) : ExecClearTuple(state->ss_ScanTupleSlot);
}

/* ExecScan() computes all conditions again. */
static bool
row_recheck(ScanState *state, TupleTableSlot *slot)
{
	(void) state;
	(void) slot;
	return true;
}

/*
 * To recheck a row, the executor passes it in a slot of the heap. Our expressions need a virtual
 * one.
 */
static TupleTableSlot *
scan_exec(CustomScanState *state)
{
	const EPQState *recheck = state->ss.ps.state->es_epq_active;
	Index place = ((Scan *) state->ss.ps.plan)->scanrelid - 1;
	TupleTableSlot *passed = recheck != NULL ? recheck->relsubs_slot[place] : NULL;
	TupleTableSlot *row = state->ss.ss_ScanTupleSlot;

	if (TupIsNull(passed) || TTS_IS_VIRTUAL(passed))
		return ExecScan(&state->ss, row_next, row_recheck);
	recheck->relsubs_slot[place] = ExecCopySlot(row, passed);
	row->tts_tid = passed->tts_tid;
	row->tts_tableOid = passed->tts_tableOid;
	row = ExecScan(&state->ss, row_next, row_recheck);
	recheck->relsubs_slot[place] = passed;
	return row;
}

static void
scan_rescan(CustomScanState *state)
{
	ShellScan *scan = (ShellScan *) state;

	ExecScanReScan(&state->ss);
	if (scan->pass == NULL)
		return;
	scan->pass = NULL;
	MemoryContextReset(scan->pass_memory);
	if (!scan->plan.keeps_rows)
		rp_fetched_forget(scan->fetched);
}

static void
scan_end(CustomScanState *state)
{
	if (((ShellScan *) state)->fetched != NULL)
		rp_fetched_forget(((ShellScan *) state)->fetched);
	index_close(((ShellScan *) state)->key_index, NoLock);
}

static void
scan_explain(CustomScanState *state, List *ancestors, ExplainState *explain)
{
	const ShellScan *scan = (ShellScan *) state;

	(void) ancestors;
	ExplainPropertyText("Remote",
						scan->plan.key != NIL || scan->plan.current_of != NULL
							? "by key"
							: query_text(scan, scan->plan.conditions, scan->plan.order,
										 scan->plan.limit),
						explain);
}

static Node *
scan_create(CustomScan *plan)
{
	static const CustomExecMethods methods = {
		.CustomName = "Fetch",
		.BeginCustomScan = scan_begin,
		.ExecCustomScan = scan_exec,
		.EndCustomScan = scan_end,
		.ReScanCustomScan = scan_rescan,
		.ExplainCustomScan = scan_explain,
	};
	ShellScan *scan = palloc0_object(ShellScan);

	(void) plan;
	NodeSetTag(scan, T_CustomScanState);
	scan->state.methods = &methods;
	return (Node *) scan;
}

static const CustomScanMethods plan_methods = {.CustomName = "Fetch",
											   .CreateCustomScanState = scan_create};

void
rp_scan_install(void)
{
	RegisterCustomScanMethods(&plan_methods);
}
