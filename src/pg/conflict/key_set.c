/*
 * key_set.c
 *	  The key sets of tracked tables in memory: which keys have a set, and when versions are added
 *	  and dropped. core/p2p_keyset.c computes the result of a set, and version_set.c manages its
 *	  memory.
 *
 * A version is added by
 *
 *	  rp_keyset_put	from a change log: from all logs when apply starts or a table becomes tracked,
 *					and from this node's own log as it grows
 *	  rp_keyset_add	for a transaction that is being applied: pending until its local commit. If
 *					that fails, the versions of all its transactions are removed, and the versions
 *					that only these covered are uncovered again
 *
 * A version is dropped when
 *
 *	  it is stable, or
 *	  it is covered, no version of its set is pending, and its table has neither a column merge
 *		nor the handler by_column
 *
 * Dropping covered versions does not change the result. The version that covers them is greater,
 * and a transaction that has not seen a covered version has not seen the covering one either. So
 * the winner, the siblings and the conflicts that are reported stay the same. The greatest delete
 * and the decider are kept. Column merges need covered versions, since a counter sums them, too.
 * by_column needs to know which columns they have changed. In their tables, covered versions move
 * to the archives of the set (core/p2p_archive.h). That needs memory, so it is done before a
 * version is added, and not after a commit.
 *
 * All that grows with the number of keys or writes is in a spill (support/spill.h).
 *
 * A truncate is a version of every key of its table. The table keeps its truncates in a set of
 * their own, and each new key set begins with them. A truncate replaces the earlier deletes of its
 * origin, since only the greatest delete counts. So memory does not grow with keys times truncates.
 *
 * The handler epochs of versions follow the handlers of the table: when these change, all epochs
 * are computed again. When the column merges change, the sets are built again from the logs. A new
 * merge needs deltas, and also versions that were dropped as covered. The deltas of a removed merge
 * must be dropped. The same holds for by_column. The logs still have everything, because nothing is
 * trimmed while a change is unsettled.
 *
 * table_of() brings the handler epochs of a table's versions up to date. So each function first
 * calls it, and only then reads any set.
 *
 * Only the apply worker uses this memory, so there are no locks.
 */
#include "postgres.h"

#include "access/xact.h"
#include "common/hashfn.h"
#include "lib/ilist.h"
#include "utils/memutils.h"

#include "conflict/handlers.h"
#include "conflict/version_set.h"
#include "node/workers/worker.h"
#include "support/hash_table.h"
#include "support/spill_table.h"

/* An entry of sibling_keys. All of it is the hash key, so it has no padding. */
typedef struct SiblingKey
{
	RpKeyHash hash;
	uint64 relid;
} SiblingKey;

typedef struct RpKeyTable KeyTable;

typedef struct KeyEntry
{
	RpKeyHash key;
	RpVersionSet versions;
	dlist_node in_table;
	dlist_node in_touched; /* in touched or taken, unless touch is TOUCH_NONE */
	enum
	{
		TOUCH_NONE = 0,
		TOUCH_WAITING, /* in touched */
		TOUCH_TAKEN    /* in taken: the current transaction examines it */
	} touch;
} KeyEntry;

struct RpKeyTable
{
	Oid relid;
	dlist_head sets; /* KeyEntry.in_table */
	RpVersionSet truncates;
	const RpTableHandlers *handlers; /* NULL: not tracked; valid only after table_of() */
	uint64 epochs_of;  /* hash of the handler changes that the epochs were computed from */
	uint64 *merges_of; /* hashes of the merges that the sets were built for */
	int nmerges;
	bool by_column;       /* the sets were built for this handler */
	uint32 builds_wanted; /* incremented when the merges or by_column have changed */
	uint32 builds_done;   /* builds_wanted as of the last build */
};

/* Sets with versions of the transactions of the current local commit. */
static RpVersionSet **pending_sets;
static int npending = 0;
static int max_pending = 0;
static P2pVector pending_from; /* the first of these transactions, for each of their origins */

/* Touched keys that wait to be examined, and those that the current transaction examines. */
static dlist_head touched = DLIST_STATIC_INIT(touched);
static dlist_head taken = DLIST_STATIC_INIT(taken);

/* The keys that have rows in the view siblings, and perhaps others. */
static RpSpillTable sibling_keys;

