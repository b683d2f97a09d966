/*
 * displaced_filters.c
 *	  Keeps in memory which tables and keys have displaced rows.
 *
 * Two filters in memory save queries. A table without displaced rows costs nothing, and in other
 * tables only keys that may be displaced cost a query:
 *
 *	tables	those that may have displaced rows, and whether these must be judged again
 *	keys	hashes of the keys that may be displaced
 *
 * A transaction adds to the filters at once. If it fails, they contain too much, which does no
 * harm.
 */
#include "postgres.h"

#include "utils/memutils.h"

#include "conflict/displaced_filters.h"
#include "server/callbacks.h"
#include "support/hash_table.h"

typedef struct TableEntry
{
	Oid relid;
	bool dirty; /* changed since its displaced rows were judged */
} TableEntry;

typedef struct KeyEntry
{
	RpKeyHash hash;
	Oid relid;
} KeyEntry;

/* The filters: tables with displaced rows (TableEntry), and the keys of these rows (KeyEntry). */
static HTAB *tables = NULL;
static HTAB *keys = NULL;

/* Relation cache callback. If a unique index is dropped, the rows that it has displaced return. */
static void
relation_changed(Oid relid)
{
	HASH_SEQ_STATUS scan;
	TableEntry *table;

	if (OidIsValid(relid))
	{
		rp_displaced_touch(relid);
		return;
	}
	hash_seq_init(&scan, tables);
	while ((table = hash_seq_search(&scan)) != NULL)
		table->dirty = true;
}

static void
filters_create(void)
{
	keys = rp_hash_make("replp2p displaced keys", TopMemoryContext, 64, sizeof(RpKeyHash),
						sizeof(KeyEntry));
	tables = rp_hash_make("replp2p displaced tables", TopMemoryContext, 64, sizeof(Oid),
						  sizeof(TableEntry));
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
	table->dirty = true;
	key = hash_search(keys, &hash, HASH_ENTER, &found);
	key->relid = relid;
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
		dirty |= table->dirty;
	return dirty;
}

void
rp_displaced_touch(Oid relid)
{
	rp_displaced_set_dirty(relid, true);
}

bool
rp_displaced_is_dirty(Oid relid)
{
	TableEntry *table = table_find(relid);

	return table != NULL && table->dirty;
}

void
rp_displaced_set_dirty(Oid relid, bool dirty)
{
	TableEntry *table = table_find(relid);

	if (table)
		table->dirty = dirty;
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
	KeyEntry *key;

	if (table_find(relid) == NULL)
		return;
	(void) hash_search(tables, &relid, HASH_REMOVE, NULL);
	hash_seq_init(&scan, keys);
	while ((key = hash_seq_search(&scan)) != NULL)
	{
		if (key->relid == relid)
			(void) hash_search(keys, &key->hash, HASH_REMOVE, NULL);
	}
}
