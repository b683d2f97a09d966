/*
 * neighbours.c
 *	  Finds the rows in a table that conflict with a row in a unique or exclusion constraint.
 *
 * The lookup uses the values that each index would store of the row (expressions, predicate, nulls,
 * operator class). Under an exclusion constraint, a row can conflict with many rows that do not
 * conflict with one another. check_exclusion_or_unique_constraint() of the server finds only the
 * first.
 *
 * Called by unique.c and displaced_due.c, always as the table's owner.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/tableam.h"
#include "access/xact.h"
#include "catalog/index.h"
#include "catalog/pg_am.h"
#include "catalog/pg_type.h"
#include "common/hashfn.h"
#include "executor/executor.h"
#include "miscadmin.h"
#include "storage/lmgr.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"
#include "utils/snapmgr.h"

#include "conflict/by_statement.h"
#include "conflict/displaced.h"
#include "conflict/key_set_build.h"
#include "conflict/neighbours.h"
#include "conflict/stand_ins.h"
#include "conflict/tracked_image.h"
#include "rows/key_hash.h"
#include "rows/key_scan.h"
#include "server/compat_indexes.h"
#include "support/hash_table.h"
#include "versions/key_index.h"
#include "versions/row_version.h"

typedef enum Look
{
	LOOK_DONE,
	LOOK_AGAIN, /* a row has changed since it was found */
	LOOK_BUSY
} Look;

static bool is_constraint(RpOpenRelation *open, int i, bool with_deferred);
static bool index_values(RpOpenRelation *open, int i, TupleTableSlot *row, Datum *values,
						 bool *isnull);
static Look index_look(RpOpenRelation *open, int i, const Datum *values, const bool *isnull,
					   ItemPointer self, bool no_wait, List **rows);
static void scan_keys(Relation index, const IndexInfo *info, const Datum *values,
					  const bool *isnull, ScanKey keys);
static bool row_agrees(RpOpenRelation *open, int i, const Datum *values, const bool *isnull,
					   TupleTableSlot *row);
static Look rows_lock(RpOpenRelation *open, List *rows, bool no_wait);
static void rows_drop(List *rows);
static List *known_remove(List *rows, const List *neighbours);
static TupleTableSlot *slot_make(RpOpenRelation *open);
static RpSlotVersion tracked_row_version(RpNode *node, RpOpenRelation *open, TupleTableSlot *row,
										 const RpSlotVersion *by_xmin);

bool
rp_neighbours_find(RpApplyTransaction *txn, RpOpenRelation *open, TupleTableSlot *row,
				   ItemPointer self, int how, List **neighbours)
{
	bool no_wait = (how & RP_NEIGHBOURS_NO_WAIT) != 0;

	*neighbours = NIL;
	for (int i = 0; i < open->result->ri_NumIndices; i++)
	{
		Datum values[INDEX_MAX_KEYS];
		bool isnull[INDEX_MAX_KEYS];
		List *rows;
		ListCell *cell;
		Look look;

		if (!is_constraint(open, i, txn->complete) || !index_values(open, i, row, values, isnull))
			continue;
		do
		{
			CHECK_FOR_INTERRUPTS();
			rows = NIL;
			look = index_look(open, i, values, isnull, self, no_wait, &rows);
			if (look == LOOK_DONE && (how & RP_NEIGHBOURS_LOCK) != 0)
				look = rows_lock(open, rows, no_wait);
			if (look != LOOK_DONE)
				rows_drop(rows);
		} while (look == LOOK_AGAIN);
		if (look == LOOK_BUSY)
			return false;
		foreach(cell, known_remove(rows, *neighbours))
		{
			RpNeighbour *other = palloc_object(RpNeighbour);

			other->row = lfirst(cell);
			other->version = rp_neighbour_version(txn, open, other->row);
			*neighbours = lappend(*neighbours, other);
		}
	}
	return true;
}

/*
 * Return the hash of a value in a column of an index, or 0 if values with different hashes can
 * conflict, as ranges that overlap do.
 */
