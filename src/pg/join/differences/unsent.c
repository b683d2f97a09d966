/*
 * unsent.c
 *	  Saves the local writes that a join replaces, and that the group may lack.
 *
 * The join first makes a table equal to that of the sponsor. This file then compares two snapshots
 * of the table, from before and after that, and judges the keys that either side has changed
 * (core/p2p_unsent.c). Every write that may be unsent goes to the conflict history, without a
 * limit. It stays there unless resend.c publishes it.
 *
 * A table without a key is judged by counting. If its other rows and the group's changes add up to
 * the sponsor's rows, the node has only inserted. Otherwise its writers are withheld.
 *
 * If the WAL does not name the keys of a table, all its writers form one unit.
 */
#include "postgres.h"

#include "access/heaptoast.h"
#include "access/table.h"
#include "access/tableam.h"
#include "access/xact.h"
#include "catalog/pg_inherits.h"
#include "miscadmin.h"
#include "storage/lmgr.h"
#include "utils/array.h"
#include "utils/lsyscache.h"
#include "utils/snapmgr.h"
#include "utils/tuplestore.h"

#include "p2p_unsent.h"
#include "p2p_vector.h"

#include "conflict/displaced.h"
#include "conflict/history.h"
#include "join/differences/unsent.h"
#include "join/rewind/layouts.h"
#include "join/schema/guard.h"
#include "node/identity.h"
#include "query/catalog.h"
#include "rights/owner.h"
#include "rows/key_hash.h"
#include "rows/key_scan.h"
#include "rows/row_hash.h"
#include "server/compat_indexes.h"
#include "server/compat_tables.h"
#include "support/hash_table.h"
#include "support/random.h"
#include "tables/replica_identity.h"
#include "tables/tables.h"
#include "transfer/key_table.h"
#include "transfer/receive_table.h"

/* A key, or all values of a row in a table without a key. */
typedef struct Entry
{
	RpKeyHash hash;
	P2pKeyActivity activity;
	P2pUnit writer; /* one of those that the WAL names */
	int nwrites;    /* in the WAL, and not judged yet */
	bool is_judged;
	int64 surplus; /* such rows here, minus those of the sponsor */
} Entry;

struct RpUnsent
{
	RpSince since;
	Snapshot before;
	Snapshot after;
	RpOpenRelation *open;
	RpRowHasher *hasher; /* for `open` */
	uint8 seed[P2P_COMPARE_SEED_SIZE];
	HTAB *entries;
	P2pUnit writer;           /* of the row that is being visited */
	bool conflicts;           /* all writers of the table are withheld */
	bool may_restore_deleted; /* the sponsor has rows that may have been deleted here */
	/* with a key */
	RpTableKey key;
	Relation index;
	P2pKeyActivity activity; /* that activity_note() gives to a key */
	/* without a key */
	Tuplestorestate *rows; /* that the group may lack */
	uint64 sum;            /* of the hashes of all rows here, minus those of the sponsor */
	int64 others;          /* the other rows here, minus those of the sponsor */
};

typedef void (*RowVisit)(RpUnsent *unsent, TupleTableSlot *row);

/* Call `visit` as the role for the table's code, in memory that lasts for this row. */
static void
row_visit(RpUnsent *unsent, RowVisit visit, TupleTableSlot *row)
{
	MemoryContext old = MemoryContextSwitchTo(GetPerTupleMemoryContext(unsent->open->estate));
	RpOwner before;

	CHECK_FOR_INTERRUPTS();
	rp_owner_begin(unsent->open->map->role, &before);
	visit(unsent, row);
	rp_owner_end(&before);
	MemoryContextSwitchTo(old);
	ResetPerTupleExprContext(unsent->open->estate);
}

/* Visit the rows that one snapshot sees, unless the snapshot `except` sees them, too. */
static void
rows_visit(RpUnsent *unsent, Snapshot snapshot, Snapshot except, RowVisit visit)
{
	Relation rel = unsent->open->rel;
	TableScanDesc scan = rp_table_scan_begin(rel, snapshot);
	TupleTableSlot *row = table_slot_create(rel, NULL);

	while (table_scan_getnextslot(scan, ForwardScanDirection, row))
	{
		if (except == NULL || !table_tuple_satisfies_snapshot(rel, row, except))
			row_visit(unsent, visit, row);
	}
	ExecDropSingleTupleTableSlot(row);
	table_endscan(scan);
}

static Entry *
entry_of(RpUnsent *unsent, RpKeyHash hash, HASHACTION action)
{
	bool found;
	Entry *entry = hash_search(unsent->entries, &hash, action, &found);

	if (entry != NULL && !found)
		*entry = (Entry) {hash};
	return entry;
}

