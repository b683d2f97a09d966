/*
 * tracked.c
 *	  Apply one change to a tracked table, which is one with a conflict handler or column merges of
 *	  its own. The row becomes the result of all versions in the key's set.
 *
 * In other tables, the version of a row is that of the transaction that wrote it, and one
 * comparison decides (apply/write/key.c). Here a row may be made from several versions. The key set
 * (key_set.h) knows them, and the row is always a function of the set:
 *
 *	handler				the row is
 *	by_statement		for each column, the value of one head (by_statement.c)
 *	last_writer_wins	the winner's image
 *	vector_clock		the winner's image; the other versions are shown as siblings
 *	custom				the handler's function, folded over all siblings
 *	by_column			for each column, the value of one sibling (by_column.c)
 *
 * Columns with a merge get their values from merge_columns.c.
 *
 * The order of the steps matters, because local clients write at the same time:
 *
 * 1. Follow the own log, so that the set has all local writes that capture has read. Find the row
 *    and lock it, even if the change is going to lose: otherwise a local write could cover a
 *    version that it did not see. If capture has not read the row's writer yet, wait until it has,
 *    and add it to the set.
 * 2. Add the change to the set. Core decides which versions stand and which one wins. Build the
 *    row, and store it if it differs from the row here.
 * 3. After an insert, wait until capture has read all local deletes, as for any table. If the set
 *    has more versions then, judge the key again. Also do so if the result is "no row" and can
 *    depend on more than the winner, but first hold the key until our commit (rp_row_reserve_key).
 *    Otherwise a client could insert the key at the same time, and neither transaction would see
 *    the other.
 *    Judging the key again after the client's insert would not be enough. The exhaustive model
 *    (contrib/sim) shows that apply would then have to remember, even across a crash, which
 *    versions the row still lacks.
 *
 * Called by apply/write/key.c and apply/write/change.c as the table's owner.
 */
#include "postgres.h"

#include "access/tableam.h"
#include "access/xact.h"
#include "executor/executor.h"
#include "miscadmin.h"
#include "storage/lmgr.h"
#include "utils/datum.h"
#include "utils/rel.h"
#include "utils/snapmgr.h"

#include "conflict/by_column.h"
#include "conflict/by_statement.h"
#include "conflict/changed_columns.h"
#include "conflict/counter_delta.h"
#include "conflict/displaced.h"
#include "conflict/displaced_notes.h"
#include "conflict/history.h"
#include "conflict/key_set.h"
#include "conflict/key_set_build.h"
#include "conflict/merge_columns.h"
#include "conflict/merge_function.h"
#include "conflict/siblings.h"
#include "conflict/stand_ins.h"
#include "conflict/tracked.h"
#include "conflict/unique.h"
#include "rights/owner.h"
#include "rows/key_hash.h"
#include "rows/row.h"
#include "server/compat_tables.h"
#include "versions/key_index.h"
#include "versions/new_keys.h"
#include "versions/own_log.h"
#include "versions/row_version.h"
#include "versions/xid_versions.h"

/* Displaced rows that are read at a time when a table is truncated. */
#define TRUNCATE_ROWS 64

static bool row_is_complete(const RpTrackedKey *t);
static P2pKeyVersion version_of_change(RpApplyTransaction *txn, P2pOp op);
static void newcomer_add(RpApplyTransaction *txn, RpTrackedKey *t, P2pOp op);
static void newcomer_find(RpTrackedKey *t, const P2pKeyVersion *version);
static void key_judge_versions(RpApplyTransaction *txn, RpTrackedKey *t);
static bool key_store_row(RpApplyTransaction *txn, RpTrackedKey *t, bool *inserted);
static bool absence_matters(RpTrackedKey *t);
static bool absent_key_hold(RpApplyTransaction *txn, RpTrackedKey *t, bool *inserted);
static bool obeys_counter(RpTrackedKey *t, const P2pKeyVersion *version);
static bool image_is_here(RpTrackedKey *t);
static bool set_has_grown(RpApplyTransaction *txn, RpTrackedKey *t, uint32 added,
						  const P2pKeyVersion *newcomer);
static void conflict_note(RpApplyTransaction *txn, RpTrackedKey *t, const RpImage *before,
						  P2pOp op);
static void truncate_absent_key(RpApplyTransaction *txn, RpOpenRelation *open, RpKeyHash hash,
								const P2pKeyVersion *version);
