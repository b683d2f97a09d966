/*
 * change.c
 *	  Applies one change of a transaction: converts its values, and passes it on to the key that it
 *	  concerns (key.c), or to keyless.c. An update that changed the key concerns two keys. If the
 *	  table has other partitions now, the two keys can be in two tables (partition.c).
 *
 * For example, node A sends an UPDATE of items (id, name, price) with the new row (7, 'pen', 12).
 * The values are converted into the tuple slot open->incoming, in the order of the local columns.
 * The change has no old row, so the key is the same, and key.c updates the row with id = 7. If A
 * had also changed the id from 7 to 8, the change would have the old key. It would then be applied
 * as a delete of key 7 and a write of key 8.
 *
 * A row of one of our own tables is a control message, and takes another way (control.c).
 *
 * Triggers fire after each change (rows/triggers.h). Only unique, exclusion and NOT NULL
 * constraints are checked here; the origin has checked the others. Code of the table's owner (index
 * expressions, generated columns, domains, conflict functions) runs as that owner. Everything
 * between the conversion of the values and the last index entry may run such code, so
 * rp_apply_change() becomes the owner once for all of it (rights/owner.h). The code that opens the
 * table (rows/) switches to the owner itself.
 *
 * Called by commit.c and commit_group.c for each change, and by parallel.c.
 */
#include "postgres.h"

#include "access/heapam.h"
#include "access/xact.h"
#include "commands/tablecmds.h"
#include "executor/executor.h"
#include "storage/lmgr.h"
#include "utils/rel.h"

#include "apply/write/change.h"
#include "apply/write/column_values.h"
#include "apply/write/control.h"
#include "apply/write/former_key.h"
#include "apply/write/key.h"
#include "apply/write/keyless.h"
#include "apply/write/lost_rows.h"
#include "apply/write/partition.h"
#include "apply/write/run.h"
#include "conflict/tracked.h"
#include "conflict/unverified.h"
#include "query/published.h"
#include "rights/owner.h"
#include "rows/key_hash.h"
#include "rows/keys.h"
#include "rows/row.h"
#include "rows/row_decode.h"
#include "rows/triggers.h"
#include "schema/late_rows/translate.h"
#include "tables/excluded.h"
#include "versions/new_keys.h"
#include "versions/references.h"
#include "versions/step.h"

static void control_apply(RpApplyTransaction *txn, RpRelationMap *map, P2pTag tag,
						  const P2pValue *old_values, const P2pValue *new_values);
static void control_carry_out(RpApplyTransaction *txn, RpOpenRelation *open, RpControlStep step);
static void values_decode(RpOpenRelation *open, const P2pValue *old_values,
						  const P2pValue *new_values);
static const P2pValue *references_prepare(RpApplyTransaction *txn, RpOpenRelation *open,
										  bool is_in_place, const P2pValue *values);
static void slots_clear(RpOpenRelation *open);
static void change_reroute(RpApplyTransaction *txn, RpRelationMap *map,
						   const RpMovedChange *change);
static void key_update(RpApplyTransaction *txn, RpOpenRelation *open);
static void old_key_check(RpOpenRelation *open, bool is_update);
static void row_change(RpApplyTransaction *txn, RpOpenRelation *open, P2pTag tag,
					   const P2pValue *old_values, const P2pValue *new_values);

void
rp_apply_change(RpApplyTransaction *txn, RpRelationMap *map, P2pTag tag, const P2pValue *old_values,
				const P2pValue *new_values)
{
	RpOpenRelation *open;
	MemoryContext old;
	RpMovedChange moved;
	RpOwner before;

	if (map->control != RP_CONTROL_NONE)
	{
		control_apply(txn, map, tag, old_values, new_values);
		return;
	}
	open = rp_apply_relation_of(txn, map);
	old = MemoryContextSwitchTo(txn->change_context);
	if (tag != P2P_TAG_INSERT || !map->has_key)
		(void) rp_run_flush(txn); /* the change may concern a row of the run */

	rp_owner_begin(map->role, &before);
	moved = (RpMovedChange) {tag, NULL, new_values}; /* resolved values would not outlive a half */
	new_values = references_prepare(txn, open, tag == P2P_TAG_UPDATE && !old_values, new_values);
	values_decode(open, old_values, new_values);
	if (map->has_key && old_values && !map->key_was_sent)
	{
		/* the table got its key later, and other nodes have applied the change without it */
		rp_unverified_add(map->relid);
		if (!rp_key_is_complete(map, open->old)) /* in that case no local row matches the old row */
			old_values = NULL;
	}
	if ((map->has_key || map->by_former_key) && old_values)
		old_key_check(open, new_values != NULL);
	moved.old_values = old_values;
	/* VALUES have a key, but perhaps not the columns by which the table is partitioned */
	if (tag != P2P_TAG_VALUES && rp_partitions_differ(txn, open, &moved))
	{
		rp_owner_end(&before);
		ResetPerTupleExprContext(open->estate);
		MemoryContextSwitchTo(old);
		change_reroute(txn, map, &moved);
		return;
	}
	/* the apply worker needs the key to certify the change (parallel.c) */
	if (!rp_apply_may(txn)->has_worker_state && map->has_key)
		txn->key_hash = rp_key_hash(map, new_values ? open->incoming : open->old);
	if (map->has_dropped && (tag == P2P_TAG_INSERT || tag == P2P_TAG_UPDATE))
		rp_lost_row_if_narrowed(txn, open, tag, old_values, moved.new_values);
	row_change(txn, open, tag, old_values, new_values);
	rp_owner_end(&before);
	if (open->has_triggers || open->is_repacked)
		rp_triggers_continue();
	txn->changes++;
	slots_clear(open);
	MemoryContextSwitchTo(old);
	MemoryContextReset(txn->change_context);
}

