/*
 * status_wait.c
 *	  Waits until the status of the node of this database changes.
 */
#include "postgres.h"

#include "access/xlog.h"
#include "miscadmin.h"

#include "node/identity.h"
#include "node/progress/status_wait.h"
#include "support/wait.h"

/* Waiters also test conditions for which no process wakes them, such as the existence of a file. */
#define LOOK_AGAIN_MS 1000

bool
rp_status_sleep(RpNode *node, int64 deadline_us)
{
	return rp_sleep_on(node != NULL ? &node->status_cv : &rp_shared->entries_cv, deadline_us,
					   LOOK_AGAIN_MS, RP_WAIT_NODE_STATUS);
}

bool
rp_node_is_starting(const RpNode *node)
{
	if (node != NULL && ((const volatile RpNode *) node)->status != RP_NODE_NONE)
		return false;
	return rp_shared != NULL && !RecoveryInProgress() && rp_identity_exists(MyDatabaseId);
}

RpNode *
rp_node_start_await(int64 deadline_us)
{
	RpNode *node = rp_node_current();

	while (rp_node_is_starting(node) && rp_status_sleep(node, deadline_us))
		node = rp_node_current();
	ConditionVariableCancelSleep();
	return node;
}
