/*
 * aggregate.h
 *	  Lets a holder compute aggregates, so that only their results travel.
 */
#ifndef RP_PLACEMENT_AGGREGATE_H
#define RP_PLACEMENT_AGGREGATE_H

#include "postgres.h"

#include "nodes/pathnodes.h"

/* Register the plan node. */
void rp_aggregate_install(void);
/*
 * Note a shell in a query with aggregates. A holder can compute all its conditions, and no policy
 * applies.
 */
void rp_aggregate_offer(PlannerInfo *root, RelOptInfo *rel);

#endif /* RP_PLACEMENT_AGGREGATE_H */
