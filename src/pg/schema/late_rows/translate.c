/*
 * translate.c
 *	  Converts changes of rows that were written under an earlier schema to the present form.
 *
 * Transactions arrive in causal order. So a row that was written under a new schema never arrives
 * before the schema change. Only the opposite can happen: a node wrote the row before it had
 * applied a schema change that is already applied here. replp2p.table_changes has what was done to
 * each table (table_changes.c). The changes that the row's transaction had not seen are applied to
 * the description of its table, in the order in which they happened here:
 *
 *	  table dropped		 the row goes to the conflict history (apply/write/lost_rows.c). A table
 *						 that was created later under the same name is another one
 *	  table renamed		 the present name is used
 *	  another owner		 counts as the one that the row's node knows (rows/relation.c compares them)
 *	  column added		 its value is the one that the existing rows got, never a local one: the row
 *						 existed on its own node when the column was added there. If each row got a
 *						 different value, that is sent later: apply/write/column_values.c
 *	  column dropped	 its value is ignored, and kept in the same way
 *	  column renamed	 the present name is used
 *	  type changed		 its value is converted like those of the existing rows: values/conversion.c
 *	  set NOT NULL		 a NULL is stored only after the constraint was relaxed (relax.c)
 *	  key replaced		 the row is found by the former key: apply/write/former_key.c
 *	  function renamed	 a conflict handler that is set gets its present name:
 *						 conflict/handlers_catalog.c
 *	  partition added	 the row belongs to another partition now: apply/write/partition.c
 *	  table reloaded	 no row should arrive. If one does, apply stops
 *
 * A transaction has seen a change if the change is in its deps, or was made earlier by the same
 * node. A change that a client has just made here has no seq before capture has read its commit,
 * and nobody else can have seen it before that.
 *
 * Rewritten tables. ALTER TABLE ... TYPE writes all rows again, under the xid of its transaction.
 * So their versions cannot be found by xmin any more, except that they are not greater than the
 * last write that is applied here. The logs have all writes that are not stable. When apply first
 * uses the table after the change, it puts their versions into the key index, as it does for the
 * rows that a join has copied. If apply itself rewrites the table, it does so again after the
 * commit, because the same transaction may have written rows before and after.
 *
 * The same is done for tables that have got another key, because older rows are compared by the
 * former one.
 *
 * Displaced rows are found by a hash of their key, and these schema changes can alter the hash. It
 * is computed again before the next change is processed (keys_follow).
 *
 * Forgetting. When a change is stable, every transaction that had not seen it is applied here. Once
 * everything that was applied at that moment is stable as well, no index needs such a transaction
 * any more, and the change is forgotten. The logs may still have it: see rp_log_forget().
 *
 * The changes are read into a spill (support/spill.h), because none is forgotten while a member is
 * down. A transaction that adds one invalidates the table for all processes, and holds its locks on
 * the changed tables until the invalidation is sent. So the changes are complete for a table once
 * it is locked (rp_translate_map).
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/pg_class.h"
#include "catalog/pg_type.h"
#include "common/hashfn.h"
#include "storage/lmgr.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/inval.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"

#include "conflict/displaced.h"
#include "conflict/unverified.h"
#include "node/progress/progress.h"
#include "node/subjects/schema_state.h"
#include "node/workers/worker.h"
#include "query/catalog.h"
#include "rows/keys.h"
#include "schema/late_rows/table_changes.h"
#include "schema/late_rows/translate.h"
#include "schema/late_rows/translation.h"
#include "server/callbacks.h"
#include "support/depend.h"
#include "support/monotonic.h"
#include "support/spill_table.h"
#include "support/texts.h"
#include "tables/excluded.h"
#include "tables/replicated.h"
#include "versions/key_index.h"
#include "versions/key_versions.h"
#include "versions/log_pass.h"
#include "versions/xid_versions.h"
#include "wal/barrier.h"

#define UPKEEP_INTERVAL_US ((int64) 5000000)
/* A shorter interval, used while the seq of a local change is not known. */
#define SEQ_INTERVAL_US ((int64) 200000)

/* A row of replp2p.table_changes. */
typedef struct Change
{
	int64 position;
	Oid relation; /* InvalidOid: dropped since */
	RpTableChange what;
	uint16 slot;
	uint64 seq;                 /* 0: made here, and not captured yet */
	bool seq_is_news;           /* the table does not have it */
	TransactionId xid;          /* that made it here */
	bool indexed;               /* the key index has the versions of its table: rewrites_index() */
	int dropped_by;             /* of a table's former name: the index of the drop, or 0 */
	struct Change *earlier;     /* the previous change of its table */
	struct Change *later;       /* the next one */
	struct Change *next_rename; /* see `renames` */
} Change;

