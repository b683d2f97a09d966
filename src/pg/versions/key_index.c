/*
 * key_index.c
 *	  An index over the change logs, in memory of the apply worker: tombstones, truncate versions,
 *	  and versions of rows that a join copied.
 *
 * The index needs no storage of its own, because every delete that is not stable is in a change log
 * of this node. A remote delete is in its origin's log, a local one in the own log as soon as
 * capture has read it. Apply builds the index from the logs when it starts and adds the remote
 * deletes that it applies. Before it relies on "no row, no tombstone", it also reads what is new in
 * the own log (own_log.c).
 *
 * Rows that a join copied have the xid of the copy, which says nothing about their version. The
 * joiner pulls the logs from their oldest batch on, and so has all unstable versions. For
 * transactions up to the snapshot's vector, the index therefore also has the version of each key
 * that was inserted or updated. A copied row whose key is not found is older than everything.
 *
 * The deletes of a transaction enter the index after its commit. If the transaction fails and is
 * retried later, its deletes must not win over anything in the meantime. Later operations of the
 * same transaction do not need them, because they win anyway. The same is true of later
 * transactions of the same origin in a commit group. But one of another origin can be concurrent.
 * So before a commit group changes its origin, its deletes enter a second, small index, which lasts
 * until the end of the local transaction.
 *
 * A key is represented by a 128-bit hash, computed with the hash functions of its types. So values
 * that compare equal are the same key, even if their bytes differ. Each entry takes 40 bytes, even
 * if it is empty. The index is in a spill (support/spill.h). So a peer that is down for a day costs
 * disk space and not memory.
 *
 * Only the apply worker fills this index. In other processes it stays empty
 * (apply/group/parallel.c).
 */
#include "postgres.h"

#include "access/xact.h"
#include "storage/ipc.h"
#include "utils/memutils.h"

#include "node/workers/worker.h"
#include "support/hash_table.h"
#include "support/spill_table.h"
#include "versions/key_index.h"
#include "versions/log_pass.h"
#include "wal/commit_group_note.h"

typedef struct KeyEntry
{
	RpKeyHash key;
	P2pStamp stamp;
	uint64 seq;
	uint16 slot;
	bool is_row; /* see row_hash() */
	char status; /* used by simplehash */
} KeyEntry;

#define SH_PREFIX keys
#define SH_ELEMENT_TYPE KeyEntry
#define SH_KEY_TYPE RpKeyHash
#define SH_KEY key
#define SH_HASH_KEY(tb, k) rp_hash_bucket(&(k).h1, sizeof((k).h1))
#define SH_EQUAL(tb, a, b) ((a).h1 == (b).h1 && (a).h2 == (b).h2)
#define SH_SCOPE static inline
#define SH_USE_NONDEFAULT_ALLOCATOR
#define SH_DECLARE
#define SH_DEFINE
#include "lib/simplehash.h"

typedef struct TruncateEntry
{
	Oid table;
	RpSlotVersion version;
} TruncateEntry;

#define FIRST_KEYS 256
/* The index shrinks when less than one in so many of its entries is used. */
#define SPARSE 16

static RpSpill *memory = NULL;            /* of the next two */
static keys_hash *keys = NULL;            /* the versions of keys; NULL until the first one */
static keys_hash *revealed = NULL;        /* see rp_keyindex_reveal(); NULL while it is empty */
static HTAB *truncates = NULL;            /* TruncateEntry by table; NULL until the first one */
static uint64 swept_seqs[RP_MAX_MEMBERS]; /* by slot: the argument of the last sweep */
static uint64 row_seqs[RP_MAX_MEMBERS];   /* by slot: no copied row has a greater version */
static bool has_rows = false;             /* `keys` may have versions of copied rows */

static void keys_shrink(void);
static bool wrote_visit(const RpPassItem *item, void *arg);

/* A failure ends the worker, because the hash table has already noted its new size. */
static inline void *
keys_allocate(keys_hash *type, Size size)
{
	void *volatile entries = NULL;

	PG_TRY();
	{
		if (memory == NULL)
			memory = rp_spill_make();
		entries = rp_spill_alloc(memory, size);
	}
	PG_CATCH();
	{
		ErrorData *error;

		MemoryContextSwitchTo(TopMemoryContext);
		error = CopyErrorData();
		FlushErrorState();
		error->elevel = FATAL;
		ThrowErrorData(error);
	}
	PG_END_TRY();
	return entries;
}

static inline void
keys_free(keys_hash *type, void *pointer)
{
	rp_spill_free(pointer);
}

int
rp_slot_version_compare(const RpSlotVersion *a, const RpSlotVersion *b)
{
	RpNode *node = rp_this_node();

	if (a->stamp != b->stamp)
		return a->stamp < b->stamp ? -1 : 1;
	if (a->slot != b->slot)
		return p2p_origin_compare(&node->members[a->slot].origin, &node->members[b->slot].origin);
	if (a->seq != b->seq)
		return a->seq < b->seq ? -1 : 1;
	return 0;
}

