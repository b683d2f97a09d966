/*
 * key_table.c
 *	  Deletes rows of a copied table by their keys, with a temporary table of keys.
 *
 * Used by join/tables/renew.c and join/tables/patch.c. Types, operators and index expressions of
 * the copied table can execute code of its owner. So the temporary table belongs to this owner,
 * too, and is filled and read with the owner's rights. A query only finds the rows. They are
 * deleted without the executor, so no trigger or rule fires, as none does for the rows that are
 * copied.
 *
 * The table lasts for one transaction, but is in no temporary schema. Any role can leave more
 * objects in such a schema than its next user can drop.
 */
#include "postgres.h"

#include "access/table.h"
#include "access/tableam.h"
#include "access/transam.h"
#include "access/tupconvert.h"
#include "access/xact.h"
#include "catalog/heap.h"
#include "catalog/namespace.h"
#include "commands/tablecmds.h"
#include "executor/spi.h"
#include "miscadmin.h"
#include "nodes/makefuncs.h"
#include "storage/lmgr.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"
#include "utils/snapmgr.h"

#include "node/subjects/fences.h"
#include "query/catalog.h"
#include "query/pinned_name.h"
#include "query/sql_command.h"
#include "rights/actor.h"
#include "rights/owner.h"
#include "rows/key_scan.h"
#include "server/compat_indexes.h"
#include "server/compat_tables.h"
#include "support/attempt.h"
#include "support/pinned_settings.h"
#include "tables/replica_identity.h"
#include "transfer/key_table.h"
#include "transfer/receive_table.h"

/* Return the name of the table of keys, without its schema. */
static char *
keys_name(void)
{
	return psprintf("keys_%d", MyProcPid);
}

/* That table in a format, with keys_name() as the argument. */
#define KEYS RP_SCHEMA ".%s"

/* Execute a statement as a superuser. */
static uint64
statement_run(const char *sql, int expected)
{
	uint64 n = rp_catalog_execute(sql, expected, NULL, 0);

	CommandCounterIncrement();
	return n;
}

/* A DestReceiver that deletes the rows whose ctids it gets. */
typedef struct Deleter
{
	DestReceiver receiver;
	Relation rel;
	uint64 ndeleted;
} Deleter;

static bool
deleter_take(TupleTableSlot *slot, DestReceiver *self)
{
	bool is_null;

	simple_table_tuple_delete(((Deleter *) self)->rel,
							  (ItemPointer) DatumGetPointer(slot_getattr(slot, 1, &is_null)),
							  GetActiveSnapshot());
	((Deleter *) self)->ndeleted++;
	return true;
}

/*
 * Delete the rows of a table that meet a condition, which is "WHERE ..." or "". alias is the
 * table's name there, or "". Returns their number. Row-level security does not apply.
 */
static uint64
rows_delete(Relation rel, const char *alias, const char *condition)
{
	Deleter deleter = {*None_Receiver, rel};
	SPIExecuteOptions options = {.dest = &deleter.receiver};
	char *sql = psprintf("SELECT ctid FROM ONLY %s %s %s", rp_pinned_name(RelationGetRelid(rel)),
						 alias, condition);
	RpOwner before;

	deleter.receiver.receiveSlot = deleter_take;
	LockRelation(rel, RowExclusiveLock);
	rp_owner_begin(rel->rd_rel->relowner, &before);
	rp_setting_override("max_parallel_workers_per_gather", "0"); /* parallel mode forbids writes */
	rp_owner_statement_declare(sql, RelationGetRelid(rel));
	if (SPI_connect() != SPI_OK_CONNECT || SPI_execute_extended(sql, &options) < 0 ||
		SPI_finish() != SPI_OK_FINISH)
		elog(ERROR, "could not run \"%s\"", sql);
	rp_owner_statement_declare(NULL, InvalidOid);
	rp_owner_end(&before);
	CommandCounterIncrement();
	return deleter.ndeleted;
}

/* Return the quoted name of a table. */
static const char *
quoted_name(Relation rel)
{
	return rp_pinned_name(RelationGetRelid(rel));
}

