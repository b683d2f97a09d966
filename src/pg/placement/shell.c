/*
 * shell.c
 *	  Shells: the tables of which this node has no replica.
 *
 * Suppose that the table orders is placed on berlin and lisbon. On oslo it is then a shell: oslo
 * has its definition, and fetches its rows from a holder. This file answers three questions.
 *
 * Which tables are shells? They are the rows of replp2p.aside_tables with placed = true. Each
 * process reads these rows once, and again after an invalidation of aside_tables. A table becomes a
 * shell under ACCESS EXCLUSIVE, and is filled under EXCLUSIVE (fill.c). So no transaction writes
 * both to a shell and to its replica.
 *
 * Can a snapshot use the local replica? Suppose that oslo is added to the placement:
 *
 *					orders on oslo							in aside_tables
 *	  at first		a shell without rows					RP_ASIDE
 *	  xid 700		commits the copied rows; still a shell	RP_ASIDE_COPYING
 *	  xid 710		apply has caught up; now a replica		RP_NOT_ASIDE
 *
 * A REPEATABLE READ transaction that began before 700 sees no row in the new replica, and would
 * take orders for empty. rp_replica_is_newer() detects that. The query then fetches the rows as if
 * orders were still a shell, or fails with a serialization error (statement.c).
 *
 * How are the rows and keys of a shell encoded, hashed and compared? RpShell caches that.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/xact.h"
#include "common/hashfn.h"
#include "catalog/namespace.h"
#include "utils/datum.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/rel.h"
#include "utils/snapmgr.h"
#include "utils/typcache.h"

#include "node/local_node.h"
#include "node/subjects/fences.h"
#include "node/workers/worker.h"
#include "placement/shell.h"
#include "placement/state.h"
#include "query/catalog.h"
#include "server/callbacks.h"
#include "server/compat_values.h"
#include "support/hash_table.h"
#include "tables/excluded.h"
#include "versions/xid_versions.h"

typedef struct Entry
{
	Oid relid;
	bool has_replica_list; /* its security label names its holders, so it may become a shell */
	bool is_shell;
	bool is_filled;    /* a shell whose rows are copied, but not usable yet: RP_ASIDE_COPYING */
	bool is_described; /* the field `shell` is up to date */
	RpShell *shell;
} Entry;

static HTAB *entries = NULL; /* of all tables that were placed during this process */
static Oid aside_tables = InvalidOid;
static bool is_loaded = false;
static bool any_placed = false;
/* Reading catalogs can process invalidations. If this changes meanwhile, read them again. */
static uint64 invalidations = 1;

static Entry *
entry_find(Oid relid)
{
	return hash_search(entries, &relid, HASH_FIND, NULL);
}

static Entry *
entry_make(Oid relid)
{
	bool found;
	Entry *entry = hash_search(entries, &relid, HASH_ENTER, &found);

	if (!found)
		*entry = (Entry) {relid};
	return entry;
}

/* Relcache callback. */
static void
relation_changed(Oid relid)
{
	HASH_SEQ_STATUS scan;
	Entry *entry = OidIsValid(relid) ? entry_find(relid) : NULL;

	/*
	 * InvalidOid means all tables. While the OID of aside_tables is unknown, any table may be it.
	 */
	if (!OidIsValid(relid) || relid == aside_tables || !OidIsValid(aside_tables))
		is_loaded = false;
	invalidations += entry != NULL || !is_loaded;
	if (entry != NULL)
		entry->is_described = false;
	if (OidIsValid(relid))
		return;
	for (hash_seq_init(&scan, entries); (entry = hash_seq_search(&scan)) != NULL;)
		entry->is_described = false;
}

/* Read which tables are shells, unless that is known. */
static void
entries_load(void)
{
	if (entries == NULL)
	{
		entries = rp_hash_make("replp2p shells", TopMemoryContext, 16, sizeof(Oid), sizeof(Entry));
		rp_relations_watch(relation_changed);
	}
	while (!is_loaded)
	{
		uint64 before = invalidations;
		List *filled = NIL;
		List *shells;
		List *listed;
		HASH_SEQ_STATUS scan;
		Entry *entry;
		ListCell *cell;

		aside_tables = rp_catalog_table("aside_tables");
		shells = rp_tables_elsewhere(&filled);
		listed = OidIsValid(aside_tables) ? rp_tables_listed() : NIL;
		for (hash_seq_init(&scan, entries); (entry = hash_seq_search(&scan)) != NULL;)
			entry->has_replica_list = entry->is_shell = entry->is_filled = false;
		foreach(cell, listed)
			entry_make(lfirst_oid(cell))->has_replica_list = true;
		foreach(cell, shells)
			entry_make(lfirst_oid(cell))->is_shell = true;
		foreach(cell, filled)
			entry_make(lfirst_oid(cell))->is_filled = true;
		any_placed = shells != NIL || listed != NIL;
		is_loaded = invalidations == before;
	}
}