/* An entry of tables_changed. */
typedef struct TableChanges
{
	Oid relation;
	Change *first;
	Change *last;
} TableChanges;

/* The state of changes_read(). */
typedef struct Reading
{
	int count; /* of the changes that were read */
	int room;
	int64 *indexed; /* the positions of those that were indexed before, in ascending order */
	int nindexed;
} Reading;

static Oid changes_table = InvalidOid;
static bool stale = true;      /* the table may have changed since it was read */
static RpSpill *memory = NULL; /* of the changes */
static Change *changes = NULL;
static int nchanges = 0;
/* One command can change thousands of partitions, so nothing searches all changes for one table. */
static RpSpillTable tables_changed; /* TableChanges */
static Change *renames = NULL;      /* the first change that has renamed or dropped a table */
/*
 * The applied vector at the time when all schema changes were stable. They are forgotten once this
 * vector is stable.
 */
static P2pVector forget_at;
static bool has_forget_at = false;
static bool rewrites_known = true; /* the key index has the versions of rewritten tables */
/* the transaction that put them there, if they must be indexed again after it */
static TransactionId indexed_in = InvalidTransactionId;
static bool keys_known = true; /* displaced rows have the hashes of their present keys */

static void changes_load(void);
static void changes_read(void);
static void change_read(uint64 row, void *arg);
static bool was_indexed(Reading *reading, int64 position);
static void versions_need_note(void);
static void dropped_void(int drop);
static void tables_group(int n);
static TableChanges changes_of(Oid relation);
static void former_key_note(const Change *key);
static void keys_follow(void);
static void rewrites_index(void);
static bool rewritten_visit(const RpPassItem *item, void *tables);
static uint64 seq_of(Change *change);
static bool is_seen(Change *change, const RpSlotVersion *version, const P2pVector *deps);
static const RpTranslation *translation_make(const P2pRelation *described,
											 const RpSlotVersion *version, const P2pVector *deps);
static Oid table_now(RpTranslation *now, const RpSlotVersion *version, const P2pVector *deps,
					 Change **drop);
static bool seqs_store(void);
static void changes_forget(void);
static bool changes_are_stable(P2pVector *stable);

/* Relcache callback. */
static void
changes_invalidate(Oid relid)
{
	if (!OidIsValid(relid) || relid == changes_table)
		stale = true;
}

/* Transaction callback: an abort discards the hashes that the transaction has recomputed. */
static void
keys_forget(XactEvent event, void *arg)
{
	(void) arg;
	if (event == XACT_EVENT_ABORT && nchanges > 0)
		keys_known = false;
}

void
rp_translate_install(void)
{
	rp_pass_translate = translation_make;
	rp_keyindex_rewrites_load = rp_translate_versions;
}

/* Return whether the key index must have the versions of the table's rows. */
static bool
needs_versions(const Change *change)
{
	return change->what.kind == RP_TABLE_REWRITTEN || change->what.kind == RP_TABLE_KEY;
}

/* Read replp2p.table_changes. After an ERROR, the next call starts again. */
static void
changes_load(void)
{
	if (memory == NULL)
	{
		memory = rp_spill_make();
		rp_relations_watch(changes_invalidate);
		RegisterXactCallback(keys_forget, NULL);
	}
	PG_TRY();
	{
		changes_read();
		versions_need_note();
	}
	PG_CATCH();
	{
		stale = true;
		PG_RE_THROW();
	}
	PG_END_TRY();
}

/* A reset of all caches reads the same changes again. That must not cost a pass over the logs. */
static void
key_versions_check(void)
{
	static uint64 known = 0;
	uint64 hash = 0;

	for (int i = 0; i < nchanges; i++)
		hash = hash_combine64(hash_combine64(hash, (uint64) changes[i].position), changes[i].seq);
	if (hash != known)
		rp_key_versions_invalidate();
	known = hash;
}