static KeyTable *table_of(Oid relid);
static void table_epochs_follow(KeyTable *table);
static void set_epochs_compute(const KeyTable *table, P2pKeySet *set);
static void table_merges_follow(KeyTable *table);
static P2pVersion epoch_of(const KeyTable *table, const P2pKeyVersion *version);
static void table_drop(KeyTable *table);
static KeyEntry *entry_of(Oid relid, RpKeyHash key);
static void entry_sweep(KeyEntry *entry, const P2pVector *stable);
static void entry_drop(KeyEntry *entry);
static void entry_touch(KeyEntry *entry);
static void set_put(RpVersionSet *in, const P2pKeyVersion *version, RpSharedDeps *deps,
					const RpKeyPayload *payload);
static bool needs_covered(const KeyTable *table);
static void set_archive(RpVersionSet *in, const P2pKeyVersion *next);
static void set_prune(RpVersionSet *in);
static void pending_note(RpVersionSet *in, const P2pDot *dot);
static void truncate_put(Oid relid, const P2pKeyVersion *version, const P2pVector *deps,
						 bool pending);
static int slot_of(const P2pKeyVersion *version);
static void siblings_touch(Oid relid);
static void siblings_settle(void);

/* Return the KeyEntry of each key. Only a sweep moves entries. */
static RpSpillTable *
all_entries(void)
{
	static RpSpillTable entries = {NULL, sizeof(RpKeyHash), sizeof(KeyEntry)};

	entries.spill = rp_version_sets_memory();
	return &entries;
}

/* Return the KeyTable of each relid. Entries do not move. */
static HTAB *
all_tables(void)
{
	static HTAB *tables = NULL;

	if (tables == NULL)
		tables = rp_hash_make("replp2p tracked tables", TopMemoryContext, 64, sizeof(Oid),
							  sizeof(KeyTable));
	return tables;
}

/* Return the set of a key as it is. */
P2pKeySet *
rp_keyset_get(Oid relid, RpKeyHash key)
{
	return &entry_of(relid, key)->versions.set;
}

/* Return whether the sets of a table were built for other rules than it has now. */
bool
rp_keysets_build_is_due(Oid relid, uint32 *wanted)
{
	KeyTable *table = table_of(relid);

	*wanted = table->builds_wanted;
	return table->builds_done != table->builds_wanted;
}

/* Note that the sets of a table are built. */
void
rp_keysets_build_done(Oid relid, uint32 wanted)
{
	KeyTable *table = hash_search(all_tables(), &relid, HASH_FIND, NULL);

	Assert(table != NULL);
	table->builds_done = wanted;
}

/* Add a version of the transaction that is being applied. */
void
rp_keyset_add(P2pKeySet *set, const P2pKeyVersion *version, const P2pVector *deps,
			  const RpKeyPayload *payload)
{
	RpVersionSet *in = (RpVersionSet *) set;

	(void) table_of(in->table->relid);
	set_archive(in, version);
	pending_note(in, &version->version.dot);
	set_put(in, version, rp_deps_share(slot_of(version), deps), payload);
}

/*
 * Add a version from a log. Touch its key if it may be shown by the view siblings: a join copies
 * the rows of this view, perhaps before the sponsor has deleted some. Also touch it if the version
 * is a local one, and the key is or was contested.
 */
void
rp_keyset_put(Oid relid, RpKeyHash key, const P2pKeyVersion *version, const P2pVector *deps,
			  const RpKeyPayload *payload)
{
	KeyEntry *entry = entry_of(relid, key);
	RpVersionSet *in = &entry->versions;
	int slot = slot_of(version);
	bool was_contested = slot == RP_SELF && rp_version_set_is_contested(in);

	set_archive(in, version);
	set_put(in, version, rp_deps_share(slot, deps), payload);
	set_prune(in);
	if (was_contested || (slot == RP_SELF && rp_version_set_is_contested(in)) ||
		rp_siblings_may_be(relid, key))
		entry_touch(entry);
}

/* Add a truncate of the transaction that is being applied. */
void
rp_keysets_truncate(Oid relid, const P2pKeyVersion *version, const P2pVector *deps)
{
	truncate_put(relid, version, deps, true);
}

