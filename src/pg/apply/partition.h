/*
 * partition.h
 *	  Finds the partition to which a row belongs now.
 */
#ifndef RP_APPLY_PARTITION_H
#define RP_APPLY_PARTITION_H

#include "postgres.h"

#include "rows/relation.h"
#include "rows/transaction.h"

/* The partitions to which a change belongs. */
typedef struct RpPartitions
{
	Oid old; /* partition of the old row; InvalidOid if the change has no old row */
	Oid new; /* partition of the new row; InvalidOid if the change has no new row */
} RpPartitions;

/*
 * Return whether the old row (open->old) or the new row (open->incoming) of a change now belongs to
 * another partition than the open table. has_old and has_new say which rows the change has. If the
 * result is true, *found has the right partitions. The check is cheap if the result is false.
 */
bool rp_partitions_differ(const RpApplyTransaction *txn, RpOpenRelation *open, bool has_old,
						  bool has_new, RpPartitions *found);

#endif /* RP_APPLY_PARTITION_H */
