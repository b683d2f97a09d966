/*
 * worker.c
 *	  The placement worker: fills and drops the replicas of this node.
 *
 * The health worker starts it when there is something to do (places.c). For each table, it
 *
 *	  - rewrites the list of replicas, if other nodes are to have the replicas;
 *	  - fills the local replica, if this node is to have one (fill.c). Until that is complete, the
 *		table is set aside, and nobody reads it here;
 *	  - takes the statistics of a table of which this node has no replica, for the planner;
 *	  - drops the rows here, if this node is not on the list any more. Before that, the nodes on the
 *		list must confirm that they have a replica. They do that by answering a FETCH (serve.c).
 *
 * A step that fails is retried after the health worker's next check, and health() reports it if
 * that goes on. Each run of the worker fills from the next donor, so no single one can prevent a
 * replica. core/p2p_place.c says why no order of events loses the last replica.
 */
#include "postgres.h"

#include "access/table.h"
#include "access/xact.h"
#include "catalog/partition.h"
#include "miscadmin.h"
#include "replication/origin.h"
#include "storage/lmgr.h"
#include "utils/guc.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/rel.h"
#include "utils/snapmgr.h"

#include "conflict/history.h"
#include "conflict/writing.h"
#include "node/lifecycle/at_commit.h"
#include "node/subjects/copying.h"
#include "node/workers/worker.h"
#include "placement/connection.h"
#include "placement/fill.h"
#include "placement/places.h"
#include "placement/provider.h"
#include "placement/request.h"
#include "placement/state.h"
#include "placement/statistics.h"
#include "placement/table_lock.h"
#include "placement/worker.h"
#include "query/catalog.h"
#include "rights/command_role.h"
#include "rights/owner.h"
#include "rights/table_role.h"
#include "schema/turn/lock.h"
#include "server/callbacks.h"
#include "server/compat_origins.h"
#include "server/compat_tables.h"
#include "support/crashpoint.h"
#include "support/monotonic.h"
#include "tables/excluded.h"

/*
 * After filling a replica, the worker continues only if its view of the members is younger than
 * this.
 */
#define VIEW_MAX_AGE_US (5 * USECS_PER_SEC)

/* The table for which a step is running, or InvalidOid. */
static Oid advancing = InvalidOid;

void
rp_placement_store(Oid relation, const RpPlacement *placement)
{
	RpOwner before;

	rp_role_begin(rp_table_owner(relation), false, &before);
	rp_placement_publish(relation, placement);
	rp_owner_end(&before);
}

/*
 * Return whether this node is a spoke without a link to a holder that is active. A spoke confirms
 * no replica (serve.c), so no node has dropped its rows in reliance on those here.
 */
static bool
is_beyond_hubs(const RpNodeView *view, int slot)
{
	return view->members[RP_SELF].m.is_spoke && slot > RP_SELF && slot < view->nmembers &&
		   view->members[slot].m.linkage == RP_LINKAGE_NONE &&
		   rp_view_member_state(view, slot) == RP_STATE_ACTIVE;
}

/*
 * Return whether the rows here can be dropped. A replica needs the confirmation of all other listed
 * holders. Leftover rows are no replica, and are of use only if no node has one. So one
 * confirmation is enough for them, and a lost holder does not keep this node from replacing it.
 * ERROR if a necessary confirmation is missing. Returns false if there is no member to ask.
 */
