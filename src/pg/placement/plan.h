/*
 * plan.h
 *	  Lets the planner read shells by scans that fetch their rows.
 */
#ifndef RP_PLACEMENT_PLAN_H
#define RP_PLACEMENT_PLAN_H

#include "postgres.h"

/* Install the planner's hooks. */
void		rp_plan_install(void);

#endif							/* RP_PLACEMENT_PLAN_H */
