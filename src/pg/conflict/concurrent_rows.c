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
 * Only the marks of void changes (void_steps.c) do not come from the logs. They are read when the
 * index is built, so the index is discarded if a transaction that has added one aborts. Only the
 * apply worker adds them, and no other process may rely on them.
 *
 * Called by apply/write/keyless.c and void_updates.c, in a transaction.
 */
#include "postgres.h"

#include "access/transam.h"
#include "access/xact.h"
#include "common/hashfn.h"
#include "utils/memutils.h"
#include "utils/rel.h"

#include "p2p_bag.h"
#include "p2p_stamp.h"

#include "conflict/concurrent_rows.h"
#include "conflict/unverified.h"
#include "conflict/void_steps.h"
#include "node/progress/progress.h"
#include "server/callbacks.h"
#include "support/spill_table.h"
#include "tables/replica_identity.h"
#include "versions/key_index.h"
#include "versions/log_pass.h"
#include "versions/step.h"
#include "wal/barrier.h"

StaticAssertDecl(RP_MAX_MEMBERS <= P2P_BAG_MAX_ORIGINS, "a slot is the number of an origin");

/* A delete that is not void, or the first half of such an update. */
typedef struct Delete
{
	struct Delete *earlier; /* of the same transaction and values */
	uint32 number;
	bool has_new_row; /* that can be void */
	RpKeyHash new_row;
} Delete;

/* What one transaction has done to the rows of certain values. */
typedef struct Change
{
	P2pBagChange bag; /* with the void steps; its origin is a slot */
	P2pStamp stamp;
	uint32 void_inserts;
	uint32 void_deletes;
	bool is_voidable;
	Delete *last_delete;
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

/* The changes of an entry that a query covers, in the order that the core needs. */
typedef struct Bag
{
	uint32 n;
	Change **changes;
	P2pBagChange *counts; /* of each change, without its void steps */
	uint32 *scratch;
} Bag;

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
	bool stale;              /* the next query must discard the index */
	bool used;               /* since the last sweep */
	bool may_be_stale;       /* the relation cache has reported a change */
	uint64 definitions;      /* definitions_hash() */
	List *tables;            /* OIDs */
	List *unclear;           /* OIDs of the tables that were changed while they had a key */
	RpSpillTable entries;    /* its spill also has their changes and deps */
	RpSpillTable voids;      /* RpVoidStep, as they were when the index was begun */
	TransactionId voided_by; /* the last local transaction that has made a step void */
	Range ranges[RP_MAX_MEMBERS];
	Bounds bounds;         /* of the last query */
	P2pVersion truncated;  /* of the last query */
	uint64 generation;     /* increases when bounds or truncated changes */
	RpSlotVersion reading; /* the transaction of the last change that was read */
	List *written;         /* the tables that this transaction has changed */
	uint64 *deps;          /* the deps of this transaction, by slot */
} ConcurrentIndex;

static ConcurrentIndex *recent = NULL;

static RpSlotVersion version_of(const Change *change);
static Entry *entry_find(const RpConcurrentQuery *query, bool with_own);
static bool change_counts(const Change *change);
static Bag bag_make(const Entry *entry);
static void bag_free(const Bag *bag);
static void bounds_find(const RpConcurrentQuery *query, bool with_own, Bounds *bounds);
static bool recent_covers(const RpConcurrentQuery *query, const Bounds *bounds);
static void recent_begin(const RpConcurrentQuery *query, const Bounds *bounds);
static void recent_forget(void);
static void table_changed(Oid relid);
static uint64 definitions_hash(const List *tables);
static void recent_check(void);
static void range_extend(int slot, uint64 last_seq);
static bool item_visit(const RpPassItem *item, void *arg);
static void transaction_begin(const RpPassItem *item);
static void rows_note(const RpPassItem *item);
static void truncate_note(const RpPassItem *item, Oid relid);

RpConcurrentRows
rp_concurrent_rows(const RpConcurrentQuery *query)
{
	const Entry *entry = entry_find(query, false);
	RpConcurrentRows rows = {.unclear = list_member_oid(recent->unclear, query->relid)};

	for (uint32 i = 0; entry != NULL && i < entry->n; i++)
	{
		const Change *change = &entry->changes[i];

		if (!change_counts(change))
			continue;
		rows.inserted |= change->bag.added > 0;
		if (change->bag.removed > 0)
			rows.deleted = version_of(change);
	}
	return rows;
}

