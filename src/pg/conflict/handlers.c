/*
 * handlers.c
 *	  Conflict handlers and column merges in the memory of the apply worker: which ones a table has,
 *	  and which of them a version has seen.
 *
 * Apply keeps a cache of the committed contents of replp2p.table_handlers (handlers_catalog.c
 * maintains that table). When the cache may be stale, the next lookup reads the table again.
 *
 * Apply learns from relation cache invalidations that the cache is stale. Each change sends one for
 * its table and one for table_handlers. The server processes them before a lock request on a table
 * returns. So a caller that holds a lock on a table gets all changes that any row of that table may
 * have seen. Changes that the running transaction has recorded are left out: they take effect with
 * its commit.
 *
 * When a new cache replaces the old one, callers may still hold pointers into the old cache. The
 * old cache is therefore freed only when the transaction ends.
 *
 * For each table the cache has the changes of the handler in ascending order, starting with the
 * last settled one. It has such a list for the merge of each column, too. The cache needs all
 * unsettled changes, because each version is judged by the changes that it had seen.
 *
 * A change that is made on this node has no version until capture has processed its commit.
 * has_seen() looks the version up when it needs it. That is soon enough: a transaction that has
 * seen the change is always captured later than the change.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/xact.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/syscache.h"

#include "p2p_stamp.h"

#include "conflict/handler_function.h"
#include "conflict/handlers.h"
#include "node/progress/released.h"
#include "node/workers/worker.h"
#include "query/catalog.h"
#include "server/callbacks.h"
#include "support/hash_table.h"

static bool is_loaded = false;      /* only the apply worker runs handlers; others see none */
static HTAB *tables = NULL;         /* the cache: RpTableHandlers by relid */
static MemoryContext memory = NULL; /* of tables and changed_tables */
static List *retired = NIL;         /* contexts of replaced caches; in TopMemoryContext */
static bool invalidated = true;     /* the cache is older than the catalog */
static uint64 writes_known = 0;     /* rp_handlers_writes() when the cache was built */
static bool loading = false;        /* the cache is being replaced */
static bool some_not_here = false;  /* an entry names a table or column that may yet be created */
static List *changed_tables = NIL;  /* oids for rp_tracking_next_changed() */
static Oid catalog_table = InvalidOid; /* replp2p.table_handlers */

static void handlers_reload(bool first);
static const RpTableHandlers *handlers_in(HTAB *copy, Oid relid);
static HTAB *copy_make(MemoryContext context);
static void entry_add(HTAB *copy, const RpHandlerEntry *entry);
static void handler_change_append(RpTableHandlers *handlers, const RpHandlerEntry *entry);
static void merge_append(RpTableHandlers *handlers, const RpHandlerEntry *entry);
static void table_finish(RpTableHandlers *handlers);
static List *tracking_changes(HTAB *before, HTAB *after, List *known);
static bool has_seen(RpChangeVersion *made, const P2pKeyVersion *version);

/* Return whether the next lookup must read table_handlers again. */
static bool
copy_is_stale(void)
{
	return invalidated || writes_known != rp_handlers_writes();
}

/* Relation cache callback: a relation has changed; InvalidOid means any. */
static void
relation_changed(Oid relid)
{
	if (!OidIsValid(relid) || relid == catalog_table || some_not_here ||
		(tables != NULL && hash_search(tables, &relid, HASH_FIND, NULL) != NULL))
		invalidated = true;
}

/* System cache callback: a function or a type has changed. */
static void
function_changed(void)
{
	if (tables != NULL && hash_get_num_entries(tables) > 0)
		invalidated = true;
}

/* Free replaced caches at the end of the transaction, when no caller can use them any more. */
static void
retired_free(XactEvent event, void *arg)
{
	ListCell *cell;

	(void) arg;
	if (retired == NIL || (event != XACT_EVENT_COMMIT && event != XACT_EVENT_ABORT))
		return;
	foreach(cell, retired)
		MemoryContextDelete(lfirst(cell));
	list_free(retired);
	retired = NIL;
}

/* Install the invalidation callbacks, and read table_handlers for the first time. */
void
rp_handlers_load(void)
{
	if (!is_loaded)
	{
		rp_relations_watch(relation_changed);
		rp_catalogs_watch(RP_WATCH_FUNCTIONS | RP_WATCH_TYPES, function_changed);
		RegisterXactCallback(retired_free, NULL);
	}
	is_loaded = true;
	handlers_reload(true);
}

/* Return the handlers of a tracked table, after a reload if one is due. */
const RpTableHandlers *
rp_handlers_of(Oid relid)
{
	if (!is_loaded)
		return NULL;
	if (copy_is_stale() && !loading)
		handlers_reload(false);
	return handlers_in(tables, relid);
}