/* Open the temporary table. */
static Relation
keys_open(LOCKMODE lock)
{
	return table_open(RangeVarGetRelid(makeRangeVar(RP_SCHEMA, keys_name(), -1), NoLock, false),
					  lock);
}

/* For another type, ANALYZE can call a function of its owner, such as the subtype_diff of a range.
 */
static bool
has_only_builtin_types(Relation keys)
{
	for (int i = 0; i < RelationGetDescr(keys)->natts; i++)
	{
		if (TupleDescAttr(RelationGetDescr(keys), i)->atttypid >= FirstNormalObjectId)
			return false;
	}
	return true;
}

int64
rp_key_table_fill(RpJoin *join, const P2pCopy *copy, Relation rel, const char *key)
{
	Oid owner = rel->rd_rel->relowner;
	Relation keys;
	bool can_analyze;
	int64 n;

	statement_run(psprintf("CREATE UNLOGGED TABLE " KEYS " AS SELECT %s FROM %s WITH NO DATA",
						   keys_name(), key, quoted_name(rel)),
				  SPI_OK_UTILITY);
	statement_run(psprintf("ALTER TABLE " KEYS " OWNER TO %s", keys_name(),
						   quote_identifier(GetUserNameFromId(owner, false))),
				  SPI_OK_UTILITY);
	keys = keys_open(RowExclusiveLock);
	register_on_commit_action(RelationGetRelid(keys), ONCOMMIT_DROP);
	n = rp_join_copy_rows(join, copy, keys);
	can_analyze = has_only_builtin_types(keys);
	table_close(keys, NoLock);
	if (can_analyze)
		statement_run(psprintf("ANALYZE " KEYS, keys_name()), SPI_OK_UTILITY);
	return n;
}

/* The arguments and the result of rp_key_table_fill(). */
typedef struct Filling
{
	RpJoin *join;
	const P2pCopy *copy;
	Relation rel;
	const char *key;
	int64 nkeys;
} Filling;

static void
filling_run(void *arg)
{
	Filling *filling = arg;

	filling->nkeys = rp_key_table_fill(filling->join, filling->copy, filling->rel, filling->key);
}

/* Return whether a key can have caused an ERROR. Otherwise another attempt may get all keys. */
static bool
is_of_key(int sqlerrcode)
{
	return rp_error_is_lasting(sqlerrcode) &&
		   ERRCODE_TO_CATEGORY(sqlerrcode) != ERRCODE_CONNECTION_EXCEPTION;
}

/* The donor sends a row of NULLs if it does not know all keys. */
int64
rp_key_table_fill_logged(RpJoin *join, const P2pCopy *copy, Relation rel, const char *key)
{
	Filling filling = {join, copy, rel, key};

	if (rp_attempt_if(filling_run, &filling, is_of_key) != NULL)
	{
		rp_join_answer_skip(join);
		return -1;
	}
	if (statement_run(psprintf("SELECT FROM " KEYS " k WHERE NOT (ROW(k.*) IS NOT NULL) LIMIT 1",
							   keys_name()),
					  SPI_OK_SELECT) == 0)
		return filling.nkeys;
	rp_key_table_drop();
	return -1;
}

void
rp_key_table_visit(TupleTableSlot *row, void (*visit)(TupleTableSlot *key, void *arg), void *arg)
{
	Relation keys = keys_open(AccessShareLock);
	AttrMap *columns = make_attrmap(row->tts_tupleDescriptor->natts);
	Snapshot snapshot = RegisterSnapshot(GetLatestSnapshot());
	TableScanDesc scan = rp_table_scan_begin(keys, snapshot);
	TupleTableSlot *key = table_slot_create(keys, NULL);

	for (int a = 0; a < columns->maplen; a++)
		columns->attnums[a] =
			get_attnum(RelationGetRelid(keys),
					   NameStr(TupleDescAttr(row->tts_tupleDescriptor, a)->attname));
	while (table_scan_getnextslot(scan, ForwardScanDirection, key))
	{
		CHECK_FOR_INTERRUPTS();
		visit(execute_attr_map_slot(columns, key, row), arg);
	}
	ExecDropSingleTupleTableSlot(key);
	table_endscan(scan);
	UnregisterSnapshot(snapshot);
	table_close(keys, NoLock);
}

