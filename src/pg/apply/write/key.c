/*
 * key.c
 *	  Applies one operation to the row of a key: finds the row, compares versions, and writes the
 *	  result.
 *
 * For example, node A has set the price of item 7 to 12, with the stamp 10:00:05. The local row
 * with id = 7 can be in these states:
 *
 *	                                          last_writer_wins        by_statement
 *	  written by what A had seen              the price becomes 12    likewise
 *	  updated at 10:00:03, unknown to A       A's row wins            both updates are merged
 *	  updated at 10:00:08                     the local row stays     both updates are merged
 *	  deleted at 10:00:03, unknown to A       A's row is inserted     the row stays deleted
 *	  deleted at 10:00:08                     the row stays deleted   likewise
 *
 * The change says which of the two handlers it follows (core/p2p_statements.h).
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
 *	  4  p2p_resolve() decides, or conflict/by_statement.c if one comparison is not enough. The row
 *	     is inserted, overwritten, deleted or kept.
 *	  5  After an insert, our row is in the unique index, so no client can have a live row of that
 *	     key. Any earlier one has been deleted. Only now do we check whether capture still has to
 *	     decode a local delete (wal/local_deletes.h), and wait for it if so. If the key's tombstone
 *	     is greater than our version, the transaction is retried. If we checked only before, a
 *	     client could insert and delete the key in between, unnoticed. An insert without a conflict
 *	     leaves this step to the end of its commit (versions/new_keys.c).
 *
 * Most changes meet no concurrent write: an update finds a row whose version its origin had seen,
 * and an insert finds no row. For these, change_optimistic() replaces step 2 by one index lookup
 * that neither locks nor waits: an optimistic lookup. An update or delete is then carried out only
 * if the row is still the one that was judged. An insert needs no lookup at all, because the unique
 * index itself reports an existing row, and no row is hidden from it. If it does, the transaction
 * is retried: a subscriber of this node would get a row that was removed again. If anything else is
 * unusual, the attempt leaves nothing behind, and the change goes through all the steps.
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
 * Called by change.c and former_key.c.
 */
#include "postgres.h"

#include "access/xact.h"
#include "miscadmin.h"
#include "utils/datum.h"

#include "apply/write/key.h"
#include "conflict/by_statement.h"
#include "conflict/displaced_due.h"
#include "conflict/displaced_notes.h"
#include "conflict/history.h"
#include "conflict/stand_ins.h"
#include "conflict/tracked.h"
#include "conflict/unique.h"
#include "conflict/unverified.h"
#include "rows/key_hash.h"
#include "rows/key_notes.h"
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

/* What this node has for a key. */
typedef struct Here
{
	RpMetRow met; /* its row is NULL if there is none */
	bool in_table;
	RpRowWriter writer;
} Here;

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
static bool insert_optimistic(RpApplyTransaction *txn, RpOpenRelation *open);
static bool update_optimistic(RpApplyTransaction *txn, RpOpenRelation *open);
static bool change_once(RpApplyTransaction *txn, RpOpenRelation *open, P2pOp op,
						TupleTableSlot *key);