/*
 * The version of a copied row must not hide the tombstone of its key: a greater update can have
 * lost to that delete (core/p2p_statements.h). So it is stored under another hash.
 */
static RpKeyHash
row_hash(RpKeyHash key)
{
	return (RpKeyHash) {key.h1, ~key.h2};
}

/*
 * Store version for key in an index, unless the index has a greater version for the key. If
 * is_row is false, the entry is the tombstone of a delete. If is_row is true, it is the version of
 * a row that a join copied.
 */
static void
keyindex_put(keys_hash **index, RpKeyHash key, const RpSlotVersion *version, bool is_row)
{
	bool found;
	KeyEntry *entry;

	Assert(version->slot < RP_MAX_MEMBERS);
	if (*index == NULL)
		*index = keys_create(TopMemoryContext, FIRST_KEYS, NULL);
	entry = keys_insert(*index, is_row ? row_hash(key) : key, &found);
	if (is_row)
		row_seqs[version->slot] = Max(row_seqs[version->slot], version->seq);
	if (found)
	{
		RpSlotVersion old = {entry->slot, entry->seq, entry->stamp};

		/* with the same version, the later operation wins */
		if (rp_slot_version_compare(&old, version) > 0)
			return;
	}
	entry->slot = version->slot;
	entry->seq = version->seq;
	entry->stamp = version->stamp;
	entry->is_row = is_row;
	has_rows |= is_row;
}

/*
 * Store the version of a TRUNCATE of table in the key index, unless the index has a greater one for
 * the table.
 */
static void
keyindex_put_truncate(Oid table, const RpSlotVersion *version)
{
	bool found;
	TruncateEntry *entry;

	if (truncates == NULL)
		truncates = rp_hash_make("replp2p truncates", TopMemoryContext, 64, sizeof(Oid),
								 sizeof(TruncateEntry));
	entry = hash_search(truncates, &table, HASH_ENTER, &found);
	if (!found || rp_slot_version_compare(&entry->version, version) < 0)
		entry->version = *version;
}

/* The end of one version's deletes in the arrays of keys and tables. */
typedef struct DeleteRun
{
	RpSlotVersion version;
	size_t nkeys;
	size_t ntables;
} DeleteRun;

/*
 * The deletes and truncates of the current local transaction, version after version. A commit group
 * has several versions.
 */
static struct
{
	DeleteRun runs[RP_COMMIT_GROUP_MAX];
	int nruns;
	RpKeyHash *keys;
	size_t nkeys;
	size_t max_keys;
	size_t nrevealed; /* so many of the keys are in `revealed` */
	Oid *tables;
	size_t ntables;
	size_t max_tables;
} deletes;

#define DELETES_KEPT 65536 /* a larger array of keys is freed after the transaction */

/* Return the array with room for one more element, in TopMemoryContext. */
static void *
array_extend(void *array, size_t n, size_t *max, size_t size)
{
	if (n < *max)
		return array;
	*max = Max(64, *max * 2);
	if (array == NULL)
		return MemoryContextAllocHuge(TopMemoryContext, *max * size);
	return repalloc_huge(array, *max * size);
}

/* Count the key or table that was just added to the arrays as one of this version. */
static void
run_extend(const RpSlotVersion *version)
{
	DeleteRun *run = deletes.nruns == 0 ? NULL : &deletes.runs[deletes.nruns - 1];

	if (run == NULL || run->version.slot != version->slot || run->version.seq != version->seq)
	{
		Assert(deletes.nruns < RP_COMMIT_GROUP_MAX);
		run = &deletes.runs[deletes.nruns++];
		run->version = *version;
	}
	run->nkeys = deletes.nkeys;
	run->ntables = deletes.ntables;
}

void
rp_keyindex_delete(RpKeyHash key, const RpSlotVersion *version)
{
	deletes.keys = array_extend(deletes.keys, deletes.nkeys, &deletes.max_keys, sizeof(RpKeyHash));
	deletes.keys[deletes.nkeys++] = key;
	run_extend(version);
}

void
rp_keyindex_truncate(Oid table, const RpSlotVersion *version)
{
	deletes.tables =
		array_extend(deletes.tables, deletes.ntables, &deletes.max_tables, sizeof(Oid));
	deletes.tables[deletes.ntables++] = table;
	run_extend(version);
}

void
rp_keyindex_reveal(void)
{
	Assert(deletes.ntables == 0); /* a TRUNCATE is applied alone */
	for (int i = 0; i < deletes.nruns && deletes.nrevealed < deletes.nkeys; i++)
	{
		const DeleteRun *run = &deletes.runs[i];

		while (deletes.nrevealed < run->nkeys)
			keyindex_put(&revealed, deletes.keys[deletes.nrevealed++], &run->version, false);
	}
}