/* A database that has left its group has only the rows that are here. */
static bool
belongs_to_group(void)
{
	const volatile RpNode *node = rp_node_current();

	return (node != NULL && node->status == RP_NODE_ACTIVE) || rp_local_node_exists() ||
		   rp_catalog_has_row("rejoining");
}

bool
rp_placements_exist(void)
{
	entries_load();
	return any_placed;
}

bool
rp_shells_exist(void)
{
	/*
	 * Workers use the local table itself, for example to fill it. The exception runs commands of
	 * users: a materialized view can read a shell.
	 */
	return (!rp_in_worker || rp_worker_fetches) && rp_placements_exist() && belongs_to_group();
}

bool
rp_may_be_shell(Oid relid)
{
	const Entry *entry =
		relid >= FirstNormalObjectId && rp_shells_exist() ? entry_find(relid) : NULL;

	return entry != NULL && (entry->has_replica_list || entry->is_shell);
}

bool
rp_is_shell(Oid relid)
{
	return rp_may_be_shell(relid) && entry_find(relid)->is_shell;
}

bool
rp_shell_is_filled(Oid relid)
{
	return rp_is_shell(relid) && entry_find(relid)->is_filled;
}

List *
rp_shells_list(void)
{
	List *shells = NIL;
	HASH_SEQ_STATUS scan;
	Entry *entry;

	if (!rp_shells_exist())
		return NIL;
	for (hash_seq_init(&scan, entries); (entry = hash_seq_search(&scan)) != NULL;)
	{
		if (entry->is_shell)
			shells = lappend_oid(shells, entry->relid);
	}
	return shells;
}

/* Return whether a transaction had ended before all that were running for a snapshot. */
static bool
precedes_snapshot(uint64 full_xid, Snapshot snapshot)
{
	/* the first test needs no lock, but can miss an xid that is 2^31 or more transactions old */
	return TransactionIdPrecedes((TransactionId) full_xid, snapshot->xmin) ||
		   full_xid < rp_versions_full_xid(snapshot->xmin);
}

bool
rp_replica_is_newer(Oid relid, Snapshot snapshot)
{
	/*
	 * the last transaction that has made any shell of this database a replica: 710 in the example
	 */
	uint64 fill_xid =
		relid >= FirstNormalObjectId && !rp_in_worker ? rp_fence_xid(RP_FENCE_FILLED) : 0;
	RpAside aside_then;
	Oid file;

	/* usually the snapshot is later than all fills, and no catalog need be read */
	if (fill_xid == 0 || precedes_snapshot(fill_xid, snapshot) || !rp_extension_exists() ||
		rp_is_shell(relid))
		return false;
	aside_then = rp_table_aside_in(relid, snapshot);
	/*
	 * The snapshot shows a replica, but that one may have been dropped and filled again. Dropping
	 * truncates the table, so the table has another file then. A snapshot can be so old in
	 * REPEATABLE READ, and also in READ COMMITTED if a cursor has kept it.
	 */
	if (aside_then == RP_NOT_ASIDE &&
		(IsolationUsesXactSnapshot() || XidInMVCCSnapshot((TransactionId) fill_xid, snapshot)))
		return OidIsValid(file = rp_table_file(relid, snapshot)) &&
			   file != rp_table_file(relid, NULL);
	/*
	 * If the snapshot shows a shell, the replica is newer. There is one exception. In READ
	 * COMMITTED, a statement can take its snapshot just before 710, and be planned for the replica
	 * just after. That snapshot shows RP_ASIDE_COPYING, so it does see the copied rows.
	 */
	return (aside_then == RP_ASIDE ||
			(aside_then == RP_ASIDE_COPYING && IsolationUsesXactSnapshot())) &&
		   rp_table_aside(relid) == RP_NOT_ASIDE;
}

bool
rp_table_is_fetched(Oid relid)
{
	/* a table that was a shell for the snapshot of this transaction remains one until its end */
	return rp_is_shell(relid) || (IsolationUsesXactSnapshot() && ActiveSnapshotSet() &&
								  rp_replica_is_newer(relid, GetActiveSnapshot()) &&
								  rp_table_aside_in(relid, GetActiveSnapshot()) != RP_NOT_ASIDE);
}

uint64
rp_shells_version(void)
{
	return invalidations;
}

/* Find out how keys are looked up, hashed and sent. */
static void
key_describe(RpShell *shell, Relation rel)
{
	ListCell *cell;

	rp_table_key(rel, &shell->key);
	initStringInfo(&shell->key_types);
	appendStringInfoChar(&shell->key_types, (char) shell->key.n);
	for (int k = 0; k < shell->key.n; k++)
	{
		RpCodec *codec = &shell->codecs[shell->key.columns[k] - 1];
		TypeCacheEntry *type =
			lookup_type_cache(codec->type, TYPECACHE_EQ_OPR | TYPECACHE_HASH_PROC);

		/* the type's hash function fits only if the key compares by the type's own equality */
		if (OidIsValid(type->hash_proc) && OidIsValid(type->eq_opr) &&
			get_opcode(type->eq_opr) == shell->key.equal[k].sk_func.fn_oid)
			fmgr_info(type->hash_proc, &shell->key_hash[k]);
		rp_codec_put_type(codec, &shell->key_types);
	}
	foreach(cell, RelationGetIndexList(rel))
	{
		Relation index = index_open(lfirst_oid(cell), AccessShareLock);

		if (index->rd_index->indisunique && index->rd_index->indisready)
			shell->key_indexes = lappend_oid(shell->key_indexes, lfirst_oid(cell));
		index_close(index, AccessShareLock);
	}
}