static void insert_reconsider(RpApplyTransaction *txn, P2pOp op, RpKeyHash hash,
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
	bool is_done;
	int rounds = 0;

	txn->step = op == P2P_OP_DELETE ? rp_step_removing(txn->item) : rp_step_storing(txn->item);
	open->sent_by = txn;
	is_done = is_plain && base == NULL && change_optimistic(txn, open, op, key);
	open->sent_by = NULL;
	if (is_done)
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
	open->has_mixed_row = false;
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
	/* the origin may have a row with this key, and go on to reference it */
	if (op == P2P_OP_DELETE || txn->conflicts != conflicts)
		rp_key_notes_shrink(open->rel);
	/* a merged row stays only if the constraints of this moment allow it */
	if (open->has_mixed_row &&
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
	RpRowWriter written = {0};
	RpSlotVersion row = {0};
	RpSlotVersion tombstone = {0};
	P2pKeyState here = {0};
	P2pDecision decision;
	RpKeyHash hash;
	RpLookup lookup;

	/* the last attempt has failed, so take all the steps */
	if (!txn->writes_first && (!rp_apply_may(txn)->takes_shortcuts || op == P2P_OP_INSERT ||
							   list_length(open->arbiters) > 1))
		return false;
	if (op == P2P_OP_INSERT && open->plain && open->key_alone)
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
		written = rp_row_writer(txn, open, open->local);
		if (written.may_be_merged && !rp_writer_stands_for_row(txn, &written))
			return false;
		row = version_here(txn, open, open->local, written.version);
		here.row = rp_version_of(txn->node, &row);
	}
	hash = rp_key_hash(open->map, key);
	if (rp_keyindex_tombstone(relid, hash, &tombstone))
		here.tombstone = rp_version_of(txn->node, &tombstone);
	decision = p2p_resolve(op, &txn->version, txn->deps, &here);
	/* only change_once() records conflicts */
	if (decision.conflict != P2P_NO_CONFLICT ||
		former_conflict(txn, op, &written.version, &row) != P2P_NO_CONFLICT ||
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
			if (rp_apply_deletes_are_new(txn, relid))
				rp_new_key_note(txn, relid, hash);
			break;
		case P2P_UPDATE_ROW:
			if (!update_optimistic(txn, open))
				return false;
			break;
		case P2P_DELETE_ROW:
			rp_displaced_touch_hash(relid, hash);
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

/* Insert the incoming row. Return false, with nothing written, if its key has a row after all. */
static bool
insert_optimistic(RpApplyTransaction *txn, RpOpenRelation *open)
{
	rp_row_build(open, NULL);
	if (open->plain && open->key_alone)
	{
		if (!rp_row_insert_new(open))
			rp_apply_undo_write(txn);
		rp_displaced_row_stored(open, open->store);
		return true;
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
	updated = rp_row_update(open, false);
	if (updated == RP_UPDATED_CLASHING)
		rp_apply_undo_write(txn);
	if (updated == RP_UPDATED)
		rp_displaced_row_stored(open, open->store);
	return updated != RP_UPDATE_AGAIN;
}

/* Return whether an operation is an update that follows the rule of by_statement. */
static bool
has_shape(const RpApplyTransaction *txn, const RpOpenRelation *open, P2pOp op)
{
	return op == P2P_OP_UPDATE && open->map->by_statement && !txn->second_half &&
		   !open->map->by_former_key;
}

/* Find and lock the row of a key. A displaced row counts as existing, like a row in the table. */
static void
here_find(RpApplyTransaction *txn, RpOpenRelation *open, TupleTableSlot *key, Here *here)
{
	RpRecallKey *found = &here->met.key;

	*here = (Here) {.met.key = {open->map->relid, rp_key_hash(open->map, key)}};
	here->in_table = rp_row_find(open, key, open->local);
	if (here->in_table &&
		rp_stand_in_original(txn, open, open->local, &here->writer.version, open->image))
	{
		here->met.row = open->image;
		here->writer.may_be_merged = true;
	}
	else if (here->in_table)
	{
		here->met.row = open->local;
		here->writer = rp_row_writer(txn, open, open->local);
		here->met.is_as_written = !here->writer.may_be_merged;
	}
	else if (rp_displaced_may_be_in_table(found->relid))
	{
		/* a local delete or TRUNCATE does not touch a displaced row */
		(void) rp_apply_deletes_catch_up(txn, found->relid);
		rp_displaced_notes_apply_to(found->relid, found->hash);
		here->writer.may_be_merged = true;
		if (rp_displaced_find(open, key, &here->writer.version, open->image))
			here->met.row = open->image;
	}
	if (here->met.row != NULL)
		found->row = version_here(txn, open, here->met.row, here->writer.version);
}

/* Compare an operation with the row or the tombstone of its key, and begin a record of that. */
static P2pDecision
versions_compare(RpApplyTransaction *txn, P2pOp op, const Here *here, RpConflictRecord *record)
{
	const RpRecallKey *key = &here->met.key;
	RpOpenRelation *open = record->open;
	P2pKeyState state = {here->met.row != NULL, rp_version_of(txn->node, &key->row)};
	RpSlotVersion tombstone = {0};
	P2pDecision decision;

	/* a client may have deleted the row, and that is a conflict */
	if (!state.row_exists)
		(void) rp_apply_deletes_catch_up(txn, key->relid);
	if (rp_keyindex_tombstone(key->relid, key->hash, &tombstone))
		state.tombstone = rp_version_of(txn->node, &tombstone);
	decision = p2p_resolve(op, &txn->version, txn->deps, &state);
	/* the row may be the greater one only by void updates; former_key.c has checked that */
	if (!decision.incoming_wins && state.row_exists && !has_shape(txn, open, op) &&
		rp_slot_version_compare(&tombstone, &txn->slot_version) < 0 &&
		(open->map->by_former_key || !rp_recall_overrules(txn, key)))
		decision = p2p_resolve_against_void(op);
	else if (!state.row_exists && has_shape(txn, open, op) && decision.conflict != P2P_NO_CONFLICT)
		decision = (P2pDecision) {.action = P2P_KEEP, .conflict = decision.conflict};
	record->conflict = decision.conflict;
	record->incoming_wins = decision.incoming_wins;
	record->local_row = here->met.row;
	record->local = state.row_exists ? here->writer.version : tombstone;
	return decision;
}

/*
 * Decide an operation. A row that is to be stored is then in open->store, and *version is its
 * version. The record is complete, because the slots still hold the rows as they were found.
 */
static P2pDecision
change_decide(RpApplyTransaction *txn, P2pOp op, const Here *here, RpConflictRecord *record,
			  RpSlotVersion *version)
{
	RpOpenRelation *open = record->open;
	P2pDecision decision = versions_compare(txn, op, here, record);

	*version = open->winner.seq != 0 ? open->winner : txn->slot_version;
	if (has_shape(txn, open, op) && here->met.key.row.seq != 0 &&
		(decision.conflict != P2P_NO_CONFLICT || !rp_writer_stands_for_row(txn, &here->writer)) &&
		rp_by_statement_update(txn, &here->met, record, version))
		decision.action = record->applied_row == open->store ? P2P_UPDATE_ROW : P2P_KEEP;
	else
	{
		/* other nodes may have found both versions */
		if (has_shape(txn, open, op) && decision.conflict == P2P_UPDATE_ORIGIN_DIFFERS)
			rp_unverified_add(open->map->relid);
		if (op != P2P_OP_DELETE && decision.incoming_wins)
			rp_row_build(open, here->met.row);
		if (decision.incoming_wins)
			record->applied_row = op != P2P_OP_DELETE ? open->store : NULL;
		else
			record->applied_row = here->met.row;
	}
	if (record->conflict == P2P_NO_CONFLICT)
		record->conflict = former_conflict(txn, op, &here->writer.version, &here->met.key.row);
	if (record->conflict == P2P_NO_CONFLICT)
		record->conflict = fetched_conflict(txn, open, op, here->in_table ? open->local : NULL);
	return decision;
}

/* A merge writes the row even if the change has lost. Then no trigger fires. */
static RpStored
decided_store(RpApplyTransaction *txn, const Here *here, const RpConflictRecord *record,
			  const RpSlotVersion *version)
{
	RpOpenRelation *open = record->open;
	bool has_triggers = open->has_triggers;
	RpStored stored;

	open->has_triggers &= !here->in_table || record->incoming_wins || record->resolution != NULL;
	stored = rp_unique_store(txn, open, here->in_table ? RP_HERE_LOCKED : RP_HERE_NOTHING, version);
	open->has_triggers = has_triggers;
	return stored;
}

/*
 * Try once to apply an operation. Return false if a client has inserted the key meanwhile; the
 * caller then tries again.
 */
static bool
change_once(RpApplyTransaction *txn, RpOpenRelation *open, P2pOp op, TupleTableSlot *key)
{
	RpConflictRecord record = {.open = open, .key = key};
	RpSlotVersion version;
	P2pDecision decision;
	RpStored stored;
	Here here;

	if (rp_handlers_of(open->map->relid) != NULL)
		return rp_tracked_change(txn, open, op, key);
	here_find(txn, open, key, &here);
	record.remote_row = op != P2P_OP_DELETE ? open->incoming : NULL;
	decision = change_decide(txn, op, &here, &record, &version);
	switch (decision.action)
	{
		case P2P_KEEP:
		case P2P_REMEMBER_DELETE:
			break;
		case P2P_INSERT_ROW:
		case P2P_UPDATE_ROW:
			stored = decided_store(txn, &here, &record, &version);
			if (stored == RP_STORE_AGAIN)
				return false;
			/* step 5: look for local deletes only after the insert */
			if (!here.in_table)
				insert_reconsider(txn, op, here.met.key.hash, &record);
			break;
		case P2P_DELETE_ROW:
			if (here.in_table)
				rp_unique_delete(txn, open);
			else
				rp_displaced_drop(txn, open, key);
			break;
	}
	if (decision.remember)
		rp_keyindex_delete(here.met.key.hash, &txn->slot_version);
	if (record.conflict != P2P_NO_CONFLICT)
		rp_conflict_record(txn, &record);
	CommandCounterIncrement();
	return true;
}

/*
 * Compare a row that was just inserted with the local deletes that have become known meanwhile.
 * If the record has no conflict yet, it gets that with a lesser delete.
 *
 * The row must be in the unique index. If it was displaced instead, a client can still insert and
 * delete the key, but apply finds that in the own log (conflict/displaced_notes.c).
 */
static void
insert_reconsider(RpApplyTransaction *txn, P2pOp op, RpKeyHash hash, RpConflictRecord *record)
{
	RpSlotVersion tombstone;
	P2pKeyState here = {0};

	(void) rp_apply_deletes_catch_up(txn, record->open->map->relid);
	if (!rp_keyindex_tombstone(record->open->map->relid, hash, &tombstone))
		return;
	if (rp_slot_version_compare(&tombstone, &txn->slot_version) > 0)
		rp_apply_undo_write(txn);
	if (record->conflict != P2P_NO_CONFLICT || record->local_row != NULL)
		return;
	here.tombstone = rp_version_of(txn->node, &tombstone);
	record->conflict = p2p_resolve(op, &txn->version, txn->deps, &here).conflict;
	record->local = tombstone;
}
