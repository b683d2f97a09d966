/*
 * concurrent_rows.c
 *	  An index of the recent changes of tables without a key, by the values of their rows.
 *
 * For example, the table tags(name) has no key, and one row 'x'. Nodes a and b write concurrently:
 *
 *	  a:5	DELETE 'x'
 *	  b:7	DELETE 'x'
 *	  b:8	INSERT 'x'
 *
 * When b applies a:5, it finds a row 'x', but must not delete that row: a has never seen it. Apply
 * asks this index about (tags, 'x'), and the index has b:7 and b:8. These two alone would leave one
 * row, the "survivor". The table has no more rows than survivors, so a:5 deletes nothing.
 *
 * This rule (p2p_bag.h) needs only the transactions that are concurrent with the one being applied.
 * Those transactions are not stable, so the logs have them. The index is built from the logs when
 * it is first needed, and only for tables from which another node deletes. So a table that only
 * gets inserts costs nothing. A member that returns is concurrent with all that it has missed, so
 * the index is in a spill (support/spill.h).
 *
 * The index covers a range of each log, and each range grows at its end. Each query counts only the
 * transactions that are applied at its time, so an abort does not affect the index. The index is
 * discarded if a query needs another table, or transactions before the start of a range. It is also
 * discarded if the definition of one of its tables changes, because the hashes depend on the
 * columns.
 *
 * Called by apply/write/keyless.c, in a transaction.
 */
#include "postgres.h"

#include "utils/memutils.h"

#include "p2p_bag.h"
#include "p2p_stamp.h"

#include "conflict/concurrent_rows.h"
#include "node/progress/progress.h"
#include "server/callbacks.h"
#include "support/spill_table.h"
#include "versions/log_pass.h"
#include "wal/barrier.h"

StaticAssertDecl(RP_MAX_MEMBERS <= P2P_BAG_MAX_ORIGINS, "a slot is the number of an origin");

typedef struct Change
{
	P2pBagChange bag; /* its origin is a slot */
	P2pStamp stamp;
} Change;

typedef struct EntryKey
{
	uint64 relid;
	RpKeyHash hash;
} EntryKey;

/* The changes of the rows that have certain values. The changes of each origin are in seq order. */
typedef struct Entry
{
	EntryKey key;
	uint32 n;
	uint32 room;
	Change *changes;
	uint64 generation; /* of the index when survivors was computed; 0: never */
	uint32 survivors;  /* cached result of rp_concurrent_survivors() */
} Entry;

/* The part of a member's log that is in the index. */
typedef struct Range
{
	uint64 after_seq;
	uint64 last_seq;
	RpLogPass *pass; /* NULL: nothing was read yet */
} Range;

/* The transactions that a query covers. Compared by memcmp(), so it must have no padding. */
typedef struct Bounds
{
	uint64 after_seq[RP_MAX_MEMBERS];
	uint64 last_seq[RP_MAX_MEMBERS];
} Bounds;

typedef struct ConcurrentIndex
{
	MemoryContext memory;
	RpNode *node;
	int nmembers;
	bool stale;           /* the next query must discard the index */
	bool used;            /* since the last sweep */
	List *tables;         /* OIDs */
	List *unclear;        /* OIDs of the tables that were changed while they had a key */
	RpSpillTable entries; /* its spill also has their changes and deps */
	Range ranges[RP_MAX_MEMBERS];
	Bounds bounds;         /* of the last query */
	P2pVersion truncated;  /* of the last query */
	uint64 generation;     /* increases when bounds or truncated changes */
	RpSlotVersion reading; /* the transaction of the last change that was read */
	List *written;         /* the tables that this transaction has changed */
	uint64 *deps;          /* the deps of this transaction, by slot */
} ConcurrentIndex;

static ConcurrentIndex *recent = NULL;

static Entry *entry_find(const RpConcurrentQuery *query);
static bool change_counts(const Change *change);
static int change_compare(const void *a, const void *b);
static void bounds_find(const RpConcurrentQuery *query, Bounds *bounds);
static bool recent_covers(const RpConcurrentQuery *query, const Bounds *bounds);
static void recent_begin(const RpConcurrentQuery *query, const Bounds *bounds);
static void recent_forget(void);
static void table_changed(Oid relid);
static void range_extend(int slot, uint64 last_seq);
static bool item_visit(const RpPassItem *item, void *arg);
static void transaction_begin(const RpPassItem *item);
static void row_note(const RpPassItem *item, const P2pValue *values, bool is_insert);
static void truncate_note(const RpPassItem *item, Oid relid);

