/*
 * former_key.c
 *	  Applies changes that were made while their table had another key.
 *
 * A schema change has replaced the key of a table. Another node has written rows before it applied
 * that change, and identifies them by the former key. Here, other rows may have been written under
 * the new key meanwhile. The order in which all this arrives must make no difference. So there are
 * two generations of writes:
 *
 *	  former	 Their transaction had not seen the new key. Among themselves, they are decided by
 *				 the former key and their handler, as if the key had never changed.
 *	  present	 All others, decided by the new key and their handler.
 *
 * A row of either generation occupies its value of the new key. If both generations have a row with
 * the same value, the row of the present generation stays, whatever the versions are. If versions
 * decided, a row could be lost to a winner that later moves to another key.
 *
 * To compare a former change, its key is looked up in two places:
 *
 *	  key index		 has the greatest unstable version of each former key. That includes the
 *					 versions of rows, as for rewritten tables (schema/late_rows/translate.c)
 *	  the table		 may have a row of the former generation with this former key
 *					 (versions/row_version.h), possibly as a displaced row. There is at most one
 *					 such row. It is replaced or removed
 *
 * If two rows of the former generation have the same new key, a node that has both cannot build the
 * new key. A node that already has the new key refuses the second row. So both nodes stop until a
 * user has changed one of the rows.
 *
 * If the table has no key now, the rows of both generations stay. Those of the present one follow
 * the rule of keyless.c.
 *
 * Called by change.c.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/nbtree.h"
#include "access/stratnum.h"
#include "access/xact.h"
#include "catalog/pg_am.h"
#include "miscadmin.h"
#include "utils/datum.h"
#include "utils/snapmgr.h"

#include "apply/write/former_key.h"
#include "apply/write/key.h"
#include "apply/write/keyless.h"
#include "conflict/by_statement.h"
#include "conflict/displaced.h"
#include "conflict/handlers.h"
#include "conflict/history.h"
#include "conflict/unique.h"
#include "conflict/unverified.h"
#include "rows/key_hash.h"
#include "rows/keys.h"
#include "rows/row.h"
#include "rows/row_body.h"
#include "rows/triggers.h"
#include "support/scratch.h"
#include "versions/key_index.h"
#include "versions/own_log.h"
#include "versions/row_version.h"
#include "versions/step.h"

static void unknown_key_change(RpApplyTransaction *txn, RpOpenRelation *open, P2pTag tag);
static void keyless_store(RpApplyTransaction *txn, RpOpenRelation *open, P2pOp op, bool replaces);
static void row_remove(RpApplyTransaction *txn, RpOpenRelation *open, TupleTableSlot *key);
static void row_store(RpApplyTransaction *txn, RpOpenRelation *open, P2pOp op, bool has_shape);
static void displaced_remove(RpApplyTransaction *txn, RpOpenRelation *open, TupleTableSlot *key);
static void unchanged_keep(RpOpenRelation *open);
static bool place_is_free(RpApplyTransaction *txn, RpOpenRelation *open, TupleTableSlot **other,
						  RpSlotVersion *version);
static void refusal_record(RpApplyTransaction *txn, RpOpenRelation *open, P2pOp op,
						   TupleTableSlot *other, const RpSlotVersion *version);
static bool row_find(RpApplyTransaction *txn, RpOpenRelation *open, TupleTableSlot *key);
static List *candidates_read(RpOpenRelation *open, TupleTableSlot *key);
static Oid index_for(RpOpenRelation *open);

void
rp_former_key_change(RpApplyTransaction *txn, RpOpenRelation *open, P2pTag tag, bool has_old)
{
	const RpTableHandlers *handlers = rp_handlers_of(open->map->relid);

	rp_apply_require_alone(txn);
	if (handlers != NULL && handlers->tracked)
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("a row of table \"%s.%s\" was written before the table got another key",
					   open->map->remote.schema, open->map->remote.name),
				errdetail("The table has a conflict handler or column merges, which need the "
						  "former key."),
				errhint("Set conflict handler by_statement, and remove the merges. "
						"The change is then applied automatically."));
	if (!open->map->by_former_key)
		unknown_key_change(txn, open, tag);
	else if (tag == P2P_TAG_DELETE)
		row_remove(txn, open, open->old);
	else
	{
		bool moves =
			has_old && !rp_key_equals(rp_former_key(open->map->relid), open->old, open->incoming);

		if (moves)
			row_remove(txn, open, open->old);
		row_store(txn, open, tag == P2P_TAG_INSERT ? P2P_OP_INSERT : P2P_OP_UPDATE,
				  tag == P2P_TAG_UPDATE && open->map->by_statement && !moves);
	}
}

/* The table has no key, and the former one cannot be compared: it has lost a column, for example.
 */