static bool
replicas_are_confirmed(RpNode *node, const RpNodeView *view, const RpPlacedTable *table)
{
	Relation rel = table_open(table->relation, AccessShareLock);
	const char *silent = NULL;
	bool any = false;
	ListCell *cell;

	foreach(cell, table->placement.nodes)
	{
		const RpPlace *place = lfirst(cell);
		int slot = rp_member_by_name(node, place->node);

		if (place->replica_state != P2P_PLACE_HOLDS ||
			strcmp(place->node, node->members[RP_SELF].name) == 0 ||
			(table->has_garbage && (any || !rp_places_is_member(view, place->node))))
			continue;
		if (is_beyond_hubs(view, slot) || rp_replica_confirm(rp_shell(rel), slot) == P2P_FETCH_ROWS)
			any = true;
		else
			silent = place->node;
	}
	if (silent != NULL && !(table->has_garbage && any))
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("node \"%s\" has not confirmed that it has a replica of table \"%s\"",
					   silent, RelationGetRelationName(rel)),
				errdetail("This node keeps its rows until then."));
	table_close(rel, NoLock);
	return any;
}

/*
 * Return whether all listed members have joined again at once, so that none has a replica, and this
 * node is the first holder among them.
 */
static bool
is_first_of_shells(RpNode *node, const RpNodeView *view, const RpPlacedTable *table)
{
	Relation rel = table_open(table->relation, AccessShareLock);
	bool is_first = false;
	bool are_shells = true;
	ListCell *cell;

	foreach(cell, table->placement.nodes)
	{
		const RpPlace *place = lfirst(cell);

		if (strcmp(place->node, view->members[RP_SELF].given_name) == 0)
			is_first = place->replica_state == P2P_PLACE_HOLDS;
		else if (are_shells && rp_places_is_member(view, place->node))
			are_shells = (is_first || place->replica_state != P2P_PLACE_HOLDS) &&
						 rp_replica_confirm(rp_shell(rel), rp_member_by_name(node, place->node)) ==
							 P2P_FETCH_SHELL;
	}
	table_close(rel, AccessShareLock);
	return is_first && are_shells;
}

/* Return whether the list is the same as when this worker has read it. The table is locked. */
static bool
list_is_unchanged(const RpPlacedTable *table)
{
	ListCell *cell;

	foreach(cell, rp_placed_tables(rp_node_view_required(), false))
	{
		const RpPlacedTable *found = lfirst(cell);

		if (found->relation == table->relation)
			return strcmp(found->version, table->version) == 0 &&
				   found->is_retained == table->is_retained;
	}
	return false;
}

/* Remove the rows of a table here. This is not replicated. */
static void
rows_drop(RpNode *node, Oid relation)
{
	Relation rel = table_open(relation, AccessExclusiveLock);
	RpOwner before;

	Assert(replorigin_session_origin == RP_COPY_ORIGIN); /* or all nodes would drop their rows */
	rp_aside_remove(relation);
	rp_aside_add(relation, RP_ASIDE_EMPTIED);
	rp_owner_begin(rp_truncate_role(list_make1(rel)), &before);
	rp_truncate(list_make1(rel), list_make1_oid(relation), NIL, false);
	rp_owner_end(&before);
	table_close(rel, NoLock);
	rp_shells_changed(relation);
	/*
	 * apply must look at aside_tables from now on, and not only when the members are loaded again
	 */
	pg_atomic_fetch_add_u32(&node->aside_tables, 1);
	rp_members_changed(node);
	RP_CRASH_POINT("placement_drop");
}

/* The rows here are all that is left of the table. Let clients use them. */
static void
rows_keep(RpNode *node, Oid relation)
{
	rp_aside_remove(relation);
	rp_shells_changed(relation);
	rp_members_changed(node);
	rp_conflict_note_replaced(
		relation, "no other node had a replica, so the last writes to this table may be lost");
	ereport(WARNING,
			errmsg("table \"%s\" has the rows that this node had before it joined the group again",
				   get_rel_name(relation)),
			errdetail("No other node had a replica. What was written since is lost, and a former "
					  "leader keeps its void commits in this table."),
			errhint("Keep at least two replicas of a table: see replp2p.set_placement()."));
}

/* Return the ancestors of a partition, the nearest one first. */
static List *
ancestors_of(Oid relation)
{
	return get_rel_relispartition(relation) ? get_partition_ancestors(relation) : NIL;
}

