/*
 * large.h
 *	  A parallel worker applies a large transaction outside the commit order.
 */
#ifndef PARALLEL_LARGE_H
#define PARALLEL_LARGE_H

#include "state.h"

void large_dispatch(int origin, int worker);
bool large_is_open(void);
bool large_is_due(void);
void large_attend(void);
void large_certify_early(void);

#endif /* PARALLEL_LARGE_H */