bool
rp_apply_certify_tracked(RpApplyTransaction *txn, RpRelationMap *map, P2pTag tag,
						 const P2pValue *old_values, const P2pValue *new_values)
{
	RpOpenRelation *open = rp_apply_relation_of(txn, map);
	P2pOp op = tag == P2P_TAG_INSERT ? P2P_OP_INSERT : new_values ? P2P_OP_UPDATE : P2P_OP_DELETE;
	MemoryContext old = MemoryContextSwitchTo(txn->change_context);
	RpOwner before;
	bool is_right;

	rp_owner_begin(map->role, &before);
	if (old_values)
		rp_values_to_slot(map, old_values, open->old, NULL, NULL);
	open->old_values = old_values;
	new_values = rp_references_resolve(txn->node, txn->slot_version.slot, map, new_values);
	if (new_values)
		rp_values_to_slot(map, new_values, open->incoming, open->given, open->unavailable);
	txn->step = op == P2P_OP_DELETE ? rp_step_removing(txn->item) : rp_step_storing(txn->item);
	is_right = map->has_key && rp_tracked_certify(txn, open, op);
	rp_owner_end(&before);
	slots_clear(open);
	MemoryContextSwitchTo(old);
	MemoryContextReset(txn->change_context);
	return is_right;
}

void
rp_apply_load_row(RpApplyTransaction *txn, RpRelationMap *map, const P2pValue *values)
{
	RpOpenRelation *open = rp_apply_relation_of(txn, map);
	bool has_triggers = open->has_triggers;

	rp_control_table_refuse(map);
	open->has_triggers = false; /* none has fired on the origin either */
	rp_apply_change(txn, map, P2P_TAG_INSERT, NULL, values);
	open->has_triggers = has_triggers;
}

/* Apply a row of one of our own tables, by the rules for its kind (control.c). */
static void
control_apply(RpApplyTransaction *txn, RpRelationMap *map, P2pTag tag, const P2pValue *old_values,
			  const P2pValue *new_values)
{
	const RpControlRules *rules = rp_control_rules(map->control);
	RpOpenRelation *open = rp_apply_relation_of(txn, map);
	MemoryContext old = MemoryContextSwitchTo(txn->change_context);
	RpOwner before;

	if (rules->needs_own_commit)
		rp_apply_require_alone(txn);
	if (tag != P2P_TAG_INSERT || !map->has_key)
		(void) rp_run_flush(txn);

	rp_owner_begin(map->role, &before);
	values_decode(open, old_values, new_values);
	if (tag != P2P_TAG_INSERT)
		rp_control_table_refuse(map);
	if (rules->check != NULL)
		rules->check(txn, open->incoming);
	if (rules->is_stored)
		row_change(txn, open, tag, NULL, new_values);
	rp_owner_end(&before);
	if (open->has_triggers || open->is_repacked)
		rp_triggers_continue();

	if (rules->receive != NULL)
		rules->receive(txn, open->incoming);
	txn->changes++;
	if (rules->carry_out != NULL)
		control_carry_out(txn, open, rules->carry_out);
	else
		slots_clear(open);
	MemoryContextSwitchTo(old);
	MemoryContextReset(txn->change_context);
}