/* Add a truncate from a log. */
void
rp_keysets_put_truncate(Oid relid, const P2pKeyVersion *version, const P2pVector *deps)
{
	truncate_put(relid, version, deps, false);
}

/* Add a truncate to the table and to all its sets. */
static void
truncate_put(Oid relid, const P2pKeyVersion *version, const P2pVector *deps, bool pending)
{
	KeyTable *table = table_of(relid);
	int slot = slot_of(version);
	RpSharedDeps *shared = rp_deps_share(slot, deps);
	dlist_iter iter;

	if (pending)
		pending_note(&table->truncates, &version->version.dot);
	set_put(&table->truncates, version, shared, rp_payload_plain(slot));
	rp_version_set_drop_deletes(&table->truncates, version);
	dlist_foreach(iter, &table->sets)
	{
		KeyEntry *entry = dlist_container(KeyEntry, in_table, iter.cur);
		bool was_contested = slot == RP_SELF && rp_version_set_is_contested(&entry->versions);

		if (pending)
			pending_note(&entry->versions, &version->version.dot);
		set_put(&entry->versions, version, shared, rp_payload_plain(slot));
		rp_version_set_drop_deletes(&entry->versions, version);
		set_prune(&entry->versions);
		if (was_contested || (slot == RP_SELF && rp_version_set_is_contested(&entry->versions)))
			entry_touch(entry);
	}
	if (!pending)
		siblings_touch(relid);
}

/* Keep the pending versions, and forget which keys were examined. */
void
rp_keysets_commit(void)
{
	dlist_mutable_iter iter;

	Assert(!IsTransactionOrTransactionBlock());
	for (int i = 0; i < npending; i++)
	{
		Assert(pending_sets[i]->pending);
		pending_sets[i]->pending = false;
		set_prune(pending_sets[i]);
	}
	npending = 0;
	dlist_foreach_modify(iter, &taken)
	{
		dlist_container(KeyEntry, in_touched, iter.cur)->touch = TOUCH_NONE;
		dlist_delete(iter.cur);
	}
}

/* Remove the pending versions, and touch the keys that were being examined again. */
void
rp_keysets_abort(void)
{
	dlist_mutable_iter iter;

	Assert(!IsTransactionOrTransactionBlock());
	for (int i = 0; i < npending; i++)
	{
		rp_version_set_undo(pending_sets[i], &pending_from);
		pending_sets[i]->pending = false;
	}
	npending = 0;
	dlist_foreach_modify(iter, &taken)
	{
		dlist_container(KeyEntry, in_touched, iter.cur)->touch = TOUCH_WAITING;
		dlist_delete(iter.cur);
		dlist_push_tail(&touched, iter.cur);
	}
}

/* Drop stable versions, empty sets, and tables that are no longer tracked. */
void
rp_keysets_sweep(const P2pVector *stable)
{
	HASH_SEQ_STATUS scan;
	KeyTable *table;

	Assert(dlist_is_empty(&taken));
	Assert(npending == 0);
	if (rp_handlers_unsettled(rp_this_node()))
		return;
	hash_seq_init(&scan, all_tables());
	while ((table = hash_seq_search(&scan)) != NULL)
	{
		dlist_mutable_iter iter;

		if (table_of(table->relid)->handlers == NULL)
		{
			table_drop(table);
			continue;
		}
		rp_version_set_drop_stable(&table->truncates, stable);
		dlist_foreach_modify(iter, &table->sets)
			entry_sweep(dlist_container(KeyEntry, in_table, iter.cur), stable);
	}
	rp_spill_free(pending_sets);
	pending_sets = NULL;
	max_pending = 0;
	rp_spill_table_shrink(all_entries());
	rp_version_sets_trim();
	siblings_settle();
}

/* Drop the stable versions of a key. Then drop its entry, or let it leave a retired file. */
static void
entry_sweep(KeyEntry *entry, const P2pVector *stable)
{
	if (entry->touch != TOUCH_NONE)
		return; /* tracked_follow.c still needs all of its versions */
	rp_version_set_drop_stable(&entry->versions, stable);
	if (entry->versions.set.count == 0 && entry->versions.narchives == 0)
	{
		entry_drop(entry);
		return;
	}
	entry = rp_spill_table_settle(all_entries(), entry);
	entry->in_table.prev->next = entry->in_table.next->prev = &entry->in_table;
}

