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

/*
 * Make attribute attno (0-based) of desc the k-th column of the key of map. equal and collation
 * compare the column's values. This also looks up the hash and output functions of its type.
 */
void rp_key_column_set(RpRelationMap *map, int k, TupleDesc desc, int attno, Oid equal,
					   Oid collation);

/*
 * Note that a table had another key before a schema change, on the named columns (a list of char
 * *). Rows that were written under this former key can still arrive.
 */
void rp_former_key_add(Oid relation, const List *columns);
/* Forget all keys that rp_former_key_add() has noted. Call this before noting them again. */
void rp_former_keys_forget(void);
/*
 * Return a counter that increases whenever rp_former_key_add() or rp_former_keys_forget() changes
 * the list of former keys. Anything derived from the list is then stale.
 */
uint64 rp_former_keys_version(void);
/*
 * Return the key that a table had before a schema change (rp_former_key_add), as a map in which
 * only relid and the key's fields are set. Return NULL if the table has had no former key or
 * several, or if a column of the former key was dropped. The result is valid until
 * rp_former_keys_forget().
 */
RpRelationMap *rp_former_key(Oid relation);
/*
 * Return whether the key columns of the map `key` are exactly the attributes in attnos (0-based).
 */
bool rp_key_is_on(const RpRelationMap *key, const Bitmapset *attnos);
/*
 * Return whether the rows a and b are equal in the key columns of the map `key`. Neither row may
 * have a NULL in those columns.
 */
bool rp_key_equals(RpRelationMap *key, TupleTableSlot *a, TupleTableSlot *b);
/* Return whether row has a non-null value in each key column of map. */
bool rp_key_is_complete(const RpRelationMap *map, const TupleTableSlot *row);

#endif /* RP_ROWS_KEYS_H */
