/*
 * random.h
 *	  Random numbers.
 */
#ifndef SIM_RANDOM_H
#define SIM_RANDOM_H

#include <stdbool.h>
#include <stdint.h>

typedef struct Random
{
	uint64_t state;
} Random;

/* splitmix64 (Steele, Lea, Flood 2014). */
uint64_t random_next(Random *r);
/* Return a number from 0 to n - 1. */
uint32_t random_below(Random *r, uint32_t n);
bool random_chance(Random *r, uint32_t percent);

#endif /* SIM_RANDOM_H */