/* Take a key from the list of touched ones. */
bool
rp_keysets_next_touched(Oid *relid, RpKeyHash *key)
{
	KeyEntry *entry;

	if (dlist_is_empty(&touched))
		return false;
	entry = dlist_container(KeyEntry, in_touched, dlist_pop_head_node(&touched));
	Assert(entry->touch == TOUCH_WAITING);
	dlist_push_tail(&taken, &entry->in_touched);
	entry->touch = TOUCH_TAKEN;
	*relid = entry->versions.table->relid;
	*key = entry->key;
	return true;
}

/* Return true if any key waits to be examined, or may do so after a build. */
bool
rp_keysets_any_touched(void)
{
	return !dlist_is_empty(&touched) || rp_tracking_has_changed();
}

/* Touch each key with more than one sibling. */
void
rp_keysets_touch_contested(Oid relid)
{
	HASH_SEQ_STATUS scan;
	KeyTable *table;

	hash_seq_init(&scan, all_tables());
	while ((table = hash_seq_search(&scan)) != NULL)
	{
		dlist_iter iter;

		if (OidIsValid(relid) && table->relid != relid)
			continue;
		dlist_foreach(iter, &table->sets)
		{
			KeyEntry *entry = dlist_container(KeyEntry, in_table, iter.cur);

			if (rp_version_set_is_contested(&entry->versions))
				entry_touch(entry);
		}
	}
}

/* Return the keys of a table with more than one sibling. */
RpKeyHash *
rp_keysets_contested(Oid relid, int *count)
{
	KeyTable *table = hash_search(all_tables(), &relid, HASH_FIND, NULL);
	RpKeyHash *keys = NULL;
	dlist_iter iter;
	int max = 0;

	*count = 0;
	if (table == NULL)
		return NULL;
	dlist_foreach(iter, &table->sets)
	{
		KeyEntry *entry = dlist_container(KeyEntry, in_table, iter.cur);

		if (!rp_version_set_is_contested(&entry->versions))
			continue;
		if (*count == max)
		{
			max = Max(64, max * 2);
			keys =
				keys == NULL ? palloc_array(RpKeyHash, max) : repalloc_array(keys, RpKeyHash, max);
		}
		keys[(*count)++] = entry->key;
	}
	return keys;
}

/* Touch a key; a set is created if it has none. */
void
rp_keyset_touch(Oid relid, RpKeyHash key)
{
	entry_touch(entry_of(relid, key));
}

/*
 * Append a key to the touched ones, unless it is among them. A key that is being examined will be
 * examined again.
 */
static void
entry_touch(KeyEntry *entry)
{
	if (entry->touch == TOUCH_WAITING)
		return;
	if (entry->touch == TOUCH_TAKEN)
		dlist_delete(&entry->in_touched);
	dlist_push_tail(&touched, &entry->in_touched);
	entry->touch = TOUCH_WAITING;
}

/*
 * Return the entry of a table, created if there is none, with its current handlers and with handler
 * epochs that match them.
 */
static KeyTable *
table_of(Oid relid)
{
	const RpTableHandlers *handlers = rp_handlers_of(relid);
	bool found;
	KeyTable *table = hash_search(all_tables(), &relid, HASH_ENTER, &found);

	if (!found)
	{
		memset((char *) table + sizeof(Oid), 0, sizeof(KeyTable) - sizeof(Oid));
		dlist_init(&table->sets);
		table->truncates.table = table;
	}
	table->handlers = handlers;
	table_epochs_follow(table);
	table_merges_follow(table);
	if (table->by_column != rp_handlers_include(handlers, RP_BY_COLUMN))
	{
		table->by_column = !table->by_column;
		table->builds_wanted += table->by_column;
	}
	if (!found)
		table->builds_done = table->builds_wanted;
	return table;
}

/* Hash a change of a handler or of a column merge. */
static uint64
change_hash(const RpChangeVersion *made, int kind, int attno)
{
	const P2pVersion *version = &made->version;
	uint64 hash = hash_bytes_extended(version->dot.origin.id.bytes, P2P_ID_SIZE, kind);

	hash = hash_combine64(hash, (uint64) version->stamp);
	hash = hash_combine64(hash, version->dot.seq);
	hash = hash_combine64(hash, version->dot.origin.epoch);
	return hash_combine64(hash, (uint64) attno);
}

