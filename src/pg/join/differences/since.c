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
 *	  appended		 It has no key, and both sides have only inserted: appended.c.
 *	  otherwise		 The table is compared: differences.c.
 *
 * To find the changed keys of a table, the sponsor reads all changes twice more. So a table with
 * few rows is compared, too.
 *
 * All tables are compared if the schema has changed since: the same name could mean other rows, and
 * a replayed schema change can empty a table (replay.c). The change logs have the schema changes,
 * except for those that were run by hand. So these logs are not trusted if replp2p.replicate_ddl is
 * off, or if the local schema was different. A join that has nothing to publish compares only the
 * tables that layouts.c finds.
 */
#include "postgres.h"

#include "access/heapam.h"
#include "access/table.h"
#include "access/xact.h"
#include "miscadmin.h"
#include "storage/bufmgr.h"
#include "utils/rel.h"

#include "conflict/displaced.h"
#include "join/differences/since.h"
#include "join/rewind/layouts.h"
#include "query/catalog.h"
#include "rights/owner.h"
#include "rows/key_hash.h"
#include "rows/row.h"
#include "rows/row_body.h"
#include "support/hash_table.h"
#include "support/settings.h"
#include "tables/replica_identity.h"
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
		rp_join_value(changed, changed->nrows - 1, RP_LIST_CHANGED_SCHEMA) != NULL ||
		(!rp_layouts_are_followed(join) &&
		 rp_join_bool(changed, changed->nrows - 1, RP_LIST_CHANGED_IS_UNCLEAR)))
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

	since.written = rp_base_written(base, since.relid);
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

/* Return whether a table has a key, and more rows than there are changes. */
static bool
is_by_key(const RpSince *since)
{
	Relation rel = table_open(since->relid, RowExclusiveLock);
	double rows =
		Max(rel->rd_rel->reltuples, (double) RelationGetNumberOfBlocks(rel) * ROWS_PER_PAGE);
	bool fits = rp_relation_key(rel) != NULL && since->table->key != NULL &&
				(double) since->nchanges < rows;

	table_close(rel, NoLock);
	return fits;
}

bool
rp_since_keys_visit(const RpSince *since, P2pCopyWhat what, const P2pVector *after,
					RpOpenRelation *open, void (*visit)(TupleTableSlot *key, void *arg), void *arg)
{
	P2pCopy *copy = palloc_object(P2pCopy);

	if (!since->is_changed)
		return true;
	rp_join_request(copy, what, open->rel);
	copy->after = *after;
	if (rp_key_table_fill_logged(since->join, copy, open->rel, since->table->key) < 0)
		return false;
	rp_key_table_visit(open->old, visit, arg);
	rp_key_table_drop();
	return true;
}

typedef struct Deleting
{
	RpOpenRelation *open;
	uint64 nrows;
} Deleting;

/* Delete the row with a key, if there is one. */
static void
row_delete(TupleTableSlot *key, void *arg)
{
	Deleting *deleting = arg;
	RpOpenRelation *open = deleting->open;
	RpOwner before;

	CHECK_FOR_INTERRUPTS();
	rp_owner_begin(open->map->role, &before);
	if (rp_row_find_optimistic(open, key, open->local) != RP_LOOKUP_NOTHING)
	{
		simple_heap_delete(open->rel, &open->local->tts_tid);
		deleting->nrows++;
	}
	rp_owner_end(&before);
}

/* Delete the rows that either side has written. Returns their number; -1 if they are not known. */
static int64
written_rows_delete(const RpSince *since)
{
	RpOpenRelation *open = rp_since_open(since);
	Deleting deleting = {open};
	P2pCopyWhat what =
		rp_layouts_are_followed(since->join) ? P2P_COPY_LOGGED_KEYS : P2P_COPY_CHANGED_KEYS;
	bool is_clear =
		rp_since_keys_visit(since, what, since->join->state, open, row_delete, &deleting);
	ListCell *cell;

	foreach(cell, is_clear ? since->written.keys : NIL)
	{
		ExecForceStoreHeapTuple(((RpWrittenKey *) lfirst(cell))->row, open->old, false);
		row_delete(open->old, &deleting);
	}
	rp_relation_close(open);
	CommandCounterIncrement();
	return is_clear ? (int64) deleting.nrows : -1;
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

	foreach(cell, since->written.keys)
	{
		RpOwner before;
		RpKeyHash hash;
		bool is_seen;

		CHECK_FOR_INTERRUPTS();
		ExecForceStoreHeapTuple(((RpWrittenKey *) lfirst(cell))->row, open->old, false);
		rp_owner_begin(open->map->role, &before);
		hash = rp_key_hash(open->map, open->old);
		(void) hash_search(seen, &hash, HASH_ENTER, &is_seen);
		if (!is_seen && rp_row_find_optimistic(open, open->old, open->local) == RP_LOOKUP_NOTHING)
			missing = lappend(missing, rp_rowbody_encode(open, open->old, true));
		rp_owner_end(&before);
	}
	rp_relation_close(open);
	return missing;
}

/* Copy the sponsor's rows for these keys. Adds to *nrows. Returns false if a key is too long. */
static bool
keyed_rows_copy(RpJoin *join, Relation rel, const List *keys, int64 *nrows)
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
			return false;
		rp_join_request(copy, P2P_COPY_KEYED_ROWS, rel);
		copy->keys = bytes;
		copy->keys_length = w.length;
		*nrows += rp_join_copy_rows(join, copy, rel);
	}
	return true;
}

int64
rp_since_rows_copy(const RpSince *since, P2pCopyWhat what, Relation rel)
{
	P2pCopy *copy = palloc_object(P2pCopy);

	rp_join_request(copy, what, rel);
	copy->after = *since->join->state;
	return since->is_changed ? rp_join_copy_rows(since->join, copy, rel) : 0;
}

/* All deletes come before the first insert, because of second unique keys. */
bool
rp_since_copy(const RpSince *since, uint64 *rows)
{
	Relation rel;
	int64 ndeleted;
	int64 ncopied;
	bool done;

	if (!since->is_clear || !since->written.knows_keys)
		return false;
	if (!since->is_changed && since->written.keys == NIL)
		return true;
	if (!is_by_key(since) || (ndeleted = written_rows_delete(since)) < 0)
		return false;
	rel = table_open(since->relid, NoLock);
	ncopied = rp_since_rows_copy(since, P2P_COPY_CHANGED_ROWS, rel);
	done = keyed_rows_copy(since->join, rel, missing_keys(since), &ncopied);
	table_close(rel, NoLock);
	*rows += (uint64) Max(ndeleted, ncopied);
	return done;
}
