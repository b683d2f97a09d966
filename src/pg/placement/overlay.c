/*
 * overlay.c
 *	  The rows that this transaction has in a shell.
 *
 * The shell's unique index is both the list of these rows and the lock table for their keys:
 * another transaction that enters the same key waits until the first transaction ends, even if the
 * row is deleted by then. A rollback to a savepoint removes rows and locks alike.
 *
 * A base row has command id 0, so that every command can change it, including the command that
 * fetched it. But for snapshots it counts as inserted by the latest command, even if an older
 * cursor has fetched it. So a running scan or a cursor continues with the holder's row. It sees no
 * key twice, and keeps no ctid that a rollback to a later savepoint could free.
 *
 * Nothing is left in a shell after a commit, except dead rows for VACUUM.
 */
#include "postgres.h"

#include "access/heapam.h"
#include "access/heaptoast.h"
#include "access/xact.h"
#include "catalog/index.h"
#include "miscadmin.h"
#include "storage/bufmgr.h"
#include "storage/procarray.h"
#include "utils/memutils.h"
#include "utils/rel.h"
#include "utils/snapmgr.h"

#include "node/shmem.h"
#include "placement/overlay.h"
#include "placement/request.h"
#include "placement/state.h"
#include "server/compat_indexes.h"
#include "server/compat_locks.h"
#include "server/compat_origins.h"
#include "server/compat_tables.h"
#include "server/compat_values.h"
#include "server/replica_identity.h"
#include "support/hash_table.h"

typedef struct Base
{
	ItemPointerData ctid;
	bool is_void;
	TransactionId xmin; /* after a rollback, another row can have the ctid */
	CommandId cid;
} Base;

/* A shell has one overlay per relfilenode, because rolling back TRUNCATE restores the old file. */
struct RpOverlay
{
	Oid relid;
	Oid file;
	bool is_all;
	HTAB *bases;
	HTAB *blocks; /* in which the transaction has rows */
	BlockNumber last_block;
};

static List *overlays = NIL; /* in TopTransactionContext */
List *rp_truncating = NIL;

/*
 * Return the overlay for the present file of a shell. *others is set if this transaction has
 * replaced the file, and an earlier file has an overlay.
 */
static RpOverlay *
overlay_find(Relation rel, bool *others)
{
	ListCell *cell;

	*others = false;
	foreach(cell, overlays)
	{
		RpOverlay *overlay = lfirst(cell);

		if (overlay->relid == RelationGetRelid(rel) && overlay->file == rel->rd_rel->relfilenode)
			return overlay;
		*others |= overlay->relid == RelationGetRelid(rel) && rp_file_is_new(rel);
	}
	return NULL;
}

static RpOverlay *
overlay_add(Relation rel, bool is_all)
{
	MemoryContext old = MemoryContextSwitchTo(TopTransactionContext);
	RpOverlay *overlay = palloc_object(RpOverlay);

	*overlay = (RpOverlay) {RelationGetRelid(rel),
							rel->rd_rel->relfilenode,
							is_all,
							rp_hash_make("replp2p base rows", TopTransactionContext, 16,
										 sizeof(ItemPointerData), sizeof(Base)),
							rp_hash_make("replp2p own blocks", TopTransactionContext, 16,
										 sizeof(BlockNumber), sizeof(BlockNumber)),
							InvalidBlockNumber};
	overlays = lcons(overlay, overlays);
	MemoryContextSwitchTo(old);
	return overlay;
}

RpOverlay *
rp_overlay(Relation rel, bool make)
{
	bool others;
	RpOverlay *overlay = overlay_find(rel, &others);
	ListCell *cell;

	foreach(cell, overlay == NULL && rp_file_is_new(rel) ? rp_truncating : NIL)
	{
		if (linitial_oid(lfirst(cell)) == RelationGetRelid(rel) &&
			lsecond_oid(lfirst(cell)) != rel->rd_rel->relfilenode)
			return overlay_add(rel, true);
	}
	if (overlay == NULL && others)
		rp_definition_refuse(rp_shell(rel));
	return overlay == NULL && make ? overlay_add(rel, false) : overlay;
}

bool
rp_overlay_is_whole_table(const RpOverlay *overlay)
{
	return overlay != NULL && overlay->is_all;
}

