/*
 * generated.c
 *	  The stored generated columns of a row that apply is about to write.
 *
 * Each node computes such columns itself. That is costly if they are large: think of a document
 * with its tsvector, and an update of a counter beside them. So an update keeps the values of the
 * local row where it can. That saves the computation, the WAL of the value, and its index entries.
 *
 * Called by row.c.
 */
#include "postgres.h"

#include "access/sysattr.h"
#include "executor/executor.h"
#include "executor/nodeModifyTable.h"
#include "optimizer/optimizer.h"
#include "rewrite/rewriteHandler.h"
#include "utils/datum.h"
#include "utils/rel.h"

#include "rows/generated.h"
#include "server/compat_values.h"

/* Return whether `store` has the same value as the local row in column a. */
static bool
is_unchanged(const RpOpenRelation *open, int a)
{
	Form_pg_attribute att = TupleDescAttr(open->map->desc, a);
	const TupleTableSlot *old = open->local;
	const TupleTableSlot *new = open->store;

	if (old->tts_isnull[a] || new->tts_isnull[a])
		return old->tts_isnull[a] == new->tts_isnull[a];
	/* datumIsEqual() compares TOAST pointers, and reads no value */
	return datumIsEqual(old->tts_values[a], new->tts_values[a], att->attbyval, att->attlen) ||
		   datum_image_eq(old->tts_values[a], new->tts_values[a], att->attbyval, att->attlen);
}

/* Return whether no stored generated column depends on a column that the update changes. */
static bool
inputs_are_unchanged(const RpOpenRelation *open)
{
	MemoryContext old = MemoryContextSwitchTo(GetPerTupleMemoryContext(open->estate));
	Bitmapset *inputs = NULL;

	for (int a = 0; a < open->map->natts; a++)
	{
		if (TupleDescAttr(open->map->desc, a)->attgenerated == ATTRIBUTE_GENERATED_STORED)
			pull_varattnos(build_column_default(open->rel, a + 1), 1, &inputs);
	}
	MemoryContextSwitchTo(old);
	for (int a = 0; a < open->map->natts; a++)
	{
		if (bms_is_member(a + 1 - FirstLowInvalidHeapAttributeNumber, inputs) &&
			!is_unchanged(open, a))
			return false;
	}
	return true;
}

/* Return whether the local row has a TOAST value in column a that equals the one in `store`. */
static bool
is_stored_already(const RpOpenRelation *open, int a)
{
	return TupleDescAttr(open->map->desc, a)->attlen == -1 && !open->local->tts_isnull[a] &&
		   VARATT_IS_EXTERNAL_ONDISK(DatumGetPointer(open->local->tts_values[a])) &&
		   is_unchanged(open, a);
}

/* Take generated values from the local row: all of them, or those that are large and equal. */
static void
local_values_keep(RpOpenRelation *open, bool all)
{
	TupleTableSlot *store = open->store;
	bool has_kept = false;

	for (int a = 0; a < open->map->natts; a++)
	{
		if (TupleDescAttr(open->map->desc, a)->attgenerated != ATTRIBUTE_GENERATED_STORED ||
			!(all || is_stored_already(open, a)))
			continue;
		store->tts_values[a] = open->local->tts_values[a];
		store->tts_isnull[a] = open->local->tts_isnull[a];
		has_kept = true;
	}
	/* the slot needs its own copy, because it can outlive the local row */
	if (has_kept)
		ExecForceStoreHeapTuple(ExecCopySlotHeapTuple(store), store, true);
}

void
rp_generated_compute(RpOpenRelation *open, CmdType command)
{
	bool keeps_all = false;

	if (command == CMD_UPDATE)
	{
		slot_getallattrs(open->local);
		/* without a large value, the check does not pay; and a repair must compute */
		keeps_all =
			memchr(open->unavailable, true, open->map->natts) != NULL && inputs_are_unchanged(open);
	}
	if (!keeps_all)
		ExecComputeStoredGenerated(open->result, open->estate, open->store, command);
	if (command == CMD_UPDATE)
		local_values_keep(open, keeps_all);
}
