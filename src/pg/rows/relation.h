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
#include "utils/snapshot.h"
#include "utils/typcache.h"

#include "rows/relation_map.h"

/* A hash of a key: two independent 64-bit hashes of the table and its key values. */
typedef struct RpKeyHash
{
	uint64 h1;
	uint64 h2;
} RpKeyHash;

/* A table that is open in the current transaction. */
typedef struct RpOpenRelation
{
	RpRelationMap *map;
	/* Contains this struct and all that follows, except what the server's caches own. */
	MemoryContext memory;
	/*
	 * True if only rel, the indexes and scan belong to one transaction, so that the rest can be
	 * kept.
	 */
	bool plain;
	struct RpOpenRelation *next; /* next one taken by rp_relation_take */
	Relation rel;
	EState *estate;
	ResultRelInfo *result;
	TupleTableSlot *local;      /* the local row */
	TupleTableSlot *found;      /* scratch space of the lookup */
	TupleTableSlot *incoming;   /* virtual: new values, local columns */
	TupleTableSlot *old;        /* virtual: old key values, and others sent with them */
	const P2pValue *old_values; /* as they were sent; NULL: none */
	TupleTableSlot *store;      /* virtual: the row to write */
	TupleTableSlot *image;      /* virtual: a row from elsewhere, such as a displaced one */
	TupleTableSlot *base;       /* virtual: scratch space of conflict/tracked.c */
	int key_index;              /* the key's index among those of result; -1: none */
	bool key_alone;             /* the key's index is the only unique one */
	bool never_wait;            /* raise an ERROR instead of waiting for a client */
	bool has_triggers;          /* some triggers fire for the rows that we write (triggers.h) */
	Oid *index_oids;            /* of result's indexes */
	/* Scan on the key's index; exists from the first lookup in the transaction on. */
	IndexScanDesc scan;
	MemoryContext scan_memory; /* everything that the index allocates for the scan */
	SnapshotData dirty;        /* snapshot of that scan */
	/* Slots for rows that are stored together (apply/run.c); created when first needed. */
	TupleTableSlot **run;
	/* OIDs of the indexes of constraints that are checked immediately: the key's, and others. */
	List *arbiters;
	bool *given;          /* per local attribute: incoming carries a value */
	bool *unavailable;    /* per local attribute: unchanged TOAST, not sent */
	ExprState **defaults; /* created when first needed */
} RpOpenRelation;

/*
 * Open a table for writing, in CurrentMemoryContext. Its map must be valid under a lock that the
 * caller still holds. Raises an ERROR with a hint if the table does not exist.
 */
RpOpenRelation *rp_relation_open(RpRelationMap *map);
/* Close the table and free its executor state. Locks stay until the transaction ends. */
void rp_relation_close(RpOpenRelation *open);
/*
 * Open a table for one of apply's transactions, with executor state that is kept for the next one
 * as long as the table's definition does not change. May be called in the top transaction or a
 * subtransaction; the table stays open until rp_relation_give() or the end of the top transaction.
 */
RpOpenRelation *rp_relation_take(RpRelationMap *map);
/* Raise an ERROR that leads to a retry: the caller may not wait for a client. */
void rp_relation_busy(RpRelationMap *map);
void rp_relation_give(RpOpenRelation *open);
/* Return whether an index is in the executor state that a map keeps; free that state. */
bool rp_relation_keeps_index(const RpRelationMap *map, Oid relid);
void rp_relation_forget_kept(RpRelationMap *map);
/* After an abort, free the state of the tables that were taken. The server has closed them. */
void rp_relations_abort(void);
/* The scan on the key's index, for row.c: return it (the first call begins it), and end it. */
IndexScanDesc rp_relation_key_scan(RpOpenRelation *open);
void rp_relation_key_scan_end(RpOpenRelation *open);

#endif /* RP_ROWS_RELATION_H */
