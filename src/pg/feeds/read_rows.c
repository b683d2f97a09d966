/*
 * read_rows.c
 *	  Finds the rows of a feed's table, by key or in the order of the key, and encodes them.
 *
 * This also runs in the session of a partner. So it uses neither the planner nor code of users, and
 * no result depends on a row that the filter does not cover. That includes the cursor of a walk:
 *
 *	  cursor	varint leaf, 16 order, tuple: the columns of the index in the last visited row
 *
 * Members can sort keys differently (compare/piece.c). A walk that continues in another order
 * begins its leaf again.
 */
#include "postgres.h"

#include "access/stratnum.h"
#include "catalog/pg_index.h"
#include "miscadmin.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/typcache.h"

#include "compare/piece.h"
#include "feeds/read_rows.h"
#include "node/workers/worker.h"
#include "server/compat_indexes.h"
#include "support/attempt.h"
#include "transfer/scan.h"
#include "values/datum_parse.h"
#include "values/datum_text.h"

/* The values by which a row is looked up, for each RpFeedColumn that is not NULL in `texts`. */
typedef struct Sought
{
	const RpFeedTable *table;
	char **texts;
	Datum *values;
} Sought;

typedef struct LeafWalk
{
	RpFeedTable *table;
	RpLeaf *leaf;
	RpWalkVisit visit;
	void *arg;
	MemoryContext row_memory;
	Datum after[INDEX_MAX_KEYS];
	P2pBlock last; /* the key at which the visitor has stopped */
} LeafWalk;

static void
value_append(StringInfo tuple, TupleTableSlot *row, AttrNumber attnum)
{
	P2pBlock text = {NULL, 0};
	bool isnull = true;
	Datum value = attnum > 0 ? slot_getattr(row, attnum, &isnull) : (Datum) 0;

	if (!isnull)
		text = rp_wire_text(
			rp_datum_text(TupleDescAttr(row->tts_tupleDescriptor, attnum - 1)->atttypid, value));
	RP_WIRE_PUT(tuple, p2p_put_feed_value, &text);
}

P2pBlock
rp_feed_key_encode(const RpFeedTable *table, const RpLeaf *leaf, TupleTableSlot *row)
{
	StringInfo tuple = makeStringInfo();

	for (int i = 0; i < table->nkeys; i++)
		value_append(tuple, row, leaf->attnums[i]);
	return rp_block_of(tuple);
}

P2pBlock
rp_feed_row_encode(const RpFeedTable *table, const RpLeaf *leaf, TupleTableSlot *row)
{
	StringInfo tuple = makeStringInfo();

	for (int i = 0; i < table->nsent; i++)
		value_append(tuple, row, table->columns[i].is_ignored ? 0 : leaf->attnums[i]);
	return rp_block_of(tuple);
}

uint64
rp_feed_row_hash(const uint8 *digest, P2pBlock row)
{
	uint8 hash[P2P_FEED_DIGEST_SIZE];
	P2pReader r;

	memcpy(hash, digest, sizeof(hash));
	rp_digest_add(hash, row.bytes, row.length);
	p2p_reader_init(&r, hash, sizeof(hash));
	return p2p_get_u64(&r) | 1;
}

/* Return the first n values of a tuple as texts of this database; NULL stands for an SQL NULL. */
static char **
tuple_decode(P2pBlock tuple, int n)
{
	char **texts = palloc_array(char *, n);
	P2pReader r = rp_block_reader(tuple);

	for (int i = 0; i < n; i++)
	{
		P2pBlock value;

		p2p_get_feed_value(&r, &value);
		rp_wire_check(&r);
		texts[i] = value.bytes != NULL ? rp_wire_string(value) : NULL;
	}
	return texts;
}

/* Callback of rp_attempt(). */
static void
sought_parse(void *arg)
{
	Sought *sought = arg;
	const RpFeedTable *table = sought->table;

	for (int i = 0; i < table->ncolumns; i++)
	{
		const RpFeedColumn *column = &table->columns[i];
		bool is_implied = i >= table->nsent || (i < table->nkeys && column->is_ignored);

		if (is_implied)
			sought->texts[i] = column->one != NULL ? linitial(column->one->texts) : NULL;
		if (sought->texts[i] != NULL)
			sought->values[i] = is_implied ? column->one->values[0]
										   : rp_datum_parse(column->type, sought->texts[i]);
	}
}

