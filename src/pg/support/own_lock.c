/*
 * own_lock.c
 *	  Locks that order our own transactions, and that no SQL statement can take.
 */
#include "postgres.h"

#include "catalog/pg_extension.h"
#include "miscadmin.h"
#include "storage/lmgr.h"
#include "storage/lock.h"
#include "utils/inval.h"

#include "support/own_lock.h"

/* No extension has sub-objects. */
LOCKTAG
rp_own_lock_tag(RpOwnLock lock, uint32 id)
{
	LOCKTAG tag;

	SET_LOCKTAG_OBJECT(tag, MyDatabaseId, ExtensionRelationId, id, lock);
	return tag;
}

static bool
acquire(RpOwnLock lock, uint32 id, LOCKMODE mode, bool wait)
{
	LOCKTAG tag = rp_own_lock_tag(lock, id);

	if (LockAcquire(&tag, mode, false, !wait) == LOCKACQUIRE_NOT_AVAIL)
		return false;
	AcceptInvalidationMessages();
	return true;
}

void
rp_own_lock(RpOwnLock lock, LOCKMODE mode)
{
	(void) acquire(lock, 0, mode, true);
}

bool
rp_own_lock_try(RpOwnLock lock, LOCKMODE mode)
{
	return acquire(lock, 0, mode, false);
}

void
rp_own_lock_one(RpOwnLock lock, uint32 id, LOCKMODE mode)
{
	(void) acquire(lock, id, mode, true);
}

bool
rp_own_lock_one_try(RpOwnLock lock, uint32 id, LOCKMODE mode)
{
	return acquire(lock, id, mode, false);
}

void
rp_own_unlock(RpOwnLock lock, LOCKMODE mode)
{
	rp_own_unlock_one(lock, 0, mode);
}

void
rp_own_unlock_one(RpOwnLock lock, uint32 id, LOCKMODE mode)
{
	UnlockDatabaseObject(ExtensionRelationId, id, lock, mode);
}

void
rp_own_lock_await(RpOwnLock lock)
{
	rp_own_lock(lock, RP_SHARED);
	rp_own_unlock(lock, RP_SHARED);
}
