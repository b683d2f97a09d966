/*
 * guard_trigger.c
 *	  Keeps the trigger of a received table in place and enabled.
 *
 * Only a trigger sees each written row: that of a statement, of COPY and of a subscription, in any
 * partition. So one rule protects the rows (guard.c): after each command, the trigger of a received
 * table is as receive_table() has created it, and is ENABLE ALWAYS.
 *
 *	  the command								what happens
 *	  creates, disables or enables the trigger	it becomes ENABLE ALWAYS
 *	  drops, renames or replaces it				ERROR
 *	  clones it for an attached partition		ERROR if the feed covers a row of that table
 *
 * So a loader can run DISABLE TRIGGER ALL on all tables, and then write the rows that are its own.
 * Each member enables its trigger itself. Members of release 0.2.0 do not, so a comparison of
 * schemas ignores the mode (schema/facts/objects.c).
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "access/xact.h"
#include "catalog/pg_trigger.h"
#include "commands/trigger.h"
#include "miscadmin.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"
#include "utils/snapmgr.h"

#include "feeds/filter.h"
#include "feeds/guard.h"
#include "feeds/guard_trigger.h"
#include "node/workers/worker.h"
#include "query/catalog.h"
#include "server/compat_tables.h"
#include "tables/feed_label.h"

#define GUARD_TYPE \
	(TRIGGER_TYPE_ROW | TRIGGER_TYPE_INSERT | TRIGGER_TYPE_UPDATE | TRIGGER_TYPE_DELETE)

/* The tables (OIDs) whose trigger one command has touched. */
typedef struct Touched
{
	MemoryContext memory; /* that outlasts the commits of DETACH PARTITION CONCURRENTLY */
	List *tables;
	List *created; /* those on which it has created the trigger */
} Touched;

static Touched *touched = NULL; /* by the innermost running command */

static bool
is_guard_function(Oid function)
{
	return get_func_namespace(function) == rp_schema_oid() &&
		   strcmp(psprintf(RP_SCHEMA ".%s", get_func_name(function)), RP_RECEIVED_FUNCTION) == 0;
}

/* Return the table of a trigger that has our name or our function; otherwise InvalidOid. */
static Oid
guarded_table_of(Oid trigger)
{
	Relation catalog = table_open(TriggerRelationId, AccessShareLock);
	Oid table = InvalidOid;
	ScanKeyData key;
	SysScanDesc scan;
	HeapTuple row;

	ScanKeyInit(&key, Anum_pg_trigger_oid, BTEqualStrategyNumber, F_OIDEQ,
				ObjectIdGetDatum(trigger));
	scan = systable_beginscan(catalog, TriggerOidIndexId, true, SnapshotSelf, 1, &key);
	if ((row = systable_getnext(scan)) != NULL)
	{
		const FormData_pg_trigger *form = (Form_pg_trigger) GETSTRUCT(row);

		if (strcmp(NameStr(form->tgname), RP_RECEIVED_TRIGGER) == 0 ||
			is_guard_function(form->tgfoid))
			table = form->tgrelid;
	}
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
	return table;
}

void
rp_guard_trigger_access(ObjectAccessType access, Oid class_id, Oid object_id, int sub_id, void *arg)
{
	Oid table =
		class_id == TriggerRelationId && touched != NULL ? guarded_table_of(object_id) : InvalidOid;
	MemoryContext old;

	if (!OidIsValid(table))
		return;
	old = MemoryContextSwitchTo(touched->memory);
	touched->tables = lappend_oid(touched->tables, table);
	if (access == OAT_POST_CREATE)
		touched->created = lappend_oid(touched->created, table);
	MemoryContextSwitchTo(old);
}

/* Return the trigger of a table if it is as receive_table() creates it; otherwise NULL. */
static const Trigger *
guard_find(Relation rel)
{
	for (int i = 0; rel->trigdesc != NULL && i < rel->trigdesc->numtriggers; i++)
	{
		const Trigger *trigger = &rel->trigdesc->triggers[i];

		if (strcmp(trigger->tgname, RP_RECEIVED_TRIGGER) == 0 &&
			is_guard_function(trigger->tgfoid) && trigger->tgtype == GUARD_TYPE &&
			trigger->tgnattr == 0 && trigger->tgqual == NULL && !trigger->tgdeferrable)
			return trigger;
	}
	return NULL;
}

/* ERROR if a table has a feed whose partner exists. Before DROP EXTENSION, the partners go first.
 */
static void
removal_check(Oid table)
{
	const ListCell *cell;

	foreach(cell, rp_receiving_feeds(table))
	{
		const RpFeed *feed = lfirst(cell);

		if (rp_partner_find(rp_feed_definitions(), feed->partner) != NULL)
			ereport(ERROR, errcode(ERRCODE_DEPENDENT_OBJECTS_STILL_EXIST),
					errmsg("cannot drop or change trigger \"%s\", because table \"%s\" is received "
						   "from partner \"%s\"",
						   RP_RECEIVED_TRIGGER, get_rel_name(table), feed->partner),
					errhint("End the feed by replp2p.stop_table(), which drops the trigger."));
	}
}

/* ERROR if a feed covers a row of a table that has become a partition. */
static void
attached_rows_check(Relation rel, const RpFeed *feed)
{
	const List *filter = rp_filter_make(feed->filter, RelationGetRelid(rel));
	Snapshot snapshot = RegisterSnapshot(GetLatestSnapshot());
	TableScanDesc scan = rp_table_scan_begin(rel, snapshot);
	TupleTableSlot *row = table_slot_create(rel, NULL);

	Assert(rel->rd_rel->relispartition);
	while (table_scan_getnextslot(scan, ForwardScanDirection, row))
	{
		CHECK_FOR_INTERRUPTS();
		if (rp_filter_covers(filter, row))
			rp_received_write_refuse(feed, "attach");
	}
	ExecDropSingleTupleTableSlot(row);
	table_endscan(scan);
	UnregisterSnapshot(snapshot);
}

/* A worker refuses nothing, because the origin of its command has checked that. */
static void
table_follow(Oid table, bool is_attached)
{
	Relation rel = try_table_open(table, ShareRowExclusiveLock);
	const Trigger *guard;
	const ListCell *cell;

	if (rel == NULL)
		return;
	guard = guard_find(rel);
	if (guard == NULL && !rp_in_worker)
		removal_check(table);
	if (guard != NULL && guard->tgenabled != TRIGGER_FIRES_ALWAYS)
	{
		rp_trigger_enable_always(rel, RP_RECEIVED_TRIGGER);
		CommandCounterIncrement();
		Assert(guard_find(rel)->tgenabled == TRIGGER_FIRES_ALWAYS);
	}
	if (is_attached && !rp_in_worker && rel->rd_rel->relkind == RELKIND_RELATION)
		foreach(cell, rp_receiving_feeds(table))
			attached_rows_check(rel, lfirst(cell));
	table_close(rel, NoLock);
}

void
rp_guard_trigger_utility(RpUtilityCall *call)
{
	bool may_attach = IsA(call->planned->utilityStmt, AlterTableStmt);
	Touched *outer = touched;
	Touched own = {CurrentMemoryContext};
	const ListCell *cell;

	touched = &own;
	PG_TRY();
	{
		rp_utility_continue(call);
		touched = NULL;
		if (own.tables != NIL)
			CommandCounterIncrement();
		foreach(cell, own.tables)
			table_follow(lfirst_oid(cell),
						 may_attach && list_member_oid(own.created, lfirst_oid(cell)));
	}
	PG_FINALLY();
	{
		touched = outer;
	}
	PG_END_TRY();
}
