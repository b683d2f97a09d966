/*
 * processes.c
 *	  Reads the server's array of processes, and their locks.
 *
 * Relies on: InitProcGlobal() in PostgreSQL's proc.c puts the MaxBackends entries for sessions and
 * workers first and those of prepared transactions last, and gives each one a free list. ProcKill()
 * there disowns the latch of an entry. SetupLockInTable() in PostgreSQL's lock.c links each lock of
 * a process into myProcLocks, and only the process itself writes fpRelId.
 *
 * If a server differs: hints name no session, apply does not give way to a client, or a shutdown or
 * a leader that steps down misses a session. A new leader repeats the values of sequences. An
 * advisory lock gets holders on two nodes.
 *
 * Test: "processes" in t/server/private_state.pl. t/apply/large_transactions_early.pl,
 * t/sequences/leader.pl and t/locks/advisory.pl test the locks.
 */
#include "postgres.h"

#include "access/transam.h"
#include "access/twophase.h"
#include "miscadmin.h"
#include "storage/lock.h"
#include "storage/lwlock.h"
#include "storage/procarray.h"
#include "utils/wait_event.h"

#include "server/compat_locks.h"
#include "server/processes.h"

/* The bits of a wait event that say its class, such as PG_WAIT_LOCK. */
#define WAIT_CLASS_MASK 0xFF000000

StaticAssertDecl((PG_WAIT_LOCK & ~WAIT_CLASS_MASK) == 0,
				 "the first byte of a wait event is its class");

int
rp_process_count(void)
{
	return (int) ProcGlobal->allProcCount;
}

const PGPROC *
rp_process_at(int number)
{
	return &ProcGlobal->allProcs[number];
}

int
rp_process_number(void)
{
	return (int) (MyProc - ProcGlobal->allProcs);
}

bool
rp_process_is_session(int number)
{
	const volatile PGPROC *process = rp_process_at(number);

	return process->procgloballist == &ProcGlobal->freeProcs && process->procLatch.owner_pid != 0;
}

int
rp_background_workers_count(void)
{
	int n = 0;

	for (int i = 0; i < rp_process_count(); i++)
	{
		const PGPROC *process = rp_process_at(i);

		n += process->procgloballist == &ProcGlobal->bgworkerFreeProcs &&
			 process->procLatch.owner_pid != 0;
	}
	return n;
}

/* The entry of a process that has exited keeps its schema and, before PostgreSQL 17, its pid. */
pid_t
rp_temporary_schema_user(Oid schema)
{
	for (int i = 0; i < rp_process_count(); i++)
	{
		const volatile PGPROC *proc = rp_process_at(i);
		pid_t pid = proc->pid;

		if (pid != 0 && pid != MyProcPid && proc->databaseId == MyDatabaseId &&
			proc->tempNamespaceId == schema && BackendPidGetProc(pid) == proc)
			return pid;
	}
	return 0;
}

bool
rp_process_waits_for_lock(void)
{
	return (MyProc->wait_event_info & WAIT_CLASS_MASK) == PG_WAIT_LOCK;
}

/*
 * Return the next lock of a process after `previous` in one partition of the lock table, or NULL at
 * the end. Pass NULL for the first lock. The caller has locked the partition. From PostgreSQL 16
 * on, the locks are in a dlist instead of a SHM_QUEUE.
 */
static PROCLOCK *
lock_next(PGPROC *process, int partition, PROCLOCK *previous)
{
#if PG_VERSION_NUM >= 160000
	dlist_head *locks = &process->myProcLocks[partition];

	if (previous == NULL)
		return dlist_is_empty(locks) ? NULL : dlist_head_element(PROCLOCK, procLink, locks);
	if (!dlist_has_next(locks, &previous->procLink))
		return NULL;
	return dlist_container(PROCLOCK, procLink, dlist_next_node(locks, &previous->procLink));
#else
	SHM_QUEUE *queue = &process->myProcLocks[partition];

	return (PROCLOCK *) SHMQueueNext(queue, previous != NULL ? &previous->procLink : queue,
									 offsetof(PROCLOCK, procLink));
#endif
}

