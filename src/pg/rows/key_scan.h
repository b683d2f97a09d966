/*
 * key_scan.h
 *	  Looks up the rows of a key in the unique index of a table.
 */
#ifndef RP_ROWS_KEY_SCAN_H
#define RP_ROWS_KEY_SCAN_H

#include "postgres.h"

#include "access/genam.h"
#include "access/skey.h"
#include "utils/relcache.h"

/* The key of a table: its unique index, its n columns, and the scan keys to search the index. */
typedef struct RpTableKey
{
	Oid index;
	int n;
	AttrNumber columns[INDEX_MAX_KEYS];
	/* equality scan keys; rp_key_scan_restart() sets their arguments */
	ScanKeyData equal[INDEX_MAX_KEYS];
} RpTableKey;

/*
 * Fill *key with the key of rel, with its allocations in CurrentMemoryContext. Raises an ERROR if
 * the table has no key.
 */
void rp_table_key(Relation rel, RpTableKey *key);
/*
 * Restart scan, a scan of key->index, to search for the row whose key columns have the given
 * values. None of the values may be NULL.
 */
void rp_key_scan_restart(IndexScanDesc scan, RpTableKey *key, const Datum *values);

/* Return the equality operator of a column (from 0) of a B-tree index. ERROR if it has none. */
Oid rp_index_equality(Relation index, int column);
/*
 * Set the hash functions for the operands of an equality operator. Return false if equal values can
 * have different hashes, or none.
 */
bool rp_equality_hashes(Oid equal, RegProcedure *left, RegProcedure *right);
/* Make *key search for `value` in a column (from 0) of a B-tree index. */
void rp_scan_key_equal(ScanKey key, Relation index, int column, Datum value);

#endif /* RP_ROWS_KEY_SCAN_H */
