/*
 * outline.c
 *	  What a round must know about a table that it does not open.
 *
 * A request names all tables of a partner, but few of them have work in one round. To open 5,000
 * tables would take longer than the work, and overflow the server's lock table. So each process
 * keeps an outline of each table, until the server invalidates the table or one of its partitions.
 * A round opens only the tables with changed keys, waiting keys or a piece, and limits their locks.
 *
 * A table that cannot flow, for example because its key was dropped, has an outline with a fault.
 * The round goes on without it. Such an outline is not kept, so each round tries the table again.
 *
 * A sender opens a table after it has taken its snapshot. If TRUNCATE or a rewrite came between,
 * the snapshot would see no rows there. So rp_outline_open() compares the table with its outline,
 * which is older than the snapshot.
 */
#include "postgres.h"

#include "access/twophase.h"
#include "catalog/pg_inherits.h"
#include "commands/trigger.h"
#include "miscadmin.h"
#include "storage/lmgr.h"
#include "utils/memutils.h"
#include "utils/syscache.h"

#include "feeds/outline.h"
#include "query/catalog.h"
#include "server/callbacks.h"
#include "support/attempt.h"
#include "support/hash_table.h"
#include "support/scratch.h"
#include "tables/feed_label.h"

/* The parts of the server's lock table that a round may take: about 1,300 and 250 tables. */
#define CHANGES_SHARE 3
#define PIECES_SHARE 16

/* It has no padding. */
typedef struct KeptKey
{
	int64 partner_id;
	int64 feed_id;
	int64 table;
} KeptKey;

typedef struct Kept
{
	KeptKey key;
	MemoryContext memory; /* of the next two; NULL at first */
	RpOutline outline;
	List *relations; /* OIDs of the table and of all its partitions */
	uint64 made_at;  /* value of `invalidations`; 0 if the outline must be made again */
} Kept;

typedef struct Watched
{
	Oid relid; /* hash key */
	uint64 changed_at;
} Watched;

typedef struct IndexedFeed
{
	Oid table; /* hash key */
	const RpFeed *feed;
} IndexedFeed;

static MemoryContext kept_memory = NULL;
static HTAB *kept_outlines = NULL;     /* of Kept */
static HTAB *watched_relations = NULL; /* of Watched */
static uint64 invalidations = 1;
static uint64 all_changed_at = 0;

static void
catalog_changed(void)
{
	all_changed_at = ++invalidations;
}

static void
relation_changed(Oid relid)
{
	Watched *watched =
		watched_relations != NULL ? hash_search(watched_relations, &relid, HASH_FIND, NULL) : NULL;

	if (!OidIsValid(relid))
		catalog_changed();
	else if (watched != NULL)
		watched->changed_at = ++invalidations;
}

void
rp_outlines_begin(const RpFeedDefinitions *definitions)
{
	static uint64 known_hash = 0;

	rp_relations_watch(relation_changed);
	rp_catalogs_watch(RP_WATCH_SCHEMAS | RP_WATCH_TYPES, catalog_changed);
	if (watched_relations != NULL && known_hash == definitions->hash)
		return;
	watched_relations = NULL;
	if (kept_memory != NULL)
		MemoryContextSetParent(kept_memory, TopTransactionContext);
	kept_memory = NULL;
	kept_memory = AllocSetContextCreate(TopMemoryContext, "replp2p outlines", ALLOCSET_SMALL_SIZES);
	kept_outlines =
		rp_hash_make("replp2p outlines", kept_memory, 16, sizeof(KeptKey), sizeof(Kept));
	watched_relations =
		rp_hash_make("replp2p outlined tables", kept_memory, 16, sizeof(Oid), sizeof(Watched));
	known_hash = definitions->hash;
}

static Kept *
kept_enter(const RpOutline *outline)
{
	KeptKey key = {outline->partner_id, outline->feed->id, outline->feed->table};
	bool found;
	Kept *kept;

	Assert(watched_relations != NULL);
	kept = hash_search(kept_outlines, &key, HASH_ENTER, &found);
	if (!found)
		*kept = (Kept) {key};
	return kept;
}

static bool
kept_is_valid(const Kept *kept)
{
	const ListCell *cell;

	if (kept->made_at == 0 || kept->made_at < all_changed_at)
		return false;
	foreach(cell, kept->relations)
	{
		const Watched *watched = hash_search(watched_relations, &lfirst_oid(cell), HASH_FIND, NULL);

		if (kept->made_at < watched->changed_at)
			return false;
	}
	return true;
}

