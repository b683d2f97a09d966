/*
 * spare_locks.c
 *	  Releases the locks that a long transaction of a worker does not need until its end.
 *
 * A join creates all tables in one transaction, and completes them in another. The server would
 * keep about five locks for each table, and its lock table has a fixed size. These protect nothing:
 *
 * - A lock on an object that this transaction has created. No other transaction sees the object.
 *   A later statement that uses it takes its lock again.
 * - An ACCESS SHARE lock on an index that is not in use, while its table stays locked.
 *
 * A standby keeps each ACCESS EXCLUSIVE lock until it replays the commit, and stops if its lock
 * table is full. So a server with a standby keeps these locks, too, and is the one that fails. The
 * same holds if it archives its WAL, which a standby or a recovery can replay.
 *
 * Called by join/write.c, join/schema/schema.c, sequences/copy.c and sequences/divide.c.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/table.h"
#include "access/transam.h"
#include "access/xlog.h"
#include "catalog/index.h"
#include "catalog/objectaddress.h"
#include "catalog/pg_class.h"
#include "commands/sequence.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"
#include "utils/snapmgr.h"

#include "query/catalog.h"
#include "query/spare_locks.h"
#include "server/compat_locks.h"
#include "support/scratch.h"

/* The more locks remain, the longer it takes to look at them. So that is done less often. */
#define KEPT_PER_CALL 32

/* Return whether a snapshot sees an object. */
static bool
object_is_seen(Oid class, Oid object, Snapshot snapshot)
{
	Relation catalog = table_open(class, AccessShareLock);
	SysScanDesc scan;
	ScanKeyData key;
	bool seen;

	ScanKeyInit(&key, get_object_attnum_oid(class), BTEqualStrategyNumber, F_OIDEQ,
				ObjectIdGetDatum(object));
	scan = systable_beginscan(catalog, get_object_oid_index(class), true, snapshot, 1, &key);
	seen = systable_getnext(scan) != NULL;
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
	return seen;
}

/* Return whether a lock is spare. `others` is a snapshot that sees no change of this transaction.
 */
static bool
lock_is_spare(const LOCKTAG *tag, LOCKMASK modes, Snapshot others, bool has_standby)
{
	bool is_relation = tag->locktag_type == LOCKTAG_RELATION;
	Oid class = is_relation ? RelationRelationId : tag->locktag_field2;
	Oid object = is_relation ? tag->locktag_field2 : tag->locktag_field3;

	if ((!is_relation && tag->locktag_type != LOCKTAG_OBJECT) ||
		tag->locktag_field1 != MyDatabaseId || object < FirstNormalObjectId ||
		!is_objectclass_supported(class))
		return false;
	if (is_relation && has_standby && (modes & LOCKBIT_ON(AccessExclusiveLock)) != 0)
		return false;
	if (is_relation && modes == LOCKBIT_ON(AccessShareLock) &&
		get_rel_relkind(object) == RELKIND_INDEX &&
		rp_relation_is_locked(IndexGetRelation(object, false), AccessShareLock))
		return true;
	return !object_is_seen(class, object, others);
}

/* Release a lock in all modes, however often it was taken. */
static void
lock_release(const LOCKTAG *tag)
{
	for (LOCKMODE mode = AccessShareLock; mode <= AccessExclusiveLock; mode++)
	{
		while (rp_lock_is_held(tag, mode))
		{
			if (!LockRelease(tag, mode, false))
				elog(ERROR, "could not release a lock of this transaction");
		}
	}
	/* setval() and nextval() remember that they have locked a sequence in this transaction */
	if (tag->locktag_type == LOCKTAG_RELATION &&
		get_rel_relkind(tag->locktag_field2) == RELKIND_SEQUENCE)
		ResetSequenceCaches();
}

void
rp_spare_locks_release(int *calls)
{
	RpScratch scratch;
	const LockData *all;
	bool has_standby;
	int kept = 0;

	if (--*calls > 0)
		return;
	scratch = rp_scratch_begin();
	has_standby = rp_server_has_standby();
	all = GetLockStatusData();
	PushCopiedSnapshot(GetLatestSnapshot());
	GetActiveSnapshot()->curcid = FirstCommandId;
	for (int i = 0; i < all->nelements; i++)
	{
		const LockInstanceData *lock = &all->locks[i];

		if (lock->pid != MyProcPid)
			continue;
		if (lock_is_spare(&lock->locktag, lock->holdMask, GetActiveSnapshot(), has_standby))
			lock_release(&lock->locktag);
		else
			kept++;
	}
	PopActiveSnapshot();
	rp_scratch_end(scratch);
	*calls = Max(RP_SPARE_LOCKS_CALLS, kept / KEPT_PER_CALL);
}

/* The sync worker connects like a standby, but replays nothing. */
bool
rp_server_has_standby(void)
{
	return XLogArchivingActive() ||
		   rp_catalog_execute("SELECT FROM pg_replication_slots WHERE slot_type = 'physical'"
							  " UNION ALL SELECT FROM pg_stat_activity WHERE datid IS NULL"
							  " AND backend_type = 'walsender' AND application_name <> 'replp2p'",
							  SPI_OK_SELECT, NULL, 0) > 0;
}
