/*
 * replica_identity.h
 *	  The key of a table, and which types have the same binary form on every server. Can be called
 *	  during logical decoding.
 */
#ifndef RP_TABLES_REPLICA_IDENTITY_H
#define RP_TABLES_REPLICA_IDENTITY_H

#include "postgres.h"

#include "nodes/bitmapset.h"
#include "utils/relcache.h"

/*
 * Return the attribute numbers (from 1) of a table's key. The set is empty if the table has no
 * usable key.
 */
Bitmapset *rp_relation_key(Relation relation);
/*
 * Return the index of a table's key, or InvalidOid if there is none. That is the replica identity
 * index. Under REPLICA IDENTITY FULL, it is the second key, or else the primary key.
 * rp_relation_key() may still find the key unusable, for example because it has a generated column.
 */
Oid rp_relation_key_index(Relation relation);
/* Return whether a table has a primary key, but another index is its key. */
bool rp_relation_has_second_key(Relation relation);
/*
 * Return whether index, the index of a key, was defined WITHOUT OVERLAPS (PostgreSQL 18 and later).
 */
bool rp_index_is_temporal(Oid index);
/* Return whether a table has a unique index or an exclusion constraint. */
bool rp_has_constraint_index(Relation relation);
/*
 * Return whether the binary form of a type means the same on every server. For a domain, pass its
 * base type.
 */
bool rp_type_is_portable(Oid type);

#endif /* RP_TABLES_REPLICA_IDENTITY_H */