static void truncate_displaced(RpApplyTransaction *txn, RpOpenRelation *open);
static bool only_deletes_stand(const P2pKeySet *set);
static void truncate_key(RpApplyTransaction *txn, RpOpenRelation *open, TupleTableSlot *row,
						 const P2pKeyVersion *version);

/* Apply one operation to a key; false: a client has inserted the key meanwhile, try again. */
bool
rp_tracked_change(RpApplyTransaction *txn, RpOpenRelation *open, P2pOp op, TupleTableSlot *key)
{
	RpTrackedKey t = {.node = txn->node, .open = open, .key = key};
	RpImage *before;

	if (op == P2P_OP_UPDATE && txn->second_half)
		op = P2P_OP_INSERT;
	t.hash = rp_key_hash(open->map, key);
	rp_tracked_key_load(txn, &t);
	before = t.here;
	newcomer_add(txn, &t, op);
	if (!rp_tracked_resolve(txn, &t))
		return false;
	if (op == P2P_OP_DELETE)
		rp_keyindex_delete(t.hash, &txn->slot_version); /* in case the table ceases to be tracked */
	conflict_note(txn, &t, before, op);
	rp_siblings_show(&t);
	CommandCounterIncrement();
	return true;
}

/*
 * If a change has seen all other versions, it wins, and there is nothing to merge or to report. A
 * counter that had the change's old value gets its new one. So the row is that of the change.
 */
bool
rp_tracked_certify(RpApplyTransaction *txn, RpOpenRelation *open, P2pOp op)
{
	TupleTableSlot *key = op == P2P_OP_DELETE ? open->old : open->incoming;
	RpTrackedKey t = {.node = txn->node, .open = open, .hash = rp_key_hash(open->map, key)};
	Oid relid = open->map->relid;
	RpSlotVersion pin;

	t.handlers = rp_handlers_of(relid);
	rp_keysets_follow_own();
	t.set = rp_keyset_of(relid, t.hash);
	newcomer_add(txn, &t, op);
	return t.set->uncovered == 1 && !t.set->versions[t.newcomer].covered &&
		   (op == P2P_OP_DELETE || row_is_complete(&t)) && !rp_siblings_may_be(relid, t.hash) &&
		   !rp_displaced_pin_find(open, key, &pin);
}

/* Return whether the incoming row has all its values, and no counter that is null. */
static bool
row_is_complete(const RpTrackedKey *t)
{
	for (int m = 0; m < t->handlers->nmerges; m++)
	{
		const RpColumnMerge *merge = &t->handlers->merges[m];

		if (merge->kind == RP_MERGE_COUNTER && t->open->incoming->tts_isnull[merge->attno - 1])
			return false;
	}
	return memchr(t->open->unavailable, true, t->open->map->natts) == NULL;
}

void
rp_tracked_key_load(RpApplyTransaction *txn, RpTrackedKey *t)
{
	RpOpenRelation *open = t->open;
	RpSlotVersion version;

	t->newcomer = -1;
	t->images = NULL;
	t->hands_off = false;
	t->row_version = (RpSlotVersion) {0};
	t->is_displaced = false;
	t->over_displaced = false;
	t->here = NULL;
	t->handlers = rp_handlers_of(open->map->relid);
	rp_keysets_follow_own();
	t->row_exists = rp_row_find(open, t->key, open->local);
	if (t->row_exists)
	{
		/* waits until capture has read the row's writer */
		t->row_version = rp_row_version(txn, open, open->local);
		rp_keysets_follow_own();
		slot_getallattrs(open->local);
		t->here = rp_image_of_slot(open->local);
	}
	if (rp_displaced_may_be_in_table(open->map->relid))
	{
		/*
		 * A local delete or TRUNCATE that supersedes a displaced row does not touch it, so there is
		 * no lock to wait for. If capture has not read it yet, it may still be less than the change
		 * being applied, and then this change must not find the displaced row.
		 */
		if (!t->row_exists)
			(void) rp_apply_deletes_catch_up(txn, open->map->relid);
		rp_keysets_follow_own();
		rp_displaced_notes_apply_to(open->map->relid, t->hash);
	}
	if (!t->row_exists && rp_displaced_find(open, t->key, &version, open->image))
	{
		t->is_displaced = true;
		t->here = rp_image_of_slot(open->image);
	}
	t->set = rp_keyset_of(open->map->relid, t->hash);
	if (t->row_exists && rp_stand_in_original(txn, open, open->local, &t->row_version, open->image))
		t->here = rp_image_of_slot(open->image);
	else if (t->row_exists && rp_displaced_find(open, t->key, &version, open->image))
	{
		P2pVersion displaced = rp_version_of(t->node, &version);

		t->over_displaced = true;
		rp_merge_displaced(t, rp_image_of_slot(open->image), &displaced);
	}
}

