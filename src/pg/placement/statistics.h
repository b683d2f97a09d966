/*
 * statistics.h
 *	  Planner statistics of tables of which this node has no replica.
 */
#ifndef RP_PLACEMENT_STATISTICS_H
#define RP_PLACEMENT_STATISTICS_H

#include "postgres.h"

#include "nodes/parsenodes.h"

/*
 * Fetch the statistics of a shell from a holder. ERROR if no holder can be reached. The caller
 * holds ShareUpdateExclusiveLock on the table, as ANALYZE would.
 */
void rp_statistics_take(Oid relation);
/*
 * Postpone the next attempt by five minutes. Call this before rp_statistics_take(), in a separate
 * transaction, so that it also holds if the attempt fails.
 */
void rp_statistics_postpone(Oid relation);
/*
 * A client has run ANALYZE or VACUUM here. Make the placement worker fetch the statistics of the
 * same tables soon.
 */
void rp_statistics_expire(const VacuumStmt *command);

#endif /* RP_PLACEMENT_STATISTICS_H */
