/*
 * partition_bound.h
 *	  The bounds of partitions: their columns, and the server's cache of them.
 */
#ifndef RP_QUERY_PARTITION_BOUND_H
#define RP_QUERY_PARTITION_BOUND_H

#include "postgres.h"

#include "access/sysattr.h"
#include "catalog/objectaccess.h"
#include "utils/relcache.h"

/*
 * Return these columns, or NULL if the table is no partition. Their numbers are offset by
 * FirstLowInvalidHeapAttributeNumber. This can run functions in the partition key.
 */
Bitmapset *rp_bound_columns(Relation rel);
/* Return whether a column is one of them. The functions run as the role for the table's code. */
bool rp_bound_has_column(Oid table, AttrNumber column);
/*
 * Return whether a partition has a unique index or exclusion constraint that is not inherited from
 * a common ancestor with partition `other`. Only an inherited one is sure to let no rows of these
 * two conflict.
 */
bool rp_partition_has_own_key(Oid table, Oid other);
/* Object access hook: keep the cached bounds right when a partition is dropped or detached. */
void rp_bounds_access(ObjectAccessType access, Oid class_id, Oid object_id, int sub_id, void *arg);

#endif /* RP_QUERY_PARTITION_BOUND_H */
