/*
 * lock_queue.h
 *	  Chooses the victim of a deadlock. It gets the server's ERROR "deadlock detected".
 */
#ifndef RP_SERVER_LOCK_QUEUE_H
#define RP_SERVER_LOCK_QUEUE_H

#include "postgres.h"

#include "nodes/pg_list.h"
#include "storage/lock.h"

/* These read entries of GetLockStatusData(). */

/* Return the table of this database that a lock is for, or InvalidOid. */
Oid rp_lock_table(const LockInstanceData *lock);
/* Return whether a process holds or awaits a lock in a mode that conflicts with `mode`. */
bool rp_lock_conflicts(const LockInstanceData *lock, LOCKMODE mode);
/* Return whether a wait is for a table that another process than `leader` holds in its group. */
bool rp_lock_is_behind_group(const LockData *all, const LockInstanceData *wait, pid_t leader);
/* Fail a process, if it still waits for the same lock. */
void rp_lock_wait_end(const LockData *all, pid_t pid);

/* Return the PIDs of autovacuum and of the workers outside our lock group whose locks conflict. */
List *rp_lock_holding_workers(Oid table, LOCKMODE mode);

/*
 * Fail the process `pid` if it waits for a table that a member of the lock group of `leader` has
 * locked, and is not in that group. Return whether it did.
 */
bool rp_lock_wait_fail(pid_t pid, pid_t leader);
/*
 * Likewise for the group of this process, and for each process that waits for a further lock on
 * this table. Return whether there was any.
 */
bool rp_lock_upgrades_fail(Oid table);
/* Return the OIDs of the tables for which there are such waits, from one look at all locks. */
List *rp_lock_upgraded_tables(void);

#endif /* RP_SERVER_LOCK_QUEUE_H */
