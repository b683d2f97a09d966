/*
 * partition.h
 *	  Finds the partitions into which an INSERT writes.
 */
#ifndef RP_HOME_PARTITION_H
#define RP_HOME_PARTITION_H

#include "postgres.h"

#include "nodes/parsenodes.h"

/*
 * Return the partitions to which the rows of an INSERT into a partitioned table belong, or NIL if that is known only
 * when it runs. query: without parameters (rp_query_localized()).
 */
List	   *rp_insert_partitions(const Query *query);

/* Return a query with the present time in place of functions that return it, so that the planner can leave out partitions. */
Query	   *rp_query_at_present(Query *query);

#endif							/* RP_HOME_PARTITION_H */
