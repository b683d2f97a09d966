/*
 * keyless.c
 *	  Applies the changes of tables without a key, in which all values of a row identify it.
 *
 * p2p_bag.h has the rule: a delete removes one of the equal rows, unless all of them are survivors
 * of concurrent transactions. Which of the equal rows it removes does not matter. A delete that
 * finds no row is a "miss". At the end of the transaction, void_updates.c decides who loses by it.
 *
 * Clients write concurrently, so the rows and the concurrent transactions must be counted at the
 * same point of the own log. Local transactions after that point count as applied after ours. Their
 * deletes have found rows, as the rule demands. There are two ways to establish this point:
 *
 *	  usual	 We have locked an equal row, and no concurrent transaction has inserted one, up to the
 *			 writer of that row. Then there are no survivors, and the row is removed.
 *	  exact	 In all other cases we take a snapshot that ends at a known seq
 *			 (versions/own_snapshot.c). If a client has removed the row that we choose, we take a
 *			 new snapshot.
 *
 * A transaction with a lesser version than a TRUNCATE does not count. But it can be concurrent with
 * a transaction that arrives after the TRUNCATE has become stable and was dropped from the key
 * index. So replp2p.truncated_tables keeps the version of each TRUNCATE that has overruled a
 * transaction here.
 *
 * The rule needs one notion of "equal" on all nodes. A concurrent schema change can make different
 * rows equal, or add a key. If that may have mattered, the table is marked as possibly different
 * (conflict/unverified.c). It is also marked if a row is missing and no concurrent transaction
 * explains it.
 *
 * Called by change.c, truncate.c and void_updates.c.
 */
#include "postgres.h"

#include "access/tableam.h"
#include "access/xact.h"
#include "miscadmin.h"
#include "storage/lmgr.h"
#include "utils/memutils.h"
#include "utils/resowner.h"
#include "utils/snapmgr.h"

#include "apply/write/equal_rows.h"
#include "apply/write/keyless.h"
#include "conflict/history.h"
#include "conflict/unique.h"
#include "conflict/unverified.h"
#include "conflict/void_steps.h"
#include "node/progress/progress.h"
#include "query/catalog.h"
#include "rows/row.h"
#include "rows/row_hash.h"
#include "rows/triggers.h"
#include "server/compat_tables.h"
#include "support/hash_table.h"
#include "versions/key_index.h"
#include "versions/own_log.h"
#include "versions/own_snapshot.h"
#include "versions/row_version.h"

/* What the applied transaction knows of one table. */
typedef struct Table
{
	RpConcurrentQuery query;
	RpSlotVersion truncated; /* from the key index; all zero: no recent TRUNCATE */
	Snapshot snapshot;       /* NULL: nothing was looked up yet */
	bool exact;              /* it shows the local transactions up to query.own_seq */
	MemoryContext lookups;
	RpEqualRows *rows;
	const List *wanted; /* see rp_equal_rows_begin() */
	bool has_voids;     /* it is known that some changes of the table are void */
	bool noted;         /* the TRUNCATE that overrules the transaction is kept */
	bool is_unverified;
} Table;

/* How many rows with certain values a TRUNCATE has kept. */
typedef struct Kept
{
	RpKeyHash hash;
	uint32 n;
} Kept;

static MemoryContext memory = NULL; /* of the next list; NULL: it is empty */
static List *tables = NIL;
static List *misses = NIL; /* in TopTransactionContext */

static Table *table_of(RpApplyTransaction *txn, Oid relid);
static bool row_choose(Table *table, RpOpenRelation *open);
static bool row_choose_usual(Table *table, RpOpenRelation *open);
static void chosen_remove(Table *table, RpOpenRelation *open);
static bool row_store(Table *table, RpOpenRelation *open);
static void snapshot_use(Table *table, Snapshot snapshot);
static void snapshot_renew(Table *table, RpOpenRelation *open);
static void miss_note(RpKeylessMiss miss);
static void miss_handle(Table *table, RpOpenRelation *open, bool has_new);
static void table_set_unverified(Table *table);
static bool loses_values(const RpRelationMap *map);
static void truncate_keep(Table *table, const P2pVersion *version);
static void truncate_recall(Table *table);

