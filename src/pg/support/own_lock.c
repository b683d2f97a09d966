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

static bool
acquire(RpOwnLock lock, LOCKMODE mode, bool wait)
{
	LOCKTAG tag;

	/* no object has OID 0 */
	SET_LOCKTAG_OBJECT(tag, MyDatabaseId, ExtensionRelationId, InvalidOid, lock);
	if (LockAcquire(&tag, mode, false, !wait) == LOCKACQUIRE_NOT_AVAIL)
		return false;
	AcceptInvalidationMessages();
	return true;
}

void
rp_own_lock(RpOwnLock lock, LOCKMODE mode)
{
	(void) acquire(lock, mode, true);
}

bool
rp_own_lock_try(RpOwnLock lock, LOCKMODE mode)
{
	return acquire(lock, mode, false);
}

void
rp_own_unlock(RpOwnLock lock, LOCKMODE mode)
{
	UnlockDatabaseObject(ExtensionRelationId, InvalidOid, lock, mode);
}

void
rp_own_lock_await(RpOwnLock lock)
{
	rp_own_lock(lock, RP_SHARED);
	rp_own_unlock(lock, RP_SHARED);
}
