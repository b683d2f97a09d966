/*
 * truncate.c
 *	  Applies a TRUNCATE.
 *
 * If its origin had seen everything that is applied here, the tables are truncated. Otherwise only
 * the rows that do not overrule the TRUNCATE are deleted (versions/recall.h). The rows are also
 * deleted if a foreign key of another table refers to them, since the server refuses to truncate
 * then. The referencing table can be an unlogged table, for example, which the origin has truncated
 * and not sent. The deleted rows that the origin had not seen go to the conflict history
 * (lost_rows.c).
 *
 * Triggers that are ENABLE ALWAYS or ENABLE REPLICA fire on a TRUNCATE. They run as the owner of
 * their table (rights/owner.h), and an error in a trigger makes the TRUNCATE fail. If rows are
 * deleted instead, the triggers for deleted rows fire (rows/triggers.h). The server fires all
 * triggers of a TRUNCATE as one role. So the tables of each owner are then truncated separately. If
 * a foreign key prevents that, the rows are deleted.
 *
 * The TRUNCATE of a reload has seen all rows, fires no trigger, and ignores foreign keys. Its
 * command has emptied the table already, unless an operator has run that by hand.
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

#include "apply/write/change.h"
#include "apply/write/control.h"
#include "apply/write/keyless.h"
#include "apply/write/lost_rows.h"
#include "apply/write/truncate.h"
#include "conflict/displaced.h"
#include "conflict/stand_ins.h"
#include "conflict/tracked.h"
#include "node/progress/progress.h"
#include "rights/owner.h"
#include "rights/table_role.h"
#include "rows/key_notes.h"
#include "rows/row.h"
#include "rows/triggers.h"
#include "server/compat_tables.h"
#include "server/table_files.h"
#include "support/replica_trigger.h"
#include "versions/key_index.h"
#include "versions/recall.h"
#include "versions/row_version.h"
#include "versions/step.h"
#include "wal/barrier.h"

static void table_empty(const RpRelationMap *map);
static bool referencing_add(List **rels);
static bool tables_truncate(List *rels, bool restart_sequences);
static bool all_is_past(RpApplyTransaction *txn);
static void truncate_by_version(RpApplyTransaction *txn, RpOpenRelation *open);
static void displaced_truncate(RpApplyTransaction *txn, Oid relid);

void
rp_apply_truncate(RpApplyTransaction *txn, List *maps, uint8 flags)
{
	List *rels = NIL;
	ListCell *cell;
	bool is_reload = (flags & P2P_TRUNCATE_RELOAD) != 0;
	bool has_seen_all;
	bool truncates;

	rp_apply_require_alone(txn);
	txn->step = rp_step_removing(txn->item);
	rp_apply_close_relations(txn); /* open relations hold indexes open, which TRUNCATE refuses */
	foreach(cell, maps)
	{
		RpRelationMap *map = lfirst(cell);

		rp_control_table_refuse(map);
		if (is_reload)
			table_empty(map);
		rels = lappend(rels, table_open(map->relid, NoLock));
	}
	rp_barrier(txn->node, 0); /* now all local changes of these locked tables have versions */
	has_seen_all = is_reload || all_is_past(txn);
	truncates = is_reload || (has_seen_all && referencing_add(&rels) &&
							  tables_truncate(rels, (flags & P2P_TRUNCATE_RESTART_SEQS) != 0));
	foreach(cell, maps)
	{
		RpOpenRelation *open = rp_apply_relation_of(txn, lfirst(cell));
		const RpTableHandlers *handlers = rp_handlers_of(open->map->relid);

		rp_key_notes_shrink(open->rel);
		if (!has_seen_all)
			rp_lost_rows_before_truncate(txn, open);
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
			displaced_truncate(txn, relid);
	}
	foreach(cell, rels)
		table_close(lfirst(cell), NoLock);
	txn->changes++;
	CommandCounterIncrement();
}

static void
table_empty(const RpRelationMap *map)
{
	RpOwner before;

	rp_owner_begin(map->role, &before);
	rp_table_files_renew(map->relid);
	rp_owner_end(&before);
}