void
rp_keyless_change(RpApplyTransaction *txn, RpOpenRelation *open, bool has_old, bool has_new)
{
	Table *table = table_of(txn, open->map->relid);
	bool stored;
	bool found;

	Assert(!open->map->has_key && (has_old || has_new));
	if (rp_slot_version_compare(&table->truncated, &txn->slot_version) > 0)
	{
		if (!table->noted)
			truncate_keep(table, &table->query.truncated);
		rp_conflict_record(txn, &(RpConflictRecord) {.is_truncated = true,
													 .open = open,
													 .key = has_old ? open->old : NULL,
													 .remote_row = has_new ? open->incoming : NULL,
													 .local = table->truncated});
		return;
	}
	found = has_old && row_choose(table, open);
	if (has_new)
		rp_row_build(open, found ? open->local : NULL);
	if (found)
		chosen_remove(table, open);
	stored = has_new && row_store(table, open);
	if (stored && found && open->has_triggers)
		rp_triggers_join_halves(&open->local->tts_tid);
	if (has_old && !found && stored == has_new)
		miss_handle(table, open, has_new);
	CommandCounterIncrement();
}

void
rp_keyless_truncate(RpApplyTransaction *txn, RpOpenRelation *open)
{
	Table *table = table_of(txn, open->map->relid);
	HTAB *kept = rp_hash_make("replp2p kept rows", memory, 256, sizeof(RpKeyHash), sizeof(Kept));
	TableScanDesc scan;

	Assert(CheckRelationLockedByMe(open->rel, AccessExclusiveLock, false));
	truncate_keep(table, &txn->version);
	snapshot_renew(table, open);
	scan = rp_table_scan_begin(open->rel, table->snapshot);
	while (table_scan_getnextslot(scan, ForwardScanDirection, open->local))
	{
		uint32 survivors;
		Kept *equal = NULL;
		bool found;

		CHECK_FOR_INTERRUPTS();
		table->query.hash = rp_row_values_hash(open->map, open->local);
		survivors = rp_concurrent_survivors(&table->query);
		if (survivors > 0)
		{
			equal = hash_search(kept, &table->query.hash, HASH_ENTER, &found);
			equal->n = found ? equal->n + 1 : 1;
		}
		if (equal == NULL || equal->n > survivors)
			rp_row_delete(open, open->local);
		rp_triggers_continue();
	}
	table_endscan(scan);
	if (rp_concurrent_rows(&table->query).unclear)
		table_set_unverified(table);
	miss_note((RpKeylessMiss) {open->map->relid, .is_truncate = true});
	rp_keyless_end();
}

List *
rp_keyless_misses_take(void)
{
	List *taken = misses;

	misses = NIL;
	return taken;
}

RpConcurrentQuery *
rp_keyless_query(RpApplyTransaction *txn, RpOpenRelation *open, const List *wanted)
{
	Table *table = table_of(txn, open->map->relid);

	table->wanted = wanted;
	snapshot_renew(table, open);
	return &table->query;
}

bool
rp_keyless_remove(RpApplyTransaction *txn, RpOpenRelation *open)
{
	Table *table = table_of(txn, open->map->relid);

	Assert(table->exact && table->query.as_of != NULL);
	if (!row_choose(table, open))
		return false;
	chosen_remove(table, open);
	CommandCounterIncrement();
	return true;
}

void
rp_keyless_end(void)
{
	ListCell *cell;

	foreach(cell, tables)
		UnregisterSnapshotFromOwner(((Table *) lfirst(cell))->snapshot,
									TopTransactionResourceOwner);
	if (memory != NULL)
		MemoryContextDelete(memory);
	memory = NULL;
	tables = NIL;
}

void
rp_keyless_abort(void)
{
	memory = NULL;
	tables = misses = NIL;
}

/* Return what the transaction knows of a table, which it has locked. */
static Table *
table_of(RpApplyTransaction *txn, Oid relid)
{
	MemoryContext old;
	ListCell *cell;
	Table *table;

	foreach(cell, tables)
	{
		if (((Table *) lfirst(cell))->query.relid == relid)
			return lfirst(cell);
	}
	if (memory == NULL)
		memory = AllocSetContextCreate(TopTransactionContext, "replp2p keyless tables",
									   ALLOCSET_SMALL_SIZES);
	old = MemoryContextSwitchTo(memory);
	table = palloc0_object(Table);
	tables = lappend(tables, table);
	MemoryContextSwitchTo(old);
	table->query.txn = txn;
	table->query.relid = relid;
	/* an insert can lose only to a TRUNCATE, and the table lock blocks further local ones */
	(void) rp_apply_deletes_catch_up(txn, InvalidOid);
	if (rp_keyindex_tombstone(relid, (RpKeyHash) {0}, &table->truncated))
		table->query.truncated = rp_version_of(txn->node, &table->truncated);
	return table;
}

