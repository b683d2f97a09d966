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

typedef enum RpHandlerKind
{
	RP_LAST_WRITER_WINS = 0,
	RP_VECTOR_CLOCK,
	RP_CUSTOM
} RpHandlerKind;

typedef enum RpMergeKind
{
	RP_MERGE_NONE = 0,
	RP_MERGE_COUNTER,
	RP_MERGE_MAX,
	RP_MERGE_MIN
} RpMergeKind;

/* Schema-qualified name of a function, quoted where necessary. */
#define RP_FUNCTION_NAME_SIZE (2 * (2 * NAMEDATALEN + 2))

/*
 * The transaction that made a change. If this node made the change, its version is unknown until
 * capture has processed it, and is then looked up by xid.
 */
typedef struct RpChangeVersion
{
	P2pVersion version; /* seq 0: not captured yet, so no version has seen it */
	TransactionId xid;
	bool settled;
} RpChangeVersion;

/*
 * ERROR unless a row of replp2p.handler_changes that has arrived in the stream of a node may be
 * stored: see "Authorization" in handlers_catalog.c.
 */
void rp_handlers_accept(const RpApplyTransaction *txn, TupleTableSlot *row);
/*
 * Record a change that the transaction has inserted into replp2p.handler_changes, and set REPLICA
 * IDENTITY FULL if the change makes a column a counter. It takes effect with the commit.
 *
 * Idempotent. Does nothing for a change that was made on this node. The transaction must have no
 * relation open, because this may alter a table.
 */
void rp_handlers_register(const RpApplyTransaction *txn, TupleTableSlot *row);
/*
 * Find out which changes are settled by now, and delete superseded ones. Apply calls this at
 * intervals, in a transaction of its own.
 */
bool rp_handlers_settle(RpNode *node);

/* A row of replp2p.handler_changes. */
typedef struct RpHandlerRow
{
	P2pOrigin author;
	int64 serial; /* ascending for each author */
	char schema[NAMEDATALEN];
	char table[NAMEDATALEN];
	char owner[NAMEDATALEN];  /* of the table, where the change was made */
	char column[NAMEDATALEN]; /* empty: change of the handler */
	char setting[NAMEDATALEN];
	char function[RP_FUNCTION_NAME_SIZE]; /* empty unless custom */
} RpHandlerRow;

/* A row of replp2p.table_handlers. */
typedef struct RpHandlerEntry
{
	RpHandlerRow row;
	Oid relid;        /* InvalidOid: no such table here */
	AttrNumber attno; /* 0: change of the handler, or no such column here */
	RpChangeVersion made;
	bool seq_is_news;     /* the version index has given the seq; the table still has NULL */
	P2pVector *settle_at; /* settled once this is stable; NULL: change not yet stable */
} RpHandlerEntry;

/* Translate names as SQL functions take them; false if there is no such handler or merge. */
bool rp_handler_kind_by_name(const char *name, RpHandlerKind *kind);
bool rp_merge_kind_by_name(const char *name, RpMergeKind *kind);
/* Return whether a column of this type can have a merge. */
bool rp_type_is_mergeable(Oid type);

/* The caller has opened the catalog (rp_catalog_open) and closes it. */

/*
 * Return all entries but those of dropped tables, in ascending order of version, those of one
 * transaction by serial. Allocated in CurrentMemoryContext.
 */
RpHandlerEntry *rp_handler_entries_read(RpNode *node, uint64 *n);
/*
 * Insert a change into table_handlers unless it is there already; return true if it was inserted.
 * made is NULL if the current transaction makes the change. relid and attno are the local table and
 * column.
 */
bool rp_handler_entry_add(RpNode *node, const RpHandlerRow *row, Oid relid, AttrNumber attno,
						  const RpChangeVersion *made);
/*
 * Store a new name for the function of an entry. The entry's version must be known, unless the
 * current transaction has created the entry.
 */
void rp_handler_entry_rename(RpNode *node, const RpHandlerEntry *entry, const char *function);
void rp_handler_entry_delete(RpNode *node, const RpHandlerEntry *entry);
/* Return whether the entry is the merge of a column that was dropped: handlers_follow.c. */
bool rp_handler_column_is_dropped(const RpHandlerEntry *entry);
/*
 * Return true if the current transaction has inserted the change, which is then not in effect yet.
 */
bool rp_handler_entry_is_new(const RpHandlerRow *row);
/*
 * Fill in the version of a change that was made on this node, if capture has processed it by now.
 * Return true if the version is known.
 */
bool rp_change_version_resolve(RpNode *node, RpChangeVersion *made);
/*
 * Look up the ordinary table that the row names, and the column unless that name is empty.
 * InvalidOid and 0 if not found. A table of another owner is not the one that the row names. Takes
 * no lock.
 */
void rp_handler_row_resolve(const RpHandlerRow *row, Oid *relid, AttrNumber *attno);
/*
 * Set REPLICA IDENTITY FULL, so that updates of the table carry old values. Return true if it was
 * not set before. ERROR if the table has REPLICA IDENTITY NOTHING, or a replica identity index
 * other than the primary key.
 */
bool rp_old_values_required(Oid relid);
/* Return how many transactions of this process have changed table_handlers. */
uint64 rp_handlers_writes(void);

#endif /* RP_CONFLICT_HANDLERS_CATALOG_H */
