/*
 * plan.h
 *	  Plans scans of shells, which fetch their rows from a holder.
 */
#ifndef RP_PLACEMENT_PLAN_H
#define RP_PLACEMENT_PLAN_H

#include "postgres.h"

#include "nodes/pathnodes.h"

/* Replace the paths of a shell. May set enable_partitionwise_aggregate; the caller restores it. */
void rp_shell_paths_set(PlannerInfo *root, RelOptInfo *rel, RangeTblEntry *entry);

/* Tell the planner how many rows a shell has on its holders (statistics.h). */
void rp_shell_size_set(PlannerInfo *root, RelOptInfo *rel);

#endif /* RP_PLACEMENT_PLAN_H */