static List *
oids_of(const List *rels)
{
	List *oids = NIL;
	const ListCell *cell;

	foreach(cell, rels)
		oids = lappend_oid(oids, RelationGetRelid((Relation) lfirst(cell)));
	return oids;
}

/*
 * Add the partitioned tables whose foreign keys refer to these tables. They have no rows of their
 * own, so they are not sent. Return false if another table refers to them.
 */
static bool
referencing_add(List **rels)
{
	List *more;
	ListCell *cell;

	while ((more = heap_truncate_find_FKs(oids_of(*rels))) != NIL)
	{
		foreach(cell, more)
		{
			if (get_rel_relkind(lfirst_oid(cell)) != RELKIND_PARTITIONED_TABLE)
				return false;
		}
		foreach(cell, more)
			*rels = lappend(*rels, table_open(lfirst_oid(cell), AccessExclusiveLock));
	}
	return true;
}

static bool
triggers_fire(const List *rels)
{
	const ListCell *cell;

	foreach(cell, rels)
	{
		const TriggerDesc *triggers = ((Relation) lfirst(cell))->trigdesc;

		for (int i = 0; triggers != NULL && i < triggers->numtriggers; i++)
		{
			if (TRIGGER_FOR_TRUNCATE(triggers->triggers[i].tgtype) &&
				rp_trigger_fires_on_replica(&triggers->triggers[i]))
				return true;
		}
	}
	return false;
}

static Oid
owner_of(const ListCell *rel)
{
	return ((Relation) lfirst(rel))->rd_rel->relowner;
}

/* Return a list of tables for each owner. */
static List *
tables_by_owner(const List *rels)
{
	List *rest = list_copy(rels);
	List *by_owner = NIL;

	while (rest != NIL)
	{
		Oid owner = owner_of(list_head(rest));
		List *owned = NIL;
		ListCell *cell;

		foreach(cell, rest)
		{
			if (owner_of(cell) != owner)
				continue;
			owned = lappend(owned, lfirst(cell));
			rest = foreach_delete_current(rest, cell);
		}
		by_owner = lappend(by_owner, owned);
	}
	return by_owner;
}

/* With several owners, the server becomes each of them for its indexes, but not for triggers. */
static void
truncate_execute(List *rels, bool has_one_owner, bool restart_sequences)
{
	RpOwner before;

	if (has_one_owner)
		rp_owner_begin(rp_truncate_role(rels), &before);
	else
		rp_owner_begin_several(&before);
	rp_truncate(rels, oids_of(rels), oids_of(rels), restart_sequences); /* for subscribers */
	rp_owner_end(&before);
}

/* Truncate the tables as their owners. Return false, with nothing done, if that is not possible. */
static bool
tables_truncate(List *rels, bool restart_sequences)
{
	List *by_owner = tables_by_owner(rels);
	ListCell *cell;

	if (list_length(by_owner) > 1 && !triggers_fire(rels))
	{
		truncate_execute(rels, false, restart_sequences);
		return true;
	}
	foreach(cell, by_owner)
	{
		if (heap_truncate_find_FKs(oids_of(lfirst(cell))) != NIL)
			return false;
	}
	foreach(cell, by_owner)
		truncate_execute(lfirst(cell), true, restart_sequences);
	return true;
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

/* Remove the rows that do not survive the TRUNCATE. The table is locked. */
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
		if (!rp_stand_in_original(txn, open, open->local, &version, NULL))
			version = rp_row_version(txn, open, open->local);
		if (!rp_row_survives_truncate(txn, open, version))
			rp_row_delete(open, open->local);
		rp_triggers_continue();
	}
	table_endscan(scan);
	UnregisterSnapshot(snapshot);
}

static void
displaced_truncate(RpApplyTransaction *txn, Oid relid)
{
	ListCell *cell;

	if (!rp_displaced_may_be_in_table(relid))
		return;
	rp_displaced_truncate(txn, relid);
	foreach(cell, rp_displaced_list(relid, NULL, INT_MAX))
	{
		const RpDisplacedRow *row = lfirst(cell);

		if (!rp_recall_overrules(txn, &(RpRecallKey) {relid, row->hash, row->version}))
			rp_displaced_forget(relid, row->hash);
	}
}
