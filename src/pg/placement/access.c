/*
 * access.c
 *	  Lets the executor write to a shell as to any table.
 *
 * While a statement uses a shell, its entry in the relation cache points to the functions of this
 * file in place of the heap's. These functions lock the key of the row that the executor is about
 * to use (key_lock.h), and then call the heap. To the executor, a row that has changed since the
 * scan looks like a concurrent update. So it is the server that rechecks conditions, fires
 * triggers, resolves ON CONFLICT, routes rows to partitions and raises errors, in its usual order.
 *
 * A rebuild of the entry restores the heap's functions. Normally a callback follows, and installs
 * ours again. But the end of a subtransaction can leave the entry invalid, and the server would
 * rebuild it later without a callback. So such an entry is marked as valid until its last access
 * ends, and its statements fail.
 *
 * The access method in the catalog remains "heap", so dumps, VACUUM and other tools see an ordinary
 * table.
 */
#include "postgres.h"

#include "access/heapam.h"
#include "access/heaptoast.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "access/xact.h"
#include "catalog/index.h"
#include "lib/ilist.h"
#include "storage/lmgr.h"
#include "utils/inval.h"
#include "utils/memutils.h"
#include "utils/rel.h"
#include "utils/resowner.h"

#include "node/workers/worker.h"
#include "placement/access.h"
#include "placement/fetched.h"
#include "placement/key_lock.h"
#include "placement/overlay.h"
#include "server/callbacks.h"
#include "server/compat_tables.h"
#include "server/replica_identity.h"
#include "server/table_methods.h"
#include "support/hash_table.h"

struct RpAccess
{
	Oid relid;
	Relation rel; /* NULL: the access has ended */
	RpAccessKind kind;
	ResourceOwner owner; /* that keeps rel open */
	dlist_node link;
	MemoryContextCallback freed;
};

/* The uses of one table. */
typedef struct Uses
{
	Oid relid;
	int count[RP_ACCESS_FILL + 1]; /* by kind */
	bool is_stale;                 /* its relcache entry only seems to be valid */
} Uses;

static dlist_head accesses = DLIST_STATIC_INIT(accesses);
static HTAB *used = NULL;
static const TableAmRoutine *heap;
static TableAmRoutine routine;

/* Switch to memory for the work on one row. Returns the memory to pass to row_end(). */
static MemoryContext
row_begin(void)
{
	return MemoryContextSwitchTo(
		AllocSetContextCreate(CurrentMemoryContext, "replp2p shell row", ALLOCSET_DEFAULT_SIZES));
}

static void
row_end(MemoryContext old)
{
	MemoryContextDelete(MemoryContextSwitchTo(old));
}

static bool
is_used(const Uses *uses)
{
	return uses->count[RP_ACCESS_READ] + uses->count[RP_ACCESS_WRITE] +
			   uses->count[RP_ACCESS_FILL] >
		   0;
}

/*
 * Return whether a table has an access of this kind. After an ERROR, its relcache entry can still
 * point to our functions although no access is left.
 */
static bool
is_used_for(Relation rel, RpAccessKind kind)
{
	const Uses *uses = hash_search(used, &RelationGetRelid(rel), HASH_FIND, NULL);

	return uses != NULL && uses->count[kind] > 0;
}

/*
 * Hide rows from uniqueness checks. A client conflicts only with rows of running client
 * transactions: not with a replica that is being filled, and not with leftovers of a former
 * replica. The transaction that fills a replica conflicts only with its own rows.
 */
static bool
shell_index_fetch_tuple(struct IndexFetchTableData *scan, ItemPointer ctid, Snapshot snapshot,
						TupleTableSlot *slot, bool *call_again, bool *all_dead)
{
	bool fills = is_used_for(scan->rel, RP_ACCESS_FILL);
	bool filters = snapshot->snapshot_type == SNAPSHOT_DIRTY &&
				   (fills || is_used_for(scan->rel, RP_ACCESS_WRITE));

	while (heap->index_fetch_tuple(scan, ctid, snapshot, slot, call_again, all_dead))
	{
		HeapTupleHeader row = ((BufferHeapTupleTableSlot *) slot)->base.tuple->t_data;

		if (!filters || TransactionIdIsCurrentTransactionId(HeapTupleHeaderGetXmin(row)) ||
			(!fills && TransactionIdIsValid(snapshot->xmin) && !rp_is_filling(snapshot->xmin)))
			return true;
		if (!*call_again)
			break;
		all_dead = NULL;
	}
	return false;
}

