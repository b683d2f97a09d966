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

/* Put the present time into the conditions of a query, so that the planner can leave out partitions. Changes and returns it. */
Query	   *rp_query_at_present(Query *query);

#endif							/* RP_HOME_PARTITION_H */