RpConcurrentRows
rp_concurrent_rows(const RpConcurrentQuery *query)
{
	const Entry *entry = entry_find(query);
	RpConcurrentRows rows = {.unclear = list_member_oid(recent->unclear, query->relid)};

	for (uint32 i = 0; entry != NULL && i < entry->n; i++)
	{
		const Change *change = &entry->changes[i];

		if (!change_counts(change))
			continue;
		rows.inserted |= change->bag.added > 0;
		if (change->bag.removed > 0)
			rows.deleted = (RpSlotVersion) {change->bag.origin, change->bag.seq, change->stamp};
	}
	return rows;
}

uint32
rp_concurrent_survivors(const RpConcurrentQuery *query)
{
	Entry *entry = entry_find(query);
	P2pBagChange *changes;
	uint32 *scratch;
	uint32 n = 0;

	if (entry == NULL)
		return 0;
	/* a transaction that deletes many equal rows repeats the same query for each */
	if (entry->generation == recent->generation)
		return entry->survivors;
	changes = palloc_extended(sizeof(P2pBagChange) * entry->n, MCXT_ALLOC_HUGE);
	for (uint32 i = 0; i < entry->n; i++)
	{
		if (change_counts(&entry->changes[i]))
			changes[n++] = entry->changes[i].bag;
	}
	qsort(changes, n, sizeof(P2pBagChange), change_compare);
	scratch = palloc_extended(sizeof(uint32) * p2p_bag_scratch(changes, n), MCXT_ALLOC_HUGE);
	entry->survivors = p2p_bag_survivors(changes, n, scratch);
	entry->generation = recent->generation;
	pfree(scratch);
	pfree(changes);
	return entry->survivors;
}

/*
 * The index is freed if no query has used it since the last sweep, or if the last query needed at
 * most half of its transactions. So building the index again costs less than the first time.
 */
void
rp_concurrent_rows_sweep(void)
{
	uint64 all = 0;
	uint64 needed = 0;

	if (recent == NULL)
		return;
	for (int slot = 0; slot < recent->nmembers; slot++)
	{
		all += recent->ranges[slot].last_seq - recent->ranges[slot].after_seq;
		needed += recent->bounds.last_seq[slot] - recent->bounds.after_seq[slot];
	}
	if (!recent->used || needed <= all / 2)
		recent_forget();
	else
		recent->used = false;
}

/* No query needs a stable transaction. As above, at most half of the index must be built again. */
void
rp_concurrent_rows_drop_stable(const uint64 *stable_by_slot, int nslots)
{
	uint64 all = 0;
	uint64 needed = 0;

	if (recent == NULL)
		return;
	for (int slot = 0; slot < Min(recent->nmembers, nslots); slot++)
	{
		const Range *range = &recent->ranges[slot];

		all += range->last_seq - range->after_seq;
		needed +=
			range->last_seq - Min(Max(stable_by_slot[slot], range->after_seq), range->last_seq);
	}
	if (needed <= all / 2)
		recent_forget();
}

/* Read what a query needs into the index, and return the entry for the query's values, or NULL. */
static Entry *
entry_find(const RpConcurrentQuery *query)
{
	EntryKey key = {query->relid, query->hash};
	Bounds bounds = {0};

	bounds_find(query, &bounds);
	if (!recent_covers(query, &bounds))
		recent_begin(query, &bounds);
	for (int slot = 0; slot < recent->nmembers; slot++)
	{
		if (bounds.last_seq[slot] > Max(bounds.after_seq[slot], recent->ranges[slot].last_seq))
			range_extend(slot, bounds.last_seq[slot]);
	}
	if (memcmp(&bounds, &recent->bounds, sizeof(Bounds)) != 0 ||
		p2p_version_compare(&query->truncated, &recent->truncated) != 0)
	{
		/* other transactions count now, so the cached survivors of all entries are stale */
		recent->generation++;
		recent->bounds = bounds;
		recent->truncated = query->truncated;
	}
	recent->used = true;
	return rp_spill_table_find(&recent->entries, &key);
}

/* Return whether the last query covers this change. */
static bool
change_counts(const Change *change)
{
	uint32 slot = change->bag.origin;
	P2pVersion version;

	if (change->bag.seq <= recent->bounds.after_seq[slot] ||
		change->bag.seq > recent->bounds.last_seq[slot])
		return false;
	version = rp_version_of(recent->node, &(RpSlotVersion) {slot, change->bag.seq, change->stamp});
	/* an equal version is that of a write after the TRUNCATE, in the same transaction */
	return p2p_version_compare(&version, &recent->truncated) >= 0;
}

