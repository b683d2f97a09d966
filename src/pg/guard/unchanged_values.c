/*
 * unchanged_values.c
 *	  Lets an update write the TOAST values that it leaves unchanged to the WAL.
 *
 * The server logs only a pointer to such a value. But a node that has changed or deleted the row
 * meanwhile needs the value itself. Capture cannot rely on the TOAST table, because VACUUM, REINDEX
 * or a rewrite can come first. So each value goes into a note (capture/decode_toast.c).
 *
 * Called by row_hook.c. A subscription is not covered.
 */
#include "postgres.h"

#include "access/detoast.h"
#include "access/htup_details.h"
#include "utils/rel.h"

#include "guard/unchanged_values.h"
#include "tables/tables.h"
#include "wal/wal_note.h"

/* Write a note for a value that stays in the TOAST table of rel. */
static void
value_note(Relation rel, AttrNumber column, struct varlena *value)
{
	struct varatt_external pointer;

	VARATT_EXTERNAL_GET_POINTER(pointer, value);
	/* capture reports a row with a larger value as too large */
	if (pointer.va_toastrelid != rel->rd_rel->reltoastrelid ||
		VARATT_EXTERNAL_GET_EXTSIZE(pointer) > P2P_BATCH_MAX_BODY)
		return;
	value = detoast_external_attr(value);
	rp_wal_note_value(&(RpToastId) {pointer.va_toastrelid, pointer.va_valueid, column}, value);
	pfree(value);
}

void
rp_unchanged_values_note(Relation rel, TupleTableSlot *row)
{
	/* with FULL, the server logs the values in the old row */
	if (rel->rd_rel->relreplident == REPLICA_IDENTITY_FULL ||
		!HeapTupleHasExternal(ExecFetchSlotHeapTuple(row, false, NULL)) ||
		!rp_table_is_replicated(RelationGetRelid(rel)))
		return;
	slot_getallattrs(row);
	for (int a = 0; a < RelationGetDescr(rel)->natts; a++)
	{
		Form_pg_attribute att = TupleDescAttr(RelationGetDescr(rel), a);

		if (att->attlen == -1 && !att->attgenerated && !row->tts_isnull[a] &&
			VARATT_IS_EXTERNAL_ONDISK(DatumGetPointer(row->tts_values[a])))
			value_note(rel, a + 1, (struct varlena *) DatumGetPointer(row->tts_values[a]));
	}
}
