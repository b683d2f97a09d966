/*
 * dropped.h
 *	  Removes the rows of our tables that name a dropped object.
 */
#ifndef RP_TABLES_DROPPED_H
#define RP_TABLES_DROPPED_H

#include "postgres.h"

/*
 * Return whether an object may have been dropped since the last call, so that rp_dropped_forget()
 * is due. That is the case if this process has received a relation cache invalidation meanwhile,
 * and at the first call. A process receives invalidations when it begins a transaction.
 */
bool rp_dropped_may_exist(void);

/*
 * Delete the rows in the extension's tables that refer to a dropped table, constraint or trigger.
 * A locked row stays, and rp_dropped_may_exist() then returns true.
 * Call in a transaction. The caller need not call rp_catalog_open().
 */
void rp_dropped_forget(void);

#endif /* RP_TABLES_DROPPED_H */
