/*
 * plan_reads.h
 *	  Finds the columns that a statement reads from the table which it updates.
 */
#ifndef RP_GUARD_PLAN_READS_H
#define RP_GUARD_PLAN_READS_H

#include "postgres.h"

#include "nodes/execnodes.h"

/*
 * Return their numbers in modify->rootResultRelInfo. The member 0 stands for all columns. Allocates
 * in CurrentMemoryContext.
 */
Bitmapset *rp_plan_reads(ModifyTableState *modify);

#endif /* RP_GUARD_PLAN_READS_H */