bool
rp_own_lock_is_waited_for(void)
{
	bool waited_for = false;

	for (int partition = 0; partition < NUM_LOCK_PARTITIONS && !waited_for; partition++)
	{
		PROCLOCK *own = NULL;

		LWLockAcquire(LockHashPartitionLockByIndex(partition), LW_SHARED);
		while (!waited_for && (own = lock_next(MyProc, partition, own)) != NULL)
		{
			const LOCK *lock = own->tag.myLock;
			LockMethod method = GetLocksMethodTable(lock);

			for (LOCKMODE mode = 1; mode <= method->numLockModes && lock->waitMask != 0; mode++)
			{
				if ((own->holdMask & LOCKBIT_ON(mode)) != 0 &&
					(method->conflictTab[mode] & lock->waitMask) != 0)
					waited_for = true;
			}
		}
		LWLockRelease(LockHashPartitionLockByIndex(partition));
	}
	return waited_for;
}

static void
partition_visit(int partition, const LOCKTAG *tag, RpHeldLockVisitor visit, void *context)
{
	LWLockAcquire(LockHashPartitionLockByIndex(partition), LW_SHARED);
	for (int i = 0; i < rp_process_count() + max_prepared_xacts; i++)
	{
		PROCLOCK *held = NULL;

		while ((held = lock_next(&ProcGlobal->allProcs[i], partition, held)) != NULL)
		{
			const LOCKTAG *found = &held->tag.myLock->tag;

			if (held->holdMask != 0 && (tag == NULL || memcmp(found, tag, sizeof(*tag)) == 0))
				visit(i, found, held->holdMask, context);
		}
	}
	LWLockRelease(LockHashPartitionLockByIndex(partition));
}

/* GetLockStatusData() would stop all other lockers, and copy all their locks. */
void
rp_held_locks_visit(const LOCKTAG *tag, RpHeldLockVisitor visit, void *context)
{
	if (tag != NULL)
		partition_visit(LockHashPartition(LockTagHashCode(tag)), tag, visit, context);
	for (int partition = 0; tag == NULL && partition < NUM_LOCK_PARTITIONS; partition++)
		partition_visit(partition, NULL, visit, context);
}

static List *
written_append(List *relations, Oid relation)
{
	LOCKTAG tag;

	SET_LOCKTAG_RELATION(tag, MyDatabaseId, relation);
	return relation >= FirstNormalObjectId && rp_lock_is_held(&tag, RowExclusiveLock)
			   ? lappend_oid(relations, relation)
			   : relations;
}

/*
 * Another process can move a lock from the fast path to a list, but leaves its OID in the slot. So
 * an empty list needs no lock, as in LockReleaseAll().
 */
List *
rp_own_written_relations(void)
{
#if PG_VERSION_NUM >= 180000
	int slots = FastPathLockSlotsPerBackend();
#else
	int slots = FP_LOCK_SLOTS_PER_BACKEND;
#endif
	List *relations = NIL;

	for (int i = 0; i < slots; i++)
		relations = written_append(relations, MyProc->fpRelId[i]);
	for (int partition = 0; partition < NUM_LOCK_PARTITIONS; partition++)
	{
		PROCLOCK *own = NULL;

		if (lock_next(MyProc, partition, NULL) == NULL)
			continue;
		LWLockAcquire(LockHashPartitionLockByIndex(partition), LW_SHARED);
		while ((own = lock_next(MyProc, partition, own)) != NULL)
			relations = written_append(relations, own->tag.myLock->tag.locktag_field2);
		LWLockRelease(LockHashPartitionLockByIndex(partition));
	}
	list_sort(relations, list_oid_cmp);
	list_deduplicate_oid(relations);
	return relations;
}

bool
rp_own_insertion_is_speculative(void)
{
	bool found = false;

	for (int partition = 0; partition < NUM_LOCK_PARTITIONS; partition++)
	{
		PROCLOCK *own = NULL;

		if (lock_next(MyProc, partition, NULL) == NULL)
			continue;
		LWLockAcquire(LockHashPartitionLockByIndex(partition), LW_SHARED);
		while ((own = lock_next(MyProc, partition, own)) != NULL)
			found |= own->tag.myLock->tag.locktag_type == LOCKTAG_SPECULATIVE_TOKEN;
		LWLockRelease(LockHashPartitionLockByIndex(partition));
	}
	return found;
}

/* As the server's set_indexsafe_procflags(), which is not exported. */
void
rp_process_builds_safe_index(void)
{
	LWLockAcquire(ProcArrayLock, LW_EXCLUSIVE);
	MyProc->statusFlags |= PROC_IN_SAFE_IC;
	ProcGlobal->statusFlags[MyProc->pgxactoff] = MyProc->statusFlags;
	LWLockRelease(ProcArrayLock);
}
