/*
 * partition.c
 *	  Finds the partition to which a row belongs now.
 *
 * A row is sent under the name of its partition. Meanwhile, a schema change can have added a
 * partition which takes values away from the default one, or given a partition other bounds. If the
 * row were stored in its original partition, queries that search for it by its value would not find
 * it: the server reads only the partition that can have this value. So the row goes to that
 * partition, as it does on its origin when the schema change arrives there (schema/partitions.c).
 *
 * That does not hold for a table that was attached meanwhile. Its writers may have no right on the
 * other partitions, and its keys name other rows there. Such a row fails (rows/row.c). For the same
 * reason, no row moves into a table where it could replace an older row: one that was attached with
 * rows, or one with a unique key that the other partitions lack. If that is the row's own key, a
 * later delete could not follow the row either.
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
#include "conflict/doubts.h"
#include "query/partition_bound.h"
#include "rights/owner.h"
#include "rights/table_role.h"
#include "schema/table_changes.h"
#include "schema/translate.h"
#include "server/compat_executor.h"
#include "tables/placement_label.h"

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
		rp_relation_busy(open->map);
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

	if (rp_partition_has_own_key(target, open->map->relid) ||
		rp_translate_has_missed(target, RP_ROWS_ATTACHED, &txn->slot_version, txn->deps))
		ereport(ERROR, errcode(ERRCODE_CHECK_VIOLATION),
				errmsg("cannot move a row of table \"%s\" to partition \"%s\"",
					   RelationGetRelationName(open->rel), get_rel_name(target)),
				errdetail("That partition was attached meanwhile, or has a unique key of its own. "
						  "So the change could replace its rows."),
				errhint(
					"Call replp2p.skip_failed(). Then compare the partition by replp2p.verify()."));
	if (rp_table_is_placed(open->map->relid)) /* nodes without a replica have ignored the change */
		rp_doubt(target);
	return target;
}

bool
rp_partitions_differ(const RpApplyTransaction *txn, RpOpenRelation *open, bool has_old,
					 bool has_new, RpPartitions *found)
{
	Oid here = open->map->relid;
	bool old_moves;
	bool new_moves;

	if (!open->rel->rd_rel->relispartition)
		return false;
	old_moves = has_old &&
				is_outside(open, open->old, open->map->key_was_sent ? open->old->tts_isnull : NULL);
	new_moves = has_new && is_outside(open, open->incoming, open->unavailable);
	if ((!old_moves && !new_moves) ||
		rp_translate_has_missed(here, RP_TABLE_ATTACHED, &txn->slot_version, txn->deps))
		return false;
	found->old = has_old ? here : InvalidOid;
	found->new = has_new ? here : InvalidOid;
	if (old_moves)
		found->old = target_find(txn, open, open->old);
	if (new_moves)
		found->new = target_find(txn, open, open->incoming);
	return (has_old && found->old != here) || (has_new && found->new != here);
}
