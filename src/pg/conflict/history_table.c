/*
 * history_table.c
 *	  Inserts rows into replp2p.conflict_history.
 *
 * An INSERT statement would cost more than to resolve the conflict, because it prepares the CHECK
 * constraints of the table each time.
 *
 * Called by history.c.
 */
#include "postgres.h"

#include "access/table.h"
#include "access/tableam.h"
#include "commands/sequence.h"
#include "executor/executor.h"
#include "storage/lmgr.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"
#include "utils/timestamp.h"

#include "conflict/history_table.h"
#include "server/compat_executor.h"
#include "server/compat_indexes.h"

#define TABLE_NAME "conflict_history"

bool
rp_history_packs_rows(void)
{
	Oid table = rp_catalog_table(TABLE_NAME);

	LockRelationOid(table, AccessShareLock);
	return get_atttype(table, RP_HISTORY_PACKED_ROWS + 1) == BYTEAOID;
}

static void
slot_fill(TupleTableSlot *slot, const RpArg *values)
{
	for (int a = 0; a < slot->tts_tupleDescriptor->natts; a++)
	{
		slot->tts_isnull[a] =
			a >= RP_HISTORY_COLUMNS || !OidIsValid(values[a].type) || values[a].isnull;
		if (slot->tts_isnull[a])
			continue;
		if (values[a].type != TupleDescAttr(slot->tts_tupleDescriptor, a)->atttypid)
			ereport(ERROR, errcode(ERRCODE_DATA_CORRUPTED),
					errmsg("column %d of replp2p." TABLE_NAME " has an unexpected type", a + 1),
					errhint(RP_DAMAGED_ROW_HINT));
		slot->tts_values[a] = values[a].value;
	}
	ExecStoreVirtualTuple(slot);
}

void
rp_history_insert(RpArg *values)
{
	Relation rel = table_open(rp_catalog_table(TABLE_NAME), RowExclusiveLock);
	EState *estate = CreateExecutorState();
	MemoryContext old = MemoryContextSwitchTo(estate->es_query_cxt);
	ResultRelInfo *result = rp_result_relation_make(estate, rel);
	TupleTableSlot *slot = MakeSingleTupleTableSlot(RelationGetDescr(rel), &TTSOpsVirtual);
	RpOwner before;

	values[RP_HISTORY_ID] =
		rp_arg_int8(nextval_internal(rp_catalog_table(TABLE_NAME "_id_seq"), false));
	values[RP_HISTORY_DETECTED_AT] = rp_arg_time(GetCurrentTimestamp());
	slot_fill(slot, values);
	rp_owner_leave_for_catalog(&before);
	/* no code of users: only a superuser can give our table an index */
	ExecOpenIndices(result, false);
	simple_table_tuple_insert(rel, slot);
	/* no code of users: likewise */
	(void) rp_index_tuples_insert(result, slot, estate, false, false, NULL, NIL, 0);
	ExecCloseIndices(result);
	rp_owner_end(&before);
	ExecDropSingleTupleTableSlot(slot);
	MemoryContextSwitchTo(old);
	FreeExecutorState(estate);
	table_close(rel, NoLock);
}