/* Replace the changes in memory by those in the table. */
static void
changes_read(void)
{
	Reading reading = {.indexed = palloc_array(int64, nchanges + 1)};
	RpSpill *old = memory;
	RpCatalog catalog;

	for (int i = 0; i < nchanges; i++)
	{
		if (changes[i].indexed)
			reading.indexed[reading.nindexed++] = changes[i].position;
	}
	rp_catalog_open(&catalog);
	changes_table = rp_catalog_table("table_changes");
	memory = rp_spill_make();
	rp_spill_destroy(old);
	stale = false;
	changes = renames = NULL;
	nchanges = 0;
	tables_changed = (RpSpillTable) {memory, sizeof(Oid), sizeof(TableChanges)};
	rp_catalog_scan(
		"SELECT relation::oid, change, schema_name, table_name, column_name, new_name, value,"
		" value_known, node_id, epoch, seq, xid, position FROM replp2p.table_changes"
		" ORDER BY position",
		change_read, &reading);
	tables_group(reading.count);
	nchanges = reading.count;
	rp_catalog_close(&catalog);
	key_versions_check();
	has_forget_at = false;
	indexed_in = InvalidTransactionId;
	keys_known = nchanges == 0;
}

/* Callback of rp_catalog_scan(): append a row to `changes`. */
static void
change_read(uint64 row, void *arg)
{
	Reading *reading = arg;
	char *value = SPI_getvalue(SPI_tuptable->vals[row], SPI_tuptable->tupdesc, 7);
	Change *change;
	P2pOrigin origin;
	int slot;

	if (reading->count == reading->room)
	{
		reading->room = Max(reading->room * 2, SPI_processed);
		changes = rp_spill_move(memory, changes, sizeof(Change) * reading->count,
								sizeof(Change) * reading->room);
	}
	change = &changes[reading->count++];
	change->relation = DatumGetObjectId(rp_column(row, 1));
	change->what.kind = DatumGetChar(rp_column(row, 2));
	rp_column_name(row, 3, change->what.schema);
	rp_column_name(row, 4, change->what.table);
	rp_column_name(row, 5, change->what.column);
	rp_column_name(row, 6, change->what.new_name);
	if (value != NULL)
		change->what.value =
			memcpy(rp_spill_alloc(memory, strlen(value) + 1), value, strlen(value));
	change->what.known = DatumGetBool(rp_column(row, 8));
	rp_column_bytes(row, 9, &origin.id, P2P_ID_SIZE);
	origin.epoch = (uint32) DatumGetInt32(rp_column(row, 10));
	change->seq = (uint64) rp_column_int8_or_zero(row, 11);
	change->xid = (TransactionId) DatumGetInt64(rp_column(row, 12));
	change->seq_is_news = change->seq == 0;
	change->position = DatumGetInt64(rp_column(row, 13));
	change->indexed = was_indexed(reading, change->position);
	slot = rp_member_by_origin(rp_this_node(), &origin);
	if (slot < 0)
		ereport(ERROR, errcode(ERRCODE_DATA_CORRUPTED),
				errmsg("replp2p.table_changes refers to an unknown node"),
				errhint(RP_DAMAGED_ROW_HINT));
	change->slot = (uint16) slot;
	if (change->what.kind == RP_TABLE_DROPPED && value != NULL)
		dropped_void(reading->count - 1);
}

/* Return whether a change was indexed before this reading. The positions must ascend. */
static bool
was_indexed(Reading *reading, int64 position)
{
	for (; reading->nindexed > 0 && reading->indexed[0] < position; reading->nindexed--)
		reading->indexed++;
	return reading->nindexed > 0 && reading->indexed[0] == position;
}

/* Note the former keys and the rewrites, and whether the key index has their versions. */
static void
versions_need_note(void)
{
	rp_keyindex_rewrites_forget();
	rp_former_keys_forget();
	for (int i = 0; i < nchanges; i++)
	{
		if (!needs_versions(&changes[i]))
			continue;
		if (changes[i].what.kind == RP_TABLE_KEY)
			former_key_note(&changes[i]);
		else
			rp_keyindex_rewrite_note(changes[i].relation, changes[i].xid);
		rewrites_known &= changes[i].indexed;
	}
}

static int
position_compare(const void *position, const void *change)
{
	int64 left = *(const int64 *) position;
	int64 right = ((const Change *) change)->position;

	return (left > right) - (left < right);
}

