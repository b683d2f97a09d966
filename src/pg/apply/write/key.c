/*
 * key.c
 *	  Applies one operation to the row of a key: finds the row, compares versions, and lets the
 *	  greater version win.
 *
 * For example, node A has set the price of item 7 to 12, with the stamp 10:00:05. The local row
 * with id = 7 can be in these states:
 *
 *	  last written by a transaction that A had seen	  no conflict; the price becomes 12
 *	  updated here at 10:00:03, unknown to A		  a conflict; A wins, the price becomes 12
 *	  updated here at 10:00:08						  a conflict; the local row stays
 *	  deleted here at 10:00:03, unknown to A		  a conflict; A wins, its row is inserted
 *	  deleted here at 10:00:08						  a conflict; the row stays deleted
 *
 * Local clients write to the same tables at the same time. The order of the steps makes this safe:
 *
 *	  1  commit.c has raised the floor to this transaction's stamp, with a note in the WAL, before
 *	     any lookup. A local transaction whose commit record follows the note gets a greater stamp
 *	     than ours. One whose commit record precedes the note is either visible to our lookups or
 *	     still running, and in that case we wait for it.
 *	  2  The row is looked up by its key with a dirty snapshot and locked. This waits for a
 *	     transaction that is changing the row. A missing row is looked up a second time, with a
 *	     fresh snapshot, because a concurrent non-HOT update can hide a row from one index scan.
 *	  3  The row's xmin gives its version, from the version index. If there is no entry because
 *	     capture has not read that commit yet, we wait for capture. If there is still none, the
 *	     row is older than everything.
 *	  4  p2p_resolve() decides. The row is inserted, overwritten, deleted or kept.
 *	  5  After an insert, our row is in the unique index, so no client can have a live row of that
 *	     key. Any earlier one has been deleted. Only now do we check whether capture still has to
 *	     decode a local delete (wal/local_deletes.h), and wait for it if so. If the key's tombstone
 *	     is greater than our version, our row is removed again. If we checked before the insert, a
 *	     client could insert and delete the key in between, unnoticed. An insert without a conflict
 *	     leaves this step to the end of its commit (versions/new_keys.c).
 *
 * Most changes meet no concurrent write: an update finds a row whose version its origin had seen,
 * and an insert finds no row. For these, change_optimistic() replaces step 2 by one index lookup
 * that neither locks nor waits: an optimistic lookup. An update or delete is then carried out only
 * if the row is still the one that was judged. An insert needs no lookup at all, because the unique
 * index itself reports an existing row, and no row is hidden from it. Once an insert into a table
 * has met a row, the next inserts into it look for a row first. If anything is unusual, the attempt
 * leaves nothing behind, and the change goes through all the steps.
 *
 * An update may only refer to a large value that it has left unchanged. The optimistic way keeps
 * the stored value, because the local row is the one that the origin has updated. All other ways
 * first read the value in the change log (versions/references.c). A leader omits such a value. If
 * its row is missing here, the nodes differ already. The row then stays missing until a repair,
 * and health() names the table.
 *
 * On a node without a replica of the table, a client's row lock does not block apply. So a
 * transaction of that node can have a change in its past that the client has not seen. The node
 * therefore sends the row that the client has read. If that row differs from the local row, apply
 * reports a conflict.
 *
 * Called by change.c, and by run.c for rows that were stored together.
 */
#include "postgres.h"

#include "access/xact.h"
#include "miscadmin.h"
#include "utils/datum.h"

#include "apply/write/key.h"
#include "conflict/displaced.h"
#include "conflict/history.h"
#include "conflict/tracked.h"
#include "conflict/unique.h"
#include "conflict/unverified.h"
#include "rows/key_hash.h"
#include "rows/row.h"
#include "rows/row_decode.h"
#include "schema/late_rows/table_changes.h"
#include "schema/late_rows/translate.h"
#include "tables/excluded.h"
#include "tables/placement_label.h"
#include "versions/key_index.h"
#include "versions/new_keys.h"
#include "versions/own_log.h"
#include "versions/references.h"
#include "versions/row_version.h"
#include "versions/step.h"