/* Return a hash of all values of a row. */
static RpKeyHash
values_hash(RpUnsent *unsent, TupleTableSlot *row)
{
	uint64 key[P2P_COMPARE_KEY_SIZE / sizeof(uint64)];
	uint64 all = rp_row_hash(unsent->hasher, row, (uint8 *) key);

	return (RpKeyHash) {all, key[1]};
}

static void
relation_take(RpUnsent *unsent)
{
	unsent->open = rp_since_open(&unsent->since);
	unsent->hasher = rp_row_hasher(unsent->open->rel, unsent->seed);
}

static Snapshot
snapshot_now(void)
{
	CommandCounterIncrement();
	return RegisterSnapshot(GetLatestSnapshot());
}

/*
 * Tables with a key
 */

static void
activity_note(RpUnsent *unsent, TupleTableSlot *key)
{
	entry_of(unsent, rp_key_hash(unsent->open->map, key), HASH_ENTER)->activity = unsent->activity;
}

static void
activity_visit(TupleTableSlot *key, void *unsent)
{
	row_visit(unsent, activity_note, key);
}

/* Ask the sponsor what the group has done to the keys. */
static void
activity_ask(RpUnsent *unsent)
{
	RpSince *since = &unsent->since;
	const P2pOrigin *own = &since->base->former.origin;
	P2pVector *after = palloc_object(P2pVector);

	*after = *since->join->state;
	unsent->activity = P2P_KEY_CHANGED;
	since->is_clear = rp_since_keys_visit(since, P2P_COPY_CHANGED_KEYS, after, unsent->open,
										  activity_visit, unsent);
	/* if the former member has inserted a key, its delete here can be the later change */
	(void) p2p_vector_set(after, own, p2p_vector_get(&since->join->vector, own));
	unsent->activity = P2P_KEY_INSERTED;
	since->is_clear &= rp_since_keys_visit(since, P2P_COPY_INSERTED_KEYS, after, unsent->open,
										   activity_visit, unsent);
}

/* Visit the keys that the WAL names. */
static void
written_keys_visit(RpUnsent *unsent, RowVisit visit)
{
	ListCell *cell;

	foreach(cell, unsent->since.written.keys)
	{
		const RpWrittenKey *key = lfirst(cell);

		unsent->writer = key->writer;
		ExecForceStoreHeapTuple(key->row, unsent->open->old, false);
		row_visit(unsent, visit, unsent->open->old);
	}
}

static void
writers_unite(RpUnsent *unsent, TupleTableSlot *key)
{
	Entry *entry = entry_of(unsent, rp_key_hash(unsent->open->map, key), HASH_ENTER);

	if (entry->nwrites++ == 0)
		entry->writer = unsent->writer;
	p2p_units_unite(unsent->since.base->units, entry->writer, unsent->writer);
}

static bool
row_find(RpUnsent *unsent, Snapshot snapshot, TupleTableSlot *key, TupleTableSlot *row)
{
	IndexScanDesc scan =
		rp_index_scan_begin(unsent->open->rel, unsent->index, snapshot, unsent->key.n);
	Datum values[INDEX_MAX_KEYS];
	bool found;

	slot_getallattrs(key);
	for (int k = 0; k < unsent->key.n; k++)
		values[k] = key->tts_values[unsent->key.columns[k] - 1];
	rp_key_scan_restart(scan, &unsent->key, values);
	found = index_getnext_slot(scan, ForwardScanDirection, row);
	index_endscan(scan);
	return found;
}

/* Judge the row in open->local. Apply can have merged an unsent write, or returned it. */
static P2pLocalRow
local_row_judge(const RpUnsent *unsent, bool only_differs_here)
{
	const RpSince *since = &unsent->since;

	if (rp_base_may_lack(since->base, unsent->open->local) || since->written.knows_keys ||
		(only_differs_here &&
		 (since->is_tracked || (since->is_clear && since->written.writers != NIL))))
		return P2P_ROW_OWN;
	return P2P_ROW_SHARED;
}