/* Returns NULL if the table was dropped. ERROR if it cannot flow. */
static RpFeedTable *
table_open_with_columns(const RpOutline *outline)
{
	RpFeedTable *table = rp_feed_table_open(outline->feed, AccessShareLock);

	if (table != NULL && outline->feed->direction == RP_SEND)
		rp_feed_columns_choose(table);
	else if (table != NULL)
		rp_feed_columns_match(table, outline->columns);
	return table;
}

/* A receiver stores the first two hashes, so another formula would make it compare all tables. */
static RpTableHashes
hashes_of(const RpFeedTable *table, int64 partner_id)
{
	RpTableHashes hashes = {0};
	const ListCell *cell;

	rp_feed_table_digest(table, table->feed->direction == RP_SEND ? partner_id : 0, hashes.digest);
	foreach(cell, table->leaves)
	{
		const RpLeaf *leaf = lfirst(cell);

		rp_digest_add(hashes.storage, &leaf->rel->rd_rel->relfilenode, sizeof(Oid));
		rp_digest_add(hashes.storage, leaf->attnums, table->ncolumns * sizeof(AttrNumber));
		rp_digest_add(hashes.indexes, &leaf->index->rd_rel->relfilenode, sizeof(Oid));
		/* a partition that was detached meanwhile has a new trigger, and may lack rows */
		if (table->feed->direction == RP_RECEIVE && leaf->rel->rd_rel->relispartition)
			rp_digest_add(hashes.storage,
						  &(Oid) {get_trigger_oid(leaf->rel->rd_id, RP_RECEIVED_TRIGGER, true)},
						  sizeof(Oid));
	}
	return hashes;
}

static void
outline_fill(Kept *kept, const RpFeedTable *table)
{
	RpOutline *outline = &kept->outline;
	P2pBlock columns =
		table->feed->direction == RP_SEND ? rp_feed_columns_describe(table) : outline->columns;
	uint8 *ignored = MemoryContextAlloc(kept->memory, table->nsent);
	MemoryContext old;
	const ListCell *cell;

	outline->hashes = hashes_of(table, outline->partner_id);
	for (int i = 0; i < table->nsent; i++)
		ignored[i] = table->columns[i].is_ignored ? P2P_USE_IGNORED : P2P_USE_WANTED;
	outline->ignored = (P2pBlock) {ignored, (size_t) table->nsent};
	old = MemoryContextSwitchTo(kept->memory);
	outline->columns = rp_block_copy(columns);
	foreach(cell, table->leaves)
		outline->leaves = lappend_oid(outline->leaves, ((RpLeaf *) lfirst(cell))->rel->rd_id);
	MemoryContextSwitchTo(old);
}

/* Callback of rp_attempt_if(). */
static void
outline_make(void *arg)
{
	Kept *kept = arg;
	RpFeedTable *table = table_open_with_columns(&kept->outline);

	if (table == NULL)
		kept->outline.fault = ERRCODE_UNDEFINED_TABLE;
	else
	{
		outline_fill(kept, table);
		rp_feed_table_close(table);
	}
	/* these are only the locks of this subtransaction */
	LockReleaseCurrentOwner(NULL, 0);
}

/* The relations are watched before they are read, so that no invalidation is missed. */
static void
kept_renew(Kept *kept, const RpOutline *wanted)
{
	uint64 begun_at = invalidations;
	RpScratch scratch = rp_scratch_begin();
	const List *relations;
	const ErrorData *error;
	const ListCell *cell;
	bool found;

	if (kept->memory != NULL)
		MemoryContextSetParent(kept->memory, TopTransactionContext);
	*kept = (Kept) {kept->key, .outline = {wanted->feed, wanted->partner_id, wanted->columns}};
	kept->memory = AllocSetContextCreate(kept_memory, "replp2p outline", ALLOCSET_SMALL_SIZES);
	relations = SearchSysCacheExists1(RELOID, ObjectIdGetDatum(wanted->feed->table))
					? find_all_inheritors(wanted->feed->table, NoLock, NULL)
					: NIL;
	MemoryContextSwitchTo(kept->memory);
	kept->relations = list_copy(relations);
	MemoryContextSwitchTo(scratch.memory);
	foreach(cell, relations)
	{
		Watched *watched = hash_search(watched_relations, &lfirst_oid(cell), HASH_ENTER, &found);

		if (!found)
			watched->changed_at = 0;
	}
	error = rp_attempt_if(outline_make, kept, rp_error_is_lasting);
	if (error != NULL)
		kept->outline =
			(RpOutline) {wanted->feed, wanted->partner_id, wanted->columns, error->sqlerrcode};
	if (kept->outline.fault == 0)
		kept->made_at = begun_at;
	rp_scratch_end(scratch);
}

