/*
 * lines.h
 *	  Random histories on lines with a delay, on which several vote requests are open.
 */
#ifndef TERMS_LINES_H
#define TERMS_LINES_H

#include "group.h"

/* Run one history in a new group. Sets group->wrong if a rule is broken. */
void lines_run(Group *group, uint64_t seed);

#endif /* TERMS_LINES_H */
