/*
 * tracked_image.c
 *	  The rows of the versions in a key set, and other properties of these versions.
 *
 * The images of versions are in the change logs (key_set_build.c). Used by all files that judge a
 * key of a tracked table.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "fmgr.h"
#include "utils/builtins.h"
#include "utils/rel.h"

#include "conflict/key_set.h"
#include "conflict/key_set_build.h"
#include "conflict/tracked_image.h"
#include "node/progress/progress.h"
#include "rows/row.h"
#include "rows/row_image.h"

static bool is_logged(RpNode *node, const P2pKeyVersion *version);

RpImage *
rp_tracked_image(RpTrackedKey *t, const P2pKeyVersion *version)
{
	RpOpenRelation *open = t->open;
	int64 i = version - t->set->versions;
	TupleTableSlot *base = NULL;

	if (t->images[i])
		return t->images[i];
	Assert(version->op != P2P_OP_DELETE);
	if (t->here)
		base = rp_image_to_slot(t->here, open->base);
	if (i == t->newcomer)
	{
		rp_row_build(open, base);
		t->images[i] = rp_image_of_slot(open->store);
	}
	else
	{
		rp_keyset_image(open->map, t->hash, version, base, open->image);
		t->images[i] = rp_image_of_slot(open->image);
	}
	return t->images[i];
}

/* Put an image into a virtual slot. */
TupleTableSlot *
rp_image_to_slot(const RpImage *image, TupleTableSlot *slot)
{
	int natts = slot->tts_tupleDescriptor->natts;

	ExecClearTuple(slot);
	memcpy(slot->tts_values, image->values, sizeof(Datum) * natts);
	memcpy(slot->tts_isnull, image->isnull, sizeof(bool) * natts);
	return ExecStoreVirtualTuple(slot);
}

RpImage *
rp_image_of_slot(TupleTableSlot *slot)
{
	RpImage image;

	slot_getallattrs(slot);
	image.values = slot->tts_values;
	image.isnull = slot->tts_isnull;
	return rp_image_copy(&image, slot->tts_tupleDescriptor->natts);
}

RpImage *
rp_image_copy(const RpImage *image, int natts)
{
	RpImage *copy = palloc_object(RpImage);

	copy->values = palloc_array(Datum, Max(natts, 1));
	copy->isnull = palloc_array(bool, Max(natts, 1));
	memcpy(copy->values, image->values, sizeof(Datum) * natts);
	memcpy(copy->isnull, image->isnull, sizeof(bool) * natts);
	return copy;
}

RpSlotVersion
rp_tracked_slot_version(RpNode *node, const P2pKeyVersion *version)
{
	const RpKeyPayload *payload = version->payload;
	int slot = payload ? payload->slot : rp_member_by_origin(node, &version->version.dot.origin);

	return (RpSlotVersion) {(uint16) slot, version->version.dot.seq, version->version.stamp};
}

bool
rp_tracked_is_stable(RpNode *node, const P2pKeyVersion *version)
{
	RpSlotVersion v = rp_tracked_slot_version(node, version);
	uint64 stable = rp_origin_progress(node, v.slot).stable_seq;

	return v.seq <= stable;
}

const char *
rp_op_name(P2pOp op)
{
	switch (op)
	{
		case P2P_OP_INSERT:
			return "insert";
		case P2P_OP_UPDATE:
			return "update";
		case P2P_OP_DELETE:
			return "delete";
	}
	return "unknown";
}

/*
 * Read the values of the key from a version that stored a row and is still in the log. false: there
 * is none, and nothing to do.
 */
bool
rp_tracked_key_values(RpTrackedKey *t, TupleTableSlot *key)
{
	for (uint32 i = t->set->count; i-- > 0;)
	{
		const P2pKeyVersion *version = &t->set->versions[i];

		if (version->op == P2P_OP_DELETE || !is_logged(t->node, version))
			continue;
		rp_keyset_image(t->open->map, t->hash, version, NULL, key);
		return true;
	}
	return false;
}

/*
 * Return whether the log still has the version. The stable vector is not enough: a touched key
 * keeps its versions in the set, even if they are stable.
 */
static bool
is_logged(RpNode *node, const P2pKeyVersion *version)
{
	RpSlotVersion v = rp_tracked_slot_version(node, version);
	uint64 oldest = rp_origin_progress(node, v.slot).oldest_seq;

	return oldest != 0 && v.seq >= oldest;
}

/* Return these columns (0-based) of an image as jsonb. */
static Datum
columns_jsonb(RpOpenRelation *open, const RpImage *image, const int *attnos, int n)
{
	RpImageColumn *columns = palloc_array(RpImageColumn, Max(n, 1));

	for (int i = 0; i < n; i++)
	{
		Form_pg_attribute att = TupleDescAttr(RelationGetDescr(open->rel), attnos[i]);

		columns[i] = (RpImageColumn) {NameStr(att->attname), att->atttypid,
									  image->values[attnos[i]], image->isnull[attnos[i]]};
	}
	return rp_image_json(columns, n);
}

/* Return the key columns of a row as jsonb. */
Datum
rp_key_jsonb(RpOpenRelation *open, TupleTableSlot *key)
{
	RpImage image;

	slot_getallattrs(key);
	image.values = key->tts_values;
	image.isnull = key->tts_isnull;
	return columns_jsonb(open, &image, open->map->key_attnos, open->map->nkeys);
}

/* Return all columns of an image as jsonb, without dropped and generated ones. */
Datum
rp_image_jsonb(RpOpenRelation *open, const RpImage *image)
{
	TupleDesc desc = RelationGetDescr(open->rel);
	int *attnos = palloc_array(int, Max(desc->natts, 1));
	int n = 0;

	for (int a = 0; a < desc->natts; a++)
	{
		if (!TupleDescAttr(desc, a)->attisdropped && !TupleDescAttr(desc, a)->attgenerated)
			attnos[n++] = a;
	}
	return columns_jsonb(open, image, attnos, n);
}