/* Of the earlier changes of a dropped table, only its former names count. Its oid means nothing. */
static void
dropped_void(int drop)
{
	ListCell *cell;

	foreach(cell, rp_texts_split(changes[drop].what.value))
	{
		int64 position = pg_strtoint64(lfirst(cell));
		Change *earlier = bsearch(&position, changes, drop, sizeof(Change), position_compare);

		if (earlier == NULL || !OidIsValid(earlier->relation))
			continue;
		earlier->relation = InvalidOid;
		earlier->dropped_by = drop;
		earlier->what.kind = earlier->what.kind == RP_TABLE_RENAMED ? RP_TABLE_DROPPED : '\0';
	}
}

/* After a reload, no row is found by a former key, and all rows have the same version. */
static void
reloaded_void(Change *reload)
{
	for (Change *change = reload->earlier; change != NULL; change = change->earlier)
	{
		if (needs_versions(change))
			change->what.kind = '\0';
	}
}

/* Link the first n changes, and fill tables_changed. */
static void
tables_group(int n)
{
	Change **renames_end = &renames;

	for (Change *change = changes; change < changes + n; change++)
	{
		TableChanges *table = rp_spill_table_find(&tables_changed, &change->relation);

		if (table == NULL)
		{
			table = rp_spill_table_add(&tables_changed, &change->relation);
			table->first = change;
		}
		else
			table->last->later = change;
		change->earlier = table->last;
		table->last = change;
		if (change->what.kind == RP_TABLE_RELOADED)
			reloaded_void(change);
		if (change->what.kind == RP_TABLE_RENAMED || change->what.kind == RP_TABLE_DROPPED)
		{
			*renames_end = change;
			renames_end = &change->next_rename;
		}
	}
}

/* Return the first and the last change of one table. Both are NULL if it has none. */
static TableChanges
changes_of(Oid relation)
{
	const TableChanges *table =
		OidIsValid(relation) ? rp_spill_table_find(&tables_changed, &relation) : NULL;

	return table != NULL ? *table : (TableChanges) {relation};
}

/* Note the former key of a table, with the present names of its columns. */
static void
former_key_note(const Change *key)
{
	List *columns = NIL;
	ListCell *cell;

	foreach(cell, rp_texts_split(key->what.value))
	{
		const char *name = lfirst(cell);

		for (const Change *change = key->later; change != NULL; change = change->later)
		{
			if (strcmp(change->what.column, name) != 0)
				continue;
			if (change->what.kind == RP_COLUMN_RENAMED)
				name = change->what.new_name;
			else if (change->what.kind == RP_COLUMN_DROPPED)
				name = "";
		}
		columns = lappend(columns, unconstify(char *, name));
	}
	rp_former_key_add(key->relation, columns);
}

/* Recompute the hashes of displaced rows whose keys may have changed. */
static void
keys_follow(void)
{
	Oid last = InvalidOid;

	keys_known = true; /* this opens tables */
	for (int i = 0; i < nchanges; i++)
	{
		if ((changes[i].what.kind != RP_COLUMN_RETYPED && changes[i].what.kind != RP_TABLE_KEY) ||
			changes[i].relation == last)
			continue;
		last = changes[i].relation;
		rp_displaced_rekey(last);
	}
}

/*
 * Put the versions of the rows of rewritten tables into the key index, unless that is done. A
 * migration can rewrite hundreds of tables, so leave out what the index would drop at once.
 */
static void
rewrites_index(void)
{
	RpNode *node = rp_this_node();
	MemoryContext memory_here =
		AllocSetContextCreate(CurrentMemoryContext, "replp2p rewritten tables",
							  ALLOCSET_DEFAULT_SIZES);
	MemoryContext old = MemoryContextSwitchTo(memory_here);
	RpWalk tables = {0};
	bool complete = true;

	for (int i = 0; i < nchanges; i++)
	{
		if (needs_versions(&changes[i]) && !changes[i].indexed)
			(void) rp_walk_add(&tables, RelationRelationId, changes[i].relation);
	}
	rp_barrier(node, 0); /* local transactions that have written to the table before */
	for (int slot = 0; slot < node->nmembers; slot++)
	{
		uint64 applied;
		uint64 oldest = rp_log_first_seq(node, slot);
		uint64 after_seq = Max(oldest - 1, rp_keyindex_swept_seq(slot));

		LWLockAcquire(&node->progress->lock, LW_SHARED);
		applied = slot == RP_SELF ? node->progress->origins[slot].captured_seq
								  : node->progress->origins[slot].applied_seq;
		LWLockRelease(&node->progress->lock);
		if (oldest > 0 && applied > after_seq)
			(void) rp_log_pass(node, slot, after_seq, applied, rewritten_visit, &tables);
	}
	for (int i = 0; i < nchanges; i++)
	{
		/* the pass can have loaded further changes */
		changes[i].indexed |= needs_versions(&changes[i]) &&
							  rp_walk_has(&tables, RelationRelationId, changes[i].relation) &&
							  !TransactionIdIsCurrentTransactionId(changes[i].xid);
		complete &= !needs_versions(&changes[i]) || changes[i].indexed;
	}
	rewrites_known = complete;
	indexed_in = GetTopTransactionIdIfAny();
	MemoryContextSwitchTo(old);
	MemoryContextDelete(memory_here);
}