/* Close all tables, because `step` may alter one. Then run it with a copy of the incoming row. */
static void
control_carry_out(RpApplyTransaction *txn, RpOpenRelation *open, RpControlStep step)
{
	TupleTableSlot *row = MakeSingleTupleTableSlot(CreateTupleDescCopy(RelationGetDescr(open->rel)),
												   &TTSOpsHeapTuple);

	ExecCopySlot(row, open->incoming);
	slots_clear(open);
	rp_apply_close_relations(txn);
	rp_relation_maps_hold(false);
	step(txn, row);
	CommandCounterIncrement(); /* the maps of the altered tables become stale */
	rp_relation_maps_hold(true);
}

/* Convert the rows that the origin has sent into open->old and open->incoming. */
static void
values_decode(RpOpenRelation *open, const P2pValue *old_values, const P2pValue *new_values)
{
	RpRelationMap *map = open->map;

	/* a complete old row also needs the values of columns added later */
	if (old_values)
		rp_values_to_slot(map, old_values, open->old, map->key_was_sent ? NULL : open->given, NULL);
	if (new_values)
		rp_values_to_slot(map, new_values, open->incoming, open->given, open->unavailable);
}

/*
 * Return the new row of a change with the values to which it refers. An update in place may not
 * need them, so key.c decides there. That relies on the version of the local row. But a row that is
 * being copied can have changes that its version does not show.
 */
static const P2pValue *
references_prepare(RpApplyTransaction *txn, RpOpenRelation *open, bool is_in_place,
				   const P2pValue *values)
{
	const RpRelationMap *map = open->map;

	open->references = NULL;
	if (!rp_references_exist(map, values))
		return values;
	if (is_in_place && map->has_key && map->key_was_sent && !map->by_former_key && !map->converts &&
		txn->node->status == RP_NODE_ACTIVE && rp_table_aside(map->relid) == RP_NOT_ASIDE)
		return open->references = values;
	if (!rp_apply_may(txn)->has_worker_state)
		rp_apply_require_alone(txn);
	return rp_references_resolve(txn->node, txn->slot_version.slot, map, values);
}

static void
slots_clear(RpOpenRelation *open)
{
	ExecClearTuple(open->local);
	ExecClearTuple(open->found);
	ExecClearTuple(open->incoming);
	ExecClearTuple(open->old);
	open->old_values = open->references = NULL;
	ExecClearTuple(open->store);
	ResetPerTupleExprContext(open->estate);
}

/* Apply a change to the partitions to which its rows belong now. */
static void
change_reroute(RpApplyTransaction *txn, RpRelationMap *map, const RpMovedChange *change)
{
	const P2pValue *old_values = change->old_values;
	const P2pValue *new_values = change->new_values;
	/* an update whose rows are in two partitions becomes a delete and an insert */
	bool divides = old_values && new_values && change->old != change->new;
	RpRelationMap *from = NULL;
	RpRelationMap *to = NULL;

	rp_apply_require_alone(txn); /* this may wait for locks */
	if (old_values && (divides || !new_values))
		from = rp_translate_map_to(map, change->old, &txn->slot_version, txn->deps);
	if (new_values)
		to = rp_translate_map_to(map, change->new, &txn->slot_version, txn->deps);
	for (uint32 i = 0; divides && i < map->remote.ncolumns; i++)
	{
		if (new_values[i].kind == P2P_VALUE_UNCHANGED)
			ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
					errmsg("an update of table \"%s.%s\" moves a row to another partition, but "
						   "lacks a value of column \"%s\"",
						   map->remote.schema, map->remote.name, map->remote.columns[i].name),
					errdetail("The row was written before its node had these partitions."),
					errhint("Call replp2p.skip_failed() for the change, and write the row again."));
	}
	/* the origin moves only the rows that exist, so it may keep a row with this key */
	if (from != NULL && from->relid != map->relid)
		rp_unverified_add(from->relid);
	if (from != NULL)
		rp_apply_change(txn, from, P2P_TAG_DELETE, old_values, NULL);
	txn->second_half = divides;
	if (to != NULL)
		rp_apply_change(txn, to, divides ? P2P_TAG_INSERT : change->tag,
						divides ? NULL : old_values, new_values);
	txn->second_half = false;
}

