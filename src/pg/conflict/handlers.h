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
#include "rows/log_pass.h"
#include "p2p_keyset.h"

/* One change of the handler of a table. */
typedef struct RpHandlerChange
{
	RpChangeVersion made;
	RpHandlerKind kind;
	Oid function; /* RP_CUSTOM: InvalidOid if no suitable one exists here */
	char function_name[RP_FUNCTION_NAME_SIZE];
} RpHandlerChange;

/*
 * One change of the merge of a column. It applies to versions that have seen it and no later change
 * of the same column.
 */
typedef struct RpColumnMerge
{
	RpChangeVersion made;
	AttrNumber attno; /* 1-based, of the local table */
	RpMergeKind kind;
	struct RpColumnMerge *next; /* the next greater change of the same column, or NULL */
} RpColumnMerge;

/* The handler and the merges of one table. */
typedef struct RpTableHandlers
{
	Oid relid;
	bool tracked; /* has a handler, a merge or an unsettled change: has key sets */
	int nchanges; /* ascending by version; the last settled one first, if any */
	RpHandlerChange *changes;
	int nmerges; /* by column, then ordered like changes; no settled RP_MERGE_NONE */
	RpColumnMerge *merges;
} RpTableHandlers;

/*
 * Read replp2p.table_handlers. Called once per worker, before the key sets are built. Later changes
 * are noticed automatically.
 */
void rp_handlers_load(RpNode *node);
/*
 * Return the handler and merges of a table; NULL if the table is not tracked, which means
 * last_writer_wins and no merges.
 *
 * The result is valid until the transaction ends. The caller holds a lock on the table, so that no
 * client of this node changes them meanwhile.
 */
const RpTableHandlers *rp_handlers_of(Oid relid);
/*
 * For the key sets: return a table that has become tracked, or has ceased to be, since
 * rp_handlers_load() was called; InvalidOid if there is none. Each change is returned once. If its
 * key sets cannot be built now, rp_tracking_put_back() queues the table again.
 */
Oid rp_tracking_next_changed(void);
void rp_tracking_put_back(Oid relid);
/* Return true if rp_tracking_next_changed() has a table to return. */
bool rp_tracking_has_changed(void);
/*
 * Return the handler epoch of a version: the greatest change of the table's handler that it has
 * seen. Ancient if it has seen none, or if handlers is NULL. Settled changes count too, so that the
 * versions in a key set stay comparable.
 */
P2pVersion rp_handler_epoch(const RpTableHandlers *handlers, const P2pKeyVersion *version);
/* Return the change that is this handler epoch; NULL means last_writer_wins. */
const RpHandlerChange *rp_handler_of_epoch(const RpTableHandlers *handlers,
										   const P2pVersion *epoch);
/*
 * Return true if the version has not seen a settled change of the table's handler.
 *
 * Such a version is stable, and everything here was compared with it while handler epochs were
 * still known. It must not be compared again with what is kept longer, such as displaced rows: one
 * of those may have won by its greater epoch despite a smaller stamp. The caller needs no lock.
 */
bool rp_handlers_is_past(Oid relid, const RpSlotVersion *version, const P2pVector *deps);
/*
 * Return true if the merge applies to this version: the version has seen it, and no later change of
 * the column. If the merge is counter, such a version carries a delta, provided that the log has
 * the old value.
 */
bool rp_merge_is_seen(const RpColumnMerge *merge, const P2pKeyVersion *version);
/* Return true if any table may be tracked. No lookup. */
bool rp_handlers_in_use(void);
/*
 * Return true if a table is known to have handler changes, settled ones included. False while the
 * cache is stale.
 */
bool rp_handlers_are_known(void);

/*
 * Return the part of an item that is to be indexed, or NULL. Tables are left out if the item's
 * transaction has not seen a settled change of their conflict handler. The result may be stored in
 * *left, with further allocations in CurrentMemoryContext.
 */
const RpPassItem *rp_item_left(const RpPassItem *item, RpPassItem *left);

#endif /* RP_HANDLERS_H */
