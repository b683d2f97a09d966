/*
 * keys.h
 *	  The functions of a key's columns, and keys that a schema change has replaced.
 */
#ifndef RP_ROWS_KEYS_H
#define RP_ROWS_KEYS_H

#include "postgres.h"

#include "executor/tuptable.h"
#include "nodes/bitmapset.h"
#include "nodes/pg_list.h"
#include "utils/rel.h"

#include "rows/relation_map.h"

/* Set column k of the map's key: attribute attno (0-based), compared by the function equal. */
void rp_key_column_set(RpRelationMap *map, int k, TupleDesc desc, int attno, Oid equal,
					   Oid collation);

/*
 * Note that a table had another key, on the named columns (a list of char *). Rows that were
 * written under that key can still arrive.
 */
void rp_former_key_add(Oid relation, const List *columns);
/* Forget all former keys, before they are noted again. */
void rp_former_keys_forget(void);
/*
 * Return a number that increases when the list of former keys changes. Anything derived from the
 * list is then stale.
 */
uint64 rp_former_keys_version(void);
/*
 * Return the former key of a table, or NULL if the table has had no former key, has had several, or
 * has lost a column of it. Only relid and the fields of the key are set. It is valid until the keys
 * are noted again.
 */
RpRelationMap *rp_former_key(Oid relation);
/* Return whether the key consists of these attributes (0-based). */
bool rp_key_is_on(const RpRelationMap *key, const Bitmapset *attnos);
/* Return whether two rows have the same key. Both have a value in each of its columns. */
bool rp_key_equals(RpRelationMap *key, TupleTableSlot *a, TupleTableSlot *b);
/* Return whether a row has a value in each column of the key. */
bool rp_key_is_complete(const RpRelationMap *map, const TupleTableSlot *row);

#endif /* RP_ROWS_KEYS_H */