/* Return the version that this operation gives to its key. rp_keyset_add sets its epoch. */
static P2pKeyVersion
version_of_change(RpApplyTransaction *txn, P2pOp op)
{
	P2pKeyVersion version = {0};

	version.version = txn->version;
	version.step = txn->step;
	version.op = op;
	version.deps = txn->deps->entries;
	version.ndeps = txn->deps->count;
	return version;
}

/* Add the version of this change to the set. */
static void
newcomer_add(RpApplyTransaction *txn, RpTrackedKey *t, P2pOp op)
{
	P2pKeyVersion version = version_of_change(txn, op);
	RpKeyPayload payload = {.slot = txn->slot_version.slot};

	rp_keyversion_set_rule(&version, t->open->map, txn->insert_kind);
	rp_counter_deltas(t->handlers, &version, TTS_EMPTY(t->open->old) ? NULL : t->open->old,
					  t->open->incoming, &payload);
	payload.changed = rp_columns_changed(t->handlers, t->open->map, op, t->open->old_values);
	rp_keyset_add(t->set, &version, txn->deps, &payload);
	newcomer_find(t, &version);
}

/* Set t->newcomer to the place of this version in the set. */
static void
newcomer_find(RpTrackedKey *t, const P2pKeyVersion *version)
{
	const P2pKeyVersion *found = p2p_keyset_find(t->set, version);

	if (found == NULL)
		elog(ERROR, "a version is not in the key set that it was added to");
	t->newcomer = found - t->set->versions;
}

bool
rp_tracked_resolve(RpApplyTransaction *txn, RpTrackedKey *t)
{
	P2pKeyVersion newcomer = {0};
	P2pKeySet judged;
	bool inserted;
	bool stored;

	if (t->newcomer >= 0)
		newcomer = t->set->versions[t->newcomer];
	do
	{
		key_judge_versions(txn, t);
		judged = *t->set;
		stored = key_store_row(txn, t, &inserted);
	} while (stored && inserted && set_has_grown(txn, t, judged.added, &newcomer));
	t->moved = t->set->added != judged.added || t->set->count != judged.count;
	if (t->moved && t->newcomer >= 0)
		newcomer_find(t, &newcomer);
	return stored;
}

/* Find out which versions stand and which one wins, and build the row that must be here. */
static void
key_judge_versions(RpApplyTransaction *txn, RpTrackedKey *t)
{
	const RpHandlerChange *handler = NULL;
	P2pKeySet *set = t->set;
	bool by_column;
	bool by_statement;

	t->images = palloc0_array(RpImage *, Max(set->count, 1));
	t->siblings = palloc_array(const P2pKeyVersion *, Max(set->count, 1));
	t->nsiblings = p2p_keyset_siblings(set, t->siblings, set->count);
	t->winner = p2p_keyset_winner(set);
	t->newcomer_wins = t->winner && t->winner - set->versions == t->newcomer;
	t->row = t->here;
	t->merged = t->rewrite = t->is_serial = false;
	t->loser = NULL;
	t->message = NULL;
	if (t->winner == NULL || t->hands_off)
		return;

	handler = rp_handler_of_epoch(t->handlers, &t->winner->epoch);
	by_column = handler && handler->kind == RP_BY_COLUMN && t->nsiblings > 1;
	by_statement = !by_column && t->winner->has_shape && t->nsiblings > 1;
	if (handler && handler->kind == RP_CUSTOM && t->nsiblings > 1 && !obeys_counter(t, t->winner))
	{
		RpImage *result;

		by_statement = false;
		t->rewrite = true;
		if (rp_merge_function_fold(t, handler, &result, &t->message))
		{
			t->merged = true;
			t->row = result;
		}
		else
			t->row = t->winner->op == P2P_OP_DELETE ? NULL : rp_tracked_image(t, t->winner);
	}
	else if (t->winner->op == P2P_OP_DELETE)
		t->row = NULL;
	else if (t->here == NULL || t->newcomer_wins || by_column || by_statement ||
			 (t->newcomer < 0 && rp_tracked_slot_version(t->node, t->winner).slot != RP_SELF))
		t->row = rp_tracked_image(t, t->winner);
	if (t->row == NULL)
		return;
	t->row = rp_image_copy(t->row, t->open->map->natts);
	rp_merge_columns(t);
	t->rewrite |= by_column;
	if (by_column)
		rp_by_column_merge(t);
	else if (by_statement)
		rp_by_statement_merge(txn, t);
}

