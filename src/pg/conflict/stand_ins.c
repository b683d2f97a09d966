/*
 * stand_ins.c
 *	  Rows that stand in for an orphan of a foreign key with ON DELETE SET NULL.
 *
 * Node B assigns a ticket to a user whom node A deletes. One server would have the ticket with
 * NULL, and so does each node. But apply cannot simply set the column: a concurrent insert can
 * restore the user, and a node to which that insert comes first never sees an orphan. So the
 * ticket is displaced like any orphan, and a copy with NULL stays in the table.
 *
 * The key then has a row in the table and a displaced row. For apply, only the displaced one
 * counts, with its values and its version. A client sees only the stand-in. If it writes that, it
 * supersedes the displaced row (displaced_notes.c), and the NULL is final.
 *
 * NULL must not have any other consequence: see rp_stand_in_columns().
 */
#include "postgres.h"

#include "executor/executor.h"

#include "conflict/displaced.h"
#include "conflict/displaced_notes.h"
#include "conflict/stand_ins.h"
#include "rows/key_hash.h"
#include "rows/row.h"
#include "versions/own_log.h"
#include "versions/row_version.h"

/* Set the flags of the columns that are NULL in a stand-in for this key. */
static void
nulls_set(const RpOpenRelation *open, RpForeignKey *key, bool *isnull)
{
	RpKeyEnd end = rp_key_end(key, RP_CHILD, open->map->relid);

	for (int i = -1; (i = bms_next_member(rp_stand_in_columns(key), i)) >= 0;)
		isnull[end.attnos[i] - 1] = true;
}

void
rp_stand_in_write(RpOpenRelation *open, RpForeignKey *key)
{
	TupleTableSlot *store = ExecClearTuple(open->store);

	slot_getallattrs(open->local);
	memcpy(store->tts_values, open->local->tts_values, sizeof(Datum) * open->map->natts);
	memcpy(store->tts_isnull, open->local->tts_isnull, sizeof(bool) * open->map->natts);
	nulls_set(open, key, store->tts_isnull);
	ExecStoreVirtualTuple(store);
	(void) rp_row_update(open, true); /* its unique values are the same */
}

/* Return the displaced row with this key hash if it has a stand-in, and otherwise NULL. */
static const RpDisplacedRow *
original_find(Oid relid, RpKeyHash hash)
{
	const List *rows = rp_displaced_may_have_key(hash) ? rp_displaced_get(relid, hash) : NIL;

	return rows != NIL && ((RpDisplacedRow *) linitial(rows))->has_stand_in ? linitial(rows) : NULL;
}

bool
rp_stand_in_original(RpApplyTransaction *txn, RpOpenRelation *open, TupleTableSlot *row,
					 RpSlotVersion *version, TupleTableSlot *out)
{
	Oid relid = open->map->relid;
	const RpDisplacedRow *original;
	RpKeyHash hash;

	if (!rp_displaced_may_be_in_table(relid) || !open->map->has_key ||
		original_find(relid, hash = rp_key_hash(open->map, row)) == NULL)
		return false;
	/* a client may have written the stand-in: this waits until capture has read that */
	(void) rp_row_version(txn, open, row);
	rp_own_log_follow_captured();
	rp_displaced_notes_apply_to(relid, hash);
	if ((original = original_find(relid, hash)) == NULL)
		return false;
	*version = original->version;
	if (out != NULL)
		rp_displaced_read(open, original, out);
	return true;
}

bool
rp_stand_in_is_current(const RpOpenRelation *open, TupleTableSlot *row, TupleTableSlot *original,
					   const RpMissingParents *missing)
{
	bool *isnull = palloc_array(bool, open->map->natts);
	const ListCell *cell;

	slot_getallattrs(original);
	memcpy(isnull, original->tts_isnull, sizeof(bool) * open->map->natts);
	foreach(cell, missing->replaceable)
		nulls_set(open, ((RpMissingParent *) lfirst(cell))->key, isnull);
	for (int a = 0; a < open->map->natts; a++)
	{
		const FormData_pg_attribute *att = TupleDescAttr(open->map->desc, a);

		if (!att->attisdropped && !att->attgenerated && slot_attisnull(row, a + 1) != isnull[a])
			return false;
	}
	return missing->replaceable != NIL;
}
