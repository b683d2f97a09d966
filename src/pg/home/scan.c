/*
 * scan.c
 *	  A plan that runs a statement at another node: one custom scan, whose rows are those that the statement returns there.
 *	  In a plan that runs here, such a scan can also stand for a table of which this node has no copy (fetch.c).
 *
 * The rest of the original plan stays: its range table, so that the server checks the client's rights here, too, and
 * its command type, so that the client gets the usual command tag and number of rows.
 *
 * The scan runs the statement when the first row is wanted, and then keeps all rows. A query must not see what its transaction writes
 * later, for example between two fetches from a cursor. So scans that still wait for their rows get them before such a write.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/sysattr.h"
#include "catalog/pg_type.h"
#include "commands/explain.h"
#include "executor/executor.h"
#include "miscadmin.h"
#include "nodes/extensible.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/optimizer.h"
#include "utils/lsyscache.h"
#include "utils/syscache.h"
#include "utils/tuplestore.h"

#include "home/connection.h"
#include "home/definition.h"
#include "home/holder.h"
#include "home/remote.h"
#include "home/scan.h"
#include "link/peer_call.h"
#include "node/shmem.h"
#include "support/catalog.h"
#include "support/compat.h"
#include "support/owner.h"

typedef struct HomeScan
{
	CustomScanState scan;
	RpText		text;
	Oid			role;
	RpRemoteSettings settings;	/* of the session when the statement has started; not if rows are fetched */
	char	   *read_at;		/* '' = where the transaction has its other part */
	Oid			fetched;		/* the table that this scan stands for, or InvalidOid */
	List	   *columns;		/* its columns that the rows have; NIL: the columns are those of the scan */
	List	   *conditions;		/* of its rows, which the other node computes */
	bool		is_fetched;		/* the rows of the table have arrived, or are not needed any more */
	RpRemoteRows remote;
	Tuplestorestate *rows;		/* NULL: the statement has not run yet */
	TupleTableSlot *stored;		/* a row of them */
	dlist_node	link;			/* in fetching */
	MemoryContextCallback freed;
} HomeScan;

/* The scans of running queries that stand for a table. */
static dlist_head fetching = DLIST_STATIC_INIT(fetching);

static Node *scan_create(CustomScan *plan);
static void statement_run(HomeScan *state);
static void scan_begin(CustomScanState *state, EState *estate, int eflags);
static TupleTableSlot *scan_exec(CustomScanState *state);
static void scan_end(CustomScanState *state);
static void scan_rescan(CustomScanState *state);
static void scan_explain(CustomScanState *state, List *ancestors, ExplainState *explain);

static const CustomScanMethods plan_methods = {
	.CustomName = "Home of a table",
	.CreateCustomScanState = scan_create,
};

static const CustomExecMethods scan_methods = {
	.CustomName = "Home of a table",
	.BeginCustomScan = scan_begin,
	.ExecCustomScan = scan_exec,
	.EndCustomScan = scan_end,
	.ReScanCustomScan = scan_rescan,
	.ExplainCustomScan = scan_explain,
};

PlannedStmt *
rp_home_plan(const PlannedStmt *plan, const RpText *text, Oid role, const char *read_at)
{
	PlannedStmt *sent = makeNode(PlannedStmt);
	CustomScan *scan = makeNode(CustomScan);
	List	   *targets = plan->commandType == CMD_SELECT || plan->hasReturning ? plan->planTree->targetlist : NIL;
	AttrNumber	n = 0;
	ListCell   *cell;

	foreach(cell, targets)
	{
		const TargetEntry *target = lfirst(cell);
		Node	   *value = (Node *) target->expr;
		Oid			type = exprType(value);
		int32		typmod = exprTypmod(value);
		Oid			collation = exprCollation(value);

		if (target->resjunk)
			continue;
		n++;
		scan->custom_scan_tlist = lappend(scan->custom_scan_tlist,
										  makeTargetEntry((Expr *) makeNullConst(type, typmod, collation), n,
														  target->resname, false));
		scan->scan.plan.targetlist = lappend(scan->scan.plan.targetlist,
											 makeTargetEntry((Expr *) makeVar(INDEX_VAR, n, type, typmod, collation, 0),
															 n, target->resname, false));
	}
	scan->flags = CUSTOMPATH_SUPPORT_BACKWARD_SCAN;
	scan->methods = &plan_methods;
	scan->custom_private = list_make4(makeInteger((int) InvalidOid), makeInteger((int) role),
									  makeString(pstrdup(read_at != NULL ? read_at : "")),
									  list_make4(makeString(pstrdup(text->text)), text->types, text->values,
												 makeBoolean(text->recurs)));

	sent->commandType = plan->commandType;
	sent->queryId = plan->queryId;
	sent->hasReturning = plan->hasReturning;
	sent->canSetTag = plan->canSetTag;
	sent->planTree = &scan->scan.plan;
	sent->rtable = plan->rtable;
	sent->relationOids = plan->relationOids;
	sent->stmt_location = plan->stmt_location;
	sent->stmt_len = plan->stmt_len;
	rp_plan_keep_rights(sent, plan);
	return sent;
}

