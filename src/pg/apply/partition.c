/*
 * partition.c
 *	  Finds the partition to which a row belongs now.
 *
 * A row is sent under the name of its partition. Meanwhile, a schema change can have added a
 * partition which takes values away from the default one, or given a partition other bounds. If the
 * row were stored in its original partition, queries that search for it by its value would not find
 * it: the server reads only the partition that can have this value. So the row goes to that
 * partition, as it does on its origin when the schema change arrives there
 * (schema/late_rows/partitions.c).
 *
 * That does not hold for a table that was attached meanwhile. Its writers may have no right on the
 * other partitions, and its keys name other rows there. Such a row fails (rows/row.c). For the same
 * reason, no row moves into a table where it could replace an older row: one that was attached with
 * rows, or an old partition with a unique key that the other partitions lack.
 *
 * A new partition can have such a key: pg_partman gives it that of a template table. The key then
 * need not contain the columns of the bound, so an update or a delete does not say where its row
 * is. We look for the key in the partitions that the change's origin did not have yet. If the
 * origin had seen the row that we find there, that row has moved.
 *
 * Called by change.c.
 */
#include "postgres.h"

#include "access/table.h"
#include "access/tupconvert.h"
#include "catalog/partition.h"
#include "executor/execPartition.h"
#include "executor/executor.h"
#include "storage/lmgr.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"

#include "apply/partition.h"
#include "conflict/unverified.h"
#include "node/slot_version.h"
#include "query/partition_bound.h"
#include "rights/owner.h"
#include "rights/table_role.h"
#include "rows/keys.h"
#include "rows/row.h"
#include "rows/row_decode.h"
#include "schema/late_rows/table_changes.h"
#include "schema/late_rows/translate.h"
#include "server/compat_executor.h"
#include "tables/placement_label.h"
#include "versions/row_version.h"

/* What a partition has for the key of a change. */
typedef enum KeyState
{
	KEY_ABSENT,
	KEY_SEEN, /* a row that the change's origin had seen */
	KEY_CONCURRENT
} KeyState;

/*
 * Return whether a row is known to be outside of its partition. It lacks the generated columns, and
 * those in `missing`, which can be NULL.
 */
static bool
is_outside(RpOpenRelation *open, TupleTableSlot *row, const bool *missing)
{
	Bitmapset *columns;
	int column = -1;

	if (ExecPartitionCheck(open->result, row, open->estate, false))
		return false;
	columns = rp_bound_columns(open->rel);
	while ((column = bms_next_member(columns, column)) >= 0)
	{
		int attno = column + FirstLowInvalidHeapAttributeNumber - 1;

		if ((missing != NULL && missing[attno]) ||
			TupleDescAttr(open->map->desc, attno)->attgenerated)
			return false;
	}
	return true;
}

/* Let the server choose the partition for a row. ERROR if there is none. */
static Oid
partition_find(RpOpenRelation *open, TupleTableSlot *row)
{
	Oid top = llast_oid(get_partition_ancestors(open->map->relid));
	EState *estate = CreateExecutorState();
	ModifyTableState *state = makeNode(ModifyTableState);
	ResultRelInfo *result;
	PartitionTupleRouting *routing;
	TupleConversionMap *conversion;
	Relation rel;
	RpOwner before;
	Oid found;

	if (!ConditionalLockRelationOid(top, RowExclusiveLock))
		rp_relation_fail_busy(open->map);
	rel = table_open(top, NoLock);
	/* the keys and indexes of other partitions can belong to other roles */
	rp_owner_begin(rp_tree_role(top, true), &before);
	result = rp_result_relation_make(estate, rel);
	state->ps.state = estate;
	state->operation = CMD_INSERT;
	state->resultRelInfo = result;
	routing = ExecSetupPartitionTupleRouting(estate, rel);
	conversion = convert_tuples_by_name(open->map->desc, RelationGetDescr(rel));
	if (conversion != NULL)
		row = execute_attr_map_slot(conversion->attrMap, row,
									ExecInitExtraTupleSlot(estate, RelationGetDescr(rel),
														   &TTSOpsVirtual));
	found =
		RelationGetRelid(ExecFindPartition(state, result, routing, row, estate)->ri_RelationDesc);
	ExecResetTupleTable(estate->es_tupleTable, false);
	ExecCleanupTupleRouting(state, routing);
	rp_owner_end(&before);
	table_close(rel, NoLock);
	FreeExecutorState(estate);
	return found;
}

/* Return the partition to which a row moves. ERROR if it may not go there. */
static Oid
target_find(const RpApplyTransaction *txn, RpOpenRelation *open, TupleTableSlot *row)
{
	Oid target = partition_find(open, row);

	if ((rp_partition_has_own_key(target, open->map->relid) &&
		 !rp_translate_has_missed(target, RP_TABLE_ATTACHED, &txn->slot_version, txn->deps)) ||
		rp_translate_has_missed(target, RP_ROWS_ATTACHED, &txn->slot_version, txn->deps))
		ereport(ERROR, errcode(ERRCODE_CHECK_VIOLATION),
				errmsg("cannot move a row of table \"%s\" to partition \"%s\"",
					   RelationGetRelationName(open->rel), get_rel_name(target)),
				errdetail("That partition was attached with rows, or is older and has a unique key "
						  "of its own. So the change could replace its rows."),
				errhint(
					"Call replp2p.skip_failed(). Then compare the partition by replp2p.verify()."));
	if (rp_table_is_placed(open->map->relid)) /* nodes without a replica have ignored the change */
		rp_unverified_add(target);
	return target;
}

