/*
 * succession.h
 *	  Random histories that check which node leads.
 */
#ifndef TERMS_SUCCESSION_H
#define TERMS_SUCCESSION_H

#include "group.h"

/* Run one history in a new group. Sets group->wrong if a rule is broken. */
void succession_run(Group *group, uint64_t seed);

#endif /* TERMS_SUCCESSION_H */
