/*
 * check_placements.c
 *	  Checks whether placed tables have all their replicas, and whether this node can reach them.
 *
 * A table has at most one trouble: the worst that applies. For example, two replicas of the table
 * orders are wanted, and node lisbon runs the check:
 *
 *	  nodes listed with a replica	state of the group					trouble
 *	  berlin, oslo					lisbon reaches both					none
 *	  berlin, oslo					lisbon reaches only berlin			REPLICA_UNREACHABLE
 *	  berlin, oslo					lisbon reaches neither				NO_REPLICA
 *	  berlin, oslo					both were evicted					REPLICAS_LOST
 *	  berlin						oslo still fills its replica		REPLICA_MISSING
 *	  berlin						all other nodes are drained			TOO_FEW_NODES
 *
 * The two other troubles concern the replica of this node itself: a lock keeps the node from
 * filling or dropping it (TABLE_LOCKED), or a drained node still needs it (REPLICA_RETAINED).
 */
#include "postgres.h"

#include "utils/lsyscache.h"

#include "health/checks.h"
#include "placement/connection.h"
#include "placement/places.h"
#include "placement/shell.h"
#include "placement/state.h"
#include "placement/table_lock.h"

/* A step of the placement worker is reported when it has failed this many times. */
#define REPORTED_FAILURES 3

/* What can be wrong with the replicas of a table, the worst first. */
typedef enum Trouble
{
	REPLICAS_LOST,
	NO_REPLICA,
	REPLICA_UNREACHABLE,
	TABLE_LOCKED,
	TOO_FEW_NODES,
	REPLICA_MISSING,
	REPLICA_RETAINED,
	NO_TROUBLE
} Trouble;

/* Return how many members have a replica of a table, whether or not they are reachable. */
static uint32
replicas_count(const RpNodeView *view, const RpPlacedTable *table)
{
	uint32 listed = rp_places_holders(view, &table->placement, NULL);
	/* the list says that this node has a replica, but it has none, and must correct the list */
	bool is_listed_wrongly = table->step == P2P_PLACE_SAY_FILLS;

	return is_listed_wrongly ? listed - 1 : listed;
}

/*
 * Return what is wrong with the replicas of a table, and describe it in *detail. With
 * REPLICA_UNREACHABLE, *detail is only the name of the unreachable node.
 */
static Trouble
trouble_find(const RpHealthRun *run, const RpPlacedTable *table, char **detail)
{
	RpNode *node = run->node;
	const char *name = get_rel_name(table->relation);
	const RpPlace *own = rp_placement_find(&table->placement, node->members[RP_SELF].name);
	const char *unreachable = NULL;
	/* a table without a list belongs on all nodes, so the other nodes have its rows */
	bool is_any_reachable = !table->is_listed;
	uint32 replicas = replicas_count(run->view, table);
	int holder;
	ListCell *cell;

	foreach(cell, table->placement.nodes)
	{
		const RpPlace *place = lfirst(cell);

		if (place->replica_state != P2P_PLACE_HOLDS)
			continue;
		/* a spoke does not use the holders */
		if (strcmp(place->node, node->members[RP_SELF].name) == 0 ||
			(node->members[RP_SELF].is_spoke && rp_places_is_member(run->view, place->node)) ||
			rp_holder_is_reachable(node, rp_member_by_name(node, place->node)))
			is_any_reachable = true;
		else if (rp_places_is_member(run->view, place->node))
			unreachable = place->node;
	}
	if (!is_any_reachable && rp_places_holders(run->view, &table->placement, NULL) == 0)
	{
		*detail = psprintf("no node that had a replica of table \"%s\" is a member any more", name);
		return REPLICAS_LOST;
	}
	if (!is_any_reachable)
	{
		*detail = psprintf("this node can reach no node that has a replica of table \"%s\"", name);
		return NO_REPLICA;
	}
	if (unreachable != NULL)
	{
		*detail = pstrdup(unreachable);
		return REPLICA_UNREACHABLE;
	}
	/* a lock matters only while the placement worker has work to do on the table */
	if ((table->step != P2P_PLACE_REST || table->has_garbage) &&
		rp_placement_is_blocked(node, table->relation, &holder))
	{
		*detail = psprintf(
			"this node cannot complete or drop its replica of table \"%s\", because %s holds a "
			"lock on it",
			name,
			holder != 0 ? psprintf("the session with PID %d", holder) : "a prepared transaction");
		return TABLE_LOCKED;
	}
	if (table->is_retained && own != NULL && own->drained)
	{
		*detail = psprintf(
			"this node is drained, but keeps its replica of table \"%s\", which it publishes, "
			"subscribes to or excludes",
			name);
		return REPLICA_RETAINED;
	}
	*detail = psprintf("table \"%s\" has replicas on %u nodes, and %u are wanted", name, replicas,
					   table->placement.wanted);
	if (replicas >= table->placement.wanted)
		return NO_TROUBLE;
	/* with enough usable nodes, the placement workers create the missing replica automatically */
	return rp_places_usable(run->view, &table->placement) < table->placement.wanted
			   ? TOO_FEW_NODES
			   : REPLICA_MISSING;
}

