/*
 * detector.c
 *	  Which members are alive: the server's side of core/p2p_swim.c.
 *
 * An exchange is a GOSSIP on the control link and its reply (gossip/peers.c). A backend of the
 * other node answers it, so a member whose gossip worker is busy or stopped still counts as alive.
 * The gossip worker begins the exchanges and advances the clock, so if it stops, this node declares
 * nobody dead.
 *
 * A member refutes suspicions with its signed state (member_states.c). Each new state is a sign of
 * life, whichever peer has relayed it.
 *
 * The detector's data is RpContacts.swim, under RpContacts.lock.
 */
#include "postgres.h"

#include "membership/detector.h"
#include "node/identity.h"
#include "node/progress/contacts.h"
#include "node/workers/worker.h"
#include "support/monotonic.h"
#include "support/random.h"
#include "support/settings.h"

static int slot_of(const RpNode *node, const P2pId *id, uint32 epoch);

void
rp_detector_refresh(RpNode *node)
{
	P2pSwim *swim = &node->contacts->swim;
	int64 now_us = rp_monotonic_us();
	uint64 seed = 0;

	Assert(rp_worker_is(RP_WORKER_GOSSIP));
	if (swim->interval_us == 0) /* only this process writes it */
		rp_random(&seed, sizeof(seed));
	LWLockAcquire(&node->lock, LW_SHARED);
	LWLockAcquire(&node->contacts->lock, LW_EXCLUSIVE);
	if (seed != 0)
		p2p_swim_init(swim, RP_SELF, seed);
	swim->interval_us = (int64) rp_gossip_interval_ms * 1000;
	swim->dead_after_us = (int64) rp_dead_after_s * USECS_PER_SEC;
	for (int slot = RP_SELF + 1; slot < node->nmembers; slot++)
	{
		if (node->members[slot].status == RP_MEMBER_ADMITTED)
			p2p_swim_admit(swim, slot, now_us);
		else
			p2p_swim_remove(swim, slot);
		p2p_swim_set_indirect(swim, slot, node->members[slot].linkage == RP_LINKAGE_NONE, now_us);
	}
	LWLockRelease(&node->contacts->lock);
	LWLockRelease(&node->lock);
}

void
rp_detector_tick(RpNode *node)
{
	int64 now_us = rp_monotonic_us();

	Assert(rp_worker_is(RP_WORKER_GOSSIP));
	LWLockAcquire(&node->contacts->lock, LW_EXCLUSIVE);
	p2p_swim_tick(&node->contacts->swim, now_us);
	LWLockRelease(&node->contacts->lock);
}

int
rp_detector_next(RpNode *node, int64 *due_us)
{
	int64 now_us = rp_monotonic_us();
	int slot;

	LWLockAcquire(&node->contacts->lock, LW_EXCLUSIVE);
	slot = p2p_swim_next(&node->contacts->swim, now_us);
	*due_us = node->contacts->swim.due_us;
	LWLockRelease(&node->contacts->lock);
	return slot;
}

void
rp_detector_answered(RpNode *node, int slot)
{
	int64 now_us = rp_monotonic_us();

	LWLockAcquire(&node->contacts->lock, LW_EXCLUSIVE);
	p2p_swim_answered(&node->contacts->swim, slot, now_us);
	LWLockRelease(&node->contacts->lock);
}

void
rp_detector_failed(RpNode *node, int slot)
{
	int64 now_us = rp_monotonic_us();

	LWLockAcquire(&node->contacts->lock, LW_EXCLUSIVE);
	p2p_swim_failed(&node->contacts->swim, slot, now_us);
	LWLockRelease(&node->contacts->lock);
}

bool
rp_detector_has_died(RpNode *node, int slot)
{
	const RpContact *contact = &node->contacts->members[slot];
	bool died;

	LWLockAcquire(&node->contacts->lock, LW_SHARED);
	died = node->contacts->swim.members[slot].state == P2P_SWIM_DEAD &&
		   (contact->contact_us != 0 || contact->alive_us != 0);
	LWLockRelease(&node->contacts->lock);
	return died;
}

