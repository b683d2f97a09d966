/*
 * catalog_hash.h
 *	  Hashes of rows of the system catalogs that are the same on all nodes of one major version.
 */
#ifndef RP_COMPARE_CATALOG_HASH_H
#define RP_COMPARE_CATALOG_HASH_H

#include "postgres.h"

#include "access/htup.h"
#include "nodes/parsenodes.h"
#include "utils/relcache.h"

/* How to hash the rows of one catalog. */
typedef struct RpCatalogRules
{
	const char *ignored;   /* columns that differ between equal schemas, each enclosed in spaces */
	Oid deparse;           /* function that writes the definition of a row's object, or 0 */
	ObjectType privileges; /* object type whose default privileges a NULL ACL stands for */
} RpCatalogRules;

typedef struct RpCatalogHasher RpCatalogHasher;

/* Prepare to hash the rows of an open catalog, in CurrentMemoryContext. */
RpCatalogHasher *rp_catalog_hasher(Relation catalog, const RpCatalogRules *rules);
/*
 * Hash a row, which describes this object. relation: the table to which the object belongs, or 0.
 * The caller has pinned the settings. This can wait for the lock of a table, and keeps no lock.
 */
uint64 rp_catalog_hash(RpCatalogHasher *hasher, HeapTuple row, Oid object, Oid relation);
/* Hash a text together with a label that says what the text is. */
uint64 rp_labelled_hash(const char *label, const char *text);

#endif /* RP_COMPARE_CATALOG_HASH_H */
