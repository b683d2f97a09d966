/*
 * compat_slots.h
 *	  Differences between server versions: replication slots.
 */
#ifndef RP_SERVER_COMPAT_SLOTS_H
#define RP_SERVER_COMPAT_SLOTS_H

#include "postgres.h"

#include "replication/slot.h"
#if PG_VERSION_NUM >= 190000
#include "replication/logicalctl.h"
#endif

/*
 * Create and acquire a logical replication slot. The slot is ephemeral until the caller calls
 * ReplicationSlotPersist().
 */
static inline void
rp_slot_create(const char *name)
{
#if PG_VERSION_NUM >= 190000
	ReplicationSlotCreate(name, true, RS_EPHEMERAL, false, false, false, false);
	EnsureLogicalDecodingEnabled();
#elif PG_VERSION_NUM >= 170000
	ReplicationSlotCreate(name, true, RS_EPHEMERAL, false, false, false);
#else
	ReplicationSlotCreate(name, true, RS_EPHEMERAL, false);
#endif
}

/*
 * Acquire a replication slot, and wait if another process uses it. The caller checks whether the
 * slot is invalidated.
 */
static inline void
rp_slot_acquire(const char *name)
{
#if PG_VERSION_NUM >= 180000
	ReplicationSlotAcquire(name, false, false);
#else
	ReplicationSlotAcquire(name, false);
#endif
}

/* Return whether a process uses a replication slot. PostgreSQL 19 stores no pid there. */
#if PG_VERSION_NUM >= 190000
#define rp_slot_is_active(slot) ((slot)->active_proc != INVALID_PROC_NUMBER)
#else
#define rp_slot_is_active(slot) ((slot)->active_pid != 0)
#endif

/*
 * Return the name of the setting that made the server invalidate a replication slot, or NULL if the
 * slot is valid. From PostgreSQL 16 on there are other causes than removed WAL, and those causes
 * leave restart_lsn unchanged.
 */
static inline const char *
rp_slot_invalidated_by(const ReplicationSlot *slot)
{
#if PG_VERSION_NUM >= 180000
	if (slot->data.invalidated == RS_INVAL_IDLE_TIMEOUT)
		return "idle_replication_slot_timeout";
#endif
#if PG_VERSION_NUM >= 160000
	if (slot->data.invalidated == RS_INVAL_WAL_LEVEL)
		return "wal_level";
	return slot->data.invalidated != RS_INVAL_NONE ? "max_slot_wal_keep_size" : NULL;
#else
	return slot->data.invalidated_at != InvalidXLogRecPtr ? "max_slot_wal_keep_size" : NULL;
#endif
}

/* Return the time after which the server invalidates an unused slot, in seconds; 0 = never. */
static inline int
rp_slot_idle_timeout_s(void)
{
#if PG_VERSION_NUM >= 180000
	return idle_replication_slot_timeout_secs;
#else
	return 0;
#endif
}

#endif /* RP_SERVER_COMPAT_SLOTS_H */
