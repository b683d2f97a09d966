/*
 * blocking.c
 *	  Finds the processes that block a process which waits for a lock.
 */
#include "postgres.h"

#include "miscadmin.h"
#include "postmaster/bgworker.h"
#include "storage/lock.h"
#include "storage/proc.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/memutils.h"

#include "query/blocking.h"
#include "query/pinned_name.h"
#include "server/processes.h"

/* The types of our background workers begin with this. */
#define WORKER_PREFIX "replp2p "

int
rp_blocking_pids(pid_t waiting, pid_t *pids)
{
	/* pg_blocking_pids() does not free its arrays, which have room for all backends */
	MemoryContext memory =
		AllocSetContextCreate(CurrentMemoryContext, "replp2p blocking", ALLOCSET_SMALL_SIZES);
	MemoryContext old = MemoryContextSwitchTo(memory);
	ArrayType *array =
		DatumGetArrayTypeP(DirectFunctionCall1(pg_blocking_pids, Int32GetDatum(waiting)));
	int n = Min(ArrayGetNItems(ARR_NDIM(array), ARR_DIMS(array)), RP_BLOCKING_MAX);

	for (int i = 0; i < n; i++)
		pids[i] = ((const int32 *) ARR_DATA_PTR(array))[i];
	MemoryContextSwitchTo(old);
	MemoryContextDelete(memory);
	return n;
}

List *
rp_blocking_chain(const List *pids, pid_t ignored)
{
	List *chain = list_difference_int(pids, list_make1_int(ignored));
	pid_t blockers[RP_BLOCKING_MAX];

	for (int i = 0; i < list_length(chain); i++)
	{
		for (int n = rp_blocking_pids(list_nth_int(chain, i), blockers); n > 0; n--)
		{
			if (blockers[n - 1] != ignored)
				chain = list_append_unique_int(chain, blockers[n - 1]);
		}
	}
	return chain;
}

/* Return whether `blocker` holds the awaited lock in a conflicting mode. */
static bool
is_held_by(const LockData *all, const LockInstanceData *awaited, pid_t blocker)
{
	LOCKMASK conflicts =
		GetLockTagsMethodTable(&awaited->locktag)->conflictTab[awaited->waitLockMode];

	for (int i = 0; i < all->nelements; i++)
	{
		const LockInstanceData *held = &all->locks[i];

		if (held->pid == blocker && (held->holdMask & conflicts) != 0 &&
			memcmp(&held->locktag, &awaited->locktag, sizeof(LOCKTAG)) == 0)
			return true;
	}
	return false;
}

/* Return whether this is the wait of apply for the end of a transaction (old_blockers.c). */
static bool
is_apply_behind_old_blocker(const LockInstanceData *awaited)
{
	const char *type;

	if (awaited->locktag.locktag_type != LOCKTAG_VIRTUALTRANSACTION ||
		awaited->waitLockMode == NoLock)
		return false;
	type = GetBackgroundWorkerTypeByPid(awaited->pid);
	return type != NULL && strcmp(type, WORKER_PREFIX "apply") == 0;
}

bool
rp_blocking_schema_change(pid_t blocker)
{
	MemoryContext memory =
		AllocSetContextCreate(CurrentMemoryContext, "replp2p blocking", ALLOCSET_SMALL_SIZES);
	MemoryContext old = MemoryContextSwitchTo(memory);
	const LockData *all = GetLockStatusData();
	bool blocks = false;

	for (int i = 0; i < all->nelements && !blocks; i++)
	{
		const LockInstanceData *awaited = &all->locks[i];

		blocks = (awaited->locktag.locktag_type == LOCKTAG_RELATION ||
				  rp_lock_is_pin(&awaited->locktag) || is_apply_behind_old_blocker(awaited)) &&
				 awaited->waitLockMode >= ShareLock && awaited->pid != blocker &&
				 is_held_by(all, awaited, blocker);
	}
	MemoryContextSwitchTo(old);
	MemoryContextDelete(memory);
	return blocks;
}

/* Return whether this process blocks `waiting`, with at most `between` other processes in the
 * chain. */
static bool
is_blocked_by_me(pid_t waiting, int between)
{
	pid_t pids[RP_BLOCKING_MAX];
	int n = rp_blocking_pids(waiting, pids);

	for (int i = 0; i < n; i++)
	{
		if (pids[i] == MyProcPid)
			return true;
	}
	for (int i = 0; i < n && between > 0; i++)
	{
		if (is_blocked_by_me(pids[i], between - 1))
			return true;
	}
	return false;
}

/* Return the role of a process if it is one of our workers and waits for a lock; otherwise NULL. */
static const char *
waiting_role(const volatile PGPROC *proc)
{
	/* read without a lock: rp_blocking_pids() checks it again */
	const char *type = proc->waitLock != NULL ? GetBackgroundWorkerTypeByPid(proc->pid) : NULL;

	return type != NULL && strncmp(type, WORKER_PREFIX, strlen(WORKER_PREFIX)) == 0
			   ? type + strlen(WORKER_PREFIX)
			   : NULL;
}

bool
rp_blocking_our_worker(void)
{
	for (int i = 0; i < MaxBackends; i++)
	{
		const volatile PGPROC *proc = rp_process_at(i);

		if (waiting_role(proc) != NULL && is_blocked_by_me(proc->pid, 1))
			return true;
	}
	return false;
}

int
rp_blocked_workers(Oid dboid, const char *role, pid_t *pids)
{
	int n = 0;

	for (int i = 0; i < MaxBackends && n < RP_BLOCKING_MAX; i++)
	{
		const volatile PGPROC *proc = rp_process_at(i);
		const char *found = proc->databaseId == dboid ? waiting_role(proc) : NULL;

		if (found != NULL && strcmp(found, role) == 0)
			pids[n++] = proc->pid;
	}
	return n;
}
