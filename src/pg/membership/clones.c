/*
 * clones.c
 *	  Detects clones: second servers that were started from a node's files, and claim to be that
 *	  node.
 *
 * core/p2p_incarnation.h has the rules. There are two sides:
 *
 * - Other members. The state of a clone is stored separately (RpClones.entries). Only health() uses
 *   it. It is passed on to the other members for as long as the clone runs.
 * - This node itself. A member may follow another incarnation of this node (RpClones.rival). Then
 *   this server either denies the rival, or gives up. If it gives up, it refuses writes, even after
 *   a restart, until an operator calls confirm_node() on it.
 *
 * The timeouts of these rules are multiples of the gossip interval. They are longer than a state
 * needs to reach all reachable members.
 */
#include "postgres.h"

#include "utils/timestamp.h"

#include "membership/clones.h"
#include "node/progress/contacts.h"
#include "node/status/faults.h"
#include "node/status/incarnation.h"
#include "node/workers/worker.h"
#include "support/monotonic.h"
#include "support/settings.h"

/*
 * Time of contact with members after which an incarnation is established. Until then it
 * acknowledges nothing. No event can shorten this time: a message can prove that a clone runs, but
 * not that there is none.
 */
#define ESTABLISH_US (1000000 + 4 * (int64) rp_gossip_interval_ms * 1000)
/* Time after which an established incarnation gives up, if a member follows another one. */
#define GIVE_UP_US (3 * ESTABLISH_US)

static RpClone *clone_find(RpNode *node, uint64 incarnation);
static int64 member_heard_us(RpNode *node, int slot);
static void incarnation_change(RpNode *node, const P2pIncarnation *incarnation, bool is_decided);
static bool rival_is_greater(const RpNode *node, const P2pIncarnation *other);
static bool decision_take(RpNode *node, const P2pIncarnation *self, const RpRival *rival);
static void give_up(RpNode *node, P2pIncarnation *self, const RpRival *rival);

/* Return the entry of a clone, or NULL. The caller holds RpNode.lock. */
static RpClone *
clone_find(RpNode *node, uint64 incarnation)
{
	Assert(LWLockHeldByMe(&node->lock));
	for (int i = 0; i < RP_MAX_CLONES; i++)
		if (node->clones->entries[i].incarnation == incarnation)
			return &node->clones->entries[i];
	return NULL;
}

bool
rp_clone_is_news(RpNode *node, const P2pNodeState *state)
{
	const RpClone *copy;
	bool is_news;

	LWLockAcquire(&node->lock, LW_SHARED);
	copy = clone_find(node, state->incarnation.id);
	is_news = copy == NULL || copy->counter < state->counter;
	LWLockRelease(&node->lock);
	return is_news;
}

void
rp_clone_keep(RpNode *node, int slot, const P2pNodeState *state)
{
	RpClone *copy;

	LWLockAcquire(&node->lock, LW_EXCLUSIVE);
	copy = clone_find(node, state->incarnation.id);
	if (copy == NULL)
	{
		/* the entry that was not heard for the longest time; free ones have 0 */
		copy = &node->clones->entries[0];
		for (int i = 1; i < RP_MAX_CLONES; i++)
			if (node->clones->entries[i].heard_us < copy->heard_us)
				copy = &node->clones->entries[i];
		memset(copy, 0, sizeof(*copy));
		copy->found_at = GetCurrentTimestamp();
		copy->first_us = rp_monotonic_us();
		copy->incarnation = state->incarnation.id;
		copy->slot = slot;
	}
	if (state->counter > copy->counter)
	{
		copy->counter = state->counter;
		copy->heard_us = rp_monotonic_us();
		copy->state_length = (uint32) state->length;
		memcpy(copy->state_bytes, state->bytes, state->length);
	}
	LWLockRelease(&node->lock);
}

/* Return when a member, or this node, was heard last. */
static int64
member_heard_us(RpNode *node, int slot)
{
	int64 heard_us;

	LWLockAcquire(&node->contacts->lock, LW_SHARED);
	heard_us = node->contacts->members[slot].heard_us;
	LWLockRelease(&node->contacts->lock);
	return heard_us;
}

bool
rp_clone_runs_beside(RpNode *node, const RpClone *copy)
{
	/* earlier states may have been on their way when one of the two stopped */
	int64 since_us = Max(copy->first_us + ESTABLISH_US, rp_monotonic_us() - RP_CLONE_ENDED_US);

	Assert(LWLockHeldByMe(&node->lock));
	return copy->incarnation != 0 && copy->heard_us > since_us &&
		   member_heard_us(node, copy->slot) > since_us;
}

bool
rp_clone_is_heard(RpNode *node, int slot, int64 since_us)
{
	bool is_heard = false;

	LWLockAcquire(&node->lock, LW_SHARED);
	for (int i = 0; i < RP_MAX_CLONES; i++)
		is_heard |= node->clones->entries[i].incarnation != 0 &&
					node->clones->entries[i].slot == slot &&
					node->clones->entries[i].heard_us > since_us;
	LWLockRelease(&node->lock);
	return is_heard;
}