/* Compute the handler epochs of all versions again if the changes of the handler have changed. */
static void
table_epochs_follow(KeyTable *table)
{
	uint64 hash = 1;
	dlist_iter iter;

	for (int i = 0; table->handlers && i < table->handlers->nchanges; i++)
		hash = hash_combine64(hash, change_hash(&table->handlers->changes[i].made, 0, 0));
	if (hash == table->epochs_of)
		return;
	table->epochs_of = hash;
	set_epochs_compute(table, &table->truncates.set);
	dlist_foreach(iter, &table->sets)
	{
		RpVersionSet *in = &dlist_container(KeyEntry, in_table, iter.cur)->versions;

		set_epochs_compute(table, &in->set);
		for (uint32 i = 0; i < in->narchives; i++)
			set_epochs_compute(table, &in->archives[i]);
	}
}

static void
set_epochs_compute(const KeyTable *table, P2pKeySet *set)
{
	for (uint32 i = 0; i < set->count; i++)
		set->versions[i].epoch = epoch_of(table, &set->versions[i]);
}

/* Hash the m-th merge of the table. */
static uint64
merge_hash(const KeyTable *table, int m)
{
	const RpColumnMerge *merge = &table->handlers->merges[m];

	return change_hash(&merge->made, merge->kind, merge->attno);
}

/* Request a build of the sets if the merges of the table have changed. */
static void
table_merges_follow(KeyTable *table)
{
	int n = table->handlers ? table->handlers->nmerges : 0;
	int same = 0;
	uint64 *hashes;

	while (same < Min(n, table->nmerges) && table->merges_of[same] == merge_hash(table, same))
		same++;
	if (same == n && n == table->nmerges)
		return;
	hashes = MemoryContextAlloc(TopMemoryContext, sizeof(uint64) * Max(n, 1));
	for (int i = 0; i < n; i++)
		hashes[i] = merge_hash(table, i);
	if (table->merges_of)
		pfree(table->merges_of);
	table->merges_of = hashes;
	table->nmerges = n;
	if (table->handlers)
		table->builds_wanted++;
}

/* Return the handler epoch of a version of the table. */
static P2pVersion
epoch_of(const KeyTable *table, const P2pKeyVersion *version)
{
	P2pVersion ancient = {0};

	return table->handlers ? rp_handler_epoch(table->handlers, version) : ancient;
}

/* Drop a table and all its sets. */
static void
table_drop(KeyTable *table)
{
	dlist_mutable_iter iter;

	dlist_foreach_modify(iter, &table->sets)
		entry_drop(dlist_container(KeyEntry, in_table, iter.cur));
	rp_version_set_empty(&table->truncates);
	if (table->merges_of)
		pfree(table->merges_of);
	hash_search(all_tables(), &table->relid, HASH_REMOVE, NULL);
}

/* Return the entry of a key; a new one begins with the table's truncates. */
static KeyEntry *
entry_of(Oid relid, RpKeyHash key)
{
	KeyTable *table = table_of(relid);
	KeyEntry *volatile entry = rp_spill_table_find(all_entries(), &key);
	P2pKeySet *truncates = &table->truncates.set;

	if (entry != NULL)
		return entry;
	entry = rp_spill_table_add(all_entries(), &key);
	entry->versions.table = table;
	dlist_push_tail(&table->sets, &entry->in_table);
	if (truncates->count == 0)
		return entry;
	PG_TRY();
	{
		for (uint32 i = 0; i < truncates->count; i++)
		{
			const P2pKeyVersion *v = &truncates->versions[i];

			set_put(&entry->versions, v, rp_deps_of(v), v->payload);
		}
		if (table->truncates.pending)
			pending_note(&entry->versions, NULL);
	}
	PG_CATCH();
	{
		entry_drop(entry); /* the disk is full: a retry must not find a set without the truncates */
		PG_RE_THROW();
	}
	PG_END_TRY();
	return entry;
}