CustomScan *
rp_fetch_plan(CustomScan *scan, Oid relation, List *columns, List *conditions)
{
	scan->methods = &plan_methods;
	scan->custom_private = list_make3(makeInteger((int) relation), columns, conditions);
	return scan;
}

/* Read what rp_home_plan() or rp_fetch_plan() has put into the plan. */
static Node *
scan_create(CustomScan *plan)
{
	HomeScan   *state = palloc0(sizeof(HomeScan));

	NodeSetTag(state, T_CustomScanState);
	state->scan.methods = &scan_methods;
	state->fetched = (Oid) intVal(linitial(plan->custom_private));
	if (OidIsValid(state->fetched))
	{
		state->columns = lsecond(plan->custom_private);
		state->conditions = lthird(plan->custom_private);
	}
	else
	{
		const List *text = lfourth(plan->custom_private);

		state->role = (Oid) intVal(lsecond(plan->custom_private));
		state->read_at = strVal(lthird(plan->custom_private));
		state->text = (RpText) {strVal(linitial(text)), lsecond(text), lthird(text), boolVal(lfourth(text))};
	}
	return (Node *) state;
}

/* Callback of the memory context of a query, which is deleted after an ERROR, too. */
static void
scan_freed(void *state)
{
	dlist_delete(&((HomeScan *) state)->link);
}

static void
scan_begin(CustomScanState *state, EState *estate, int eflags)
{
	HomeScan   *scan = (HomeScan *) state;

	scan->stored = ExecInitExtraTupleSlot(estate, state->ss.ss_ScanTupleSlot->tts_tupleDescriptor, &TTSOpsMinimalTuple);
	if (!OidIsValid(scan->fetched))
	{
		rp_remote_settings(&scan->settings);
		/* a cursor must not see what is written between its opening and the first fetch */
		if (estate->es_plannedstmt->commandType == CMD_SELECT && !estate->es_plannedstmt->hasModifyingCTE)
			statement_run(scan);
	}
	else if ((eflags & EXEC_FLAG_EXPLAIN_ONLY) == 0 && estate->es_epq_active == NULL)
	{
		scan->freed = (MemoryContextCallback) {.func = scan_freed, .arg = scan};
		MemoryContextRegisterResetCallback(estate->es_query_cxt, &scan->freed);
		dlist_push_tail(&fetching, &scan->link);
	}
}

/*
 * Return as whom to read values of a type. A domain, or a type that contains one, has conditions that call functions. To
 * read rows from a table runs none of them, so a client does not expect that. They run as the owner of the type, unless
 * that is a superuser.
 */
static Oid
reader_of(Oid type)
{
	Oid			element = get_element_type(type);
	char		kind = get_typtype(OidIsValid(element) ? element : type);
	HeapTuple	tuple = kind == TYPTYPE_BASE || kind == TYPTYPE_ENUM ? NULL : SearchSysCache1(TYPEOID, ObjectIdGetDatum(type));
	Oid			owner = GetUserId();

	if (!HeapTupleIsValid(tuple))
		return owner;
	if (!superuser_arg(((Form_pg_type) GETSTRUCT(tuple))->typowner))
		owner = ((Form_pg_type) GETSTRUCT(tuple))->typowner;
	ReleaseSysCache(tuple);
	return owner;
}

/* Convert the text of a value, or NULL. */
static Datum
value_read(AttInMetadata *input, int column, Oid reader, char *text)
{
	bool		is_other = reader != GetUserId();
	RpOwner		before;
	Datum		value;

	if (is_other)
		rp_owner_begin_pinned(reader, &before);
	value = InputFunctionCall(&input->attinfuncs[column], text, input->attioparams[column], input->atttypmods[column]);
	if (is_other)
		rp_owner_end(&before);
	return value;
}

