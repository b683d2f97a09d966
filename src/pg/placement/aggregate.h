/*
 * aggregate.h
 *	  Lets a holder compute aggregates, so that only their results are sent.
 */
#ifndef RP_PLACEMENT_AGGREGATE_H
#define RP_PLACEMENT_AGGREGATE_H

#include "postgres.h"

#include "nodes/pathnodes.h"

/* Register the plan node. */
void rp_aggregate_install(void);
/*
 * Let the planner push down the aggregates of a query on this shell. The caller has checked that a
 * holder can evaluate all conditions, and that no row security policy applies.
 */
void rp_aggregate_offer(PlannerInfo *root, RelOptInfo *rel);

#endif /* RP_PLACEMENT_AGGREGATE_H */
