/*
 * partition_bound.h
 *	  The columns that decide whether a row belongs to a partition.
 */
#ifndef RP_SUPPORT_PARTITION_BOUND_H
#define RP_SUPPORT_PARTITION_BOUND_H

#include "postgres.h"

#include "access/sysattr.h"
#include "utils/relcache.h"

/*
 * Return these columns, or NULL if the table is no partition. Their numbers are offset by
 * FirstLowInvalidHeapAttributeNumber. This can run functions in the partition key.
 */
Bitmapset *rp_bound_columns(Relation rel);
/* Return whether a column is one of them. The functions run as the role for the table's code. */
bool rp_bound_has_column(Oid table, AttrNumber column);

#endif /* RP_SUPPORT_PARTITION_BOUND_H */
