/*
 * random.c
 *	  Random numbers. There are several streams, so that removing an event changes little else.
 */
#include "random.h"

uint64_t
random_next(Random *r)
{
	uint64_t z = (r->state += UINT64_C(0x9E3779B97F4A7C15));

	z = (z ^ (z >> 30)) * UINT64_C(0xBF58476D1CE4E5B9);
	z = (z ^ (z >> 27)) * UINT64_C(0x94D049BB133111EB);
	return z ^ (z >> 31);
}

uint32_t
random_below(Random *r, uint32_t n)
{
	return (uint32_t) (((random_next(r) >> 32) * n) >> 32);
}

bool
random_chance(Random *r, uint32_t percent)
{
	return random_below(r, 100) < percent;
}
