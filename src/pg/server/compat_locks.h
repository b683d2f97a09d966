/*
 * compat_locks.h
 *	  Differences between server versions: locks.
 */
#ifndef RP_SERVER_COMPAT_LOCKS_H
#define RP_SERVER_COMPAT_LOCKS_H

#include "postgres.h"

#include "miscadmin.h"
#include "storage/lmgr.h"
#include "storage/lock.h"
#include "storage/lwlock.h"
#include "utils/rel.h"

/*
 * Return whether this process holds a lock on a relation, in `mode` or in a lock mode with a
 * greater number.
 */
static inline bool
rp_relation_is_locked(Oid relid, LOCKMODE mode)
{
#if PG_VERSION_NUM >= 170000
	return CheckRelationOidLockedByMe(relid, mode, true);
#else
	RelationData rel = {.rd_lockInfo.lockRelId = {relid, MyDatabaseId}};

	return CheckRelationLockedByMe(&rel, mode, true);
#endif
}

/* Return whether this process holds a lock in exactly this mode. */
static inline bool
rp_lock_is_held(const LOCKTAG *tag, LOCKMODE mode)
{
#if PG_VERSION_NUM >= 170000
	return LockHeldByMe(tag, mode, false);
#else
	return LockHeldByMe(tag, mode);
#endif
}

/*
 * rp_lock_tranche_new() allocates the id of an LWLock tranche, and rp_lock_tranche_name() names the
 * tranche in this process. From PostgreSQL 19 on, the first call sets the name for all processes,
 * and the second does nothing.
 */
#if PG_VERSION_NUM >= 190000
#define rp_lock_tranche_new(name) LWLockNewTrancheId(name)
#define rp_lock_tranche_name(tranche, name) ((void) 0)
#else
#define rp_lock_tranche_new(name) LWLockNewTrancheId()
#define rp_lock_tranche_name(tranche, name) LWLockRegisterTranche(tranche, name)
#endif

#endif /* RP_SERVER_COMPAT_LOCKS_H */
