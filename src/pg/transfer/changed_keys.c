/*
 * changed_keys.c
 *	  Finds the rows of a table that the transactions between two version vectors have changed.
 *
 * A joining node that has copied a table from another member requests the changed rows from its
 * sponsor, which runs this code (join/tables/patch.c). Both vectors belong to snapshots: the first
 * to a snapshot of the other member, the second to a snapshot of this node. The change logs here
 * have all transactions between them, because none of these is trimmed before the joining node has
 * acknowledged it (join/tables/patch.c).
 *
 * A node that was restored from a backup requests the rows that have changed since the backup
 * (join/differences/since.c). Trimming can retain transactions for this purpose (log/log_trim.c).
 *
 * For the same two vectors the result is always the same, because these transactions do not change.
 */
#include "postgres.h"

#include "utils/lsyscache.h"

#include "query/catalog.h"
#include "tables/replicated.h"
#include "transfer/changed_keys.h"

/* Number of changes between checks whether the peer needs a keepalive. */
#define CHANGES_PER_PACE 10000

/* Argument of paced_visit. */
typedef struct Paced
{
	RpCopyAnswer *answer;
	RpPassVisit visit;
	void *arg;
	uint64 nchanges;
} Paced;

/* Argument of change_visit. */
typedef struct ChangedKeys
{
	Oid relid;
	RpChangedKeyVisit visit;
	void *arg;
	bool unclear;   /* the changes cannot be described by keys */
	Oid schema_log; /* for rows_visit; 0: the asking node has judged the schema changes */
	bool only_inserted;
} ChangedKeys;

static bool change_visit(const RpPassItem *item, void *arg);

/* Callback of rp_log_pass_as_sent(): send the waiting peer a keepalive periodically. */
static bool
paced_visit(const RpPassItem *item, void *arg)
{
	Paced *paced = arg;

	if (paced->answer != NULL && ++paced->nchanges % CHANGES_PER_PACE == 0)
		rp_answer_continue(paced->answer);
	return paced->visit(item, paced->arg);
}

bool
rp_changes_visit(RpNode *node, const P2pVector *after, const P2pVector *upto, RpCopyAnswer *answer,
				 RpPassVisit visit, void *arg)
{
	Paced paced = {answer, visit, arg, 0};

	for (uint32 i = 0; i < upto->count; i++)
	{
		const P2pVectorEntry *last = &upto->entries[i];
		uint64 after_seq = p2p_vector_get(after, &last->origin);
		int slot = rp_member_by_origin(node, &last->origin);

		if (after_seq < last->seq &&
			(slot < 0 ||
			 !rp_log_pass_as_sent(node, slot, after_seq, last->seq, paced_visit, &paced)))
			return false;
	}
	return true;
}

bool
rp_changed_keys_visit(RpNode *node, Oid relid, const P2pVector *after, const P2pVector *upto,
					  RpCopyAnswer *answer, RpChangedKeyVisit visit, void *arg)
{
	ChangedKeys changed = {relid, visit, arg, false};

	return rp_changes_visit(node, after, upto, answer, change_visit, &changed) && !changed.unclear;
}

bool
rp_inserted_keys_visit(RpNode *node, Oid relid, const P2pVector *after, const P2pVector *upto,
					   RpCopyAnswer *answer, RpChangedKeyVisit visit, void *arg)
{
	ChangedKeys changed = {relid, visit, arg, .only_inserted = true};

	return rp_changes_visit(node, after, upto, answer, change_visit, &changed) && !changed.unclear;
}

bool
rp_logged_command_spares_rows(const RpPassItem *item)
{
	TupleTableSlot *row = item->tag == P2P_TAG_INSERT ? rp_pass_row(item, item->new_values) : NULL;
	int a = get_attnum(rp_pass_relid(item->table), "spares_rows") - 1;

	return row != NULL && !row->tts_isnull[a] && DatumGetBool(row->tts_values[a]);
}

/* Return whether a TRUNCATE empties this table. */
static bool
is_truncated(const RpPassItem *item, Oid relid)
{
	for (int i = 0; i < item->ntables; i++)
	{
		if (rp_pass_relid(item->tables[i]) == relid)
			return true;
	}
	return false;
}

/*
 * Visit the old or new row of an item, if it has one. Return false if its values are not all known.
 */
static bool
values_visit(const ChangedKeys *changed, const RpPassItem *item, const P2pValue *values)
{
	const RpRelationMap *map = rp_pass_map(item->table);
	TupleTableSlot *row;

	if (values == NULL)
		return true;
	for (uint32 i = 0; i < map->remote.ncolumns; i++)
	{
		if (values[i].kind == P2P_VALUE_ABSENT || p2p_value_is_unchanged(&values[i]))
			return false;
	}
	row = rp_pass_row(item, values);
	if (row != NULL)
		changed->visit(row, changed->arg);
	return row != NULL;
}

/* Callback of rp_changes_visit(): visit the rows of one change. */
static bool
rows_visit(const RpPassItem *item, void *arg)
{
	ChangedKeys *changed = arg;

	if (item->tag == P2P_TAG_TRUNCATE)
		return !is_truncated(item, changed->relid);
	if (rp_pass_relid(item->table) != changed->relid)
		return !OidIsValid(changed->schema_log) ||
			   rp_pass_relid(item->table) != changed->schema_log ||
			   rp_logged_command_spares_rows(item);
	/* without old values, it was written while the table had a key */
	return (item->tag == P2P_TAG_INSERT || (item->old_values != NULL && !changed->only_inserted)) &&
		   values_visit(changed, item, item->old_values) &&
		   values_visit(changed, item, item->new_values);
}

bool
rp_changed_rows_visit(RpNode *node, Oid relid, const P2pVector *after, const P2pVector *upto,
					  RpChangedKeyVisit visit, void *arg)
{
	ChangedKeys changed = {relid, visit, arg, false, rp_catalog_table(RP_SCHEMA_LOG)};

	return rp_changes_visit(node, after, upto, NULL, rows_visit, &changed);
}

bool
rp_appended_rows_visit(RpNode *node, Oid relid, const P2pVector *after, const P2pVector *upto,
					   RpCopyAnswer *answer, RpChangedKeyVisit visit, void *arg)
{
	ChangedKeys changed = {relid, visit, arg, .only_inserted = true};

	return rp_changes_visit(node, after, upto, answer, rows_visit, &changed);
}

/* Callback of rp_changes_visit(): visit the keys of one change. */
static bool
change_visit(const RpPassItem *item, void *arg)
{
	ChangedKeys *changed = arg;
	RpPassKeys keys;

	if (item->tag == P2P_TAG_TRUNCATE)
		changed->unclear |= is_truncated(item, changed->relid);
	else if (rp_pass_relid(item->table) == changed->relid)
	{
		if (!rp_pass_keys(item, NULL, &keys))
			changed->unclear = true;
		else
		{
			if (!changed->only_inserted && keys.old != NULL && (keys.moved || keys.new == NULL))
				changed->visit(keys.old, changed->arg);
			if (keys.new != NULL &&
				(!changed->only_inserted || item->tag == P2P_TAG_INSERT || keys.moved))
				changed->visit(keys.new, changed->arg);
		}
	}
	return !changed->unclear;
}
