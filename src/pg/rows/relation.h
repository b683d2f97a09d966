/*
 * relation.h
 *	  A local table that is open in one transaction, with executor state that later ones reuse.
 */
#ifndef RP_ROWS_RELATION_H
#define RP_ROWS_RELATION_H

#include "postgres.h"

#include "access/genam.h"
#include "executor/execdesc.h"
#include "executor/tuptable.h"
#include "fmgr.h"
#include "nodes/execnodes.h"
#include "storage/lockdefs.h"
#include "utils/relcache.h"
#include "utils/resowner.h"
#include "utils/snapshot.h"
#include "utils/typcache.h"

#include "node/slot_version.h"
#include "rows/relation_map.h"

/* A 128-bit hash of a table and the values of a key (key_hash.c). */
typedef struct RpKeyHash
{
	uint64 h1;
	uint64 h2;
} RpKeyHash;

/*
 * A local table that is open for writing in the current transaction, with its executor state and
 * tuple slots.
 */
typedef struct RpOpenRelation
{
	RpRelationMap *map;
	/* Contains this struct and all that it points to, except what the server's caches own. */
	MemoryContext memory;
	/*
	 * True if the executor state can be reused by later transactions, so that only rel, the indexes
	 * and scan must be opened again. Triggers, defaults, generated columns and special indexes
	 * prevent that.
	 */
	bool plain;
	bool only_stores;            /* the same, but with indexes of any method */
	struct RpOpenRelation *next; /* link in the list of tables that rp_relation_take() has opened */
	Relation rel;
	EState *estate;
	ResultRelInfo *result;
	TupleTableSlot *local; /* the existing row that a lookup has found */
	TupleTableSlot *found; /* scratch slot for lookups */
	/* virtual slot with the change's new row, in the local column order */
	TupleTableSlot *incoming;
	/* virtual slot with the change's old key, and any other old values that were sent */
	TupleTableSlot *old;
	const P2pValue *old_values; /* the change's old row as it was sent; NULL if there is none */
	/* the change's new row as it was sent, while incoming lacks the values of its references */
	const P2pValue *references;
	TupleTableSlot *store; /* virtual slot with the row to write */
	/* virtual slot for a row that is not in the table, such as a displaced row */
	TupleTableSlot *image;
	TupleTableSlot *base; /* virtual scratch slot for conflict/tracked.c */
	/* position of the key's index among the indexes of result; -1 if there is none */
	int key_index;
	bool key_alone;       /* the key's index is the table's only unique index */
	RpSlotVersion winner; /* of `incoming`, if that was merged before; else zeros */
	/* while `store` is written just as this transaction has sent it; otherwise NULL */
	const struct RpApplyTransaction *sent_by;
	bool has_mixed_row; /* the current change has made a row that no client has written */
	bool never_wait;    /* raise an ERROR instead of waiting for a client */
	/* the table has triggers that fire for the rows that apply writes (triggers.h) */
	bool has_triggers;
	bool is_repacked; /* pg_repack is copying the table, and must see each write */
	Oid *index_oids;  /* OIDs of the indexes of result */
	/* Scan on the key's index; NULL until the first lookup in the transaction. */
	IndexScanDesc scan;
	MemoryContext scan_memory; /* everything that the index allocates for the scan */
	SnapshotData dirty;        /* dirty snapshot for the scan on the key's index */
	/* Slots for rows that are stored together (apply/write/run.c); created when first needed. */
	TupleTableSlot **run;
	/*
	 * OIDs of the indexes of all unique and exclusion constraints that are checked immediately,
	 * including the key's index.
	 */
	List *arbiters;
	bool *given; /* for each local attribute, whether the change has a value for it in incoming */
	/* for each local attribute, whether it is an unchanged TOAST value that was not sent */
	bool *unavailable;
	ExprState **defaults;    /* executor state for map->defaults; created when first needed */
	ResourceOwner resources; /* under which the table was opened */
} RpOpenRelation;

/*
 * Open the local table of map for writing, in CurrentMemoryContext. The caller must still hold the
 * table lock under which map was looked up. Raises an ERROR with a hint if the table does not
 * exist.
 */
RpOpenRelation *rp_relation_open(RpRelationMap *map);
/*
 * Close a table that rp_relation_open() has opened, and free its executor state. Locks stay until
 * the transaction ends.
 */
void rp_relation_close(RpOpenRelation *open);
/*
 * Open the local table of map for writing in one of apply's transactions. Unlike
 * rp_relation_open(), this reuses the executor state of earlier transactions as long as the table's
 * definition is unchanged. May be called in the top transaction or a subtransaction. The table
 * stays open until rp_relation_give_back() or the end of the top transaction.
 */
RpOpenRelation *rp_relation_take(RpRelationMap *map);
/*
 * Raise an ERROR which says that a client has locked the table of map or a row in it. Call this
 * instead of waiting where apply may not wait. The transaction is then retried.
 */
void rp_relation_fail_busy(RpRelationMap *map);
/*
 * Close a table that rp_relation_take() has opened. If possible, keep its executor state in the map
 * for the next transaction.
 */
void rp_relation_give_back(RpOpenRelation *open);
/*
 * Return whether the executor state that map keeps for reuse (map->kept) includes the index relid.
 */
bool rp_relation_keeps_index(const RpRelationMap *map, Oid relid);
/* Free the executor state that map keeps for reuse (map->kept), if there is any. */
void rp_relation_forget_kept(RpRelationMap *map);
/*
 * Free the state of all tables that were open by rp_relation_take() when the transaction aborted.
 * Call after the abort, which has already closed the relations.
 */
void rp_relations_abort(void);
/*
 * Return the scan on the index of the table's key, for row.c. Begin the scan if there is none yet.
 */
IndexScanDesc rp_relation_key_scan(RpOpenRelation *open);
/* End the scan that rp_relation_key_scan() has begun, if there is one. */
void rp_relation_key_scan_end(RpOpenRelation *open);

#endif /* RP_ROWS_RELATION_H */
