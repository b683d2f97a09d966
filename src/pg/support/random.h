/*
 * random.h
 *	  Random bytes for keys, seeds and identifiers.
 */
#ifndef RP_SUPPORT_RANDOM_H
#define RP_SUPPORT_RANDOM_H

#include "postgres.h"

/* Fill memory from the server's source of strong random bytes; ERROR if that fails. */
static inline void
rp_random(void *memory, size_t length)
{
	if (!pg_strong_random(memory, length))
		ereport(ERROR, errcode(ERRCODE_INTERNAL_ERROR), errmsg("could not generate random bytes"),
				errhint("Check the operating system's source of random numbers."));
}

#endif /* RP_SUPPORT_RANDOM_H */