/*
 * Return whether the version obeys a counter merge. If so, the custom function is not called.
 * Depending on the order of arrival, it could remove the row together with its count. Setting both
 * on one table is refused, but two nodes can set one each at the same time.
 */
static bool
obeys_counter(RpTrackedKey *t, const P2pKeyVersion *version)
{
	for (int m = 0; m < t->handlers->nmerges; m++)
	{
		if (t->handlers->merges[m].kind == RP_MERGE_COUNTER &&
			rp_merge_is_seen(&t->handlers->merges[m], version))
			return true;
	}
	return false;
}

/* Return whether the row can depend on versions other than the winner. */
static bool
absence_matters(RpTrackedKey *t)
{
	return rp_handlers_include(t->handlers, RP_CUSTOM) ||
		   rp_handlers_include(t->handlers, RP_BY_COLUMN) || t->handlers->nmerges > 0;
}

/*
 * There must be no row, and there is none. If that can depend on more than the winner, prevent
 * other transactions from inserting one before our commit; false: there is one by now. Also deletes
 * the key's displaced row.
 */
static bool
absent_key_hold(RpApplyTransaction *txn, RpTrackedKey *t, bool *inserted)
{
	if (t->is_displaced)
		rp_displaced_drop(txn, t->open, t->key);
	if (t->held || t->newcomer < 0 || !absence_matters(t))
		return true;
	if (!rp_row_reserve_key(t->open, t->key))
		return false;
	t->held = true;
	*inserted = true;
	return true;
}

/* Return whether the local row already equals the result. */
static bool
image_is_here(RpTrackedKey *t)
{
	TupleDesc desc = RelationGetDescr(t->open->rel);

	if (t->row == NULL)
		return !t->row_exists && !t->is_displaced;
	if (t->here == NULL)
		return false;
	for (int a = 0; a < desc->natts; a++)
	{
		Form_pg_attribute att = TupleDescAttr(desc, a);

		if (att->attisdropped || att->attgenerated)
			continue;
		if (t->row->isnull[a] != t->here->isnull[a])
			return false;
		if (!t->row->isnull[a] &&
			!datum_image_eq(t->row->values[a], t->here->values[a], att->attbyval, att->attlen))
			return false;
	}
	return true;
}

/*
 * Write t->row to the table. Return false if a client has inserted the key meanwhile; the caller
 * then retries. *inserted: there was no row before, so that the set may lack local deletes
 * (set_has_grown).
 *
 * In two cases the row is written even if its values stay the same:
 *
 * - The change wins. Then the row's xmin has the right version if the table ceases to be tracked.
 * - The row was made from several versions. Then its xmin is not that of a local client, and
 *   tracked_follow.c does not take it for a client's row that must still be merged.
 */
static bool
key_store_row(RpApplyTransaction *txn, RpTrackedKey *t, bool *inserted)
{
	RpOpenRelation *open = t->open;
	RpSlotVersion version;
	RpStored stored;
	RpHere here = RP_HERE_NOTHING;

	*inserted = false;
	if (t->winner == NULL || t->hands_off)
		return true;
	if (t->row == NULL && !t->row_exists)
		return absent_key_hold(txn, t, inserted);
	if (t->row == NULL)
	{
		rp_unique_delete(txn, open);
		return true;
	}
	if (image_is_here(t) && !t->rewrite && !t->over_displaced && !t->newcomer_wins)
		return true;
	version = rp_tracked_slot_version(t->node, t->winner);
	/* the table can cease to be tracked before this conflict is stable */
	if (t->nsiblings > 1 && t->winner->has_shape)
		rp_versions_mark_merged();
	(void) rp_image_to_slot(t->row, open->store);
	if (t->row_exists)
		here = RP_HERE_LOCKED;
	else if (!t->held && t->newcomer >= 0 && absence_matters(t))
		here = RP_HERE_NOTHING_HOLD;
	stored = rp_unique_store(txn, open, here, &version);
	if (stored == RP_STORE_AGAIN)
		return false;
	t->held |= here == RP_HERE_NOTHING_HOLD;
	*inserted = !t->row_exists;
	return true;
}

