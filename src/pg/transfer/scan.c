/*
 * scan.c
 *	  Reads the rows of a table as a snapshot of rp_snapshot_take() sees them.
 *
 * Such a snapshot can see a commit that still waits for other nodes (snapshot.c). In an ordinary
 * scan, the server would mark the rows of this commit as committed (hint bits). Then other sessions
 * would not wait for its locks any more, and could read and change its rows before it returns. So
 * while any commit waits, a scan gets all versions of all rows, and this file decides which of them
 * the snapshot sees. It marks nothing.
 *
 * Planned queries do not use this file. In such a snapshot, they read only system catalogs, tables
 * of replp2p, and configuration tables of extensions.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/transam.h"
#include "catalog/pg_am_d.h"
#include "storage/bufmgr.h"
#include "utils/rel.h"
#include "utils/snapmgr.h"

#include "node/progress/sync_state.h"
#include "server/commit_queue.h"
#include "transfer/scan.h"

Snapshot
rp_scan_snapshot(Relation rel, Snapshot snapshot)
{
	if (rel->rd_rel->relam == HEAP_TABLE_AM_OID &&
		(rp_any_commit_is_queued(false) || rp_any_commit_is_queued(true)))
		return SnapshotAny;
	return snapshot;
}

/* Return whether a snapshot sees what a transaction has done. */
static bool
xid_is_seen(TransactionId xid, Snapshot snapshot)
{
	return !XidInMVCCSnapshot(xid, snapshot) && TransactionIdDidCommit(xid);
}

/* The caller has locked the buffer, since other processes change these fields. */
static bool
version_is_seen(HeapTupleHeader version, Snapshot snapshot)
{
	TransactionId xmax;

	Assert(snapshot->snapshot_type == SNAPSHOT_MVCC);
	if (!HeapTupleHeaderXminFrozen(version) &&
		(HeapTupleHeaderXminInvalid(version) ||
		 !xid_is_seen(HeapTupleHeaderGetRawXmin(version), snapshot)))
		return false;
	if ((version->t_infomask & HEAP_XMAX_INVALID) != 0 ||
		HEAP_XMAX_IS_LOCKED_ONLY(version->t_infomask))
		return true;
	xmax = HeapTupleHeaderGetUpdateXid(version);
	return !TransactionIdIsValid(xmax) || !xid_is_seen(xmax, snapshot);
}

bool
rp_scan_sees(TupleTableSlot *row, Snapshot scanned, Snapshot snapshot)
{
	const BufferHeapTupleTableSlot *slot = (const BufferHeapTupleTableSlot *) row;
	bool seen;

	if (scanned != SnapshotAny)
		return true;
	Assert(TTS_IS_BUFFERTUPLE(row));
	LockBuffer(slot->buffer, BUFFER_LOCK_SHARE);
	seen = version_is_seen(slot->base.tuple->t_data, snapshot);
	LockBuffer(slot->buffer, BUFFER_LOCK_UNLOCK);
	return seen;
}
