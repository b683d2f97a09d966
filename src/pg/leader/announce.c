/*
 * announce.c
 *	  Reports the events of the election, with their reasons.
 *
 * A winner knows only whether its predecessor has stepped down. The predecessor knows why, and
 * reports that itself. A leader counts as elected when it begins to accept writes, so that a
 * command which reacts to the event can use it.
 */
#include "postgres.h"

#include "leader/announce.h"
#include "leader/obstacles.h"
#include "node/lifecycle/shutdown.h"
#include "node/status/events.h"
#include "support/duration.h"

#include "p2p_succession.h"

/* Return `node "name"`, also for a member that is not known any more. */
static const char *
node_text(RpNode *node, const P2pOrigin *origin)
{
	int slot = rp_member_by_origin(node, origin);

	return slot < 0 ? "a former member" : psprintf("node \"%s\"", rp_member_name(node, slot));
}

/* Return why this node has begun a tenure after the configuration `before`. */
static const char *
victory_reason(RpNode *node, const P2pElector *e, const P2pConfiguration *before)
{
	if (before->mode == P2P_MODE_OFF)
		return "set_leader() has switched the leader on";
	if (e->order == P2P_ORDER_FORCE)
		return "force_leader() was called";
	if (p2p_origin_equal(&before->leader, &e->self))
		return "its last term had ended, and no other node has taken over";
	return psprintf(e->ended != before->tenure                  ? "%s has not renewed its lease"
					: p2p_origin_equal(&e->successor, &e->self) ? "%s has handed over"
																: "%s has stepped down",
					node_text(node, &before->leader));
}

/* Return why this node has just stopped leading. */
static const char *
resignation_reason(RpNode *node, const P2pElector *e)
{
	int64 end_us = node->leadership->outcome.led_until_us;

	/* a node that has stood still notices the end of its lease late, and has other obstacles */
	if (end_us != 0 && rp_monotonic_us() - end_us >= USECS_PER_SEC)
		return psprintf("its lease, and so its writes, ended %s ago, while the node stood still",
						rp_duration_rounded(rp_monotonic_us() - end_us));
	if (rp_shutdown_has_begun())
		return rp_obstacle_text(P2P_OBSTACLE_SHUTDOWN);
	if (e->facts.obstacle != P2P_CAN_LEAD)
		return rp_obstacle_text(e->facts.obstacle);
	if (!p2p_origin_equal(&e->record.config.leader, &e->self))
		return psprintf("%s has won a later term", node_text(node, &e->record.config.leader));
	if (e->successor.epoch == 0)
		return "no majority has renewed its lease";
	return psprintf(e->retires_by_itself ? "%s has a higher priority"
										 : "set_leader() has chosen %s",
					node_text(node, &e->successor));
}

static const char *
gap_text(const RpLeadership *shared)
{
	if (shared->leader_seen_us == 0)
		return "";
	return psprintf("; it has known no leader for %s",
					rp_duration_rounded(rp_monotonic_us() - shared->leader_seen_us));
}

void
rp_election_announce(RpNode *node)
{
	RpLeadership *shared = node->leadership;
	const P2pElector *e = &shared->elector;
	const P2pTermRecord *before = &shared->outcome.record;
	P2pElectionState state = rp_election(node).state;
	RpEvent event = {.term = e->record.config.term};

	if (e->leads && e->record.config.tenure != before->config.tenure)
		strlcpy(shared->victory, victory_reason(node, e, &before->config), sizeof(shared->victory));
	if (!p2p_record_is_off(before) && p2p_record_is_off(&e->record))
	{
		event.kind = RP_EVENT_LEADER_OFF;
		event.key = rp_event_key(event.kind, &e->record.config.leader, event.term);
		rp_event_report(node, event, "the leader is switched off, and each node accepts writes");
	}
	else if (!p2p_election_leads(state) && p2p_election_leads(e->state))
	{
		event.kind = RP_EVENT_ELECTED;
		rp_event_report(node, event, "%s leads the group in term " UINT64_FORMAT ": %s%s",
						node_text(node, &e->self), event.term, shared->victory, gap_text(shared));
	}
	else if (p2p_election_leads(state) && e->state == P2P_ELECTION_ENDING)
		rp_event_report(node, (RpEvent) {RP_EVENT_STEPPED_DOWN, .term = before->config.term},
						"%s has stopped leading in term " UINT64_FORMAT ": %s",
						node_text(node, &e->self), before->config.term,
						resignation_reason(node, e));
	else if (state != P2P_ELECTION_VOID && e->state == P2P_ELECTION_VOID)
		rp_event_report(node, (RpEvent) {RP_EVENT_VOID_COMMITS},
						"%s has commits from its time as leader that it has confirmed to no "
						"client, and must take them back",
						node_text(node, &e->self));

	/* after a start, the node is bound although it has not heard from a leader */
	if (p2p_record_is_off(&e->record))
		shared->leader_seen_us = 0;
	else if (p2p_election_leads(e->state) ||
			 (!e->leads && shared->outcome.led_until_us != 0 &&
			  Max(e->bound_until_us, e->told_until_us) > shared->outcome.led_until_us))
		shared->leader_seen_us = e->facts.now_us;
}
