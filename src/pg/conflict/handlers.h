/*
 * handlers.h
 *	  Which conflict handler and which column merges a table has, and which versions of its rows
 *	  they apply to.
 *
 * set_conflict_handler() and set_column_merge() insert a row into replp2p.handler_changes. That
 * table is replicated like any other, so a change takes effect on every node at the same point of
 * the causal order. Each node records the changes that hold for its tables, with the version of
 * each change, in replp2p.table_handlers. Apply caches that table in memory.
 *
 * A version has seen a change if the change's transaction is in the past of the version's
 * transaction. The transaction that makes a change has not seen it: all its writes are judged by
 * the old rules, including those made after the change.
 *
 * A change is settled once every version that has not seen it is stable. Until then a node trims
 * nothing, and compares versions by handler epoch first (p2p_keyset.h).
 *
 * Unless a comment says otherwise, only the apply worker calls these functions, inside a
 * transaction.
 */
#ifndef RP_HANDLERS_H
#define RP_HANDLERS_H

#include "conflict/handlers_catalog.h"
#include "node/slot_version.h"
#include "versions/log_pass.h"
#include "p2p_keyset.h"

/* One change of a table's conflict handler by set_conflict_handler(). */
typedef struct RpHandlerChange
{
	RpChangeVersion made;
	RpHandlerKind kind;
	Oid function; /* for RP_CUSTOM; InvalidOid if no suitable function exists on this node */
	char function_name[RP_FUNCTION_NAME_SIZE];
} RpHandlerChange;

/*
 * One change of a column's merge by set_column_merge(). The merge applies to a version if the
 * version has seen this change, and has seen no later change of the same column.
 */
typedef struct RpColumnMerge
{
	RpChangeVersion made;
	AttrNumber attno; /* the column in the local table, from 1 */
	RpMergeKind kind;
	struct RpColumnMerge *next; /* the column's change with the next greater version, or NULL */
} RpColumnMerge;

/*
 * The conflict handler and the column merges of one table, with their recent changes. A change is
 * "settled" once every version that has not seen it is stable.
 */
typedef struct RpTableHandlers
{
	Oid relid;
	/* the table has a handler, a merge or an unsettled change, so apply keeps key sets for it */
	bool tracked;
	/*
	 * The changes of the handler, in ascending order of version. The array begins with the last
	 * settled change, if there is one.
	 */
	int nchanges;
	RpHandlerChange *changes;
	/*
	 * The changes of merges, grouped by column. Those of one column are ordered like the changes of
	 * the handler. A settled change to RP_MERGE_NONE is left out.
	 */
	int nmerges;
	RpColumnMerge *merges;
} RpTableHandlers;

/*
 * Load replp2p.table_handlers into the apply worker's cache. Call once per worker, before the key
 * sets are built. The cache notices later changes automatically.
 */
void rp_handlers_load(void);
/*
 * Return the conflict handler and column merges of a table. Return NULL if the table is not
 * tracked, which means by_statement or last_writer_wins, and no merges. The result is valid until
 * the transaction ends. The caller must hold a lock on the table, so that no client of this node
 * changes the handler or a merge meanwhile.
 */
const RpTableHandlers *rp_handlers_of(Oid relid);
/*
 * Take the next table from the queue of tables that have become tracked, or have ceased to be
 * tracked, since rp_handlers_load(). Return InvalidOid if the queue is empty. The caller then
 * builds the table's key sets.
 */
Oid rp_tracking_next_changed(void);
/* Queue a table for rp_tracking_next_changed() again, because its key sets could not be built. */
void rp_tracking_put_back(Oid relid);
/* Return true if rp_tracking_next_changed() has a table to return. */
bool rp_tracking_has_changed(void);
/*
 * Return the handler epoch of version. That is the version of the greatest change of the table's
 * conflict handler that it has seen. The result is all zero ("ancient") if it has seen no change,
 * or if handlers is NULL. Settled changes count too, so that the versions in a key set stay
 * comparable.
 */
P2pVersion rp_handler_epoch(const RpTableHandlers *handlers, const P2pKeyVersion *version);
/*
 * Return the handler change whose version is epoch, a result of rp_handler_epoch(). NULL means that
 * the table had the default.
 */
const RpHandlerChange *rp_handler_of_epoch(const RpTableHandlers *handlers,
										   const P2pVersion *epoch);
/* Return whether any known change of a table's handler sets this kind. handlers may be NULL. */
bool rp_handlers_include(const RpTableHandlers *handlers, RpHandlerKind kind);
/*
 * Return whether merge applies to version. It does if the version has seen this change of the
 * column's merge, and no later one. For a counter, the version then carries a delta, provided that
 * the log has the old value.
 */
bool rp_merge_is_seen(const RpColumnMerge *merge, const P2pKeyVersion *version);
/*
 * Return whether any table may be tracked. This reads no catalog, so it returns true while the
 * cache of handlers is stale.
 */
bool rp_handlers_in_use(void);
/*
 * Return whether any table is known to have changes of its handler or merges, including settled
 * ones. Returns false while the cache of handlers is stale.
 */
bool rp_handlers_are_known(void);

/*
 * Filter a change from a log before it is added to apply's indexes. A table is left out if the
 * change has not seen the last settled change of its handler. For a row change, return item, or
 * NULL if its table is left out. For a TRUNCATE, the result may be a copy in *left with fewer
 * tables, whose array is allocated in CurrentMemoryContext.
 */
const RpPassItem *rp_item_filter(const RpPassItem *item, RpPassItem *left);

#endif /* RP_HANDLERS_H */
