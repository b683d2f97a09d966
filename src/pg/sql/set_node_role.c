/*
 * set_node_role.c
 *	  SQL function set_node_role(): choose what clients can do on a node.
 *
 * Any active member can call it, for any member. The function inserts a row into the membership
 * log, and each node registers the new role when it applies that row. The node itself then refuses
 * writes, or accepts them again (membership/write_refusal.c). A transaction that has already
 * written can still commit.
 */
#include "postgres.h"

#include "fmgr.h"
#include "miscadmin.h"
#include "utils/builtins.h"

#include "membership/member_name.h"
#include "membership/membership.h"
#include "membership/setup.h"
#include "node/identity.h"
#include "node/names.h"
#include "node/shmem.h"

PG_FUNCTION_INFO_V1(rp_set_node_role);

static RpRole
role_of(RpNode *node, int slot)
{
	RpRole role;

	LWLockAcquire(&node->lock, LW_SHARED);
	role = node->members[slot].role;
	LWLockRelease(&node->lock);
	return role;
}

/* Return whether clients can write on another member than that in a slot. */
static bool
others_accept_writes(RpNode *node, int but)
{
	bool any = false;

	LWLockAcquire(&node->lock, LW_SHARED);
	for (int slot = 0; slot < node->nmembers && !any; slot++)
		any = slot != but && node->members[slot].status == RP_MEMBER_ADMITTED &&
			  node->members[slot].role == RP_ROLE_PEER;
	LWLockRelease(&node->lock);
	return any;
}

/* SQL: set_node_role(node_name name, role text). */
Datum
rp_set_node_role(PG_FUNCTION_ARGS)
{
	const char *name = RP_ARG_NAME(0, "node_name");
	RpRole role = rp_role_required(RP_ARG_TEXT(1, "role"));
	RpIdentity *me = rp_secret_alloc(sizeof(RpIdentity));
	RpNode *node;
	int slot;

	rp_writable_required("replp2p.set_node_role()");
	node = rp_active_node_required("replp2p.set_node_role()");
	slot = rp_member_required(node, name);
	if (role == RP_ROLE_RELAY || role_of(node, slot) == RP_ROLE_RELAY)
		ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				role == RP_ROLE_RELAY ? errmsg("node \"%s\" cannot become a relay", name)
									  : errmsg("node \"%s\" is a relay, and has no tables", name),
				errhint("On that node, call replp2p.leave_group() and then replp2p.join_group(..., "
						"role => '%s') with a new invite.",
						rp_role_name(role)));
	if (role == RP_ROLE_READ_ONLY && !others_accept_writes(node, slot))
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("node \"%s\" is the only one that accepts writes", name),
				errhint("Give another node the role \"peer\" first."));

	rp_identity_read(MyDatabaseId, me);
	rp_membership_add_role(node, me, slot, role);
	PG_RETURN_VOID();
}