static bool
value_is_sought(const Sought *sought, int i, TupleTableSlot *row, AttrNumber attnum)
{
	const RpFeedColumn *column = &sought->table->columns[i];
	TypeCacheEntry *type = lookup_type_cache(column->type, TYPECACHE_EQ_OPR_FINFO);
	bool isnull;
	Datum value = slot_getattr(row, attnum, &isnull);

	if (isnull || sought->texts[i] == NULL)
		return isnull && sought->texts[i] == NULL;
	if (!OidIsValid(type->eq_opr))
		return strcmp(rp_datum_text(column->type, value), sought->texts[i]) == 0;
	return DatumGetBool(
		FunctionCall2Coll(&type->eq_opr_finfo, column->collation, value, sought->values[i]));
}

/* Compare the columns of the sender's key that the index of the leaf does not have. */
static bool
row_is_sought(const Sought *sought, const RpLeaf *leaf)
{
	for (int i = 0; i < sought->table->nkeys; i++)
	{
		bool is_compared = leaf->attnums[i] == 0;

		for (int k = 0; k < leaf->key.n; k++)
			is_compared |= leaf->indexed[k] == i;
		if (!is_compared && !value_is_sought(sought, i, leaf->row, leaf->attnums[i]))
			return false;
	}
	return true;
}

/* A sender's snapshot can see commits that still wait for other members (transfer/scan.c). */
static IndexScanDesc
scan_begin(const RpFeedTable *table, const RpLeaf *leaf, int nkeys)
{
	return rp_index_scan_begin(leaf->rel, leaf->index,
							   table->feed->direction == RP_SEND
								   ? rp_scan_snapshot(leaf->rel, table->snapshot)
								   : table->snapshot,
							   nkeys);
}

/* Read the next row into leaf->row that the snapshot sees. */
static bool
scan_next(const RpFeedTable *table, RpLeaf *leaf, IndexScanDesc scan)
{
	MemoryContext old = MemoryContextSwitchTo(GetMemoryChunkContext(scan));
	bool found;

	do
	{
		CHECK_FOR_INTERRUPTS();
		found = index_getnext_slot(scan, ForwardScanDirection, leaf->row);
	} while (found && !rp_scan_sees(leaf->row, scan->xs_snapshot, table->snapshot));
	MemoryContextSwitchTo(old);
	return found;
}

static bool
leaf_find(const Sought *sought, RpLeaf *leaf)
{
	Datum values[INDEX_MAX_KEYS];
	MemoryContext old;

	for (int k = 0; k < leaf->key.n; k++)
	{
		if (sought->texts[leaf->indexed[k]] == NULL)
			return false;
		values[k] = sought->values[leaf->indexed[k]];
	}
	old = MemoryContextSwitchTo(GetMemoryChunkContext(leaf));
	if (leaf->lookups == NULL)
		leaf->lookups = scan_begin(sought->table, leaf, leaf->key.n);
	rp_key_scan_restart(leaf->lookups, &leaf->key, values);
	MemoryContextSwitchTo(old);
	return scan_next(sought->table, leaf, leaf->lookups);
}

RpLeaf *
rp_feed_row_find(RpFeedTable *table, P2pBlock tuple)
{
	Sought sought = {table, palloc0_array(char *, table->ncolumns),
					 palloc_array(Datum, table->ncolumns)};
	int nleaves = list_length(table->leaves);

	if (!rp_wire_tuple_is_translatable(tuple, table->nkeys))
		return NULL;
	memcpy(sought.texts, tuple_decode(tuple, table->nkeys), table->nkeys * sizeof(char *));
	/* the other group can have a wider type, and no row here has such a key */
	if (!rp_attempt(sought_parse, &sought))
		return NULL;
	for (int i = 0; i < nleaves; i++)
	{
		int at = (table->last_leaf + i) % nleaves;
		RpLeaf *leaf = list_nth(table->leaves, at);

		if (!leaf_find(&sought, leaf))
			continue;
		table->last_leaf = at;
		return rp_filter_covers(leaf->filter, leaf->row) && row_is_sought(&sought, leaf) ? leaf
																						 : NULL;
	}
	return NULL;
}

static void
leaf_order(const RpLeaf *leaf, uint8 order[P2P_FEED_DIGEST_SIZE])
{
	if (!rp_piece_order(leaf->rel, order))
		memcpy(order, &rp_this_node()->members[RP_SELF].origin.id, P2P_ID_SIZE);
}

/* Let *key choose the values that follow `value` in a column of the index. */
static void
scan_key_after(ScanKey key, Relation index, int k, Datum value)
{
	StrategyNumber side = (index->rd_indoption[k] & INDOPTION_DESC) != 0 ? BTLessStrategyNumber
																		 : BTGreaterStrategyNumber;
	Oid type = index->rd_opcintype[k];

	ScanKeyEntryInitialize(key, 0, (AttrNumber) (k + 1), side, InvalidOid,
						   index->rd_indcollation[k],
						   get_opcode(get_opfamily_member(index->rd_opfamily[k], type, type, side)),
						   value);
}

