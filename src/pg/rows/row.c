/*
 * row.c
 *	  Finds, locks, inserts, updates and deletes single rows, as apply/write/key.c decides.
 *
 * The functions work on the tuple slots of an RpOpenRelation. For example, an update sets the price
 * of item 7 to 12, and this node's table has a further column, note:
 *
 *	  incoming	(7, 'pen', 12)			 what the origin has sent
 *	  local		(7, 'pen', 10, 'red')	 found by rp_row_find() or rp_row_find_optimistic()
 *	  store		(7, 'pen', 12, 'red')	 made by rp_row_build(), written by rp_row_update()
 *
 * A row is found through the index of its key and locked until the transaction ends. Most inserts
 * are speculative, as in INSERT ... ON CONFLICT. If a live row conflicts with ours in a unique or
 * exclusion constraint, our row is removed again, and the caller looks up the other row. An update
 * cannot be undone in this way. It returns RP_UPDATED_CLASHING, and the caller resolves the
 * conflict before the transaction ends. Conflicts in deferrable constraints are resolved at the end
 * of the transaction (deferred.h).
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/nbtree.h"
#include "access/relscan.h"
#include "access/table.h"
#include "access/tableam.h"
#include "access/xact.h"
#include "catalog/pg_am.h"
#include "executor/executor.h"
#include "miscadmin.h"
#include "server/hidden_delete.h"
#include "storage/lmgr.h"
#include "storage/procarray.h"
#include "utils/datum.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"
#include "utils/snapmgr.h"

#include "rows/deferred.h"
#include "rows/generated.h"
#include "rows/key_notes.h"
#include "rows/row.h"
#include "rows/triggers.h"
#include "server/compat_indexes.h"
#include "server/compat_tables.h"

/*
 * The column in which a NULL was refused last; InvalidOid: rp_row_null_refused() has reported it.
 */
static Oid refused_relation = InvalidOid;
static AttrNumber refused_column;

static bool index_look(RpOpenRelation *open, TupleTableSlot *key, Snapshot snapshot,
					   TupleTableSlot *out);
static void nulls_check(RpOpenRelation *open);
static bool row_was_locked(TupleTableSlot *row);
static void row_written(RpOpenRelation *open, TupleTableSlot *old, TupleTableSlot *new);
static void row_remove(RpOpenRelation *open, TupleTableSlot *row);

/*
 * Find a row by key that is visible under snapshot. Returns true and the row in out if there is
 * one.
 */
static bool
index_look(RpOpenRelation *open, TupleTableSlot *key, Snapshot snapshot, TupleTableSlot *out)
{
	RpRelationMap *map = open->map;
	ScanKeyData scan_keys[INDEX_MAX_KEYS];
	IndexScanDesc scan;
	MemoryContext old;
	bool found;

	if (open->key_index < 0)
		ereport(ERROR, errcode(ERRCODE_OBJECT_IN_USE),
				errmsg("replica identity index of table \"%s.%s\" was changed concurrently",
					   map->remote.schema, map->remote.name),
				errhint("The change is retried automatically."));
	for (int k = 0; k < map->nkeys; k++)
	{
		ScanKeyEntryInitializeWithInfo(&scan_keys[k],
									   key->tts_isnull[map->key_attnos[k]] ? SK_ISNULL : 0, k + 1,
									   BTEqualStrategyNumber, InvalidOid, map->key_collation[k],
									   &map->key_equal[k], key->tts_values[map->key_attnos[k]]);
	}
	scan = rp_relation_key_scan(open);
	scan->xs_snapshot = snapshot;
	index_rescan(scan, scan_keys, map->nkeys, NULL, 0);
	old = MemoryContextSwitchTo(open->scan_memory); /* the scan reuses what it allocates */
	found = index_getnext_slot(scan, ForwardScanDirection, out);
	MemoryContextSwitchTo(old);
	if (found)
		ExecMaterializeSlot(out);
	/*
	 * Between lookups the scan must hold no buffer: a buffer belongs to the subtransaction that
	 * runs.
	 */
	if (RP_RESCAN_KEEPS_BUFFERS)
		rp_relation_key_scan_end(open);
	else
	{
		index_rescan(scan, NULL, map->nkeys, NULL, 0);
		scan->xs_snapshot = &open->dirty;
	}
	return found;
}

