/*
 * since.c
 *	  Copies only the rows that have changed since the base, instead of comparing the tables.
 *
 * The sponsor reads in its change logs what the group has changed since the base, up to its
 * snapshot. The WAL here says which keys the former member has written since (base.c). For each
 * table:
 *
 *	  not changed	 It is equal. The same transactions lead to the same rows on all nodes.
 *	  changed		 The rows with the changed keys are replaced by those of the sponsor. patch.c
 *					 says why the table is equal then. That also holds with second unique keys, if
 *					 neither node has a displaced row.
 *	  otherwise		 The table is compared: differences.c.
 *
 * To find the changed keys of a table, the sponsor reads all changes twice more. So a table with
 * few rows is compared, too.
 *
 * All tables are compared if the schema has changed since: the same name could mean other rows, and
 * a replayed schema change can empty a table (replay.c). The change logs have the schema changes,
 * except for those that were run by hand. So these logs are not trusted if replp2p.replicate_ddl is
 * off, or if the local schema was different.
 */
#include "postgres.h"

#include "access/heapam.h"
#include "access/table.h"
#include "access/xact.h"
#include "miscadmin.h"
#include "storage/bufmgr.h"
#include "utils/rel.h"

#include "conflict/displaced.h"
#include "join/since.h"
#include "rows/replica_identity.h"
#include "rows/row.h"
#include "rows/row_body.h"
#include "rows/values.h"
#include "support/catalog.h"
#include "support/hash_table.h"
#include "support/settings.h"
#include "transfer/key_table.h"
#include "transfer/list_columns.h"
#include "transfer/receive_table.h"

/* The rows in a page of a table that was never analyzed, roughly. */
#define ROWS_PER_PAGE 50

RpJoinRows *
rp_since_ask(RpJoin *join)
{
	P2pCopy *copy = palloc0_object(P2pCopy);
	RpJoinRows *changed;

	if (join->state == NULL || !rp_replicate_ddl ||
		rp_join_list(join, P2P_COPY_MISSING_CHANGES)->nrows > 0)
		return NULL;
	copy->what = P2P_COPY_CHANGED_TABLES;
	copy->after = *join->state;
	changed = rp_join_list_of(join, copy);
	if (changed->nrows == 0 ||
		rp_join_value(changed, changed->nrows - 1, RP_LIST_CHANGED_SCHEMA) != NULL)
	{
		ereport(LOG, errmsg("comparing all tables, because the sponsor does not know what has "
							"changed in them"));
		return NULL;
	}
	ereport(LOG, errmsg("the group has made " INT64_FORMAT " changes that this database may lack",
						rp_join_number(changed, changed->nrows - 1, RP_LIST_CHANGED_GROWTH)));
	return changed;
}

RpSince
rp_since_of(RpJoin *join, const RpBase *base, const RpJoinRows *changed, const RpJoinTable *table)
{
	RpSince since = {join, base, table, rp_table_of(table->schema, table->name)};

	since.knows_keys = rp_base_keys(base, since.relid, &since.keys);
	since.is_tracked = list_member_oid(base->former.tracked, since.relid);
	since.is_clear = changed != NULL && !list_member_oid(base->former.unclear, since.relid);
	for (int i = 0; since.is_clear && i < changed->nrows - 1; i++)
	{
		if (strcmp(rp_join_text(changed, i, RP_LIST_CHANGED_SCHEMA), table->schema) != 0 ||
			strcmp(rp_join_text(changed, i, RP_LIST_CHANGED_NAME), table->name) != 0)
			continue;
		since.is_changed = true;
		since.is_clear = !rp_join_bool(changed, i, RP_LIST_CHANGED_IS_UNCLEAR);
		since.growth = rp_join_number(changed, i, RP_LIST_CHANGED_GROWTH);
		since.nchanges = rp_join_number(changed, changed->nrows - 1, RP_LIST_CHANGED_GROWTH);
	}
	return since;
}

RpOpenRelation *
rp_since_open(const RpSince *since)
{
	RpOpenRelation *open = rp_displaced_open_any(since->relid);

	if (open == NULL)
		ereport(ERROR, errcode(ERRCODE_UNDEFINED_TABLE),
				errmsg("table \"%s\" was dropped during the join", since->table->name),
				errhint("The join is retried automatically."));
	return open;
}

