/*
 * hash_table.h
 *	  The server's hash tables, with keys that are compared byte by byte. Workers use them for
 *	  everything that they look up by an oid, an xid or the hash of a key. Padding in a key must be
 *	  zero.
 */
#ifndef RP_HASHTABLE_H
#define RP_HASHTABLE_H

#include "postgres.h"

#include "utils/hsearch.h"

/*
 * Create a hash table in a child of `context`. nelem is the expected number of entries. Keys are
 * compared byte by byte, so their padding must be zero.
 */
HTAB *rp_hash_make(const char *name, MemoryContext context, long nelem, Size keysize,
				   Size entrysize);

/* Return a random number that is the same for the life of this process. */
uint64 rp_hash_seed(void);
/* Return a hash of a key with that seed, for another kind of hash table. */
uint32 rp_hash_bucket(const void *key, Size size);

#endif /* RP_HASHTABLE_H */