/* Make rows of the values that the other node has sent. */
static void
rows_store(HomeScan *state, RpRemoteRows *remote)
{
	TupleDesc	desc = state->scan.ss.ss_ScanTupleSlot->tts_tupleDescriptor;
	AttInMetadata *input = TupleDescGetAttInMetadata(desc);
	Datum	   *values = palloc0_array(Datum, desc->natts + 1);
	bool	   *nulls = palloc_array(bool, desc->natts + 1);
	Oid		   *readers = palloc_array(Oid, desc->natts + 1);
	int			expected = OidIsValid(state->fetched) ? list_length(state->columns) : desc->natts;
	MemoryContext row = AllocSetContextCreate(CurrentMemoryContext, "replp2p row", ALLOCSET_DEFAULT_SIZES);
	MemoryContext old = MemoryContextSwitchTo(row);
	bool		pins = OidIsValid(state->fetched);
	RpOwner		before;

	if (remote->columns != (uint32) expected)
		ereport(ERROR,
				(errcode(ERRCODE_DATATYPE_MISMATCH),
				 errmsg("another node has returned %u columns, and %d are expected", remote->columns, expected),
				 errhint("The table has other columns there. Wait until the last schema change has arrived everywhere.")));
	for (int column = 0; column < desc->natts; column++)
	{
		readers[column] = reader_of(TupleDescAttr(desc, column)->atttypid);
		pins |= !rp_text_is_plain(TupleDescAttr(desc, column)->atttypid);
	}
	if (pins)
		rp_owner_begin_pinned(GetUserId(), &before);	/* the texts were written with these settings */
	memset(nulls, true, sizeof(bool) * (size_t) desc->natts);	/* columns that are not needed */
	for (uint64 row_number = 0; row_number < remote->rows; row_number++)
	{
		for (int i = 0; i < expected; i++)
		{
			int			column = OidIsValid(state->fetched) ? list_nth_int(state->columns, i) - 1 : i;
			char	   *text = rp_peer_answer_value(&remote->r);

			if (remote->r.bad)
				elog(ERROR, "another node has sent a malformed row");
			nulls[column] = text == NULL;
			values[column] = value_read(input, column, readers[column], text);
		}
		tuplestore_putvalues(state->rows, desc, values, nulls);
		MemoryContextReset(row);
		CHECK_FOR_INTERRUPTS();
	}
	if (pins)
		rp_owner_end(&before);
	MemoryContextSwitchTo(old);
	MemoryContextDelete(row);
}

void
rp_rows_fetch(Oid relation, const char *text, RpRemoteRows *remote)
{
	RpRemoteSettings settings;
	RpOwner		before;

	rp_owner_begin_pinned(GetUserId(), &before);
	rp_remote_settings(&settings);
	rp_owner_end(&before);
	rp_rows_fetch_with(relation, text, &settings, remote);
}

void
rp_rows_fetch_with(Oid relation, const char *text, const RpRemoteSettings *settings, RpRemoteRows *remote)
{
	RpNode	   *node = rp_node_required();
	RpHome		home;
	char		name[NAMEDATALEN];

	if (rp_definition_is_new(relation))
		ereport(ERROR,
				(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				 errmsg("cannot read table \"%s\" here, because this transaction has changed it, and this node has no copy",
						get_rel_name(relation)),
				 errhint("Change the table in a transaction of its own, or on a node that has a copy: see replp2p.placements.")));
	do
	{
		rp_home_now(rp_home_find(relation), &home);
		if (!rp_holder_find(node, &home, name))
			rp_holder_refuse(relation);
		if (strcmp(name, node->members[RP_SELF].name) == 0)
			ereport(ERROR,
					(errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
					 errmsg("table \"%s\" was copied to this node a moment ago", get_rel_name(relation)),
					 errhint("Run the transaction again.")));
	} while (!rp_remote_opens(node, name));
	rp_remote_read(node, name, &(RpRemoteStatement) {&(RpText) {.text = text}, rp_table_owner(relation), settings}, remote);
}

/*
 * ERROR if the statement writes to the table whose rows a scan fetches, or locks them. The routing of statements does not let this
 * happen, except after a write to a table whose home could not be reached. The server would look for the rows in the empty table.
 */
static void
fetch_required(HomeScan *state)
{
	EState	   *estate = state->scan.ss.ps.state;
	Index		entry = ((Scan *) state->scan.ss.ps.plan)->scanrelid;
	const ExecRowMark *mark = ExecFindRowMark(estate, entry, true);
	Bitmapset  *needed = NULL;

	if (rp_plan_writes(estate->es_plannedstmt, (int) entry) || (mark != NULL && RowMarkRequiresRowShareLock(mark->markType)))
		ereport(ERROR,
				(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				 errmsg("cannot write to table \"%s\" here, because this node has no copy", get_rel_name(state->fetched)),
				 errhint("Use a transaction of its own.")));
	/* where rows are is not known here; statements that lock or write rows of other tables read this, too, but do not use it */
	pull_varattnos((Node *) state->scan.ss.ps.plan->qual, entry, &needed);
	if (mark == NULL)
		pull_varattnos((Node *) state->scan.ss.ps.plan->targetlist, entry, &needed);
	if (bms_is_member(SelfItemPointerAttributeNumber - FirstLowInvalidHeapAttributeNumber, needed))
		ereport(ERROR,
				(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				 errmsg("cannot read the column ctid of table \"%s\" here, because this node has no copy", get_rel_name(state->fetched)),
				 errhint("Use the primary key, or run the query on a node that has a copy: see replp2p.placements.")));
}