/* Return true if any table may be tracked. */
bool
rp_handlers_in_use(void)
{
	return copy_is_stale() || tables == NULL || hash_get_num_entries(tables) > 0;
}

/* Return true if the cache is current and has any table. */
bool
rp_handlers_are_known(void)
{
	return !copy_is_stale() && tables != NULL && hash_get_num_entries(tables) > 0;
}

bool
rp_tracking_has_changed(void)
{
	return changed_tables != NIL;
}

Oid
rp_tracking_next_changed(void)
{
	Oid relid = InvalidOid;

	if (changed_tables != NIL)
	{
		relid = linitial_oid(changed_tables);
		changed_tables = list_delete_first(changed_tables);
	}
	return relid;
}

void
rp_tracking_put_back(Oid relid)
{
	MemoryContext old = MemoryContextSwitchTo(memory);

	changed_tables = list_append_unique_oid(changed_tables, relid);
	MemoryContextSwitchTo(old);
}

/* Return the table's handlers in a cache; NULL if the table is not tracked. */
static const RpTableHandlers *
handlers_in(HTAB *copy, Oid relid)
{
	RpTableHandlers *handlers =
		hash_get_num_entries(copy) == 0 ? NULL : hash_search(copy, &relid, HASH_FIND, NULL);

	return handlers != NULL && handlers->tracked ? handlers : NULL;
}

/*
 * Replace the cache, and note which tables have become tracked or have ceased to be. If first is
 * true, the caller builds the key sets of all tables next.
 */
static void
handlers_reload(bool first)
{
	MemoryContext context =
		AllocSetContextCreate(CurrentMemoryContext, "replp2p handlers", ALLOCSET_SMALL_SIZES);
	MemoryContext old = MemoryContextSwitchTo(context);
	HTAB *copy;

	invalidated = false; /* any later invalidation sets the flag again */
	writes_known = rp_handlers_writes();
	loading = true;
	PG_TRY();
	{
		copy = copy_make(context);
	}
	PG_CATCH();
	{
		invalidated = true;
		loading = false;
		PG_RE_THROW();
	}
	PG_END_TRY();
	loading = false;

	changed_tables = first ? NIL : tracking_changes(tables, copy, changed_tables);
	MemoryContextSwitchTo(TopMemoryContext);
	if (memory != NULL)
		retired = lappend(retired, memory);
	MemoryContextSetParent(context, TopMemoryContext);
	memory = context;
	tables = copy;
	MemoryContextSwitchTo(old);
}

/* Read table_handlers into a new hash table. context is the current memory context. */
static HTAB *
copy_make(MemoryContext context)
{
	HASH_SEQ_STATUS scan;
	RpTableHandlers *handlers;
	HTAB *copy;
	RpCatalog catalog;
	RpHandlerEntry *entries;
	uint64 n;

	copy = rp_hash_make("replp2p handlers", context, 16, sizeof(Oid), sizeof(RpTableHandlers));
	rp_catalog_open(&catalog);
	catalog_table = rp_catalog_table("table_handlers");
	entries = rp_handler_entries_read(rp_this_node(), &n);
	some_not_here = false;
	MemoryContextSwitchTo(context);
	for (uint64 i = 0; i < n; i++)
	{
		if (!rp_handler_entry_is_new(&entries[i].row))
			entry_add(copy, &entries[i]);
	}
	hash_seq_init(&scan, copy);
	while ((handlers = hash_seq_search(&scan)) != NULL)
		table_finish(handlers);
	rp_catalog_close(&catalog);
	return copy;
}

/* Add one entry of table_handlers to the cache. */
static void
entry_add(HTAB *copy, const RpHandlerEntry *entry)
{
	Oid relid = entry->relid;
	AttrNumber attno = entry->attno;
	bool is_merge = entry->row.column[0] != '\0';
	bool found;
	RpTableHandlers *handlers;
	RpHandlerEntry resolved = *entry;

	if (!OidIsValid(relid) || (is_merge && attno == 0))
		rp_handler_row_resolve(&entry->row, &relid, &attno);
	if (!OidIsValid(relid) || (is_merge && attno == 0))
	{
		some_not_here = true;
		return;
	}
	if (get_rel_relkind(relid) == RELKIND_PARTITIONED_TABLE)
		return; /* its partitions have entries of their own */
	handlers = hash_search(copy, &relid, HASH_ENTER, &found);
	if (!found)
	{
		memset(handlers, 0, sizeof(*handlers));
		handlers->relid = relid;
	}
	resolved.relid = relid;
	resolved.attno = attno;
	if (rp_handler_column_is_dropped(&resolved))
		handlers->tracked = true; /* until the entry is deleted: handlers_follow.c */
	else if (is_merge)
		merge_append(handlers, &resolved);
	else
		handler_change_append(handlers, &resolved);
}

