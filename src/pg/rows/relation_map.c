/*
 * relation_map.c
 *	  Maps remote table descriptions to local tables. Used by apply, and by everything that reads
 *	  changes of tables from the logs.
 *
 * This file caches the maps, and map_build.c fills them in.
 *
 * A map never changes once it is built. A relcache invalidation of its table makes it stale. The
 * next lookup then builds a new map; the stale one stays in memory until the transaction ends, for
 * code that still uses it. While a schema change spreads, one table arrives with several
 * descriptions, for example in an origin's next transaction and in our own log. Each description
 * has its own map.
 *
 * A map for writing is trusted only after its table is locked. The transaction that held the lock
 * before us may have altered the table, and its invalidations arrive with the lock. So the map is
 * right until the transaction ends. That holds even if it becomes stale while it is built under the
 * lock. The build is not repeated then, because every role can send invalidations without end.
 *
 * For the same reason, apply holds its maps. A large transaction looks them up again for each part,
 * and all stale ones would stay in memory. A new hold begins after each schema change.
 *
 * A map for reading takes no lock: a log describes many tables, and a client that has locked one of
 * them must not block the reading of the others. The map describes the table as it was when the map
 * was built, which is enough for decoding values. Code that opens a table by such a map must lock
 * the table before it looks up the map.
 */
#include "postgres.h"

#include "access/xact.h"
#include "common/hashfn.h"
#include "miscadmin.h"
#include "storage/lmgr.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/rel.h"
#include "utils/syscache.h"

#include "node/subjects/new_tables.h"
#include "node/workers/worker.h"
#include "query/catalog.h"
#include "query/published.h"
#include "rows/keys.h"
#include "rows/map_build.h"
#include "rows/relation.h"
#include "rows/relation_map.h"
#include "server/callbacks.h"
#include "support/hash_table.h"
#include "support/settings.h"
#include "tables/replica_identity.h"
#include "tables/replicated.h"

/*
 * A hostile member can describe a table in endless ways, and each description has a map of some kB.
 * So apply keeps this many maps, and builds at most this many for writing in one transaction. If
 * more are needed to read a log, they are freed with the part of the log that describes the tables.
 */
#ifdef RP_CRASH_POINTS
#define MAX_KEPT 1000
#define MAX_IN_TRANSACTION 4000
#else
#define MAX_KEPT 16384
#define MAX_IN_TRANSACTION 65536
#endif

/* The key of a map. Each description of a table has a map of its own. */
typedef struct MapKey
{
	uint64 description; /* a hash; map_fits() compares the description itself */
	uint64 for_reading; /* 1: missing columns are left out */
	uint64 translation; /* 0: the description is of the table as it is now */
} MapKey;

typedef struct MapEntry
{
	MapKey key;
	RpRelationMap *map; /* the newest one; NULL: none yet */
	uint64 counted_in;  /* the last transaction that has counted this description */
	uint64 held_in;     /* the last hold during which the table was locked for the map */
} MapEntry;

static HTAB *maps = NULL; /* of MapEntry; lives as long as the worker */
static int built = 0;     /* descriptions for which this transaction has built a map for writing */
static uint64 transaction = 1; /* number of this transaction */
static uint64 holds = 0;       /* number of the last hold */
static bool holding = false;

static void map_invalidate(Oid relid);
static void maps_invalidate(void);
static void parts_invalidate(void);
static RpRelationMap *map_find(const P2pRelation *remote, const RpTranslation *translation,
							   LOCKMODE lock, bool may_wait);
static MapEntry *entry_find(const P2pRelation *remote, const RpTranslation *translation,
							LOCKMODE lock);
static RpRelationMap *entry_use(MapEntry *entry, LOCKMODE lock);
static bool entry_serves(MapEntry *entry, const P2pRelation *remote, LOCKMODE lock, bool may_wait);
static bool map_fits(const RpRelationMap *map, const P2pRelation *remote);
static void map_retire(RpRelationMap *map);
static void maps_forget(void);
static void built_count(MapEntry *entry, const P2pRelation *remote);
static void transaction_ended(XactEvent event, void *arg);
static void subtransaction_ended(SubXactEvent event, SubTransactionId id, SubTransactionId parent,
								 void *arg);
static RpRelationMap *map_create(const P2pRelation *remote, bool for_reading);

/* Create the cache of maps, unless it exists. */
static void
maps_require(void)
{
	if (maps != NULL)
		return;
	maps = rp_hash_make("replp2p relation maps", TopMemoryContext, 128, sizeof(MapKey),
						sizeof(MapEntry));
	rp_relations_watch(map_invalidate);
	/* the constraints are those of domains */
	rp_catalogs_watch(RP_WATCH_SCHEMAS | RP_WATCH_ROLES | RP_WATCH_ROLE_MEMBERS |
						  RP_WATCH_OPERATORS | RP_WATCH_CONSTRAINTS,
					  maps_invalidate);
	rp_catalogs_watch(RP_WATCH_FUNCTIONS | RP_WATCH_TYPES, parts_invalidate);
	RegisterXactCallback(transaction_ended, NULL);
	RegisterSubXactCallback(subtransaction_ended, NULL);
}