void
rp_overlay_note(RpOverlay *overlay, ItemPointer ctid)
{
	BlockNumber block = ItemPointerGetBlockNumber(ctid);

	if (block != overlay->last_block)
		(void) hash_search(overlay->blocks, &block, HASH_ENTER, NULL);
	overlay->last_block = block;
}

/* Enter a base row into the indexes of the key. No scan reads the other indexes of a shell. */
static void
keys_enter(Relation rel, HeapTuple row)
{
	ListCell *cell;

	foreach(cell, rp_shell(rel)->key_indexes)
	{
		Relation index = index_open(lfirst_oid(cell), RowExclusiveLock);
		Datum values[INDEX_MAX_KEYS];
		bool nulls[INDEX_MAX_KEYS];

		/* set_placement() allows no such index, but a concurrent command can have created one */
		if (!heap_attisnull(index->rd_indextuple, Anum_pg_index_indexprs, NULL) ||
			!heap_attisnull(index->rd_indextuple, Anum_pg_index_indpred, NULL))
			rp_shell_refuse(rp_shell(rel), "use a partial or expression index as a unique key of");
		for (int k = 0; k < index->rd_index->indnatts; k++)
			values[k] = rp_tuple_column(row, index->rd_index->indkey.values[k],
										RelationGetDescr(rel), &nulls[k]);
		(void) index_insert(index, values, nulls, &row->t_self, rel, UNIQUE_CHECK_YES, false, NULL);
		index_close(index, NoLock);
	}
}

ItemPointerData
rp_overlay_store(RpOverlay *overlay, Relation rel, HeapTuple row)
{
	bool is_toasted = row->t_len > TOAST_TUPLE_THRESHOLD || HeapTupleHasExternal(row);
	CommandId cid = GetCurrentCommandId(true);

	Assert(overlay->relid == RelationGetRelid(rel));
	Assert(cid > FirstCommandId);
	heap_insert(rel, row, FirstCommandId, HEAP_INSERT_NO_LOGICAL, NULL);
	rp_overlay_note(overlay, &row->t_self);
	*(Base *) hash_search(overlay->bases, &row->t_self, HASH_ENTER, NULL) =
		(Base) {row->t_self, false, GetCurrentTransactionId(), cid};
	if (is_toasted) /* its chunks have the present command id, and may be deleted next */
		CommandCounterIncrement();
	keys_enter(rel, row);
	return row->t_self;
}

/* Delete rows of this transaction so that capture does not see it. */
static void
rows_delete(Relation rel, ItemPointer ctids, int n, CommandId cid)
{
	RepOriginId origin = replorigin_session_origin;
	/* no other reader of the WAL gets a key */
	char identity = rp_identity_replace(rel, REPLICA_IDENTITY_NOTHING);

	replorigin_session_origin = RP_COPY_ORIGIN;
	PG_TRY();
	{
		for (int i = 0; i < n; i++)
		{
			TM_FailureData failure;

			if (rp_heap_delete(rel, &ctids[i], cid, &failure) != TM_Ok)
				elog(ERROR, "could not remove a row from a shell");
		}
	}
	PG_FINALLY();
	{
		replorigin_session_origin = origin;
		(void) rp_identity_replace(rel, identity);
	}
	PG_END_TRY();
}

void
rp_overlay_void(RpOverlay *overlay, Relation rel, ItemPointer ctid, CommandId cid)
{
	rows_delete(rel, ctid, 1, cid);
	((Base *) hash_search(overlay->bases, ctid, HASH_FIND, NULL))->is_void = true;
}

static const Base *
base_find(RpOverlay *overlay, HeapTuple row)
{
	const Base *base = hash_search(overlay->bases, &row->t_self, HASH_FIND, NULL);

	return base != NULL && base->xmin == HeapTupleHeaderGetRawXmin(row->t_data) ? base : NULL;
}

static bool
is_ours(HeapTuple row)
{
	return TransactionIdIsCurrentTransactionId(HeapTupleHeaderGetXmin(row->t_data));
}

