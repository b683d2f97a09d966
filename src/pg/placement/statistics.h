/*
 * statistics.h
 *	  Planner statistics of tables of which this node has no copy.
 */
#ifndef RP_PLACEMENT_STATISTICS_H
#define RP_PLACEMENT_STATISTICS_H

#include "postgres.h"

#include "nodes/parsenodes.h"

/*
 * Take the statistics of a table from a node that has a copy. This node must have none. ERROR if no
 * such node can be reached. Locks the table as ANALYZE does, until the transaction ends.
 */
void rp_statistics_take(Oid relation);
/*
 * Let the next try rest for five minutes, also if the present one fails. Call this before, in a
 * transaction of its own.
 */
void rp_statistics_postpone(Oid relation);
/*
 * A client has run ANALYZE or VACUUM here. Let the placement worker do this for the same tables
 * soon.
 */
void rp_statistics_expire(const VacuumStmt *command);

#endif /* RP_PLACEMENT_STATISTICS_H */