/* Write the row, whose values are in the slots. */
static void
row_change(RpApplyTransaction *txn, RpOpenRelation *open, P2pTag tag, const P2pValue *old_values,
		   const P2pValue *new_values)
{
	RpRelationMap *map = open->map;

	if (old_values == NULL && new_values == NULL)
		return; /* a delete whose old row lacks the key */
	open->old_values = old_values;
	/* the value of a new column in an existing row */
	if (tag == P2P_TAG_VALUES)
		rp_column_value_apply(txn, open, new_values);
	/* the table's key was replaced or dropped after the origin made the change */
	else if (map->by_former_key || (map->key_was_sent && !map->has_key))
		rp_former_key_change(txn, open, tag, old_values != NULL);
	else if (!map->has_key)
		rp_keyless_change(txn, open, old_values != NULL, new_values != NULL);
	else if (tag == P2P_TAG_INSERT)
	{
		/* consecutive inserts are buffered, and stored together */
		if (!rp_run_take(txn, open))
		{
			/* a flush overwrites our slots */
			if (rp_run_flush(txn))
				rp_values_to_slot(map, new_values, open->incoming, open->given, open->unavailable);
			rp_key_change(txn, open, P2P_OP_INSERT, open->incoming, NULL, NULL);
		}
	}
	else if (tag == P2P_TAG_DELETE)
		rp_key_change(txn, open, P2P_OP_DELETE, open->old, NULL, NULL);
	else if (old_values && !rp_key_equals(map, open->old, open->incoming))
		key_update(txn, open);
	else
		rp_key_change(txn, open, P2P_OP_UPDATE, open->incoming, NULL, NULL);
}

/*
 * Apply an update that changed the key, as a delete and an insert with the same version. Unchanged
 * TOAST values that were not sent are taken from the deleted row.
 */
static void
key_update(RpApplyTransaction *txn, RpOpenRelation *open)
{
	TupleTableSlot *base = MakeSingleTupleTableSlot(RelationGetDescr(open->rel), &TTSOpsHeapTuple);
	bool has_base = false;

	rp_key_change(txn, open, P2P_OP_DELETE, open->old, &has_base, base);
	if (has_base)
	{
		slot_getallattrs(base);
		for (int a = 0; a < open->map->natts; a++)
		{
			if (!open->unavailable[a])
				continue;
			open->incoming->tts_values[a] = base->tts_values[a];
			open->incoming->tts_isnull[a] = base->tts_isnull[a];
			open->unavailable[a] = false;
		}
	}
	txn->second_half = true;
	rp_key_change(txn, open, P2P_OP_UPDATE, open->incoming, NULL, NULL);
	txn->second_half = false;
	if (has_base && open->has_triggers)
		rp_triggers_join_halves(&base->tts_tid);
	ExecDropSingleTupleTableSlot(base);
}

void
rp_apply_close_relations(RpApplyTransaction *txn)
{
	ListCell *cell;

	(void) rp_run_flush(txn);
	rp_new_keys_check(txn);
	rp_keyless_end();
	rp_triggers_fire(); /* a TRUNCATE or a schema change may follow */
	foreach(cell, txn->opened)
		rp_relation_give_back(lfirst(cell));
	txn->opened = NIL;
}

/* Return the table of map, opened on its first use in the transaction. */
RpOpenRelation *
rp_apply_relation_of(RpApplyTransaction *txn, RpRelationMap *map)
{
	ListCell *cell;
	RpOpenRelation *open;
	MemoryContext old;

	foreach(cell, txn->opened)
	{
		open = lfirst(cell);
		if (open->map != map)
			continue;
		open->never_wait = !rp_apply_may(txn)->waits_for_rows;
		return open;
	}
	old = MemoryContextSwitchTo(TopTransactionContext);
	open = rp_relation_take(map);
	txn->opened = lappend(txn->opened, open);
	MemoryContextSwitchTo(old);
	open->never_wait = !rp_apply_may(txn)->waits_for_rows;
	return open;
}

/*
 * ERROR unless the old row has its whole key and, in an update, the new one, too: comparing a NULL
 * would read invalid memory. A key column that the update left unchanged may be in the old row
 * only.
 */
static void
old_key_check(RpOpenRelation *open, bool is_update)
{
	const RpRelationMap *map =
		open->map->by_former_key ? rp_former_key(open->map->relid) : open->map;
	const TupleTableSlot *old = open->old;
	TupleTableSlot *new = open->incoming;

	for (int k = 0; k < map->nkeys; k++)
	{
		int a = map->key_attnos[k];

		if (is_update && open->unavailable[a])
		{
			new->tts_values[a] = old->tts_values[a];
			new->tts_isnull[a] = old->tts_isnull[a];
			open->unavailable[a] = false;
		}
		if (old->tts_isnull[a] || (is_update && new->tts_isnull[a]))
			ereport(ERROR, errcode(RP_REFUSED_CHANGE),
					errmsg("a change of table \"%s.%s\" has no value for a column of the key",
						   open->map->remote.schema, open->map->remote.name),
					errhint("No node captures such a change. The node that sent it may be "
							"hostile."));
	}
}
