/*
 * seen.c
 *	  The states that a model has reached, so that each is explored once.
 */
#include "seen.h"

#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SEEN_SIZE ((size_t) 1 << 25) /* a power of two */

static uint64_t *seen; /* hashes of the states; open addressing */
static size_t nstates;

void
seen_clear(void)
{
	if (seen == NULL && (seen = malloc(SEEN_SIZE * sizeof *seen)) == NULL)
		exit(2);
	memset(seen, 0, SEEN_SIZE * sizeof *seen);
	nstates = 0;
}

bool
seen_is_new(const void *state, size_t size)
{
	const uint8_t *bytes = state;
	uint64_t hash = UINT64_C(0xcbf29ce484222325);
	size_t i;

	for (i = 0; i + 8 <= size; i += 8)
	{
		uint64_t word;

		memcpy(&word, bytes + i, 8);
		hash = (hash ^ word) * UINT64_C(0x9e3779b97f4a7c15);
		hash ^= hash >> 29;
	}
	hash += hash == 0;
	for (i = hash & (SEEN_SIZE - 1); seen[i] != 0; i = (i + 1) & (SEEN_SIZE - 1))
		if (seen[i] == hash)
			return false;
	seen[i] = hash;
	if (++nstates > SEEN_SIZE / 2)
	{
		fprintf(stderr, "too many states\n");
		exit(2);
	}
	return true;
}

size_t
seen_count(void)
{
	return nstates;
}
