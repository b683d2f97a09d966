/*
 * key_versions.c
 *	  The versions of each key in the recent part of the change logs, read when they are needed.
 *
 * The handler by_statement is the default, so a change without a conflict must cost nothing. Apply
 * therefore keeps no record of the versions that it writes. After a conflict, it reads those parts
 * of the logs that are concurrent with the change. Usually these are a few milliseconds, even if a
 * member is down and gigabytes are not stable.
 *
 * The result is only a cache of the logs. It can have transactions that are not applied yet, so no
 * commit or abort changes it, and each process can have its own.
 *
 * The cache of one member's log consists of ranges. The newest range grows at its end. If a
 * conflict needs earlier transactions, a further range is read, at least twice as long as the last
 * such one. So each transaction is read once, and there are few ranges.
 *
 * Called by recall.c.
 */
#include "postgres.h"

#include "access/xact.h"
#include "utils/memutils.h"
#include "utils/timestamp.h"

#include "node/progress/progress.h"
#include "node/workers/worker.h"
#include "rows/key_hash.h"
#include "rows/keys.h"
#include "support/attempt.h"
#include "support/monotonic.h"
#include "support/spill_table.h"
#include "versions/key_versions.h"
#include "versions/log_pass.h"
#include "versions/step.h"
#include "wal/barrier.h"

/* A cache is checked after this time, or after KEEP_FACTOR times as long as its reading took. */
#define KEEP_US (2 * USECS_PER_SEC)
#define KEEP_FACTOR 20
/* The apply worker reads for this long, or for as long as its transaction has worked before. */
#define SLICE_US (USECS_PER_SEC / 4)

typedef struct KeyEntry
{
	RpKeyHash key;
	RpChain *chains;
} KeyEntry;

/* The transactions after after_seq and up to end_seq. */
typedef struct Range
{
	struct Range *earlier;
	uint64 after_seq;
	uint64 read_seq; /* it is complete up to here */
	uint64 end_seq;  /* PG_UINT64_MAX in the newest range */
	RpLogPass *pass; /* NULL once it is complete */
	RpSpillTable keys;
	bool has_truncates;
	const RpLoggedTransaction *last_transaction;
	const RpShape *last_shape;
} Range;

typedef struct Cache
{
	MemoryContext memory; /* NULL: the cache is empty */
	RpSpill *spill;
	Range *newest;
	Range *oldest;
	bool is_reading;     /* after an ERROR, the cache is unusable */
	uint64 least_wanted; /* of the after_seqs since the last check */
	int64 read_us;
	int64 checked_us;
} Cache;

static Cache caches[RP_MAX_MEMBERS];
static int ncaches = 0; /* that are not empty */
static bool is_invalid = false;

static void cache_cover(int slot, uint64 after_seq, uint64 last_seq);
static void range_add(int slot, uint64 after_seq);
static void range_read(int slot, Range *range, uint64 last_seq);
static bool item_visit(const RpPassItem *item, void *arg);
static void version_add(Range *range, const RpPassItem *item, RpKeyHash key, P2pOp op);
static const RpLoggedTransaction *transaction_keep(Range *range, const RpPassItem *item);
static const RpShape *shape_keep(Range *range, const RpPassItem *item);
static bool shapes_are_equal(const RpShape *a, const RpShape *b);
static void cache_empty(Cache *cache);

/* No key has this hash. */
static RpKeyHash
truncate_hash(Oid relid)
{
	return (RpKeyHash) {relid, PG_UINT64_MAX};
}

static List *
chains_append(List *chains, const Range *range, RpKeyHash key)
{
	const KeyEntry *entry = rp_spill_table_find(&range->keys, &key);

	for (RpChain *chain = entry != NULL ? entry->chains : NULL; chain != NULL; chain = chain->next)
		chains = lappend(chains, chain);
	return chains;
}

List *
rp_key_versions(int slot, uint64 after_seq, uint64 last_seq, Oid relid, RpKeyHash key)
{
	List *chains = NIL;

	Assert(after_seq < last_seq);
	cache_cover(slot, after_seq, last_seq);
	for (const Range *range = caches[slot].newest; range != NULL && range->end_seq > after_seq;
		 range = range->earlier)
	{
		chains = chains_append(chains, range, key);
		if (range->has_truncates)
			chains = chains_append(chains, range, truncate_hash(relid));
	}
	return chains;
}