static int
change_compare(const void *a, const void *b)
{
	const P2pBagChange *x = a;
	const P2pBagChange *y = b;

	if (x->origin != y->origin)
		return x->origin < y->origin ? -1 : 1;
	return x->seq < y->seq ? -1 : x->seq > y->seq;
}

/* Return the last seq of another origin that txn's commit group has written before it, or 0. */
static uint64
grouped_last_seq(const RpApplyTransaction *txn, int slot)
{
	const RpCommitGroupNote *group = slot != txn->slot_version.slot ? txn->commit_group : NULL;

	for (int i = group != NULL ? group->n : 0; i-- > 0;)
	{
		if (group->transactions[i].version.slot == slot)
			return group->transactions[i].version.seq;
	}
	return 0;
}

/* Find the transactions that are applied here, and that query->txn has not seen. */
static void
bounds_find(const RpConcurrentQuery *query, Bounds *bounds)
{
	const RpApplyTransaction *txn = query->txn;

	for (int slot = 0; slot < txn->node->nmembers; slot++)
	{
		const RpMember *member = &txn->node->members[slot];
		const RpOriginProgress *progress = &txn->node->progress->origins[slot];

		/* only this process writes the applied_seq of another member */
		bounds->last_seq[slot] = slot == RP_SELF
									 ? query->own_seq
									 : Max(progress->applied_seq, grouped_last_seq(txn, slot));
		/* txn has seen all earlier transactions of its own origin, so that range is empty */
		bounds->after_seq[slot] =
			slot == txn->slot_version.slot
				? bounds->last_seq[slot]
				: Min(p2p_vector_get(txn->deps, &member->origin), bounds->last_seq[slot]);
	}
}

/* Return whether the index can answer a query, if necessary after its ranges are extended. */
static bool
recent_covers(const RpConcurrentQuery *query, const Bounds *bounds)
{
	if (recent == NULL || recent->stale || recent->nmembers != query->txn->node->nmembers ||
		!list_member_oid(recent->tables, query->relid))
		return false;
	for (int slot = 0; slot < recent->nmembers; slot++)
	{
		/* a range cannot grow at its start; but the query may need nothing from this log */
		if (bounds->after_seq[slot] < Min(recent->ranges[slot].after_seq, bounds->last_seq[slot]))
			return false;
	}
	return true;
}

/*
 * Begin an empty index. It also covers the tables of the previous index, so that queries on two
 * tables do not discard each other's index.
 */
static void
recent_begin(const RpConcurrentQuery *query, const Bounds *bounds)
{
	MemoryContext memory =
		AllocSetContextCreate(TopMemoryContext, "replp2p concurrent rows", ALLOCSET_DEFAULT_SIZES);
	MemoryContext old = MemoryContextSwitchTo(memory);
	ConcurrentIndex *made = palloc0_object(ConcurrentIndex);

	rp_relations_watch(table_changed);
	made->memory = memory;
	made->node = query->txn->node;
	made->nmembers = made->node->nmembers;
	made->generation = 1;
	made->tables = list_append_unique_oid(recent ? list_copy(recent->tables) : NIL, query->relid);
	made->entries = (RpSpillTable) {rp_spill_make(), sizeof(EntryKey), sizeof(Entry)};
	for (int slot = 0; slot < made->nmembers; slot++)
		made->ranges[slot].after_seq = made->ranges[slot].last_seq = bounds->after_seq[slot];
	MemoryContextSwitchTo(old);
	recent_forget();
	recent = made;
}

static void
recent_forget(void)
{
	if (recent == NULL)
		return;
	rp_spill_destroy(recent->entries.spill);
	MemoryContextDelete(recent->memory);
	recent = NULL;
}

/* Relation cache callback. */
static void
table_changed(Oid relid)
{
	if (recent != NULL && (!OidIsValid(relid) || list_member_oid(recent->tables, relid)))
		recent->stale = true;
}

