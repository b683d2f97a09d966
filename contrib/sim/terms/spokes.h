/*
 * spokes.h
 *	  A history without faults, in which spokes must follow each change of the leader.
 */
#ifndef TERMS_SPOKES_H
#define TERMS_SPOKES_H

#include "group.h"

/* Run the history of a seed in a new group. Sets g->wrong if it fails. */
void spokes_run(Group *g, uint64_t seed);

#endif /* TERMS_SPOKES_H */