/* Index one item if its table is in an RpWalk. */
static bool
rewritten_visit(const RpPassItem *item, void *tables)
{
	/* apply may have skipped a TRUNCATE (tables/excluded.h) */
	if (item->tag == P2P_TAG_TRUNCATE ||
		rp_walk_has(tables, RelationRelationId, rp_pass_relid(item->table)))
		rp_keyindex_visit(item, PG_UINT64_MAX);
	return true;
}

/* Return the seq of a change, or 0: it was made here, and capture has not read its commit yet. */
static uint64
seq_of(Change *change)
{
	RpVersionEntry entry;

	if (change->seq == 0 && TransactionIdIsNormal(change->xid) &&
		!TransactionIdIsCurrentTransactionId(change->xid) &&
		rp_versions_get(rp_versions_full_xid(change->xid), &entry) && entry.slot == change->slot)
		change->seq = entry.seq;
	return change->seq;
}

/* Return whether the transaction had seen the change. */
static bool
is_seen(Change *change, const RpSlotVersion *version, const P2pVector *deps)
{
	P2pDot dot;

	if (seq_of(change) == 0)
		return false;
	if (change->slot == version->slot)
		return change->seq <= version->seq;
	dot.origin = rp_this_node()->members[change->slot].origin;
	dot.seq = change->seq;
	return p2p_vector_covers_dot(deps, &dot);
}

/* Lock a table by its present name, and return it. InvalidOid: it cannot be locked. */
static Oid
table_lock(const P2pRelation *described, const RpTranslation *translation, LOCKMODE lock,
		   bool may_wait)
{
	Oid relid = rp_table_of(translation ? translation->schema : described->schema,
							translation ? translation->name : described->name);

	/* a lock on a system catalog could stop the server: rp_relation_map() refuses such tables */
	if (lock == NoLock || !OidIsValid(relid) ||
		rp_table_refusal(relid, rp_never_replicated_reason) != NULL)
		return InvalidOid;
	if (may_wait)
		LockRelationOid(relid, lock);
	else if (!ConditionalLockRelationOid(relid, lock))
		ereport(ERROR, errcode(ERRCODE_LOCK_NOT_AVAILABLE),
				errmsg("could not lock table \"%s.%s\"", described->schema, described->name));
	return relid;
}

/*
 * Lock the table, unless lock is NoLock, and return its map. Returns NULL if the table is set
 * aside, or if the changes have become stale.
 *
 * The lock comes before each decision. While we wait for it, a client can drop a column that the
 * translation still has, or the replica of the table can become complete. A repair also waits for
 * transactions that have skipped some changes of a table.
 */
static RpRelationMap *
map_lock(const P2pRelation *described, const RpTranslation *translation, LOCKMODE lock,
		 bool may_wait)
{
	pg_atomic_uint32 *aside = &rp_this_node()->aside_tables;
	RpRelationMap *map = pg_atomic_read_u32(aside) == 0
							 ? rp_relation_map_if_built(described, translation, lock, may_wait)
							 : NULL;
	Oid relid;

	if (map != NULL && pg_atomic_read_u32(aside) == 0)
		return map;
	relid = table_lock(described, translation, lock, may_wait);
	if (stale ||
		(OidIsValid(relid) && pg_atomic_read_u32(aside) > 0 && rp_table_aside(relid) == RP_ASIDE))
		return NULL;
	return rp_relation_map(described, translation, lock, may_wait);
}

/* The origin of the row has lost it with the reload, so only failed_changes can still show it. */
pg_noreturn static void
reloaded_refuse(const RpTranslation *now)
{
	ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
			errmsg("a row of table \"%s.%s\" was written before a rewrite that has not seen it",
				   now->schema, now->name),
			errhint("Save the row from replp2p.failed_changes. Then call replp2p.skip_failed() for "
					"the change on every node, and write the row again."));
}

