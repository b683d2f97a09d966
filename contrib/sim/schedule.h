/*
 * schedule.h
 *	  Draws the schedule of a seed, prints it, and finds a smaller one that still fails.
 */
#ifndef SIM_SCHEDULE_H
#define SIM_SCHEDULE_H

#include <stdint.h>

/* Draw a schedule from a seed. */
void schedule_make(uint64_t seed);
/* Print the remaining schedule. */
void schedule_print(void);
/* Remove events and operations as long as the run still fails. Return the number of runs. */
uint32_t schedule_shrink(uint32_t max_runs);

#endif /* SIM_SCHEDULE_H */
