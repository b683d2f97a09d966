/*
 * own_values.h
 *	  Keeps the values of the receiver's own columns while their row is out of its table.
 */
#ifndef RP_FEEDS_OWN_VALUES_H
#define RP_FEEDS_OWN_VALUES_H

#include "postgres.h"

#include "rows/relation.h"

/* Return whether a table has a column that is neither written by its feed nor generated. */
bool rp_own_columns_exist(const RpOpenRelation *open);
/* Return the values of these columns in open->local as JSON, in CurrentMemoryContext. */
char *rp_own_values_save(const RpOpenRelation *open);
/* Put such values into open->store. ERROR if one does not fit its column any more. */
void rp_own_values_restore(RpOpenRelation *open, const char *json);

#endif /* RP_FEEDS_OWN_VALUES_H */