/* Return the SQL condition that t and k have the same key. */
static char *
keys_equal(void)
{
	Relation keys = keys_open(AccessShareLock);
	TupleDesc desc = RelationGetDescr(keys);
	StringInfoData condition;

	initStringInfo(&condition);
	for (int i = 0; i < desc->natts; i++)
	{
		Form_pg_attribute att = TupleDescAttr(desc, i);
		const char *name = quote_identifier(NameStr(att->attname));

		if (i > 0)
			appendStringInfoString(&condition, " AND ");
		/*
		 * Another type can have its operators in any schema, and its owner can define its casts.
		 * Arrays of records are compared by the default operator classes.
		 */
		if (att->atttypid < FirstNormalObjectId)
			appendStringInfo(&condition, "k.%s = t.%s", name, name);
		else
			appendStringInfo(&condition, "ARRAY[ROW(k.%s)] = ARRAY[ROW(t.%s)]", name, name);
	}
	table_close(keys, NoLock);
	return condition.data;
}

uint64
rp_key_table_delete(Relation rel, bool listed)
{
	return rows_delete(rel, "t",
					   psprintf("WHERE %s EXISTS (SELECT FROM " KEYS " k WHERE %s)",
								listed ? "" : "NOT", keys_name(), keys_equal()));
}

/* Deletes rows through the index of the key. */
typedef struct Lookup
{
	RpTableKey key;
	IndexScanDesc scan;
	TupleTableSlot *found;
	uint64 ndeleted;
} Lookup;

/* Callback of rp_key_table_visit(). */
static void
lookup_delete(TupleTableSlot *key, void *arg)
{
	Lookup *lookup = arg;
	Datum values[INDEX_MAX_KEYS];

	for (int k = 0; k < lookup->key.n; k++)
		values[k] = key->tts_values[lookup->key.columns[k] - 1];
	rp_key_scan_restart(lookup->scan, &lookup->key, values);
	while (index_getnext_slot(lookup->scan, ForwardScanDirection, lookup->found))
	{
		simple_table_tuple_delete(lookup->scan->heapRelation, &lookup->found->tts_tid,
								  SnapshotSelf);
		lookup->ndeleted++;
	}
}

/*
 * Delete the rows whose keys are in the temporary table, and return their number. The index of a
 * replica identity can have another collation or operator class than its columns.
 */
static uint64
listed_rows_delete(Relation rel)
{
	Lookup lookup = {0};
	TupleTableSlot *key;
	Relation index;
	RpOwner before;

	/* in a first join, the table has no index yet */
	if (rel->rd_rel->relreplident != REPLICA_IDENTITY_INDEX && !rp_relation_has_second_key(rel))
		return rp_key_table_delete(rel, true);
	rp_table_key(rel, &lookup.key);
	index = index_open(lookup.key.index, AccessShareLock);
	key = MakeSingleTupleTableSlot(RelationGetDescr(rel), &TTSOpsVirtual);
	lookup.found = table_slot_create(rel, NULL);
	lookup.scan = rp_index_scan_begin(rel, index, SnapshotSelf, lookup.key.n);
	rp_owner_begin(rel->rd_rel->relowner, &before);
	rp_key_table_visit(key, lookup_delete, &lookup);
	rp_owner_end(&before);
	index_endscan(lookup.scan);
	ExecDropSingleTupleTableSlot(lookup.found);
	ExecDropSingleTupleTableSlot(key);
	index_close(index, NoLock);
	CommandCounterIncrement();
	return lookup.ndeleted;
}

void
rp_join_rows_clear(Relation rel, const char *condition)
{
	(void) rows_delete(rel, "", condition);
}