/* Describe a table, in a memory context of its own. */
static RpShell *
shell_describe(Relation rel)
{
	MemoryContext memory =
		AllocSetContextCreate(CurrentMemoryContext, "replp2p shell", ALLOCSET_SMALL_SIZES);
	MemoryContext old = MemoryContextSwitchTo(memory);
	RpShell *shell = palloc0_object(RpShell);

	shell->memory = memory;
	shell->relid = RelationGetRelid(rel);
	shell->schema = get_namespace_name(RelationGetNamespace(rel));
	shell->name = pstrdup(RelationGetRelationName(rel));
	shell->desc = CreateTupleDescCopyConstr(RelationGetDescr(rel));
	shell->codecs = palloc0_array(RpCodec, shell->desc->natts);
	for (int i = 0; i < shell->desc->natts; i++)
	{
		if (!rp_column_is_stored(shell->desc, i))
			continue;
		rp_codec_init(&shell->codecs[i], TupleDescAttr(shell->desc, i)->atttypid);
		shell->has_text |= shell->codecs[i].form == RP_CODEC_TEXT;
		shell->stored = lappend_int(shell->stored, i + 1);
	}
	key_describe(shell, rel);
	(void) rp_placement_of(shell->relid, &shell->placement);
	shell->tuples = rp_table_tuples_elsewhere(shell->relid);
	MemoryContextSwitchTo(old);
	return shell;
}

RpShell *
rp_shell(Relation rel)
{
	Entry *entry;

	entries_load();
	entry = entry_make(RelationGetRelid(rel));
	/* the new name of a schema does not invalidate its tables */
	if (entry->is_described &&
		get_namespace_oid(entry->shell->schema, true) != RelationGetNamespace(rel))
		entry->is_described = false;
	while (!entry->is_described)
	{
		uint64 before = invalidations;
		RpShell *shell = shell_describe(rel);

		if (entry->shell != NULL) /* a running statement may use it */
			MemoryContextSetParent(entry->shell->memory, TopTransactionContext);
		MemoryContextSetParent(shell->memory, CacheMemoryContext);
		entry->shell = shell;
		entry->is_described = invalidations == before;
	}
	return entry->shell;
}

void
rp_shell_key(const RpShell *shell, HeapTuple row, Datum *values)
{
	for (int k = 0; k < shell->key.n; k++)
	{
		bool isnull;

		values[k] = rp_tuple_column(row, shell->key.columns[k], shell->desc, &isnull);
		if (isnull)
			ereport(ERROR, errcode(ERRCODE_DATATYPE_MISMATCH),
					errmsg("another node has sent a row of table \"%s\" without a key",
						   shell->name));
	}
}

uint32
rp_shell_key_hash(RpShell *shell, const Datum *values)
{
	uint32 hash = murmurhash32(shell->relid);

	for (int k = 0; k < shell->key.n; k++)
	{
		if (OidIsValid(shell->key_hash[k].fn_oid))
			hash = hash_combine(hash,
								DatumGetUInt32(FunctionCall1Coll(&shell->key_hash[k],
																 shell->key.equal[k].sk_collation,
																 values[k])));
	}
	return hash;
}

bool
rp_rows_are_same(TupleDesc desc, HeapTuple a, HeapTuple b, const AttrNumber *columns, int n)
{
	if (a == NULL || b == NULL)
		return a == b;
	for (int i = 0; i < (columns != NULL ? n : desc->natts); i++)
	{
		AttrNumber number = columns != NULL ? columns[i] : (AttrNumber) (i + 1);
		Form_pg_attribute column = TupleDescAttr(desc, number - 1);
		bool nulls[2];
		Datum first = rp_tuple_column(a, number, desc, &nulls[0]);
		Datum second = rp_tuple_column(b, number, desc, &nulls[1]);

		if (nulls[0] != nulls[1] ||
			(!nulls[0] && !datum_image_eq(first, second, column->attbyval, column->attlen)))
			return false;
	}
	return true;
}

List *
rp_shell_layout(const RpShell *shell)
{
	List *types = NIL;
	List *key = NIL;

	for (int a = 0; a < shell->desc->natts; a++)
		types = lappend_oid(types, TupleDescAttr(shell->desc, a)->atttypid);
	for (int k = 0; k < shell->key.n; k++)
		key = lappend_int(key, shell->key.columns[k]);
	return list_make2(types, key);
}
