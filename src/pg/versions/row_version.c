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
#include "versions/row_version.h"
#include "versions/xid_versions.h"
#include "wal/barrier.h"

static RpSlotVersion own_version(const RpApplyTransaction *txn, TransactionId xmin);
static void copied_version(RpOpenRelation *open, TupleTableSlot *row, RpSlotVersion *version);
static void kept_version(RpOpenRelation *open, TupleTableSlot *row, RpSlotVersion *version);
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
	RpSlotVersion version = {0};
	HeapTuple tuple = ExecFetchSlotHeapTuple(row, false, NULL);
	TransactionId xmin = HeapTupleHeaderGetRawXmin(tuple->t_data);

	if (!TransactionIdIsNormal(xmin))
	{
		kept_version(open, row, &version);
		return version;
	}
	if (rp_keyindex_is_rewritten(open->map->relid, xmin))
	{
		copied_version(open, row, &version);
		return version;
	}
	if (!HeapTupleHeaderXminFrozen(tuple->t_data) && TransactionIdIsCurrentTransactionId(xmin))
		return own_version(txn, xmin);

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
				copied_version(open, row, &version);
			else
				version = (RpSlotVersion) {entry.slot, entry.seq, entry.stamp};
			return version;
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
	kept_version(open, row, &version);
	return version;
}

/* Set *version to that of a row whose writer has no entry, if the key index has it. */
static void
kept_version(RpOpenRelation *open, TupleTableSlot *row, RpSlotVersion *version)
{
	if (rp_keyindex_has_rows() && open->map->has_key)
		copied_version(open, row, version);
}

/* Set *version to that of a copied row, if the key index has it. */
static void
copied_version(RpOpenRelation *open, TupleTableSlot *row, RpSlotVersion *version)
{
	RpRelationMap *former = rp_former_key(open->map->relid);

	if (!rp_keyindex_copied_row(rp_key_hash(open->map, row), version) && former != NULL)
		(void) rp_keyindex_any(rp_key_hash(former, row), version);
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
static RpSlotVersion
own_version(const RpApplyTransaction *txn, TransactionId xmin)
{
	const RpGroupedTransaction *grouped =
		txn->commit_group == NULL ? NULL : rp_commit_group_note_find(txn->commit_group, xmin);

	return grouped != NULL ? grouped->version : txn->slot_version;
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
	RpSlotVersion other;
	uint64 stable;

	if (former == NULL)
		return false;
	if (version->seq == 0 ||
		(open->map->by_former_key && rp_slot_version_compare(version, &txn->slot_version) == 0))
		return true;
	if (rp_keyindex_any(rp_key_hash(former, row), &other) &&
		rp_slot_version_compare(version, &other) == 0)
		return true;
	LWLockAcquire(&txn->node->progress->lock, LW_SHARED);
	stable = rp_droppable_seq(txn->node, version->slot);
	LWLockRelease(&txn->node->progress->lock);
	return version->seq <= stable;
}
