/*
 * row_version.c
 *	  The version of a row of this node, found by its xmin.
 *
 * Only apply calls this, for rows that it has found by a dirty snapshot.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/transam.h"
#include "access/xact.h"

#include "node/progress/progress.h"
#include "rows/key_hash.h"
#include "rows/keys.h"
#include "versions/key_index.h"
#include "versions/recall.h"
#include "versions/row_version.h"
#include "versions/xid_versions.h"
#include "wal/barrier.h"

static RpRowWriter own_writer(const RpApplyTransaction *txn, TransactionId xmin);
static RpRowWriter copied_writer(RpOpenRelation *open, TupleTableSlot *row);
static RpRowWriter kept_writer(RpOpenRelation *open, TupleTableSlot *row);
static bool frozen_version_is_right(const RpApplyTransaction *txn, RpOpenRelation *open,
									TupleTableSlot *row, const RpVersionEntry *entry);

/* A rewind keeps a row that is equal on the sponsor, although its version may be void or outdated.
 */
static bool
is_copied(const RpNode *node, const RpVersionEntry *entry)
{
	return entry->slot == RP_SLOT_COPIED ||
		   (!entry->returned && entry->seq <= node->progress->origins[entry->slot].required_seq);
}

/*
 * Return the version of a row of this node, found by its xmin; all zero if it is older than
 * everything.
 *
 * A row whose writer has no entry is older than everything, unless the key index says more: a join
 * may have kept the row (join/differences/differences.c). While it is not stable, its version is
 * that of the last transaction that has written its key. If a later transaction has written the
 * row, and is stable, that version is too low. Every change that is still to come is greater than
 * both. A displaced row need not be, so rp_neighbour_version() also looks for a pin.
 *
 * captured_below must be read before the index. Capture has accounted for every committed xid below
 * it. If such an xid has no entry, it never had one, or its transaction is stable.
 */
RpSlotVersion
rp_row_version(RpApplyTransaction *txn, RpOpenRelation *open, TupleTableSlot *row)
{
	return rp_row_writer(txn, open, row).version;
}

RpRowWriter
rp_row_writer(RpApplyTransaction *txn, RpOpenRelation *open, TupleTableSlot *row)
{
	HeapTuple tuple = ExecFetchSlotHeapTuple(row, false, NULL);
	TransactionId xmin = HeapTupleHeaderGetRawXmin(tuple->t_data);

	if (!TransactionIdIsNormal(xmin))
		return kept_writer(open, row);
	if (rp_keyindex_is_rewritten(open->map->relid, xmin))
		return copied_writer(open, row);
	if (!HeapTupleHeaderXminFrozen(tuple->t_data) && TransactionIdIsCurrentTransactionId(xmin))
		return own_writer(txn, xmin);

	for (int attempt = 0; attempt < 2; attempt++)
	{
		RpVersionEntry entry;
		TransactionId below;

		below = rp_capture_progress(txn->node).captured_below;
		if (rp_versions_get(rp_versions_full_xid(xmin), &entry))
		{
			if (HeapTupleHeaderXminFrozen(tuple->t_data) && entry.slot != RP_SLOT_COPIED &&
				!frozen_version_is_right(txn, open, row, &entry))
				break;
			if (is_copied(txn->node, &entry))
				return copied_writer(open, row);
			return (RpRowWriter) {{entry.slot, entry.seq, entry.stamp},
								  entry.may_have_merged || entry.returned};
		}
		/*
		 * A row can be frozen before capture has read its commit. An xid in the future belongs to a
		 * frozen row from before a wraparound.
		 */
		if (TransactionIdIsValid(below) && (TransactionIdPrecedes(xmin, below) ||
											!TransactionIdPrecedes(xmin, ReadNextTransactionId())))
			break;
		if (attempt == 0)
			rp_barrier(txn->node, 0);
	}
	return kept_writer(open, row);
}

/* Return the writer of a row whose xmin has no entry, if the key index has it. */
static RpRowWriter
kept_writer(RpOpenRelation *open, TupleTableSlot *row)
{
	return rp_keyindex_has_rows() && open->map->has_key ? copied_writer(open, row)
														: (RpRowWriter) {0};
}

