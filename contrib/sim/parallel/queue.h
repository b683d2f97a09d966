/*
 * queue.h
 *	  The apply worker reads commit groups into its queue, and hands them to parallel workers.
 */
#ifndef PARALLEL_QUEUE_H
#define PARALLEL_QUEUE_H

#include "state.h"

void queue_extend(void);
void queue_dispatch(int worker);
void queue_pop(void);

#endif /* PARALLEL_QUEUE_H */
