/*
 * catalog_upkeep.c
 *	  Recognizes a transaction that only rewrites or reindexes a catalog.
 *
 * VACUUM FULL and REINDEX keep their lock until the commit returns. Our workers need the catalogs
 * and our own tables, so they could never confirm that commit. But it has nothing to replicate.
 * Its locks show that: each replicated change needs a lock for writing on a table outside of the
 * system catalogs.
 *
 * Called by commit.c.
 */
#include "postgres.h"

#include "access/transam.h"
#include "access/xact.h"
#include "catalog/pg_class.h"
#include "miscadmin.h"
#include "storage/lock.h"
#include "utils/lsyscache.h"

#include "leader/catalog_upkeep.h"
#include "support/catalog.h"

bool
rp_xact_is_catalog_upkeep(void)
{
	const LockData *locks;
	bool locks_catalog = false;

	if ((MyXactFlags & XACT_FLAGS_ACQUIREDACCESSEXCLUSIVELOCK) == 0)
		return false;
	locks = GetLockStatusData();
	for (int i = 0; i < locks->nelements; i++)
	{
		const LockInstanceData *lock = &locks->locks[i];
		Oid relid = lock->locktag.locktag_field2;
		bool is_exclusive = (lock->holdMask & LOCKBIT_ON(AccessExclusiveLock)) != 0;
		bool writes = (lock->holdMask & LOCKBIT_ON(RowExclusiveLock)) != 0;

		if (lock->pid != MyProcPid || lock->locktag.locktag_type != LOCKTAG_RELATION ||
			(!is_exclusive && !writes))
			continue;
		if (relid < FirstNormalObjectId)
			locks_catalog |= is_exclusive;
		else if (get_rel_relkind(relid) == '\0')
			continue; /* the transient table of a rewrite */
		else if (!writes && get_rel_namespace(relid) == rp_schema_oid())
			locks_catalog = true;
		else if (get_rel_relkind(relid) == RELKIND_RELATION)
			return false;
	}
	return locks_catalog;
}