/*
 * Return whether reading up to after_seq costs more than to read the whole cache again. The next
 * round of the same conflict can need all of it.
 */
static bool
is_far_behind(const Cache *cache, uint64 after_seq)
{
	uint64 read_seq = cache->newest->read_seq;

	return after_seq > read_seq + (read_seq - cache->oldest->after_seq);
}

static void
cache_cover(int slot, uint64 after_seq, uint64 last_seq)
{
	Cache *cache = &caches[slot];

	if (cache->is_reading || (cache->memory != NULL && is_far_behind(cache, after_seq)))
		cache_empty(cache);
	if (cache->memory == NULL)
		range_add(slot, after_seq);
	else if (after_seq < cache->oldest->after_seq)
	{
		const Range *oldest = cache->oldest;
		uint64 length = oldest == cache->newest ? 0 : oldest->end_seq - oldest->after_seq;

		range_add(slot, Min(after_seq, oldest->after_seq - Min(oldest->after_seq, 2 * length)));
	}
	cache->least_wanted = Min(cache->least_wanted, after_seq);
	for (Range *range = cache->newest; range != NULL && range->end_seq > after_seq;
		 range = range->earlier)
	{
		if (range->read_seq < Min(range->end_seq, last_seq))
			range_read(slot, range, Min(range->end_seq, last_seq));
	}
}

/* Add a range that ends where the oldest one begins. */
static void
range_add(int slot, uint64 after_seq)
{
	Cache *cache = &caches[slot];
	Range *range;

	if (cache->memory == NULL)
	{
		*cache = (Cache) {AllocSetContextCreate(TopMemoryContext, "replp2p key versions",
												ALLOCSET_DEFAULT_SIZES),
						  .is_reading = true, .least_wanted = PG_UINT64_MAX,
						  .checked_us = rp_monotonic_us()};
		ncaches++;
		cache->spill = rp_spill_make();
	}
	range = MemoryContextAllocZero(cache->memory, sizeof(Range));
	range->after_seq = range->read_seq = after_seq;
	range->end_seq = cache->oldest != NULL ? cache->oldest->after_seq : PG_UINT64_MAX;
	range->keys = (RpSpillTable) {cache->spill, sizeof(RpKeyHash), sizeof(KeyEntry)};
	*(cache->oldest != NULL ? &cache->oldest->earlier : &cache->newest) = range;
	cache->oldest = range;
	cache->is_reading = false;
}

/* Make sure that a log has a transaction that is applied, or is being applied. */
static void
log_await(RpNode *node, int slot, uint64 seq)
{
	/* after a crash, capture may still be writing the log's end again (capture/batch.c) */
	if (slot == RP_SELF && rp_log_extent(node, slot).readable_seq < seq)
		rp_barrier(node, 0);
	if (rp_log_extent(node, slot).readable_seq < seq)
		ereport(ERROR, errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
				errmsg("a conflict needs transaction " UINT64_FORMAT
					   " of node \"%s\", which has not arrived completely",
					   seq, node->members[slot].name));
}

static void
pass_open(RpNode *node, int slot, Range *range)
{
	uint64 first = rp_log_first_seq(node, slot);
	MemoryContext old = MemoryContextSwitchTo(
		AllocSetContextCreate(caches[slot].memory, "replp2p log pass", ALLOCSET_DEFAULT_SIZES));

	range->read_seq = Max(range->read_seq, Max(first, 1) - 1);
	range->pass = rp_pass_begin(node, slot, range->read_seq, item_visit, range);
	MemoryContextSwitchTo(old);
}

