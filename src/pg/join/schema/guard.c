/*
 * guard.c
 *	  Keeps clients out of the tables that are being copied.
 *
 * A join copies rows in many transactions, and only the last one makes the copy valid (copy.c).
 * Until then, clients can neither read nor write the copied tables. A reader would see an
 * incomplete copy. A writer could insert a row with the key of a row that is still to be copied.
 * Also, capture does not know yet which transactions of other nodes the writer has seen.
 *
 * The table replp2p.join_tables lists the tables that are being copied. The hooks in this file
 * raise an ERROR where the server checks the privileges for a query or COPY command, and at the
 * start of a TRUNCATE. They ignore our own workers. Schema changes are refused elsewhere
 * (schema/send/publish.c), but only while replp2p.replicate_ddl is on. If it is off and a table is
 * dropped, the next attempt to join starts over.
 *
 * A snapshot from before the last transaction is refused afterwards, too.
 *
 * A row in replp2p.outdated_rows keeps all but superusers out of all relations. It says that the
 * rights here are newer than the rows. So it outlasts a join that is given up or begun again.
 *
 * Triggers, rules and keys are created last. So ordinary roles can write to no other relation
 * either. guard/reads.c and guard/writes.c have the rules for their code in our workers.
 *
 * Ordinary users cannot change the schema meanwhile. The join creates triggers and indexes by the
 * names that the sponsor has sent. If a role could give such a name to one of its own functions,
 * the trigger of another role would call that function. This also holds for functions that the join
 * itself calls as their owners, for example in a CHECK constraint.
 *
 * The hooks return immediately if the node of this database is active. Just after the start of
 * the server, the status of the node is not known yet, and the hooks read join_tables to be safe.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/parallel.h"
#include "access/table.h"
#include "access/transam.h"
#include "access/xact.h"
#include "catalog/namespace.h"
#include "catalog/pg_authid.h"
#include "catalog/pg_class.h"
#include "catalog/pg_inherits.h"
#include "catalog/pg_statistic.h"
#include "catalog/pg_statistic_ext_data.h"
#include "executor/executor.h"
#include "miscadmin.h"
#include "nodes/parsenodes.h"
#include "tcop/utility.h"
#include "utils/rel.h"
#include "utils/lsyscache.h"

#include "join/schema/guard.h"
#include "join/schema/schema.h"
#include "join/write.h"
#include "node/shmem.h"
#include "node/subjects/fences.h"
#include "node/workers/worker.h"
#include "query/catalog.h"
#include "rights/actor.h"
#include "schema/command.h"
#include "server/compat_values.h"
#include "versions/xid_versions.h"

static bool passes_next = false; /* rp_join_guard_pass_next() */

static bool
is_client(void)
{
	/* the leader of a parallel worker may be one of our workers */
	return rp_shared != NULL && !rp_in_worker && OidIsValid(MyDatabaseId) &&
		   !(IsParallelWorker() && GetAuthenticatedUserId() == BOOTSTRAP_SUPERUSERID);
}

/* Return whether this is a client, and rp_join_guard_all() is in effect. */
static bool
rows_are_outdated(void)
{
	volatile RpNode *node;

	if (!is_client())
		return false;
	node = rp_node_current();
	return (node == NULL || node->status != RP_NODE_ACTIVE) && rp_catalog_has_row("outdated_rows");
}

/*
 * Return whether this database may be joining. This needs no lock, because the status changes to
 * joining before the first table is copied.
 */
static bool
may_be_joining(void)
{
	volatile RpNode *node;

	if (!is_client())
		return false;
	node = rp_node_current();
	if (node == NULL)
		return !((volatile RpShared *) rp_shared)->nodes_known;
	return rp_status_copies(node->status) || node->status == RP_NODE_NONE;
}

/* Return whether this is a worker of a node that is joining. */
static bool
worker_is_joining(void)
{
	volatile RpNode *node = rp_in_worker ? rp_node_current() : NULL;

	return node != NULL && rp_status_copies(node->status);
}

/* Return whether a table is in join_tables. */
static bool
is_being_copied(Oid relation)
{
	Oid tables = rp_catalog_table("join_tables");
	Relation rel;
	SysScanDesc scan;
	HeapTuple tuple;
	bool found = false;

	if (!OidIsValid(tables))
		return false;
	rel = table_open(tables, AccessShareLock);
	scan = systable_beginscan(rel, InvalidOid, false, NULL, 0, NULL);
	while (!found && HeapTupleIsValid(tuple = systable_getnext(scan)))
	{
		bool isnull;
		Datum value = rp_tuple_column(tuple, 1, RelationGetDescr(rel), &isnull);

		found = !isnull && DatumGetObjectId(value) == relation;
	}
	systable_endscan(scan);
	table_close(rel, AccessShareLock);
	return found;
}

/* Return whether a table or one of its partitions is being copied. */
static bool
table_is_guarded(Oid relation)
{
	ListCell *cell;

	if (get_rel_relkind(relation) != RELKIND_PARTITIONED_TABLE)
		return is_being_copied(relation);
	foreach(cell, find_all_inheritors(relation, AccessShareLock, NULL))
	{
		if (is_being_copied(lfirst_oid(cell)))
			return true;
	}
	return false;
}