static void
entry_drop(KeyEntry *entry)
{
	Assert(!entry->versions.pending);
	if (entry->touch != TOUCH_NONE)
		dlist_delete(&entry->in_touched);
	dlist_delete(&entry->in_table);
	rp_version_set_empty(&entry->versions);
	rp_spill_table_remove(all_entries(), entry);
}

/* Add a version to a set, with its handler epoch. */
static void
set_put(RpVersionSet *in, const P2pKeyVersion *version, RpSharedDeps *deps,
		const RpKeyPayload *payload)
{
	P2pKeyVersion new = *version;

	new.deps = deps->entries;
	new.ndeps = deps->count;
	new.epoch = epoch_of(in->table, &new);
	rp_version_set_put(in, &new, deps, payload);
}

static bool
needs_covered(const KeyTable *table)
{
	return table->nmerges > 0 || table->by_column;
}

/* Archive covered versions, if the table needs them. Call table_of() first. */
static void
set_archive(RpVersionSet *in, const P2pKeyVersion *next)
{
	if (!in->pending && needs_covered(in->table))
		rp_version_set_archive(in, next, in->table->handlers);
}

/* Drop covered versions if nothing can need them any more (see the top of this file). */
static void
set_prune(RpVersionSet *in)
{
	if (!in->pending && !needs_covered(in->table))
		rp_version_set_prune(in);
}

/* Note that the set gets a version of transaction dot, or of one that is noted already (NULL). */
static void
pending_note(RpVersionSet *in, const P2pDot *dot)
{
	if (npending == 0)
		p2p_vector_clear(&pending_from);
	if (dot != NULL && p2p_vector_get(&pending_from, &dot->origin) == 0)
		(void) p2p_vector_set(&pending_from, &dot->origin, dot->seq);
	if (in->pending)
		return;
	if (npending == max_pending)
	{
		int room = Max(max_pending * 2, 1024);

		pending_sets =
			rp_spill_move(rp_version_sets_memory(), pending_sets, sizeof(RpVersionSet *) * npending,
						  sizeof(RpVersionSet *) * room);
		max_pending = room;
	}
	pending_sets[npending++] = in;
	in->pending = true;
}

/* Return the slot of a version's origin. */
static int
slot_of(const P2pKeyVersion *version)
{
	RpNode *node = rp_this_node();

	for (int slot = 0; slot < node->nmembers; slot++)
	{
		if (p2p_origin_equal(&node->members[slot].origin, &version->version.dot.origin))
			return slot;
	}
	elog(ERROR, "a version has an origin that is no member");
}

/* Forget which keys have rows in the view siblings. */
void
rp_siblings_reset(void)
{
	if (sibling_keys.spill != NULL)
		rp_spill_destroy(sibling_keys.spill);
	sibling_keys = (RpSpillTable) {rp_spill_make(), sizeof(SiblingKey), sizeof(SiblingKey)};
}

/* Note that a key has rows in the view siblings. */
void
rp_siblings_note(Oid relid, RpKeyHash hash)
{
	SiblingKey name = {hash, relid};

	if (rp_spill_table_find(&sibling_keys, &name) == NULL)
		(void) rp_spill_table_add(&sibling_keys, &name);
}

/* Return whether any key may have rows in the view siblings. */
bool
rp_siblings_any(void)
{
	return sibling_keys.count > 0;
}

bool
rp_siblings_may_be(Oid relid, RpKeyHash hash)
{
	SiblingKey name = {hash, relid};

	return rp_spill_table_find(&sibling_keys, &name) != NULL;
}

static void
siblings_touch(Oid relid)
{
	SiblingKey *name = NULL;

	while ((name = rp_spill_table_next(&sibling_keys, name)) != NULL)
	{
		if (name->relid == relid)
			rp_keyset_touch(relid, name->hash);
	}
}

/*
 * Siblings outlast stability. If their keys were noted while the private memory was full, move them
 * out of their file.
 */
static void
siblings_settle(void)
{
	SiblingKey *name = NULL;

	if (!rp_siblings_any() || rp_spill_file_bytes() == 0)
		return;
	rp_spill_trim(sibling_keys.spill);
	while ((name = rp_spill_table_next(&sibling_keys, name)) != NULL)
		name = rp_spill_table_settle(&sibling_keys, name);
	rp_spill_table_shrink(&sibling_keys);
}
