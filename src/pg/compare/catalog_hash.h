/*
 * catalog_hash.h
 *	  Hashes system catalog rows. Equal objects get equal hashes on nodes of one major version.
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
	/*
	 * names of the columns to skip because they differ between equal schemas; each name is enclosed
	 * in spaces
	 */
	const char *ignored;
	Oid deparse; /* function that returns the definition of a row's object as text, or 0 */
	ObjectType privileges; /* a NULL ACL means the default privileges of this object type */
} RpCatalogRules;

/* The state for hashing the rows of one system catalog. */
typedef struct RpCatalogHasher RpCatalogHasher;

/* Create a hasher for the rows of an open system catalog, in CurrentMemoryContext. */
RpCatalogHasher *rp_catalog_hasher(Relation catalog, const RpCatalogRules *rules);
/*
 * Return the hash of a catalog row. `object` is the object that the row describes, and `relation`
 * is the object's table, or 0. The caller must have pinned the settings that affect text output
 * (rights/owner.h). May wait for a lock on a table, but keeps no lock.
 */
uint64 rp_catalog_hash(RpCatalogHasher *hasher, HeapTuple row, Oid object, Oid relation);
/*
 * Return a hash of `text`. The label names the kind of text, so that equal texts of different kinds
 * get different hashes.
 */
uint64 rp_labelled_hash(const char *label, const char *text);

#endif /* RP_COMPARE_CATALOG_HASH_H */