static bool
shell_tuple_fetch_row_version(Relation rel, ItemPointer ctid, Snapshot snapshot,
							  TupleTableSlot *slot)
{
	uint32 number;
	RpFetched *fetched = rp_fetched_find(ctid, &number);
	MemoryContext old;

	/* to recheck a join, the executor passes the slot of our scan, which the heap cannot fill */
	if (fetched == NULL && (TTS_IS_BUFFERTUPLE(slot) || !is_used_for(rel, RP_ACCESS_READ)))
		return heap->tuple_fetch_row_version(rel, ctid, snapshot, slot);
	old = row_begin();
	ExecForceStoreHeapTuple(fetched != NULL ? rp_fetched_row(fetched, number)
											: rp_overlay_version_required(rel, ctid),
							slot, false);
	ExecMaterializeSlot(slot);
	slot->tts_tid = *ctid;
	slot->tts_tableOid = RelationGetRelid(rel);
	row_end(old);
	return true;
}

/*
 * Prepare to store a row under a key that may be new. Returns false if the key is still unchecked.
 */
static bool
key_prepare(Relation rel, TupleTableSlot *slot, CommandId cid, bool on_conflict)
{
	MemoryContext old = row_begin();
	bool is_checked = rp_key_lock_new(rel, slot, cid, on_conflict);

	row_end(old);
	return is_checked;
}

static void
row_stored(Relation rel, TupleTableSlot *slot, bool is_checked)
{
	rp_overlay_note(rp_overlay(rel, true), &slot->tts_tid);
	if (!is_checked)
		rp_key_check_later(rel, slot);
}

static void
shell_multi_insert(Relation rel, TupleTableSlot **slots, int n, CommandId cid,
				   RpInsertOptions options, struct BulkInsertStateData *state)
{
	bool writes = is_used_for(rel, RP_ACCESS_WRITE);
	int nchecked = 0;

	if (writes)
	{
		rp_key_checks_run(false);
		for (int i = 0; i < n; i++)
			nchecked += key_prepare(rel, slots[i], cid, false);
		options &= ~TABLE_INSERT_FROZEN; /* the rows must stay this transaction's */
	}
	heap->multi_insert(rel, slots, n, cid, options, state);
	for (int i = 0; i < n && writes; i++)
		row_stored(rel, slots[i], i < nchecked);
}

static void
shell_tuple_insert(Relation rel, TupleTableSlot *slot, CommandId cid, RpInsertOptions options,
				   struct BulkInsertStateData *state)
{
	bool is_checked;

	if (!is_used_for(rel, RP_ACCESS_WRITE))
	{
		heap->tuple_insert(rel, slot, cid, options, state);
		return;
	}
	rp_key_checks_run(false);
	is_checked = key_prepare(rel, slot, cid, false);
	heap->tuple_insert(rel, slot, cid, options & ~TABLE_INSERT_FROZEN, state);
	row_stored(rel, slot, is_checked);
}

/*
 * If the key lock fetches a row, the executor finds it in the index and retries, as after a race.
 */
static void
shell_tuple_insert_speculative(Relation rel, TupleTableSlot *slot, CommandId cid,
							   RpInsertOptions options, struct BulkInsertStateData *state,
							   uint32 token)
{
	bool writes = is_used_for(rel, RP_ACCESS_WRITE);

	if (writes)
		(void) key_prepare(rel, slot, cid, true);
	heap->tuple_insert_speculative(rel, slot, cid, options, state, token);
	if (writes)
		row_stored(rel, slot, true);
}

/*
 * If a ctid is made up, lock the key of its row, and replace the ctid by the real one. A row that
 * has changed is refused with TM_Updated, unless the caller `follows` updates.
 */
static TM_Result
row_key_lock(Relation rel, ItemPointer ctid, Snapshot snapshot, CommandId cid,
			 LockWaitPolicy policy, bool follows, TM_FailureData *failure)
{
	MemoryContext old;
	ItemPointerData base;
	RpKeyLockResult locked;
	uint32 number;

	*failure = (TM_FailureData) {*ctid, InvalidTransactionId, InvalidCommandId, false};
	if (rp_fetched_find(ctid, &number) == NULL)
		return TM_Ok;
	old = row_begin();
	locked = rp_key_lock_row(rel, ctid, snapshot, cid, policy, &base);
	row_end(old);
	if (locked == RP_KEY_LOCK_BUSY || locked == RP_KEY_LOCK_GONE)
		return locked == RP_KEY_LOCK_BUSY ? TM_WouldBlock : TM_Deleted;
	if (locked == RP_KEY_LOCK_CHANGED && !follows)
		return TM_Updated;
	failure->traversed = locked == RP_KEY_LOCK_CHANGED;
	*ctid = base;
	return TM_Ok;
}