/* Return whether the change removes a row. If so, it is locked, and in open->local. */
static bool
row_choose(Table *table, RpOpenRelation *open)
{
	RpConcurrentQuery *query = &table->query;
	RpConcurrentRows concurrent;
	ItemPointerData tid;
	bool found;

	if (rp_apply_may(query->txn)->awaits_parts)
		rp_apply_require_alone(query->txn); /* a lookup may read the rest of it */
	query->hash = rp_row_values_hash(open->map, open->old);
	found = !table->exact && row_choose_usual(table, open);
	for (bool renew = !table->exact; !found; renew = true)
	{
		CHECK_FOR_INTERRUPTS();
		if (renew)
			snapshot_renew(table, open);
		if (!rp_equal_rows_find(table->rows, open, query->hash, rp_concurrent_survivors(query),
								&tid))
			break;
		found = rp_row_lock(open, &tid, open->local);
	}
	concurrent = rp_concurrent_rows(query);
	if (concurrent.unclear || (concurrent.deleted.seq != 0 && loses_values(open->map)))
		table_set_unverified(table);
	return found;
}

/*
 * Choose a row by the "usual" method (see the top of this file). False: the "exact" method must
 * decide.
 */
static bool
row_choose_usual(Table *table, RpOpenRelation *open)
{
	RpConcurrentQuery *query = &table->query;
	ItemPointerData tid;
	RpSlotVersion version;

	if (table->snapshot == NULL)
		snapshot_use(table,
					 RegisterSnapshotOnOwner(GetLatestSnapshot(), TopTransactionResourceOwner));
	if (!rp_equal_rows_find(table->rows, open, query->hash, 0, &tid) ||
		!rp_row_lock(open, &tid, open->local))
		return false;
	/* this waits until capture has read the writer of the row */
	version = rp_row_version(query->txn, open, open->local);
	query->own_seq = rp_origin_progress(query->txn->node, RP_SELF).captured_seq;
	if (version.slot == RP_SELF && version.seq > query->own_seq)
		return false;
	return !rp_concurrent_rows(query).inserted;
}

static void
chosen_remove(Table *table, RpOpenRelation *open)
{
	rp_row_delete(open, open->local);
	rp_equal_rows_removed(table->rows, table->query.hash);
}

/* Insert open->store. Return false if a greater row has one of its unique values. */
static bool
row_store(Table *table, RpOpenRelation *open)
{
	RpApplyTransaction *txn = table->query.txn;
	uint64 conflicts = txn->conflicts;
	RpStored stored = RP_STORE_AGAIN;
	int rounds = 0;

	if (open->arbiters == NIL)
		rp_row_insert_keyless(open);
	while (open->arbiters != NIL && stored == RP_STORE_AGAIN)
	{
		rp_unique_round_count(open, &rounds);
		stored = rp_unique_store(txn, open, RP_HERE_NOTHING, &txn->slot_version);
	}
	if (txn->conflicts != conflicts)
	{
		/* the conflict may have removed rows that earlier lookups found */
		CommandCounterIncrement();
		snapshot_use(table,
					 RegisterSnapshotOnOwner(GetLatestSnapshot(), TopTransactionResourceOwner));
		table->exact = false;
	}
	else if (table->rows != NULL)
		rp_equal_rows_added(table->rows, open);
	return stored != RP_STORED_DISPLACED;
}

/* Restart the lookups in a table, with a registered snapshot. */
static void
snapshot_use(Table *table, Snapshot snapshot)
{
	MemoryContext old;

	UnregisterSnapshotFromOwner(table->snapshot, TopTransactionResourceOwner);
	table->snapshot = snapshot;
	if (table->lookups == NULL)
		table->lookups = AllocSetContextCreate(memory, "replp2p lookups", ALLOCSET_DEFAULT_SIZES);
	MemoryContextReset(table->lookups);
	old = MemoryContextSwitchTo(table->lookups);
	table->rows = rp_equal_rows_begin(table->query.txn, snapshot, table->wanted);
	MemoryContextSwitchTo(old);
}

