/*
 * seen.h
 *	  The states that a model has reached, so that each is explored once.
 */
#ifndef SEEN_H
#define SEEN_H

#include <stdbool.h>
#include <stddef.h>

/* Forget all states. Ends the program if there is no memory. */
void seen_clear(void);
/*
 * Return whether this state is new, and remember it. Its size is a multiple of 8. Two states with
 * the same hash of 64 bits count as one. Ends the program if there are too many.
 */
bool seen_is_new(const void *state, size_t size);
/* Return the number of states. */
size_t seen_count(void);

#endif /* SEEN_H */