/*
 * Find the row with this key and lock it; return false if there is none.
 *
 * A dirty snapshot shows rows of running transactions too, and this waits for those. If it shows no
 * row, a second lookup with a fresh snapshot decides: a concurrent update can hide a row from a
 * single index scan.
 */
bool
rp_row_find(RpOpenRelation *open, TupleTableSlot *key, TupleTableSlot *out)
{
	for (;;)
	{
		CHECK_FOR_INTERRUPTS();
		InitDirtySnapshot(open->dirty);
		if (index_look(open, key, &open->dirty, out))
		{
			TransactionId wait_for =
				TransactionIdIsValid(open->dirty.xmin) ? open->dirty.xmin : open->dirty.xmax;

			if (TransactionIdIsValid(wait_for))
			{
				if (open->never_wait)
					rp_relation_fail_busy(open->map);
				XactLockTableWait(wait_for, NULL, NULL, XLTW_None);
				continue;
			}
			/* if the row has changed since the lookup, look again */
			if (rp_row_lock(open, &out->tts_tid, out))
				return true;
		}
		else
		{
			Snapshot fresh = RegisterSnapshot(GetLatestSnapshot());
			bool hidden = index_look(open, key, fresh, open->found);

			UnregisterSnapshot(fresh);
			ExecClearTuple(open->found);
			if (!hidden)
				return false;
		}
	}
}

bool
rp_row_lock(RpOpenRelation *open, ItemPointer tid, TupleTableSlot *out)
{
	TM_FailureData failure;
	TM_Result result;

	PushActiveSnapshot(GetLatestSnapshot());
	result = table_tuple_lock(open->rel, tid, GetActiveSnapshot(), out, GetCurrentCommandId(false),
							  LockTupleExclusive, open->never_wait ? LockWaitSkip : LockWaitBlock,
							  0, &failure);
	PopActiveSnapshot();
	if (result == TM_WouldBlock)
		rp_relation_fail_busy(open->map);
	/* the last two: a trigger has changed it in our transaction */
	if (result != TM_Ok && result != TM_Updated && result != TM_Deleted && result != TM_Invisible &&
		result != TM_SelfModified)
		elog(ERROR, "unexpected result of locking a row: %d", (int) result);
	return result == TM_Ok;
}

/*
 * Look for a row once, without a lock or a wait. A row that is not found may still exist. So the
 * caller must write on condition that nothing has changed, or use rp_row_find().
 */
RpLookup
rp_row_find_optimistic(RpOpenRelation *open, TupleTableSlot *key, TupleTableSlot *out)
{
	InitDirtySnapshot(open->dirty);
	if (!index_look(open, key, &open->dirty, out))
		return RP_LOOKUP_NOTHING;
	if (TransactionIdIsValid(open->dirty.xmin) || TransactionIdIsValid(open->dirty.xmax))
		return RP_LOOKUP_BUSY;
	return RP_LOOKUP_ROW;
}

/*
 * Return whether `store` points to a TOAST value that equals the incoming one. Keeping the pointer
 * saves its WAL, and a dead copy in the TOAST table.
 */
static bool
is_stored_already(const RpOpenRelation *open, int a)
{
	Datum stored = open->store->tts_values[a];

	return TupleDescAttr(open->map->desc, a)->attlen == -1 && !open->store->tts_isnull[a] &&
		   VARATT_IS_EXTERNAL_ONDISK(DatumGetPointer(stored)) && !open->incoming->tts_isnull[a] &&
		   datum_image_eq(stored, open->incoming->tts_values[a], false, -1);
}

/*
 * Build in `store` the row to write: the incoming values, and for other columns those of base (the
 * local row), or defaults if base is NULL.
 *
 * An unchanged TOAST value that was not sent keeps its local value (capture/decode_toast.c). So
 * does a dropped column, and apply/write/dropped_values.c relies on that.
 */
