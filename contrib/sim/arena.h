/*
 * arena.h
 *	  The memory of one run.
 */
#ifndef SIM_ARENA_H
#define SIM_ARENA_H

#include <stddef.h>

/* Return zeroed memory. */
void *arena_take(size_t size);
void arena_reset(void);

#endif /* SIM_ARENA_H */