void
rp_relation_maps_hold(bool hold)
{
	maps_require(); /* its callbacks end the hold */
	holds += hold && !holding;
	holding = hold;
}

/* Mark the maps of relid (or of all tables) as stale. */
static void
map_invalidate(Oid relid)
{
	HASH_SEQ_STATUS scan;
	MapEntry *entry;

	hash_seq_init(&scan, maps);
	while ((entry = hash_seq_search(&scan)) != NULL)
	{
		RpRelationMap *map = entry->map;

		if (map != NULL &&
			(relid == InvalidOid || map->relid == relid || rp_relation_keeps_index(map, relid)))
			map->stale = true;
	}
}

/* Syscache callback: a role or a schema has changed, perhaps its name. */
static void
maps_invalidate(void)
{
	map_invalidate(InvalidOid);
}

/* Syscache callback: a type or function has changed, or one that a conversion lacks exists now. */
static void
parts_invalidate(void)
{
	HASH_SEQ_STATUS scan;
	MapEntry *entry;

	hash_seq_init(&scan, maps);
	while ((entry = hash_seq_search(&scan)) != NULL)
	{
		if (entry->map != NULL && (entry->map->runs_code || entry->map->converts))
			entry->map->stale = true;
	}
}

static uint64
name_hash(const char *name, uint64 seed)
{
	return hash_bytes_extended((const unsigned char *) name, (int) strlen(name), seed);
}

/* Return a hash of a whole description. The seed is secret, because clients choose the names. */
static uint64
description_hash(const P2pRelation *remote)
{
	uint64 hash = name_hash(remote->schema, rp_hash_seed());

	hash = name_hash(remote->name, hash);
	hash = name_hash(remote->owner, hash);
	for (uint32 i = 0; i < remote->ncolumns; i++)
	{
		hash = name_hash(remote->columns[i].name, hash + remote->columns[i].flags);
		hash = name_hash(remote->columns[i].type, hash);
	}
	return hash;
}

static RpRelationMap *
owner_check(RpRelationMap *map)
{
	if (map->owner_differs && !rp_allow_different_owners)
		rp_owner_refuse(map->remote.schema, map->remote.name, map->owner, map->remote.owner);
	return map;
}

/* Lock the local table of a remote description and return its map, for writing. */
RpRelationMap *
rp_relation_map(const P2pRelation *remote, const RpTranslation *translation, LOCKMODE lock,
				bool may_wait)
{
	return owner_check(map_find(remote, translation, lock, may_wait));
}

RpRelationMap *
rp_relation_map_if_built(const P2pRelation *remote, const RpTranslation *translation, LOCKMODE lock,
						 bool may_wait)
{
	MapEntry *entry = entry_find(remote, translation, lock);

	return entry_serves(entry, remote, lock, may_wait) ? owner_check(entry_use(entry, lock)) : NULL;
}

/* Return the map of a remote description, for decoding values. */
RpRelationMap *
rp_relation_map_for_reading(const P2pRelation *remote, const RpTranslation *translation,
							MemoryContext memory)
{
	RpRelationMap *map;

	maps_require();
	if (hash_get_num_entries(maps) < MAX_KEPT)
		return map_find(remote, translation, NoLock, true);
	map = map_create(remote, true);
	MemoryContextSetParent(map->memory, memory);
	rp_map_build(map, translation, NoLock, true);
	return map;
}

/*
 * Return the map of a description; build it if there is none or it is stale. With NoLock it is for
 * reading, else its table is locked.
 */
static RpRelationMap *
map_find(const P2pRelation *remote, const RpTranslation *translation, LOCKMODE lock, bool may_wait)
{
	MapEntry *entry = entry_find(remote, translation, lock);

	if (!entry_serves(entry, remote, lock, may_wait))
	{
		if (entry->map != NULL)
			map_retire(entry->map);
		entry->map = NULL;
		entry->held_in = 0;
		if (lock != NoLock)
			built_count(entry, remote);
		/* Enter the map first, so that invalidations reach it while it is built. */
		entry->map = map_create(remote, lock == NoLock);
		rp_map_build(entry->map, translation, lock, may_wait);
		if (lock != NoLock)
			rp_new_tables_written(rp_this_node(), entry->map->relid);
	}
	return entry_use(entry, lock);
}