static bool may_take_all_steps(const RpApplyTransaction *txn, RpOpenRelation *open, P2pOp op,
							   TupleTableSlot *key, bool is_plain);
static bool is_complete(const RpOpenRelation *open, P2pOp op);
static void references_read(RpApplyTransaction *txn, RpOpenRelation *open);
static bool key_has_row(RpOpenRelation *open, TupleTableSlot *key);
static bool key_is_plain(RpOpenRelation *open, TupleTableSlot *key);
static bool change_optimistic(RpApplyTransaction *txn, RpOpenRelation *open, P2pOp op,
							  TupleTableSlot *key);
static bool old_row_differs(RpOpenRelation *open, TupleTableSlot *row);
static P2pConflict former_conflict(const RpApplyTransaction *txn, P2pOp op,
								   const RpSlotVersion *written, const RpSlotVersion *compared);
static P2pConflict fetched_conflict(const RpApplyTransaction *txn, RpOpenRelation *open, P2pOp op,
									TupleTableSlot *row);
static RpSlotVersion version_here(RpApplyTransaction *txn, RpOpenRelation *open,
								  TupleTableSlot *row, RpSlotVersion version);
static bool insert_is_promising(RpOpenRelation *open);
static bool insert_optimistic(RpApplyTransaction *txn, RpOpenRelation *open);
static bool update_optimistic(RpApplyTransaction *txn, RpOpenRelation *open);
static bool change_once(RpApplyTransaction *txn, RpOpenRelation *open, P2pOp op,
						TupleTableSlot *key);
static bool insert_is_overruled(RpApplyTransaction *txn, RpOpenRelation *open, P2pOp op,
								TupleTableSlot *key, RpStored stored);
static void tombstone_reconsider(RpApplyTransaction *txn, P2pOp op, RpKeyHash hash,
								 RpConflictRecord *record);

/*
 * Apply one operation to the row of key. The caller has become the table's owner. If base is given,
 * it receives a copy of the previous local row, and *has_base says whether there was one.
 */
void
rp_key_change(RpApplyTransaction *txn, RpOpenRelation *open, P2pOp op, TupleTableSlot *key,
			  bool *has_base, TupleTableSlot *base)
{
	bool is_plain = key_is_plain(open, key);
	uint64 conflicts = txn->conflicts;
	bool lacks_values;
	int rounds = 0;

	txn->step = op == P2P_OP_DELETE ? rp_step_removing(txn->item) : rp_step_storing(txn->item);
	if (is_plain && base == NULL && change_optimistic(txn, open, op, key))
		return;
	if (!may_take_all_steps(txn, open, op, key, is_plain))
		rp_apply_require_alone(txn);
	if (op == P2P_OP_UPDATE && open->references != NULL)
		references_read(txn, open);
	lacks_values = (op == P2P_OP_UPDATE || base != NULL) &&
				   memchr(open->unavailable, true, open->map->natts) != NULL;
	if (lacks_values && op == P2P_OP_UPDATE && !key_has_row(open, key))
	{
		/* an insert would have to invent the omitted values */
		rp_unverified_add(open->map->relid);
		return;
	}
	do
	{
		RpSlotVersion version;

		rp_unique_round_count(open, &rounds);
		if (base)
			*has_base = false;
		/* read the previous row in each round, because a client may have replaced it */
		if (base && rp_row_find(open, key, open->local))
			*has_base = ExecCopySlot(base, open->local) != NULL;
		else if (base && rp_displaced_find(open, key, &version, open->image))
			*has_base = ExecCopySlot(base, open->image) != NULL;
	} while (!change_once(txn, open, op, key));
	/* by_column keeps a merged row only if the constraints of this moment allow it */
	if (txn->conflicts != conflicts && rp_handlers_of(open->map->relid) != NULL &&
		rp_translate_has_missed(open->map->relid, RP_TABLE_CHECKED, &txn->slot_version, txn->deps))
		rp_unverified_add(open->map->relid);
	/* the local row was not the one whose values the writer has omitted */
	if (lacks_values && (txn->conflicts != conflicts || (base != NULL && !*has_base)))
		rp_unverified_add(open->map->relid);
}

