/*
 * plan.h
 *	  Plans scans of shells, which fetch their rows from a holder.
 */
#ifndef RP_PLACEMENT_PLAN_H
#define RP_PLACEMENT_PLAN_H

#include "postgres.h"

#include "nodes/pathnodes.h"

/*
 * If rel is a shell, replace its scan paths with paths that fetch the rows from a holder. This may
 * turn on enable_partitionwise_aggregate, and the caller must restore that setting after planning.
 */
void rp_shell_paths_set(PlannerInfo *root, RelOptInfo *rel, RangeTblEntry *entry);

/*
 * If rel is a shell, set rel->tuples to the estimated number of rows on its holders (statistics.h).
 */
void rp_shell_size_set(PlannerInfo *root, RelOptInfo *rel);

#endif /* RP_PLACEMENT_PLAN_H */
