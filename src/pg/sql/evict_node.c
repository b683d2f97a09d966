/*
 * evict_node.c
 *	  SQL function evict_node(): remove a member that is gone for good from the group.
 *
 * Any active member can call it. The function inserts a row into the membership log, which takes
 * effect at the commit. membership/evict.c describes what happens then.
 */
#include "postgres.h"

#include "fmgr.h"
#include "miscadmin.h"
#include "utils/lsyscache.h"

#include "leader/leader_sql.h"
#include "membership/member_name.h"
#include "membership/membership.h"
#include "membership/setup.h"
#include "node/identity.h"
#include "node/names.h"
#include "node/shmem.h"
#include "placement/places.h"
#include "spokes/rules.h"

PG_FUNCTION_INFO_V1(rp_evict_node);

/*
 * Warn if a member is the only hub of a spoke. ERROR on such a spoke, since its eviction would
 * reach nobody.
 */
static void
last_hub_check(RpNode *node, int slot, const char *name)
{
	const char *spokes = rp_dependent_spokes(node, slot);

	if (spokes != NULL)
		ereport(rp_depends_on(node, slot) ? ERROR : WARNING, errcode(ERRCODE_OBJECT_IN_USE),
				errmsg("node \"%s\" is the only hub of %s", name, spokes),
				errdetail("A spoke learns of the eviction, and of a new node of that name, only "
						  "from another hub."),
				errhint(RP_OTHER_HUB_HINT));
}

/* Begin the row that evicts a member; ERROR unless the name means another member. */
static void
victim_find(RpNode *node, const char *name, RpMembershipRow *row)
{
	int slot = rp_member_required(node, name);

	if (slot == RP_SELF)
		ereport(ERROR, errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				errmsg("\"%s\" is this node itself", name),
				errhint("To remove this node from its group, call replp2p.leave_group()."));
	rp_majority_without_required(node, slot);
	last_hub_check(node, slot, name);
	LWLockAcquire(&node->lock, LW_SHARED);
	rp_membership_row_begin(row, RP_MEMBERSHIP_EVICT, &node->members[slot]);
	LWLockRelease(&node->lock);
}

/* Warn if a member has the only replica of a table. */
static void
last_replica_warn(const char *name)
{
	RpNodeView *view = rp_node_view();
	ListCell *cell;

	foreach(cell, view != NULL ? rp_placed_tables(view, false) : NIL)
	{
		const RpPlacedTable *table = lfirst(cell);

		if (rp_replica_state(&table->placement, name) != P2P_PLACE_HOLDS ||
			rp_places_holders(view, &table->placement, name) > 0)
			continue;
		ereport(WARNING,
				errmsg("node \"%s\" has the only replica of table \"%s\"", name,
					   get_rel_name(table->relation)),
				errdetail("The table cannot be used after the eviction. "
						  "The view replp2p.placements shows whether there are others."),
				errhint("Keep the files of that node. If it calls replp2p.rejoin() with a new "
						"invite, the group has these rows again."));
		return;
	}
}

/* SQL: evict_node(node_name name). */
Datum
rp_evict_node(PG_FUNCTION_ARGS)
{
	const char *name = RP_ARG_NAME(0, "node_name");
	RpMembershipRow row;
	RpIdentity *me = rp_secret_alloc(sizeof(RpIdentity));
	RpNode *node;

	rp_writable_required("replp2p.evict_node()");
	node = rp_node_required();
	if (rp_node_status(node) != RP_NODE_ACTIVE)
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("cannot execute %s: this node is not active", "replp2p.evict_node()"),
				errdetail("Its status is \"%s\".", rp_node_status_name(rp_node_status(node))),
				errhint("Call it on another member."));
	victim_find(node, name, &row);
	last_replica_warn(name);
	rp_identity_read(MyDatabaseId, me);
	row.reason =
		psprintf("role \"%s\" has called evict_node()", GetUserNameFromId(GetUserId(), false));
	rp_membership_add(node, me, &row);
	ereport(NOTICE, errmsg("node \"%s\" will be evicted when this transaction commits", name),
			errdetail("The group keeps all changes of that node that reached any other member. "
					  "It does not get the changes that reached none."),
			errhint("An eviction cannot be undone. If that node still runs, stop its clients "
					"and save what only it has."));
	PG_RETURN_VOID();
}