/* Return whether a change may go beyond the optimistic way, in the mode of its transaction. */
static bool
may_take_all_steps(const RpApplyTransaction *txn, RpOpenRelation *open, P2pOp op,
				   TupleTableSlot *key, bool is_plain)
{
	const RpApplyRules *may = rp_apply_may(txn);

	/* the skipped updates could have had conflicts of their own */
	if (txn->supersedes)
		return false;
	/* key sets and displaced rows need the whole transaction */
	if (may->awaits_parts && !is_plain)
		return false;
	if (may->has_worker_state)
		return true;
	/* a change that meets a row, which is then locked, needs no tombstone */
	return may->resolves_by_row && is_complete(open, op) && rp_row_find(open, key, open->local);
}

/* Return whether a change is a delete, or an update that has all its values. */
static bool
is_complete(const RpOpenRelation *open, P2pOp op)
{
	return op == P2P_OP_DELETE || (op == P2P_OP_UPDATE && open->references == NULL &&
								   memchr(open->unavailable, true, open->map->natts) == NULL);
}

/* Complete open->incoming with the values to which the update refers. */
static void
references_read(RpApplyTransaction *txn, RpOpenRelation *open)
{
	const P2pValue *values =
		rp_references_resolve(txn->node, txn->slot_version.slot, open->map, open->references);

	open->references = NULL;
	rp_values_to_slot(open->map, values, open->incoming, open->given, open->unavailable);
}

/* Return whether a key has a row, in the table or displaced. A row in the table gets locked. */
static bool
key_has_row(RpOpenRelation *open, TupleTableSlot *key)
{
	RpSlotVersion version;

	return rp_row_find(open, key, open->local) ||
		   rp_displaced_find(open, key, &version, open->image);
}

/* Return whether a key has neither a key set nor a displaced row. */
static bool
key_is_plain(RpOpenRelation *open, TupleTableSlot *key)
{
	return rp_handlers_of(open->map->relid) == NULL &&
		   !(rp_displaced_may_be_in_table(open->map->relid) &&
			 rp_displaced_may_have_key(rp_key_hash(open->map, key)));
}

/*
 * Apply an operation that meets no concurrent write. Return false, with nothing written, if the
 * case is not that simple. The decision is the same as in change_once().
 */
static bool
change_optimistic(RpApplyTransaction *txn, RpOpenRelation *open, P2pOp op, TupleTableSlot *key)
{
	Oid relid = open->map->relid;
	RpSlotVersion written = {0};
	RpSlotVersion row = {0};
	RpSlotVersion tombstone = {0};
	P2pKeyState here = {0};
	P2pDecision decision;
	RpKeyHash hash;
	RpLookup lookup;

	/* the last attempt has failed, so take all the steps */
	if (!rp_apply_may(txn)->takes_shortcuts)
		return false;
	if (op == P2P_OP_INSERT && insert_is_promising(open))
		lookup = RP_LOOKUP_NOTHING;
	else
		lookup = rp_row_find_optimistic(open, key, open->local);
	/* an update or a delete without a row has met a conflict, or the lookup has missed the row */
	if (lookup == RP_LOOKUP_BUSY || (lookup == RP_LOOKUP_NOTHING && op != P2P_OP_INSERT))
		return false;
	here.row_exists = lookup == RP_LOOKUP_ROW;
	/* a parallel worker does not know whether a column of that row is a counter */
	if (!rp_apply_may(txn)->has_worker_state && here.row_exists &&
		(op == P2P_OP_INSERT || (op == P2P_OP_UPDATE && old_row_differs(open, open->local))))
		return false;
	if (here.row_exists)
	{
		written = rp_row_version(txn, open, open->local);
		row = version_here(txn, open, open->local, written);
		here.row = rp_version_of(txn->node, &row);
	}
	hash = rp_key_hash(open->map, key);
	if (rp_keyindex_tombstone(relid, hash, &tombstone))
		here.tombstone = rp_version_of(txn->node, &tombstone);
	decision = p2p_resolve(op, &txn->version, txn->deps, &here);
	/* only change_once() records conflicts */
	if (decision.conflict != P2P_NO_CONFLICT ||
		former_conflict(txn, op, &written, &row) != P2P_NO_CONFLICT ||
		fetched_conflict(txn, open, op, here.row_exists ? open->local : NULL) != P2P_NO_CONFLICT)
		return false;

	switch (decision.action)
	{
		case P2P_KEEP:
		case P2P_REMEMBER_DELETE:
			return false;
		case P2P_INSERT_ROW:
			if (!insert_optimistic(txn, open))
				return false;
			/* if the index was complete, the tombstone above is still the greatest one */
			if (!rp_apply_deletes_are_new(txn, relid))
				break;
			if (txn->notes_new_keys)
				rp_new_key_note(txn, relid, hash);
			else
				rp_insert_reconsider(txn, open, op, key);
			break;
		case P2P_UPDATE_ROW:
			if (!update_optimistic(txn, open))
				return false;
			break;
		case P2P_DELETE_ROW:
			rp_displaced_touch(relid);
			if (!rp_row_delete_unlocked(open))
				return false;
			break;
	}
	/* the tombstone lets this delete win over older writes that arrive later */
	if (decision.remember)
		rp_keyindex_delete(hash, &txn->slot_version);
	CommandCounterIncrement();
	return true;
}