/* Return whether a row of this transaction was there when a snapshot was taken. */
static bool
counts_for(RpOverlay *overlay, HeapTuple row, Snapshot snapshot)
{
	const Base *base = base_find(overlay, row);

	return (base != NULL ? base->cid : HeapTupleHeaderGetCmin(row->t_data)) < snapshot->curcid;
}

/* Add what a version of another transaction says about its key. The buffer is locked. */
static void
other_look(HeapTuple row, Snapshot snapshot, RpKeyState *state)
{
	TransactionId xmin = HeapTupleHeaderGetXmin(row->t_data);

	if (!TransactionIdIsNormal(xmin) || rp_is_filling(xmin))
		return;
	if (TransactionIdIsInProgress(xmin))
		state->is_busy = true;
	else if (snapshot != NULL && !ItemPointerEquals(&row->t_self, &row->t_data->t_ctid) &&
			 XidInMVCCSnapshot(xmin, snapshot) && TransactionIdDidCommit(xmin) &&
			 TransactionIdDidCommit(HeapTupleHeaderGetUpdateXid(row->t_data)))
		state->updated = lappend(state->updated, heap_copytuple(row));
}

/* Like other_look(), for a row version of the current transaction. */
static void
own_look(RpOverlay *overlay, HeapTuple row, Buffer buffer, Snapshot snapshot, RpKeyState *state)
{
	const Base *base = base_find(overlay, row);

	state->is_ours = true;
	state->was_fetched |= base != NULL;
	if (base != NULL && !base->is_void)
		state->base = row->t_self;
	if (snapshot == NULL || !counts_for(overlay, row, snapshot))
		return;
	state->hides = true;
	if (HeapTupleSatisfiesVisibility(row, snapshot, buffer))
		state->visible = row->t_self;
}

void
rp_overlay_lookup(RpOverlay *overlay, Relation rel, const Datum *key, Snapshot snapshot,
				  RpKeyState *state)
{
	RpShell *shell = rp_shell(rel);
	Relation index = index_open(shell->key.index, AccessShareLock);
	TupleTableSlot *slot = table_slot_create(rel, NULL);
	BufferHeapTupleTableSlot *found = (BufferHeapTupleTableSlot *) slot;
	SnapshotData any;
	IndexScanDesc scan;

	Assert(overlay == NULL || overlay->relid == RelationGetRelid(rel));
	memset(state, 0, sizeof(*state));
	InitNonVacuumableSnapshot(any, GlobalVisTestFor(rel));
	scan = rp_index_scan_begin(rel, index, &any, shell->key.n);
	rp_key_scan_restart(scan, &shell->key, key);
	while (index_getnext_slot(scan, ForwardScanDirection, slot))
	{
		LockBuffer(found->buffer, BUFFER_LOCK_SHARE);
		if (!is_ours(found->base.tuple))
			other_look(found->base.tuple, snapshot, state);
		else if (overlay != NULL)
			own_look(overlay, found->base.tuple, found->buffer, snapshot, state);
		LockBuffer(found->buffer, BUFFER_LOCK_UNLOCK);
	}
	index_endscan(scan);
	ExecDropSingleTupleTableSlot(slot);
	index_close(index, NoLock);
}

/*
 * Find the rows of this transaction in a block that a snapshot shows. overlay NULL: all live ones.
 */
static int
block_read(RpOverlay *overlay, Relation rel, BlockNumber block, Snapshot snapshot,
		   ItemPointer ctids)
{
	Buffer buffer = ReadBuffer(rel, block);
	Page page = BufferGetPage(buffer);
	int n = 0;

	LockBuffer(buffer, BUFFER_LOCK_SHARE);
	for (OffsetNumber offset = FirstOffsetNumber; offset <= PageGetMaxOffsetNumber(page); offset++)
	{
		ItemId item = PageGetItemId(page, offset);
		HeapTupleData row = {.t_len = ItemIdGetLength(item), .t_tableOid = RelationGetRelid(rel)};

		if (!ItemIdIsNormal(item))
			continue;
		row.t_data = (HeapTupleHeader) PageGetItem(page, item);
		ItemPointerSet(&row.t_self, block, offset);
		if (is_ours(&row) && (overlay == NULL || counts_for(overlay, &row, snapshot)) &&
			HeapTupleSatisfiesVisibility(&row, snapshot, buffer))
			ctids[n++] = row.t_self;
	}
	UnlockReleaseBuffer(buffer);
	CHECK_FOR_INTERRUPTS();
	return n;
}

