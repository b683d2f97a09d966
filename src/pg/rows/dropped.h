/*
 * dropped.h
 *	  Removes the rows of our tables that name a dropped object.
 */
#ifndef RP_ROWS_DROPPED_H
#define RP_ROWS_DROPPED_H

#include "postgres.h"

/*
 * Return whether this process has received an invalidation for a change in the server's catalogs
 * since it last called this function. True at the first call. A process receives invalidations when
 * it begins a transaction.
 */
bool rp_dropped_may_exist(void);

/*
 * Delete the rows that name a dropped object. The caller is in a transaction, and needs no open
 * catalog.
 */
void rp_dropped_forget(void);

#endif /* RP_ROWS_DROPPED_H */
