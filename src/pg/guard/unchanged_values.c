/*
 * unchanged_values.c
 *	  Lets an update tell capture about the TOAST values that it leaves unchanged.
 *
 * The server logs only a pointer to such a value. But a node that has changed or deleted the row
 * meanwhile needs the value itself. Capture cannot rely on the TOAST table, because VACUUM, REINDEX
 * or a rewrite can come first. So each value gets a note in the WAL (capture/decode_toast.c), of
 * the first kind that is possible:
 *
 *	  omission	 Only the leader writes the table, so every node has the row that is updated.
 *	  reference	 The own change log has the value, and other nodes can read it there.
 *	  value		 The note has the value. Capture sends it, and later updates refer to that copy.
 *
 * Called by row_hook.c. A subscription is not covered.
 */
#include "postgres.h"

#include "access/detoast.h"
#include "access/htup_details.h"
#include "access/xact.h"
#include "utils/rel.h"

#include "guard/unchanged_values.h"
#include "node/progress/leadership.h"
#include "node/progress/progress.h"
#include "node/subjects/anchors.h"
#include "tables/tables.h"
#include "tables/writable_label.h"
#include "wal/wal_note.h"

static bool
only_leader_writes(RpNode *node, Relation rel)
{
	/* in this order: a change of the label suspends omissions before it is visible */
	return rp_xact_tenure != 0 && rp_xact_tenure != RP_NOT_BEGUN &&
		   !rp_is_writable_anywhere(RelationGetRelid(rel)) && rp_omission_is_safe(node);
}

/* Write a note for a value that stays in the TOAST table of rel. */
static void
value_note(RpNode *node, Relation rel, Form_pg_attribute att, struct varlena *value)
{
	struct varatt_external pointer;
	RpReferenceNote note;
	RpAnchorKey key;

	VARATT_EXTERNAL_GET_POINTER(pointer, value);
	/* a row with a larger value is too large to be sent */
	if (pointer.va_toastrelid != rel->rd_rel->reltoastrelid ||
		VARATT_EXTERNAL_GET_EXTSIZE(pointer) > P2P_BATCH_MAX_BODY)
		return;
	memset(&note, 0, sizeof(note));
	note.id = (RpToastId) {pointer.va_toastrelid, pointer.va_valueid, att->attnum};
	key = (RpAnchorKey) {pointer.va_toastrelid, pointer.va_valueid, att->atttypid};
	(void) GetCurrentTransactionId(); /* before the lookup */
	if (only_leader_writes(node, rel))
	{
		rp_xact_omitted_in = rp_xact_tenure;
		rp_wal_note_reference(&note);
	}
	else if (rp_anchor_find(node, &key, rp_origin_progress(node, RP_SELF).durable_seq, &note.anchor,
							&note.origin))
		rp_wal_note_reference(&note);
	else
	{
		value = detoast_external_attr(value);
		rp_wal_note_value(&note.id, value);
		pfree(value);
	}
}

void
rp_unchanged_values_note(Relation rel, TupleTableSlot *row)
{
	RpNode *node;

	/* with FULL, the server logs the values in the old row */
	if (rel->rd_rel->relreplident == REPLICA_IDENTITY_FULL ||
		!HeapTupleHasExternal(ExecFetchSlotHeapTuple(row, false, NULL)) ||
		!rp_table_is_replicated(RelationGetRelid(rel)) || (node = rp_node_current()) == NULL)
		return;
	slot_getallattrs(row);
	for (int a = 0; a < RelationGetDescr(rel)->natts; a++)
	{
		Form_pg_attribute att = TupleDescAttr(RelationGetDescr(rel), a);

		if (att->attlen == -1 && !att->attgenerated && !row->tts_isnull[a] &&
			VARATT_IS_EXTERNAL_ONDISK(DatumGetPointer(row->tts_values[a])))
			value_note(node, rel, att, (struct varlena *) DatumGetPointer(row->tts_values[a]));
	}
}