/* Restart the lookups in a table by the "exact" method. */
static void
snapshot_renew(Table *table, RpOpenRelation *open)
{
	RpConcurrentQuery *query = &table->query;

	/* only the apply worker knows which changes are void */
	if (!rp_apply_may(query->txn)->has_worker_state)
		rp_apply_require_alone(query->txn);
	if (!table->exact)
		truncate_recall(table);
	snapshot_use(table, rp_own_snapshot(query->txn, open, &query->own_seq));
	table->exact = true;
}

static void
miss_note(RpKeylessMiss miss)
{
	MemoryContext old = MemoryContextSwitchTo(TopTransactionContext);

	misses = lappend(misses, memcpy(palloc_object(RpKeylessMiss), &miss, sizeof(miss)));
	MemoryContextSwitchTo(old);
}

/* Deal with a change whose row is gone. An update has inserted its new row. */
static void
miss_handle(Table *table, RpOpenRelation *open, bool has_new)
{
	RpApplyTransaction *txn = table->query.txn;
	bool may_lose = has_new && open->map->is_voidable;
	RpConflictRecord record = {.conflict = has_new ? P2P_UPDATE_MISSING : P2P_DELETE_MISSING,
							   .incoming_wins = true,
							   .none_lost = true,
							   .open = open,
							   .key = open->old,
							   .remote_row = has_new ? open->incoming : NULL,
							   .applied_row = has_new ? open->store : NULL,
							   .local = rp_concurrent_rows(&table->query).deleted};
	P2pVersion truncated = rp_version_of(txn->node, &table->truncated);

	if (record.local.seq == 0 && !p2p_in_past(&truncated.dot, &txn->version.dot, txn->deps))
		record.local = table->truncated;
	/* the row can be that of a void update which the change has seen */
	if (record.local.seq == 0 && !table->has_voids)
		table->has_voids = rp_void_steps_exist(open->map->relid);
	if (record.local.seq == 0 && !table->has_voids)
	{
		table_set_unverified(table);
		may_lose = false;
	}
	else
		miss_note(
			(RpKeylessMiss) {open->map->relid, false, may_lose ? txn->item : 0, table->query.hash});
	if (!may_lose)
		rp_conflict_record(txn, &record);
}

static void
table_set_unverified(Table *table)
{
	if (!table->is_unverified)
		rp_unverified_add(table->query.relid);
	table->is_unverified = true;
}

/* Return whether rows that differed on their origin can be equal here. */
static bool
loses_values(const RpRelationMap *map)
{
	for (uint32 i = 0; i < map->remote.ncolumns; i++)
	{
		if (map->columns[i].attno < 0)
			return true;
	}
	return map->converts;
}

/* Store the version of a TRUNCATE permanently, unless a greater one is stored. */
static void
truncate_keep(Table *table, const P2pVersion *version)
{
	static RpStatement keep = {"INSERT INTO replp2p.truncated_tables AS k"
							   " VALUES ($1, $2, $3, $4) ON CONFLICT (relation) DO UPDATE"
							   " SET stamp = $2, node_id = $3, epoch = $4"
							   " WHERE (k.stamp, k.node_id, k.epoch) < ($2, $3, $4)",
							   SPI_OK_INSERT};
	RpArg args[] = {rp_arg_oid(table->query.relid), rp_arg_int8(version->stamp),
					rp_arg_bytes(&version->dot.origin.id, P2P_ID_SIZE),
					rp_arg_int4(version->dot.origin.epoch)};

	rp_statement_execute(&keep, args, lengthof(args));
	table->noted = true;
}

/* Use the stored version of the last TRUNCATE, if it is greater than that in the key index. */
static void
truncate_recall(Table *table)
{
	static RpStatement recall = {"SELECT stamp, node_id, epoch FROM replp2p.truncated_tables"
								 " WHERE relation = $1",
								 SPI_OK_SELECT};
	RpArg args[] = {rp_arg_oid(table->query.relid)};
	P2pVersion kept = {0};
	RpCatalog catalog;

	rp_catalog_open(&catalog);
	if (rp_statement_run(&recall, args, lengthof(args)) == 1)
	{
		kept.stamp = DatumGetInt64(rp_column(0, 1));
		rp_column_bytes(0, 2, &kept.dot.origin.id, P2P_ID_SIZE);
		kept.dot.origin.epoch = DatumGetInt32(rp_column(0, 3));
	}
	rp_catalog_close(&catalog);
	if (p2p_version_compare(&kept, &table->query.truncated) > 0)
		table->query.truncated = kept;
}