static void
key_judge(RpUnsent *unsent, TupleTableSlot *key)
{
	const RpSince *since = &unsent->since;
	RpOpenRelation *open = unsent->open;
	RpKeyHash hash = rp_key_hash(open->map, key);
	Entry *entry = entry_of(unsent, hash, HASH_FIND);
	P2pKeyActivity activity = entry != NULL ? entry->activity : P2P_KEY_UNCHANGED;
	bool is_here = row_find(unsent, unsent->before, key, open->local);
	bool is_there = row_find(unsent, unsent->after, key, open->found);
	bool is_equal = is_here == is_there && (!is_here || values_hash(unsent, open->local).h1 ==
															values_hash(unsent, open->found).h1);
	P2pUnsent verdict;

	/* rows are published in the order of their last writes, which can have freed unique values */
	if (entry != NULL && (entry->is_judged || --entry->nwrites > 0))
		return;
	/* the group has later transactions of this node, which explain an equal row */
	if (is_equal && !since->base->is_exact)
		return;
	/* it is probably a new row of the group */
	if (!is_here && !since->written.knows_keys &&
		(!since->is_clear || (!since->base->is_exact && activity == P2P_KEY_CHANGED)))
	{
		unsent->conflicts = unsent->may_restore_deleted = true;
		return;
	}
	verdict = p2p_unsent_judge(is_here ? local_row_judge(unsent,
														 !is_equal && activity == P2P_KEY_UNCHANGED)
									   : P2P_ROW_MISSING,
							   since->is_clear ? activity : P2P_KEY_CHANGED, is_equal);
	if (verdict == P2P_OUTDATED)
		return;
	if (is_here || since->is_clear || !rp_former_was_displaced(since->relid, hash))
		rp_conflict_keep_replaced(open, is_here ? open->local : key, !is_here,
								  is_there ? open->found : NULL, unsent->writer);
	entry_of(unsent, hash, HASH_ENTER)->is_judged = true;
	if (verdict == P2P_CONFLICTING)
		p2p_units_unite(since->base->units, unsent->writer, P2P_WITHHELD);
}

static void
changed_key_visit(TupleTableSlot *key, void *unsent)
{
	row_visit(unsent, key_judge, key);
}

/* Without the WAL, judge the rows that differ, and those that the group has changed. */
static void
unknown_keys_judge(RpUnsent *unsent, bool has_changed)
{
	const RpSince *since = &unsent->since;

	if (has_changed)
	{
		rows_visit(unsent, unsent->before, unsent->after, key_judge);
		rows_visit(unsent, unsent->after, unsent->before, key_judge);
	}
	if (!since->base->is_exact)
		return;
	if (since->is_clear)
		unsent->conflicts |= !rp_since_keys_visit(since, P2P_COPY_CHANGED_KEYS, since->join->state,
												  unsent->open, changed_key_visit, unsent);
	else if (since->is_tracked)
		rows_visit(unsent, unsent->before, NULL, key_judge);
}

static void
keys_judge(RpUnsent *unsent, bool has_changed)
{
	if (unsent->since.is_clear)
		activity_ask(unsent);
	rp_table_key(unsent->open->rel, &unsent->key);
	unsent->index = index_open(unsent->key.index, AccessShareLock);
	if (unsent->since.written.knows_keys)
		written_keys_visit(unsent, key_judge);
	else
		unknown_keys_judge(unsent, has_changed);
	index_close(unsent->index, NoLock);
}

/*
 * Tables without a key
 */

static void
own_row_note(RpUnsent *unsent, TupleTableSlot *row)
{
	if (!rp_base_may_lack(unsent->since.base, row))
	{
		unsent->others++;
		return;
	}
	(void) entry_of(unsent, values_hash(unsent, row), HASH_ENTER);
	/* TRUNCATE may remove its TOAST values */
	tuplestore_puttuple(unsent->rows,
						toast_flatten_tuple(ExecCopySlotHeapTuple(row), row->tts_tupleDescriptor));
}

static void
row_count(RpUnsent *unsent, TupleTableSlot *row)
{
	RpKeyHash hash = values_hash(unsent, row);
	Entry *entry = entry_of(unsent, hash, HASH_FIND);

	unsent->sum += unsent->after != NULL ? -(hash.h1 + 1) : hash.h1 + 1;
	unsent->others -= unsent->after != NULL;
	if (entry != NULL)
		entry->surplus += unsent->after != NULL ? -1 : 1;
}

static void
own_row_keep(RpUnsent *unsent, TupleTableSlot *row)
{
	/* the text of a value can have changed, as that of a regclass */
	Entry *entry = entry_of(unsent, values_hash(unsent, row), HASH_FIND);

	if (!unsent->conflicts || entry == NULL || entry->surplus-- > 0)
		rp_conflict_keep_replaced(unsent->open, row, false, NULL, unsent->writer);
}

static void
keyless_judge(RpUnsent *unsent)
{
	const RpSince *since = &unsent->since;
	TupleTableSlot *row =
		MakeSingleTupleTableSlot(RelationGetDescr(unsent->open->rel), &TTSOpsMinimalTuple);
	bool can_count = since->is_clear && since->base->is_exact;

	rows_visit(unsent, unsent->after, NULL, row_count);
	unsent->conflicts = !can_count || unsent->others + since->growth != 0;
	unsent->may_restore_deleted = unsent->conflicts && unsent->sum != 0;
	while (tuplestore_gettupleslot(unsent->rows, true, false, row))
		row_visit(unsent, own_row_keep, row);
	ExecDropSingleTupleTableSlot(row);
	tuplestore_end(unsent->rows);
}

