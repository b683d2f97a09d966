/*
 * displaced_due.c
 *	  Finds the displaced rows that a write can concern.
 *
 * A displaced row is due if a write has its key, the key of a row that conflicts with it, or one of
 * its unique values (displaced_filters.c); or if it stores a parent that the row lacks. The apply
 * worker reports its own writes as it makes them. Those of clients and parallel workers are read in
 * the change logs, from where the last judgement has ended. The logs keep these transactions until
 * then (rp_droppable_seq).
 *
 * The values are taken from the table, because a logged row can lack large and generated ones. A
 * client may be changing that row, or may not have made its commit visible yet. So all versions of
 * the row count that VACUUM could not remove.
 *
 * Called by unique.c, displaced_follow.c and apply/write/key.c.
 */
#include "postgres.h"

#include "access/tableam.h"
#include "executor/executor.h"
#include "miscadmin.h"
#include "utils/memutils.h"
#include "utils/rel.h"
#include "utils/snapmgr.h"

#include "conflict/displaced_due.h"
#include "conflict/missing_parents.h"
#include "conflict/neighbours.h"
#include "node/workers/worker.h"
#include "rights/owner.h"
#include "rows/key_hash.h"
#include "rows/key_scan.h"
#include "server/compat_indexes.h"
#include "versions/key_index.h"
#include "versions/log_pass.h"
#include "versions/own_log.h"

/* To judge a displaced row costs about as much as to read this many changes in a log. */
#define CHANGES_PER_ROW 16
/* To begin reading the logs costs about as much as to judge this many rows. */
#define ROWS_PER_READING 8

/* The reading of the logs for one table. */
typedef struct LoggedWrites
{
	RpOpenRelation *open;
	Oid judged; /* the table with the displaced rows: that one, or its child */
	RpTableKey key;
	IndexScanDesc scan;
	int64 budget; /* of changes; when it is used up, all rows are due */
} LoggedWrites;

void
rp_displaced_key_deleted(RpOpenRelation *open, TupleTableSlot *key)
{
	if (rp_displaced_is_watched(open->map->relid))
		rp_displaced_touch_hash(open->map->relid, rp_key_hash(open->map, key));
}

void
rp_displaced_row_stored(RpOpenRelation *open, TupleTableSlot *row)
{
	const ListCell *cell;

	rp_parent_stored(open, row);
	if (!rp_displaced_is_watched(open->map->relid))
		return;
	rp_displaced_touch_hash(open->map->relid, rp_key_hash(open->map, row));
	foreach(cell, rp_neighbour_hashes(open, row))
		rp_displaced_touch_hash(open->map->relid, *(const RpKeyHash *) lfirst(cell));
}

void
rp_displaced_row_watch(RpOpenRelation *open, RpKeyHash hash, TupleTableSlot *row,
					   const List *neighbours)
{
	Oid relid = open->map->relid;
	const ListCell *cell;

	foreach(cell, rp_neighbour_hashes(open, row))
		rp_displaced_watch(relid, *(const RpKeyHash *) lfirst(cell), hash);
	foreach(cell, neighbours)
		rp_displaced_watch(relid, rp_key_hash(open->map, ((RpNeighbour *) lfirst(cell))->row),
						   hash);
}

/* Report each version of the row with a key. */
static void
versions_report(LoggedWrites *writes, const TupleTableSlot *key)
{
	RpOpenRelation *open = writes->open;
	MemoryContext memory = CurrentMemoryContext;
	Datum values[INDEX_MAX_KEYS];
	RpOwner before;

	for (int k = 0; k < writes->key.n; k++)
	{
		if (key->tts_isnull[writes->key.columns[k] - 1])
			return;
		values[k] = key->tts_values[writes->key.columns[k] - 1];
	}
	rp_owner_begin(open->map->role, &before);
	MemoryContextSwitchTo(GetMemoryChunkContext(writes->scan)); /* it allocates as it goes */
	rp_key_scan_restart(writes->scan, &writes->key, values);
	while (index_getnext_slot(writes->scan, ForwardScanDirection, open->found))
	{
		MemoryContextSwitchTo(memory);
		rp_displaced_row_stored(open, open->found);
		ResetPerTupleExprContext(open->estate);
		MemoryContextSwitchTo(GetMemoryChunkContext(writes->scan));
		CHECK_FOR_INTERRUPTS();
	}
	MemoryContextSwitchTo(memory);
	rp_owner_end(&before);
}