/*
 * Drop the replica here, or what is left of one, if that is safe. A table without a list is on all
 * other nodes.
 */
static void
replica_drop(RpNode *node, const RpNodeView *view, const RpPlacedTable *table)
{
	if (table->is_listed && !replicas_are_confirmed(node, view, table))
		return;
	rp_placement_lock_for_drop(node, table->relation, ancestors_of(table->relation));
	if (list_is_unchanged(table))
		rows_drop(node, table->relation);
}

/* Return the slots of the reachable members that are on the list or that are not. */
static List *
donors_find(RpNode *node, const RpPlacedTable *table, bool listed)
{
	List *slots = NIL;

	for (int slot = RP_SELF + 1; slot < node->nmembers; slot++)
	{
		if (rp_holder_may_serve(node, slot, &table->placement, listed))
			slots = lappend_int(slots, slot);
	}
	return slots;
}

/*
 * Fill the local replica from a node on the list, or else from one that has not dropped its replica
 * yet.
 */
static void
replica_make(RpNode *node, const RpPlacedTable *table, RpReplicaFill *fill)
{
	List *donors = donors_find(node, table, true);

	if (donors == NIL)
		donors = donors_find(node, table, false);
	/* this can take hours, and VACUUM must not wait for a snapshot */
	PopActiveSnapshot();
	InvalidateCatalogSnapshot();
	if (donors == NIL)
		ereport(ERROR, errcode(ERRCODE_CONNECTION_FAILURE),
				errmsg("could not reach a node that has a replica of table \"%s\"",
					   get_rel_name(table->relation)),
				errhint("This is tried again."));
	fill->node = node;
	fill->donor =
		list_nth_int(donors, (int) (node->placement->runs % (uint32) list_length(donors)));
	rp_copying_begin(node, &node->members[fill->donor].origin.id, true);
	rp_replica_fill(fill, table->relation);
}

/*
 * Mark this node in the list. It moves to the end, because the first node decides who else is on it
 * (places.c).
 */
static void
own_state_write(const RpNodeView *view, RpPlacedTable *table, P2pReplicaState replica_state)
{
	RpPlace *own = rp_placement_entry(&table->placement, view->members[RP_SELF].given_name);

	own->replica_state = replica_state;
	own->since = view->now;
	table->placement.nodes = lappend(list_delete_ptr(table->placement.nodes, own), own);
	rp_placement_store(table->relation, &table->placement);
}

/* Return whether the next step for a table is to fill the local replica. */
static bool
is_copied(const RpPlacedTable *table)
{
	return table->step == P2P_PLACE_FILL && !table->has_garbage;
}

/*
 * Lock a table for its next step. Two steps take a weak lock, which lets the list change meanwhile.
 * A fill takes a long time; at worst this node gets a replica that it no longer needs. A drop would
 * otherwise deadlock with set_placement(), and rechecks the list under a stronger lock.
 */
static void
table_lock(const RpPlacedTable *table)
{
	bool drops = table->has_garbage ? !table->is_only : table->step == P2P_PLACE_DROP;
	List *above = is_copied(table) ? ancestors_of(table->relation) : NIL;

	/*
	 * a fill reads the bounds of a partition's ancestors, so lock these first, as ALTER TABLE does
	 */
	for (int i = list_length(above) - 1; i >= 0; i--)
		LockRelationOid(list_nth_oid(above, i), AccessShareLock);
	LockRelationOid(table->relation, is_copied(table) ? RowExclusiveLock
									 : drops          ? AccessShareLock
													  : ShareUpdateExclusiveLock);
}