static TM_Result
shell_tuple_lock(Relation rel, ItemPointer ctid, Snapshot snapshot, TupleTableSlot *slot,
				 CommandId cid, LockTupleMode mode, LockWaitPolicy policy, uint8 flags,
				 TM_FailureData *failure)
{
	TM_Result result = row_key_lock(rel, ctid, snapshot, cid, policy,
									(flags & TUPLE_LOCK_FLAG_FIND_LAST_VERSION) != 0, failure);
	bool traversed = failure->traversed;

	if (result == TM_Ok)
		result = heap->tuple_lock(rel, ctid, snapshot, slot, cid, mode, policy, flags, failure);
	failure->traversed |= traversed;
	return result;
}

/*
 * Note that the row at a real ctid is about to be changed. Returns whether the new row, which may
 * be NULL, has another key. The new row must have all its values inline. Capture would send a TOAST
 * value that is shared with the old row as "unchanged", but the holders may have a different value
 * by now.
 */
static bool
change_prepare(Relation rel, ItemPointer ctid, TupleTableSlot *slot)
{
	MemoryContext old = row_begin();
	RpShell *shell = rp_shell(rel);
	HeapTuple before = rp_overlay_version_required(rel, ctid);
	HeapTuple after = slot != NULL ? ExecFetchSlotHeapTuple(slot, true, NULL) : before;
	bool moves = !rp_rows_are_same(shell->desc, before, after, shell->key.columns, shell->key.n);
	Datum key[INDEX_MAX_KEYS];

	rp_shell_key(shell, before, key);
	rp_order_write_note(rp_shell_node(shell), shell->relid, rp_shell_key_hash(shell, key));
	if (slot != NULL && HeapTupleHasExternal(after))
		ExecForceStoreHeapTuple(toast_flatten_tuple(after, shell->desc), slot, false);
	if (slot != NULL)
		ExecMaterializeSlot(slot);
	row_end(old);
	return moves;
}

/* Let a call of the heap write the whole old row to the WAL, for the holders: apply/write/key.c. */
#define WITH_OLD_ROW(rel, call) \
	do \
	{ \
		RpIdentityOverride override; \
		rp_identity_override(&override, rel); \
		PG_TRY(); \
		{ \
			call; \
		} \
		PG_FINALLY(); \
		{ \
			rp_identity_overrides_remove(override.next); \
		} \
		PG_END_TRY(); \
	} while (0)

static TM_Result
shell_tuple_delete(RP_TUPLE_DELETE_ARGS)
{
	volatile TM_Result result;

	if (!is_used_for(rel, RP_ACCESS_WRITE))
		return heap->tuple_delete(RP_TUPLE_DELETE_PASS);
	result = row_key_lock(rel, ctid, snapshot, cid, LockWaitBlock, false, failure);
	if (result != TM_Ok)
		return result;
	(void) change_prepare(rel, ctid, NULL);
	WITH_OLD_ROW(rel, result = heap->tuple_delete(RP_TUPLE_DELETE_PASS));
	return result;
}

static TM_Result
shell_tuple_update(RP_TUPLE_UPDATE_ARGS)
{
	volatile TM_Result result;
	volatile bool is_checked = true;

	if (!is_used_for(rel, RP_ACCESS_WRITE))
		return heap->tuple_update(RP_TUPLE_UPDATE_PASS);
	rp_key_checks_run(false);
	*mode = LockTupleExclusive;
	result = row_key_lock(rel, ctid, snapshot, cid, LockWaitBlock, false, failure);
	if (result != TM_Ok)
		return result;
	if (change_prepare(rel, ctid, slot))
		is_checked = key_prepare(rel, slot, cid, false);
	WITH_OLD_ROW(rel, result = heap->tuple_update(RP_TUPLE_UPDATE_PASS));
	if (result == TM_Ok)
		row_stored(rel, slot, is_checked);
	return result;
}

/* The heap's functions that build an index require rd_tableam to be the heap's own. */
static double
shell_index_build_range_scan(Relation rel, Relation index, struct IndexInfo *info, bool allow_sync,
							 bool any_visible, bool progress, BlockNumber start, BlockNumber blocks,
							 IndexBuildCallback callback, void *state, TableScanDesc scan)
{
	volatile double rows;

	/* brin_summarize_range() gets here while a statement uses the table */
	rp_table_methods_set(rel, heap);
	PG_TRY();
	{
		rows = heap->index_build_range_scan(rel, index, info, allow_sync, any_visible, progress,
											start, blocks, callback, state, scan);
	}
	PG_FINALLY();
	{
		rp_table_methods_set(rel, &routine);
	}
	PG_END_TRY();
	return rows;
}

static void
shell_index_validate_scan(Relation rel, Relation index, struct IndexInfo *info, Snapshot snapshot,
						  struct ValidateIndexState *state)
{
	rp_table_methods_set(rel, heap);
	heap->index_validate_scan(rel, index, info, snapshot, state);
}