/*
 * Return the version of a row with which the change is compared. A row that was last written under
 * a former key is older than any change under the present one (former_key.c).
 */
static RpSlotVersion
version_here(RpApplyTransaction *txn, RpOpenRelation *open, TupleTableSlot *row,
			 RpSlotVersion version)
{
	if (!open->map->by_former_key && rp_row_has_former_key(txn, open, row, &version))
		return (RpSlotVersion) {0};
	return version;
}

/*
 * A change under the present key wins over a row that was last written under a former one. Return
 * the conflict if the change's origin had not seen that row.
 */
static P2pConflict
former_conflict(const RpApplyTransaction *txn, P2pOp op, const RpSlotVersion *written,
				const RpSlotVersion *compared)
{
	P2pVersion version;

	/* version_here() has kept the row's version, so the row has the present key */
	if (written->seq == compared->seq)
		return P2P_NO_CONFLICT;
	version = rp_version_of(txn->node, written);
	return p2p_in_past(&version.dot, &txn->version.dot, txn->deps) ? P2P_NO_CONFLICT
																   : p2p_conflict_of(op, true);
}

/*
 * Return whether the change carries old values besides the key, and the local row differs from them
 * or is missing (NULL).
 */
static bool
old_row_differs(RpOpenRelation *open, TupleTableSlot *row)
{
	const RpRelationMap *map = open->map;
	int nsent = 0;
	bool differs = row == NULL;

	for (uint32 i = 0; open->old_values != NULL && i < map->remote.ncolumns; i++)
	{
		int attno = map->columns[i].attno;
		bool isnull;
		Datum value;

		if (!p2p_value_is_sent(&open->old_values[i]) ||
			(map->remote.columns[i].flags & P2P_COLUMN_KEY) != 0 || attno < 0)
			continue;
		nsent++;
		if (differs)
			break;
		value = slot_getattr(row, attno + 1, &isnull);
		differs = isnull != open->old->tts_isnull[attno] ||
				  (!isnull && !datum_image_eq(value, open->old->tts_values[attno],
											  TupleDescAttr(map->desc, attno)->attbyval,
											  TupleDescAttr(map->desc, attno)->attlen));
	}
	return nsent > 0 && differs;
}

/*
 * Return the conflict if a node without a replica has overwritten a row that its client had not
 * read. Nothing is reported while the local replica is being filled, because it gets some changes
 * twice.
 */
static P2pConflict
fetched_conflict(const RpApplyTransaction *txn, RpOpenRelation *open, P2pOp op, TupleTableSlot *row)
{
	bool is_new_key = op == P2P_OP_INSERT || (op == P2P_OP_UPDATE && txn->second_half);

	if (!(is_new_key ? row != NULL : old_row_differs(open, row)) ||
		!rp_table_is_placed(open->map->relid) || rp_table_aside(open->map->relid) != RP_NOT_ASIDE)
		return P2P_NO_CONFLICT;
	return p2p_conflict_of(op, row != NULL);
}

