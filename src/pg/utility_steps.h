/*
 * utility_steps.h
 *	  What the subjects do around a utility statement, and in which order.
 */
#ifndef RP_UTILITY_STEPS_H
#define RP_UTILITY_STEPS_H

#include "postgres.h"

#include "support/utility_call.h"

/* All statements have the common steps. Those of one type go into three places between them. */
#define RP_COMMON_STEPS 11
#define RP_MAX_STEPS_IN_PLACE 4
#define RP_MAX_STEPS (RP_COMMON_STEPS + 3 * RP_MAX_STEPS_IN_PLACE)

/* List the steps of a statement, from the outermost one to `execute`, which runs the statement. */
void rp_steps_list(const Node *statement, RpUtilityStep execute, RpUtilityStep steps[RP_MAX_STEPS]);

#endif /* RP_UTILITY_STEPS_H */