void
rp_row_build(RpOpenRelation *open, TupleTableSlot *base)
{
	TupleTableSlot *store = open->store;
	RpRelationMap *map = open->map;

	ExecClearTuple(store);
	if (base)
	{
		slot_getallattrs(base);
		memcpy(store->tts_values, base->tts_values, sizeof(Datum) * map->natts);
		memcpy(store->tts_isnull, base->tts_isnull, sizeof(bool) * map->natts);
	}
	else
	{
		memset(store->tts_isnull, true, sizeof(bool) * map->natts);
		if (open->defaults == NULL && map->ndefaults > 0)
		{
			MemoryContext old = MemoryContextSwitchTo(open->estate->es_query_cxt);

			open->defaults = palloc0(sizeof(ExprState *) * map->ndefaults);
			for (int i = 0; i < map->ndefaults; i++)
			{
				if (map->defaults[i])
					open->defaults[i] = ExecInitExpr((Expr *) map->defaults[i], NULL);
			}
			MemoryContextSwitchTo(old);
		}
		for (int i = 0; i < map->ndefaults; i++)
		{
			int a = map->default_attnos[i];

			if (open->defaults[i])
				store->tts_values[a] =
					ExecEvalExpr(open->defaults[i], GetPerTupleExprContext(open->estate),
								 &store->tts_isnull[a]);
		}
	}
	for (int a = 0; a < map->natts; a++)
	{
		/* the origin's table lacks the column, or its unchanged value was not sent */
		if (!open->given[a] || open->unavailable[a] || (base && is_stored_already(open, a)))
			continue;
		store->tts_values[a] = open->incoming->tts_values[a];
		store->tts_isnull[a] = open->incoming->tts_isnull[a];
	}
	ExecStoreVirtualTuple(store);
}

void
rp_row_validate(RpOpenRelation *open)
{
	nulls_check(open);
	/* queries would not find such a row; apply/write/partition.c has routed only the sent row */
	if (open->rel->rd_rel->relispartition &&
		!ExecPartitionCheck(open->result, open->store, open->estate, false))
		ereport(ERROR, errcode(ERRCODE_CHECK_VIOLATION),
				errmsg("a row of table \"%s\" would violate its partition bound",
					   RelationGetRelationName(open->rel)),
				errdetail("The table was attached meanwhile, or a merge has changed the row."),
				errhint("Call replp2p.skip_failed(), and correct the row on its origin. If a "
						"conflict function has made the row, correct that function instead."));
}

/*
 * Raise an ERROR if `store` has a NULL in a column that is NOT NULL here. The server relies on
 * there being none. Its JIT code reads such a row as if each value were present, and so do its
 * scans from PostgreSQL 19 on. They return memory that does not belong to the row, or crash. So
 * every row is checked before it is stored.
 */
static void
nulls_check(RpOpenRelation *open)
{
	RpRelationMap *map = open->map;

	for (int i = 0; i < map->nrequired; i++)
	{
		const char *column;

		if (!open->store->tts_isnull[map->required_attnos[i]])
			continue;
		column = NameStr(TupleDescAttr(map->desc, map->required_attnos[i])->attname);
		refused_relation = map->relid;
		refused_column = map->required_attnos[i] + 1;
		ereport(ERROR, errcode(ERRCODE_NOT_NULL_VIOLATION),
				errmsg("null value in column \"%s\" of table \"%s.%s\" violates its not-null "
					   "constraint on this node",
					   column, map->remote.schema, map->remote.name),
				errdetail("The node that wrote the row allows a null value there."),
				errhint("Drop the constraint on this node by ALTER TABLE ... "
						"ALTER COLUMN %s DROP NOT NULL. The change is then applied automatically.",
						quote_identifier(column)),
				errtablecol(open->rel, map->required_attnos[i] + 1));
	}
}

bool
rp_row_null_refused(int sqlerrcode, Oid *relation, AttrNumber *column)
{
	*relation = refused_relation;
	*column = refused_column;
	refused_relation = InvalidOid;
	return sqlerrcode == ERRCODE_NOT_NULL_VIOLATION && OidIsValid(*relation);
}

void
rp_row_complete(RpOpenRelation *open, CmdType command)
{
	TupleConstr *constraints = RelationGetDescr(open->rel)->constr;

	open->store->tts_tableOid = RelationGetRelid(open->rel); /* an expression can use tableoid */
	if (constraints && constraints->has_generated_stored)
		rp_generated_compute(open, command);
	rp_row_validate(open);
}

/*
 * Insert `store`. Returns false, with nothing inserted, if a live row has one of its unique values.
 */
