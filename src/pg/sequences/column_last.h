/*
 * column_last.h
 *	  The greatest or least value of an integer column.
 */
#ifndef RP_SEQUENCES_COLUMN_LAST_H
#define RP_SEQUENCES_COLUMN_LAST_H

#include "postgres.h"

/* A range of values. Both ends belong to it. */
typedef struct RpLimits
{
	int64 low;
	int64 high;
} RpLimits;

/*
 * Find the greatest value of a column within the limits, or the least one if `descending`. Returns
 * false if there is none, or if the table does not exist. Needs an open catalog, but no privilege.
 */
bool rp_column_last(Oid table, const char *column, bool descending, RpLimits limits, int64 *value);

#endif /* RP_SEQUENCES_COLUMN_LAST_H */
