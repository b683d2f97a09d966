/*
 * statistics.h
 *	  Planner statistics of tables of which this node has no replica.
 */
#ifndef RP_PLACEMENT_STATISTICS_H
#define RP_PLACEMENT_STATISTICS_H

#include "postgres.h"

#include "nodes/parsenodes.h"

/*
 * Fetch the planner statistics of a shell from a holder, and store them locally. ERROR if no holder
 * can be reached. The caller holds ShareUpdateExclusiveLock on the table, as ANALYZE would.
 */
void rp_statistics_take(Oid relation);
/*
 * Schedule the next fetch of a shell's statistics for five minutes from now. Call this in a
 * separate transaction before rp_statistics_take(), so that the delay remains if the fetch fails.
 */
void rp_statistics_postpone(Oid relation);
/*
 * Make the placement worker soon fetch new statistics for the shells that a client's ANALYZE or
 * VACUUM command has processed.
 */
void rp_statistics_expire(const VacuumStmt *command);

#endif /* RP_PLACEMENT_STATISTICS_H */
