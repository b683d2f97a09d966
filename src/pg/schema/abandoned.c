/*
 * abandoned.c
 *	  What a failed command with CONCURRENTLY has left on this node.
 *
 * CREATE INDEX commits an invalid index first, and is sent only when that is valid. After an error
 * or a crash, the index remains on one node. There it would take a name that other nodes can use,
 * and a rewrite of its table would make it valid. So it is dropped before any command of another
 * node, and before an ALTER TABLE of this one that locks the table anyway. Until then the user can
 * drop it, as on one server.
 *
 * Other invalid indexes do exist on all nodes, as after an interrupted DROP INDEX CONCURRENTLY. So
 * an index is marked until it is sent. That takes a security label, which ends with its object.
 *
 * DETACH PARTITION commits a CHECK constraint first. Other nodes detach in one step, and add none.
 * So the constraint is marked, and is dropped by whichever command completes the detach.
 *
 * Called by send/ and run/run.c.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/xact.h"
#include "catalog/dependency.h"
#include "catalog/pg_index.h"
#include "catalog/namespace.h"
#include "catalog/pg_class.h"
#include "catalog/pg_constraint.h"
#include "catalog/pg_inherits.h"
#include "commands/seclabel.h"
#include "storage/lmgr.h"
#include "utils/lsyscache.h"
#include "utils/snapmgr.h"
#include "utils/syscache.h"

#include "node/names.h"
#include "node/workers/worker.h"
#include "query/catalog.h"
#include "schema/abandoned.h"
#include "schema/touched.h"
#include "tables/placement_label.h"

/* Like all our providers, these begin with RP_SCHEMA. */
#define UNSENT_PROVIDER RP_SCHEMA "_unsent"
#define DETACH_PROVIDER RP_SCHEMA "_detach"

static Oid table_of_invalid(Oid index);
static void object_drop(Oid class_id, Oid object);

void
rp_abandoned_mark(Oid index, bool is_unsent)
{
	PushActiveSnapshot(GetTransactionSnapshot());
	SetSecurityLabel(&(ObjectAddress) {RelationRelationId, index}, UNSENT_PROVIDER,
					 is_unsent ? "unsent" : NULL);
	PopActiveSnapshot();
}

void
rp_abandoned_drop(Oid table)
{
	ListCell *cell;

	foreach(cell, rp_labeled_objects(UNSENT_PROVIDER))
	{
		Oid index = lfirst_oid(cell);
		Oid indexed = table_of_invalid(index);

		if (!OidIsValid(indexed) ||
			(OidIsValid(table) &&
			 !list_member_oid(find_all_inheritors(table, NoLock, NULL), indexed)))
			continue;
		LockRelationOid(indexed, AccessExclusiveLock);
		if (table_of_invalid(index) != indexed)
			continue; /* its command was still running */
		ereport(rp_in_worker ? LOG : NOTICE,
				errmsg("dropping invalid index \"%s\"", get_rel_name(index)),
				errdetail("CREATE INDEX CONCURRENTLY has failed, so no other node has it."));
		object_drop(RelationRelationId, index);
	}
}

Oid
rp_abandoned_attached(void)
{
	ListCell *cell;

	foreach(cell, rp_labeled_objects(UNSENT_PROVIDER))
	{
		if (get_rel_relispartition(lfirst_oid(cell)))
			return lfirst_oid(cell);
	}
	return InvalidOid;
}

void
rp_abandoned_check_mark(Oid constraint)
{
	PushActiveSnapshot(GetTransactionSnapshot());
	SetSecurityLabel(&(ObjectAddress) {ConstraintRelationId, constraint}, DETACH_PROVIDER,
					 "unsent");
	PopActiveSnapshot();
}

void
rp_abandoned_checks_drop(void)
{
	ListCell *cell;

	foreach(cell, rp_labeled_objects(DETACH_PROVIDER))
	{
		RpArg args[] = {rp_arg_oid(lfirst_oid(cell))};

		CommandCounterIncrement();
		if (rp_catalog_execute("SELECT FROM pg_constraint WHERE oid = $1 AND NOT EXISTS ("
							   " SELECT FROM pg_inherits WHERE inhdetachpending"
							   " AND inhrelid IN (SELECT pg_partition_ancestors(conrelid)::oid))",
							   SPI_OK_SELECT, args, lengthof(args)) > 0)
			object_drop(ConstraintRelationId, lfirst_oid(cell));
	}
}

AlterTableStmt *
rp_abandoned_detach_resume(AlterTableStmt *alter)
{
	const AlterTableCmd *part = alter->cmds != NIL ? linitial(alter->cmds) : NULL;
	Oid partition = part != NULL && part->subtype == AT_DetachPartition
						? RangeVarGetRelid(castNode(PartitionCmd, part->def)->name, NoLock, true)
						: InvalidOid;

	if (!get_rel_relispartition(partition) || !PartitionHasPendingDetach(partition))
		return alter;
	alter = copyObject(alter);
	linitial_node(AlterTableCmd, alter->cmds)->subtype = AT_DetachPartitionFinalize;
	return alter;
}

/* Return the table of an index, or InvalidOid if the index is valid or gone. */
static Oid
table_of_invalid(Oid index)
{
	HeapTuple tuple = SearchSysCacheCopy1(INDEXRELID, ObjectIdGetDatum(index));
	Form_pg_index form = tuple != NULL ? (Form_pg_index) GETSTRUCT(tuple) : NULL;

	return form != NULL && !form->indisvalid ? form->indrelid : InvalidOid;
}

static void
object_drop(Oid class_id, Oid object)
{
	/* this is no part of the command that other nodes compare */
	RpTouched *watched = rp_touched_watch(NULL);

	PG_TRY();
	{
		performDeletion(&(ObjectAddress) {class_id, object}, DROP_RESTRICT,
						PERFORM_DELETION_INTERNAL);
	}
	PG_FINALLY();
	{
		(void) rp_touched_watch(watched);
	}
	PG_END_TRY();
	CommandCounterIncrement();
}
