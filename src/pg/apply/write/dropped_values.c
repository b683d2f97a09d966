/*
 * dropped_values.c
 *	  Decides whether a late row loses a value with a dropped column.
 *
 * Suppose that node A drops the column mail of table account, while node B is cut off:
 *
 *	  B inserts an account with an address			lost
 *	  B inserts one without							nothing is lost
 *	  B changes an address							lost
 *	  B changes only the column seen				nothing is lost, although the row has an address
 *
 * An update brings all values, and usually no old ones. So only the local row tells the last two
 * apart. DROP COLUMN leaves the value in the stored row, and apply keeps it there when it updates
 * the row (rp_row_build). If a client or a rewrite has removed it since, the value counts as lost.
 *
 * The last update does lose something if A has copied the addresses into a new column first. It
 * replaces the whole row, and so empties that column.
 *
 * Called by change.c and lost_rows.c.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "utils/datum.h"
#include "utils/lsyscache.h"

#include "apply/write/dropped_values.h"
#include "conflict/handlers.h"
#include "rows/row.h"
#include "rows/sent_image.h"
#include "versions/key_index.h"
#include "versions/row_version.h"

static bool local_row_find(RpOpenRelation *open, bool has_old);
static bool empties_new_column(RpApplyTransaction *txn, RpOpenRelation *open);
static bool row_had_value(RpOpenRelation *open, const RpDrop *drop, const P2pColumn *column,
						  const P2pValue *value);
static bool default_restore(RpOpenRelation *open, const RpDrop *drop, const P2pColumn *column,
							const RpImageColumn *sent);
static bool values_equal(const RpOpenRelation *open, int attno, Datum a, Datum b);

RpDroppedValue
rp_dropped_value(P2pTag tag, const P2pValue *old_values, const P2pValue *new_values, uint32 column)
{
	const P2pValue *new = &new_values[column];
	const P2pValue *old = old_values != NULL ? &old_values[column] : NULL;

	Assert(tag == P2P_TAG_INSERT || tag == P2P_TAG_UPDATE);
	if (new->kind == P2P_VALUE_NULL || new->kind == P2P_VALUE_ABSENT)
		return RP_DROPPED_NO_VALUE;
	if (tag == P2P_TAG_INSERT)
		return RP_DROPPED_NEW_VALUE;
	if (p2p_value_is_unchanged(new) || (old != NULL && p2p_value_is_unchanged(old)))
		return RP_DROPPED_SAME_VALUE;
	if (old == NULL || old->kind == P2P_VALUE_ABSENT)
		return RP_DROPPED_ANY_VALUE;
	return old->kind == new->kind &&
				   old->length == new->length &&memcmp(old->data, new->data, new->length) == 0
			   ? RP_DROPPED_SAME_VALUE
			   : RP_DROPPED_NEW_VALUE;
}

const RpDrop *
rp_dropped_value_find(RpApplyTransaction *txn, RpOpenRelation *open, P2pTag tag,
					  const P2pValue *old_values, const P2pValue *new_values)
{
	const P2pRelation *described = &open->map->remote;
	const RpDrops *drops = rp_translate_drops(described, &txn->slot_version, txn->deps);
	bool has_row = tag == P2P_TAG_UPDATE && local_row_find(open, old_values != NULL);
	bool empties = has_row && empties_new_column(txn, open);
	const RpDrop *found = NULL;

	for (uint32 i = 0; drops != NULL && i < described->ncolumns; i++)
	{
		const RpDrop *drop = drops->columns[i];
		RpDroppedValue value =
			drop != NULL ? rp_dropped_value(tag, old_values, new_values, i) : RP_DROPPED_NO_VALUE;

		/* the row can have moved to another partition, whose columns have other numbers */
		if (value == RP_DROPPED_ANY_VALUE && has_row && drops->relid == open->map->relid &&
			row_had_value(open, drop, &described->columns[i], &new_values[i]))
			value = RP_DROPPED_SAME_VALUE;
		if (value != RP_DROPPED_NO_VALUE && (value != RP_DROPPED_SAME_VALUE || empties))
			found = drop;
	}
	return found;
}

/* Find the row that an update replaces, in open->local. */
static bool
local_row_find(RpOpenRelation *open, bool has_old)
{
	const RpRelationMap *map = open->map;

	if (!map->has_key || !map->key_was_sent || map->by_former_key ||
		!rp_row_find(open, has_old ? open->old : open->incoming, open->local))
		return false;
	slot_getallattrs(open->local);
	return true;
}

/* Return whether an update overwrites the value of a column that its origin did not have. */
static bool
empties_new_column(RpApplyTransaction *txn, RpOpenRelation *open)
{
	const TupleTableSlot *local = open->local;
	const TupleTableSlot *incoming = open->incoming;

	for (int i = 0; i < open->map->nfills; i++)
	{
		int a = open->map->fill_attnos[i];
		RpSlotVersion version;

		if (local->tts_isnull[a] ||
			(!incoming->tts_isnull[a] &&
			 values_equal(open, a, local->tts_values[a], incoming->tts_values[a])))
			continue;
		version = rp_row_version(txn, open, open->local);
		return rp_slot_version_compare(&version, &txn->slot_version) <= 0;
	}
	return false;
}

/* Return whether the local row is known to have had this value in a dropped column. */
static bool
row_had_value(RpOpenRelation *open, const RpDrop *drop, const P2pColumn *column,
			  const P2pValue *value)
{
	int a = drop->number - 1;
	RpImageColumn sent;

	/* a join copies the number from a node whose tables can have other ones */
	if (a < 0 || a >= open->map->natts || !TupleDescAttr(open->map->desc, a)->attisdropped ||
		!rp_sent_value_decode(column, value, &sent) ||
		get_typlen(sent.type) != TupleDescAttr(open->map->desc, a)->attlen ||
		get_typbyval(sent.type) != TupleDescAttr(open->map->desc, a)->attbyval)
		return false;
	if (a >= HeapTupleHeaderGetNatts(ExecFetchSlotHeapTuple(open->local, false, NULL)->t_data))
		return default_restore(open, drop, column, &sent);
	return !open->local->tts_isnull[a] &&
		   values_equal(open, a, open->local->tts_values[a], sent.value);
}

/*
 * A row that is older than a column does not store its default. Return whether that was sent. If
 * so, let the update store it, for the comparison with the next one.
 */
static bool
default_restore(RpOpenRelation *open, const RpDrop *drop, const P2pColumn *column,
				const RpImageColumn *sent)
{
	int a = drop->number - 1;
	const char *text = drop->unstored_value;
	RpImageColumn unstored;

	if (text == NULL ||
		!rp_sent_value_decode(column,
							  &(P2pValue) {P2P_VALUE_TEXT, (const uint8 *) text, strlen(text)},
							  &unstored) ||
		!values_equal(open, a, unstored.value, sent->value))
		return false;
	/* a conflict handler would take it for a column of the table */
	if (rp_handlers_of(open->map->relid) == NULL)
	{
		open->incoming->tts_values[a] = sent->value;
		open->incoming->tts_isnull[a] = false;
		open->given[a] = true;
	}
	return true;
}

static bool
values_equal(const RpOpenRelation *open, int attno, Datum a, Datum b)
{
	Form_pg_attribute att = TupleDescAttr(open->map->desc, attno);

	return datum_image_eq(a, b, att->attbyval, att->attlen);
}