/* Get the rows of the table for which a scan stands, unless it has them. This node has checked the client's rights. */
static void
table_fetch(HomeScan *state)
{
	MemoryContext old;

	if (state->is_fetched)
		return;
	old = MemoryContextSwitchTo(state->scan.ss.ps.state->es_query_cxt);
	rp_rows_fetch(state->fetched, rp_text_of_scan(state->fetched, state->columns, state->conditions), &state->remote);
	state->is_fetched = true;
	MemoryContextSwitchTo(old);
}

/* Run the statement. */
static void
statement_run(HomeScan *state)
{
	EState	   *estate = state->scan.ss.ps.state;
	MemoryContext old = MemoryContextSwitchTo(estate->es_query_cxt);
	RpRemoteStatement sent = {&state->text, state->role, &state->settings};
	RpRemoteRows *remote = &state->remote;
	dlist_iter	iter;

	if (OidIsValid(state->fetched))
	{
		fetch_required(state);
		table_fetch(state);
	}
	else if (state->read_at[0] != '\0')
		rp_remote_read(rp_node_required(), state->read_at, &sent, remote);
	else
	{
		dlist_foreach(iter, &fetching)
			table_fetch(dlist_container(HomeScan, link, iter.cur));
		rp_remote_run(rp_node_required(), &sent, remote);
	}
	state->rows = tuplestore_begin_heap(true, false, work_mem);
	rows_store(state, remote);
	pfree(remote->bytes.data);
	if (estate->es_plannedstmt->commandType != CMD_SELECT && !estate->es_plannedstmt->hasReturning && !OidIsValid(state->fetched))
		estate->es_processed += remote->processed;
	MemoryContextSwitchTo(old);
}

/* Return the next row, or the previous one. */
static TupleTableSlot *
row_next(ScanState *scan)
{
	HomeScan   *state = (HomeScan *) scan;

	if (state->rows == NULL)
		statement_run(state);
	if (!tuplestore_gettupleslot(state->rows, ScanDirectionIsForward(scan->ps.state->es_direction), false,
								 state->stored))
		return ExecClearTuple(scan->ss_ScanTupleSlot);
	(void) ExecCopySlot(scan->ss_ScanTupleSlot, state->stored);
	/* SPI stops after some rows, and then compares their number with this */
	if (!OidIsValid(state->fetched) && scan->ps.state->es_plannedstmt->hasReturning)
		scan->ps.state->es_processed++;
	scan->ss_ScanTupleSlot->tts_tableOid = state->fetched;
	return scan->ss_ScanTupleSlot;
}

static bool
row_recheck(ScanState *scan, TupleTableSlot *slot)
{
	(void) scan;
	(void) slot;
	return true;
}

static TupleTableSlot *
scan_exec(CustomScanState *state)
{
	/* the server would look for the row in this node's empty table, and even extend that */
	if (state->ss.ps.state->es_epq_active != NULL)
		ereport(ERROR,
				(errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
				 errmsg("could not serialize access due to concurrent update"),
				 errdetail("The statement also reads a table of which this node has no copy."),
				 errhint("Run the transaction again.")));
	return ExecScan(&state->ss, row_next, row_recheck);
}

static void
scan_end(CustomScanState *state)
{
	HomeScan   *scan = (HomeScan *) state;

	if (scan->rows != NULL)
		tuplestore_end(scan->rows);
	scan->rows = NULL;
	scan->is_fetched = true;
}

static void
scan_rescan(CustomScanState *state)
{
	HomeScan   *scan = (HomeScan *) state;

	if (scan->rows != NULL)
		tuplestore_rescan(scan->rows);
}

static void
scan_explain(CustomScanState *state, List *ancestors, ExplainState *explain)
{
	HomeScan   *scan = (HomeScan *) state;
	const char *other = rp_remote_node() != NULL ? rp_remote_node() : "";

	(void) ancestors;
	if (!OidIsValid(scan->fetched))
		ExplainPropertyText("Node", scan->read_at[0] != '\0' ? scan->read_at : other, explain);
	ExplainPropertyText("Statement", OidIsValid(scan->fetched) ? rp_text_of_scan(scan->fetched, scan->columns, scan->conditions) :
						scan->text.text, explain);
}
