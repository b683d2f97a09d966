/*
 * turn.h
 *	  The apply worker deals with the first commit group of the queue: it certifies it, or applies
 *	  it.
 */
#ifndef PARALLEL_TURN_H
#define PARALLEL_TURN_H

#include "state.h"

void turn_step(Session *s);

#endif /* PARALLEL_TURN_H */