uint32
rp_concurrent_survivors(const RpConcurrentQuery *query)
{
	Entry *entry = entry_find(query, false);
	Bag bag;

	Assert(rp_apply_may(query->txn)->has_worker_state);
	if (entry == NULL)
		return 0;
	/* a transaction that deletes many equal rows repeats the same query for each */
	if (entry->generation == recent->generation)
		return entry->survivors;
	bag = bag_make(entry);
	entry->survivors = p2p_bag_survivors(bag.counts, bag.n, bag.scratch);
	entry->generation = recent->generation;
	bag_free(&bag);
	return entry->survivors;
}

static RpSlotVersion
version_of(const Change *change)
{
	return (RpSlotVersion) {(uint16) change->bag.origin, change->bag.seq, change->stamp};
}

/* Return the latest rival among the changes of an entry, or NULL. */
static Change *
rival_find(const Entry *entry, Oid relid)
{
	Bag bag = bag_make(entry);
	bool *is_rival = palloc_extended(bag.n, MCXT_ALLOC_HUGE);
	RpSlotVersion latest = {0};
	Change *rival = NULL;
	uint32 voidable = 0;

	p2p_bag_rivals(bag.counts, bag.n, bag.scratch, is_rival);
	for (uint32 i = 0; i < bag.n; i++)
	{
		RpSlotVersion version = version_of(bag.changes[i]);

		voidable += bag.changes[i]->is_voidable;
		if (!is_rival[i] || rp_slot_version_compare(&version, &latest) < 0)
			continue;
		latest = version;
		rival = bag.changes[i];
	}
	/* a node that has met only the others has not noted which of them were void */
	if (voidable > 0 && voidable < bag.n)
		rp_unverified_add(relid);
	pfree(is_rival);
	bag_free(&bag);
	return voidable > 0 ? rival : NULL;
}

static void
step_void(const RpConcurrentQuery *query, const Change *change, uint32 step)
{
	Assert(rp_apply_may(query->txn)->has_worker_state);
	recent->voided_by = GetTopTransactionId();
	recent->generation++;
	rp_void_step_add(recent->node, query->relid,
					 (RpVoidStep) {change->bag.seq, change->bag.origin, step});
}

RpVoidChange *
rp_concurrent_void_delete(const RpConcurrentQuery *query)
{
	const Entry *entry = entry_find(query, true);
	Change *rival = entry != NULL ? rival_find(entry, query->relid) : NULL;
	const Delete *lost = rival != NULL ? rival->last_delete : NULL;
	Size deps_size = sizeof(uint64) * recent->nmembers;
	RpVoidChange *change;

	if (lost == NULL)
		return NULL;
	step_void(query, rival, rp_step_removing(lost->number));
	rival->last_delete = lost->earlier;
	rival->void_deletes++;
	change = palloc(sizeof(RpVoidChange) + deps_size);
	*change = (RpVoidChange) {version_of(rival), lost->number, lost->has_new_row, lost->new_row,
							  memcpy(change + 1, rival->bag.deps, deps_size)};
	return change;
}

void
rp_concurrent_void_insert(const RpConcurrentQuery *query)
{
	const RpVoidChange *update = query->as_of;
	const Entry *entry = entry_find(query, true);

	for (uint32 i = 0; entry != NULL && i < entry->n; i++)
	{
		Change *change = &entry->changes[i];

		if (change->bag.origin != update->version.slot || change->bag.seq != update->version.seq)
			continue;
		step_void(query, change, rp_step_storing(update->number));
		change->void_inserts++;
	}
}

