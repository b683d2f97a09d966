/*
 * flow.c
 *	  Flow control: measures how fast the other members apply, and limits the writes of this node.
 *
 * core/p2p_flow.c has the rules. States are too rare for them, and a member acknowledges nothing
 * for some seconds after its start. So this node asks with a brief GOSSIP in each tick, but only
 * the members that lack one of its transactions.
 *
 * The measurements are private to the gossip worker. The result is in RpFlow
 * (node/subjects/flow_state.h).
 */
#include "postgres.h"

#include "gossip/flow.h"
#include "node/progress/apply_status.h"
#include "node/progress/contacts.h"
#include "node/progress/leadership.h"
#include "node/progress/progress.h"
#include "node/subjects/flow_state.h"

#include "p2p_flow.h"

/* The default of replp2p.max_lag on a leader. */
#define LEADER_MAX_LAG_MS 10000
/* A limit that is not renewed expires after this time. It is longer than any tick. */
#define LIMIT_VALID_US (3 * USECS_PER_SEC)

static P2pFlow rules;

static int
max_lag_ms(RpNode *node)
{
	if (rp_max_lag_ms >= 0)
		return rp_max_lag_ms;
	return rp_election_runs(node) && p2p_election_leads(rp_election(node).state) ? LEADER_MAX_LAG_MS
																				 : 0;
}

/* Find the members that are active and reachable, and forget the others. */
static void
members_select(RpNode *node, RpSlotSet *counting)
{
	LWLockAcquire(&node->contacts->lock, LW_SHARED);
	for (int slot = RP_SELF + 1; slot < RP_MAX_MEMBERS; slot++)
	{
		const RpContact *contact = &node->contacts->members[slot];

		/* a site with a thin line must not slow down all others */
		if (contact->connected && !node->members[slot].is_spoke &&
			contact->heard_phase == P2P_PHASE_ACTIVE)
			rp_slots_add(counting, slot);
		else
			p2p_flow_forget(&rules, slot);
	}
	LWLockRelease(&node->contacts->lock);
}

static RpFlowVerdict
member_verdict(const RpSlotSet *counting, int slot)
{
	if (rules.max_lag_us == 0)
		return RP_FLOW_OFF;
	if (!rp_slots_has(counting, slot))
		return RP_FLOW_IGNORED;
	if (rules.members[slot].is_stalled)
		return RP_FLOW_STALLED;
	return rules.limit > 0 && rules.slowest == slot ? RP_FLOW_LIMITING : RP_FLOW_APPLYING;
}

static void
limit_publish(RpFlow *flow, const RpSlotSet *counting, int64 now_us)
{
	LWLockAcquire(&flow->lock, LW_EXCLUSIVE);
	pg_atomic_write_u32(&flow->max_lag_ms, (uint32) (rules.max_lag_us / 1000));
	pg_atomic_write_u64(&flow->limit_until_us, rules.limit > 0 ? now_us + LIMIT_VALID_US : 0);
	p2p_share_limit(&flow->share, rules.limit, now_us);
	flow->slowest = rules.slowest;
	if (rules.limit == 0)
		flow->delay_us = 0;
	for (int slot = RP_SELF + 1; slot < RP_MAX_MEMBERS; slot++)
	{
		flow->members[slot].verdict = member_verdict(counting, slot);
		flow->members[slot].lag_us = rules.members[slot].lag_us;
	}
	LWLockRelease(&flow->lock);
}

int64
rp_flow_step(RpNode *node, RpSlotSet *asked)
{
	static int64 due_us = 0;
	RpSlotSet counting = {0};
	P2pFlowSample written;
	int64 now_us;

	rules.max_lag_us = (int64) max_lag_ms(node) * 1000;
	if (rules.max_lag_us == 0)
	{
		if (pg_atomic_read_u32(&node->flow->max_lag_ms) != 0)
		{
			memset(&rules, 0, sizeof(rules));
			limit_publish(node->flow, &counting, rp_monotonic_us());
		}
		return PG_INT64_MAX;
	}
	now_us = rp_monotonic_us();
	if (now_us < due_us)
		return due_us;
	due_us = now_us + p2p_flow_interval_us(&rules);
	written.seq = rp_origin_progress(node, RP_SELF).written_seq;
	written.work = pg_atomic_read_u64(&node->flow->work);
	members_select(node, &counting);
	p2p_flow_tick(&rules, written, now_us);
	limit_publish(node->flow, &counting, now_us);
	for (int slot = RP_SELF + 1; slot < RP_MAX_MEMBERS; slot++)
	{
		if (rp_slots_has(&counting, slot) && rules.members[slot].applied_seq < written.seq)
			rp_slots_add(asked, slot);
	}
	return due_us;
}

void
rp_flow_hear(int slot, const P2pGossip *reply)
{
	if (rules.max_lag_us != 0)
		p2p_flow_heard(&rules, slot, reply->applied_seq, reply->cannot_apply, rp_monotonic_us());
}

void
rp_flow_answer(RpNode *node, int slot, P2pGossip *reply)
{
	const RpOriginStatus *status = &node->applying->origins[slot];

	reply->applied_seq = rp_origin_progress(node, slot).applied_seq;
	LWLockAcquire(&node->applying->lock, LW_SHARED);
	reply->cannot_apply = status->state == RP_APPLY_PAUSED || status->state == RP_APPLY_HELD ||
						  status->state == RP_APPLY_ERROR || status->blocked_us != 0;
	LWLockRelease(&node->applying->lock);
}
