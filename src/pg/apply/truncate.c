/*
 * truncate.c
 *	  Applies a TRUNCATE.
 *
 * If its origin had seen everything that is applied here, the tables are truncated. Otherwise only
 * the rows whose versions are not greater than that of the TRUNCATE are deleted. The rows are also
 * deleted if a foreign key of another table refers to them, since the server refuses to truncate
 * then. The referencing table can be an unlogged table, for example, which the origin has truncated
 * and not sent.
 *
 * Triggers that are ENABLE ALWAYS or ENABLE REPLICA fire on a TRUNCATE. They run as the owner of
 * their table (support/owner.h), and an error in a trigger makes the TRUNCATE fail. If rows are
 * deleted instead, the triggers for deleted rows fire (rows/triggers.h).
 *
 * Called by commit.c.
 */
#include "postgres.h"

#include "access/table.h"
#include "access/tableam.h"
#include "access/xact.h"
#include "catalog/heap.h"
#include "catalog/pg_trigger.h"
#include "commands/trigger.h"
#include "miscadmin.h"
#include "storage/lmgr.h"
#include "utils/lsyscache.h"
#include "utils/snapmgr.h"

#include "apply/change.h"
#include "apply/keyless.h"
#include "apply/truncate.h"
#include "conflict/displaced.h"
#include "conflict/tracked.h"
#include "node/progress.h"
#include "rows/row.h"
#include "rows/step.h"
#include "rows/triggers.h"
#include "support/code_role.h"
#include "support/compat.h"
#include "support/owner.h"
#include "support/replica_trigger.h"
#include "versions/key_index.h"
#include "versions/row_version.h"
#include "wal/barrier.h"

static bool referencing_add(List **rels, List **relids);
static void tables_truncate(List *rels, List *relids, bool restart_sequences);
static void triggers_refuse(List *rels);
static bool all_is_past(RpApplyTransaction *txn);
static void truncate_by_version(RpApplyTransaction *txn, RpOpenRelation *open);

void
rp_apply_truncate(RpApplyTransaction *txn, List *maps, uint8 flags)
{
	List *rels = NIL;
	List *relids = NIL;
	ListCell *cell;
	bool truncates;

	rp_apply_alone(txn);
	txn->step = rp_step_removing(txn->item);
	rp_apply_close_relations(txn); /* open relations hold indexes open, which TRUNCATE refuses */
	foreach(cell, maps)
	{
		RpRelationMap *map = lfirst(cell);

		rp_apply_insert_only(map);
		rels = lappend(rels, table_open(map->relid, NoLock));
		relids = lappend_oid(relids, map->relid);
	}
	rp_barrier(txn->node, 0); /* now all local changes of these locked tables have versions */
	truncates = all_is_past(txn) && referencing_add(&rels, &relids);
	if (truncates)
		tables_truncate(rels, relids, (flags & P2P_TRUNCATE_RESTART_SEQS) != 0);
	foreach(cell, maps)
	{
		RpOpenRelation *open = rp_apply_relation_of(txn, lfirst(cell));
		const RpTableHandlers *handlers = rp_handlers_of(open->map->relid);

		if (handlers != NULL && handlers->tracked)
			rp_tracked_truncate(txn, open);
		else if (!truncates && open->map->has_key)
			truncate_by_version(txn, open);
		else if (!truncates)
			rp_keyless_truncate(txn, open);
	}
	foreach(cell, maps)
	{
		Oid relid = ((RpRelationMap *) lfirst(cell))->relid;
		const RpTableHandlers *handlers = rp_handlers_of(relid);

		rp_keyindex_truncate(relid, &txn->slot_version);
		if (handlers == NULL || !handlers->tracked)
			rp_displaced_truncate(txn, relid);
	}
	foreach(cell, rels)
		table_close(lfirst(cell), NoLock);
	txn->changes++;
	CommandCounterIncrement();
}

/*
 * Add the partitioned tables whose foreign keys refer to these tables. They have no rows of their
 * own, so they are not sent. Return false if another table refers to them.
 */