static uint32
value_hash(Relation index, const IndexInfo *info, int k, Datum value)
{
	Oid op = info->ii_ExclusionOps != NULL ? info->ii_ExclusionOps[k] : info->ii_UniqueOps[k];
	RegProcedure left;
	RegProcedure right;

	if (!rp_equality_hashes(op, &left, &right) || left != right)
		return 0;
	return DatumGetUInt32(OidFunctionCall1Coll(left, index->rd_indcollation[k], value));
}

List *
rp_neighbour_hashes(RpOpenRelation *open, TupleTableSlot *row)
{
	List *hashes = NIL;

	for (int i = 0; i < open->result->ri_NumIndices; i++)
	{
		Relation index = open->result->ri_IndexRelationDescs[i];
		const IndexInfo *info = open->result->ri_IndexRelationInfo[i];
		Datum values[INDEX_MAX_KEYS];
		bool isnull[INDEX_MAX_KEYS];
		RpKeyHash *hash;

		if (!is_constraint(open, i, true) || !index_values(open, i, row, values, isnull))
			continue;
		hash = palloc_object(RpKeyHash);
		*hash = (RpKeyHash) {RelationGetRelid(index)};
		for (int k = 0; k < IndexRelationGetNumberOfKeyAttributes(index); k++)
			hash->h2 =
				hash_combine64(hash->h2, isnull[k] ? 0 : value_hash(index, info, k, values[k]));
		hashes = lappend(hashes, hash);
	}
	return hashes;
}

bool
rp_rows_conflict(RpOpenRelation *open, TupleTableSlot *a, TupleTableSlot *b)
{
	for (int i = 0; i < open->result->ri_NumIndices; i++)
	{
		Datum values[INDEX_MAX_KEYS];
		bool isnull[INDEX_MAX_KEYS];

		if (is_constraint(open, i, true) && index_values(open, i, a, values, isnull) &&
			row_agrees(open, i, values, isnull, b))
			return true;
	}
	return false;
}

List *
rp_constraint_indexes(RpOpenRelation *open)
{
	List *indexes = list_make1_oid(open->map->key_index);

	for (int i = 0; i < open->result->ri_NumIndices; i++)
	{
		if (is_constraint(open, i, true))
			indexes =
				lappend_oid(indexes, RelationGetRelid(open->result->ri_IndexRelationDescs[i]));
	}
	return indexes;
}

void
rp_neighbours_release(List *neighbours)
{
	ListCell *cell;

	foreach(cell, neighbours)
		ExecDropSingleTupleTableSlot(((RpNeighbour *) lfirst(cell))->row);
}

/* Return whether rows can conflict now in this index, which is not that of the key. */
static bool
is_constraint(RpOpenRelation *open, int i, bool with_deferred)
{
	Relation index = open->result->ri_IndexRelationDescs[i];

	return RelationGetRelid(index) != open->map->key_index && index->rd_index->indisready &&
		   (index->rd_index->indimmediate || with_deferred) &&
		   (open->result->ri_IndexRelationInfo[i]->ii_ExclusionOps != NULL ||
			(index->rd_index->indisunique && index->rd_rel->relam == BTREE_AM_OID));
}

/* Drop the rows that an earlier index has found, too, and return the others. */
static List *
known_remove(List *rows, const List *neighbours)
{
	List *others = NIL;
	HTAB *known;
	ListCell *cell;

	if (rows == NIL || neighbours == NIL)
		return rows;
	known = rp_hash_make("replp2p neighbours", CurrentMemoryContext, list_length(neighbours),
						 sizeof(ItemPointerData), sizeof(ItemPointerData));
	foreach(cell, neighbours)
		(void) hash_search(known, &((RpNeighbour *) lfirst(cell))->row->tts_tid, HASH_ENTER, NULL);
	foreach(cell, rows)
	{
		TupleTableSlot *row = lfirst(cell);

		if (hash_search(known, &row->tts_tid, HASH_FIND, NULL) != NULL)
			ExecDropSingleTupleTableSlot(row);
		else
			others = lappend(others, row);
	}
	hash_destroy(known);
	return others;
}

/* Use the map's descriptor. The server needs quadratic time to count references to the table's. */
static TupleTableSlot *
slot_make(RpOpenRelation *open)
{
	return MakeSingleTupleTableSlot(open->map->desc, table_slot_callbacks(open->rel));
}

