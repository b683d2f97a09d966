/*
 * handlers_catalog.h
 *	  Changes of conflict handlers and column merges in the catalog.
 */
#ifndef RP_CONFLICT_HANDLERS_CATALOG_H
#define RP_CONFLICT_HANDLERS_CATALOG_H

#include "postgres.h"

#include "executor/tuptable.h"

#include "node/shmem.h"
#include "rows/transaction.h"

/* The conflict handlers that set_conflict_handler() can choose. */
typedef enum RpHandlerKind
{
	RP_LAST_WRITER_WINS = 0,
	RP_VECTOR_CLOCK,
	RP_CUSTOM,
	RP_BY_COLUMN,
	RP_BY_STATEMENT
} RpHandlerKind;

/* An SQL condition for the rows of table_handlers that need key sets (key_set.h). */
#define RP_SETTING_IS_TRACKED "setting NOT IN ('by_statement', 'last_writer_wins', 'none')"

/* The column merges that set_column_merge() can choose. */
typedef enum RpMergeKind
{
	RP_MERGE_NONE = 0,
	RP_MERGE_COUNTER,
	RP_MERGE_MAX,
	RP_MERGE_MIN
} RpMergeKind;

/* Buffer size for the schema-qualified name of a function, quoted where necessary. */
#define RP_FUNCTION_NAME_SIZE (2 * (2 * NAMEDATALEN + 2))

/*
 * Identifies the transaction that changed a conflict handler or column merge. If this node made the
 * change, its version is unknown until capture has processed it, and is then looked up by xid.
 * settled is true once every version that has not seen the change is stable.
 */
typedef struct RpChangeVersion
{
	/* seq is 0 while the change is not captured; no other version has seen it then */
	P2pVersion version;
	TransactionId xid;
	bool settled;
} RpChangeVersion;

/*
 * Check a row of replp2p.handler_changes that has arrived in txn, and raise an ERROR if it must not
 * be stored. "Authorization" in handlers_catalog.c has the rules.
 */
void rp_handlers_accept(const RpApplyTransaction *txn, TupleTableSlot *row);
/*
 * Record in replp2p.table_handlers the row that txn has inserted into replp2p.handler_changes. If
 * the row makes a column a counter, also set REPLICA IDENTITY FULL. The change takes effect with
 * the commit. The call is idempotent, and does nothing for a change that was made on this node. txn
 * must have no relation open, because this may alter a table.
 */
void rp_handlers_register(const RpApplyTransaction *txn, TupleTableSlot *row);
/*
 * Mark changes of handlers and merges as settled once every version that has not seen them is
 * stable. Delete the entries that a settled change supersedes. Return whether any change names a
 * table or column that does not exist on this node. Apply calls this at intervals, in a transaction
 * of its own.
 */
bool rp_handlers_settle(RpNode *node);

/* A row of replp2p.handler_changes. */
typedef struct RpHandlerRow
{
	P2pOrigin author;
	int64 serial; /* numbers the changes of one author in ascending order */
	char schema[NAMEDATALEN];
	char table[NAMEDATALEN];
	char owner[NAMEDATALEN]; /* the table's owner on the author's node */
	/* the column whose merge is changed; empty for a change of the handler */
	char column[NAMEDATALEN];
	char setting[NAMEDATALEN];
	/* the handler's function; empty unless the handler is custom */
	char function[RP_FUNCTION_NAME_SIZE];
} RpHandlerRow;

/*
 * A row of replp2p.table_handlers: a change of a handler or merge, with the local table and column
 * that it concerns.
 */
typedef struct RpHandlerEntry
{
	RpHandlerRow row;
	Oid relid; /* the local table; InvalidOid if it does not exist */
	/* the local column; 0 for a change of the handler, or if the column does not exist */
	AttrNumber attno;
	RpChangeVersion made;
	/* made.version was just found in the version index, and is not stored in table_handlers yet */
	bool seq_is_news;
	/* the change is settled once this vector is stable; NULL until the change itself is stable */
	P2pVector *settle_at;
} RpHandlerEntry;

/*
 * Set *kind to the conflict handler with this name, such as "vector_clock". Return false if there
 * is none.
 */
bool rp_handler_kind_by_name(const char *name, RpHandlerKind *kind);
/*
 * Set *kind to the column merge with this name, such as "counter". Return false if there is none.
 */
bool rp_merge_kind_by_name(const char *name, RpMergeKind *kind);
/*
 * Return whether a column of this type can have a merge. The integer types, numeric and domains
 * over them can.
 */
bool rp_type_is_mergeable(Oid type);

/* The functions below that run SQL need an open catalog (rp_catalog_open). */

/*
 * Read replp2p.table_handlers into an array in CurrentMemoryContext, and set *n to its length.
 * Entries of dropped tables are left out. The array is sorted by version, and then by serial. The
 * caller must have called rp_catalog_open().
 */
RpHandlerEntry *rp_handler_entries_read(RpNode *node, uint64 *n);
/*
 * Insert a change of a handler or merge into replp2p.table_handlers, unless it is there already.
 * Return whether it was inserted. relid and attno are the local table and column. made is the
 * transaction that made the change, or NULL for the current transaction. The caller must have
 * called rp_catalog_open().
 */
bool rp_handler_entry_add(RpNode *node, const RpHandlerRow *row, Oid relid, AttrNumber attno,
						  const RpChangeVersion *made);
/*
 * Set the function name of entry in replp2p.table_handlers. The entry's version must be known,
 * unless the current transaction has created the entry. The caller must have called
 * rp_catalog_open().
 */
void rp_handler_entry_rename(RpNode *node, const RpHandlerEntry *entry, const char *function);
/* Delete entry from replp2p.table_handlers. The caller must have called rp_catalog_open(). */
void rp_handler_entry_delete(RpNode *node, const RpHandlerEntry *entry);
/* Return whether a table or column that entry names does not exist here. */
bool rp_handler_entry_lacks_table(const RpHandlerEntry *entry);
/* Return whether entry is the merge of a column that has been dropped (see handlers_follow.c). */
bool rp_handler_column_is_dropped(const RpHandlerEntry *entry);
/*
 * Return whether the current transaction has inserted row into replp2p.table_handlers. Such a
 * change is not in effect yet.
 */
bool rp_handler_entry_is_new(const RpHandlerRow *row);
/*
 * Fill in made->version for a change that was made on this node, if capture has processed it by
 * now. Return whether the version is known.
 */
bool rp_change_version_resolve(RpNode *node, RpChangeVersion *made);
/*
 * Set *relid and *attno to the local table and column that row names. *relid is InvalidOid unless
 * there is a table with that name and owner. *attno is 0 if row names no column, or the
 * column is not found. Takes no lock.
 */
void rp_handler_row_resolve(const RpHandlerRow *row, Oid *relid, AttrNumber *attno);
/* Return whether row sets a counter or by_column, which need REPLICA IDENTITY FULL. */
bool rp_handler_needs_old_rows(const RpHandlerRow *row);
/*
 * Set REPLICA IDENTITY FULL for a table, so that its updates carry the old values. Return false if
 * it was already set. Raises an ERROR if the table has REPLICA IDENTITY NOTHING, or a replica
 * identity index but no primary key. The table keeps its key. Locks the table exclusively. Unless
 * the table has a second key, the caller must have called rp_catalog_open().
 */
bool rp_replica_identity_set_full(Oid relid);
/* Return how many committed transactions of this process have changed replp2p.table_handlers. */
uint64 rp_handlers_writes(void);

#endif /* RP_CONFLICT_HANDLERS_CATALOG_H */