int
rp_clone_read_alone(RpNode *node, int i, uint8 *memory, P2pNodeState *state, int64 *heard_us)
{
	int64 since_us = rp_monotonic_us() - RP_CLONE_ENDED_US;
	const RpClone *copy = &node->clones->entries[i];
	uint32 length = 0;
	int slot;

	LWLockAcquire(&node->lock, LW_SHARED);
	slot = copy->slot;
	*heard_us = copy->heard_us;
	if (copy->incarnation != 0 && copy->heard_us > since_us &&
		member_heard_us(node, slot) < since_us)
	{
		length = copy->state_length;
		memcpy(memory, copy->state_bytes, length);
	}
	LWLockRelease(&node->lock);
	return length > 0 && p2p_state_parse(memory, length, state) == P2P_OK ? slot : -1;
}

void
rp_clones_pass_on(RpNode *node, P2pGossip *gossip)
{
	int64 since_us = rp_monotonic_us() - RP_CLONE_ENDED_US;

	Assert(LWLockHeldByMe(&node->lock));
	for (int i = 0; i < RP_MAX_CLONES && gossip->nstates < P2P_MAX_MEMBERS; i++)
	{
		const RpClone *copy = &node->clones->entries[i];
		uint8 *bytes;

		if (copy->incarnation == 0 || copy->heard_us < since_us)
			continue;
		bytes = palloc(copy->state_length);
		memcpy(bytes, copy->state_bytes, copy->state_length);
		gossip->states[gossip->nstates++] = (P2pBlock) {bytes, copy->state_length};
	}
}

void
rp_clone_locate(RpNode *node, const P2pId *peer, const P2pGossip *gossip, const char *address)
{
	RpClone *copy;

	if (node->clones->entries[0].incarnation == 0) /* there are none */
		return;
	for (uint32 i = 0; i < gossip->ndigest; i++)
	{
		if (p2p_id_compare(&gossip->digest[i].node.id, peer) != 0 ||
			gossip->digest[i].incarnation == 0)
			continue;
		LWLockAcquire(&node->lock, LW_EXCLUSIVE);
		copy = clone_find(node, gossip->digest[i].incarnation);
		if (copy != NULL)
			strlcpy(copy->address, address, sizeof(copy->address));
		LWLockRelease(&node->lock);
	}
}

/* Does another incarnation of this node matter more than the one in node->clones->rival? */
static bool
rival_is_greater(const RpNode *node, const P2pIncarnation *other)
{
	const P2pIncarnation *self = &node->members[RP_SELF].incarnation;
	const RpRival *rival = &node->clones->rival;
	int64 heard_us = Max(Max(rival->first_us, rival->alive_us), rival->followed_us);

	return rival->incarnation.id == 0 || heard_us < rp_monotonic_us() - RP_CLONE_ENDED_US ||
		   (p2p_incarnation_act(self, other, true) != P2P_ACT_NOTHING &&
			p2p_incarnation_act(self, &rival->incarnation, true) == P2P_ACT_NOTHING);
}

void
rp_rival_hear(RpNode *node, const P2pNodeState *state)
{
	RpRival *rival = &node->clones->rival;
	int64 now_us = rp_monotonic_us();

	LWLockAcquire(&node->lock, LW_EXCLUSIVE);
	if (state->incarnation.id == node->members[RP_SELF].incarnation.id)
		; /* an old state of this one */
	else if (rival->incarnation.id != state->incarnation.id)
	{
		if (rival_is_greater(node, &state->incarnation))
			*rival = (RpRival) {state->incarnation, state->counter, now_us, 0, 0, 0};
	}
	else if (state->counter > rival->counter)
	{
		rival->incarnation = state->incarnation;
		rival->counter = state->counter;
		/* earlier ones may have been in transit when the rival stopped */
		if (now_us - rival->first_us > ESTABLISH_US)
			rival->alive_us = now_us;
	}
	LWLockRelease(&node->lock);
}

void
rp_rival_follow(RpNode *node, const P2pGossip *gossip)
{
	int64 now_us = rp_monotonic_us();

	if (node->clones->rival.incarnation.id == 0) /* a change will be seen next time */
		return;
	LWLockAcquire(&node->lock, LW_EXCLUSIVE);
	for (uint32 i = 0; i < gossip->ndigest; i++)
	{
		if (gossip->digest[i].incarnation != node->clones->rival.incarnation.id)
			continue;
		if (node->clones->rival.followed_us < now_us - ESTABLISH_US)
			node->clones->rival.followed_since_us = now_us;
		node->clones->rival.followed_us = now_us;
	}
	LWLockRelease(&node->lock);
}

bool
rp_rival_misleads(RpNode *node)
{
	bool misleads;

	LWLockAcquire(&node->lock, LW_SHARED);
	misleads = p2p_incarnation_counts(&node->members[RP_SELF].incarnation) &&
			   node->clones->rival.followed_us > Max(rp_monotonic_us() - ESTABLISH_US, 0);
	LWLockRelease(&node->lock);
	return misleads;
}