static Oid
root_of(Oid partition)
{
	return llast_oid(get_partition_ancestors(partition));
}

/* Return the partitions beside `here` that have a key of their own, and are new to the change. */
static List *
new_partitions(const RpApplyTransaction *txn, Oid here)
{
	List *found = NIL;
	ListCell *cell;

	foreach(cell, rp_translate_missed_tables(RP_TABLE_ATTACHED, &txn->slot_version, txn->deps))
	{
		Oid table = lfirst_oid(cell);

		if (get_rel_relispartition(table) && root_of(table) == root_of(here) &&
			!rp_translate_has_missed(table, RP_ROWS_ATTACHED, &txn->slot_version, txn->deps) &&
			rp_partition_has_own_key(table, here))
			found = lappend_oid(found, table);
	}
	return found;
}

/* Look up a key in a partition. The values are those of a change of the table `sent`. */
static KeyState
key_find(RpApplyTransaction *txn, RpRelationMap *sent, Oid partition, const P2pValue *values)
{
	RpRelationMap *map = partition == sent->relid
							 ? sent
							 : rp_translate_map_to(sent, partition, &txn->slot_version, txn->deps);
	KeyState state = KEY_ABSENT;
	RpOpenRelation *open;
	RpOwner before;

	if (map == NULL || !map->has_key)
		return KEY_ABSENT;
	open = rp_relation_open(map);
	rp_owner_begin(map->role, &before);
	rp_values_to_slot(map, values, open->image, NULL, NULL);
	if (rp_key_is_complete(map, open->image) && rp_row_find(open, open->image, open->local))
	{
		RpSlotVersion row = rp_row_version(txn, open, open->local);
		P2pDot dot = rp_version_of(txn->node, &row).dot;
		bool is_seen = row.seq == 0 || row.slot == txn->slot_version.slot ||
					   p2p_vector_covers_dot(txn->deps, &dot);

		state = is_seen ? KEY_SEEN : KEY_CONCURRENT;
	}
	rp_owner_end(&before);
	rp_relation_close(open);
	return state;
}

/* Return the partition that has the row of a key now, or InvalidOid. */
static Oid
key_partition_find(RpApplyTransaction *txn, RpRelationMap *map, const List *added,
				   const P2pValue *key)
{
	const ListCell *cell;

	if (key_find(txn, map, map->relid, key) != KEY_ABSENT)
		return map->relid;
	foreach(cell, added)
	{
		if (key_find(txn, map, lfirst_oid(cell), key) == KEY_SEEN)
			return lfirst_oid(cell);
	}
	return InvalidOid;
}

/* Return the values of a row without those that are not in its key, as a delete has them. */
static const P2pValue *
key_of(const RpRelationMap *map, const P2pValue *values)
{
	P2pValue *key = palloc0_array(P2pValue, map->remote.ncolumns);

	for (uint32 i = 0; i < map->remote.ncolumns; i++)
	{
		if ((map->remote.columns[i].flags & P2P_COLUMN_KEY) != 0)
			key[i] = values[i];
		else
			key[i].kind = P2P_VALUE_ABSENT;
	}
	return key;
}

/*
 * Find the old row of a change by its key. The origin moves its rows without their versions
 * (schema/late_rows/partitions.c), so the nodes may decide a conflict about a moved row
 * differently.
 */
static void
keys_follow(RpApplyTransaction *txn, RpRelationMap *map, const List *added, RpMovedChange *change)
{
	const P2pValue *key = change->old_values;
	Oid key_partition;

	rp_apply_require_alone(txn); /* this may wait for locks */
	if (list_member_oid(added, change->new) &&
		key_find(txn, map, change->new, key_of(map, change->new_values)) == KEY_CONCURRENT)
		rp_unverified_add(change->new);
	if (!map->key_was_sent || (key != NULL && change->old != map->relid))
		return;
	if (key == NULL)
		key = key_of(map, change->new_values);
	key_partition = key_partition_find(txn, map, added, key);
	if (!OidIsValid(key_partition) || (change->old_values == NULL && key_partition == change->new))
		return;
	if (change->tag == P2P_TAG_INSERT ||
		(key_partition != change->new && key_find(txn, map, key_partition, key) == KEY_CONCURRENT))
		rp_unverified_add(key_partition);
	if (change->tag == P2P_TAG_INSERT)
		return;
	change->old = key_partition;
	change->old_values = key;
}

bool
rp_partitions_differ(RpApplyTransaction *txn, RpOpenRelation *open, RpMovedChange *change)
{
	Oid here = open->map->relid;
	bool old_moves;
	bool new_moves;
	List *added;

	if (!open->rel->rd_rel->relispartition)
		return false;
	old_moves = change->old_values != NULL &&
				is_outside(open, open->old, open->map->key_was_sent ? open->old->tts_isnull : NULL);
	new_moves = change->new_values != NULL && is_outside(open, open->incoming, open->unavailable);
	added = change->tag != P2P_TAG_INSERT || new_moves ? new_partitions(txn, here) : NIL;
	if ((!old_moves && !new_moves && added == NIL) ||
		rp_translate_has_missed(here, RP_TABLE_ATTACHED, &txn->slot_version, txn->deps))
		return false;
	change->old = old_moves ? target_find(txn, open, open->old) : here;
	change->new = new_moves ? target_find(txn, open, open->incoming) : here;
	if (added != NIL)
		keys_follow(txn, open->map, added, change);
	return change->old != here || change->new != here;
}
