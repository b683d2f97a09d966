/*
 * member_name.c
 *	  Finds the member that an argument of an SQL function names.
 */
#include "postgres.h"

#include "membership/member_name.h"

/* Raise the ERROR that says why no present member has this name. */
static void
missing_refuse(RpNode *node, const char *name)
{
	int slot = rp_member_by_name(node, name);
	RpMemberStatus status = RP_MEMBER_FREE;

	if (slot >= 0)
	{
		LWLockAcquire(&node->lock, LW_SHARED);
		status = node->members[slot].status;
		LWLockRelease(&node->lock);
	}
	if (status == RP_MEMBER_LEFT || status == RP_MEMBER_EVICTED)
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				status == RP_MEMBER_LEFT ? errmsg("node \"%s\" has already left the group", name)
										 : errmsg("node \"%s\" has already been evicted", name),
				errhint("See replp2p.stat_members. replp2p.health() shows whether the group "
						"still waits for other members."));
	ereport(ERROR, errcode(ERRCODE_UNDEFINED_OBJECT), errmsg("there is no member \"%s\"", name),
			errhint("See replp2p.stat_members for the names of this node and its peers."));
}

int
rp_member_required(RpNode *node, const char *name)
{
	int found = rp_member_find(node, name);

	if (found < 0)
		missing_refuse(node, name);
	return found;
}

int
rp_member_of_name(RpNode *node, const char *name)
{
	int slot = rp_member_required(node, name);

	if (strcmp(node->members[slot].name, name) != 0)
		ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				errmsg("the places of a table must be given by the names of nodes"),
				errhint("If two members have the same name, let one of them leave, and join again "
						"with another name."));
	return slot;
}

int
rp_member_find(RpNode *node, const char *name)
{
	int found = -1;
	int n = 0;

	LWLockAcquire(&node->lock, LW_SHARED);
	for (int slot = 0; slot < node->nmembers; slot++)
	{
		const RpMember *member = &node->members[slot];

		if (member->status != RP_MEMBER_ADMITTED || !rp_member_is_meant(member, name))
			continue;
		found = slot;
		n++;
	}
	LWLockRelease(&node->lock);
	if (n > 1)
		ereport(ERROR, errcode(ERRCODE_AMBIGUOUS_PARAMETER),
				errmsg("%d members are named \"%s\"", n, name),
				errhint("Give the node_id of one of them in place of the name. "
						"replp2p.stat_members shows it."));
	return found;
}
