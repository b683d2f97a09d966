/*
 * holder.c
 *	  The node that runs statements for a table with copies on some nodes.
 *
 * All nodes have the same list, and choose the first on it that they can reach and that is up to date. Each node says in its
 * signed state whether it is (membership/others.c). So concurrent updates meet on one node, as
 * for a table with a home. That node checks whether it would choose itself. handover.c has the rules for the moment at which
 * the choice changes.
 */
#include "postgres.h"

#include "access/xact.h"
#include "utils/lsyscache.h"
#include "utils/snapmgr.h"

#include "home/connection.h"
#include "home/holder.h"
#include "home/placement.h"
#include "rows/excluded.h"
#include "serve/statement.h"

void
rp_home_now(const RpHome *found, RpHome *now)
{
	*now = *found;
	if (now->here && now->reach == RP_REACH_GROUP && IsolationUsesXactSnapshot() && ActiveSnapshotSet() &&
		rp_table_aside_in(now->relation, GetActiveSnapshot()) != RP_NOT_ASIDE)
	{
		now->placed = true;
		now->here = false;
	}
}

/* Return whether another node can be reached. The home of a statement knows better if it has a connection to it. */
static bool
is_near(RpNode *node, const char *name)
{
	return rp_statement_is_running() ? rp_remote_is_linked(node, name) : rp_remote_is_reachable(node, name);
}

/* Find the first node on the list that can be reached, and whose tables can be used so far. */
static bool
first_find(RpNode *node, const RpHome *home, const RpPlacement *placement, P2pService least, char name[NAMEDATALEN])
{
	ListCell   *cell;

	foreach(cell, placement->nodes)
	{
		const RpPlace *place = lfirst(cell);
		bool		is_self = strcmp(place->node, node->members[RP_SELF].name) == 0;

		if (place->mark != P2P_PLACE_HOLDS || !(is_self ? home->here : is_near(node, place->node)) ||
			rp_remote_service(node, is_self ? RP_SELF : rp_member_by_name(node, place->node)) < least)
			continue;
		strlcpy(name, place->node, NAMEDATALEN);
		return true;
	}
	return false;
}

bool
rp_holder_find(RpNode *node, const RpHome *home, char name[NAMEDATALEN])
{
	RpPlacement placement = {0};

	name[0] = '\0';
	if (home->placement != NULL && !rp_placement_read(home->placement, &placement))
		return false;
	if (first_find(node, home, &placement, P2P_SERVICE_FULL, name) ||
		first_find(node, home, &placement, P2P_SERVICE_BEHIND, name))
		return true;
	for (int slot = RP_SELF + 1; home->placement == NULL && slot < node->nmembers; slot++)
	{
		if (node->members[slot].role == RP_ROLE_PEER && is_near(node, node->members[slot].name))
		{
			strlcpy(name, node->members[slot].name, NAMEDATALEN);
			return true;
		}
	}
	return false;
}

bool
rp_holder_is_here(RpNode *node, const RpHome *home)
{
	RpPlacement placement;

	return home->placed && home->here && home->placement != NULL && rp_placement_read(home->placement, &placement) &&
		rp_placement_mark(&placement, node->members[RP_SELF].name) != P2P_PLACE_NONE;
}

void
rp_holder_refuse(Oid relation)
{
	ereport(ERROR,
			(errcode(ERRCODE_CONNECTION_FAILURE),
			 errmsg("could not reach a node that has a copy of table \"%s\"", get_rel_name(relation)),
			 errhint("The view replp2p.placements shows which nodes have one, and replp2p.health() says what to do.")));
}
