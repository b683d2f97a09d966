/*
 * confirm_node.c
 *	  SQL function confirm_node(): the operator says which of several clones is the real node.
 *
 * The gossip worker carries out the decision (membership/clones.c), and this function waits for it.
 * The worker first asks a member whether it has later transactions of this node
 * (gossip/restored_watch.c). That is impossible without a replication slot, since capture then
 * cannot tell which transactions this database has.
 *
 * If no member can be asked, this database may be a restored backup. What clients write here would
 * then be lost once the members notice that. So the function fails, unless the caller allows that.
 */
#include "postgres.h"

#include "fmgr.h"
#include "storage/condition_variable.h"
#include "utils/timestamp.h"

#include "membership/clones.h"
#include "membership/setup.h"
#include "node/progress/contacts.h"
#include "node/status/faults.h"
#include "node/workers/worker.h"
#include "support/monotonic.h"
#include "support/settings.h"
#include "support/wait.h"
#include "wal/wal_read.h"

#define CONFIRM_WAIT_US INT64CONST(10000000)
#define CONFIRM_LOOK_MS 100
/* Time in which a member must answer after the start of the gossip worker. */
#define CONTACT_WAIT_US INT64CONST(4000000)

PG_FUNCTION_INFO_V1(rp_confirm_node);

/* ERROR if members have transactions of this node that this database does not have. */
static void
restored_refuse(RpNode *node)
{
	if (rp_node_has_fault(node, RP_FAULT_RESTORED))
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("this node has lost transactions that other nodes have"),
				errhint(RP_REJOIN_HINT));
}

/*
 * ERROR if this clone has no replication slot, as after a base backup. It could not continue as the
 * node.
 */
static void
slot_required(RpNode *node)
{
	if (rp_node_has_fault(node, RP_FAULT_NO_SLOT))
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("this node cannot be confirmed, because it has lost its replication slot"),
				errdetail("A base backup and a promoted standby do not have it."),
				errhint(RP_REJOIN_HINT));
}

/* Return whether there are other members, but none that this node has a connection to. */
static bool
is_alone(RpNode *node)
{
	bool any = false;
	bool connected = false;

	LWLockAcquire(&node->lock, LW_SHARED);
	LWLockAcquire(&node->contacts->lock, LW_SHARED);
	for (int slot = RP_SELF + 1; slot < node->nmembers; slot++)
	{
		any |= node->members[slot].status == RP_MEMBER_ADMITTED;
		connected |= node->contacts->members[slot].connected;
	}
	LWLockRelease(&node->contacts->lock);
	LWLockRelease(&node->lock);
	return any && !connected;
}

/* Withdraw a decision that gossip has not taken. ERROR if there was one. */
static void
decision_withdraw(RpNode *node)
{
	if (pg_atomic_exchange_u64(&node->clones->decided, 0) == 0)
		return;
	if (is_alone(node))
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("this node cannot be confirmed, because it has no contact with another "
					   "member"),
				errdetail("The other members may have later transactions of this node. "
						  "Then what clients write here would be lost."),
				errhint("Repair the connection, and call this function again. "
						"If the other members are gone for good, call it after SET "
						"replp2p.allow_lost_writes = on."));
	ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
			errmsg("this node could not be confirmed yet"),
			errdetail("The gossip worker does not run, no member has answered, or the capture "
					  "worker has not read all WAL."),
			errhint("See replp2p.health(), and call this function again."));
}

/* SQL: confirm_node(): make all members accept this clone as the node. */
Datum
rp_confirm_node(PG_FUNCTION_ARGS)
{
	int64 began_us = rp_monotonic_us();
	RpNode *node;

	(void) fcinfo;
	rp_writable_required("replp2p.confirm_node()");
	node = rp_node_required();
	restored_refuse(node);
	slot_required(node);
	pg_atomic_write_u32(&node->clones->decided_alone, rp_allow_lost_writes);
	pg_atomic_write_u64(&node->clones->decided, (uint64) GetCurrentTimestamp());
	rp_worker_wake(node, RP_WORKER_GOSSIP);
	ConditionVariablePrepareToSleep(&node->status_cv);
	while (pg_atomic_read_u64(&node->clones->decided) != 0 &&
		   rp_monotonic_us() <
			   began_us +
				   (is_alone(node) && !rp_allow_lost_writes ? CONTACT_WAIT_US : CONFIRM_WAIT_US))
		(void) rp_sleep_on(&node->status_cv, RP_NO_DEADLINE, CONFIRM_LOOK_MS, RP_WAIT_NODE_STATUS);
	ConditionVariableCancelSleep();
	decision_withdraw(node);
	restored_refuse(node);
	PG_RETURN_VOID();
}
