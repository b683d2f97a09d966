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

#include "rows/codec.h"
#include "rows/key_scan.h"
#include "rows/placement_label.h"

/* What a session needs to know of a shell. Valid until the transaction ends. */
typedef struct RpShell
{
	Oid relid;
	char *schema;
	char *name;
	TupleDesc desc;
	RpCodec *codecs; /* by column, from 0; not set for columns that are not stored */
	List *stored;    /* the numbers of the stored columns */
	bool has_text;   /* a codec has the form RP_CODEC_TEXT */
	RpTableKey key;
	FmgrInfo key_hash[INDEX_MAX_KEYS]; /* fn_oid is invalid if there is none */
	StringInfoData key_types;          /* encoded types, sent before the keys in a request */
	List *key_indexes;                 /* OIDs; there are two during REINDEX CONCURRENTLY */
	RpPlacement placement;             /* has no nodes if the table is on all other nodes */
	double tuples;                     /* estimated number of rows on a holder; 0: not known */
	MemoryContext memory;
} RpShell;

/* Return whether any table of this database is a shell, or has a list of replicas. Cheap. */
bool rp_placements_exist(void);
/*
 * Like rp_placements_exist(), but return whether statements must handle shells. False in a database
 * that has left its group, and in our workers unless rp_worker_fetches is set.
 */
bool rp_shells_exist(void);
/* Return whether a table is a shell, or can become one. */
bool rp_may_be_shell(Oid relid);
/*
 * Return whether a table is a shell. The result stays valid while the caller holds a write lock on
 * the table.
 */
bool rp_is_shell(Oid relid);
/* Return the OIDs of all shells. */
List *rp_shells_list(void);
/* Return whether a shell has been filled, and is about to become a replica. */
bool rp_shell_is_filled(Oid relid);
/*
 * Return whether the rows of a table have arrived here after a snapshot was taken, which therefore
 * does not show them. Cheap.
 */
bool rp_replica_is_newer(Oid relid, Snapshot snapshot);
/* Return whether the active snapshot must get the rows of a table from another node. */
bool rp_table_is_fetched(Oid relid);
/* Return the description of a shell, which the caller has locked. */
RpShell *rp_shell(Relation rel);
/* Return a number that increases whenever a table that was described may have changed. */
uint64 rp_shells_version(void);

/* Copy the key of a row to values, which has room for INDEX_MAX_KEYS. No value is NULL. */
void rp_shell_key(const RpShell *shell, HeapTuple row, Datum *values);
/* Return a hash of a table and a key. Equal keys have the same hash. */
uint32 rp_shell_key_hash(RpShell *shell, const Datum *values);
/* Return whether two rows have the same bytes in these columns (NULL: all). A row may be NULL. */
bool rp_rows_are_same(TupleDesc desc, HeapTuple a, HeapTuple b, const AttrNumber *columns, int n);

#endif /* RP_PLACEMENT_SHELL_H */
