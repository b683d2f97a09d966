/*
 * places.c
 *	  Decides which nodes get replicas of placed tables, and what this node has to do.
 *
 * The health worker checks the lists of all placed tables, and starts a worker if this node has
 * something to do (worker.c). Only one node plans: the first on the list that has a replica and is
 * running. The rules are in core/p2p_place.c.
 *
 * A node can have a replica if it is an active member with the role peer, is no spoke, and is not
 * drained. A member that is temporarily not active keeps its replicas for replp2p.replace_after.
 * After a start of this server, that applies to every member until it is heard from.
 *
 * A node also keeps a replica of each table that it publishes or subscribes to, although it is not
 * on the list then. The server's logical replication knows only the rows that are here. And it
 * keeps a table that it does not replicate: no other node may have its rows.
 */
#include "postgres.h"

#include "access/relation.h"
#include "storage/bufmgr.h"
#include "storage/lmgr.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"

#include "node/workers/worker.h"
#include "placement/absent.h"
#include "placement/places.h"
#include "query/catalog.h"
#include "support/settings.h"
#include "tables/excluded.h"
#include "tables/replicated.h"

/*
 * Return whether a member can have a replica of the table with this list, apart from drain_node().
 */
static bool
can_have(const RpNodeView *view, int slot, const RpPlacement *placement)
{
	const RpMember *m = &view->members[slot].m;
	RpMemberState state;

	if (m->status != RP_MEMBER_ADMITTED || m->role != RP_ROLE_PEER || m->is_spoke ||
		!rp_placement_allows(placement, view->members[slot].given_name))
		return false;
	state = rp_view_member_state(view, slot);
	if (state == RP_STATE_ACTIVE || state == RP_STATE_LEAVING)
		return state == RP_STATE_ACTIVE;
	if (state != RP_STATE_UNREACHABLE && state != RP_STATE_DETECTED &&
		rp_replica_state(placement, view->members[slot].given_name) == P2P_PLACE_NONE)
		return false; /* it is joining */
	return view->now - Max(rp_view_state_since(view, slot), view->status_since) <
		   rp_replace_after_s * USECS_PER_SEC;
}

/* Return the slot of the present member with this name, or -1. */
static int
slot_of(const RpNodeView *view, const char *name)
{
	for (int slot = 0; slot < view->nmembers; slot++)
	{
		if (view->members[slot].m.status == RP_MEMBER_ADMITTED &&
			strcmp(view->members[slot].given_name, name) == 0)
			return slot;
	}
	return -1;
}

bool
rp_places_is_member(const RpNodeView *view, const char *node_name)
{
	return slot_of(view, node_name) >= 0;
}

uint32
rp_places_usable(const RpNodeView *view, const RpPlacement *placement)
{
	uint32 n = 0;

	for (int slot = 0; slot < view->nmembers; slot++)
	{
		const RpPlace *place = rp_placement_find(placement, view->members[slot].given_name);

		n += can_have(view, slot, placement) && (place == NULL || !place->drained);
	}
	return n;
}

/* Order nodes by rank. */
static int
compare_ranks(const ListCell *a, const ListCell *b)
{
	uint64 first = ((RpPlace *) lfirst(a))->rank;
	uint64 second = ((RpPlace *) lfirst(b))->rank;

	return first > second ? -1 : first < second;
}

/*
 * Return the members that are not on the list and can have a replica, the one with the greatest
 * rank first.
 */
static List *
newcomers(const RpNodeView *view, const RpPlacement *placement, P2pReplicaState replica_state)
{
	List *found = NIL;

	for (int slot = 0; slot < view->nmembers; slot++)
	{
		const RpMember *m = &view->members[slot].m;
		RpPlace *place;

		if (!can_have(view, slot, placement) ||
			rp_placement_find(placement, view->members[slot].given_name) != NULL)
			continue;
		place = palloc0_object(RpPlace);
		strlcpy(place->node, view->members[slot].given_name, sizeof(place->node));
		place->replica_state = replica_state;
		place->rank = p2p_place_rank(placement->key, &m->origin.id);
		found = lappend(found, place);
	}
	list_sort(found, compare_ranks);
	return found;
}