bool
rp_row_insert(RpOpenRelation *open)
{
	bool clash = false;
	List *unchecked;
	uint32 token;
	CommandId cid = GetCurrentCommandId(true);

	rp_row_complete(open, CMD_INSERT);
	open->estate->es_output_cid = cid;
	open->store->tts_tableOid = RelationGetRelid(open->rel);
	token = SpeculativeInsertionLockAcquire(GetCurrentTransactionId());
	table_tuple_insert_speculative(open->rel, open->store, cid, 0, NULL, token);
	unchecked = rp_index_tuples_insert(open->result, open->store, open->estate, false, true, &clash,
									   open->arbiters, 0);
	table_tuple_complete_speculative(open->rel, open->store, token, !clash);
	SpeculativeInsertionLockRelease(GetCurrentTransactionId());
	if (clash)
		return false;
	rp_deferred_note(open, unchecked);
	row_written(open, NULL, open->store);
	return true;
}

/* Have the foreign keys of the table checked for a row, and its triggers fired. */
static void
row_written(RpOpenRelation *open, TupleTableSlot *old, TupleTableSlot *new)
{
	ItemPointer from = old != NULL ? &old->tts_tid : NULL;
	ItemPointer to = new != NULL ? &new->tts_tid : NULL;

	rp_key_notes_add(open, old, new);
	if (open->has_triggers)
		rp_trigger_note(open->rel, open->map->role, from, to);
	if (open->is_repacked)
		rp_trigger_note_repacked(open->rel, open->map->role, from, to);
}

/*
 * Insert `store` into a table whose only unique index is the key's, where a row with this key is
 * unlikely. The insert is not speculative, which saves a lock and a WAL record. If there is a live
 * row with this key, this returns false, and the caller must not commit.
 *
 * This cannot deadlock with the transaction that holds the key: its index entry was there before
 * ours, so it has not seen our row and does not wait for us.
 */
bool
rp_row_insert_new(RpOpenRelation *open)
{
	bool clash = false;

	Assert(open->plain && open->key_alone);
	rp_row_validate(open); /* the caller uses this only for tables without generated columns */
	open->estate->es_output_cid = GetCurrentCommandId(true);
	open->store->tts_tableOid = RelationGetRelid(open->rel);
	table_tuple_insert(open->rel, open->store, open->estate->es_output_cid, 0, NULL);
	(void) rp_index_tuples_insert(open->result, open->store, open->estate, false, true, &clash,
								  open->arbiters, 0);
	row_written(open, NULL, open->store);
	return !clash;
}

/*
 * Prevent other transactions from inserting a key that has no row, until this transaction ends.
 * Returns false if a live row with this key has appeared meanwhile.
 *
 * This inserts a row that contains only the key, with an entry only in the key's index, and removes
 * it again. A transaction that inserts the same key finds that row in progress and waits for us.
 * The row may violate NOT NULL, because neither a scan nor logical decoding ever returns it.
 */
bool
rp_row_reserve_key(RpOpenRelation *open, TupleTableSlot *key)
{
	RpRelationMap *map = open->map;
	ResultRelInfo only_key = *open->result;
	TupleTableSlot *store = open->store;
	bool clash = false;
	CommandId cid = GetCurrentCommandId(true);

	for (int i = 0; i < open->result->ri_NumIndices; i++)
	{
		if (RelationGetRelid(open->result->ri_IndexRelationDescs[i]) != map->key_index)
			continue;
		only_key.ri_NumIndices = 1;
		only_key.ri_IndexRelationDescs = &open->result->ri_IndexRelationDescs[i];
		only_key.ri_IndexRelationInfo = &open->result->ri_IndexRelationInfo[i];
	}
	ExecClearTuple(store);
	memset(store->tts_isnull, true, sizeof(bool) * map->natts);
	for (int k = 0; k < map->nkeys; k++)
	{
		store->tts_values[map->key_attnos[k]] = key->tts_values[map->key_attnos[k]];
		store->tts_isnull[map->key_attnos[k]] = key->tts_isnull[map->key_attnos[k]];
	}
	ExecStoreVirtualTuple(store);
	store->tts_tableOid = RelationGetRelid(open->rel);
	open->estate->es_output_cid = cid;
	table_tuple_insert(open->rel, store, cid, TABLE_INSERT_NO_LOGICAL, NULL);
	(void) rp_index_tuples_insert(&only_key, store, open->estate, false, true, &clash,
								  list_make1_oid(map->key_index), 0);
	CommandCounterIncrement();
	if (!rp_hidden_delete(open->rel, &store->tts_tid))
		row_remove(open, store);
	CommandCounterIncrement();
	return !clash;
}

