/*
 * table_lock.h
 *	  Locks a table to complete or drop its replica, without blocking others for long.
 */
#ifndef RP_PLACEMENT_TABLE_LOCK_H
#define RP_PLACEMENT_TABLE_LOCK_H

#include "postgres.h"

#include "storage/lockdefs.h"

#include "node/shmem.h"

/*
 * Lock a table until the end of the transaction. ERROR if another session holds a conflicting lock
 * for about a minute. prepare() is called before each attempt, and may be NULL.
 */
void rp_placement_lock(RpNode *node, Oid relid, LOCKMODE mode, void (*prepare)(RpNode *node));

/*
 * Return whether the placement worker has waited in vain for this table, which is still locked.
 * *holder gets the PID of the oldest transaction that holds a lock; 0 for a prepared transaction.
 */
bool rp_placement_is_blocked(RpNode *node, Oid relid, int *holder);

#endif /* RP_PLACEMENT_TABLE_LOCK_H */