/* Return the entry of a description. A new one has no map. */
static MapEntry *
entry_find(const P2pRelation *remote, const RpTranslation *translation, LOCKMODE lock)
{
	MapKey key = {0};
	MapEntry *entry;
	bool found;

	Assert(IsTransactionState());
	maps_require();
	key.description = description_hash(remote);
	key.for_reading = lock == NoLock;
	key.translation = translation ? translation->id : 0;
	if (lock != NoLock && hash_get_num_entries(maps) >= MAX_KEPT)
		maps_forget();
	entry = hash_search(maps, &key, HASH_ENTER, &found);
	if (!found)
		*entry = (MapEntry) {key};
	return entry;
}

static RpRelationMap *
entry_use(MapEntry *entry, LOCKMODE lock)
{
	if (holding && lock != NoLock && OidIsValid(entry->map->relid))
		entry->held_in = holds;
	return entry->map;
}

/* Return whether the map of an entry can be used. If so, its table is locked. */
static bool
entry_serves(MapEntry *entry, const P2pRelation *remote, LOCKMODE lock, bool may_wait)
{
	RpRelationMap *map = entry->map;
	bool is_held = holding && entry->held_in == holds;

	if (map == NULL || (map->stale && !is_held) || !map_fits(map, remote))
		return false;
	if (lock == NoLock)
		return true;
	if (may_wait)
		LockRelationOid(map->relid, lock);
	else if (!ConditionalLockRelationOid(map->relid, lock))
		rp_relation_fail_busy(map);
	/* the transaction that held the lock before may have altered the table */
	return !map->stale || is_held;
}

/*
 * Return whether the map was made for exactly this description, and with the former keys that are
 * known now.
 */
static bool
map_fits(const RpRelationMap *map, const P2pRelation *remote)
{
	return map->former_keys == rp_former_keys_version() && p2p_relation_equal(&map->remote, remote);
}

/*
 * Make a map unavailable for lookups. It may be in use, so it is freed when the transaction ends.
 */
static void
map_retire(RpRelationMap *map)
{
	rp_relation_forget_kept(map);
	map->stale = true;
	MemoryContextSetParent(map->memory, TopTransactionContext);
}

/* Make all maps unavailable. They are built again when they are needed. */
static void
maps_forget(void)
{
	HASH_SEQ_STATUS scan;
	MapEntry *entry;

	hash_seq_init(&scan, maps);
	while ((entry = hash_seq_search(&scan)) != NULL)
	{
		if (entry->map != NULL)
			map_retire(entry->map);
		(void) hash_search(maps, &entry->key, HASH_REMOVE, NULL);
	}
}

/* Count the description of a map that is built; ERROR if the transaction needs too many. */
static void
built_count(MapEntry *entry, const P2pRelation *remote)
{
	if (entry->counted_in == transaction)
		return;
	entry->counted_in = transaction;
	if (++built > MAX_IN_TRANSACTION)
		ereport(ERROR, errcode(RP_REFUSED_CHANGE),
				errmsg("a transaction has more than %d descriptions of tables", MAX_IN_TRANSACTION),
				errdetail("The last one is of table \"%s.%s\".", remote->schema, remote->name),
				errhint("Check whether it concerns so many tables. " RP_SENDER_HINT));
}

bool
rp_map_has_column(const RpRelationMap *map, int attno)
{
	Form_pg_attribute att = TupleDescAttr(map->desc, attno);

	for (int i = 0; i < map->ndefaults; i++)
	{
		if (map->default_attnos[i] == attno)
			return false;
	}
	return !att->attisdropped && att->attgenerated == '\0';
}

/* Transaction callback. */
static void
transaction_ended(XactEvent event, void *arg)
{
	if (event != XACT_EVENT_COMMIT && event != XACT_EVENT_ABORT)
		return;
	built = 0;
	transaction++;
	holding = false;
}

/* Subtransaction callback. An abort releases locks, so a new hold begins. */
static void
subtransaction_ended(SubXactEvent event, SubTransactionId id, SubTransactionId parent, void *arg)
{
	holds += event == SUBXACT_EVENT_ABORT_SUB;
}

/* Create an empty map with a copy of the description, in its own memory context. */
static RpRelationMap *
map_create(const P2pRelation *remote, bool for_reading)
{
	MemoryContext memory =
		AllocSetContextCreate(TopMemoryContext, "replp2p relation map", ALLOCSET_SMALL_SIZES);
	RpRelationMap *map = MemoryContextAllocZero(memory, sizeof(RpRelationMap));
	Size size = sizeof(P2pColumn) * Max(remote->ncolumns, 1);

	map->memory = memory;
	map->for_reading = for_reading;
	map->former_keys = rp_former_keys_version();
	map->stale = true;
	map->remote = *remote;
	map->remote.columns = MemoryContextAlloc(memory, size);
	memcpy(map->remote.columns, remote->columns, sizeof(P2pColumn) * remote->ncolumns);
	map->control = rp_control_kind(remote->schema, remote->name);
	return map;
}