static void
rows_drop(List *rows)
{
	ListCell *cell;

	foreach(cell, rows)
		ExecDropSingleTupleTableSlot(lfirst(cell));
}

/* Compute what the index would store of row; false: the row cannot conflict in this index. */
static bool
index_values(RpOpenRelation *open, int i, TupleTableSlot *row, Datum *values, bool *isnull)
{
	Relation index = open->result->ri_IndexRelationDescs[i];
	IndexInfo *info = open->result->ri_IndexRelationInfo[i];
	ExprContext *econtext = GetPerTupleExprContext(open->estate);

	econtext->ecxt_scantuple = row;
	if (info->ii_Predicate != NIL)
	{
		if (info->ii_PredicateState == NULL)
			info->ii_PredicateState = ExecPrepareQual(info->ii_Predicate, open->estate);
		if (!ExecQual(info->ii_PredicateState, econtext))
			return false;
	}
	FormIndexDatum(info, row, open->estate, values, isnull);
	for (int k = 0; k < IndexRelationGetNumberOfKeyAttributes(index); k++)
	{
		if (isnull[k] && !info->ii_NullsNotDistinct)
			return false;
	}
	return true;
}

/*
 * Find the live rows other than *self that conflict with these values in the index. If a
 * transaction is changing such a row, wait for it and return LOOK_AGAIN, or LOOK_BUSY with
 * no_wait.
 */
static Look
index_look(RpOpenRelation *open, int i, const Datum *values, const bool *isnull, ItemPointer self,
		   bool no_wait, List **rows)
{
	Relation index = open->result->ri_IndexRelationDescs[i];
	int nkeys = IndexRelationGetNumberOfKeyAttributes(index);
	TupleTableSlot *out = slot_make(open);
	ScanKeyData keys[INDEX_MAX_KEYS];
	SnapshotData dirty;
	IndexScanDesc scan;
	TransactionId wait_for = InvalidTransactionId;

	scan_keys(index, open->result->ri_IndexRelationInfo[i], values, isnull, keys);
	InitDirtySnapshot(dirty);
	scan = rp_index_scan_begin(open->rel, index, &dirty, nkeys);
	index_rescan(scan, keys, nkeys, NULL, 0);
	while (!TransactionIdIsValid(wait_for) && index_getnext_slot(scan, ForwardScanDirection, out))
	{
		CHECK_FOR_INTERRUPTS();
		if ((self != NULL && ItemPointerEquals(self, &out->tts_tid)) ||
			(scan->xs_recheck && !row_agrees(open, i, values, isnull, out)))
			continue;
		wait_for = TransactionIdIsValid(dirty.xmin) ? dirty.xmin : dirty.xmax;
		ExecMaterializeSlot(out); /* releases its buffer */
		*rows = lappend(*rows, out);
		out = slot_make(open);
	}
	index_endscan(scan);
	ExecDropSingleTupleTableSlot(out);
	if (!TransactionIdIsValid(wait_for))
		return LOOK_DONE;
	if (no_wait)
		return LOOK_BUSY;
	if (dirty.speculativeToken)
		SpeculativeInsertionWait(dirty.xmin, dirty.speculativeToken);
	else
		XactLockTableWait(wait_for, NULL, NULL, XLTW_None);
	return LOOK_AGAIN;
}

/* Make the keys of a scan for rows that conflict with these values. */
static void
scan_keys(Relation index, const IndexInfo *info, const Datum *values, const bool *isnull,
		  ScanKey keys)
{
	bool excludes = info->ii_ExclusionOps != NULL;

	for (int k = 0; k < IndexRelationGetNumberOfKeyAttributes(index); k++)
		ScanKeyEntryInitialize(&keys[k], isnull[k] ? SK_ISNULL | SK_SEARCHNULL : 0, k + 1,
							   excludes ? info->ii_ExclusionStrats[k] : info->ii_UniqueStrats[k],
							   InvalidOid, index->rd_indcollation[k],
							   excludes ? info->ii_ExclusionProcs[k] : info->ii_UniqueProcs[k],
							   values[k]);
}