/* The order of the list stays, and new nodes come last. So the same node remains the planner. */
bool
rp_places_plan(const RpNodeView *view, RpPlacement *placement, bool everybody_has)
{
	List *nodes = list_concat_copy(placement->nodes,
								   newcomers(view, placement,
											 everybody_has ? P2P_PLACE_HOLDS : P2P_PLACE_NONE));
	P2pPlace *places = palloc0_array(P2pPlace, list_length(nodes) + 1);
	List *kept = NIL;
	uint32 n = 0;
	bool changed;
	ListCell *cell;

	foreach(cell, nodes)
	{
		RpPlace *place = lfirst(cell);
		int slot = slot_of(view, place->node);

		if (slot >= 0)
			place->rank = p2p_place_rank(placement->key, &view->members[slot].m.origin.id);
		places[n++] = (P2pPlace) {place->replica_state,
								  slot >= 0 && can_have(view, slot, placement) && !place->drained,
								  place->rank,
								  slot < 0 || rp_view_member_state(view, slot) != RP_STATE_ACTIVE};
	}
	changed = p2p_place_plan(places, n, placement->wanted);
	foreach(cell, nodes)
	{
		RpPlace *place = lfirst(cell);
		P2pReplicaState replica_state = places[foreach_current_index(cell)].replica_state;

		if (replica_state != place->replica_state || place->since == 0)
			place->since = view->now;
		place->replica_state = replica_state;
		if (replica_state != P2P_PLACE_NONE ||
			(place->drained && rp_places_is_member(view, place->node)))
			kept = lappend(kept, place);
	}
	placement->nodes = kept;
	return changed;
}

/* Return the slot of the first node on a list that has a replica and is running, or -1. */
static int
first_running(const RpNodeView *view, const RpPlacement *placement)
{
	ListCell *cell;

	foreach(cell, placement->nodes)
	{
		const RpPlace *place = lfirst(cell);
		int slot = slot_of(view, place->node);

		if (place->replica_state == P2P_PLACE_HOLDS && slot >= 0 &&
			rp_view_member_state(view, slot) == RP_STATE_ACTIVE)
			return slot;
	}
	return -1;
}

/*
 * Return whether this node must keep its replica, although it is not on the list. The other holders
 * may be gone. Or the list was written by a node that considered this node lost, and has fewer
 * replicas than are wanted.
 */
static bool
replica_is_missed(const RpNodeView *view, const RpPlacement *placement)
{
	const RpPlace *own = rp_placement_find(placement, view->members[RP_SELF].given_name);
	uint32 holders = 0;
	bool any_is_left = false;
	ListCell *cell;

	foreach(cell, placement->nodes)
	{
		const RpPlace *place = lfirst(cell);
		int slot = slot_of(view, place->node);

		/*
		 * nodes can disagree about whether a holder is lost, and would then undo each other's lists
		 */
		holders += place->replica_state == P2P_PLACE_HOLDS;
		any_is_left |=
			place->replica_state == P2P_PLACE_HOLDS && slot >= 0 && can_have(view, slot, placement);
	}
	return !any_is_left || (holders < placement->wanted && can_have(view, RP_SELF, placement) &&
							(own == NULL || !own->drained));
}

bool
rp_places_are_all(const RpNodeView *view, const RpPlacement *placement)
{
	ListCell *cell;

	foreach(cell, placement->nodes)
	{
		if (((RpPlace *) lfirst(cell))->replica_state != P2P_PLACE_HOLDS)
			return false;
	}
	return placement->wanted == 0 &&
		   list_length(placement->nodes) >= rp_places_usable(view, placement);
}

uint32
rp_places_holders(const RpNodeView *view, const RpPlacement *placement, const char *except)
{
	uint32 n = 0;
	ListCell *cell;

	foreach(cell, placement->nodes)
	{
		const RpPlace *place = lfirst(cell);

		n += place->replica_state == P2P_PLACE_HOLDS && rp_places_is_member(view, place->node) &&
			 (except == NULL || strcmp(place->node, except) != 0);
	}
	return n;
}

/*
 * Find out what this node has to do for a table. A node that joins again with its rows can be on
 * the list as the only one that has a replica. Then its rows are used, however old they are.
 */