static bool
is_droppable(const RpSlotVersion *version)
{
	RpNode *node = rp_node_current();
	uint64 stable;

	LWLockAcquire(&node->progress->lock, LW_SHARED);
	stable = rp_droppable_seq(node, version->slot);
	LWLockRelease(&node->progress->lock);
	return version->seq <= stable;
}

/* Return the greatest transaction that has stored the key of a copied row, if that is known. */
static RpRowWriter
copied_writer(RpOpenRelation *open, TupleTableSlot *row)
{
	RpRelationMap *former = rp_former_key(open->map->relid);
	RpRowWriter writer = {.is_copied = true};

	writer.may_be_merged =
		rp_keyindex_copied_row(rp_key_hash(open->map, row), &writer.version) ||
		(former != NULL && rp_keyindex_any(rp_key_hash(former, row), &writer.version));
	/* a stable entry stays until the next sweep, although the logs may lack what has beaten it */
	if (writer.may_be_merged && is_droppable(&writer.version))
		return (RpRowWriter) {.is_copied = true};
	return writer;
}

bool
rp_writer_stands_for_row(const RpApplyTransaction *txn, const RpRowWriter *writer)
{
	/* all that is concurrent with a stable version is stable, too (membership/stability.c) */
	return !writer->may_be_merged ||
		   writer->version.seq <= rp_origin_progress(txn->node, writer->version.slot).stable_seq ||
		   (writer->is_copied && rp_keyindex_rows_are_seen(&txn->slot_version, txn->deps));
}

/*
 * Return whether the version entry for the raw xmin of a frozen row belongs to this row. The row
 * may be so old that xids have wrapped around since. Then the entry may belong to a later
 * transaction with the same 32 bits, which has not written this key.
 */
static bool
frozen_version_is_right(const RpApplyTransaction *txn, RpOpenRelation *open, TupleTableSlot *row,
						const RpVersionEntry *entry)
{
	if (EpochFromFullTransactionId(ReadNextFullTransactionId()) == 0)
		return true; /* xids have never wrapped around */
	if (!rp_apply_may(txn)->has_worker_state)
		rp_apply_require_alone(txn); /* only the apply worker knows the former names in the logs */
	return open->map->has_key &&
		   rp_keyindex_wrote(entry->slot, entry->seq, rp_key_hash(open->map, row));
}

/*
 * Return the version of a row that this local transaction wrote. In a commit group, it may be the
 * version of an earlier grouped transaction.
 */
static RpRowWriter
own_writer(const RpApplyTransaction *txn, TransactionId xmin)
{
	const RpGroupedTransaction *grouped =
		txn->commit_group == NULL ? NULL : rp_commit_group_note_find(txn->commit_group, xmin);
	RpVersionEntry entry;

	return (RpRowWriter) {grouped != NULL ? grouped->version : txn->slot_version,
						  rp_versions_get(rp_versions_full_xid(xmin), &entry) &&
							  entry.may_have_merged};
}

/*
 * The key index has the greatest version of each former key, until it is stable. When the version
 * of a row of the present generation is stable, no older change can arrive for which the difference
 * matters.
 */
bool
rp_row_has_former_key(RpApplyTransaction *txn, RpOpenRelation *open, TupleTableSlot *row,
					  const RpSlotVersion *version)
{
	RpRelationMap *former = rp_former_key(open->map->relid);
	RpRecallKey key = {open->map->relid};

	if (former == NULL)
		return false;
	if (version->seq == 0 ||
		(open->map->by_former_key && rp_slot_version_compare(version, &txn->slot_version) == 0))
		return true;
	if (rp_keyindex_any(key.hash = rp_key_hash(former, row), &key.row) &&
		rp_slot_version_compare(version, &key.row) == 0)
		return true;
	/* under by_statement, the last writer of a row need not have its greatest version */
	return is_droppable(version) ||
		   (rp_slot_version_compare(version, &key.row) < 0 && rp_recall_has_written(version, &key));
}
