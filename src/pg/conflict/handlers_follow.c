/*
 * handlers_follow.c
 *	  How conflict handlers and column merges follow schema changes.
 *
 * replp2p.table_handlers identifies tables and columns by OID and attribute number, so renaming
 * them needs no update. Entries of dropped tables are not read (rp_handler_entries_read), and
 * tables/dropped.c deletes them. Two cases need more.
 *
 * A column with a merge is dropped. The merge ends at once, but the table must stay tracked for a
 * while. Apply has written merged rows for versions that lost, so the xmin of such a row names the
 * wrong version, and only the key set knows the right one. So the entry stays until all
 * transactions are stable that were applied when apply noticed the drop.
 *
 * The function of a handler is renamed. Entries store its name, because the function may be created
 * after the entry, or dropped and created again. So the transaction that renames it changes the
 * entries, on each node. A change of the handler that had not seen the rename gets the new name
 * when it arrives (schema/late_rows/translate.c).
 *
 * Called by apply/upkeep.c and schema/late_rows/renamed.c.
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/partition.h"
#include "miscadmin.h"
#include "utils/memutils.h"

#include "conflict/handler_function.h"
#include "conflict/handlers_catalog.h"
#include "conflict/handlers_follow.h"
#include "node/progress/progress.h"
#include "query/catalog.h"
#include "versions/xid_versions.h"
#include "wal/barrier.h"

#define CAPTURE_TIMEOUT_MS 60000

/* The entries of dropped columns that apply has found, and what it had applied then. */
static RpHandlerEntry *retiring = NULL; /* in TopMemoryContext */
static uint64 nretiring = 0;
static P2pVector retiring_after;

static bool version_is_pending(const RpHandlerEntry *entry);

bool
rp_merges_retire(RpNode *node)
{
	RpCatalog catalog;
	P2pVector stable;
	RpHandlerEntry *entries;
	uint64 n;

	rp_vector_droppable(node, &stable);
	if (nretiring > 0 && !p2p_vector_covers(&stable, &retiring_after))
		return true;
	if (nretiring == 0 && !rp_catalog_has_row("table_handlers"))
		return false;

	rp_catalog_open(&catalog);
	for (; nretiring > 0; nretiring--)
		rp_handler_entry_delete(node, &retiring[nretiring - 1]);
	entries = rp_handler_entries_read(node, &n);
	if (retiring != NULL)
		pfree(retiring);
	retiring = MemoryContextAlloc(TopMemoryContext, sizeof(RpHandlerEntry) * (n + 1));
	for (uint64 i = 0; i < n; i++)
	{
		if (rp_handler_column_is_dropped(&entries[i]))
			retiring[nretiring++] = entries[i];
	}
	rp_catalog_close(&catalog);
	rp_vector_applied(node, &retiring_after);
	return nretiring > 0;
}

void
rp_handler_function_follow(RpNode *node, Oid relid, const char *former_name, const char *name)
{
	RpHandlerEntry *entries;
	uint64 n;

	entries = rp_handler_entries_read(node, &n);
	for (uint64 i = 0; i < n; i++)
	{
		RpHandlerEntry *entry = &entries[i];

		/* a partition can have a function of its own with the same name */
		if (strcmp(entry->row.function, former_name) != 0 ||
			(entry->relid != relid &&
			 (!list_member_oid(get_partition_ancestors(entry->relid), relid) ||
			  OidIsValid(rp_handler_function_named(former_name, entry->relid)))))
			continue;
		/* the update takes away the xmin by which the version is found */
		if (version_is_pending(entry))
		{
			rp_barrier(node, CAPTURE_TIMEOUT_MS);
			if (!rp_change_version_resolve(node, &entry->made))
				elog(ERROR, "a captured change of a conflict handler has no version");
		}
		rp_handler_entry_rename(node, entry, name);
	}
}

/* Return whether an earlier transaction has made the entry, and capture has not read it yet. */
static bool
version_is_pending(const RpHandlerEntry *entry)
{
	return entry->made.version.dot.seq == 0 &&
		   !TransactionIdIsCurrentTransactionId(entry->made.xid);
}