static void
step_find(const RpNodeView *view, RpPlacedTable *table)
{
	const char *self = view->members[RP_SELF].given_name;
	bool is_here = rp_table_aside(table->relation) == RP_NOT_ASIDE;

	if (!table->is_listed) /* all nodes are to have the table again, and this node lacks it */
	{
		table->step = is_here ? P2P_PLACE_REST : P2P_PLACE_FILL;
		table->is_retained = false;
		table->has_garbage &= !is_here;
		return;
	}
	table->step = p2p_place_step(rp_replica_state(&table->placement, self), is_here);
	if (table->step == P2P_PLACE_DROP && replica_is_missed(view, &table->placement))
		table->step = P2P_PLACE_SAY_HOLDS;
	table->is_retained &= rp_replica_state(&table->placement, self) == P2P_PLACE_NONE &&
						  table->step != P2P_PLACE_SAY_HOLDS;
	if (table->is_retained)
		table->step = is_here ? P2P_PLACE_REST : P2P_PLACE_FILL;
	/* this node plans */
	if (table->step == P2P_PLACE_REST && is_here &&
		first_running(view, &table->placement) == RP_SELF)
		table->replans = rp_places_plan(view, &table->placement, false) ||
						 rp_places_are_all(view, &table->placement);
	table->has_garbage &= !is_here;
	table->lacks_statistics &= !is_here && table->step == P2P_PLACE_REST &&
							   !view->members[RP_SELF].m.is_spoke &&
							   first_running(view, &table->placement) > RP_SELF;
	table->is_only = table->has_garbage &&
					 rp_replica_state(&table->placement, self) == P2P_PLACE_HOLDS &&
					 rp_places_holders(view, &table->placement, self) == 0;
}

/*
 * Note whether a table can have rows of a former replica. Those of a listed holder may be put to
 * use, so an empty table does not count there. Returns false if a schema change has locked the
 * table: its steps can wait. Waiting for the lock would block all other work of the health worker.
 */
static bool
rows_look(const RpNodeView *view, RpPlacedTable *table)
{
	P2pReplicaState replica_state =
		rp_replica_state(&table->placement, view->members[RP_SELF].given_name);
	Relation rel;

	if (!ConditionalLockRelationOid(table->relation, AccessShareLock))
		return false;
	rel = try_relation_open(table->relation, NoLock);
	if (rel != NULL)
	{
		table->has_garbage &=
			replica_state != P2P_PLACE_HOLDS || RelationGetNumberOfBlocks(rel) > 0;
		relation_close(rel, NoLock);
	}
	UnlockRelationOid(table->relation, AccessShareLock);
	return rel != NULL;
}

List *
rp_placed_tables(const RpNodeView *view, bool due)
{
	static RpStatement listed = {"SELECT * FROM replp2p._placed_tables()", SPI_OK_SELECT};
	MemoryContext memory = CurrentMemoryContext;
	List *tables = NIL;
	List *found = NIL;
	RpCatalog catalog;
	ListCell *cell;
	uint64 n;

	rp_catalog_open(&catalog);
	n = rp_statement_run(&listed, NULL, 0);
	for (uint64 i = 0; i < n; i++)
	{
		MemoryContext old = MemoryContextSwitchTo(memory);
		RpPlacedTable *table = palloc0_object(RpPlacedTable);

		table->relation = DatumGetObjectId(rp_column(i, 1));
		table->version = TextDatumGetCString(rp_column(i, 3));
		table->lacks_statistics = DatumGetBool(rp_column(i, 4));
		table->has_garbage = DatumGetBool(rp_column(i, 5)) && due;
		table->is_retained = DatumGetBool(rp_column(i, 6)) ||
							 rp_table_is_excluded(table->relation) ||
							 rp_table_refusal(table->relation, rp_never_replicated_reason) != NULL;
		table->is_listed =
			rp_placement_read(TextDatumGetCString(rp_column(i, 2)), &table->placement);
		tables = lappend(tables, table);
		MemoryContextSwitchTo(old);
	}
	rp_catalog_close(&catalog);
	foreach(cell, tables)
	{
		RpPlacedTable *table = lfirst(cell);

		if (due && !rows_look(view, table))
			continue;
		step_find(view, table);
		if (!due || table->replans || table->step != P2P_PLACE_REST || table->has_garbage ||
			table->lacks_statistics)
			found = lappend(found, table);
	}
	return found;
}
