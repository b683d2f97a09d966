/*
 * row_hash.h
 *	  Hashes of rows that are the same on every node, to compare tables.
 *
 * They depend on the names and the values of the columns, not on the order of the columns, or on
 * where the row is stored. Only rp_row_hash_stored() covers generated columns, because changes and
 * encoded rows lack them.
 */
#ifndef RP_ROWS_ROW_HASH_H
#define RP_ROWS_ROW_HASH_H

#include "postgres.h"

#include "executor/tuptable.h"
#include "utils/relcache.h"

#include "p2p_compare.h"

#include "rows/relation.h"

/* The state for hashing the rows of one table, with the same result on every node. */
typedef struct RpRowHasher RpRowHasher;

/*
 * Prepare to hash the rows of rel, in CurrentMemoryContext. If the table has no key, all columns
 * count as its key. The hashes depend on seed, which has P2P_COMPARE_SEED_SIZE bytes.
 */
RpRowHasher *rp_row_hasher(Relation rel, const uint8 *seed);
/* Hash the key columns of row, and store the hash in key. */
void rp_row_hash_key(RpRowHasher *hasher, TupleTableSlot *row, uint8 key[P2P_COMPARE_KEY_SIZE]);
/* Return a hash of the columns that are sent, and store the hash of the key columns in key. */
uint64 rp_row_hash(RpRowHasher *hasher, TupleTableSlot *row, uint8 key[P2P_COMPARE_KEY_SIZE]);
/* Like rp_row_hash(), for a row in its table. The hash covers stored generated columns, too. */
uint64 rp_row_hash_stored(RpRowHasher *hasher, TupleTableSlot *row,
						  uint8 key[P2P_COMPARE_KEY_SIZE]);
/* Like rp_row_hash(), for an encoded row (row_body.h). */
uint64 rp_row_hash_body(RpRowHasher *hasher, bytea *body, uint8 key[P2P_COMPARE_KEY_SIZE]);
/*
 * Return a hash that identifies row by its values, for a table without a key. It covers the columns
 * for which rp_map_has_column() is true. The hash is valid in this process only. Its seed is
 * secret, so nobody can construct two rows with the same hash.
 */
RpKeyHash rp_row_values_hash(RpRelationMap *map, TupleTableSlot *row);

#endif /* RP_ROWS_ROW_HASH_H */
