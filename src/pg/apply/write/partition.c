/*
 * partition.c
 *	  Finds the partition to which a row belongs now.
 *
 * A change names the partition that had the row on its origin. A schema change that the origin had
 * not seen can have added a partition, or changed bounds. For example, table events (id, day) is
 * partitioned by day:
 *
 *	  node A	inserts (7, March 5). It has no partition for March, so it uses events_default.
 *	  node B	creates events_march at the same time, and then gets A's insert.
 *
 * If B stored the row in events_default, a query for March 5 would not find it, because the server
 * reads only events_march. So B stores the row in events_march. A moves its row there when B's
 * command arrives (schema/late_rows/partitions.c).
 *
 * Finding a row by its key. Usually the key contains the columns of the bound, so the key of an
 * update or a delete says which partition has the row. But each partition can have a key of its
 * own, such as (id) alone; pg_partman creates such keys. If A now deletes its row, the change says
 * only "events_default, id = 7". So B looks for id = 7 in events_default, and then in the
 * partitions that A did not have yet. If A had seen the row that B finds in events_march, that row
 * has moved there, and B deletes it. A row that A had not seen is another row with the same id.
 *
 * A move must not overwrite an unrelated row that has the same key. So the change fails if
 *
 *	  - the target partition was attached with rows in it, and the origin had not seen that;
 *	  - the origin knew the target partition, and that partition has a unique key of its own;
 *	  - the row is outside the bound of its table, which the origin did not know as a partition
 *		(rows/row.c raises this error). The role that wrote the row may also have no privileges on
 *		the other partitions.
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

#include "apply/write/partition.h"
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
	KEY_SEEN,      /* a row that the change's origin had seen */
	KEY_CONCURRENT /* a row that the change's origin had not seen */
} KeyState;

/*
 * Return whether a row is known to be outside of its partition. The row lacks the generated
 * columns, and the columns in `missing`, which can be NULL. If the bound uses one of them, the
 * check proves nothing, and the result is false.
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

	/* the first two cases in the list at the head of this file */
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

/*
 * Return the partitions to which a row of `here` can have moved without its key showing that: those
 * that the change's origin did not have, that began empty, and that have a key of their own.
 */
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
		/* seq 0: the row is older than all changes that can still arrive */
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
 * Find the old row of a change by its key, in the partition that the change names or in one of
 * `added`. If the row must be removed from there, set change->old and change->old_values.
 *
 * The origin moves its rows without their versions (schema/late_rows/partitions.c), so the nodes
 * may decide a conflict about a moved row differently. In each such case, the partition is recorded
 * as unverified.
 */
static void
old_row_locate(RpApplyTransaction *txn, RpRelationMap *map, const List *added,
			   RpMovedChange *change)
{
	const P2pValue *key = change->old_values;
	Oid key_partition;

	rp_apply_require_alone(txn); /* this may wait for locks */
	/* the new row meets a concurrent row with its key in a new partition */
	if (list_member_oid(added, change->new) &&
		key_find(txn, map, change->new, key_of(map, change->new_values)) == KEY_CONCURRENT)
		rp_unverified_add(change->new);
	/* there is no key to look for, or the values of the old row have shown its partition */
	if (!map->key_was_sent || (key != NULL && change->old != map->relid))
		return;
	/* an insert, or an update that keeps the key */
	if (key == NULL)
		key = key_of(map, change->new_values);
	key_partition = key_partition_find(txn, map, added, key);
	/* no partition has the key, or the new row replaces the old one in place */
	if (!OidIsValid(key_partition) || (change->old_values == NULL && key_partition == change->new))
		return;
	/* an insert leaves the key in two partitions; another change may remove a concurrent row */
	if (change->tag == P2P_TAG_INSERT ||
		(key_partition != change->new && key_find(txn, map, key_partition, key) == KEY_CONCURRENT))
		rp_unverified_add(key_partition);
	/* an insert has no old row to remove */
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
	/* if the table has a key, the old row can lack the other columns, which are then NULL */
	old_moves = change->old_values != NULL &&
				is_outside(open, open->old, open->map->key_was_sent ? open->old->tts_isnull : NULL);
	new_moves = change->new_values != NULL && is_outside(open, open->incoming, open->unavailable);
	/* an insert that stays in its partition need not look at others */
	added = change->tag != P2P_TAG_INSERT || new_moves ? new_partitions(txn, here) : NIL;
	/* nothing can have moved, or the origin did not know the table as a partition */
	if ((!old_moves && !new_moves && added == NIL) ||
		rp_translate_has_missed(here, RP_TABLE_ATTACHED, &txn->slot_version, txn->deps))
		return false;
	change->old = old_moves ? target_find(txn, open, open->old) : here;
	change->new = new_moves ? target_find(txn, open, open->incoming) : here;
	if (added != NIL)
		old_row_locate(txn, open->map, added, change);
	return change->old != here || change->new != here;
}
