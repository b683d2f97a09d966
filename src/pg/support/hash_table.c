/*
 * hash_table.c
 *	  The server's hash tables, with keys that are compared byte by byte.
 *
 * Clients choose the keys of rows. With a known hash function, they could put all of them into one
 * bucket, and apply would need quadratic time. So each process has a secret seed.
 */
#include "postgres.h"

#include "common/hashfn.h"

#include "support/hash_table.h"
#include "support/random.h"

uint64
rp_hash_seed(void)
{
	static uint64 seed = 0;

	if (unlikely(seed == 0))
		rp_random(&seed, sizeof(seed));
	return seed;
}

uint32
rp_hash_bucket(const void *key, Size size)
{
	return (uint32) hash_bytes_extended(key, (int) size, rp_hash_seed());
}

HTAB *
rp_hash_make(const char *name, MemoryContext context, long nelem, Size keysize, Size entrysize)
{
	HASHCTL ctl = {.keysize = keysize,
				   .entrysize = entrysize,
				   .hash = rp_hash_bucket,
				   .hcxt = context};
	/* the server assigns OIDs and XIDs, and has a faster function for them */
	int function = keysize == sizeof(uint32) ? HASH_BLOBS : HASH_FUNCTION;

	return hash_create(name, nelem, &ctl, HASH_ELEM | HASH_CONTEXT | function);
}
