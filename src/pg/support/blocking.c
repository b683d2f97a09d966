/*
 * blocking.c
 *	  Finds the processes that block a process which waits for a lock.
 */
#include "postgres.h"

#include "storage/lock.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/memutils.h"

#include "support/blocking.h"
#include "support/pinned_name.h"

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

/* Return whether `holder` holds the awaited lock in a conflicting mode. */
static bool
is_held_by(const LockData *all, const LockInstanceData *awaited, pid_t holder)
{
	LOCKMASK conflicts =
		GetLockTagsMethodTable(&awaited->locktag)->conflictTab[awaited->waitLockMode];

	for (int i = 0; i < all->nelements; i++)
	{
		const LockInstanceData *held = &all->locks[i];

		if (held->pid == holder && (held->holdMask & conflicts) != 0 &&
			memcmp(&held->locktag, &awaited->locktag, sizeof(LOCKTAG)) == 0)
			return true;
	}
	return false;
}

bool
rp_blocking_schema_change(pid_t holder)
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
				  rp_lock_is_pin(&awaited->locktag)) &&
				 awaited->waitLockMode >= ShareLock && awaited->pid != holder &&
				 is_held_by(all, awaited, holder);
	}
	MemoryContextSwitchTo(old);
	MemoryContextDelete(memory);
	return blocks;
}
