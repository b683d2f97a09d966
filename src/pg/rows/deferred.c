/*
 * deferred.c
 *	  Deferrable unique and exclusion constraints, which may be violated until the end of a
 *	  transaction.
 *
 * A transaction can let two rows swap their unique values. Between the two updates both rows have
 * the same value, so the server checks the constraint again at the end, by a trigger. Triggers of
 * constraints do not fire when apply writes rows. So this file remembers the rows that may violate
 * a constraint, and conflict/unique.c judges them at the end.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/table.h"
#include "access/tableam.h"
#include "access/xact.h"
#include "catalog/index.h"
#include "executor/executor.h"
#include "storage/bufmgr.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/rel.h"
#include "utils/snapmgr.h"

#include "node/subjects/ended.h"
#include "rights/owner.h"
#include "rows/deferred.h"
#include "support/attempt.h"

static List *unchecked = NIL; /* RpUnchecked *, in TopTransactionContext */

static void index_check(Relation rel, Relation index, TupleTableSlot *slot,
						ItemPointerData indexed);
static void hint_add(void);

void
rp_deferred_note(RpOpenRelation *open, List *indexes)
{
	MemoryContext old;
	ListCell *cell;

	if (indexes == NIL)
		return;
	old = MemoryContextSwitchTo(TopTransactionContext);
	foreach(cell, indexes)
	{
		RpUnchecked *row = palloc_object(RpUnchecked);

		*row = (RpUnchecked) {RelationGetRelid(open->rel), lfirst_oid(cell), open->store->tts_tid,
							  open->map->role, rp_applying->change};
		unchecked = lappend(unchecked, row);
	}
	MemoryContextSwitchTo(old);
}

List *
rp_deferred_take(void)
{
	List *rows = unchecked;

	unchecked = NIL;
	return rows;
}

void
rp_deferred_abort(void)
{
	unchecked = NIL; /* its memory is gone */
}

/*
 * A HOT update makes no index entry, so its tuple is not noted. After a TRUNCATE or a rewrite, the
 * place can be gone, or have another row, which is then checked needlessly.
 */
bool
rp_deferred_find(Relation rel, const RpUnchecked *row, ItemPointer tid)
{
	*tid = row->tid;
	return ItemPointerGetBlockNumber(tid) < RelationGetNumberOfBlocks(rel) &&
		   table_index_fetch_tuple_check(rel, tid, SnapshotSelf, NULL);
}

static void
row_check(const RpUnchecked *row)
{
	Relation rel = table_open(row->table, RowExclusiveLock);
	Relation index = index_open(row->index, RowExclusiveLock);
	TupleTableSlot *slot = table_slot_create(rel, NULL);
	ItemPointerData tid;
	RpOwner before;

	PushActiveSnapshot(GetLatestSnapshot());
	if (rp_deferred_find(rel, row, &tid) &&
		table_tuple_fetch_row_version(rel, &tid, GetActiveSnapshot(), slot))
	{
		rp_owner_begin(row->owner, &before);
		index_check(rel, index, slot, row->tid);
		rp_owner_end(&before);
	}
	PopActiveSnapshot();
	ExecDropSingleTupleTableSlot(slot);
	index_close(index, NoLock);
	table_close(rel, NoLock);
}

void
rp_deferred_check(const RpUnchecked *row)
{
	if (get_rel_relkind(row->index) == RELKIND_INDEX)
		row_check(row);
}

/* Callback of rp_attempt_on_rows(). */
static void
rows_check(void *rows)
{
	ListCell *cell;

	foreach(cell, (List *) rows)
		rp_deferred_check(lfirst(cell));
}

bool
rp_deferred_are_valid(void)
{
	List *rows = rp_deferred_take();

	if (rows == NIL)
		return true;
	CommandCounterIncrement();
	return rp_attempt_on_rows(rows_check, rows);
}

/* ERROR if another row has the same values in the index, which has this row as `indexed`. */
static void
index_check(Relation rel, Relation index, TupleTableSlot *slot, ItemPointerData indexed)
{
	IndexInfo *info = BuildIndexInfo(index);
	EState *estate = CreateExecutorState();
	Datum values[INDEX_MAX_KEYS];
	bool isnull[INDEX_MAX_KEYS];

	GetPerTupleExprContext(estate)->ecxt_scantuple = slot;
	FormIndexDatum(info, slot, estate, values, isnull);
	PG_TRY();
	{
		if (info->ii_ExclusionOps == NULL)
			(void) index_insert(index, values, isnull, &indexed, rel, UNIQUE_CHECK_EXISTING, false,
								info);
		else
			check_exclusion_constraint(rel, index, info, &slot->tts_tid, values, isnull, estate,
									   false);
	}
	PG_CATCH();
	{
		hint_add();
	}
	PG_END_TRY();
	FreeExecutorState(estate);
}

/* Throw the current error again, with a hint. */
static void
hint_add(void)
{
	ErrorData *error;

	MemoryContextSwitchTo(TopTransactionContext);
	error = CopyErrorData();
	if (error->elevel == ERROR && error->hint == NULL &&
		(error->sqlerrcode == ERRCODE_UNIQUE_VIOLATION ||
		 error->sqlerrcode == ERRCODE_EXCLUSION_VIOLATION))
		error->hint =
			"Change one of the two rows on this node. The change is then applied automatically.";
	FlushErrorState();
	ReThrowError(error);
}