void
rp_keyindex_commit(void)
{
	Assert(!IsTransactionOrTransactionBlock());
	PG_TRY();
	{
		size_t key = 0;
		size_t table = 0;

		for (int i = 0; i < deletes.nruns; i++)
		{
			const DeleteRun *run = &deletes.runs[i];

			for (; key < run->nkeys; key++)
				keyindex_put(&keys, deletes.keys[key], &run->version, false);
			for (; table < run->ntables; table++)
				keyindex_put_truncate(deletes.tables[table], &run->version);
		}
	}
	PG_CATCH();
	{
		EmitErrorReport();
		proc_exit(1);
	}
	PG_END_TRY();
	rp_keyindex_abort();
}

void
rp_keyindex_abort(void)
{
	deletes.nruns = 0;
	deletes.nkeys = 0;
	deletes.ntables = 0;
	deletes.nrevealed = 0;
	if (revealed != NULL)
		keys_destroy(revealed);
	revealed = NULL;
	if (deletes.max_keys <= DELETES_KEPT)
		return;
	pfree(deletes.keys);
	deletes.keys = NULL;
	deletes.max_keys = 0;
}

static RpSlotVersion
entry_version(const KeyEntry *entry)
{
	return (RpSlotVersion) {entry->slot, entry->seq, entry->stamp};
}

static KeyEntry *
entry_in(keys_hash *index, RpKeyHash key)
{
	return index == NULL || index->members == 0 ? NULL : keys_lookup(index, key);
}

/* Return the entry that the index would have if the revealed deletes had committed, or NULL. */
static KeyEntry *
entry_find(RpKeyHash key)
{
	KeyEntry *committed = entry_in(keys, key);
	KeyEntry *pending = entry_in(revealed, key);
	RpSlotVersion versions[2];

	if (committed == NULL || pending == NULL)
		return committed != NULL ? committed : pending;
	versions[0] = entry_version(committed);
	versions[1] = entry_version(pending);
	return rp_slot_version_compare(&versions[0], &versions[1]) > 0 ? committed : pending;
}

/* Set *version to the greater of a key's tombstone and the last TRUNCATE. entry may be NULL. */
static bool
tombstone_find(Oid table, const KeyEntry *entry, RpSlotVersion *version)
{
	TruncateEntry *truncate = truncates == NULL || hash_get_num_entries(truncates) == 0
								  ? NULL
								  : hash_search(truncates, &table, HASH_FIND, NULL);
	bool found = false;

	if (entry != NULL)
	{
		*version = entry_version(entry);
		found = true;
	}
	if (truncate && (!found || rp_slot_version_compare(version, &truncate->version) < 0))
	{
		*version = truncate->version;
		found = true;
	}
	return found;
}

bool
rp_keyindex_tombstone(Oid table, RpKeyHash key, RpSlotVersion *version)
{
	return tombstone_find(table, entry_find(key), version);
}

bool
rp_keyindex_committed_tombstone(Oid table, RpKeyHash key, RpSlotVersion *version)
{
	return tombstone_find(table, entry_in(keys, key), version);
}

bool
rp_keyindex_any(RpKeyHash key, RpSlotVersion *version)
{
	KeyEntry *tombstone = entry_find(key);
	bool found = rp_keyindex_copied_row(key, version);
	RpSlotVersion deleted;

	if (tombstone == NULL)
		return found;
	deleted = entry_version(tombstone);
	if (!found || rp_slot_version_compare(&deleted, version) > 0)
		*version = deleted;
	return true;
}

bool
rp_keyindex_has_rows(void)
{
	return has_rows;
}

bool
rp_keyindex_copied_row(RpKeyHash key, RpSlotVersion *version)
{
	KeyEntry *entry = has_rows ? entry_in(keys, row_hash(key)) : NULL;

	if (entry != NULL)
		*version = entry_version(entry);
	return entry != NULL;
}

bool
rp_keyindex_rows_are_seen(const RpSlotVersion *by, const P2pVector *deps)
{
	RpNode *node = rp_this_node();

	for (int slot = 0; slot < node->nmembers; slot++)
	{
		if (slot != by->slot && row_seqs[slot] > p2p_vector_get(deps, &node->members[slot].origin))
			return false;
	}
	return true;
}

uint64
rp_keyindex_swept_seq(int slot)
{
	return swept_seqs[slot];
}

