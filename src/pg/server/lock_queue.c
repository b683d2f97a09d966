/*
 * lock_queue.c
 *	  Chooses the victim of a deadlock. The server always takes the process that detects it.
 *
 * Relies on: RemoveFromWaitQueue() in PostgreSQL's lock.c can be called for another process, under
 * the lock of the partition. ProcSleep() in PostgreSQL's proc.c then reports a deadlock there.
 *
 * If a server differs: a writer that has read a closed table keeps apply from altering it.
 *
 * Test: "A writer that has a lock" in t/schema/reloads.pl.
 */
#include "postgres.h"

#include "miscadmin.h"
#include "postmaster/bgworker.h"
#include "storage/latch.h"
#include "storage/lock.h"
#include "storage/lwlock.h"
#include "storage/proc.h"
#include "storage/procarray.h"

#include "server/lock_queue.h"

Oid
rp_lock_table(const LockInstanceData *lock)
{
	return lock->locktag.locktag_type == LOCKTAG_RELATION &&
				   lock->locktag.locktag_field1 == MyDatabaseId
			   ? lock->locktag.locktag_field2
			   : InvalidOid;
}

bool
rp_lock_conflicts(const LockInstanceData *lock, LOCKMODE mode)
{
	return (GetLockTagsMethodTable(&lock->locktag)->conflictTab[mode] &
			(lock->holdMask | LOCKBIT_ON(lock->waitLockMode))) != 0;
}

List *
rp_lock_holding_workers(Oid table, LOCKMODE mode)
{
	const LockData *all = GetLockStatusData();
	List *pids = NIL;

	for (const LockInstanceData *lock = all->locks; lock < all->locks + all->nelements; lock++)
	{
		const volatile PGPROC *proc = rp_lock_table(lock) == table && rp_lock_conflicts(lock, mode)
										  ? BackendPidGetProc(lock->pid)
										  : NULL;

		if (proc != NULL && proc->lockGroupLeader != MyProc->lockGroupLeader &&
			((proc->statusFlags & PROC_IS_AUTOVACUUM) != 0 ||
			 GetBackgroundWorkerTypeByPid(lock->pid) != NULL))
			pids = lappend_int(pids, lock->pid);
	}
	return pids;
}

bool
rp_lock_is_behind_group(const LockData *all, const LockInstanceData *wait, pid_t leader)
{
	if (wait->waitLockMode == NoLock || wait->locktag.locktag_type != LOCKTAG_RELATION ||
		wait->leaderPid == leader)
		return false;
	for (const LockInstanceData *lock = all->locks; lock < all->locks + all->nelements; lock++)
	{
		if (lock->leaderPid == leader && lock->pid != leader &&
			memcmp(&lock->locktag, &wait->locktag, sizeof(LOCKTAG)) == 0 &&
			(GetLockTagsMethodTable(&wait->locktag)->conflictTab[wait->waitLockMode] &
			 lock->holdMask) != 0)
			return true;
	}
	return false;
}

/* End a wait, unless it has ended meanwhile. Only with all partitions can its lock be read. */
static void
wait_fail(const LockInstanceData *wait)
{
	PGPROC *proc = BackendPidGetProc(wait->pid);

	if (proc == NULL)
		return;
	for (int i = 0; i < NUM_LOCK_PARTITIONS; i++)
		LWLockAcquire(LockHashPartitionLockByIndex(i), LW_EXCLUSIVE);
	if (proc->pid == wait->pid && proc->waitLock != NULL &&
		memcmp(&proc->waitLock->tag, &wait->locktag, sizeof(LOCKTAG)) == 0)
		RemoveFromWaitQueue(proc, LockTagHashCode(&wait->locktag));
	for (int i = NUM_LOCK_PARTITIONS; i > 0; i--)
		LWLockRelease(LockHashPartitionLockByIndex(i - 1));
	SetLatch(&proc->procLatch);
	ereport(LOG,
			errmsg("process %d is in a deadlock with a transaction of another node", wait->pid));
}

void
rp_lock_wait_end(const LockData *all, pid_t pid)
{
	for (const LockInstanceData *wait = all->locks; wait < all->locks + all->nelements; wait++)
	{
		if (wait->pid == pid && wait->waitLockMode != NoLock)
			wait_fail(wait);
	}
}

/* Fail the wait of one process, or the upgrades of locks on one table. */
static bool
waits_fail(pid_t leader, pid_t pid, Oid table)
{
	LockData *all = GetLockStatusData();
	bool has_failed = false;

	for (const LockInstanceData *wait = all->locks; wait < all->locks + all->nelements; wait++)
	{
		bool is_meant =
			wait->pid == pid || (wait->holdMask != 0 && wait->locktag.locktag_field2 == table);

		if (!is_meant || !rp_lock_is_behind_group(all, wait, leader))
			continue;
		wait_fail(wait);
		has_failed = true;
	}
	pfree(all->locks);
	pfree(all);
	return has_failed;
}

bool
rp_lock_wait_fail(pid_t pid, pid_t leader)
{
	return waits_fail(leader, pid, InvalidOid);
}

List *
rp_lock_upgraded_tables(void)
{
	LockData *all = GetLockStatusData();
	List *tables = NIL;

	for (const LockInstanceData *wait = all->locks; wait < all->locks + all->nelements; wait++)
	{
		if (wait->holdMask != 0 && rp_lock_is_behind_group(all, wait, MyProcPid))
			tables = lappend_oid(tables, wait->locktag.locktag_field2);
	}
	pfree(all->locks);
	pfree(all);
	return tables;
}

bool
rp_lock_upgrades_fail(Oid table)
{
	return waits_fail(MyProcPid, 0, table);
}
