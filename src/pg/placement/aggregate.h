/*
 * aggregate.h
 *	  Lets a holder compute aggregates, so that only their results are sent.
 */
#ifndef RP_PLACEMENT_AGGREGATE_H
#define RP_PLACEMENT_AGGREGATE_H

#include "postgres.h"

#include "nodes/pathnodes.h"

/* Register the custom scan node that gets aggregates from a holder. */
void rp_aggregate_install(void);
/*
 * Let the planner consider paths in which a holder computes the aggregates of a query on the shell
 * rel. The caller must have checked that a holder can evaluate all conditions, and that no row
 * security policy applies.
 */
void rp_aggregate_offer(PlannerInfo *root, RelOptInfo *rel);

#endif /* RP_PLACEMENT_AGGREGATE_H */