static void
unknown_key_change(RpApplyTransaction *txn, RpOpenRelation *open, P2pTag tag)
{
	if (tag != P2P_TAG_INSERT)
		ereport(ERROR, errcode(ERRCODE_INVALID_TABLE_DEFINITION),
				errmsg("cannot find a row of table \"%s.%s\" by a key that was dropped",
					   open->map->remote.schema, open->map->remote.name),
				errhint("Call replp2p.skip_failed() for the change, and then replp2p.repair()."));
	rp_unverified_add(open->map->relid); /* other nodes can have replaced a row with the same key */
	rp_keyless_change(txn, open, false, true);
}

/*
 * Insert open->incoming into a table that has no key now. After a rewrite or a join, its rows do
 * not show their generation. So a row that an insert replaces can have been of the present one.
 */
static void
keyless_store(RpApplyTransaction *txn, RpOpenRelation *open, P2pOp op, bool replaces)
{
	if ((replaces && op == P2P_OP_INSERT) ||
		memchr(open->unavailable, true, open->map->natts) != NULL)
		rp_unverified_add(open->map->relid);
	rp_keyless_change(txn, open, false, true);
}

/* Return whether a former change of the same former key beats one that has no shape. */
static bool
is_overruled(const RpApplyTransaction *txn, const RpOpenRelation *open, RpKeyHash hash)
{
	RpRecallKey key = {open->map->relid, hash};

	return rp_keyindex_any(hash, &key.row) && rp_recall_overrules(txn, &key);
}

/* Merge open->incoming with the other heads of its former key. Return false if it is void. */
static bool
heads_merge(RpApplyTransaction *txn, RpOpenRelation *open, RpKeyHash hash, RpSlotVersion *winner)
{
	RpMetRow met = {{open->map->relid, hash}, open->incoming};
	RpConflictRecord record = {.open = open};

	if (!rp_keyindex_any(hash, &met.key.row))
		return true;
	if (row_find(txn, open, open->incoming))
		met.row = open->local;
	if (!rp_by_statement_update(txn, &met, &record, winner))
		return !is_overruled(txn, open, hash);
	if (record.applied_row != open->store)
		return false;
	ExecMaterializeSlot(open->store);
	ExecCopySlot(open->incoming, open->store);
	memset(open->unavailable, false, open->map->natts);
	open->references = NULL;
	return true;
}

/* Remove the row of a former key. */
static void
row_remove(RpApplyTransaction *txn, RpOpenRelation *open, TupleTableSlot *key)
{
	RpKeyHash hash = rp_key_hash(rp_former_key(open->map->relid), key);

	txn->step = rp_step_removing(txn->item);
	if (is_overruled(txn, open, hash))
		return;
	if (row_find(txn, open, key))
	{
		rp_unique_delete(txn, open);
		CommandCounterIncrement();
	}
	else
		displaced_remove(txn, open, key);
	rp_keyindex_delete(hash, &txn->slot_version);
}