/* Return the blocks in which the transaction can have rows, in their order. overlay NULL: all. */
static List *
blocks_list(RpOverlay *overlay, Relation rel)
{
	BlockNumber end =
		RelationGetNumberOfBlocks(rel); /* VACUUM may have truncated rolled back rows */
	List *blocks = NIL;
	HASH_SEQ_STATUS scan;
	BlockNumber *block;

	if (overlay == NULL)
	{
		for (BlockNumber i = 0; i < end; i++)
			blocks = lappend_int(blocks, (int) i);
		return blocks;
	}
	for (hash_seq_init(&scan, overlay->blocks); (block = hash_seq_search(&scan)) != NULL;)
	{
		if (*block < end)
			blocks = lappend_int(blocks, (int) *block);
	}
	list_sort(blocks, list_int_cmp);
	return blocks;
}

ItemPointer
rp_overlay_rows(RpOverlay *overlay, Relation rel, Snapshot snapshot, size_t *n)
{
	size_t room = MaxHeapTuplesPerPage;
	ItemPointer ctids = palloc_array(ItemPointerData, room);
	ListCell *cell;

	*n = 0;
	foreach(cell, blocks_list(overlay, rel))
	{
		if (*n + MaxHeapTuplesPerPage > room)
			ctids = repalloc_huge(ctids, (room *= 2) * sizeof(ItemPointerData));
		*n +=
			(size_t) block_read(overlay, rel, (BlockNumber) lfirst_int(cell), snapshot, ctids + *n);
	}
	return ctids;
}

HeapTuple
rp_overlay_version(Relation rel, ItemPointer ctid)
{
	HeapTupleData row = {.t_self = *ctid};
	HeapTuple copy;
	Buffer buffer;

	if (!heap_fetch(rel, SnapshotAny, &row, &buffer, false))
		return NULL;
	copy = heap_copytuple(&row);
	ReleaseBuffer(buffer);
	return copy;
}

HeapTuple
rp_overlay_version_required(Relation rel, ItemPointer ctid)
{
	HeapTuple row = rp_overlay_version(rel, ctid);

	if (row == NULL)
		ereport(ERROR, errcode(ERRCODE_INVALID_CURSOR_STATE),
				errmsg("a row that was read from table \"%s\" is no longer known",
					   RelationGetRelationName(rel)),
				errdetail(
					"The row was fetched from another node in a subtransaction that was rolled "
					"back."),
				errhint("Open the cursor again, or name the row by its key."));
	return row;
}

void
rp_overlays_remove(void)
{
	List *done = NIL;
	ListCell *cell;
	ListCell *block;

	if (overlays == NIL)
		return;
	Assert(IsTransactionState() && !IsSubTransaction());
	CommandCounterIncrement();
	PushActiveSnapshot(GetTransactionSnapshot()); /* for TOAST */
	foreach(cell, overlays)
	{
		Oid relid = ((RpOverlay *) lfirst(cell))->relid;
		Relation rel;
		bool others;

		/* without its lock, all that the transaction has done to the table is rolled back */
		if (list_member_oid(done, relid) || !rp_relation_is_locked(relid, RowShareLock) ||
			(rel = try_table_open(relid, RowExclusiveLock)) == NULL)
			continue;
		done = lappend_oid(done, relid);
		foreach(block, blocks_list(overlay_find(rel, &others), rel))
		{
			ItemPointerData ctids[MaxHeapTuplesPerPage];

			rows_delete(rel, ctids,
						block_read(NULL, rel, (BlockNumber) lfirst_int(block), SnapshotSelf, ctids),
						GetCurrentCommandId(true));
		}
		table_close(rel, NoLock);
	}
	PopActiveSnapshot();
}

void
rp_overlays_forget(void)
{
	overlays = NIL;
}

bool
rp_is_filling(TransactionId xid)
{
	RpNode *node = rp_node_current();
	TransactionId filling =
		node != NULL ? pg_atomic_read_u32(&node->placement->filling_xid) : InvalidTransactionId;

	return TransactionIdIsValid(filling) && xid == filling;
}