/* Read a range up to last_seq, and to the end of that batch. */
static void
range_read(int slot, Range *range, uint64 last_seq)
{
	RpNode *node = rp_this_node();
	Cache *cache = &caches[slot];
	int64 began_us = rp_monotonic_us();
	int64 slice_us = Max(SLICE_US, GetCurrentTimestamp() - GetCurrentTransactionStartTimestamp());
	bool gives_way = false;

	log_await(node, slot, last_seq);
	cache->is_reading = true;
	if (range->pass == NULL)
		pass_open(node, slot, range);
	while (range->read_seq < last_seq && !gives_way)
	{
		uint64 seq = rp_pass_run_batch(range->pass);

		if (seq <= range->read_seq)
			ereport(ERROR, errcode(ERRCODE_DATA_CORRUPTED),
					errmsg("change log of node \"%s\" ends before transaction " UINT64_FORMAT,
						   node->members[slot].name, last_seq));
		range->read_seq = seq;
		gives_way = rp_worker_is(RP_WORKER_APPLY) && rp_monotonic_us() - began_us > slice_us;
	}
	if (range->read_seq >= range->end_seq)
	{
		MemoryContextDelete(GetMemoryChunkContext(range->pass));
		range->pass = NULL;
	}
	cache->is_reading = false;
	cache->read_us += rp_monotonic_us() - began_us;
	if (range->read_seq < last_seq)
		ereport(ERROR, errcode(RP_LOG_IS_LONG),
				errmsg("a conflict needs more of the change log of node \"%s\"",
					   node->members[slot].name));
}

/* A change that was made under a former key is found by that key (apply/write/former_key.c). */
static bool
keys_find(const RpPassItem *item, RpPassKeys *keys)
{
	const RpRelationMap *map = rp_pass_map(item->table);
	RpRelationMap *former = map->by_former_key ? rp_former_key(map->relid) : NULL;

	if (former == NULL)
		return rp_pass_keys(item, NULL, keys);
	*keys = (RpPassKeys) {0};
	if (item->old_values != NULL && (keys->old = rp_pass_row(item, item->old_values)) != NULL)
		keys->old_key = rp_key_hash(former, keys->old);
	if (item->new_values != NULL && (keys->new = rp_pass_row(item, item->new_values)) != NULL)
		keys->new_key = rp_key_hash(former, keys->new);
	keys->moved =
		keys->old != NULL &&
		keys->new != NULL &&memcmp(&keys->old_key, &keys->new_key, sizeof(RpKeyHash)) != 0;
	return (item->tag == P2P_TAG_DELETE ? keys->old : keys->new) != NULL;
}

/* An update that changes the key is a delete and an insert. */
static bool
item_visit(const RpPassItem *item, void *arg)
{
	Range *range = arg;
	RpPassKeys keys;

	if (item->version.seq > range->end_seq)
		return true;
	for (int i = 0; i < item->ntables; i++)
	{
		range->has_truncates = true;
		version_add(range, item, truncate_hash(rp_pass_relid(item->tables[i])), P2P_OP_DELETE);
	}
	if (item->tag == P2P_TAG_TRUNCATE || !keys_find(item, &keys))
		return true;
	if (item->tag == P2P_TAG_DELETE || keys.moved)
		version_add(range, item, keys.old_key, P2P_OP_DELETE);
	if (item->tag != P2P_TAG_DELETE)
		version_add(range, item, keys.new_key,
					item->tag == P2P_TAG_INSERT || keys.moved ? P2P_OP_INSERT : P2P_OP_UPDATE);
	return true;
}

static Size
chain_size(uint32 capacity)
{
	return offsetof(RpChain, versions) + sizeof(RpLoggedVersion) * capacity;
}

static void
version_add(Range *range, const RpPassItem *item, RpKeyHash key, P2pOp op)
{
	RpSpill *spill = range->keys.spill;
	const RpShape *shape = op == P2P_OP_UPDATE && rp_pass_map(item->table)->by_statement
							   ? shape_keep(range, item)
							   : NULL;
	KeyEntry *entry = rp_spill_table_find(&range->keys, &key);
	RpChain **link;

	if (entry == NULL)
		entry = rp_spill_table_add(&range->keys, &key);
	for (link = &entry->chains; *link != NULL && !shapes_are_equal((*link)->shape, shape);)
		link = &(*link)->next;
	if (*link == NULL || (*link)->count == (*link)->capacity)
	{
		uint32 count = *link != NULL ? (*link)->count : 0;

		*link = rp_spill_move(spill, *link, count > 0 ? chain_size(count) : 0,
							  chain_size(Max(2 * count, 1)));
		(*link)->capacity = Max(2 * count, 1);
		(*link)->shape = shape;
	}
	(*link)->versions[(*link)->count++] =
		(RpLoggedVersion) {transaction_keep(range, item),
						   op == P2P_OP_DELETE ? rp_step_removing(item->number)
											   : rp_step_storing(item->number),
						   op};
}