/*
 * We have stored a row where there was none, or hold the key, so no client can have a live row with
 * this key now. But a client may have inserted and deleted one before, unseen. Wait until the set
 * has all such deletes. Returns whether the set has got more than `added` versions: then judge the
 * key again. Its size does not show that, because a new version can replace others.
 *
 * For a key that is new here, the wait can be left to the end of the commit. Not so if the key has
 * a tombstone, which could hide a lesser local delete from that check.
 */
static bool
set_has_grown(RpApplyTransaction *txn, RpTrackedKey *t, uint32 added, const P2pKeyVersion *newcomer)
{
	RpOpenRelation *open = t->open;
	RpSlotVersion version;

	if (txn->writes_first && rp_apply_deletes_are_new(txn, open->map->relid) &&
		!rp_keyindex_any(t->hash, &version) &&
		!rp_keyindex_tombstone(open->map->relid, t->hash, &version))
		rp_new_key_note(txn, open->map->relid, t->hash);
	else
		(void) rp_apply_deletes_catch_up(txn, open->map->relid);
	rp_keysets_follow_own();
	t->set = rp_keyset_of(open->map->relid, t->hash);
	if (t->newcomer >= 0)
		newcomer_find(t, newcomer); /* its place may have changed */
	if (t->set->added == added)
		return false;
	CommandCounterIncrement();

	/* t->here stays NULL: there was no row before the newcomer */
	t->row_exists = rp_row_find(open, t->key, open->local);
	t->is_displaced = !t->row_exists && rp_displaced_find(open, t->key, &version, open->image);
	return true;
}

/* Record a conflict if the change has met a concurrent version. */
static void
conflict_note(RpApplyTransaction *txn, RpTrackedKey *t, const RpImage *before, P2pOp op)
{
	RpConflictRecord record = {0};
	RpOpenRelation *open = t->open;
	const P2pKeyVersion *newcomer = &t->set->versions[t->newcomer];
	const P2pKeyVersion *other;

	record.conflict = p2p_keyset_conflict(t->set, newcomer, &other);
	if (record.conflict == P2P_NO_CONFLICT)
		return;
	record.incoming_wins = t->loser != NULL ? t->loser != newcomer : t->newcomer_wins;
	if (t->message)
		record.resolution = RP_RESOLUTION_REJECTED;
	else if (t->merged)
		record.resolution = t->loser != NULL ? RP_RESOLUTION_PARTLY_LOST : RP_RESOLUTION_MERGED;
	record.message = t->message;
	record.none_lost = t->merged && t->loser == NULL;
	record.is_serial = t->is_serial;
	record.open = open;
	record.key = t->key;
	record.local = rp_tracked_slot_version(t->node, other);
	record.local_row = before ? rp_image_to_slot(before, open->base) : NULL;
	record.remote_row = op != P2P_OP_DELETE ? open->incoming : NULL;
	record.applied_row = t->row ? rp_image_to_slot(t->row, open->image) : NULL;
	rp_conflict_record(txn, &record);
}

