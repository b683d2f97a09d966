/*
 * partitions.h
 *	  Rows that belong to another partition after a schema change.
 */
#ifndef RP_SCHEMA_LATE_ROWS_PARTITIONS_H
#define RP_SCHEMA_LATE_ROWS_PARTITIONS_H

#include "postgres.h"

#include "rows/transaction.h"
#include "schema/entry.h"

/* Rows that rp_partition_rows_take() has deleted, and rp_partition_rows_put() will insert again. */
typedef struct RpTakenRows RpTakenRows;

/*
 * Return whether a command that failed with this error can succeed once rows are moved to another
 * partition.
 */
bool rp_partitions_help(Node *statement, int sqlerrcode);

/*
 * Delete the rows that keep the command in `entry` from adding a partition, because they would be
 * in the wrong partition afterwards. Returns the rows in CurrentMemoryContext. Call this before the
 * command, and rp_partition_rows_put() after it.
 */
RpTakenRows *rp_partition_rows_take(const RpSchemaEntry *entry);

/*
 * Insert the rows from rp_partition_rows_take() into the partitions to which they belong now. Call
 * this after the command has added its partition.
 */
void rp_partition_rows_put(RpApplyTransaction *txn, const RpTakenRows *taken);

/*
 * Return the table that the command in `entry` attaches as a partition, or InvalidOid if it
 * attaches none. Locks the table in ACCESS EXCLUSIVE mode, and raises an ERROR instead of waiting
 * for the lock.
 */
Oid rp_partition_attached(const RpSchemaEntry *entry);

#endif /* RP_SCHEMA_LATE_ROWS_PARTITIONS_H */