/* Delete all rows of a locked table. This needs no privilege, and runs no code of users. */
static void
all_rows_delete(Oid relid)
{
	Relation rel = table_open(relid, NoLock);
	Snapshot snapshot = RegisterSnapshot(GetLatestSnapshot());
	TupleTableSlot *slot = table_slot_create(rel, NULL);
	TableScanDesc scan = rp_table_scan_begin(rel, snapshot);

	while (table_scan_getnextslot(scan, ForwardScanDirection, slot))
	{
		CHECK_FOR_INTERRUPTS();
		simple_table_tuple_delete(rel, &slot->tts_tid, snapshot);
	}
	table_endscan(scan);
	ExecDropSingleTupleTableSlot(slot);
	UnregisterSnapshot(snapshot);
	table_close(rel, NoLock);
	CommandCounterIncrement();
}

/* Run TRUNCATE as the table's owner, who alone can have a trigger for it. */
static void
table_truncate(Oid relid)
{
	char *sql = psprintf("TRUNCATE ONLY %s", rp_pinned_name(relid));
	RpOwner before;

	rp_owner_begin(rp_table_owner(relid), &before);
	rp_owner_statement_declare(sql, relid);
	rp_sql_command_run(sql);
	rp_owner_end(&before);
	CommandCounterIncrement();
}

bool
rp_join_can_delete(Relation rel)
{
	PublicationDesc published;

	RelationBuildPublicationDesc(rel, &published);
	return !published.pubactions.pubdelete || OidIsValid(RelationGetReplicaIndex(rel)) ||
		   rel->rd_rel->relreplident == REPLICA_IDENTITY_FULL;
}

/*
 * A subscriber cannot apply a DELETE in a published table without a replica identity. TRUNCATE is
 * best for subscribers then. If a foreign key forbids that, the whole row is the identity for the
 * moment.
 */
void
rp_join_table_clear(Oid relid)
{
	Relation rel = table_open(relid, RowExclusiveLock);
	char identity = rel->rd_rel->relreplident;
	const char *name = quoted_name(rel);
	bool can_delete = rp_join_can_delete(rel);

	table_close(rel, NoLock);
	if (!can_delete && heap_truncate_find_FKs(list_make1_oid(relid)) == NIL)
	{
		table_truncate(relid);
		rp_fence_set(RP_FENCE_COPIED); /* an older snapshot would see no rows */
		return;
	}
	if (!can_delete)
		statement_run(psprintf("ALTER TABLE ONLY %s REPLICA IDENTITY FULL", name), SPI_OK_UTILITY);
	all_rows_delete(relid);
	if (!can_delete)
		statement_run(psprintf("ALTER TABLE ONLY %s REPLICA IDENTITY %s", name,
							   identity == REPLICA_IDENTITY_NOTHING ? "NOTHING" : "DEFAULT"),
					  SPI_OK_UTILITY);
}

void
rp_join_table_replace(RpJoin *join, Oid relid)
{
	P2pCopy *copy = palloc(sizeof(P2pCopy));
	Relation rel;

	rp_join_table_clear(relid);
	rel = table_open(relid, RowExclusiveLock);
	rp_join_request(copy, P2P_COPY_ROWS, rel);
	copy->end_block = P2P_COPY_TO_END;
	(void) rp_join_copy_rows(join, copy, rel);
	table_close(rel, NoLock);
}

void
rp_key_table_drop(void)
{
	statement_run(psprintf("DROP TABLE " KEYS, keys_name()), SPI_OK_UTILITY);
}

bool
rp_join_rows_replace(RpJoin *join, const P2pVector *after, const char *key, Relation rel,
					 uint64 *rows)
{
	P2pCopy *copy = palloc(sizeof(P2pCopy));
	int64 nkeys;

	rp_join_request(copy, P2P_COPY_CHANGED_KEYS, rel);
	copy->after = *after;
	nkeys = rp_key_table_fill_logged(join, copy, rel, key);
	if (nkeys < 0)
		return false;
	if (nkeys > 0)
	{
		uint64 ndeleted = listed_rows_delete(rel);
		uint64 ncopied;

		copy->what = P2P_COPY_CHANGED_ROWS;
		ncopied = (uint64) rp_join_copy_rows(join, copy, rel);
		*rows += Max(ncopied, ndeleted);
	}
	rp_key_table_drop();
	elog(DEBUG1, INT64_FORMAT " keys of table \"%s\" have changed since it was copied", nkeys,
		 RelationGetRelationName(rel));
	return true;
}
