/*
 * shapes.c
 *	  Lets an update tell capture which columns it sets, and which it reads.
 *
 * The conflict handler by_statement needs that shape (core/p2p_statements.h). For example:
 *
 *	  UPDATE repos SET stars = stars + 1 WHERE id = 7 AND NOT private
 *	  sets: stars		reads: stars, id, private
 *
 * A column counts as set even if it keeps its value: "SET amount = 5, currency = 'EUR'" belongs
 * together. So does each column that a trigger changes.
 *
 * The plan does not show everything on which the new values can depend. Then all columns count as
 * read: see statement_may_hide_reads() and row_may_be_known(). A wrong shape can cost a statement,
 * or mix a row. It never makes nodes differ.
 *
 * A note in the WAL holds until the next one of its transaction (capture/decode_shape.c).
 *
 * Called by row_hook.c.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/sysattr.h"
#include "access/xact.h"
#include "executor/executor.h"
#include "nodes/plannodes.h"
#include "utils/datum.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"

#include "guard/plan_reads.h"
#include "guard/shapes.h"
#include "guard/trigger_reads.h"
#include "node/workers/worker.h"
#include "server/check_options.h"
#include "wal/wal_note.h"

struct RpUpdating
{
	ModifyTableState *modify;
	int nupdates;     /* its actions that update */
	bool has_reads;   /* the next field is valid */
	Bitmapset *reads; /* from rp_plan_reads() */
};

struct RpTableShape
{
	RpUpdating *statement;
	ResultRelInfo *table;
	uint8 *bytes; /* as in RpShapeNote; NULL until the first update */
};

/* The last SHAPE note of this session. */
static struct
{
	FullTransactionId top;
	TransactionId xid; /* of the subtransaction that has written it */
	uint32 nbytes;
	RpShapeNote note;
} last;

static const EState *last_started = NULL;
/* The start of the last transaction that has locked rows other than for a foreign key. */
static TimestampTz locking_start = 0;

void
rp_shapes_query_started(const QueryDesc *query)
{
	const ListCell *cell;

	last_started = query->estate;
	foreach(cell, query->plannedstmt->rowMarks)
	{
		if (((PlanRowMark *) lfirst(cell))->strength > LCS_FORKEYSHARE)
			locking_start = GetCurrentTransactionStartTimestamp();
	}
}

RpUpdating *
rp_shapes_statement(ModifyTableState *modify)
{
	const ModifyTable *plan = (ModifyTable *) modify->ps.plan;
	int nupdates = modify->operation == CMD_UPDATE || plan->onConflictAction == ONCONFLICT_UPDATE;
	RpUpdating *statement;
	const ListCell *cell;

	foreach(cell, plan->mergeActionLists != NIL ? (List *) linitial(plan->mergeActionLists) : NIL)
		nupdates += ((MergeAction *) lfirst(cell))->commandType == CMD_UPDATE;
	if (nupdates == 0 || rp_in_worker)
		return NULL;
	statement = MemoryContextAlloc(modify->ps.state->es_query_cxt, sizeof(RpUpdating));
	*statement = (RpUpdating) {modify, nupdates};
	return statement;
}

RpTableShape *
rp_shapes_table(RpUpdating *statement, ResultRelInfo *table)
{
	RpTableShape *shape;

	if (statement == NULL || !RelationNeedsWAL(table->ri_RelationDesc))
		return NULL;
	shape = MemoryContextAlloc(statement->modify->ps.state->es_query_cxt, sizeof(RpTableShape));
	*shape = (RpTableShape) {statement, table};
	return shape;
}

/* Only a counter needs this note, and its table has REPLICA IDENTITY FULL. */
void
rp_shapes_before_insert(const RpTableShape *shape)
{
	Relation rel = shape->table->ri_RelationDesc;

	if (rel->rd_rel->relreplident == REPLICA_IDENTITY_FULL)
		rp_wal_note_shape(RP_WAL_NOTE_UPSERT, &(RpShapeNote) {RelationGetRelid(rel)}, 0);
}

static bool
has_before_trigger(const ResultRelInfo *table)
{
	return table->ri_TrigDesc != NULL && table->ri_TrigDesc->trig_update_before_row;
}

/*
 * Above READ COMMITTED, one server would refuse the second of two updates, whatever they read. The
 * check options are those of row security and of views.
 */
static bool
statement_may_hide_reads(const RpTableShape *shape)
{
	return IsolationUsesXactSnapshot() || shape->statement->nupdates > 1 ||
		   ((ModifyTable *) shape->statement->modify->ps.plan)->withCheckOptionLists != NIL ||
		   (has_before_trigger(shape->table) &&
			rp_triggers_may_read_row(shape->table->ri_TrigDesc));
}

