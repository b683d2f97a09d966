/*
 * row_routing.h
 *	  Shows a function the rows that a statement routes to partitions.
 */
#ifndef RP_SERVER_ROW_ROUTING_H
#define RP_SERVER_ROW_ROUTING_H

#include "postgres.h"

#include "nodes/execnodes.h"

#include "server/check_options.h"

typedef void (*RpPartitionVisitor)(ModifyTableState *modify, ResultRelInfo *partition);

/* Call these after ExecutorStart(). They last until the statement ends. */

/* Show a function the partition of each row of an INSERT, before the row goes there. */
void rp_routing_watch_insert(ModifyTableState *modify, RpPartitionVisitor visit);
/* Show a function the rows that are about to leave a partition. They have its columns. */
void rp_routing_watch_moves(EState *estate, ResultRelInfo *partition, RpRowVisitor visit,
							void *arg);
/* Show a function the rows that MERGE inserts. They have the columns of the partitioned table. */
void rp_routing_watch_merge(EState *estate, ResultRelInfo *partition, RpRowVisitor visit,
							void *arg);

#endif /* RP_SERVER_ROW_ROUTING_H */
