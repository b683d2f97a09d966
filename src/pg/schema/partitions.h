/*
 * partitions.h
 *	  Rows that belong to another partition after a schema change.
 */
#ifndef RP_SCHEMA_PARTITIONS_H
#define RP_SCHEMA_PARTITIONS_H

#include "postgres.h"

#include "rows/transaction.h"
#include "schema/line.h"

typedef struct RpTakenRows RpTakenRows;

/*
 * Return whether a command that failed with this error can succeed once rows are moved to another
 * partition.
 */
bool rp_partitions_help(Node *statement, int sqlerrcode);
/*
 * Before the command: delete the rows that are in the wrong partition for it, and return them in
 * CurrentMemoryContext.
 */
RpTakenRows *rp_partition_rows_take(const RpSchemaLine *line);
/* After the command: insert them where they belong. */
void rp_partition_rows_put(RpApplyTransaction *txn, const RpTakenRows *taken);
/*
 * Lock the table that a command attaches as a partition, and return it; InvalidOid: it attaches
 * none.
 */
Oid rp_partition_attached(const RpSchemaLine *line);

#endif /* RP_SCHEMA_PARTITIONS_H */