/* Do the next step for a table. If it fills the replica, it sets *fill. */
static void
table_advance(RpNode *node, const RpNodeView *view, RpPlacedTable *table, RpReplicaFill *fill)
{
	if (table->replans || table->step == P2P_PLACE_SAY_HOLDS || table->step == P2P_PLACE_SAY_FILLS)
		rp_schema_lock(node, RP_SCHEMA_LIST); /* nobody else writes a list now */
	if (table->has_garbage && !table->is_only)
		table->is_only = is_first_of_shells(node, view, table);
	table_lock(table);
	if (!list_is_unchanged(table))
		return;
	if (table->replans)
		rp_placement_store(table->relation,
						   rp_places_are_all(view, &table->placement) ? NULL : &table->placement);
	if (table->is_only)
		rows_keep(node, table->relation);
	else if (table->has_garbage)
		replica_drop(node, view, table);
	if (table->has_garbage)
		return;
	switch (table->step)
	{
		case P2P_PLACE_REST:
			if (table->lacks_statistics)
				rp_statistics_take(table->relation);
			break;
		case P2P_PLACE_FILL:
			replica_make(node, table, fill);
			break;
		case P2P_PLACE_SAY_HOLDS:
			own_state_write(view, table, P2P_PLACE_HOLDS);
			break;
		case P2P_PLACE_SAY_FILLS:
			own_state_write(view, table, P2P_PLACE_FILLS);
			break;
		case P2P_PLACE_DROP:
			replica_drop(node, view, table);
			break;
	}
}

/* Error context callback. */
static void
step_context(void *table)
{
	errcontext(
		"creating or dropping replicas of the table with OID %u, which is tried again after an "
		"error",
		((RpPlacedTable *) table)->relation);
}

/* Note for health() that the running step has failed, unless another table is noted. */
static void
failure_note(RpNode *node, const char *message, bool quotes_rows)
{
	RpPlacementFailure *failure = &node->placement->failure;

	LWLockAcquire(&node->placement->job.lock, LW_EXCLUSIVE);
	if (!OidIsValid(failure->relation))
		*failure = (RpPlacementFailure) {advancing};
	if (failure->relation == advancing)
	{
		failure->count++;
		rp_error_set(&failure->error, message, NULL, quotes_rows);
	}
	LWLockRelease(&node->placement->job.lock);
}

/* Exit callback. */
static void
worker_exits(int code, Datum node)
{
	if (OidIsValid(advancing))
		failure_note((RpNode *) DatumGetPointer(node),
					 "the worker was terminated, for example to let a schema change through",
					 false);
}

/*
 * Do the next step for a table in a transaction of its own. After an error, log it and return
 * false: the step is retried later.
 */
static bool
table_try(RpNode *node, const RpNodeView *view, RpPlacedTable *table, MemoryContext memory)
{
	RpReplicaFill *fill = palloc0_object(RpReplicaFill);
	ErrorData *volatile error = NULL;
	ErrorContextCallback context = {error_context_stack, step_context, table};

	error_context_stack = &context;
	advancing = table->relation;
	rp_writing_begin();
	/* capture does not send what these steps do to rows */
	if (table->has_garbage || table->step == P2P_PLACE_DROP || table->step == P2P_PLACE_FILL)
	{
		replorigin_session_origin = RP_COPY_ORIGIN;
		replorigin_session_origin_lsn = InvalidXLogRecPtr;
		replorigin_session_origin_timestamp = 0;
	}
	PG_TRY();
	{
		table_advance(node, view, table, fill);
		if (ActiveSnapshotSet())
			PopActiveSnapshot();
		CommitTransactionCommand();
		replorigin_session_origin = InvalidRepOriginId;
		MemoryContextSwitchTo(memory);
		if (fill->node != NULL)
			rp_replica_fill_end(fill, table->relation);
	}
	PG_CATCH();
	{
		MemoryContextSwitchTo(memory);
		error = CopyErrorData();
		EmitErrorReport();
		FlushErrorState();
		rp_writing_abort();
	}
	PG_END_TRY();
	error_context_stack = context.previous;
	rp_copying_end(node);
	pg_atomic_write_u32(&node->placement->filling_xid, InvalidTransactionId);
	replorigin_session_origin = InvalidRepOriginId;
	if (error != NULL)
	{
		failure_note(node, error->message, rp_error_quotes_rows(error->sqlerrcode));
		rp_replica_fills_abandon(node);
	}
	advancing = InvalidOid;
	MemoryContextSwitchTo(memory);
	return error == NULL;
}