RpRelationMap *
rp_translate_map(const P2pRelation *described, const RpSlotVersion *version, const P2pVector *deps,
				 LOCKMODE lock, bool may_wait)
{
	RpNode *node = rp_this_node();
	const RpTranslation *translation;
	RpRelationMap *map;

	if (rp_node_is_relay(node) && strcmp(described->schema, RP_SCHEMA) != 0)
		return NULL;
	/* while we wait for the lock, another transaction may change the table */
	do
	{
		translation = translation_make(described, version, deps);
		if (translation != NULL && translation->name[0] == '\0')
			return NULL;
		if (translation != NULL && translation->is_reloaded)
			reloaded_refuse(translation);
		map = map_lock(described, translation, lock, may_wait);
	} while (stale);
	if (map == NULL)
		return NULL;
	/* each command of a migration would otherwise read the logs for the rewrite before it */
	if (strcmp(described->schema, RP_SCHEMA) != 0 || strcmp(described->name, RP_SCHEMA_LOG) != 0)
		rp_translate_versions();
	/* nobody knows what such a function calls, and whether that has changed since the command */
	if (translation != NULL && translation->calls_functions)
		rp_unverified_add(map->relid);
	/* a former member sends no values any more */
	for (int i = 0; translation != NULL && i < translation->nfills; i++)
	{
		if (translation->fills[i].follows &&
			node->members[version->slot].status != RP_MEMBER_ADMITTED)
			rp_unverified_add(map->relid);
	}
	return map;
}

RpRelationMap *
rp_translate_map_if_current(const P2pRelation *described, const RpSlotVersion *version,
							const P2pVector *deps)
{
	RpRelationMap *map;

	if (rp_node_is_relay(rp_this_node()) || translation_make(described, version, deps) != NULL)
		return NULL;
	map = map_lock(described, NULL, RowExclusiveLock, false);
	if (stale)
		return NULL;
	rp_translate_versions();
	return map;
}

Oid
rp_translate_table(const P2pRelation *described, const RpSlotVersion *version,
				   const P2pVector *deps)
{
	P2pRelation names = *described;
	const RpTranslation *now;
	Oid table;

	names.ncolumns = 0;
	now = translation_make(&names, version, deps);
	table =
		now != NULL ? rp_table_of(now->schema, now->name) : rp_table_of(names.schema, names.name);
	return rp_owner_fits(table, now != NULL ? now->owner : names.owner) ? table : InvalidOid;
}

void
rp_translate_versions(void)
{
	if (stale)
		changes_load();
	if (!rewrites_known &&
		(!TransactionIdIsValid(indexed_in) || indexed_in != GetTopTransactionIdIfAny()))
		rewrites_index();
}

RpRelationMap *
rp_translate_map_to(const RpRelationMap *map, Oid partition, const RpSlotVersion *version,
					const P2pVector *deps)
{
	RpRelationMap *found;

	do
	{
		const RpTranslation *changed = translation_make(&map->remote, version, deps);
		RpTranslation *now = rp_translation_begin(&map->remote);

		if (changed != NULL)
			*now = *changed;
		strlcpy(now->schema, get_namespace_name(get_rel_namespace(partition)), P2P_NAME_SIZE);
		strlcpy(now->name, get_rel_name(partition), P2P_NAME_SIZE);
		now->id = rp_translation_hash(now, map->remote.ncolumns);
		found = map_lock(&map->remote, now, RowExclusiveLock, true);
	} while (stale);
	return found;
}

/*
 * Return how the described table corresponds to the present one, for a transaction that uses the
 * description. NULL if it had seen all schema changes of the table.
 */
static const RpTranslation *
translation_make(const P2pRelation *described, const RpSlotVersion *version, const P2pVector *deps)
{
	RpTranslation *now;
	RpTranslation *read = NULL; /* as the last USING has seen the table */
	TableChanges own;
	Change *drop;
	bool changed;

	if (stale)
		changes_load();
	if (!keys_known)
		keys_follow();
	if (nchanges == 0 || strcmp(described->schema, RP_SCHEMA) == 0)
		return NULL;
	now = rp_translation_begin(described);
	own = changes_of(table_now(now, version, deps, &drop));
	if (now->name[0] == '\0')
		return now;
	changed =
		strcmp(now->schema, described->schema) != 0 || strcmp(now->name, described->name) != 0;
	for (Change *change = own.first; change != NULL; change = change->later)
	{
		if (!is_seen(change, version, deps))
			changed |= rp_translation_follow(now, &read, described, &change->what);
	}
	if (!changed)
		return NULL;
	now->id = rp_translation_hash(now, described->ncolumns);
	return now;
}

