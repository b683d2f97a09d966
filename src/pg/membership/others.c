/*
 * others.c
 *	  Which transactions the other members have, how many of them this node lacks, and whether its
 *	  tables are therefore fit to serve other nodes.
 *
 * Clients of other nodes use a placed table here if this node has a replica and their own node has
 * none (placement/). A node that has lost its state must not serve them, because its rows are those
 * of a backup. Among several replicas, one that is up to date is preferred. To measure its lag,
 * this node records what the other members have, and how long it takes to apply that.
 */
#include "postgres.h"

#include "membership/member_states.h"
#include "membership/others.h"
#include "node/progress/contacts.h"
#include "node/progress/progress.h"
#include "node/progress/released.h"
#include "node/status/faults.h"
#include "support/monotonic.h"

/*
 * A node is behind if it lacks changes older than BEHIND_US. LOOK_US is the interval of the check.
 */
#define BEHIND_US INT64CONST(5000000)
#define LOOK_US INT64CONST(500000)

bool
rp_others_stored_read(RpNode *node, int64 since_us, P2pVector *target)
{
	uint8 *memory = palloc(P2P_STATE_MAX_SIZE);
	P2pNodeState *state = palloc(sizeof(P2pNodeState));
	bool alone = true, heard = false;
	int nmembers;

	p2p_vector_clear(target);
	LWLockAcquire(&node->lock, LW_SHARED);
	nmembers = node->nmembers;
	LWLockRelease(&node->lock);
	for (int slot = RP_SELF + 1; slot < nmembers; slot++)
	{
		int64 heard_us;

		if (node->members[slot].status != RP_MEMBER_ADMITTED)
			continue;
		alone = false;
		LWLockAcquire(&node->contacts->lock, LW_SHARED);
		heard_us = node->contacts->members[slot].heard_us;
		LWLockRelease(&node->contacts->lock);
		if (!rp_state_read(node, slot, memory, state))
			continue;
		heard |= heard_us >= since_us;
		if (!p2p_vector_merge(target, &state->stored))
			elog(ERROR, "too many members in a vector");
	}
	pfree(state);
	pfree(memory);
	return heard || alone;
}

/*
 * Return up to which seq this node must apply an origin. Of a former member, the others may store
 * more than any node applies.
 */
static uint64
last_seq_to_apply(RpNode *node, const P2pVectorEntry *stored)
{
	int slot = rp_member_by_origin(node, &stored->origin);
	uint64 last = stored->seq;

	if (slot < 0 && rp_released_find(node, &stored->origin, NULL))
		return 0;
	if (slot <= RP_SELF)
		return slot == RP_SELF ? 0 : last;
	LWLockAcquire(&node->lock, LW_SHARED);
	if (node->members[slot].status == RP_MEMBER_LEFT)
		last = Min(last, node->members[slot].left_seq);
	else if (node->members[slot].status == RP_MEMBER_EVICTED)
		last = 0; /* the group decides later how much can be applied: core/p2p_evict.c */
	LWLockRelease(&node->lock);
	return last;
}

uint64
rp_others_lacking(RpNode *node, const P2pVector *target)
{
	P2pVector *applied = palloc(sizeof(P2pVector));
	uint64 lacking = 0;

	rp_vector_applied(node, applied);
	for (uint32 i = 0; i < target->count; i++)
	{
		uint64 seq = p2p_vector_get(applied, &target->entries[i].origin);
		uint64 wanted = last_seq_to_apply(node, &target->entries[i]);

		if (seq < wanted)
			lacking += wanted - seq;
	}
	pfree(applied);
	return lacking;
}

/*
 * Return whether this node lacks changes that the others have had for BEHIND_US, or does not know
 * that yet.
 */
static bool
is_behind(RpNode *node)
{
	static P2pVector target;
	static int64 since_us = 0; /* when the others had this; 0: there is no target */
	static int64 due_us = 0;
	static bool behind = true;
	int64 now_us = rp_monotonic_us();

	if (now_us < due_us)
		return behind;
	due_us = now_us + LOOK_US;
	if (since_us != 0 && rp_others_lacking(node, &target) > 0)
		behind |= now_us - since_us > BEHIND_US;
	else
	{
		if (since_us != 0)
			behind = now_us - since_us > BEHIND_US;
		since_us = rp_others_stored_read(node, now_us - BEHIND_US, &target) ? now_us : 0;
	}
	return behind;
}

P2pService
rp_service_find(RpNode *node)
{
	if (rp_node_status(node) != RP_NODE_ACTIVE || rp_node_faults(node) != 0)
		return P2P_SERVICE_NONE;
	return is_behind(node) ? P2P_SERVICE_BEHIND : P2P_SERVICE_FULL;
}