/*
 * Append a change of the handler. If it is settled, it replaces all earlier changes. If it is of
 * the same transaction as the last one, it replaces that one.
 */
static void
handler_change_append(RpTableHandlers *handlers, const RpHandlerEntry *entry)
{
	RpHandlerChange *change;
	int n = handlers->nchanges;

	if (entry->made.settled)
		n = 0;
	else if (n > 0 && entry->made.version.dot.seq != 0 &&
			 p2p_version_compare(&handlers->changes[n - 1].made.version, &entry->made.version) == 0)
		n--;
	if (handlers->changes == NULL)
		handlers->changes = palloc(sizeof(RpHandlerChange));
	else
		handlers->changes = repalloc(handlers->changes, sizeof(RpHandlerChange) * (n + 1));
	change = &handlers->changes[n];
	memset(change, 0, sizeof(*change));
	change->made = entry->made;
	if (!rp_handler_kind_by_name(entry->row.setting, &change->kind))
		ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				errmsg("unknown conflict handler \"%s\"", entry->row.setting),
				errhint("The node that set it may run a newer release of replp2p. Update this "
						"node."));
	if (change->kind == RP_CUSTOM)
	{
		change->function = rp_handler_function_find(entry->row.function, handlers->relid);
		strlcpy(change->function_name, entry->row.function, sizeof(change->function_name));
	}
	handlers->nchanges = n + 1;
}

/*
 * Append a change of a column's merge. table_finish() removes superseded ones. If the column's type
 * is not numeric, there is nothing to merge: only a hostile node sends that, or the type has
 * changed since. An ERROR for each row would stop the changes of all nodes.
 */
static void
merge_append(RpTableHandlers *handlers, const RpHandlerEntry *entry)
{
	RpColumnMerge *merge;

	if (!rp_type_is_mergeable(get_atttype(handlers->relid, entry->attno)))
		return;
	if (handlers->merges == NULL)
		handlers->merges = palloc(sizeof(RpColumnMerge));
	else
		handlers->merges =
			repalloc(handlers->merges, sizeof(RpColumnMerge) * (handlers->nmerges + 1));
	merge = &handlers->merges[handlers->nmerges++];
	memset(merge, 0, sizeof(*merge));
	merge->made = entry->made;
	merge->attno = entry->attno;
	if (!rp_merge_kind_by_name(entry->row.setting, &merge->kind))
		ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				errmsg("unknown column merge \"%s\"", entry->row.setting),
				errhint("The node that set it may run a newer release of replp2p. Update this "
						"node."));
}

/*
 * Return true if merge m can be left out: a later merge of the column replaces it for every
 * version, or it is a settled "none".
 */
static bool
merge_is_superfluous(const RpTableHandlers *handlers, int m)
{
	const RpColumnMerge *merge = &handlers->merges[m];

	for (int i = m + 1; i < handlers->nmerges; i++)
	{
		const RpColumnMerge *later = &handlers->merges[i];

		if (later->attno == merge->attno &&
			(later->made.settled ||
			 (merge->made.version.dot.seq != 0 &&
			  p2p_version_compare(&later->made.version, &merge->made.version) == 0)))
			return true;
	}
	return merge->made.settled && merge->kind == RP_MERGE_NONE;
}

/* Group merges by column, link those of one column, and find out whether the table is tracked. */
static void
table_finish(RpTableHandlers *handlers)
{
	RpColumnMerge *merges = palloc(sizeof(RpColumnMerge) * Max(handlers->nmerges, 1));
	int n = 0;

	for (AttrNumber attno = 1; attno <= MaxHeapAttributeNumber && n < handlers->nmerges; attno++)
	{
		for (int m = 0; m < handlers->nmerges; m++)
		{
			if (handlers->merges[m].attno != attno || merge_is_superfluous(handlers, m))
				continue;
			merges[n] = handlers->merges[m];
			if (n > 0 && merges[n - 1].attno == attno)
				merges[n - 1].next = &merges[n];
			n++;
		}
	}
	handlers->merges = merges;
	handlers->nmerges = n;
	handlers->tracked |=
		n > 0 || handlers->nchanges > 1 ||
		(handlers->nchanges == 1 &&
		 (!handlers->changes[0].made.settled || (handlers->changes[0].kind != RP_LAST_WRITER_WINS &&
												 handlers->changes[0].kind != RP_BY_STATEMENT)));
}

/*
 * Return the tables that are tracked in only one of the two caches, and those in known. Allocated
 * in CurrentMemoryContext.
 */
