/*
 * displaced_filters.c
 *	  Keeps in memory which tables and keys have displaced rows.
 *
 * Two filters in memory save queries. A table without displaced rows costs nothing, and in other
 * tables only keys that may be displaced cost a query:
 *
 *	tables	those that may have displaced rows, and which of these are "due" to be judged again
 *	keys	hashes of the keys that may be displaced
 *
 * A transaction adds to the filters at once. If it fails, they contain too much, which does no
 * harm.
 *
 * Few writes concern a displaced row. So each row that was judged "watches" some hashes: of its own
 * key, of the keys of the rows that conflict with it, and of its unique values. For example, row 1
 * with the login 'ann' is displaced by row 2. It watches key 1, key 2 and 'ann', and is due when a
 * write has one of these.
 *
 * An orphan watches the values that it misses, too. Its table "awaits" the tables of these parents.
 *
 * No watch is removed, until a walk over all rows begins again. That happens when half as many rows
 * have been due as the last such walk had. So it costs a constant for each due row.
 */
#include "postgres.h"

#include "utils/memutils.h"

#include "conflict/displaced_filters.h"
#include "node/workers/worker.h"
#include "rows/foreign_keys.h"
#include "server/callbacks.h"
#include "support/hash_table.h"
#include "versions/removals.h"

typedef struct TableEntry
{
	Oid relid;
	RpDisplacedNews news;
	MemoryContext memory;   /* of the following; NULL: no walk has begun */
	HTAB *watches;          /* Watch */
	List *indexes;          /* OIDs */
	List *touched;          /* Watch * */
	List *awaited_keys;     /* OIDs of the foreign keys for which it is in `awaited` */
	uint64 keys_generation; /* rp_foreign_keys_generation() when its news were taken */
	uint64 due_rows;        /* that were taken since the last walk over all rows */
} TableEntry;

typedef struct Watcher
{
	struct Watcher *next;
	RpKeyHash row;
} Watcher;

typedef struct Watch
{
	RpKeyHash hash;
	Watcher *first;
	bool is_touched;
} Watch;

typedef struct KeyEntry
{
	RpKeyHash hash;
	Oid relid;
	bool is_claim;
} KeyEntry;

/* A table in which orphans may get their parents. */
typedef struct AwaitedEntry
{
	Oid relid;
	List *children; /* OIDs, in TopMemoryContext */
} AwaitedEntry;

/* The filters: tables with displaced rows (TableEntry), and the keys of these rows (KeyEntry). */
static HTAB *tables = NULL;
static HTAB *keys = NULL;
static HTAB *awaited = NULL; /* AwaitedEntry */

/* Relation cache callback. If a unique index is dropped, the rows that it has displaced return. */
static void
relation_changed(Oid relid)
{
	HASH_SEQ_STATUS scan;
	TableEntry *table;

	hash_seq_init(&scan, tables);
	while ((table = hash_seq_search(&scan)) != NULL)
		table->news.may_be_altered |= !OidIsValid(relid) || relid == table->relid;
}

static void
filters_create(void)
{
	keys = rp_hash_make("replp2p displaced keys", TopMemoryContext, 64, sizeof(RpKeyHash),
						sizeof(KeyEntry));
	tables = rp_hash_make("replp2p displaced tables", TopMemoryContext, 64, sizeof(Oid),
						  sizeof(TableEntry));
	awaited = rp_hash_make("replp2p awaited tables", TopMemoryContext, 64, sizeof(Oid),
						   sizeof(AwaitedEntry));
	rp_relations_watch(relation_changed);
}

static TableEntry *
table_find(Oid relid)
{
	return rp_displaced_is_empty() ? NULL : hash_search(tables, &relid, HASH_FIND, NULL);
}

void
rp_displaced_filters_add(Oid relid, RpKeyHash hash)
{
	bool found;
	TableEntry *table;
	KeyEntry *key;

	if (tables == NULL)
		filters_create();
	table = hash_search(tables, &relid, HASH_ENTER, &found);
	if (!found)
	{
		*table = (TableEntry) {relid, {.all_are_due = true}};
		rp_removals_count_displacing(rp_this_node(), relid, 1);
	}
	key = hash_search(keys, &hash, HASH_ENTER, &found);
	*key = (KeyEntry) {hash, relid};
	rp_displaced_watch(relid, hash, hash);
	rp_displaced_touch_hash(relid, hash);
}

bool
rp_displaced_may_be_in_table(Oid relid)
{
	return table_find(relid) != NULL;
}

bool
rp_displaced_may_have_key(RpKeyHash hash)
{
	return !rp_displaced_is_empty() && hash_search(keys, &hash, HASH_FIND, NULL) != NULL;
}

bool
rp_displaced_is_empty(void)
{
	return tables == NULL || hash_get_num_entries(tables) == 0;
}