void
rp_keyindex_sweep(const uint64 *stable_by_slot, int nslots)
{
	keys_iterator scan;
	KeyEntry *entry;
	HASH_SEQ_STATUS tables;
	TruncateEntry *truncate;

	Assert(deletes.nruns == 0);
	memcpy(swept_seqs, stable_by_slot, sizeof(uint64) * nslots);
	for (int slot = 0; slot < nslots; slot++)
		row_seqs[slot] = row_seqs[slot] > swept_seqs[slot] ? row_seqs[slot] : 0;
	has_rows = false;
	if (keys != NULL)
		keys_start_iterate(keys, &scan);
	while (keys != NULL && (entry = keys_iterate(keys, &scan)) != NULL)
	{
		if (entry->slot < nslots && entry->seq <= stable_by_slot[entry->slot])
			keys_delete_item(keys, entry);
		else
			has_rows |= entry->is_row;
	}
	if (keys != NULL)
		keys_shrink();
	if (truncates == NULL)
		return;
	hash_seq_init(&tables, truncates);
	while ((truncate = hash_seq_search(&tables)) != NULL)
	{
		if (truncate->version.slot < nslots &&
			truncate->version.seq <= stable_by_slot[truncate->version.slot])
			hash_search(truncates, &truncate->table, HASH_REMOVE, NULL);
	}
}

/* Free the memory that the index no longer needs. The server's hash table can only grow. */
static void
keys_shrink(void)
{
	uint32 enough = Max(keys->members * 2, FIRST_KEYS);

	if (keys->members == 0)
	{
		keys_destroy(keys);
		keys = NULL;
	}
	else if (enough < keys->size / SPARSE || rp_spill_should_move(keys->data))
	{
		keys_hash *smaller = keys_create(TopMemoryContext, enough, NULL);
		keys_iterator scan;
		KeyEntry *entry;
		bool found;

		keys_start_iterate(keys, &scan);
		while ((entry = keys_iterate(keys, &scan)) != NULL)
			*keys_insert(smaller, entry->key, &found) = *entry;
		keys_destroy(keys);
		keys = smaller;
	}
	rp_spill_trim(memory);
}

/*
 * Put the deletes and truncates of one item into the index. For transactions up to copied_seq, also
 * put the keys of inserted and updated rows.
 */
void
rp_keyindex_visit(const RpPassItem *item, uint64 copied_seq)
{
	bool copied = item->version.seq <= copied_seq;
	RpPassKeys changed;

	if (item->tag == P2P_TAG_TRUNCATE)
	{
		for (int i = 0; i < item->ntables; i++)
		{
			Oid relid = rp_pass_relid(item->tables[i]);

			if (OidIsValid(relid))
				keyindex_put_truncate(relid, &item->version);
		}
		return;
	}
	if (item->old_values == NULL && !copied)
		return; /* an insert, or an update that keeps its key */
	if (!rp_pass_keys(item, NULL, &changed))
		return;
	if (item->tag == P2P_TAG_DELETE || changed.moved)
		keyindex_put(&keys, changed.old_key, &item->version, false);
	if (copied && changed.new)
		keyindex_put(&keys, changed.new_key, &item->version, true);
}

/* Tables that were rewritten, each with its xid. Nearly always none. */
typedef struct Rewrite
{
	Oid table;
	TransactionId xid;
} Rewrite;

void (*rp_keyindex_rewrites_load)(void) = NULL;

static RpSpillTable rewrites; /* Rewrite */

void
rp_keyindex_rewrite_note(Oid table, TransactionId xid)
{
	if (rewrites.spill == NULL)
		rewrites = (RpSpillTable) {rp_spill_make(), sizeof(Rewrite), sizeof(Rewrite)};
	if (!rp_keyindex_is_rewritten(table, xid))
		(void) rp_spill_table_add(&rewrites, &(Rewrite) {table, xid});
}

void
rp_keyindex_rewrites_forget(void)
{
	if (rewrites.spill != NULL)
		rp_spill_destroy(rewrites.spill);
	rewrites = (RpSpillTable) {0};
}

bool
rp_keyindex_is_rewritten(Oid table, TransactionId xid)
{
	return rp_spill_table_find(&rewrites, &(Rewrite) {table, xid}) != NULL;
}

/* The search of rp_keyindex_wrote(). */
typedef struct WroteSearch
{
	RpKeyHash key;
	bool found;
} WroteSearch;

bool
rp_keyindex_wrote(int slot, uint64 seq, RpKeyHash key)
{
	WroteSearch search = {key, false};

	(void) rp_log_pass_one(rp_this_node(), slot, seq, wrote_visit, &search);
	return search.found;
}

/* Check whether the item stored the row with this key. Return false, to end the pass, if it did. */
static bool
wrote_visit(const RpPassItem *item, void *arg)
{
	WroteSearch *search = arg;
	RpPassKeys keys;

	if (item->new_values == NULL || !rp_pass_keys(item, NULL, &keys))
		return true;
	search->found = keys.new_key.h1 == search->key.h1 && keys.new_key.h2 == search->key.h2;
	return !search->found;
}
