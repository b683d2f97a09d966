/*
 * replica_identity.h
 *	  The key of a table, and which types have the same binary form on every server. Can be called
 *	  during logical decoding.
 */
#ifndef RP_ROWS_REPLICA_IDENTITY_H
#define RP_ROWS_REPLICA_IDENTITY_H

#include "postgres.h"

#include "nodes/bitmapset.h"
#include "utils/relcache.h"

/* Return the attribute numbers (from 1) of a table's key; empty: the table has no usable key. */
Bitmapset *rp_relation_key(Relation relation);
/* Return the index of this key; InvalidOid if there is none. The key can still be unusable. */
Oid rp_relation_key_index(Relation relation);
/* Return whether the index of a key is one WITHOUT OVERLAPS, which PostgreSQL 18 has. */
bool rp_index_is_temporal(Oid index);
/*
 * Return whether the binary form of a type means the same on every server. For a domain, pass its
 * base type.
 */
bool rp_type_is_portable(Oid type);

#endif /* RP_ROWS_REPLICA_IDENTITY_H */