bool
rp_displaced_any_dirty(void)
{
	HASH_SEQ_STATUS scan;
	TableEntry *table;
	bool dirty = false;

	if (rp_displaced_is_empty())
		return false;
	hash_seq_init(&scan, tables);
	while ((table = hash_seq_search(&scan)) != NULL)
		dirty |= rp_displaced_is_dirty(table->relid);
	return dirty;
}

void
rp_displaced_touch_table(Oid relid)
{
	TableEntry *table = table_find(relid);

	if (table != NULL)
		table->news.all_are_due = true;
}

void
rp_displaced_touch(Oid relid)
{
	const ListCell *cell;

	rp_displaced_touch_table(relid);
	foreach(cell, rp_displaced_awaiting(relid))
		rp_displaced_touch_table(lfirst_oid(cell));
}

/* Return the entry of a table, unless all its rows are due anyway. */
static TableEntry *
table_if_watched(Oid relid)
{
	TableEntry *table = table_find(relid);

	Assert(table == NULL || table->news.all_are_due || table->watches != NULL);
	return table != NULL && !table->news.all_are_due ? table : NULL;
}

bool
rp_displaced_is_watched(Oid relid)
{
	return table_if_watched(relid) != NULL;
}

void
rp_displaced_touch_hash(Oid relid, RpKeyHash hash)
{
	TableEntry *table = table_if_watched(relid);
	Watch *watch = table != NULL ? hash_search(table->watches, &hash, HASH_FIND, NULL) : NULL;
	MemoryContext old;

	if (watch == NULL || watch->is_touched)
		return;
	old = MemoryContextSwitchTo(table->memory);
	table->touched = lappend(table->touched, watch);
	watch->is_touched = true;
	MemoryContextSwitchTo(old);
}

void
rp_displaced_touch_logged(Oid relid)
{
	TableEntry *table = table_find(relid);
	const ListCell *cell;

	if (table != NULL)
		table->news.has_logged_writes = true;
	foreach(cell, rp_displaced_awaiting(relid))
	{
		MemoryContext old;

		if ((table = table_if_watched(lfirst_oid(cell))) == NULL)
			continue;
		old = MemoryContextSwitchTo(table->memory);
		table->news.written_parents = list_append_unique_oid(table->news.written_parents, relid);
		MemoryContextSwitchTo(old);
	}
}

void
rp_displaced_await(Oid relid, Oid foreign_key, const List *parents)
{
	TableEntry *table = table_if_watched(relid);
	const ListCell *cell;
	MemoryContext old;

	if (table == NULL || list_member_oid(table->awaited_keys, foreign_key))
		return;
	old = MemoryContextSwitchTo(TopMemoryContext);
	foreach(cell, parents)
	{
		bool found;
		AwaitedEntry *parent = hash_search(awaited, &lfirst_oid(cell), HASH_ENTER, &found);

		parent->children = list_append_unique_oid(found ? parent->children : NIL, relid);
	}
	MemoryContextSwitchTo(table->memory);
	table->awaited_keys = lappend_oid(table->awaited_keys, foreign_key);
	MemoryContextSwitchTo(old);
}

const List *
rp_displaced_awaiting(Oid parent)
{
	const AwaitedEntry *entry =
		rp_displaced_is_empty() ? NULL : hash_search(awaited, &parent, HASH_FIND, NULL);

	return entry != NULL ? entry->children : NIL;
}

bool
rp_displaced_set_claim(RpKeyHash hash, bool is_claim)
{
	KeyEntry *key = hash_search(keys, &hash, HASH_FIND, NULL);
	bool is_news = key != NULL && key->is_claim != is_claim;

	if (is_news)
		key->is_claim = is_claim;
	return is_news;
}

bool
rp_displaced_is_claim(RpKeyHash hash)
{
	const KeyEntry *key = hash_search(keys, &hash, HASH_FIND, NULL);

	return key != NULL && key->is_claim;
}

List *
rp_displaced_watchers(Oid relid, RpKeyHash watched)
{
	const TableEntry *table = table_if_watched(relid);
	Watch *watch = table != NULL ? hash_search(table->watches, &watched, HASH_FIND, NULL) : NULL;
	List *rows = NIL;

	for (Watcher *watcher = watch ? watch->first : NULL; watcher != NULL; watcher = watcher->next)
		rows = lappend(rows, &watcher->row);
	return rows;
}

static Watch *
watch_enter(const TableEntry *table, RpKeyHash hash)
{
	bool found;
	Watch *watch = hash_search(table->watches, &hash, HASH_ENTER, &found);

	if (!found)
		*watch = (Watch) {hash};
	return watch;
}

void
rp_displaced_watch(Oid relid, RpKeyHash watched, RpKeyHash row)
{
	const TableEntry *table = table_if_watched(relid);
	Watcher *watcher;
	Watch *watch;

	if (table == NULL)
		return;
	watch = watch_enter(table, watched);
	if (watch->first != NULL && memcmp(&watch->first->row, &row, sizeof(row)) == 0)
		return;
	watcher = MemoryContextAlloc(table->memory, sizeof(Watcher));
	*watcher = (Watcher) {watch->first, row};
	watch->first = watcher;
}