/* Report a table for which the placement worker keeps failing. */
static void
failure_find(RpHealthRun *run)
{
	RpPlacementFailure failure;
	const char *name;

	LWLockAcquire(&run->node->placement->job.lock, LW_SHARED);
	failure = run->node->placement->failure;
	LWLockRelease(&run->node->placement->job.lock);
	if (failure.count < REPORTED_FAILURES || (name = get_rel_name(failure.relation)) == NULL)
		return;
	rp_error_hide(&failure.error);
	rp_finding(&run->out, WARNING_STATUS,
			   "Remove the cause: see the server log. This is retried automatically.",
			   "this node has failed %u times to create or drop a replica of table \"%s\": %s",
			   failure.count, name, failure.error.message);
}

/*
 * One lost node can concern hundreds of tables. So each kind of trouble is one finding, which
 * describes the first table that has it.
 */
void
rp_check_placements(RpHealthRun *run)
{
	static const char *const hints[NO_TROUBLE] = {
		[REPLICAS_LOST] =
			"If such a node still exists, call replp2p.rejoin() there, with a new invite. "
			"Otherwise the table must be replaced by one from a backup.",
		[NO_REPLICA] = "Bring a node back that has one: see replp2p.placements.",
		[TABLE_LOCKED] = "Let that transaction end. See pg_stat_activity and pg_prepared_xacts.",
		[TOO_FEW_NODES] = "Start a node that is down, add one, name other nodes in "
						  "replp2p.set_placement(), or let a drained one have "
						  "replicas again: replp2p.drain_node() with drained => false.",
		[REPLICA_MISSING] = "replp2p.placements shows which node is to get one. If this stays, see "
							"replp2p.health() on that node.",
		[REPLICA_RETAINED] =
			"Move the publication or subscription to another node. "
			"This node drops its replica then. Give an excluded table to all nodes again, and "
			"include it.",
	};
	char *details[NO_TROUBLE + 1];
	int tables[NO_TROUBLE + 1] = {0};
	ListCell *cell;

	foreach(cell, rp_placements_exist() ? rp_placed_tables(run->view, false) : NIL)
	{
		char *detail;
		Trouble trouble = trouble_find(run, lfirst(cell), &detail);

		if (tables[trouble]++ == 0)
			details[trouble] = detail;
	}
	for (Trouble trouble = REPLICAS_LOST; trouble < NO_TROUBLE; trouble++)
	{
		if (tables[trouble] > 0 && trouble == REPLICA_UNREACHABLE)
			rp_found(run, P2P_FOUND_HOLDER_UNREACHABLE, (RpFacts) {.a = details[trouble]});
		else if (tables[trouble] > 0)
			rp_finding(&run->out, trouble <= NO_REPLICA ? CRITICAL_STATUS : WARNING_STATUS,
					   hints[trouble], "%s%s", details[trouble],
					   tables[trouble] > 1 ? psprintf("; there are %d such tables", tables[trouble])
										   : "");
	}
	failure_find(run);
}