/* Set *view, and return the tables with an OID greater than `after` for which a step is due. */
static List *
tables_load(Oid after, RpNodeView **view, MemoryContext memory)
{
	List *tables;

	StartTransactionCommand();
	PushActiveSnapshot(GetTransactionSnapshot());
	MemoryContextSwitchTo(memory);
	*view = rp_node_view();
	tables = *view == NULL ? NIL : rp_placed_tables(*view, true);
	PopActiveSnapshot();
	CommitTransactionCommand();
	MemoryContextSwitchTo(memory);
	while (tables != NIL && ((RpPlacedTable *) linitial(tables))->relation <= after)
		tables = list_delete_first(tables);
	return tables;
}

/* Run the worker. */
void
rp_placement_main(Datum dboid)
{
	RpNode *node = rp_worker_open_helper(DatumGetObjectId(dboid), "placement");
	MemoryContext memory =
		AllocSetContextCreate(TopMemoryContext, "replp2p placement", ALLOCSET_DEFAULT_SIZES);
	RpNodeView *view;
	List *tables;

	if (!rp_job_reserve(&node->placement->job, 0))
		return;
	SetConfigOption("lock_timeout", "10s", PGC_SUSET, PGC_S_OVERRIDE);
	rp_before_exit(worker_exits, PointerGetDatum(node));
	node->placement->runs++;
	rp_replica_fills_abandon(node); /* an earlier worker may have ended in the last step */
	tables = tables_load(InvalidOid, &view, memory);
	while (tables != NIL)
	{
		RpPlacedTable *table = linitial(tables);
		bool succeeded;

		if (table->lacks_statistics)
		{
			StartTransactionCommand();
			rp_statistics_postpone(table->relation);
			CommitTransactionCommand();
		}
		succeeded = table_try(node, view, table, memory);
		/* a fill may have taken hours: then the view of the members is stale */
		if (table->step != P2P_PLACE_FILL || rp_monotonic_us() - view->now_us <= VIEW_MAX_AGE_US)
			tables = list_delete_first(tables);
		else if (succeeded)
			break; /* the next worker announces the replica first */
		else
			tables = tables_load(table->relation, &view, memory);
	}
}

/*
 * Forget the failures of a table whose replica here is as it should be. The tables with a step that
 * is due would not tell: they lack those for which a schema change waits.
 */
static void
failure_review(RpNode *node, const RpNodeView *view)
{
	RpPlacementFailure *failure = &node->placement->failure;
	Oid relation = ((volatile RpPlacementFailure *) failure)->relation;
	ListCell *cell;

	if (!OidIsValid(relation))
		return;
	foreach(cell, rp_placed_tables(view, false))
	{
		const RpPlacedTable *table = lfirst(cell);

		if (table->relation == relation && (table->step != P2P_PLACE_REST || table->replans))
			return;
	}
	LWLockAcquire(&node->placement->job.lock, LW_EXCLUSIVE);
	memset(failure, 0, sizeof(*failure));
	LWLockRelease(&node->placement->job.lock);
}

bool
rp_placement_start(RpNode *node, const RpNodeView *view)
{
	bool is_due = view->status == RP_NODE_ACTIVE && rp_placements_exist() &&
				  rp_placed_tables(view, true) != NIL;

	failure_review(node, view);
	if (is_due && !OidIsValid(rp_job_database(&node->placement->job)))
		(void) rp_worker_start(node->dboid, "placement", "rp_placement_main", 0, NULL);
	return is_due;
}
