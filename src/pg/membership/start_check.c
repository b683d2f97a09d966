/*
 * start_check.c
 *	  Whether a node has been checked since the start of its server.
 *
 * The capture worker checks the node's files. But if the whole disk has gone back to a snapshot,
 * these fit together, and only another member can tell. Writes on such a node would repeat ids, and
 * never reach the group. So writers also wait for the first answer of a member, which has the
 * states of all members. RpClones.confirmation says how far that is:
 *
 *	  0			Nobody has looked yet.
 *	  a time	Writers wait for an answer until then.
 *	  ALONE		No member has answered in time. Clients write, and a later answer is still judged.
 *	  DOUBTED	A member has more transactions of this node than its own log. Writers wait until
 *				capture has produced these again, or gossip/restored_watch.c has asked for proof.
 *	  CONFIRMED	This lasts until the server stops.
 */
#include "postgres.h"

#include "membership/clones.h"
#include "membership/start_check.h"
#include "node/progress/acks.h"
#include "node/progress/progress.h"
#include "node/progress/status_wait.h"
#include "node/status/faults.h"
#include "support/monotonic.h"

#define ANSWER_US (3 * USECS_PER_SEC)
/* Capture does not wake gossip when its log has grown. */
#define LOOK_US 20000

#define CONFIRMED 1
#define ALONE 2
#define DOUBTED PG_INT64_MAX

/* Return until when writers wait. The first caller sets that time, because gossip may not run. */
static int64
confirmation_read(RpNode *node)
{
	pg_atomic_uint64 *confirmation = &node->clones->confirmation;
	uint64 until_us = pg_atomic_read_u64(confirmation);

	if (until_us == 0)
		(void) pg_atomic_compare_exchange_u64(confirmation, &until_us,
											  node->resumed ? (uint64) rp_monotonic_us() + ANSWER_US
															: CONFIRMED);
	else if (until_us > ALONE && (int64) until_us <= rp_monotonic_us())
		(void) pg_atomic_compare_exchange_u64(confirmation, &until_us, ALONE);
	return (int64) pg_atomic_read_u64(confirmation);
}

static bool
may_write(RpNode *node)
{
	RpNodeStatus status = ((volatile RpNode *) node)->status;

	return (status == RP_NODE_ACTIVE || status == RP_NODE_LEAVING) && rp_node_faults(node) == 0;
}

bool
rp_confirmation_is_due(RpNode *node)
{
	return node != NULL && pg_atomic_read_u64(&node->clones->confirmation) != CONFIRMED &&
		   may_write(node) && confirmation_read(node) > ALONE;
}

static bool
is_unchecked(RpNode *node)
{
	return rp_node_is_starting(node) ||
		   (node != NULL && may_write(node) &&
			(pg_atomic_read_u32(&node->checked_by) == 0 || rp_confirmation_is_due(node)));
}

bool
rp_start_check_await(int64 deadline_us)
{
	RpNode *node;

	while (is_unchecked(node = rp_node_current()) && rp_monotonic_us() < deadline_us)
		(void) rp_status_sleep(node, rp_confirmation_is_due(node)
										 ? Min(deadline_us, confirmation_read(node))
										 : deadline_us);
	ConditionVariableCancelSleep();
	return !is_unchecked(node);
}

static bool
has_other_members(RpNode *node)
{
	bool any = false;

	LWLockAcquire(&node->lock, LW_SHARED);
	for (int slot = RP_SELF + 1; slot < node->nmembers; slot++)
		any |= node->members[slot].status == RP_MEMBER_ADMITTED;
	LWLockRelease(&node->lock);
	return any;
}

int64
rp_start_check_step(RpNode *node, bool may_doubt)
{
	if (confirmation_read(node) == CONFIRMED)
		return PG_INT64_MAX;
	if (may_doubt && rp_seq_stored_elsewhere(node) > rp_origin_progress(node, RP_SELF).written_seq)
	{
		pg_atomic_write_u64(&node->clones->confirmation, DOUBTED);
		return may_write(node) ? rp_monotonic_us() + LOOK_US : PG_INT64_MAX;
	}
	if (rp_any_member_connected(node) || !has_other_members(node) ||
		confirmation_read(node) == DOUBTED)
	{
		/* the answer may also say that the members follow another line of this node's starts */
		rp_clones_judge(node, false);
		pg_atomic_write_u64(&node->clones->confirmation, CONFIRMED);
		ConditionVariableBroadcast(&node->status_cv);
	}
	return PG_INT64_MAX;
}
