/*
 * relaxed.c
 *	  Remembers the relaxed constraints, and validates them later.
 *
 * Once no older row can arrive, each node tries to validate the constraint, and to set NOT NULL
 * again. That succeeds when somebody has corrected the rows. A NOT NULL that is NOT VALID is tried
 * earlier: a command that adds a primary key fails until it is valid, and another late row can
 * relax it again.
 *
 * A foreign key that apply enforces does not wait: its orphans are displaced, and it is valid again
 * in the same transaction.
 *
 * Called by relax.c, and by the apply worker.
 */
#include "postgres.h"

#include "access/table.h"
#include "access/xact.h"
#include "catalog/pg_inherits.h"
#include "miscadmin.h"
#include "pgstat.h"
#include "storage/lmgr.h"
#include "utils/backend_status.h"
#include "utils/builtins.h"
#include "utils/guc.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/rel.h"
#include "utils/snapmgr.h"

#include "conflict/orphans.h"
#include "node/workers/worker.h"
#include "query/catalog.h"
#include "query/constraint.h"
#include "query/old_blockers.h"
#include "query/pinned_name.h"
#include "query/sql_command.h"
#include "rights/owner.h"
#include "schema/late_rows/proofs.h"
#include "schema/late_rows/relaxed.h"
#include "server/compat_constraints.h"
#include "support/monotonic.h"

#define UPKEEP_INTERVAL_US ((int64) 10000000)
#define LOCK_TIMEOUT "1s"

static bool any = true;         /* a constraint may be relaxed; true until the table was read */
static int64 next_early_us = 0; /* of the next upkeep while older rows may arrive */

static void restore(Oid relation, const char *constraint, const char *column);

void
rp_relaxed_add(Oid relation, const char *constraint, const char *column)
{
	RpArg args[] = {rp_arg_oid(relation), rp_arg_name(constraint), rp_arg_name(column)};

	(void) rp_catalog_execute(
		"INSERT INTO replp2p.relaxed_constraints (relation, constraint_name, column_name)"
		" VALUES ($1, $2, $3) ON CONFLICT DO NOTHING",
		SPI_OK_INSERT, args, lengthof(args));
	any = true;
	next_early_us = rp_monotonic_us() + UPKEEP_INTERVAL_US; /* the late row comes first */
}

void
rp_relaxed_upkeep(bool older_rows_may_arrive)
{
	static int64 next_late_us = 0;
	int64 *next_us = older_rows_may_arrive ? &next_early_us : &next_late_us;
	RpArg only_not_null = rp_arg_bool(older_rows_may_arrive);
	MemoryContext caller = CurrentMemoryContext;
	RpCatalog catalog;
	Oid *relations;
	char **names;
	uint64 n;

	Assert(rp_worker_is(RP_WORKER_APPLY) && !IsTransactionOrTransactionBlock());
	if (!any || (older_rows_may_arrive && !RP_NOT_NULL_IS_CONSTRAINT) ||
		rp_monotonic_us() < *next_us)
		return;
	*next_us = rp_monotonic_us() + UPKEEP_INTERVAL_US;
	StartTransactionCommand();
	rp_catalog_open(&catalog);
	/* the column may have another name by now, and a user can choose the name of a stand-in */
	n = rp_catalog_run(
		"SELECT relation::oid, constraint_name, CASE WHEN column_name <> ''"
		" AND starts_with(conbin, '{NULLTEST :arg {VAR') THEN coalesce(a.attname, '') ELSE '' END"
		" FROM replp2p.relaxed_constraints"
		" JOIN pg_catalog.pg_constraint c ON c.conrelid = relation AND c.conname = constraint_name"
		" LEFT JOIN pg_catalog.pg_attribute a ON a.attrelid = relation AND a.attnum = c.conkey[1]"
		" WHERE (contype = 'n' OR NOT $1) AND (contype = 'f' OR conrelid NOT IN ("
		"  WITH RECURSIVE above AS (SELECT relation::oid AS id FROM replp2p.displaced_rows"
		"  UNION SELECT inhparent FROM pg_inherits JOIN above ON inhrelid = id) TABLE above))",
		SPI_OK_SELECT, &only_not_null, 1);
	relations = MemoryContextAlloc(caller, sizeof(Oid) * (n + 1));
	names = MemoryContextAlloc(caller, sizeof(char *) * 2 * (n + 1));
	for (uint64 i = 0; i < n; i++)
	{
		relations[i] = DatumGetObjectId(rp_column(i, 1));
		names[2 * i] = MemoryContextStrdup(caller, NameStr(*DatumGetName(rp_column(i, 2))));
		names[2 * i + 1] = MemoryContextStrdup(caller, NameStr(*DatumGetName(rp_column(i, 3))));
	}
	rp_catalog_close(&catalog);
	any = n > 0 || older_rows_may_arrive || rp_catalog_has_row("displaced_rows");
	CommitTransactionCommand();
	MemoryContextSwitchTo(caller);
	for (uint64 i = 0; i < n; i++)
		restore(relations[i], names[2 * i], names[2 * i + 1]);
}

void
rp_relaxed_table_lock(Oid relation)
{
	if (rp_old_blockers_remain(RP_TASK_CONSTRAINT, relation) ||
		!ConditionalLockRelationOid(relation, AccessExclusiveLock))
		ereport(ERROR, errcode(ERRCODE_LOCK_NOT_AVAILABLE),
				errmsg("could not lock table %s", rp_pinned_name(relation)));
}

