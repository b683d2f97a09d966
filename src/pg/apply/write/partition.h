/*
 * partition.h
 *	  Finds the partition to which a row belongs now.
 */
#ifndef RP_APPLY_PARTITION_H
#define RP_APPLY_PARTITION_H

#include "postgres.h"

#include "rows/relation.h"
#include "rows/transaction.h"

/* A change, and the partitions to which its rows belong. */
typedef struct RpMovedChange
{
	P2pTag tag;
	const P2pValue *old_values; /* NULL if the change has no old row */
	const P2pValue *new_values; /* NULL if the change has no new row */
	Oid old;                    /* partition of the old row, if there is one */
	Oid new;                    /* partition of the new row, if there is one */
} RpMovedChange;

/*
 * Return whether the old row (open->old) or the new row (open->incoming) of a change now belongs to
 * another partition than the open table. The caller sets the tag and the values. If the result is
 * true, *change has the right partitions. An update also gets an old row, in the current memory
 * context, if it must leave a partition. The check is cheap unless partitions were added meanwhile.
 */
bool rp_partitions_differ(RpApplyTransaction *txn, RpOpenRelation *open, RpMovedChange *change);

#endif /* RP_APPLY_PARTITION_H */
