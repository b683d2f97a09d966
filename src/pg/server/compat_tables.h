/*
 * compat_tables.h
 *	  Differences between server versions: reading and writing tables.
 */
#ifndef RP_SERVER_COMPAT_TABLES_H
#define RP_SERVER_COMPAT_TABLES_H

#include "postgres.h"

#include "access/tableam.h"
#include "commands/tablecmds.h"
#include "commands/trigger.h"
#include "miscadmin.h"
#include "storage/lock.h"
#include "utils/rel.h"
#include "utils/snapmgr.h"

/* Like ALTER TABLE ... ENABLE ALWAYS TRIGGER, but without a check of rights, or an event trigger.
 */
static inline void
rp_trigger_enable_always(Relation table, const char *name)
{
#if PG_VERSION_NUM >= 160000
	EnableDisableTrigger(table, name, InvalidOid, TRIGGER_FIRES_ALWAYS, false, true,
						 ShareRowExclusiveLock);
#else
	EnableDisableTrigger(table, name, TRIGGER_FIRES_ALWAYS, false, ShareRowExclusiveLock);
#endif
}

/* Begin a sequential scan of a table, without scan keys. */
static inline TableScanDesc
rp_table_scan_begin(Relation table, Snapshot snapshot)
{
#if PG_VERSION_NUM >= 190000
	return table_beginscan(table, snapshot, 0, NULL, 0);
#else
	return table_beginscan(table, snapshot, 0, NULL);
#endif
}

/* Begin a scan of the rows between two TIDs, both inclusive. */
static inline TableScanDesc
rp_table_scan_begin_range(Relation table, Snapshot snapshot, ItemPointer first, ItemPointer last)
{
#if PG_VERSION_NUM >= 190000
	return table_beginscan_tidrange(table, snapshot, first, last, 0);
#else
	return table_beginscan_tidrange(table, snapshot, first, last);
#endif
}

/* Initialize a snapshot for reading the chunks of TOAST values. */
static inline void
rp_toast_snapshot_init(SnapshotData *snapshot)
{
#if PG_VERSION_NUM >= 180000
	*snapshot = SnapshotToastData;
#else
	InitToastSnapshot(*snapshot, InvalidXLogRecPtr, 0);
#endif
}

/* Says which indexes need an entry for the new version of a row. rp_tuple_update() sets it. */
#if PG_VERSION_NUM >= 160000
typedef TU_UpdateIndexes RpIndexesToUpdate;
#else
typedef bool RpIndexesToUpdate;
#endif

/*
 * Update a row with table_tuple_update(), and wait for a concurrent writer if necessary. Sets
 * *which for rp_index_tuples_insert().
 */
static inline TM_Result
rp_tuple_update(Relation rel, ItemPointer tid, TupleTableSlot *slot, CommandId cid,
				Snapshot snapshot, TM_FailureData *failure, LockTupleMode *mode,
				RpIndexesToUpdate *which)
{
#if PG_VERSION_NUM >= 190000
	return table_tuple_update(rel, tid, slot, cid, 0, snapshot, InvalidSnapshot, true, failure,
							  mode, which);
#else
	return table_tuple_update(rel, tid, slot, cid, snapshot, InvalidSnapshot, true, failure, mode,
							  which);
#endif
}

/* Delete a row with table_tuple_delete(), without a crosscheck snapshot. */
static inline TM_Result
rp_tuple_delete(Relation rel, ItemPointer tid, CommandId cid, Snapshot snapshot, bool wait,
				TM_FailureData *failure)
{
#if PG_VERSION_NUM >= 190000
	return table_tuple_delete(rel, tid, cid, 0, snapshot, InvalidSnapshot, wait, failure);
#else
	return table_tuple_delete(rel, tid, cid, snapshot, InvalidSnapshot, wait, failure, false);
#endif
}

/* Delete a row directly from the heap, bypassing the table's current access method. */
#if PG_VERSION_NUM >= 190000
#define rp_heap_delete(rel, tid, cid, failure) \
	heap_delete(rel, tid, cid, TABLE_DELETE_NO_LOGICAL, InvalidSnapshot, true, failure)
#else
#define rp_heap_delete(rel, tid, cid, failure) \
	heap_delete(rel, tid, cid, InvalidSnapshot, true, failure, false)
#endif

/*
 * The parameters of a table access method's callbacks. RpInsertOptions is the type of the options
 * of an insert. _ARGS declares the parameters of tuple_delete or tuple_update, and _PASS passes
 * them on.
 */
#if PG_VERSION_NUM >= 190000
typedef uint32 RpInsertOptions;

#define RP_TUPLE_DELETE_ARGS \
	Relation rel, ItemPointer ctid, CommandId cid, uint32 options, Snapshot snapshot, \
		Snapshot crosscheck, bool wait, TM_FailureData *failure
#define RP_TUPLE_DELETE_PASS rel, ctid, cid, options, snapshot, crosscheck, wait, failure
#define RP_TUPLE_UPDATE_ARGS \
	Relation rel, ItemPointer ctid, TupleTableSlot *slot, CommandId cid, uint32 options, \
		Snapshot snapshot, Snapshot crosscheck, bool wait, TM_FailureData *failure, \
		LockTupleMode *mode, RpIndexesToUpdate *indexes
#define RP_TUPLE_UPDATE_PASS \
	rel, ctid, slot, cid, options, snapshot, crosscheck, wait, failure, mode, indexes
#else
typedef int RpInsertOptions;

#define RP_TUPLE_DELETE_ARGS \
	Relation rel, ItemPointer ctid, CommandId cid, Snapshot snapshot, Snapshot crosscheck, \
		bool wait, TM_FailureData *failure, bool moves
#define RP_TUPLE_DELETE_PASS rel, ctid, cid, snapshot, crosscheck, wait, failure, moves
#define RP_TUPLE_UPDATE_ARGS \
	Relation rel, ItemPointer ctid, TupleTableSlot *slot, CommandId cid, Snapshot snapshot, \
		Snapshot crosscheck, bool wait, TM_FailureData *failure, LockTupleMode *mode, \
		RpIndexesToUpdate *indexes
#define RP_TUPLE_UPDATE_PASS \
	rel, ctid, slot, cid, snapshot, crosscheck, wait, failure, mode, indexes
#endif

/* Return whether this transaction has given a table a new file. */
#if PG_VERSION_NUM >= 160000
#define rp_file_is_new(rel) ((rel)->rd_firstRelfilelocatorSubid != InvalidSubTransactionId)
#else
#define rp_file_is_new(rel) ((rel)->rd_firstRelfilenodeSubid != InvalidSubTransactionId)
#endif

/* Return whether this process has locked a table in exactly this mode. */
static inline bool
rp_table_lock_is_held(Oid table, LOCKMODE mode)
{
	LOCKTAG tag;

	SET_LOCKTAG_RELATION(tag, MyDatabaseId, table);
#if PG_VERSION_NUM >= 170000
	return LockHeldByMe(&tag, mode, false);
#else
	return LockHeldByMe(&tag, mode);
#endif
}

/* Truncate open tables with ExecuteTruncateGuts(). Logical decoding sees those in `logged`. */
static inline void
rp_truncate(List *rels, List *relids, List *logged, bool restart_sequences)
{
#if PG_VERSION_NUM >= 160000
	ExecuteTruncateGuts(rels, relids, logged, DROP_RESTRICT, restart_sequences, false);
#else
	ExecuteTruncateGuts(rels, relids, logged, DROP_RESTRICT, restart_sequences);
#endif
}

#endif /* RP_SERVER_COMPAT_TABLES_H */
