/*
 * run.h
 *	  Runs the current schedule once.
 */
#ifndef SIM_RUN_H
#define SIM_RUN_H

#include <stdbool.h>

/* Run the schedule. Return true if there is no violation. */
bool run_once(void);

#endif /* SIM_RUN_H */