bool
rp_rival_may_run(RpNode *node)
{
	int64 since_us = rp_monotonic_us() - RP_CLONE_ENDED_US;
	P2pIncarnationStage stage;
	RpRival rival;

	LWLockAcquire(&node->lock, LW_SHARED);
	stage = node->members[RP_SELF].incarnation.stage;
	rival = node->clones->rival;
	LWLockRelease(&node->lock);
	return stage == P2P_INCARNATION_YOUNG ||
		   (stage != P2P_INCARNATION_ESTABLISHED && Max(rival.first_us, rival.alive_us) > since_us);
}

bool
rp_clones_begin(RpNode *node)
{
	bool has_restarted = rp_incarnation_begin(node);

	rp_node_fault_set(node, RP_FAULT_CLONE,
					  !p2p_incarnation_counts(&node->members[RP_SELF].incarnation));
	return has_restarted;
}

void
rp_clones_judge(RpNode *node, bool may_decide)
{
	static int64 contact_us = 0; /* since when there has been contact with members */
	int64 now_us = rp_monotonic_us();
	P2pIncarnation self;
	RpRival rival;
	bool followed;

	Assert(rp_worker_is(RP_WORKER_GOSSIP));
	LWLockAcquire(&node->lock, LW_SHARED);
	self = node->members[RP_SELF].incarnation;
	rival = node->clones->rival;
	LWLockRelease(&node->lock);
	if (!rp_any_member_connected(node))
		contact_us = 0;
	else if (contact_us == 0)
		contact_us = now_us;
	if (may_decide && decision_take(node, &self, &rival))
		return;
	if (p2p_incarnation_counts(&self) && rp_node_has_fault(node, RP_FAULT_CLONE))
	{
		/* the dsn leads to another server: gossip/own_address.c */
		p2p_incarnation_give_up(&self, true);
		incarnation_change(node, &self, false);
		return;
	}

	followed = rival.followed_us != 0 && now_us - rival.followed_us < ESTABLISH_US;
	switch (rival.incarnation.id == 0 ? P2P_ACT_NOTHING
									  : p2p_incarnation_act(&self, &rival.incarnation, followed))
	{
		case P2P_ACT_DENY:
			ereport(LOG, errmsg("a clone of this node is running"),
					errdetail("The other members are told to ignore it. See replp2p.health()."));
			self.denied = rival.incarnation.id;
			incarnation_change(node, &self, false);
			break;
		case P2P_ACT_GIVE_UP:
			give_up(node, &self, &rival);
			break;
		case P2P_ACT_GIVE_UP_LATER:
			if (now_us - rival.followed_since_us > GIVE_UP_US)
				give_up(node, &self, &rival);
			break;
		case P2P_ACT_NOTHING:
			if (self.stage != P2P_INCARNATION_YOUNG || contact_us == 0 ||
				now_us - contact_us < ESTABLISH_US)
				break;
			self.stage = P2P_INCARNATION_ESTABLISHED;
			incarnation_change(node, &self, false);
			break;
	}
}

bool
rp_any_member_connected(RpNode *node)
{
	bool any = false;

	LWLockAcquire(&node->contacts->lock, LW_SHARED);
	for (int slot = RP_SELF + 1; slot < RP_MAX_MEMBERS && !any; slot++)
		any = node->contacts->members[slot].connected;
	LWLockRelease(&node->contacts->lock);
	return any;
}

/* Store a changed incarnation, and refuse or accept writes accordingly. */
static void
incarnation_change(RpNode *node, const P2pIncarnation *incarnation, bool is_decided)
{
	rp_incarnation_store(node, incarnation, is_decided);
	rp_node_fault_set(node, RP_FAULT_CLONE, !p2p_incarnation_counts(incarnation));
}

static void
give_up(RpNode *node, P2pIncarnation *self, const RpRival *rival)
{
	p2p_incarnation_give_up(self, rival->incarnation.decided > self->decided);
	incarnation_change(node, self, false);
	ereport(LOG, errmsg("another server runs or has run as this node"),
			errhint("This server counts as a clone, and refuses writes now. "
					"See replp2p.health()."));
}

/*
 * If an operator has decided for this server, make it count as the node, unless it is a restored
 * backup.
 */
static bool
decision_take(RpNode *node, const P2pIncarnation *self, const RpRival *rival)
{
	uint64 decided = pg_atomic_read_u64(&node->clones->decided);
	P2pIncarnation next = *self;

	if (decided == 0)
		return false;
	if (!rp_node_has_fault(node, RP_FAULT_RESTORED))
	{
		next.decided = Max(decided, Max(self->decided, rival->incarnation.decided) + 1);
		next.stage = P2P_INCARNATION_ESTABLISHED;
		incarnation_change(node, &next, true);
	}
	pg_atomic_write_u64(&node->clones->decided, 0);
	ConditionVariableBroadcast(&node->status_cv);
	return true;
}