/*
 * Return whether an insert can skip the lookup, because inserts into this table have met no row
 * lately. Otherwise count down the lookups that are left.
 */
static bool
insert_is_promising(RpOpenRelation *open)
{
	if (!open->plain || !open->key_alone)
		return false;
	if (open->map->insert_lookups == 0)
		return true;
	open->map->insert_lookups--;
	return false;
}

/* Insert the incoming row. Return false, with nothing written, if its key has a row after all. */
static bool
insert_optimistic(RpApplyTransaction *txn, RpOpenRelation *open)
{
	rp_row_build(open, NULL);
	if (open->plain && open->key_alone)
	{
		rp_displaced_touch(open->map->relid);
		return rp_row_insert_new(open);
	}
	return rp_unique_store(txn, open, RP_HERE_NOTHING, &txn->slot_version) != RP_STORE_AGAIN;
}

/*
 * Overwrite the row in open->local, which is not locked, with the incoming row. Return false, with
 * nothing written, if a client has locked or changed the local row, or if it lacks a large value.
 */
static bool
update_optimistic(RpApplyTransaction *txn, RpOpenRelation *open)
{
	RpUpdated updated;

	if (open->references != NULL && !rp_references_fit(open->map, open->references, open->local))
		return false;
	rp_row_build(open, open->local);
	rp_displaced_touch(open->map->relid); /* the update may free a unique value */
	updated = rp_row_update(open, false);
	if (updated == RP_UPDATED_CLASHING)
		rp_unique_resolve_update(txn, open);
	return updated != RP_UPDATE_AGAIN;
}

/*
 * Try once to apply an operation. Return false if a client has inserted the key meanwhile; the
 * caller then tries again. A displaced row counts as existing, just like a row in the table.
 */
static bool
change_once(RpApplyTransaction *txn, RpOpenRelation *open, P2pOp op, TupleTableSlot *key)
{
	const RpTableHandlers *handlers = rp_handlers_of(open->map->relid);
	RpKeyHash hash = rp_key_hash(open->map, key);
	P2pKeyState here = {0};
	RpSlotVersion written = {0};
	RpSlotVersion row = {0};
	RpSlotVersion tombstone = {0};
	RpConflictRecord record = {0};
	P2pDecision decision;
	RpStored stored;
	bool in_table;

	if (handlers != NULL && handlers->tracked)
		return rp_tracked_change(txn, open, op, key);
	in_table = rp_row_find(open, key, open->local);
	if (in_table)
		written = rp_row_version(txn, open, open->local);
	here.row_exists = in_table || rp_displaced_find(open, key, &written, open->image);
	if (here.row_exists)
		row = version_here(txn, open, in_table ? open->local : open->image, written);
	here.row = rp_version_of(txn->node, &row);
	/* a client may have deleted the row as well, and that is a conflict */
	if (op == P2P_OP_DELETE && !here.row_exists)
		(void) rp_apply_deletes_catch_up(txn, open->map->relid);
	if (rp_keyindex_tombstone(open->map->relid, hash, &tombstone))
		here.tombstone = rp_version_of(txn->node, &tombstone);
	decision = p2p_resolve(op, &txn->version, txn->deps, &here);
	if (decision.conflict == P2P_NO_CONFLICT)
		decision.conflict = former_conflict(txn, op, &written, &row);
	if (decision.conflict == P2P_NO_CONFLICT)
		decision.conflict = fetched_conflict(txn, open, op, in_table ? open->local : NULL);

	/* fill in the history record first, while the slots hold the rows as they were found */
	if (here.row_exists)
		record.local_row = in_table ? open->local : open->image;
	if (op != P2P_OP_DELETE && decision.incoming_wins)
		rp_row_build(open, record.local_row);
	record.conflict = decision.conflict;
	record.incoming_wins = decision.incoming_wins;
	record.open = open;
	record.key = key;
	record.remote_row = op != P2P_OP_DELETE ? open->incoming : NULL;
	record.local = here.row_exists ? written : tombstone;
	if (decision.incoming_wins)
		record.applied_row = op != P2P_OP_DELETE ? open->store : NULL;
	else
		record.applied_row = record.local_row;

	switch (decision.action)
	{
		case P2P_KEEP:
		case P2P_REMEMBER_DELETE:
			break;
		case P2P_INSERT_ROW:
		case P2P_UPDATE_ROW:
			stored = rp_unique_store(txn, open, in_table ? RP_HERE_LOCKED : RP_HERE_NOTHING,
									 &txn->slot_version);
			if (stored == RP_STORE_AGAIN)
				return false;
			/* step 5: look for local deletes only after the insert */
			if (!in_table && insert_is_overruled(txn, open, op, key, stored))
				return true;
			if (decision.conflict == P2P_NO_CONFLICT && !here.row_exists)
				tombstone_reconsider(txn, op, hash, &record);
			break;
		case P2P_DELETE_ROW:
			if (in_table)
				rp_unique_delete(txn, open);
			else
				rp_displaced_drop(txn, open, key);
			break;
	}
	if (decision.remember)
		rp_keyindex_delete(hash, &txn->slot_version);
	if (record.conflict != P2P_NO_CONFLICT)
		rp_conflict_record(txn, &record);
	CommandCounterIncrement();
	return true;
}