/* Return whether a table has a key of built-in types, and more rows than there are changes. */
static bool
is_by_key(const RpSince *since)
{
	Relation rel = table_open(since->relid, RowExclusiveLock);
	Bitmapset *key = rp_relation_key(rel);
	double rows =
		Max(rel->rd_rel->reltuples, (double) RelationGetNumberOfBlocks(rel) * ROWS_PER_PAGE);
	bool fits = key != NULL && since->table->key != NULL && !since->is_tracked &&
				(double) since->nchanges < rows;

	for (int a = -1; (a = bms_next_member(key, a)) >= 0;)
		fits &= TupleDescAttr(RelationGetDescr(rel), a - 1)->atttypid < FirstNormalObjectId;
	table_close(rel, NoLock);
	return fits;
}

/* Store a key of RpSince.keys in open->old. Returns whether the table has a row with it. */
static bool
key_find(RpOpenRelation *open, HeapTuple key)
{
	CHECK_FOR_INTERRUPTS();
	ExecForceStoreHeapTuple(key, open->old, false);
	return rp_row_glance(open, open->old, open->local) != RP_GLANCE_NOTHING;
}

static void
written_rows_delete(const RpSince *since)
{
	RpOpenRelation *open = rp_since_open(since);
	ListCell *cell;

	open->has_triggers = false;
	foreach(cell, since->keys)
	{
		if (key_find(open, lfirst(cell)))
			simple_heap_delete(open->rel, &open->local->tts_tid);
	}
	rp_relation_close(open);
	CommandCounterIncrement();
}

/* Return the written keys that have no row now, each once, as a list of bytea *. */
static List *
missing_keys(const RpSince *since)
{
	RpOpenRelation *open = rp_since_open(since);
	HTAB *seen = rp_hash_make("replp2p missing keys", CurrentMemoryContext, 64, sizeof(RpKeyHash),
							  sizeof(RpKeyHash));
	List *missing = NIL;
	ListCell *cell;

	foreach(cell, since->keys)
	{
		bool exists = key_find(open, lfirst(cell));
		RpKeyHash hash = rp_key_hash(open->map, open->old);
		bool is_seen;

		(void) hash_search(seen, &hash, HASH_ENTER, &is_seen);
		if (!exists && !is_seen)
			missing = lappend(missing, rp_rowbody_encode(open, open->old, true));
	}
	rp_relation_close(open);
	return missing;
}

/* Copy the sponsor's rows for these keys. No key is longer than a page (base.c). */
static void
keyed_rows_copy(RpJoin *join, Relation rel, const List *keys)
{
	P2pCopy *copy = palloc_object(P2pCopy);
	uint8 *bytes = palloc(P2P_COPY_MAX_KEYS);

	for (int i = 0; i < list_length(keys);)
	{
		P2pWriter w;

		p2p_writer_init(&w, bytes, P2P_COPY_MAX_KEYS);
		for (; i < list_length(keys) && w.length < P2P_COPY_MAX_KEYS / 4; i++)
			p2p_put_block(&w, VARDATA_ANY(list_nth(keys, i)), VARSIZE_ANY_EXHDR(list_nth(keys, i)));
		if (w.overflow)
			elog(ERROR, "a key does not fit into a request");
		rp_join_request(copy, P2P_COPY_KEYED_ROWS, rel);
		copy->keys = bytes;
		copy->keys_length = w.length;
		(void) rp_join_copy_rows(join, copy, rel);
	}
}

/* All deletes come before the first insert, because of second unique keys. */
bool
rp_since_copy(const RpSince *since, uint64 *rows)
{
	RpJoin *join = since->join;
	Relation rel;
	bool done;

	if (!since->is_clear || !since->knows_keys)
		return false;
	if (!since->is_changed && since->keys == NIL)
		return true;
	if (!is_by_key(since))
		return false;
	written_rows_delete(since);
	*rows += list_length(since->keys);
	rel = table_open(since->relid, NoLock);
	done =
		!since->is_changed || rp_join_rows_replace(join, join->state, since->table->key, rel, rows);
	if (done)
		keyed_rows_copy(join, rel, missing_keys(since));
	table_close(rel, NoLock);
	return done;
}