void
rp_tracked_truncate(RpApplyTransaction *txn, RpOpenRelation *open)
{
	P2pKeyVersion version = version_of_change(txn, P2P_OP_DELETE);
	TupleTableSlot *row = table_slot_create(open->rel, NULL);
	RpKeyHash *keys;
	int nkeys;
	Snapshot snapshot;
	TableScanDesc scan;
	RpOwner before;

	Assert(CheckRelationLockedByMe(open->rel, AccessExclusiveLock, false));
	Assert(rp_apply_may(txn)->does_anything);
	rp_keysets_follow_own();
	rp_keysets_truncate(open->map->relid, &version, txn->deps);
	rp_siblings_forget_table(open->map->relid);
	rp_keysets_touch_contested(open->map->relid); /* for siblings of keys that have no row */
	rp_owner_begin(open->map->role, &before);
	snapshot = RegisterSnapshot(GetLatestSnapshot());
	scan = rp_table_scan_begin(open->rel, snapshot);
	while (table_scan_getnextslot(scan, ForwardScanDirection, row))
	{
		CHECK_FOR_INTERRUPTS();
		rp_owner_next();
		truncate_key(txn, open, row, &version);
	}
	table_endscan(scan);
	UnregisterSnapshot(snapshot);
	ExecDropSingleTupleTableSlot(row);
	keys = rp_keysets_contested(open->map->relid, &nkeys);
	for (int i = 0; i < nkeys; i++)
		truncate_absent_key(txn, open, keys[i], &version);
	if (rp_displaced_may_be_in_table(open->map->relid))
		truncate_displaced(txn, open);
	rp_owner_end(&before);
}

/*
 * Delete the displaced rows of keys of which only deletes stand. Comparing versions would not be
 * enough. The TRUNCATE may have caused a custom function to make the row from older versions, and a
 * version with a greater handler epoch beats the TRUNCATE.
 */
static void
truncate_displaced(RpApplyTransaction *txn, RpOpenRelation *open)
{
	MemoryContext old = MemoryContextSwitchTo(txn->change_context);
	Oid relid = open->map->relid;
	RpDisplacedRow *last = NULL;
	List *rows;

	rp_displaced_touch(relid);
	while ((rows = rp_displaced_list(relid, last, TRUNCATE_ROWS)) != NIL)
	{
		ListCell *cell;

		foreach(cell, rows)
		{
			last = lfirst(cell);
			if (only_deletes_stand(rp_keyset_of(relid, last->hash)))
				rp_displaced_forget(relid, last->hash);
		}
	}
	MemoryContextSwitchTo(old);
	MemoryContextReset(txn->change_context);
}

/* Return whether all siblings of the set are deletes. */
static bool
only_deletes_stand(const P2pKeySet *set)
{
	const P2pKeyVersion **siblings = palloc_array(const P2pKeyVersion *, Max(set->count, 1));
	uint32 n = p2p_keyset_siblings(set, siblings, set->count);
	bool only = true;

	for (uint32 i = 0; i < n; i++)
		only &= siblings[i]->op == P2P_OP_DELETE;
	pfree(siblings);
	return only;
}

/* Judge the key of one row of a table that is being truncated. The table is locked. */
static void
truncate_key(RpApplyTransaction *txn, RpOpenRelation *open, TupleTableSlot *row,
			 const P2pKeyVersion *version)
{
	RpTrackedKey t = {.node = txn->node, .open = open, .key = row};
	MemoryContext old = MemoryContextSwitchTo(txn->change_context);

	slot_getallattrs(row);
	t.hash = rp_key_hash(open->map, row);
	rp_tracked_key_load(txn, &t);
	newcomer_find(&t, version);
	if (!rp_tracked_resolve(txn, &t))
		elog(ERROR, "a row appeared in a table that is locked");
	rp_siblings_show(&t);
	CommandCounterIncrement();
	MemoryContextSwitchTo(old);
	MemoryContextReset(txn->change_context);
}

/*
 * Judge a key that has several siblings but no row: after the TRUNCATE, a custom function
 * may return one.
 */
static void
truncate_absent_key(RpApplyTransaction *txn, RpOpenRelation *open, RpKeyHash hash,
					const P2pKeyVersion *version)
{
	RpTrackedKey t = {.node = txn->node, .open = open, .hash = hash};
	MemoryContext old = MemoryContextSwitchTo(txn->change_context);
	TupleTableSlot *key = MakeSingleTupleTableSlot(RelationGetDescr(open->rel), &TTSOpsVirtual);

	t.handlers = rp_handlers_of(open->map->relid);
	t.set = rp_keyset_of(open->map->relid, hash);
	if (rp_tracked_key_values(&t, key))
	{
		t.key = key;
		rp_tracked_key_load(txn, &t);
		newcomer_find(&t, version);
		if (!t.row_exists && !rp_tracked_resolve(txn, &t))
			elog(ERROR, "a row appeared in a table that is locked");
		CommandCounterIncrement();
	}
	ExecDropSingleTupleTableSlot(key);
	MemoryContextSwitchTo(old);
	MemoryContextReset(txn->change_context);
}