/* Store open->incoming as the row of its former key. */
static void
row_store(RpApplyTransaction *txn, RpOpenRelation *open, P2pOp op, bool has_shape)
{
	RpKeyHash hash = rp_key_hash(rp_former_key(open->map->relid), open->incoming);
	TupleTableSlot *other;
	RpSlotVersion version;
	RpSlotVersion winner = {0};
	ItemPointerData removed;

	ItemPointerSetInvalid(&removed);
	txn->step = rp_step_storing(txn->item);
	if (has_shape ? !heads_merge(txn, open, hash, &winner) : is_overruled(txn, open, hash))
		return;
	if (row_find(txn, open, open->incoming))
	{
		unchanged_keep(open);
		if (!open->map->has_key || !rp_key_equals(open->map, open->local, open->incoming))
		{
			removed = open->local->tts_tid;
			rp_unique_delete(txn, open);
			CommandCounterIncrement();
		}
	}
	else
		displaced_remove(txn, open, open->incoming);
	if (open->map->has_key && !place_is_free(txn, open, &other, &version))
		refusal_record(txn, open, op, other, &version);
	else
	{
		open->winner = winner;
		if (open->map->has_key)
			rp_key_change(txn, open, op, open->incoming, NULL, NULL);
		else
			keyless_store(txn, open, op, ItemPointerIsValid(&removed));
		open->winner = (RpSlotVersion) {0};
		if (open->has_triggers)
			rp_triggers_join_halves(&removed);
	}
	rp_keyindex_delete(hash, &txn->slot_version);
}

/*
 * Forget the displaced row of the former generation with this former key, if there is one. The
 * caller has found no such row in the table.
 */
static void
displaced_remove(RpApplyTransaction *txn, RpOpenRelation *open, TupleTableSlot *key)
{
	ListCell *cell;

	if (!rp_displaced_may_be_in_table(open->map->relid))
		return;
	foreach(cell, rp_displaced_list(open->map->relid, NULL, INT_MAX))
	{
		const RpDisplacedRow *row = lfirst(cell);
		RpScratch scratch = rp_scratch_begin();

		rp_displaced_read(open, row, open->image);
		if (rp_key_equals(rp_former_key(open->map->relid), open->image, key) &&
			rp_row_has_former_key(txn, open, open->image, &row->version))
			rp_displaced_forget(open->map->relid, row->hash);
		rp_scratch_end(scratch);
	}
}

/*
 * Take unchanged TOAST values that were not sent from the row that is to be replaced, in
 * open->local.
 */
static void
unchanged_keep(RpOpenRelation *open)
{
	slot_getallattrs(open->local);
	for (int a = 0; a < open->map->natts; a++)
	{
		if (!open->unavailable[a])
			continue;
		open->incoming->tts_isnull[a] = open->local->tts_isnull[a];
		if (!open->local->tts_isnull[a])
			open->incoming->tts_values[a] =
				datumCopy(open->local->tts_values[a], TupleDescAttr(open->map->desc, a)->attbyval,
						  TupleDescAttr(open->map->desc, a)->attlen);
		open->unavailable[a] = false;
	}
}

/*
 * Return whether open->incoming may take its value of the new key. If a row or a delete of the
 * present generation occupies the value, return it in *other (NULL for a delete) and *version.
 * ERROR if another row of the former generation has the value.
 */
static bool
place_is_free(RpApplyTransaction *txn, RpOpenRelation *open, TupleTableSlot **other,
			  RpSlotVersion *version)
{
	RpRelationMap *map = open->map;

	(void) rp_apply_deletes_catch_up(txn, map->relid);
	*other = open->image;
	if (rp_displaced_find(open, open->incoming, version, open->image))
		return rp_row_has_former_key(txn, open, open->image, version);
	*other = NULL;
	if (!rp_row_find(open, open->incoming, open->local))
		return !rp_keyindex_any(rp_key_hash(map, open->incoming), version);
	*other = open->local;
	*version = rp_row_version(txn, open, open->local);
	if (!rp_row_has_former_key(txn, open, open->local, version))
		return false;
	slot_getallattrs(open->local);
	if (!rp_key_equals(rp_former_key(map->relid), open->local, open->incoming))
		ereport(ERROR, errcode(ERRCODE_UNIQUE_VIOLATION),
				errmsg("two rows of table \"%s.%s\" have the same value of its new key",
					   map->remote.schema, map->remote.name),
				errdetail("One of them was written before its node had the new key."),
				errhint("Give this row another value, or delete it, on the node that wrote it. "
						"Then call replp2p.skip_failed() for the change here."));
	return true;
}