bool
rp_detector_needs_relays(RpNode *node)
{
	const RpContacts *contacts = node->contacts;
	bool needs = false;

	LWLockAcquire(&node->contacts->lock, LW_SHARED);
	for (int slot = RP_SELF + 1; slot < RP_MAX_MEMBERS && !needs; slot++)
	{
		P2pSwimState state = contacts->swim.members[slot].state;

		needs = (state == P2P_SWIM_ALIVE || state == P2P_SWIM_SUSPECT) &&
				!contacts->members[slot].connected;
	}
	LWLockRelease(&node->contacts->lock);
	return needs;
}

P2pRelays
rp_detector_relays(RpNode *node, int slot)
{
	bool is_connected;

	LWLockAcquire(&node->contacts->lock, LW_SHARED);
	is_connected = node->contacts->members[slot].connected;
	LWLockRelease(&node->contacts->lock);
	if (!is_connected)
		return P2P_RELAYS_ALL;
	return rp_detector_needs_relays(node) ? P2P_RELAYS_SOME : P2P_RELAYS_NONE;
}

bool
rp_detector_is_suspected(RpNode *node)
{
	bool suspected;

	LWLockAcquire(&node->contacts->lock, LW_SHARED);
	suspected = node->contacts->swim.suspected;
	LWLockRelease(&node->contacts->lock);
	return suspected;
}

void
rp_suspicions_fill(RpNode *node, P2pGossip *gossip)
{
	gossip->nsuspicions = 0;
	LWLockAcquire(&node->lock, LW_SHARED);
	LWLockAcquire(&node->contacts->lock, LW_SHARED);
	for (int slot = RP_SELF + 1; slot < node->nmembers; slot++)
	{
		P2pGossipSuspicion *said = &gossip->suspicions[gossip->nsuspicions];
		P2pSwimSuspicion suspicion;

		if (!p2p_swim_suspicion_get(&node->contacts->swim, slot, &suspicion))
			continue;
		memset(said, 0, sizeof(*said));
		said->member = node->members[slot].origin;
		said->counter = suspicion.counter;
		said->naccusers = suspicion.naccusers;
		for (int i = 0; i < suspicion.naccusers; i++)
			said->accusers[i] = node->members[suspicion.accusers[i]].origin;
		said->asks = suspicion.asks;
		if (suspicion.asks)
			said->asker = node->members[suspicion.asker].origin;
		gossip->nsuspicions++;
	}
	LWLockRelease(&node->contacts->lock);
	LWLockRelease(&node->lock);
}

bool
rp_suspicions_receive(RpNode *node, const P2pId *sender, const P2pGossip *gossip)
{
	int from;

	if (gossip->nsuspicions == 0)
		return false;
	LWLockAcquire(&node->lock, LW_SHARED);
	from = slot_of(node, sender, 0);
	for (uint32 i = 0; i < gossip->nsuspicions && from > RP_SELF; i++)
	{
		const P2pGossipSuspicion *heard = &gossip->suspicions[i];
		P2pSwimSuspicion suspicion = {.counter = heard->counter, .asks = heard->asks};
		int member = slot_of(node, &heard->member.id, heard->member.epoch);
		int asker = heard->asks ? slot_of(node, &heard->asker.id, heard->asker.epoch) : 0;

		if (member < 0 || asker < 0)
			continue;
		suspicion.asker = (uint8) asker;
		for (uint32 j = 0; j < heard->naccusers; j++)
		{
			int accuser = slot_of(node, &heard->accusers[j].id, heard->accusers[j].epoch);

			if (accuser >= 0)
				suspicion.accusers[suspicion.naccusers++] = (uint8) accuser;
		}
		LWLockAcquire(&node->contacts->lock, LW_EXCLUSIVE);
		p2p_swim_suspicion_received(&node->contacts->swim, from, member, &suspicion);
		LWLockRelease(&node->contacts->lock);
	}
	LWLockRelease(&node->lock);
	return true;
}

/*
 * Return the slot of an admitted member, or of this node; -1 if there is none. epoch: 0 = any.
 * RpNode.lock is held.
 */
static int
slot_of(const RpNode *node, const P2pId *id, uint32 epoch)
{
	Assert(LWLockHeldByMe(unconstify(LWLock *, &node->lock)));
	for (int slot = 0; slot < node->nmembers; slot++)
	{
		const RpMember *member = &node->members[slot];

		if ((slot == RP_SELF || member->status == RP_MEMBER_ADMITTED) &&
			p2p_id_compare(&member->origin.id, id) == 0 &&
			(epoch == 0 || member->origin.epoch == epoch))
			return slot;
	}
	return -1;
}
