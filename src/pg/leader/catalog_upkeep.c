/*
 * catalog_upkeep.c
 *	  Recognizes a transaction that only rewrites or reindexes a catalog.
 *
 * VACUUM FULL and REINDEX keep their lock until the commit returns. Our workers need the catalogs
 * and our own tables, so they could never confirm that commit. But it has nothing to replicate.
 * Such a transaction has run no other statement, and has locked no table of users. The locks alone
 * would prove nothing, because every role can lock pg_settings.
 *
 * Called by commit.c, statement.c and hooks.c.
 */
#include "postgres.h"

#include "access/transam.h"
#include "access/xact.h"
#include "catalog/pg_class.h"
#include "miscadmin.h"
#include "storage/lock.h"
#include "utils/lsyscache.h"

#include "leader/catalog_upkeep.h"
#include "query/catalog.h"
#include "rights/actor.h"
#include "server/compat_statements.h"
#include "server/xact_flags.h"

static bool has_run_other_statement = false; /* statement in this transaction */

void
rp_catalog_upkeep_note(Node *utility)
{
	const char *index;

	if (utility == NULL)
		has_run_other_statement |= !rp_owner_is_catalog();
	else if (!IsA(utility, VacuumStmt) && !IsA(utility, ReindexStmt) &&
			 rp_ordered_table(utility, &index) == NULL)
		has_run_other_statement = true;
}

void
rp_catalog_upkeep_forget(void)
{
	has_run_other_statement = false;
}

bool
rp_xact_is_catalog_upkeep(void)
{
	const LockData *locks;
	bool locks_catalog = false;

	if (has_run_other_statement || !rp_xact_locked_exclusively())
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
