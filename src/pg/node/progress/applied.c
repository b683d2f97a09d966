/*
 * applied.c
 *	  Waits until this node has applied what other members have committed.
 */
#include "postgres.h"

#include "node/progress/applied.h"
#include "node/progress/apply_status.h"
#include "node/progress/progress.h"
#include "node/progress/released.h"
#include "support/monotonic.h"
#include "support/wait.h"

/*
 * The condition variable wakes the waiter. The waiter also checks at this interval whether the node
 * still exists.
 */
#define LOOK_AGAIN_MS 1000

/* Sleep as rp_sleep_on() does. ERROR if the node is gone. */
static bool
node_sleep(RpNode *node, ConditionVariable *cv, int64 deadline_us, int64 longest_ms)
{
	RpNodeStatus status = rp_node_status(node);

	if (status == RP_NODE_NONE || status == RP_NODE_GONE)
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("this database has left its group"),
				errhint("It receives no more changes. Connect to a member of the group."));
	return rp_sleep_on(cv, deadline_us, longest_ms, RP_WAIT_APPLIED);
}

bool
rp_applied_sleep(RpNode *node, int64 deadline_us, int64 longest_ms)
{
	return node_sleep(node, &node->progress->applied_cv, deadline_us, longest_ms);
}

/* Wait until a vector of the node covers the wanted one. cv is broadcast when it changes. */
static bool
vector_await(RpNode *node, void (*read)(RpNode *node, P2pVector *vector), ConditionVariable *cv,
			 const P2pVector *wanted, int64 deadline_us)
{
	P2pVector present;

	read(node, &present);
	while (!rp_vector_covers(node, &present, wanted) &&
		   node_sleep(node, cv, deadline_us, LOOK_AGAIN_MS))
		read(node, &present);
	ConditionVariableCancelSleep();
	return rp_vector_covers(node, &present, wanted);
}

bool
rp_applied_await(RpNode *node, const P2pVector *wanted, int64 deadline_us)
{
	return vector_await(node, rp_vector_applied, &node->progress->applied_cv, wanted, deadline_us);
}

bool
rp_captured_vector_await(RpNode *node, const P2pVector *wanted, int64 deadline_us)
{
	return vector_await(node, rp_vector_captured, &node->progress->captured_cv, wanted,
						deadline_us);
}

/* Return whether apply is working on an origin that it has not yet applied up to `wanted`. */
static bool
apply_is_at(RpNode *node, const P2pVector *wanted, bool is_blocked)
{
	bool found = false;

	for (uint32 i = 0; i < wanted->count && !found; i++)
	{
		int slot = rp_member_by_origin(node, &wanted->entries[i].origin);
		const RpOriginProgress *progress = &node->progress->origins[Max(slot, RP_SELF)];
		const RpOriginStatus *applying = &node->applying->origins[Max(slot, RP_SELF)];

		LWLockAcquire(&node->applying->lock, LW_SHARED);
		LWLockAcquire(&node->progress->lock, LW_SHARED);
		found =
			slot > RP_SELF && progress->applied_seq < wanted->entries[i].seq &&
			((applying->state == RP_APPLY_APPLYING && (is_blocked || applying->blocked_us == 0)) ||
			 (!is_blocked && applying->state == RP_APPLY_IDLE && progress->written_parts > 0));
		LWLockRelease(&node->progress->lock);
		LWLockRelease(&node->applying->lock);
	}
	return found;
}

bool
rp_is_judged_after(RpNode *node, const P2pVector *wanted)
{
	P2pVector *judged = palloc_object(P2pVector);
	bool covers;

	rp_vector_judged(node, judged);
	covers = rp_vector_covers(node, judged, wanted);
	pfree(judged);
	return covers;
}

bool
rp_apply_works_on(RpNode *node, const P2pVector *wanted)
{
	return apply_is_at(node, wanted, true);
}

bool
rp_apply_approaches(RpNode *node, const P2pVector *wanted)
{
	return apply_is_at(node, wanted, false);
}