/*
 * Return whether the client may know the old row from elsewhere. A function of the statement has
 * run a query, or the transaction has written or locked the row before.
 */
static bool
row_may_be_known(const RpTableShape *shape, TupleTableSlot *old)
{
	HeapTupleHeader header;

	if (old == NULL || last_started != shape->statement->modify->ps.state)
		return true;
	header = ExecFetchSlotHeapTuple(old, false, NULL)->t_data;
	return TransactionIdIsCurrentTransactionId(HeapTupleHeaderGetXmin(header)) ||
		   ((header->t_infomask & HEAP_XMAX_INVALID) == 0 &&
			locking_start == GetCurrentTransactionStartTimestamp());
}

static void
bit_set(uint8 *bytes, int attno)
{
	if (attno > 0)
		bytes[(attno - 1) / 8] |= 1 << (attno - 1) % 8;
}

/* Set the bits of the columns that the plan reads. A partition can have them in another order. */
static void
reads_put(const RpTableShape *shape, uint8 *bytes, size_t half)
{
	RpUpdating *statement = shape->statement;
	Relation root = statement->modify->rootResultRelInfo->ri_RelationDesc;
	Relation rel = shape->table->ri_RelationDesc;

	if (!statement->has_reads)
		statement->reads = rp_plan_reads(statement->modify);
	statement->has_reads = true;
	if (bms_is_member(0, statement->reads) || statement_may_hide_reads(shape))
		memset(bytes, 0xFF, half);
	for (int attno = 0; (attno = bms_next_member(statement->reads, attno)) > 0;)
	{
		const char *name = NameStr(TupleDescAttr(RelationGetDescr(root), attno - 1)->attname);

		bit_set(bytes, rel == root ? attno : get_attnum(RelationGetRelid(rel), name));
	}
}

static void
shape_build(RpTableShape *shape, size_t half)
{
	EState *estate = shape->statement->modify->ps.state;
	MemoryContext old = MemoryContextSwitchTo(estate->es_query_cxt);
	const Bitmapset *updated = ExecGetUpdatedCols(shape->table, estate);
	uint8 *bytes = palloc0(2 * half);

	for (int member = -1; (member = bms_next_member(updated, member)) >= 0;)
		bit_set(bytes, member + FirstLowInvalidHeapAttributeNumber);
	reads_put(shape, bytes + half, half);
	shape->bytes = bytes;
	MemoryContextSwitchTo(old);
}

/* Set the bits of the columns that differ. A TOAST value that stays has the same pointer. */
static void
changes_put(TupleTableSlot *old, TupleTableSlot *row, uint8 *bytes)
{
	slot_getallattrs(old);
	slot_getallattrs(row);
	for (int a = 0; a < row->tts_tupleDescriptor->natts; a++)
	{
		Form_pg_attribute att = TupleDescAttr(row->tts_tupleDescriptor, a);

		if (old->tts_isnull[a] != row->tts_isnull[a] ||
			(!row->tts_isnull[a] &&
			 !datumIsEqual(old->tts_values[a], row->tts_values[a], att->attbyval, att->attlen)))
			bit_set(bytes, a + 1);
	}
}

/* Write a note, unless capture has the same one. It loses those of an aborted subtransaction. */
static void
note_write(const RpShapeNote *note, uint32 nbytes)
{
	FullTransactionId top = GetTopFullTransactionId();

	if (FullTransactionIdEquals(last.top, top) && last.nbytes == nbytes &&
		memcmp(&last.note, note, RP_SHAPE_NOTE_SIZE(nbytes)) == 0 &&
		TransactionIdIsCurrentTransactionId(last.xid))
		return;
	rp_wal_note_shape(RP_WAL_NOTE_SHAPE, note, nbytes);
	last.top = top;
	last.xid = GetCurrentTransactionId();
	last.nbytes = nbytes;
	memcpy(&last.note, note, RP_SHAPE_NOTE_SIZE(nbytes));
}

void
rp_shapes_before_update(RpTableShape *shape, TupleTableSlot *row)
{
	Relation rel = shape->table->ri_RelationDesc;
	size_t half = p2p_shape_half(RelationGetNumberOfAttributes(rel));
	TupleTableSlot *old = rp_check_options_old_row(shape->table);
	RpShapeNote note;

	if (shape->bytes == NULL)
		shape_build(shape, half);
	note.table = RelationGetRelid(rel);
	memcpy(note.bytes, shape->bytes, 2 * half);
	if (row_may_be_known(shape, old))
		memset(note.bytes + half, 0xFF, half);
	if (old != NULL && has_before_trigger(shape->table))
		changes_put(old, row, note.bytes);
	note_write(&note, 2 * half);
}