/* Insert `store` into a table without a key. */
void
rp_row_insert_keyless(RpOpenRelation *open)
{
	Assert(open->arbiters == NIL);
	rp_row_complete(open, CMD_INSERT);
	open->estate->es_output_cid = GetCurrentCommandId(true);
	open->store->tts_tableOid = RelationGetRelid(open->rel);
	table_tuple_insert(open->rel, open->store, open->estate->es_output_cid, 0, NULL);
	if (open->result->ri_NumIndices > 0)
		rp_deferred_note(open, rp_index_tuples_insert(open->result, open->store, open->estate,
													  false, false, NULL, NIL, 0));
	row_written(open, NULL, open->store);
}

/*
 * Overwrite the row in `local` with `store`. A row that rp_row_find_optimistic() has found is not
 * locked by us. If another transaction had locked the row at the lookup, or has changed the row
 * since, nothing is written, and the result is RP_UPDATE_AGAIN. This waits only for a transaction
 * that has taken the row since the lookup: heap_update() does not support a caller that never
 * waits.
 */
RpUpdated
rp_row_update(RpOpenRelation *open, bool locked)
{
	TM_FailureData failure;
	LockTupleMode mode;
	RpIndexesToUpdate update_indexes;
	bool clash = false;
	TM_Result result;
	CommandId cid = GetCurrentCommandId(true);

	/* the update would wait for that lock */
	if (!locked && row_was_locked(open->local))
		return RP_UPDATE_AGAIN;
	rp_row_complete(open, CMD_UPDATE);
	open->estate->es_output_cid = cid;
	open->store->tts_tableOid = RelationGetRelid(open->rel);
	result = rp_tuple_update(open->rel, &open->local->tts_tid, open->store, cid,
							 GetActiveSnapshot(), &failure, &mode, &update_indexes);
	if (result != TM_Ok)
	{
		if (locked)
			elog(ERROR, "unexpected result of updating a row: %d", (int) result);
		return RP_UPDATE_AGAIN;
	}
	/*
	 * A HOT update needs no index entries. Otherwise an arbiter index reports a conflict in
	 * `clash`, and the other indexes that report one are deferrable.
	 */
	if (update_indexes)
		rp_deferred_note(open, list_difference_oid(rp_index_tuples_insert(open->result, open->store,
																		  open->estate, true, true,
																		  &clash, open->arbiters,
																		  update_indexes),
												   open->arbiters));
	row_written(open, open->local, open->store);
	return clash ? RP_UPDATED_CLASHING : RP_UPDATED;
}

/* Return whether a running transaction may have held a lock on the row when it was read. */
static bool
row_was_locked(TupleTableSlot *row)
{
	HeapTupleHeader header = ExecFetchSlotHeapTuple(row, false, NULL)->t_data;

	if (header->t_infomask & HEAP_XMAX_INVALID)
		return false;
	/* a multixact counts as running, which saves looking it up */
	return (header->t_infomask & HEAP_XMAX_IS_MULTI) ||
		   TransactionIdIsInProgress(HeapTupleHeaderGetRawXmax(header));
}

/*
 * Delete a row that rp_row_find_optimistic() found; return false if another transaction has changed
 * it.
 */
bool
rp_row_delete_unlocked(RpOpenRelation *open)
{
	TM_FailureData failure;

	if (rp_tuple_delete(open->rel, &open->local->tts_tid, GetCurrentCommandId(true),
						GetActiveSnapshot(), false, &failure) != TM_Ok)
		return false;
	row_written(open, open->local, NULL);
	return true;
}

/* Delete a row that is locked by us, or that we have inserted. */
void
rp_row_delete(RpOpenRelation *open, TupleTableSlot *row)
{
	row_remove(open, row);
	row_written(open, row, NULL);
}

/* Delete a row that was never meant to be visible. No triggers fire. */
static void
row_remove(RpOpenRelation *open, TupleTableSlot *row)
{
	PushActiveSnapshot(GetLatestSnapshot());
	simple_table_tuple_delete(open->rel, &row->tts_tid, GetActiveSnapshot());
	PopActiveSnapshot();
}
