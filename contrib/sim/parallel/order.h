/*
 * order.h
 *	  The apply worker deals with the first commit group of the queue: it certifies it, or applies
 *	  it. With an empty queue, it attends to the large transaction (large.c).
 */
#ifndef PARALLEL_ORDER_H
#define PARALLEL_ORDER_H

#include "state.h"

void order_step(Session *s);

#endif /* PARALLEL_ORDER_H */
