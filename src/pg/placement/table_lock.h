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
 * Lock a table until the end of the transaction. Uses short waits with pauses between them, so that
 * other sessions do not queue up for long. ERROR if another session holds a conflicting lock for
 * about a minute. prepare() is called before each attempt, and may be NULL.
 */
void rp_placement_lock(RpNode *node, Oid relid, LOCKMODE mode, void (*prepare)(RpNode *node));

/*
 * Lock a table exclusively in the same way, after the present writers of its ancestors have ended.
 * A statement that began before the table had a list can route rows to it without knowing of
 * shells.
 */
void rp_placement_lock_for_drop(RpNode *node, Oid relid, const List *ancestors);

/*
 * Return whether the placement worker has failed to lock the table relid, and another transaction
 * still holds a lock on it. If so, *blocker is set to the PID of the oldest transaction with a
 * lock, or to 0 for a prepared transaction.
 */
bool rp_placement_is_blocked(RpNode *node, Oid relid, int *blocker);

#endif /* RP_PLACEMENT_TABLE_LOCK_H */