/*
 * All tables
 */

/* Save a row of a table that gets no rows from the sponsor. */
static void
lone_row_keep(RpUnsent *unsent, TupleTableSlot *row)
{
	if (!rp_base_may_lack(unsent->since.base, row))
		return;
	rp_conflict_keep_replaced(unsent->open, row, false, NULL, unsent->writer);
	unsent->conflicts = true;
}

RpUnsent *
rp_unsent_begin(const RpSince *since)
{
	RpUnsent *unsent;

	if (since->base->former.discards || (since->written.knows_keys && since->written.keys == NIL))
		return NULL;
	unsent = palloc_object(RpUnsent);
	*unsent = (RpUnsent) {*since, snapshot_now()};
	rp_random(unsent->seed, sizeof(unsent->seed));
	relation_take(unsent);
	unsent->entries = rp_hash_make("replp2p unsent rows", CurrentMemoryContext, 64,
								   sizeof(RpKeyHash), sizeof(Entry));
	if (since->written.knows_keys)
		written_keys_visit(unsent, writers_unite);
	else
		unsent->writer = rp_base_unite(since->base, &since->written);
	if (since->table->aside)
		rows_visit(unsent, unsent->before, NULL, lone_row_keep);
	else if (since->table->key == NULL || rp_relation_key(unsent->open->rel) == NULL)
	{
		unsent->rows = tuplestore_begin_heap(false, false, work_mem);
		rows_visit(unsent, unsent->before, NULL, own_row_note);
		rows_visit(unsent, unsent->before, NULL, row_count);
	}
	rp_relation_close(unsent->open);
	return unsent;
}

void
rp_unsent_end(RpUnsent *unsent, bool has_changed)
{
	const RpSince *since = &unsent->since;

	unsent->after = snapshot_now();
	relation_take(unsent);
	if (unsent->rows != NULL)
		keyless_judge(unsent);
	else if (!since->table->aside)
		keys_judge(unsent, has_changed);
	if (unsent->may_restore_deleted && rp_catalog_has_row("former_node"))
		rp_conflict_note_replaced(since->relid, "rows that were deleted here may be back");
	/* a shell keeps no rows, and displaced rows are gone with the former member */
	if (since->written.keys != NIL &&
		(since->table->aside || list_member_oid(since->base->former.unclear, since->relid)))
	{
		unsent->conflicts = true;
		rp_conflict_note_replaced(
			since->relid,
			"the table was written here, but did not have all its rows on both nodes");
	}
	rp_relation_close(unsent->open);
	UnregisterSnapshot(unsent->before);
	UnregisterSnapshot(unsent->after);
	if (unsent->conflicts)
		p2p_units_unite(since->base->units, rp_base_unite(since->base, &since->written),
						P2P_WITHHELD);
}

void
rp_unsent_decide(const RpBase *base, bool may_publish)
{
	Datum *units = palloc_array(Datum, base->nunits);
	RpArg arg = {INT4ARRAYOID};

	for (P2pUnit i = 0; i < base->nunits; i++)
		units[i] = Int32GetDatum(may_publish ? p2p_unit_find(base->units, i) : P2P_WITHHELD);
	arg.value = PointerGetDatum(
		construct_array(units, base->nunits, INT4OID, sizeof(int32), true, TYPALIGN_INT));
	(void) rp_catalog_execute("UPDATE replp2p.conflict_history SET unit = ($1::int[])[unit + 1]"
							  " WHERE unit <> ($1::int[])[unit + 1] AND " RP_UNSENT_ENTRIES,
							  SPI_OK_UPDATE, &arg, 1);
}

void
rp_join_table_empty(RpJoin *join, Oid relid)
{
	RpUnsent unsent = {.since.base = rp_base_find(join)};
	ListCell *cell;

	LockRelationOid(relid, AccessExclusiveLock); /* the next line locks only the children */
	foreach(cell, find_all_inheritors(relid, AccessExclusiveLock, NULL))
	{
		if (get_rel_relkind(lfirst_oid(cell)) != RELKIND_RELATION ||
			!rp_table_is_replicated(lfirst_oid(cell)))
			continue;
		unsent.open =
			unsent.since.base->former.discards ? NULL : rp_displaced_open_any(lfirst_oid(cell));
		if (unsent.open != NULL)
		{
			unsent.before = snapshot_now();
			rows_visit(&unsent, unsent.before, NULL, lone_row_keep);
			UnregisterSnapshot(unsent.before);
			rp_relation_close(unsent.open);
		}
		rp_join_table_clear(lfirst_oid(cell));
		rp_join_guard_table(lfirst_oid(cell));
		rp_layouts_record_changed(lfirst_oid(cell));
	}
}