/* Return whether a row conflicts with these values in the index. Its operators are strict. */
static bool
row_agrees(RpOpenRelation *open, int i, const Datum *values, const bool *isnull,
		   TupleTableSlot *row)
{
	Relation index = open->result->ri_IndexRelationDescs[i];
	const IndexInfo *info = open->result->ri_IndexRelationInfo[i];
	const Oid *functions = info->ii_ExclusionOps ? info->ii_ExclusionProcs : info->ii_UniqueProcs;
	Datum others[INDEX_MAX_KEYS];
	bool are_null[INDEX_MAX_KEYS];

	if (!index_values(open, i, row, others, are_null))
		return false;
	for (int k = 0; k < IndexRelationGetNumberOfKeyAttributes(index); k++)
	{
		if (are_null[k] != isnull[k] ||
			(!isnull[k] &&
			 !DatumGetBool(OidFunctionCall2Coll(functions[k], index->rd_indcollation[k], others[k],
												values[k]))))
			return false;
	}
	return true;
}

/* Lock the rows that were found. LOOK_AGAIN: one has changed meanwhile. */
static Look
rows_lock(RpOpenRelation *open, List *rows, bool no_wait)
{
	ListCell *cell;

	foreach(cell, rows)
	{
		TupleTableSlot *row = lfirst(cell);
		TM_FailureData failure;
		TM_Result result;

		PushActiveSnapshot(GetLatestSnapshot());
		result = table_tuple_lock(open->rel, &row->tts_tid, GetActiveSnapshot(), row,
								  GetCurrentCommandId(false), LockTupleExclusive,
								  no_wait ? LockWaitSkip : LockWaitBlock, 0, &failure);
		PopActiveSnapshot();
		if (result == TM_Updated || result == TM_Deleted)
			return LOOK_AGAIN;
		if (result == TM_WouldBlock)
			return LOOK_BUSY;
		if (result != TM_Ok)
			elog(ERROR, "unexpected result of locking a row: %d", (int) result);
		ExecMaterializeSlot(row); /* releases its buffer */
	}
	return LOOK_DONE;
}

RpSlotVersion
rp_neighbour_version(RpApplyTransaction *txn, RpOpenRelation *open, TupleTableSlot *row)
{
	RpRowWriter writer = rp_row_writer(txn, open, row);
	const RpTableHandlers *handlers = rp_handlers_of(open->map->relid);
	RpSlotVersion version;
	RpSlotVersion pinned;

	if (rp_stand_in_original(txn, open, row, &version, NULL))
		return version;
	if (handlers != NULL && handlers->tracked)
		return tracked_row_version(txn->node, open, row, &writer.version);
	version = rp_by_statement_winner(txn, open, row, &writer);
	/* if the winner of a row is stable, a lesser version that is not can seem to be the winner */
	if ((version.seq == 0 || writer.may_be_merged) && rp_displaced_pin_find(open, row, &pinned) &&
		rp_slot_version_compare(&pinned, &version) > 0)
		return pinned;
	return version;
}

/*
 * Return the version of a row of a tracked table: the one in its pin, or without a pin the winner
 * of its key set.
 *
 * The pin takes precedence because the set may have dropped its winner as stable and still contain
 * a lower version that is concurrent with it, which then looks like the winner. There is one
 * exception: if the winner wrote the row itself, the pin may be older. A local client can do that,
 * as it does not know of pins. When apply writes a row, it updates the pin (unique.c).
 */
static RpSlotVersion
tracked_row_version(RpNode *node, RpOpenRelation *open, TupleTableSlot *row,
					const RpSlotVersion *by_xmin)
{
	RpSlotVersion version = {0};
	const P2pKeyVersion *winner;

	rp_keysets_follow_own(); /* rp_row_version has waited for capture */
	winner = p2p_keyset_winner(rp_keyset_of(open->map->relid, rp_key_hash(open->map, row)));
	if (winner != NULL)
	{
		version = rp_tracked_slot_version(node, winner);
		if (version.seq == by_xmin->seq && version.slot == by_xmin->slot)
			return version;
	}
	(void) rp_displaced_pin_find(open, row, &version);
	return version;
}