List *
rp_concurrent_deleted_values(const RpConcurrentQuery *query)
{
	const Entry *entry = NULL;
	List *values = NIL;

	(void) entry_find(query, false);
	while ((entry = rp_spill_table_next(&recent->entries, entry)) != NULL)
	{
		bool is_deleted = false;

		for (uint32 i = 0; entry->key.relid == query->relid && i < entry->n; i++)
			is_deleted |= entry->changes[i].bag.removed > 0 && change_counts(&entry->changes[i]);
		if (is_deleted)
			values = lappend(values,
							 memcpy(palloc_object(RpKeyHash), &entry->key.hash, sizeof(RpKeyHash)));
	}
	return values;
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

/*
 * Read what a query needs into the index, and return the entry for the query's values, or NULL.
 * with_own: the query also covers the transaction of query->as_of, or else query->txn.
 */
static Entry *
entry_find(const RpConcurrentQuery *query, bool with_own)
{
	EntryKey key = {query->relid, query->hash};
	Bounds bounds = {0};

	if (recent != NULL)
		recent_check();
	bounds_find(query, with_own, &bounds);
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
	RpSlotVersion written = version_of(change);
	uint32 slot = change->bag.origin;
	P2pVersion version;

	if (change->bag.seq <= recent->bounds.after_seq[slot] ||
		change->bag.seq > recent->bounds.last_seq[slot])
		return false;
	version = rp_version_of(recent->node, &written);
	/* an equal version is that of a write after the TRUNCATE, in the same transaction */
	return p2p_version_compare(&version, &recent->truncated) >= 0;
}

static int
change_compare(const void *a, const void *b)
{
	const P2pBagChange *x = &(*(const Change *const *) a)->bag;
	const P2pBagChange *y = &(*(const Change *const *) b)->bag;

	if (x->origin != y->origin)
		return x->origin < y->origin ? -1 : 1;
	return x->seq < y->seq ? -1 : x->seq > y->seq;
}

static Bag
bag_make(const Entry *entry)
{
	Bag bag = {.changes = palloc_extended(sizeof(Change *) * entry->n, MCXT_ALLOC_HUGE),
			   .counts = palloc_extended(sizeof(P2pBagChange) * entry->n, MCXT_ALLOC_HUGE)};

	for (uint32 i = 0; i < entry->n; i++)
	{
		if (change_counts(&entry->changes[i]))
			bag.changes[bag.n++] = &entry->changes[i];
	}
	qsort(bag.changes, bag.n, sizeof(Change *), change_compare);
	for (uint32 i = 0; i < bag.n; i++)
		bag.counts[i] = p2p_bag_without(bag.changes[i]->bag, bag.changes[i]->void_inserts,
										bag.changes[i]->void_deletes);
	bag.scratch =
		palloc_extended(sizeof(uint32) * p2p_bag_scratch(bag.counts, bag.n), MCXT_ALLOC_HUGE);
	return bag;
}

static void
bag_free(const Bag *bag)
{
	pfree(bag->changes);
	pfree(bag->counts);
	pfree(bag->scratch);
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

/* Return the last seq of a member that is applied here, as far as a query is concerned. */
static uint64
last_seq_find(const RpConcurrentQuery *query, bool with_own, int slot)
{
	const RpApplyTransaction *txn = query->txn;

	if (slot == RP_SELF)
		return query->own_seq;
	if (slot == txn->slot_version.slot && (with_own || query->as_of != NULL))
		return txn->slot_version.seq;
	/* only this process writes the applied_seq of another member */
	return Max(txn->node->progress->origins[slot].applied_seq, grouped_last_seq(txn, slot));
}

/* Find the transactions that are applied here, and that the query's transaction has not seen. */
static void
bounds_find(const RpConcurrentQuery *query, bool with_own, Bounds *bounds)
{
	const RpApplyTransaction *txn = query->txn;
	const RpSlotVersion *own = query->as_of != NULL ? &query->as_of->version : &txn->slot_version;

	for (int slot = 0; slot < txn->node->nmembers; slot++)
	{
		uint64 seen;

		if (slot == own->slot)
			seen = own->seq - with_own;
		else if (query->as_of != NULL)
			seen = query->as_of->deps[slot];
		else
			seen = p2p_vector_get(txn->deps, &txn->node->members[slot].origin);
		bounds->last_seq[slot] = last_seq_find(query, with_own, slot);
		bounds->after_seq[slot] = Min(seen, bounds->last_seq[slot]);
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

/* Callback of rp_void_steps_visit(). */
static void
void_load(RpVoidStep step)
{
	if (rp_spill_table_find(&recent->voids, &step) == NULL)
		(void) rp_spill_table_add(&recent->voids, &step);
}

/*
 * Begin an empty index. It also covers the tables of the previous index, so that queries on two
 * tables do not discard each other's index. For the same reason, a query for a void change keeps
 * the previous ranges.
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
	made->definitions = definitions_hash(made->tables);
	made->entries = (RpSpillTable) {rp_spill_make(), sizeof(EntryKey), sizeof(Entry)};
	made->voids = (RpSpillTable) {made->entries.spill, sizeof(RpVoidStep), sizeof(RpVoidStep)};
	for (int slot = 0; slot < made->nmembers; slot++)
	{
		uint64 after_seq = bounds->after_seq[slot];

		if (query->as_of != NULL && recent != NULL && slot < recent->nmembers)
			after_seq = Min(after_seq, recent->ranges[slot].after_seq);
		made->ranges[slot].after_seq = made->ranges[slot].last_seq = after_seq;
	}
	/* the marks can be those of this transaction */
	made->voided_by = recent != NULL ? recent->voided_by : InvalidTransactionId;
	MemoryContextSwitchTo(old);
	recent_forget();
	recent = made;
	recent->stale = true; /* after an ERROR */
	rp_void_steps_visit(recent->node, void_load);
	recent->stale = false;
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
		recent->may_be_stale = true;
}

/* Return a hash of all in these tables on which the hashes of their rows depend. */
static uint64
definitions_hash(const List *tables)
{
	const ListCell *cell;
	uint64 hash = 0;

	foreach(cell, tables)
	{
		Relation rel = RelationIdGetRelation(lfirst_oid(cell));

		if (rel == NULL)
			continue;
		hash = hash_combine64(hash, rel->rd_rel->relfilenode);
		hash = hash_combine64(hash, rp_relation_key_index(rel));
		for (int a = 0; a < RelationGetDescr(rel)->natts; a++)
		{
			const FormData_pg_attribute *att = TupleDescAttr(RelationGetDescr(rel), a);

			hash = hash_bytes_extended((const unsigned char *) &att->attname, NAMEDATALEN,
									   hash_combine64(hash, att->atttypid));
		}
		RelationClose(rel);
	}
	return hash;
}

/* Set recent->stale if a table has changed, or if a transaction with new marks has aborted. */
static void
recent_check(void)
{
	if (recent->may_be_stale)
	{
		recent->may_be_stale = false;
		recent->stale |= definitions_hash(recent->tables) != recent->definitions;
	}
	if (TransactionIdIsValid(recent->voided_by) && recent->voided_by != GetTopTransactionIdIfAny())
	{
		recent->stale |= !TransactionIdDidCommit(recent->voided_by);
		recent->voided_by = InvalidTransactionId;
	}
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
	rows_note(item);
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
static Change *
change_of(Entry *entry, const RpPassItem *item)
{
	Change *last = entry->n > 0 ? &entry->changes[entry->n - 1] : NULL;

	return last && last->bag.origin == item->version.slot && last->bag.seq == item->version.seq
			   ? last
			   : NULL;
}

/* Add an operation on the rows of certain values to the index, and return its change. */
static Change *
row_note(const RpPassItem *item, RpKeyHash hash, bool is_insert)
{
	EntryKey key = {rp_pass_relid(item->table), hash};
	Entry *entry;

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
					  item->version.stamp,
					  .is_voidable = rp_pass_map(item->table)->is_voidable};
	}
	p2p_bag_note(&change_of(entry, item)->bag, is_insert);
	return change_of(entry, item);
}

static bool
is_void(const RpPassItem *item, uint32 step)
{
	return rp_spill_table_find(&recent->voids,
							   &(RpVoidStep) {item->version.seq, item->version.slot, step}) != NULL;
}

/* Add the delete and the insert of an item. Values that do not fit the table were never applied. */
static void
rows_note(const RpPassItem *item)
{
	RpKeyHash old_row;
	RpKeyHash new_row = {0};
	bool has_old = item->old_values && rp_pass_values_hash(item, item->old_values, &old_row);
	bool has_new = item->new_values && rp_pass_values_hash(item, item->new_values, &new_row);
	Change *change = has_old ? row_note(item, old_row, false) : NULL;

	if (has_old && is_void(item, rp_step_removing(item->number)))
		change->void_deletes++;
	else if (has_old)
	{
		Delete *delete = rp_spill_alloc(recent->entries.spill, sizeof(Delete));

		*delete =
			(Delete) {change->last_delete, item->number, has_new && change->is_voidable, new_row};
		change->last_delete = delete;
	}
	if (has_new)
		row_note(item, new_row, true)->void_inserts += is_void(item, rp_step_storing(item->number));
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
