/*
 * partition.h
 *	  Finds the partition to which a row belongs now.
 */
#ifndef RP_APPLY_PARTITION_H
#define RP_APPLY_PARTITION_H

#include "postgres.h"

#include "rows/relation.h"

/* The partitions to which a change belongs. */
typedef struct RpPartitions
{
	Oid old; /* of the old row; InvalidOid: the change has none */
	Oid new; /* of the new row; InvalidOid: the change has none */
} RpPartitions;

/*
 * Return whether the change in open->old and open->incoming belongs to another partition than the
 * open table. The check is cheap if the result is false.
 */
bool rp_partitions_differ(RpOpenRelation *open, bool has_old, bool has_new, RpPartitions *found);

#endif /* RP_APPLY_PARTITION_H */