/* A walk over all rows watches each pin that it does not delete. */
bool
rp_displaced_may_be_pinned(Oid relid, RpKeyHash hash)
{
	const TableEntry *table = table_find(relid);

	return table != NULL && (table->news.all_are_due || table->news.rows == 0 ||
							 hash_search(table->watches, &hash, HASH_FIND, NULL) != NULL);
}

void
rp_displaced_note_pin(Oid relid, RpKeyHash hash)
{
	const TableEntry *table = table_if_watched(relid);

	if (table != NULL)
		(void) watch_enter(table, hash);
}

bool
rp_displaced_is_dirty(Oid relid)
{
	const TableEntry *table = table_find(relid);

	return table != NULL &&
		   (table->news.all_are_due || table->news.has_logged_writes ||
			table->news.written_parents != NIL || table->news.may_be_altered ||
			table->keys_generation != rp_foreign_keys_generation() || table->touched != NIL);
}

RpDisplacedNews
rp_displaced_news_take(Oid relid)
{
	TableEntry *table = table_find(relid);
	RpDisplacedNews news = table->news;

	/* rp_displaced_watches_reset() clears all_are_due */
	table->news.has_logged_writes = table->news.may_be_altered = false;
	news.written_parents = list_copy(table->news.written_parents);
	list_free(table->news.written_parents);
	table->news.written_parents = NIL;
	table->keys_generation = rp_foreign_keys_generation();
	return news;
}

List *
rp_displaced_touched_take(Oid relid)
{
	TableEntry *table = table_find(relid);
	const ListCell *cell;
	List *rows = NIL;

	foreach(cell, table->touched)
	{
		Watch *watch = lfirst(cell);

		watch->is_touched = false;
		for (Watcher *watcher = watch->first; watcher != NULL; watcher = watcher->next)
			rows = lappend(rows, &watcher->row);
	}
	list_free(table->touched);
	table->touched = NIL;
	table->due_rows += list_length(rows);
	return rows;
}

List *
rp_displaced_due_take(Oid relid, bool *all_are_due)
{
	List *rows = rp_displaced_touched_take(relid);
	const TableEntry *table = table_find(relid);

	*all_are_due = table->news.all_are_due || 2 * table->due_rows >= table->news.rows;
	return *all_are_due ? NIL : rows;
}

void
rp_displaced_watches_reset(Oid relid, const List *indexes)
{
	TableEntry *table = table_find(relid);
	MemoryContext old;

	if (table->memory != NULL)
		MemoryContextDelete(table->memory);
	*table = (TableEntry) {relid, {.all_are_due = true}, .keys_generation = table->keys_generation};
	table->memory =
		AllocSetContextCreate(TopMemoryContext, "replp2p watches", ALLOCSET_DEFAULT_SIZES);
	table->watches =
		rp_hash_make("replp2p watches", table->memory, 64, sizeof(RpKeyHash), sizeof(Watch));
	old = MemoryContextSwitchTo(table->memory);
	table->indexes = list_copy(indexes);
	MemoryContextSwitchTo(old);
	table->news.all_are_due = false;
}

bool
rp_displaced_watches_fit(Oid relid, const List *indexes)
{
	return equal(table_find(relid)->indexes, indexes);
}

void
rp_displaced_watches_complete(Oid relid, uint64 rows)
{
	table_find(relid)->news.rows = rows;
}

List *
rp_displaced_tables(void)
{
	HASH_SEQ_STATUS scan;
	TableEntry *table;
	List *relids = NIL;

	if (rp_displaced_is_empty())
		return NIL;
	hash_seq_init(&scan, tables);
	while ((table = hash_seq_search(&scan)) != NULL)
		relids = lappend_oid(relids, table->relid);
	return relids;
}

void
rp_displaced_table_done(Oid relid)
{
	HASH_SEQ_STATUS scan;
	const TableEntry *table = table_find(relid);
	AwaitedEntry *parent;
	KeyEntry *key;

	if (table == NULL)
		return;
	if (table->memory != NULL)
		MemoryContextDelete(table->memory);
	(void) hash_search(tables, &relid, HASH_REMOVE, NULL);
	rp_removals_count_displacing(rp_this_node(), relid, -1);
	hash_seq_init(&scan, awaited);
	while ((parent = hash_seq_search(&scan)) != NULL)
		parent->children = list_delete_oid(parent->children, relid);
	hash_seq_init(&scan, keys);
	while ((key = hash_seq_search(&scan)) != NULL)
	{
		if (key->relid == relid)
			(void) hash_search(keys, &key->hash, HASH_REMOVE, NULL);
	}
}
