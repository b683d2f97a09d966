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

typedef struct RpTableKey
{
	Oid index;
	int n;
	AttrNumber columns[INDEX_MAX_KEYS];
	ScanKeyData equal[INDEX_MAX_KEYS]; /* without their arguments */
} RpTableKey;

/* Describe the key of a table, in CurrentMemoryContext. ERROR if it has none. */
void rp_table_key(Relation rel, RpTableKey *key);
/* Restart a scan of the key's index to search for these values. None of them may be NULL. */
void rp_key_scan_restart(IndexScanDesc scan, RpTableKey *key, const Datum *values);

#endif /* RP_ROWS_KEY_SCAN_H */