/* ERROR if this client must not use a relation now. */
static void
table_check(Oid relation)
{
	/* the statistics contain values of rows */
	if (relation < FirstNormalObjectId && relation != StatisticRelationId &&
		relation != StatisticExtDataRelationId)
		return;
	if (rows_are_outdated() && !superuser_arg(GetSessionUserId()) &&
		get_rel_namespace(relation) != rp_schema_oid())
		ereport(
			ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
			errmsg("cannot use \"%s\" while this node catches up with schema changes",
				   get_rel_name(relation)),
			errdetail("Its rows are older than its privileges."),
			errhint(
				"Wait with replp2p.wait_for_ready(); see replp2p.stat_join. If the join was given "
				"up, a superuser can show the old rows by DELETE FROM replp2p.outdated_rows."));
	if (may_be_joining() && table_is_guarded(relation))
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("table \"%s\" is being copied from another node", get_rel_name(relation)),
				errhint("Wait with replp2p.wait_for_ready(); see replp2p.stat_join."));
}

/* Return whether a join has created only a part of the schema. */
static bool
schema_is_incomplete(void)
{
	return (worker_is_joining() || may_be_joining()) && rp_catalog_has_row("join_steps");
}

/* Return whether a join has begun to change the schema of this database, and is not complete. */
static bool
schema_is_being_copied(void)
{
	return worker_is_joining() || schema_is_incomplete() || rows_are_outdated();
}

/* ERROR if an ordinary user changes the schema while it is being copied. */
static void
schema_change_check(Node *statement)
{
	if (rp_command_changes_schema(statement) && !superuser() && schema_is_being_copied())
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("cannot change the schema while it is being copied from another node"),
				errhint("Wait with replp2p.wait_for_ready(); see replp2p.stat_join."));
}

bool
rp_join_concerns(Oid relation)
{
	return relation >= FirstNormalObjectId && get_rel_namespace(relation) != rp_schema_oid() &&
		   get_rel_persistence(relation) != RELPERSISTENCE_TEMP;
}

/* ERROR if a client could write past the triggers that the join has yet to create. */
static void
write_check(Oid relation)
{
	if (schema_is_incomplete() && !superuser_arg(GetSessionUserId()) && rp_join_concerns(relation))
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("cannot write to \"%s\" while the schema is being copied from another node",
					   get_rel_name(relation)),
				errhint("Wait with replp2p.wait_for_ready(); see replp2p.stat_join."));
}

bool
rp_join_has_partial_rows(void)
{
	return (worker_is_joining() && rp_join_is_writing()) || schema_is_incomplete();
}

bool
rp_join_forbids_writes(void)
{
	return rp_join_is_executing() || schema_is_incomplete();
}

void
rp_join_guard_snapshots(void)
{
	if (rp_catalog_has_row("join_tables") || rp_catalog_has_row("outdated_rows"))
		rp_fence_set(RP_FENCE_COPIED);
}

/* Return whether a client's snapshot can show an incomplete copy, although the join has ended. */
static bool
snapshot_is_early(void)
{
	return !rp_in_worker && rp_snapshot_precedes(rp_fence_xid(RP_FENCE_COPIED));
}

void
rp_join_guard_tables(List *range_table)
{
	ListCell *cell;

	foreach(cell, range_table)
	{
		const RangeTblEntry *entry = lfirst(cell);

		rp_join_guard_planned(entry);
		/* in this order, because the join may commit in between */
		if (snapshot_is_early() && rp_join_concerns(entry->relid))
			ereport(ERROR, errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
					errmsg("this transaction began before the node had copied its tables"),
					errhint("Run the transaction again."));
		if (entry->rellockmode >= RowExclusiveLock && !rp_in_worker && !rp_owner_is_catalog())
			write_check(entry->relid);
	}
}

void
rp_join_guard_planned(const RangeTblEntry *entry)
{
	if (entry->rtekind == RTE_RELATION)
		table_check(entry->relid);
}

void
rp_join_guard_utility(RpUtilityCall *call)
{
	if (!passes_next && call->context != PROCESS_UTILITY_SUBCOMMAND)
		schema_change_check(call->planned->utilityStmt);
	passes_next = false;
	rp_utility_continue(call);
}

void
rp_join_guard_truncate_utility(RpUtilityCall *call)
{
	ListCell *cell;

	if (may_be_joining() || rows_are_outdated())
	{
		foreach(cell, castNode(TruncateStmt, call->planned->utilityStmt)->relations)
			table_check(RangeVarGetRelid(lfirst_node(RangeVar, cell), NoLock, true));
	}
	rp_utility_continue(call);
}

void
rp_join_guard_pass_next(void)
{
	passes_next = true;
}

void
rp_join_guard_table(Oid relid)
{
	RpArg table = rp_arg_oid(relid);

	(void) rp_catalog_execute(
		"INSERT INTO replp2p.join_tables (relation, donor_relation, donor_file, columns_here)"
		" VALUES ($1, 0, 0, '') ON CONFLICT DO NOTHING",
		SPI_OK_INSERT, &table, 1);
}

void
rp_join_guard_all(void)
{
	if (!rp_catalog_has_row("outdated_rows"))
		(void) rp_catalog_execute(
			"INSERT INTO replp2p.outdated_rows VALUES (clock_timestamp()) ON CONFLICT DO NOTHING",
			SPI_OK_INSERT, NULL, 0);
}

char *
rp_join_rights_fingerprint(void)
{
	return rp_catalog_text(
		"SELECT concat(datdba, ARRAY(SELECT to_jsonb(m) - '{oid,grantor}'::text[] FROM "
		"pg_auth_members m ORDER BY 1),"
		" ARRAY(SELECT (oid, rolsuper, rolinherit, rolbypassrls, rolcanlogin) FROM pg_authid"
		" ORDER BY oid)) FROM pg_database WHERE datname = current_database()",
		NULL, 0);
}

void
rp_join_guard_rights(const char *before)
{
	if (strcmp(before, rp_join_rights_fingerprint()) != 0)
		rp_join_guard_all();
}