/*
 * Visit the rows that equal walk->after in the first `equal` columns of the index. With
 * is_continued, they also follow it in the next column. Returns false if the visitor has stopped.
 */
static bool
range_walk(LeafWalk *walk, int equal, bool is_continued)
{
	RpLeaf *leaf = walk->leaf;
	IndexScanDesc scan = scan_begin(walk->table, leaf, equal + is_continued);
	ScanKeyData keys[INDEX_MAX_KEYS];
	bool goes_on = true;

	for (int k = 0; k < equal; k++)
		rp_scan_key_equal(&keys[k], leaf->index, k, walk->after[k]);
	if (is_continued)
		scan_key_after(&keys[equal], leaf->index, equal, walk->after[equal]);
	index_rescan(scan, keys, equal + is_continued, NULL, 0);
	while (goes_on && scan_next(walk->table, leaf, scan))
	{
		MemoryContext old = MemoryContextSwitchTo(walk->row_memory);

		if (rp_filter_covers(leaf->filter, leaf->row))
			goes_on = walk->visit(walk->table, leaf, walk->arg);
		MemoryContextSwitchTo(old);
		MemoryContextReset(walk->row_memory);
	}
	if (!goes_on)
	{
		StringInfo last = makeStringInfo();

		for (int k = 0; k < leaf->key.n; k++)
			value_append(last, leaf->row, leaf->key.columns[k]);
		walk->last = rp_block_of(last);
	}
	ExecClearTuple(leaf->row);
	index_endscan(scan);
	return goes_on;
}

/*
 * Visit the rows of a leaf after the key `after`, or all if that is empty. After (1, 2, 3) come the
 * rows with (1, 2, > 3), then (1, > 2), and then (> 1). Unlike a row comparison, that is right for
 * each direction of each column.
 */
static bool
leaf_walk(LeafWalk *walk, P2pBlock after)
{
	const RpLeaf *leaf = walk->leaf;
	const RpFeedColumn *columns = walk->table->columns;
	int fixed = 0;
	char **texts;

	for (; fixed < leaf->key.n && columns[leaf->indexed[fixed]].one != NULL; fixed++)
		walk->after[fixed] = columns[leaf->indexed[fixed]].one->values[0];
	if (after.length == 0)
		return range_walk(walk, fixed, false);
	texts = tuple_decode(after, leaf->key.n);
	for (int k = fixed; k < leaf->key.n; k++)
	{
		if (texts[k] == NULL)
			rp_wire_refuse();
		walk->after[k] = rp_datum_parse(columns[leaf->indexed[k]].type, texts[k]);
	}
	for (int k = leaf->key.n - 1; k >= fixed; k--)
	{
		if (!range_walk(walk, k, true))
			return false;
	}
	return true;
}

bool
rp_feed_rows_walk(RpFeedTable *table, P2pBlock *cursor, RpWalkVisit visit, void *arg)
{
	LeafWalk walk = {table, NULL, visit, arg,
					 AllocSetContextCreate(CurrentMemoryContext, "replp2p feed row",
										   ALLOCSET_DEFAULT_SIZES)};
	P2pReader r = rp_block_reader(*cursor);
	uint64 first = cursor->length > 0 ? p2p_get_varint(&r) : 0;
	const uint8 *former_order = cursor->length > 0 ? p2p_get_bytes(&r, P2P_FEED_DIGEST_SIZE) : NULL;

	rp_wire_check(&r);
	for (uint64 at = first; at < (uint64) list_length(table->leaves); at++)
	{
		uint8 order[P2P_FEED_DIGEST_SIZE];
		P2pBlock after = {NULL, 0};
		StringInfo next;

		walk.leaf = list_nth(table->leaves, (int) at);
		leaf_order(walk.leaf, order);
		if (at == first && former_order != NULL && memcmp(order, former_order, sizeof(order)) == 0)
			after = (P2pBlock) {r.data + r.pos, p2p_reader_left(&r)};
		if (leaf_walk(&walk, after))
			continue;
		next = makeStringInfo();
		RP_WIRE_PUT(next, p2p_put_varint, at);
		appendBinaryStringInfo(next, (const char *) order, sizeof(order));
		appendBinaryStringInfo(next, (const char *) walk.last.bytes, (int) walk.last.length);
		*cursor = rp_block_of(next);
		return false;
	}
	*cursor = (P2pBlock) {NULL, 0};
	return true;
}