/*
 * Set now to the present name of the table that it names, or to an empty name if the table was
 * dropped. *drop is then the change that has done so. Returns the table, or InvalidOid.
 */
static Oid
table_now(RpTranslation *now, const RpSlotVersion *version, const P2pVector *deps, Change **drop)
{
	*drop = NULL;
	for (Change *change = renames; change != NULL; change = change->next_rename)
	{
		if (strcmp(change->what.schema, now->schema) != 0 ||
			strcmp(change->what.table, now->name) != 0 || is_seen(change, version, deps))
			continue;
		if (change->what.kind == RP_TABLE_RENAMED)
		{
			const char *name = get_rel_name(change->relation);
			const char *schema =
				name ? get_namespace_name(get_rel_namespace(change->relation)) : NULL;

			if (schema != NULL)
			{
				strlcpy(now->schema, schema, P2P_NAME_SIZE);
				strlcpy(now->name, name, P2P_NAME_SIZE);
				return change->relation;
			}
		}
		now->name[0] = '\0';
		*drop = change->dropped_by > 0 ? &changes[change->dropped_by] : change;
		return InvalidOid;
	}
	return rp_table_of(now->schema, now->name);
}

static const RpDrop *
drop_make(Change *change, bool has_same_type)
{
	RpDrop *drop = palloc0_object(RpDrop);
	List *texts = has_same_type && change->what.value ? rp_texts_split(change->what.value) : NIL;

	drop->by = (RpSlotVersion) {change->slot, seq_of(change)};
	drop->number = texts != NIL ? pg_strtoint32(linitial(texts)) : 0;
	drop->unstored_value = list_length(texts) > 1 ? lsecond(texts) : NULL;
	return drop;
}

const RpDrops *
rp_translate_drops(const P2pRelation *described, const RpSlotVersion *version,
				   const P2pVector *deps)
{
	RpTranslation *now;
	RpTranslation *read = NULL;
	RpDrops *drops;
	Change *drop;
	bool found = false;

	if (stale)
		changes_load();
	if (nchanges == 0 || strcmp(described->schema, RP_SCHEMA) == 0)
		return NULL;
	now = rp_translation_begin(described);
	drops = palloc0_object(RpDrops);
	drops->columns = palloc0_array(const RpDrop *, Max(described->ncolumns, 1));
	drops->relid = table_now(now, version, deps, &drop);
	drops->table = drop != NULL ? drop_make(drop, false) : NULL;
	for (Change *change = changes_of(drops->relid).first; change != NULL; change = change->later)
	{
		if (is_seen(change, version, deps))
			continue;
		for (uint32 i = 0; change->what.kind == RP_COLUMN_DROPPED && i < described->ncolumns; i++)
		{
			if (strcmp(now->columns[i], change->what.column) != 0)
				continue;
			drops->columns[i] = drop_make(change, now->retyped[i] == NIL);
			found = true;
		}
		(void) rp_translation_follow(now, &read, described, &change->what);
	}
	return found || drop != NULL ? drops : NULL;
}

bool
rp_translate_has_dropped(const RpSlotVersion *version)
{
	if (stale)
		changes_load();
	for (const Change *change = changes; change < changes + nchanges; change++)
	{
		if ((change->what.kind == RP_TABLE_DROPPED || change->what.kind == RP_COLUMN_DROPPED) &&
			change->slot == version->slot && change->seq == version->seq)
			return true;
	}
	return false;
}

bool
rp_translate_has_missed(Oid relation, char kind, const RpSlotVersion *version,
						const P2pVector *deps)
{
	if (stale)
		changes_load();
	for (Change *change = changes_of(relation).first; change != NULL; change = change->later)
	{
		if (change->what.kind == kind && !is_seen(change, version, deps))
			return true;
	}
	return false;
}

List *
rp_translate_missed_tables(char kind, const RpSlotVersion *version, const P2pVector *deps)
{
	List *tables = NIL;

	if (stale)
		changes_load();
	for (int i = 0; i < nchanges; i++)
	{
		if (changes[i].what.kind == kind && !is_seen(&changes[i], version, deps))
			tables = lappend_oid(tables, changes[i].relation);
	}
	return tables;
}