/*
 * Return whether a delete or truncate of this key has a greater version than the row that we have
 * just stored. If so, remove our row again and record the conflict.
 *
 * The row must be in the unique index before this is called. If it was displaced instead, a client
 * can still insert and delete the key, but apply finds that in the own log
 * (conflict/displaced_notes.c).
 */
static bool
insert_is_overruled(RpApplyTransaction *txn, RpOpenRelation *open, P2pOp op, TupleTableSlot *key,
					RpStored stored)
{
	RpSlotVersion tombstone = {0};
	RpConflictRecord record = {0};
	P2pKeyState here = {0};
	P2pDecision decision;

	(void) rp_apply_deletes_catch_up(txn, open->map->relid);
	if (!rp_keyindex_tombstone(open->map->relid, rp_key_hash(open->map, key), &tombstone) ||
		rp_slot_version_compare(&tombstone, &txn->slot_version) <= 0)
		return false;

	CommandCounterIncrement();
	if (stored == RP_STORED)
		rp_row_delete(open, open->store);
	else
		rp_displaced_drop(txn, open, key);
	rp_displaced_touch(open->map->relid);
	here.tombstone = rp_version_of(txn->node, &tombstone);
	decision = p2p_resolve(op, &txn->version, txn->deps, &here);
	record.conflict = decision.conflict;
	record.open = open;
	record.key = key;
	record.remote_row = open->incoming;
	record.local = tombstone;
	if (decision.conflict != P2P_NO_CONFLICT)
		rp_conflict_record(txn, &record);
	CommandCounterIncrement();
	return true;
}

/*
 * After an insert, check for a local delete that has become known meanwhile. Its version is less
 * than ours, otherwise insert_is_overruled() would have removed our row, but it may still be a
 * conflict.
 */
static void
tombstone_reconsider(RpApplyTransaction *txn, P2pOp op, RpKeyHash hash, RpConflictRecord *record)
{
	P2pKeyState here = {0};

	if (!rp_keyindex_tombstone(record->open->map->relid, hash, &record->local))
		return;
	here.tombstone = rp_version_of(txn->node, &record->local);
	record->conflict = p2p_resolve(op, &txn->version, txn->deps, &here).conflict;
}

void
rp_insert_reconsider(RpApplyTransaction *txn, RpOpenRelation *open, P2pOp op, TupleTableSlot *key)
{
	RpConflictRecord record = {0};

	if (insert_is_overruled(txn, open, op, key, RP_STORED))
		return;
	record.open = open;
	record.key = key;
	record.remote_row = open->incoming;
	record.applied_row = open->store;
	record.incoming_wins = true;
	tombstone_reconsider(txn, op, rp_key_hash(open->map, key), &record);
	if (record.conflict != P2P_NO_CONFLICT)
		rp_conflict_record(txn, &record);
}

void
rp_insert_again(RpApplyTransaction *txn, RpOpenRelation *open)
{
	rp_key_change(txn, open, P2P_OP_INSERT, open->incoming, NULL, NULL);
}