/* Successive transactions share their deps if these are equal. */
static const RpLoggedTransaction *
transaction_keep(Range *range, const RpPassItem *item)
{
	const RpLoggedTransaction *last = range->last_transaction;
	Size size = sizeof(P2pVectorEntry) * item->deps->count;
	RpLoggedTransaction *kept;
	bool shares;

	if (last != NULL && last->seq == item->version.seq)
		return last;
	shares = last != NULL && last->ndeps == item->deps->count &&
			 memcmp(last->deps, item->deps->entries, size) == 0;
	kept = rp_spill_alloc(range->keys.spill, sizeof(*kept) + (shares ? 0 : size));
	*kept =
		(RpLoggedTransaction) {item->version.seq, item->version.stamp, item->deps->count,
							   shares ? last->deps : memcpy(kept + 1, item->deps->entries, size)};
	return range->last_transaction = kept;
}

static bool
is_in_half(const uint8 *half, uint32 column)
{
	return half == NULL || (half[column / 8] >> column % 8 & 1) != 0;
}

/* Successive updates share their shape if that is equal. */
static const RpShape *
shape_keep(Range *range, const RpPassItem *item)
{
	const RpRelationMap *map = rp_pass_map(item->table);
	const uint8 *sent_reads =
		item->shape != NULL ? item->shape + p2p_shape_half(map->remote.ncolumns) : NULL;
	uint32 length = p2p_shape_half(map->natts);
	uint8 *bytes = palloc0((Size) 2 * length);
	RpShape shape = {{{bytes, length}, {bytes + length, length}}};
	RpShape *kept;

	for (uint32 i = 0; i < map->remote.ncolumns; i++)
	{
		int a = map->columns[i].attno;

		shape.writes_dropped |= a < 0 && is_in_half(item->shape, i);
		if (a < 0 || (map->remote.columns[i].flags & P2P_COLUMN_KEY) != 0)
			continue;
		bytes[a / 8] |= is_in_half(item->shape, i) << a % 8;
		bytes[length + a / 8] |= is_in_half(sent_reads, i) << a % 8;
	}
	if (shapes_are_equal(range->last_shape, &shape))
		return range->last_shape;
	kept = rp_spill_alloc(range->keys.spill, sizeof(*kept) + (Size) 2 * length);
	bytes = memcpy(kept + 1, bytes, (Size) 2 * length);
	*kept = (RpShape) {{{bytes, length}, {bytes + length, length}}, shape.writes_dropped};
	return range->last_shape = kept;
}

static bool
shapes_are_equal(const RpShape *a, const RpShape *b)
{
	return a == b || (a != NULL && b != NULL && a->writes_dropped == b->writes_dropped &&
					  a->columns.writes.length == b->columns.writes.length &&
					  memcmp(a->columns.writes.bytes, b->columns.writes.bytes,
							 (Size) 2 * a->columns.writes.length) == 0);
}

static void
cache_empty(Cache *cache)
{
	if (cache->memory == NULL)
		return;
	if (cache->spill != NULL)
		rp_spill_destroy(cache->spill);
	MemoryContextDelete(cache->memory);
	*cache = (Cache) {0};
	ncaches--;
}

void
rp_key_versions_invalidate(void)
{
	is_invalid = true;
}

void
rp_key_versions_begin(void)
{
	for (int slot = 0; is_invalid && ncaches > 0 && slot < RP_MAX_MEMBERS; slot++)
		cache_empty(&caches[slot]);
	is_invalid = false;
}

/* A cache is emptied if no conflict has needed its first half. */
void
rp_key_versions_upkeep(void)
{
	rp_key_versions_begin();
	for (int slot = 0; ncaches > 0 && slot < RP_MAX_MEMBERS; slot++)
	{
		Cache *cache = &caches[slot];

		if (cache->memory == NULL ||
			rp_monotonic_us() - cache->checked_us < Max(KEEP_US, cache->read_us * KEEP_FACTOR))
			continue;
		if (cache->is_reading ||
			cache->least_wanted > (cache->oldest->after_seq + cache->newest->read_seq) / 2)
			cache_empty(cache);
		cache->least_wanted = PG_UINT64_MAX;
		cache->checked_us = rp_monotonic_us();
	}
}
