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
static inline HTAB *
rp_hash_make(const char *name, MemoryContext context, long nelem, Size keysize, Size entrysize)
{
	HASHCTL ctl = {0};

	ctl.keysize = keysize;
	ctl.entrysize = entrysize;
	ctl.hcxt = context;
	return hash_create(name, nelem, &ctl, HASH_ELEM | HASH_BLOBS | HASH_CONTEXT);
}

#endif /* RP_HASHTABLE_H */