/* Log pass callback. */
static bool
change_report(const RpPassItem *item, void *arg)
{
	LoggedWrites *writes = arg;
	Oid relid = writes->open->map->relid;
	bool is_unclear = --writes->budget < 0;
	RpPassKeys keys;

	for (int i = 0; i < item->ntables; i++)
		is_unclear |= rp_pass_relid(item->tables[i]) == relid;
	if (!is_unclear && (item->table == NULL || rp_pass_relid(item->table) != relid))
		return true;
	if (is_unclear || !rp_pass_keys(item, NULL, &keys))
	{
		rp_displaced_touch_table(writes->judged);
		return false;
	}
	if (keys.old != NULL)
		rp_displaced_touch_hash(relid, keys.old_key);
	if (keys.new != NULL)
	{
		rp_displaced_touch_hash(relid, keys.new_key);
		versions_report(writes, keys.new);
	}
	return true;
}

static void
logs_read(RpOpenRelation *open, Oid judged, uint64 rows)
{
	RpNode *node = rp_this_node();
	LoggedWrites writes = {open, judged, .budget = (int64) rows * CHANGES_PER_ROW};
	SnapshotData snapshot;

	Assert(open->key_index >= 0 && ActiveSnapshotSet());
	InitNonVacuumableSnapshot(snapshot, GlobalVisTestFor(open->rel));
	rp_table_key(open->rel, &writes.key);
	writes.scan =
		rp_index_scan_begin(open->rel, open->result->ri_IndexRelationDescs[open->key_index],
							&snapshot, writes.key.n);
	for (int slot = 0; slot < node->nmembers && rp_displaced_is_watched(judged); slot++)
	{
		RpOriginProgress progress = rp_origin_progress(node, slot);
		uint64 last_seq = slot == RP_SELF ? rp_own_log_seq() : progress.applied_seq;

		if (progress.rechecked_seq < last_seq && !node->members[slot].is_done &&
			rp_log_pass(node, slot, progress.rechecked_seq, last_seq, change_report, &writes) <
				last_seq)
			rp_displaced_touch_table(judged);
	}
	ExecClearTuple(open->found);
	index_endscan(writes.scan);
}

/* Make the rows due that the logged writes to a table concern: to the judged one, or a parent. */
static void
writes_read(RpOpenRelation *judged, Oid written, uint64 rows)
{
	Oid relid = judged->map->relid;
	RpOpenRelation *open = NULL;

	if (!rp_displaced_is_watched(relid))
		return;
	if (rows >= ROWS_PER_READING)
		open = written == relid ? judged : rp_displaced_open(written);
	if (open == NULL || open->key_index < 0)
		rp_displaced_touch_table(relid);
	else
		logs_read(open, relid, rows);
	if (open != NULL && open != judged)
		rp_relation_close(open);
}

List *
rp_displaced_due(RpOpenRelation *open, bool *all_are_due)
{
	Oid relid = open->map->relid;
	RpDisplacedNews news = rp_displaced_news_take(relid);
	/* what replaces all rows need not be in a log, but gives the table another file */
	const List *indexes =
		list_concat(lappend_oid(rp_constraint_indexes(open), open->rel->rd_rel->relfilenode),
					rp_parents_signature(open));
	List *hashes;
	const ListCell *cell;

	if (!rp_displaced_watches_fit(relid, indexes))
		rp_displaced_touch_table(relid);
	if (news.written_parents != NIL)
		rp_displaced_touch_hash(relid, RP_ANY_PARENT);
	if (news.has_logged_writes)
		news.written_parents = list_append_unique_oid(news.written_parents, relid);
	foreach(cell, news.written_parents)
		writes_read(open, lfirst_oid(cell), news.rows);
	hashes = rp_displaced_due_take(relid, all_are_due);
	if (*all_are_due)
		rp_displaced_watches_reset(relid, indexes);
	return hashes;
}