static List *
tracking_changes(HTAB *before, HTAB *after, List *known)
{
	List *changed = list_copy(known);
	HTAB *both[] = {before, after};

	for (size_t i = 0; i < lengthof(both); i++)
	{
		HASH_SEQ_STATUS scan;
		RpTableHandlers *handlers;

		hash_seq_init(&scan, both[i]);
		while ((handlers = hash_seq_search(&scan)) != NULL)
		{
			if ((handlers_in(before, handlers->relid) != NULL) !=
				(handlers_in(after, handlers->relid) != NULL))
				changed = list_append_unique_oid(changed, handlers->relid);
		}
	}
	return changed;
}

/*
 * Return true if the change is in the past of the version's transaction. Fills in the version of
 * the change if capture has assigned it meanwhile.
 */
static bool
has_seen(RpChangeVersion *made, const P2pKeyVersion *version)
{
	RpNode *node = rp_this_node();
	const P2pDot *change = &made->version.dot;

	if (!rp_change_version_resolve(node, made))
		return false;
	if (p2p_origin_equal(&change->origin, &version->version.dot.origin))
		return version->version.dot.seq > change->seq;
	for (uint32 i = 0; i < version->ndeps; i++)
	{
		if (p2p_origin_equal(&change->origin, &version->deps[i].origin))
			return version->deps[i].seq >= change->seq;
	}
	return rp_released_before(node, &change->origin, version->version.stamp);
}

/* Return the greatest change of the handler that the version has seen. */
P2pVersion
rp_handler_epoch(const RpTableHandlers *handlers, const P2pKeyVersion *version)
{
	P2pVersion ancient = {0};

	for (int i = handlers ? handlers->nchanges - 1 : -1; i >= 0; i--)
	{
		if (has_seen(&handlers->changes[i].made, version))
			return handlers->changes[i].made.version;
	}
	return ancient;
}

/*
 * Return whether version, with these deps, has not seen the last settled change of the table's
 * conflict handler. Such a version is stable, and all local data was compared with it while handler
 * epochs were still known. It must not be compared again with data that is kept longer, such as a
 * displaced row. That row may have won by its greater epoch despite a smaller stamp. The caller
 * needs no lock.
 */
static bool
is_past(Oid relid, const RpSlotVersion *version, const P2pVector *deps)
{
	RpNode *node = rp_this_node();
	P2pKeyVersion itself = {.deps = deps->entries, .ndeps = deps->count};
	RpTableHandlers *handlers;

	if (node == NULL)
		return false;
	if (copy_is_stale() && !loading)
		handlers_reload(false);
	handlers =
		hash_get_num_entries(tables) == 0 ? NULL : hash_search(tables, &relid, HASH_FIND, NULL);
	if (handlers == NULL || handlers->nchanges == 0 || !handlers->changes[0].made.settled)
		return false;
	itself.version.dot.origin = node->members[version->slot].origin;
	itself.version.dot.seq = version->seq;
	itself.version.stamp = version->stamp;
	return !has_seen(&handlers->changes[0].made, &itself);
}

/* Return the change of this version; NULL for the ancient epoch. */
const RpHandlerChange *
rp_handler_of_epoch(const RpTableHandlers *handlers, const P2pVersion *epoch)
{
	if (p2p_version_is_ancient(epoch))
		return NULL;
	for (int i = handlers->nchanges - 1; i >= 0; i--)
	{
		if (p2p_version_compare(&handlers->changes[i].made.version, epoch) == 0)
			return &handlers->changes[i];
	}
	return NULL;
}

bool
rp_handlers_include(const RpTableHandlers *handlers, RpHandlerKind kind)
{
	for (int i = 0; handlers != NULL && i < handlers->nchanges; i++)
	{
		if (handlers->changes[i].kind == kind)
			return true;
	}
	return false;
}

/* Return true if this is the last change of its column that the version has seen. */
bool
rp_merge_is_seen(const RpColumnMerge *merge, const P2pKeyVersion *version)
{
	/* has_seen() may fill in the version, which does not change what callers see */
	if (!has_seen(&((RpColumnMerge *) merge)->made, version))
		return false;
	for (RpColumnMerge *later = merge->next; later != NULL; later = later->next)
	{
		if (has_seen(&later->made, version))
			return false;
	}
	return true;
}

const RpPassItem *
rp_item_filter(const RpPassItem *item, RpPassItem *left)
{
	if (!rp_handlers_in_use())
		return item;
	if (item->tag != P2P_TAG_TRUNCATE)
		return is_past(rp_pass_relid(item->table), &item->version, item->deps) ? NULL : item;
	*left = *item;
	left->ntables = 0;
	left->tables = palloc_array(RpPassTable *, Max(item->ntables, 1));
	for (int i = 0; i < item->ntables; i++)
	{
		if (!is_past(rp_pass_relid(item->tables[i]), &item->version, item->deps))
			left->tables[left->ntables++] = item->tables[i];
	}
	return left;
}