void
rp_relaxed_table_alter(Oid relation, const char *change, Oid referenced)
{
	char *table = rp_pinned_name(relation);
	Relation rel;
	RpOwner before;

	rp_relaxed_table_lock(relation);
	rel = table_open(relation, NoLock);
	rp_owner_begin_statement(rel->rd_rel->relowner, &before);
	table_close(rel, NoLock);
	/* a foreign key also needs a lock on the other table */
	(void) set_config_option("lock_timeout", LOCK_TIMEOUT, PGC_USERSET, PGC_S_SESSION,
							 GUC_ACTION_SAVE, true, 0, false);
	PG_TRY();
	{
		rp_sql_command_run(psprintf("ALTER TABLE %s %s", table, change));
	}
	PG_CATCH();
	{
		MemoryContextSwitchTo(TopTransactionContext);
		(void) rp_old_blockers_note(RP_TASK_CONSTRAINT, relation, NULL);
		PG_RE_THROW();
	}
	PG_END_TRY();
	rp_owner_end(&before);
}

static void
not_null_restore(Oid relation, const char *constraint, const char *column)
{
	CommandId before = GetCurrentCommandId(false);

	rp_relaxed_table_alter(relation,
						   psprintf("ALTER %s SET NOT NULL, DROP CONSTRAINT %s",
									quote_identifier(column), quote_identifier(constraint)),
						   InvalidOid);
	rp_proofs_check_not_null(find_all_inheritors(relation, NoLock, NULL), before);
}

/* Validate a relaxed constraint, and forget it. */
static void
constraint_validate(Oid relation, const char *constraint, const char *column)
{
	RpArg args[] = {rp_arg_oid(relation), rp_arg_name(constraint)};
	const FormData_pg_constraint *row = rp_constraint_find(relation, constraint);

	/* a later command can have made it NOT ENFORCED */
	if (row != NULL && rp_constraint_is_enforced(row))
		rp_relaxed_table_alter(relation,
							   psprintf("VALIDATE CONSTRAINT %s", quote_identifier(constraint)),
							   row->confrelid);
	if (column[0] != '\0')
		not_null_restore(relation, constraint, column);
	(void) rp_catalog_execute("DELETE FROM replp2p.relaxed_constraints"
							  " WHERE relation = $1 AND constraint_name = $2",
							  SPI_OK_DELETE, args, lengthof(args));
}

static bool
is_relaxed(const RpForeignKey *key)
{
	RpArg args[] = {rp_arg_oid(key->tables[RP_CHILD]), rp_arg_name(NameStr(key->name))};

	return rp_catalog_execute("SELECT FROM replp2p.relaxed_constraints"
							  " WHERE relation = $1 AND constraint_name = $2",
							  SPI_OK_SELECT, args, lengthof(args)) > 0;
}

void
rp_relaxed_keys_enforce(RpApplyTransaction *txn, Oid table)
{
	const ListCell *cell;

	CommandCounterIncrement();
	foreach(cell, rp_foreign_keys(table))
	{
		RpForeignKey key = *(RpForeignKey *) lfirst(cell);

		/* that of a partitioned table can be valid without a check */
		if (!key.can_be_enforced ||
			!(key.is_valid ? get_rel_relkind(key.tables[RP_CHILD]) == RELKIND_PARTITIONED_TABLE
						   : is_relaxed(&key)))
			continue;
		key.enforcement = RP_KEY_ENFORCED;
		rp_orphans_displace_all(txn, &key);
		if (!key.is_valid)
			constraint_validate(key.tables[RP_CHILD], NameStr(key.name), "");
		CommandCounterIncrement();
	}
}

void
rp_detached_children_displace(RpApplyTransaction *txn, Oid table, Oid partition)
{
	const List *leaves = find_all_inheritors(partition, NoLock, NULL);
	const ListCell *cell;

	foreach(cell, rp_foreign_keys(table))
	{
		RpForeignKey key = *(RpForeignKey *) lfirst(cell);

		if (key.enforcement != RP_KEY_ENFORCED || list_member_oid(leaves, key.tables[RP_PARENT]))
			continue;
		key.leaves[RP_PARENT] = list_difference_oid(key.leaves[RP_PARENT], leaves);
		if (list_length(key.leaves[RP_PARENT]) <
			list_length(((RpForeignKey *) lfirst(cell))->leaves[RP_PARENT]))
			rp_orphans_displace_all(txn, &key);
	}
}

/*
 * Try to validate one constraint. Rows that violate it, or a lock of a client, leave it as it is.
 */
static void
restore(Oid relation, const char *constraint, const char *column)
{
	MemoryContext caller = CurrentMemoryContext;

	PG_TRY();
	{
		SetCurrentStatementStartTimestamp();
		StartTransactionCommand();
		PushActiveSnapshot(GetTransactionSnapshot());
		pgstat_report_activity(STATE_RUNNING, /* for health() */
							   psprintf("ALTER TABLE %s VALIDATE CONSTRAINT %s",
										get_rel_name(relation), quote_identifier(constraint)));
		constraint_validate(relation, constraint, column);
		PopActiveSnapshot();
		CommitTransactionCommand();
	}
	PG_CATCH();
	{
		if (ProcDiePending)
			PG_RE_THROW();
		MemoryContextSwitchTo(caller);
		FlushErrorState();
		AbortOutOfAnyTransaction();
	}
	PG_END_TRY();
	pgstat_report_activity(STATE_IDLE, "");
	MemoryContextSwitchTo(caller);
}