bool
rp_translate_may_be_null(Oid relation, const char *column, const RpSlotVersion *version,
						 const P2pVector *deps)
{
	if (stale)
		changes_load();
	for (Change *change = changes_of(relation).last; change != NULL; change = change->earlier)
	{
		if (change->what.kind == RP_COLUMN_RENAMED && strcmp(change->what.new_name, column) == 0)
			column = change->what.column;
		if (change->what.kind == RP_COLUMN_REQUIRED && strcmp(change->what.column, column) == 0 &&
			!is_seen(change, version, deps))
			return true;
	}
	return false;
}

int64
rp_translate_upkeep(bool may_forget)
{
	static int64 next_us = 0;
	static int64 last_us = 0;
	static uint64 known = 0;
	RpNode *node = rp_this_node();
	uint64 made = pg_atomic_read_u64(&node->schema->schema_changes);
	P2pVector stable;

	Assert(rp_worker_is(RP_WORKER_APPLY) && !IsTransactionOrTransactionBlock());
	if (made != known)
	{
		/* an idle worker reads no invalidations */
		stale = true;
		next_us = Min(next_us, last_us + SEQ_INTERVAL_US);
		known = made;
	}
	if (nchanges == 0 && !stale)
		return 0;
	if (rp_monotonic_us() < next_us)
		return next_us;
	StartTransactionCommand();
	if (stale)
		changes_load();
	if (nchanges > 0 && may_forget && changes_are_stable(&stable))
	{
		if (!has_forget_at)
		{
			rp_vector_applied(node, &forget_at);
			has_forget_at = true;
		}
		else if (p2p_vector_covers(&stable, &forget_at))
		{
			changes_forget();
			rp_log_forget(&forget_at);
		}
	}
	last_us = rp_monotonic_us();
	next_us = last_us + (seqs_store() ? UPKEEP_INTERVAL_US : SEQ_INTERVAL_US);
	CommitTransactionCommand();
	return nchanges > 0 || stale ? next_us : 0;
}

/*
 * Store the seqs of local changes that are known by now. A joining node needs all. Return whether
 * all are.
 */
static bool
seqs_store(void)
{
	bool all = true;

	for (int i = 0; i < nchanges; i++)
	{
		RpArg args[] = {rp_arg_int8(changes[i].position), rp_arg_int8((int64) seq_of(&changes[i]))};

		all &= changes[i].seq != 0;
		if (!changes[i].seq_is_news || changes[i].seq == 0)
			continue;
		(void) rp_catalog_execute("UPDATE replp2p.table_changes SET seq = $2 WHERE position = $1",
								  SPI_OK_UPDATE, args, lengthof(args));
		changes[i].seq_is_news = false;
	}
	return all;
}

/* Delete the changes that were read. Others may have been made since. */
static void
changes_forget(void)
{
	ArrayBuildState *positions = initArrayResult(INT8OID, CurrentMemoryContext, false);
	RpArg args[1] = {{INT8ARRAYOID}};

	for (int i = 0; i < nchanges; i++)
	{
		(void) accumArrayResult(positions, Int64GetDatum(changes[i].position), false, INT8OID,
								CurrentMemoryContext);
		/* a member that has gone since may have owed values of this column */
		if (changes[i].what.kind == RP_COLUMN_ADDED && !changes[i].what.known &&
			changes[i].what.value != NULL &&
			atoi(changes[i].what.value) != rp_former_members(rp_this_node()))
			rp_unverified_add(changes[i].relation);
	}
	args[0].value = makeArrayResult(positions, CurrentMemoryContext);
	(void) rp_catalog_execute("DELETE FROM replp2p.table_changes WHERE position = ANY ($1)",
							  SPI_OK_DELETE, args, lengthof(args));
	CacheInvalidateRelcacheByRelid(changes_table);
}

/* Return whether every member has applied all changes. Also returns what is stable. */
static bool
changes_are_stable(P2pVector *stable)
{
	RpSlotVersion nobody = {0};

	rp_vector_droppable(rp_this_node(), stable);
	nobody.slot = PG_UINT16_MAX;
	for (int i = 0; i < nchanges; i++)
	{
		if (!is_seen(&changes[i], &nobody, stable))
			return false;
	}
	return true;
}
