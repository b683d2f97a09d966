/*
 * shell.h
 *	  Shells: the tables of which this node has no replica.
 *
 * A shell has the definition of its table. It has rows only while transactions change them
 * (overlay.h), or while a replica is being filled.
 */
#ifndef RP_PLACEMENT_SHELL_H
#define RP_PLACEMENT_SHELL_H

#include "postgres.h"

#include "utils/relcache.h"
#include "utils/snapshot.h"

#include "rows/key_scan.h"
#include "tables/placement_label.h"
#include "values/codec.h"

/* A session's cached description of a shell. It is valid until the transaction ends. */
typedef struct RpShell
{
	Oid relid;
	char *schema;
	char *name;
	TupleDesc desc;
	/* how to encode each column, indexed by attnum - 1; set only for stored columns */
	RpCodec *codecs;
	List *stored;  /* the numbers of the stored columns */
	bool has_text; /* some column is transferred as text (RP_CODEC_TEXT) */
	RpTableKey key;
	/* hash function of each key column; fn_oid is invalid if the column has none */
	FmgrInfo key_hash[INDEX_MAX_KEYS];
	/* encoded types of the key columns, sent before the keys in a request */
	StringInfoData key_types;
	List *key_indexes; /* OIDs of the key's indexes; there are two during REINDEX CONCURRENTLY */
	RpPlacement placement; /* the list of replicas; empty if the table is on all other nodes */
	double tuples;         /* estimated number of rows on a holder; 0: not known */
	MemoryContext memory;
} RpShell;

/* Return whether any table of this database is a shell, or has a list of replicas. Cheap. */
bool rp_placements_exist(void);
/*
 * Return whether statements in this process must check for shells. That requires
 * rp_placements_exist(). The result is false in a database that has left its group, and in our
 * workers unless rp_worker_fetches is set.
 */
bool rp_shells_exist(void);
/* Return whether a table is a shell, or could become one because it has a list of replicas. */
bool rp_may_be_shell(Oid relid);
/*
 * Return whether a table is a shell. The result stays valid while the caller holds a write lock on
 * the table.
 */
bool rp_is_shell(Oid relid);
/* Return the OIDs of all shells. */
List *rp_shells_list(void);
/*
 * Return whether a table is a shell whose rows have already been copied to this node. The table
 * becomes a replica as soon as apply has caught up with the copy (fill.c).
 */
bool rp_shell_is_filled(Oid relid);
/*
 * Return whether the local replica of a table was filled after `snapshot` was taken, so that the
 * snapshot cannot see its rows. Cheap.
 */
bool rp_replica_is_newer(Oid relid, Snapshot snapshot);
/*
 * Return whether a query must fetch the rows of a table from a holder. That is true for a shell,
 * and for a table that was still a shell when the transaction took its single snapshot.
 */
bool rp_table_is_fetched(Oid relid);
/*
 * Return the cached description of the shell rel, building it if necessary. The caller must have
 * locked the table.
 */
RpShell *rp_shell(Relation rel);
/*
 * Return a counter that increases whenever a cached description from rp_shell() may have become
 * stale.
 */
uint64 rp_shells_version(void);

/*
 * Extract the key columns of `row` into `values`, which must have room for INDEX_MAX_KEYS elements.
 * ERROR if a key column is NULL.
 */
void rp_shell_key(const RpShell *shell, HeapTuple row, Datum *values);
/* Return a hash of the shell's OID and the key in `values`. Equal keys have the same hash. */
uint32 rp_shell_key_hash(RpShell *shell, const Datum *values);
/*
 * Return whether rows a and b are bytewise equal in the n given columns, or in all columns if
 * `columns` is NULL. a and b may be NULL, and two NULL rows are equal.
 */
bool rp_rows_are_same(TupleDesc desc, HeapTuple a, HeapTuple b, const AttrNumber *columns, int n);

/* Return the types of a shell's columns and the columns of its key, to be compared by equal(). */
List *rp_shell_layout(const RpShell *shell);

#endif /* RP_PLACEMENT_SHELL_H */
