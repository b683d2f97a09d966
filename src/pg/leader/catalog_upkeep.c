/*
 * catalog_upkeep.c
 *	  Recognizes a transaction that only rewrites or reindexes a catalog.
 *
 * A commit can wait for other nodes: on a leader for a majority, and elsewhere if it is
 * synchronous. It keeps its locks during the wait. That would be a deadlock for VACUUM FULL
 * pg_class:
 *
 *	  the client	has locked pg_class exclusively, and waits until its commit is acknowledged
 *	  capture		must read that commit first, and waits for the lock on pg_class
 *
 * The same holds for REINDEX and CLUSTER, and for the tables in the schema replp2p, which our
 * workers need as well. Such "upkeep" has nothing to replicate, so commit.c lets it commit without
 * waiting for any other node. A transaction is upkeep if
 *
 *	  - it has run no statement but VACUUM, REINDEX and CLUSTER;
 *	  - it has an exclusive lock on a system catalog, on one of our tables, or on an index of these;
 *	  - it has locked no table of users exclusively or for writing, and none of ours for writing.
 *
 * The locks alone would prove nothing. Every role can add LOCK pg_settings to a transaction, and
 * would so spare its commit the wait for a majority.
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

/* This transaction has run a statement that is not upkeep. */
static bool has_run_other_statement = false;

/* Return whether a command is VACUUM, REINDEX, or CLUSTER (REPACK since version 19) of a table. */
static bool
is_upkeep_command(Node *utility)
{
	const char *index;

	return IsA(utility, VacuumStmt) || IsA(utility, ReindexStmt) ||
		   rp_ordered_table(utility, &index) != NULL;
}

void
rp_catalog_upkeep_note(Node *utility)
{
	/* NULL is a query, such as SELECT or UPDATE. Those that replp2p itself runs do not count. */
	if (utility == NULL)
		has_run_other_statement |= !rp_owner_is_catalog();
	else if (!is_upkeep_command(utility))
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

	/* most commits end here, and need not copy the lock table of the whole server */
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
		/*
		 * Rows of system catalogs are never replicated, so writing them does no harm. A write to
		 * one of our tables may be replicated, so it counts like a write to a table of users.
		 */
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
