/*
 * reader.c
 *	  A parallel worker that reads the pages for a few changes, and writes nothing (read_ahead.c).
 *
 * For an update or delete, it looks up the row. For a new row, it searches each B-tree index for
 * the place of the new entry. It leaves out what would run code of users: indexes on expressions,
 * and columns of composite types, arrays and ranges. It skips a table that is locked.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/table.h"
#include "access/tableam.h"
#include "access/xact.h"
#include "catalog/pg_am.h"
#include "catalog/pg_type.h"
#include "storage/lmgr.h"
#include "utils/datum.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"
#include "utils/snapmgr.h"

#include "apply/group/pool.h"
#include "apply/group/pool_worker.h"
#include "node/workers/worker.h"
#include "rights/calls.h"
#include "rights/owner.h"
#include "rows/key_scan.h"
#include "rows/row_decode.h"
#include "server/compat_indexes.h"
#include "support/settings.h"
#include "wal/barrier.h"

/* The server first evicts pages that were used only once. So each page is used more often. */
#define TOUCHES 3

typedef struct Table
{
	RpRelationMap *map;
	Relation rel;
	List *indexes;        /* the B-trees; Relation */
	Relation key_index;   /* one of them, or NULL */
	Bitmapset *searched;  /* their columns that can be read, from 0 */
	TupleTableSlot *row;  /* these values of the change */
	TupleTableSlot *here; /* the row in the table */
} Table;

static bool
type_is_scalar(Oid type)
{
	type = getBaseType(type);
	return (get_typtype(type) == TYPTYPE_BASE && !type_is_array(type)) || type_is_enum(type);
}

static void
indexes_open(Table *table)
{
	ListCell *cell;

	foreach(cell, RelationGetIndexList(table->rel))
	{
		Relation index = index_open(lfirst_oid(cell), AccessShareLock);

		if (index->rd_rel->relam != BTREE_AM_OID || !index->rd_index->indisvalid)
		{
			index_close(index, AccessShareLock);
			continue;
		}
		table->indexes = lappend(table->indexes, index);
		if (table->map->has_key && lfirst_oid(cell) == table->map->key_index)
			table->key_index = index;
		for (int k = 0; k < index->rd_index->indnkeyatts; k++)
		{
			int a = index->rd_index->indkey.values[k] - 1;

			if (a >= 0 && type_is_scalar(TupleDescAttr(table->map->desc, a)->atttypid))
				table->searched = bms_add_member(table->searched, a);
		}
	}
}

/* Search an index for the leading columns of table->row. Returns whether `found` has got a row. */
static bool
index_search(Table *table, Relation index, TupleTableSlot *found)
{
	ScanKeyData keys[INDEX_MAX_KEYS];
	IndexScanDesc scan;
	bool exists = false;
	int n;

	for (n = 0; n < index->rd_index->indnkeyatts; n++)
	{
		int a = index->rd_index->indkey.values[n] - 1;

		if (a < 0 || table->row->tts_isnull[a])
			break;
		rp_scan_key_equal(&keys[n], index, n, table->row->tts_values[a]);
	}
	if (n == 0)
		return false;
	scan = rp_index_scan_begin(table->rel, index, GetActiveSnapshot(), n);
	index_rescan(scan, keys, n, NULL, 0);
	if (found != NULL)
		exists = index_getnext_slot(scan, ForwardScanDirection, found);
	else
		(void) index_getnext_tid(scan, ForwardScanDirection);
	index_endscan(scan);
	return exists;
}

/* Return whether an update will probably need no new index entries. */
static bool
is_heap_only(Table *table)
{
	for (int a = -1; (a = bms_next_member(table->searched, a)) >= 0;)
	{
		Form_pg_attribute column = TupleDescAttr(table->map->desc, a);
		bool isnull;
		Datum old = slot_getattr(table->here, a + 1, &isnull);

		if (isnull != table->row->tts_isnull[a] ||
			(!isnull &&
			 !datum_image_eq(old, table->row->tts_values[a], column->attbyval, column->attlen)))
			return false;
	}
	return true;
}

static void
change_read(Table *table, RpSetChange *change)
{
	P2pValue *values = change->new_values != NULL ? change->new_values : change->old_values;
	bool exists;
	ListCell *cell;

	for (uint32 i = 0; i < table->map->remote.ncolumns; i++)
	{
		int a = table->map->columns[i].attno;

		if (a < 0 || !bms_is_member(a, table->searched))
			values[i].kind = P2P_VALUE_ABSENT;
	}
	rp_values_to_slot(table->map, values, table->row, NULL, NULL);
	exists = table->key_index != NULL && index_search(table, table->key_index, table->here);
	if (change->tag == P2P_TAG_DELETE || (exists && is_heap_only(table)))
		return;
	foreach(cell, table->indexes)
	{
		if (lfirst(cell) != table->key_index)
			(void) index_search(table, lfirst(cell), NULL);
	}
}

/* Lock a table, and return its map. NULL: it is missing, or locked. */
static RpRelationMap *
map_lock(const P2pRelation *described)
{
	Oid relid = rp_relation_map_for_reading(described, NULL, CurrentMemoryContext)->relid;
	RpRelationMap *map;

	if (!OidIsValid(relid) || !ConditionalLockRelationOid(relid, AccessShareLock))
		return NULL;
	/* the table may have changed before the lock */
	map = rp_relation_map_for_reading(described, NULL, CurrentMemoryContext);
	return map->relid == relid && !map->stale ? map : NULL;
}

/* Read the pages for the changes of one table of a set. */
static void
table_read(RpChangeSet *set, int number)
{
	RpRelationMap *map = map_lock(&set->tables[number].described);
	Table table = {map};
	RpOwner before;
	ListCell *cell;

	if (map == NULL || map->converts || (map->owner_differs && !rp_allow_different_owners))
		return;
	table.rel = table_open(map->relid, NoLock);
	table.row = MakeSingleTupleTableSlot(map->desc, &TTSOpsVirtual);
	table.here = table_slot_create(table.rel, NULL);
	rp_owner_begin(map->role, &before);
	indexes_open(&table);
	for (RpSetChange *change = set->first; change != NULL; change = change->next)
	{
		for (int i = 0; i < TOUCHES && change->table == number; i++)
			change_read(&table, change);
	}
	rp_owner_end(&before);
	ExecDropSingleTupleTableSlot(table.here);
	foreach(cell, table.indexes)
		index_close(lfirst(cell), AccessShareLock);
	table_close(table.rel, AccessShareLock);
}

static void
set_read(RpMailbox *task)
{
	rp_waits_limit(1, 0);
	StartTransactionCommand();
	PushActiveSnapshot(GetTransactionSnapshot());
	for (int i = 0; i < task->set.used.tables; i++)
		table_read(&task->set, i);
	PopActiveSnapshot();
	CommitTransactionCommand();
}

void
rp_reader_main(Datum dboid)
{
	rp_only_c_functions = true;
	rp_pool_serve(dboid, set_read);
}