static bool
referencing_add(List **rels, List **relids)
{
	List *more;
	ListCell *cell;

	while ((more = heap_truncate_find_FKs(*relids)) != NIL)
	{
		foreach(cell, more)
		{
			if (get_rel_relkind(lfirst_oid(cell)) != RELKIND_PARTITIONED_TABLE)
				return false;
		}
		foreach(cell, more)
			*rels = lappend(*rels, table_open(lfirst_oid(cell), AccessExclusiveLock));
		*relids = list_concat(*relids, more);
	}
	return true;
}

/*
 * Truncate the tables as their owner. Tables with foreign keys between them must be truncated by
 * one call, even if they have different owners.
 */
static void
tables_truncate(List *rels, List *relids, bool restart_sequences)
{
	Oid owner = InvalidOid;
	bool one_owner = true;
	RpOwner before;
	ListCell *cell;

	foreach(cell, rels)
	{
		Oid of_table = ((Relation) lfirst(cell))->rd_rel->relowner;

		one_owner &= !OidIsValid(owner) || owner == of_table;
		owner = of_table;
	}
	if (rels == NIL)
		return;
	if (!one_owner)
		triggers_refuse(rels);
	/* with several owners, the server becomes each of them for its indexes */
	if (one_owner)
		rp_owner_begin(owner, &before);
	else
		rp_owner_begin_several(&before);
	foreach(cell, rels)
		rp_code_role_truncate(lfirst(cell));
	rp_truncate(rels, relids, DROP_RESTRICT, restart_sequences);
	rp_owner_end(&before);
}

/* Raise an ERROR if a trigger would fire, which the server could run as the worker's user. */
static void
triggers_refuse(List *rels)
{
	ListCell *cell;

	foreach(cell, rels)
	{
		Relation rel = lfirst(cell);
		TriggerDesc *triggers = rel->trigdesc;

		for (int i = 0; triggers != NULL && i < triggers->numtriggers; i++)
		{
			const Trigger *trigger = &triggers->triggers[i];

			if (!TRIGGER_FOR_TRUNCATE(trigger->tgtype) || !rp_trigger_fires_on_replica(trigger))
				continue;
			ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
					errmsg("cannot truncate tables of different owners while trigger \"%s\" on "
						   "table \"%s\" is enabled for replication",
						   trigger->tgname, RelationGetRelationName(rel)),
					errhint("Give the tables one owner, or disable the trigger on this node; the "
							"change is then applied automatically."));
		}
	}
}

/* Return whether the transaction's origin had seen everything that is applied here. */
static bool
all_is_past(RpApplyTransaction *txn)
{
	RpNode *node = txn->node;
	bool past = true;

	LWLockAcquire(&node->progress->lock, LW_SHARED);
	for (int m = 0; m < node->nmembers && past; m++)
	{
		if (m != txn->slot_version.slot)
			past = node->progress->origins[m].applied_seq <=
				   p2p_vector_get(txn->deps, &node->members[m].origin);
	}
	LWLockRelease(&node->progress->lock);
	return past;
}

/* Remove the rows whose version is not greater than the truncate's. The table is locked. */
static void
truncate_by_version(RpApplyTransaction *txn, RpOpenRelation *open)
{
	Snapshot snapshot = RegisterSnapshot(GetLatestSnapshot());
	TableScanDesc scan = rp_table_scan_begin(open->rel, snapshot);

	Assert(CheckRelationLockedByMe(open->rel, AccessExclusiveLock, false));
	while (table_scan_getnextslot(scan, ForwardScanDirection, open->local))
	{
		RpSlotVersion version;

		CHECK_FOR_INTERRUPTS();
		version = rp_row_version(txn, open, open->local);
		if (rp_slot_version_compare(&version, &txn->slot_version) <= 0)
			rp_row_delete(open, open->local);
		rp_triggers_continue();
	}
	table_endscan(scan);
	UnregisterSnapshot(snapshot);
}