/* Reinstall our functions after the relcache entry of a table was invalidated. */
static void
uses_restore(Uses *uses)
{
	if (uses != NULL && is_used(uses) && IsTransactionState())
		rp_table_methods_renew(uses->relid, &routine);
}

/* Relcache callback. */
static void
relation_changed(Oid relid)
{
	HASH_SEQ_STATUS scan;
	Uses *uses;

	if (OidIsValid(relid))
	{
		uses_restore(hash_search(used, &relid, HASH_FIND, NULL));
		return;
	}
	for (hash_seq_init(&scan, used); (uses = hash_seq_search(&scan)) != NULL;)
		uses_restore(uses);
}

static Uses *
uses_of(const RpAccess *access)
{
	return hash_search(used, &access->relid, HASH_FIND, NULL);
}

/* Also a memory context callback. After an ERROR, the resource owner closes the table. */
static void
access_forget(void *arg)
{
	RpAccess *access = arg;
	Uses *uses = uses_of(access);

	if (access->rel == NULL)
		return;
	access->rel = NULL;
	dlist_delete(&access->link);
	uses->count[access->kind]--;
	if (uses->is_stale && !is_used(uses))
	{
		uses->is_stale = false;
		RelationCacheInvalidateEntry(access->relid);
	}
}

/* Resource owner callback. Its last phase follows the invalidations of a subtransaction. */
static void
resources_released(ResourceReleasePhase phase, bool is_commit, bool is_top, void *arg)
{
	dlist_mutable_iter iter;

	dlist_foreach_modify(iter, &accesses)
	{
		RpAccess *access = dlist_container(RpAccess, link, iter.cur);

		if (access->owner == CurrentResourceOwner)
			access_forget(access);
		else if (phase == RESOURCE_RELEASE_AFTER_LOCKS && !IsTransactionState())
			uses_of(access)->is_stale |= !rp_table_methods_force(access->rel, &routine);
	}
}

static void
stale_refuse(const Uses *uses, Relation rel)
{
	if (uses->is_stale)
		rp_shell_refuse(rp_shell(rel), "roll back a schema change during a statement for");
}

static void
routine_prepare(void)
{
	heap = GetHeapamTableAmRoutine();
	routine = *heap;
	routine.index_fetch_tuple = shell_index_fetch_tuple;
	routine.tuple_fetch_row_version = shell_tuple_fetch_row_version;
	routine.tuple_insert = shell_tuple_insert;
	routine.tuple_insert_speculative = shell_tuple_insert_speculative;
	routine.multi_insert = shell_multi_insert;
	routine.tuple_lock = shell_tuple_lock;
	routine.tuple_delete = shell_tuple_delete;
	routine.tuple_update = shell_tuple_update;
	routine.index_build_range_scan = shell_index_build_range_scan;
	routine.index_validate_scan = shell_index_validate_scan;
	used = rp_hash_make("replp2p used shells", TopMemoryContext, 16, sizeof(Oid), sizeof(Uses));
	rp_relations_watch(relation_changed);
	RegisterResourceReleaseCallback(resources_released, NULL);
}

RpAccess *
rp_access_begin(Oid relid, RpAccessKind kind)
{
	Relation rel = table_open(relid, NoLock);
	RpAccess *access = palloc_object(RpAccess);
	Uses *uses;
	bool found;

	Assert(CheckRelationLockedByMe(rel, AccessShareLock, true));
	Assert(kind != RP_ACCESS_FILL || rp_in_worker);
	if (used == NULL)
		routine_prepare();
	if (rel->rd_tableam != heap && rel->rd_tableam != &routine)
		rp_shell_refuse(rp_shell(rel), "use another access method than heap for");
	uses = hash_search(used, &relid, HASH_ENTER, &found);
	if (!found)
		*uses = (Uses) {relid};
	stale_refuse(uses, rel);
	*access = (RpAccess) {relid, rel, kind, CurrentResourceOwner,
						  .freed = {.func = access_forget, .arg = access}};
	MemoryContextRegisterResetCallback(CurrentMemoryContext, &access->freed);
	dlist_push_head(&accesses, &access->link);
	uses->count[kind]++;
	rp_table_methods_set(rel, &routine);
	return access;
}

Oid
rp_access_table(const RpAccess *access)
{
	return access->relid;
}

void
rp_access_end(RpAccess *access)
{
	Relation rel = access->rel;
	const Uses *uses = uses_of(access);

	Assert(rel != NULL && uses->count[access->kind] > 0);
	stale_refuse(uses, rel);
	access_forget(access);
	if (!is_used(uses))
		rp_table_methods_set(rel, heap);
	table_close(rel, NoLock);
}