/* `wanted` needs only its first three fields. */
static RpOutline
outline_find(const RpOutline *wanted)
{
	Kept *kept = kept_enter(wanted);

	if (!kept_is_valid(kept) || (wanted->feed->direction == RP_RECEIVE &&
								 !rp_blocks_are_equal(kept->outline.columns, wanted->columns)))
		kept_renew(kept, wanted);
	kept->outline.feed = wanted->feed;
	return kept->outline;
}

RpOutline
rp_outline(const RpPartner *partner, const RpFeed *feed, P2pBlock described)
{
	Assert(feed->direction == RP_RECEIVE || described.length == 0);
	CHECK_FOR_INTERRUPTS();
	return outline_find(&(RpOutline) {feed, partner->id, described});
}

bool
rp_outline_holds(const RpOutline *outline)
{
	RpOutline now = outline_find(outline);

	Assert(outline->fault == 0);
	return now.fault == 0 && memcmp(&now.hashes, &outline->hashes, sizeof(now.hashes)) == 0;
}

RpFeedTable *
rp_outline_open(const RpOutline *outline)
{
	Kept *kept = kept_enter(outline);
	RpFeedTable *table;
	RpTableHashes hashes;
	uint64 made_at;

	LockRelationOid(outline->feed->table, AccessShareLock);
	if (!rp_outline_holds(outline))
		return NULL;
	/* after an ERROR, the next round finds the fault */
	made_at = kept->made_at;
	kept->made_at = 0;
	table = table_open_with_columns(outline);
	Assert(table != NULL);
	hashes = hashes_of(table, outline->partner_id);
	if (memcmp(&hashes, &outline->hashes, sizeof(hashes)) != 0)
	{
		rp_feed_table_close(table);
		return NULL;
	}
	kept->made_at = made_at;
	return table;
}

static int
lock_table_size(void)
{
	return (int) Min((int64) max_locks_per_xact * (MaxBackends + max_prepared_xacts), PG_INT32_MAX);
}

RpLockRoom
rp_lock_room_of_changes(void)
{
	return (RpLockRoom) {lock_table_size() / CHANGES_SHARE};
}

RpLockRoom
rp_lock_room_of_pieces(void)
{
	return (RpLockRoom) {lock_table_size() / PIECES_SHARE};
}

bool
rp_lock_room_take(RpLockRoom *room, const RpOutline *outline)
{
	if (room->left <= 0)
		return false;
	/* each leaf, and the index of its key */
	room->left -= 2 * Max(list_length(outline->leaves), 1);
	return true;
}

HTAB *
rp_feeds_index(const List *feeds)
{
	HTAB *index = rp_hash_make("replp2p feeds by table", CurrentMemoryContext,
							   list_length(feeds) + 1, sizeof(Oid), sizeof(IndexedFeed));
	const ListCell *cell;

	foreach(cell, feeds)
	{
		const RpFeed *feed = lfirst(cell);

		((IndexedFeed *) hash_search(index, &feed->table, HASH_ENTER, NULL))->feed = feed;
	}
	return index;
}

const RpFeed *
rp_feeds_take(HTAB *index, P2pBlock schema, P2pBlock name)
{
	const char *schema_name = rp_wire_string(schema);
	const char *table_name = rp_wire_string(name);
	Oid table = Max(strlen(schema_name), strlen(table_name)) < NAMEDATALEN
					? rp_table_of(schema_name, table_name)
					: InvalidOid;
	IndexedFeed *entry = hash_search(index, &table, HASH_FIND, NULL);
	const RpFeed *feed = entry != NULL ? entry->feed : NULL;

	if (entry != NULL)
		entry->feed = NULL;
	return feed;
}

List *
rp_feeds_left(HTAB *index)
{
	List *left = NIL;
	HASH_SEQ_STATUS scan;
	const IndexedFeed *entry;

	hash_seq_init(&scan, index);
	while ((entry = hash_seq_search(&scan)) != NULL)
	{
		if (entry->feed != NULL)
			left = lappend(left, unconstify(RpFeed *, entry->feed));
	}
	return left;
}