/* Read a member's log up to last_seq. */
static void
range_extend(int slot, uint64 last_seq)
{
	Range *range = &recent->ranges[slot];
	MemoryContext old = MemoryContextSwitchTo(recent->memory);

	PG_TRY();
	{
		if (range->pass == NULL)
			range->pass = rp_pass_begin(recent->node, slot, range->last_seq, item_visit, NULL);
		MemoryContextSwitchTo(old);
		range->last_seq = rp_pass_run_to(range->pass, last_seq);
		/* after a crash, capture may still be writing the log's end again (capture/batch.c) */
		if (range->last_seq < last_seq && slot == RP_SELF)
		{
			rp_barrier(recent->node, 0);
			range->last_seq = rp_pass_run_to(range->pass, last_seq);
		}
		if (range->last_seq < last_seq)
			ereport(ERROR, errcode(ERRCODE_DATA_CORRUPTED),
					errmsg("change log of node \"%s\" ends before transaction " UINT64_FORMAT,
						   recent->node->members[slot].name, last_seq),
					errhint("The change is retried when another node has sent the log again."));
	}
	PG_CATCH();
	{
		/* the index may have only a part of a transaction */
		recent->stale = true;
		PG_RE_THROW();
	}
	PG_END_TRY();
}

/* Add one change from a log to the index. An update counts as a delete and an insert. */
static bool
item_visit(const RpPassItem *item, void *arg)
{
	MemoryContext old;
	Oid relid;

	for (int i = 0; i < item->ntables; i++)
		truncate_note(item, rp_pass_relid(item->tables[i]));
	if (item->table == NULL || !list_member_oid(recent->tables, relid = rp_pass_relid(item->table)))
		return true;
	old = MemoryContextSwitchTo(recent->memory);
	if (item->version.slot != recent->reading.slot || item->version.seq != recent->reading.seq)
		transaction_begin(item);
	recent->written = list_append_unique_oid(recent->written, relid);
	/* such a change names its old row by the key, so the old values may be unknown */
	if (item->tag != P2P_TAG_INSERT && rp_pass_map(item->table)->key_was_sent)
		recent->unclear = list_append_unique_oid(recent->unclear, relid);
	MemoryContextSwitchTo(old);
	if (item->old_values != NULL)
		row_note(item, item->old_values, false);
	if (item->new_values != NULL)
		row_note(item, item->new_values, true);
	return true;
}

/* Note the transaction of an item. Consecutive transactions share one copy of equal deps. */
static void
transaction_begin(const RpPassItem *item)
{
	Size size = sizeof(uint64) * recent->nmembers;
	uint64 deps[RP_MAX_MEMBERS];

	recent->reading = item->version;
	list_free(recent->written);
	recent->written = NIL;
	for (int slot = 0; slot < recent->nmembers; slot++)
		deps[slot] = slot == item->version.slot
						 ? 0
						 : p2p_vector_get(item->deps, &recent->node->members[slot].origin);
	if (recent->deps == NULL || memcmp(recent->deps, deps, size) != 0)
		recent->deps = memcpy(rp_spill_alloc(recent->entries.spill, size), deps, size);
}

/* Return the change of an entry that belongs to the transaction of an item, or NULL. */
static P2pBagChange *
change_of(Entry *entry, const RpPassItem *item)
{
	P2pBagChange *last = entry->n > 0 ? &entry->changes[entry->n - 1].bag : NULL;

	return last && last->origin == item->version.slot && last->seq == item->version.seq ? last
																						: NULL;
}

/* Add an operation to the index. Values that do not fit the table were never applied. */
static void
row_note(const RpPassItem *item, const P2pValue *values, bool is_insert)
{
	EntryKey key = {.relid = rp_pass_relid(item->table)};
	Entry *entry;

	if (!rp_pass_values_hash(item, values, &key.hash))
		return;
	entry = rp_spill_table_find(&recent->entries, &key);
	if (entry == NULL)
		entry = rp_spill_table_add(&recent->entries, &key);
	if (change_of(entry, item) == NULL)
	{
		if (entry->n == entry->room)
		{
			entry->room = Max(entry->room * 2, 1);
			entry->changes = rp_spill_move(recent->entries.spill, entry->changes,
										   sizeof(Change) * entry->n, sizeof(Change) * entry->room);
		}
		entry->changes[entry->n++] =
			(Change) {{item->version.slot, item->version.seq, recent->deps, 0, 0},
					  item->version.stamp};
	}
	p2p_bag_note(change_of(entry, item), is_insert);
}

/*
 * Remove the changes that a transaction has made to a table before it truncates the table. They
 * have the same version as the TRUNCATE, so change_counts() would count them.
 */
static void
truncate_note(const RpPassItem *item, Oid relid)
{
	Entry *entry = NULL;

	if (item->version.slot != recent->reading.slot || item->version.seq != recent->reading.seq ||
		!list_member_oid(recent->written, relid))
		return;
	while ((entry = rp_spill_table_next(&recent->entries, entry)) != NULL)
	{
		/* the transaction is still being read, so its change is the last one of an entry */
		if (entry->key.relid == relid && change_of(entry, item) != NULL)
			entry->n--;
	}
}