/* Record that open->incoming has lost against a write of the present generation. */
static void
refusal_record(RpApplyTransaction *txn, RpOpenRelation *open, P2pOp op, TupleTableSlot *other,
			   const RpSlotVersion *version)
{
	RpConflictRecord record = {.conflict = p2p_conflict_of(op, other != NULL),
							   .open = open,
							   .key = open->incoming,
							   .local_row = other,
							   .remote_row = open->incoming,
							   .applied_row = other,
							   .local = *version};

	rp_conflict_record(txn, &record);
}

/* Find and lock the row of the former generation with this former key, in open->local. */
static bool
row_find(RpApplyTransaction *txn, RpOpenRelation *open, TupleTableSlot *key)
{
	TupleTableSlot *candidate =
		MakeSingleTupleTableSlot(RelationGetDescr(open->rel), &TTSOpsHeapTuple);
	bool found = false;
	bool again;

	do
	{
		List *candidates = candidates_read(open, key);
		ListCell *cell;

		CHECK_FOR_INTERRUPTS();
		again = false;
		if (!open->map->has_key && list_length(candidates) > 1)
			rp_unverified_add(open->map->relid); /* see keyless_store() */
		foreach(cell, candidates)
		{
			RpSlotVersion version;

			ExecStoreHeapTuple(lfirst(cell), candidate, false);
			version = rp_row_version(txn, open, candidate);
			if (!rp_row_has_former_key(txn, open, candidate, &version))
				continue;
			slot_getallattrs(candidate);
			if (open->map->has_key)
				found = rp_row_find(open, candidate, open->local) &&
						ItemPointerEquals(&open->local->tts_tid, &candidate->tts_tid);
			else
				found = rp_row_lock(open, &candidate->tts_tid, open->local);
			again = !found; /* a client has changed it */
			break;
		}
	} while (again);
	ExecDropSingleTupleTableSlot(candidate);
	return found;
}

/*
 * Return copies of all rows with this former key, HeapTuple. Clients cannot insert rows of the
 * former generation any more, so a snapshot of the committed rows is sufficient.
 */
static List *
candidates_read(RpOpenRelation *open, TupleTableSlot *key)
{
	RpRelationMap *former = rp_former_key(open->map->relid);
	Snapshot snapshot = RegisterSnapshot(GetLatestSnapshot());
	Oid index = index_for(open);
	ScanKeyData keys[INDEX_MAX_KEYS];
	List *candidates = NIL;
	SysScanDesc scan;
	HeapTuple tuple;

	for (int k = 0; k < former->nkeys; k++)
		ScanKeyEntryInitialize(&keys[k], 0, (AttrNumber) (former->key_attnos[k] + 1),
							   BTEqualStrategyNumber, InvalidOid, former->key_collation[k],
							   former->key_equal[k].fn_oid, key->tts_values[former->key_attnos[k]]);
	scan = systable_beginscan(open->rel, index, OidIsValid(index), snapshot, former->nkeys, keys);
	while (HeapTupleIsValid(tuple = systable_getnext(scan)))
		candidates = lappend(candidates, heap_copytuple(tuple));
	systable_endscan(scan);
	UnregisterSnapshot(snapshot);
	return candidates;
}

/* Return an index that begins with the columns of the former key, or InvalidOid. */
static Oid
index_for(RpOpenRelation *open)
{
	RpRelationMap *former = rp_former_key(open->map->relid);

	for (int i = 0; i < open->result->ri_NumIndices; i++)
	{
		Relation index = open->result->ri_IndexRelationDescs[i];
		const IndexInfo *info = open->result->ri_IndexRelationInfo[i];
		Bitmapset *columns = NULL;

		if (index->rd_rel->relam != BTREE_AM_OID || !index->rd_index->indisvalid ||
			info->ii_Predicate != NIL || info->ii_NumIndexKeyAttrs < former->nkeys)
			continue;
		for (int k = 0; k < former->nkeys; k++)
		{
			if (info->ii_IndexAttrNumbers[k] > 0 &&
				index->rd_indcollation[k] ==
					TupleDescAttr(open->map->desc, info->ii_IndexAttrNumbers[k] - 1)->attcollation)
				columns = bms_add_member(columns, info->ii_IndexAttrNumbers[k] - 1);
		}
		if (rp_key_is_on(former, columns))
			return RelationGetRelid(index);
	}
	return InvalidOid;
}
